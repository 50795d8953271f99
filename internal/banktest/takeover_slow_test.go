//go:build slow

package banktest

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestADamagedSnapshotIsACondition_UntilItIsRemoved(t *testing.T) {
	Run(t, func(b *Bank) {
		f := func(value string) {
			b.T.Helper()
			time.Sleep(90 * time.Second)
			want := `netbank_condition{code="archive-unrestorable",severity="warning"} ` + value
			if !strings.Contains(string(b.Send(http.MethodGet, b.Demo.Operator.URL+"/metrics", "")), want) {
				b.T.Fatalf("the metrics lack %s", want)
			}
		}
		f("0")
		snapshots, _ := filepath.Glob(filepath.Join(b.Dev.Archive, "*", "snapshots", "*"))
		text, err := os.ReadFile(snapshots[0])
		must(b.T, err)
		text[len(text)/2] ^= 1
		must(b.T, os.WriteFile(snapshots[0], text, 0o600))
		f("1")
		t.Log(b.Operate(0, []string{"status"}, "[archive-unrestorable]", filepath.Base(snapshots[0])))
		must(b.T, os.Remove(snapshots[0]))
		f("0")
	})
}
