package commands

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"netbank/frontend/ops"
)

func TestStatement_ReplacesAFileOnlyByAWholeOne(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "day.csv")
	f := func(code int, sent, printed, saved string, args ...string) {
		t.Helper()
		n := newNode(t, 200, nil)
		n.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set(ops.HeaderStatementStatus, "final")
			if _, _ = io.WriteString(w, sent+" "+r.URL.String()); sent == "half" {
				_ = http.NewResponseController(w).Flush()
				panic(http.ErrAbortHandler)
			}
		})
		got, out, said := n.try(t, "", false, append([]string{"statement"}, args...)...)
		text, _ := os.ReadFile(file)
		if files, _ := os.ReadDir(dir); got != code || !strings.Contains(out+said, printed) || !strings.HasPrefix(string(text), saved) || len(files) > 1 {
			t.Errorf("%v: %d %q %q; saved %q in %v", args, got, out, said, text, files)
		}
	}
	f(0, "all", "all /api/v1/statements/2026-11-11?format=camt.053&partner=2", "", "2026-11-11", "--partner=2", "--format=camt.053")
	f(0, "all", "is final: it will not change", "all /api/v1/statements/2026-11-11?format=csv", "2026-11-11", "--out", file)
	f(1, "half", "has broken off", "all", "2026-11-11", "--out", file)
	f(0, "again", "", "again", "2026-11-11", "--out", file)
	f(64, "", "write it like 2026-11-11", "", "2026-11")
	f(64, "", "not a regular file", "", "2026-11-11", "--out", dir)
}
