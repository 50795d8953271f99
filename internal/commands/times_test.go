package commands

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"netbank/frontend/ops"
)

// In UTC, a time that has lost its zone would look right.
func TestMain(m *testing.M) {
	time.Local = time.FixedZone("CST", 8*3600)
	// After `. bank/operator/env`, the commands would reach that bank, with its credentials.
	for _, suffix := range []string{"", "_TOKEN_FILE", "_CA", "_CERT", "_KEY"} {
		os.Unsetenv("NETBANK_OPERATOR" + suffix)
	}
	m.Run()
}

func TestEveryFlagForATimeTakesAPrintedOne(t *testing.T) {
	at := time.Date(2010, 11, 10, 16, 0, 0, 0, time.UTC)
	_, audit, _ := newNode(t, 200, map[string][]ops.Act{"acts": {{At: at}}}).try(t, "", false, "audit")
	printed := regexp.MustCompile(`2010\S+`).FindString(audit)
	if printed != "2010-11-11T00:00:00+08:00" {
		t.Fatal(audit)
	}
	dir := t.TempDir()
	others := map[string][]string{
		"payments list": {},
		"plan activate": {"night", "--for=1h", "--reason=r"},
		"reconcile":     {"-"},
		"backup":        {"--from-data-dir", dir, "--out", dir + "/backup"},
		"restore":       {"--from", dir, "--data-dir", dir + "/new", "--kek-file", dir + "/kek"},
	}
	flags := 0
	for _, command := range parserFor(&terminal{out: io.Discard, err: io.Discard}).Model.Leaves(false) {
		for _, flag := range command.Flags {
			if !takesTime(flag) {
				continue
			}
			flags++
			for text, good := range map[string]bool{printed: true, "2010-11-10T16:00:00.000Z": true, "2010-11-10 16:00:00 UTC": true, "2010-11-11 00:00:00 CST": false} {
				var said strings.Builder
				args := append(append(strings.Fields(command.Path()), others[command.Path()]...), "--"+flag.Name, text)
				if command.Name != "restore" {
					args = append(args, "--operator", newNode(t, 200, nil).URL)
				}
				run(args, &terminal{in: strings.NewReader(""), out: io.Discard, err: &said}, onlyCommand(args...))
				if refused := strings.Contains(said.String(), "write a time"); refused == good {
					t.Errorf("%q: %s", args, &said)
				}
			}
		}
	}
	if flags < 7 {
		t.Errorf("only %d flags take a time", flags)
	}
}

func takesTime(flag *kong.Flag) bool {
	return flag.PlaceHolder == "TIME" || strings.HasSuffix(flag.Target.Type().String(), "time.Time") || regexp.MustCompile(`\dT\d\d:`).MatchString(flag.Help)
}
