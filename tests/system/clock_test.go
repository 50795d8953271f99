//go:build !race

package system

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"netbank/internal/banktest"
)

// Rule 7: a clock that jumps far stops new grants, says what to do, and goes on once it is right or an operator has
// accepted it.
func TestRule7_AWrongClockStopsGrantsUntilItIsRightOrAccepted(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		file := filepath.Join(t.TempDir(), "clock")
		r := newRig(t, 200, "fixed:5ms", "--clock-file="+file)
		set := func(off string) {
			t.Helper()
			must(t, os.WriteFile(file+".new", []byte(off), 0o600))
			must(t, os.Rename(file+".new", file))
		}
		ready := r.Demo.Operator.URL + "/readyz?verbose"
		stopped := func(where string) {
			t.Helper()
			r.Await("the clock to be noticed", func() bool { return !r.Answers(ready) }, r.Node)
			if text := r.text(ready); !strings.Contains(text, "[-]clock failed") || !strings.Contains(text, where) ||
				!strings.Contains(text, "set the clock right") || !strings.Contains(text, "--accept-clock") {
				t.Errorf("a clock that is %s is told as:\n%s", where, text)
			}
		}
		r.customersPay("clock right", 2)
		runsSlower := func() bool { return strings.Contains(r.Operate(0, []string{"status"}), "runs slower") }
		set("-20s")
		r.Await("the journal to run slower", runsSlower, r.Node)
		r.customersPay("clock stepped back", 2)
		set("0s")
		r.Await("the journal to be right again", func() bool { return !runsSlower() }, r.Node)
		r.customersPay("clock stepped forward", 2)
		set("40s")
		stopped("ahead of")
		set("0s")
		r.Await("the clock to be right again", func() bool { return r.Answers(ready) }, r.Node)
		r.customersPay("clock right again", 2)
		// The journal's time goes ahead with a clock that is wrong at a start, and stays there once the clock is right.
		r.Node.Kill()
		set("24h")
		r.Node = r.Launch()
		r.Await("the bank to believe the clock", func() bool { return r.Answers(ready) }, r.Node)
		r.Await("the journal to take its time", func() bool { _, err := r.Partner.Keys(); return err == nil }, r.Node)
		set("0s")
		stopped("behind")
		r.Node.Kill()
		r.Node = r.Launch()
		r.Await("the bank to live", func() bool { return r.Answers(r.Demo.Operator.URL + "/livez") }, r.Node)
		r.Await("the clock to be noticed at the start", func() bool { return strings.Contains(r.text(ready), "[-]clock failed") }, r.Node)
		r.Node.Kill()
		r.Flags = append(r.Flags, "--accept-clock")
		r.Start()
		r.Await("partners to be served", func() bool { _, err := r.Partner.Keys(); return err == nil }, r.Node)
		r.customersPay("journal a day ahead", 2)
		r.Operate(0, []string{"scale", "level", "reserve", "--for", "5m", "--reason", "the clock was wrong", "--yes"})
		r.audit()
	})
}
