package banktest

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// activate runs `plan activate` with the shared token.
func activate(b *Bank, code int, line string, words ...string) string {
	b.T.Helper()
	return b.Operate(code, strings.Fields("plan activate "+line+" --reason=work --yes"), words...)
}

var printedPeriod = regexp.MustCompile(`active from (\S+) to (\S+),`)

// beginMaintenance closes the bank for ten seconds from the middle of a second, and returns the times that are printed.
func beginMaintenance(b *Bank) (start, end string) {
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1500 * time.Millisecond)))
	times := printedPeriod.FindStringSubmatch(activate(b, 0, "maintenance --for 10s"))
	time.Sleep(300 * time.Millisecond) // the gate follows at its next tick
	return times[1], times[2]
}

// chargedWithin sends a debit five times a second, and reports whether one is charged.
func chargedWithin(b *Bank, mandate string, d time.Duration) bool {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		if b.debitStatus(mandate, time.Now().Format("150405000")) == "ACSC" {
			return true
		}
	}
	return false
}

func TestPlan_OnlyTheSamePlanIsProlonged(t *testing.T) {
	Run(t, func(b *Bank) {
		_, end := beginMaintenance(b)
		activate(b, 1, "spare-core --for 1h", "`--at "+end+"` it follows without a gap")
		activate(b, 1, "maintenance --for 5s", "only one plan can be active")
		activate(b, 0, "spare-core --for 1h --at "+end, "no gap")
		activate(b, 1, "maintenance --for 1h", "spare-core is scheduled", "plan deactivate 2", "repeat this command")
		b.Operate(0, strings.Fields("plan deactivate --reason=done --yes"))
		b.Operate(0, []string{"plan", "list"}, "spare-core  scheduled")
	})
}

func TestPlan_NeitherARepeatNorAChangedPlanProlongs(t *testing.T) {
	Run(t, func(b *Bank) {
		put := func(text string) {
			b.Operate(0, []string{"plan", "put", b.File("night.yaml", "name: night\n"+text), "--reason=work", "--yes"})
		}
		put("closed: [inquiry]\n")
		activate(b, 0, "night --for 1h")
		for _, pause := range []time.Duration{time.Millisecond, time.Second, 50 * time.Second} {
			time.Sleep(pause)
			activate(b, 1, "night --for 1h", "only one plan can be active")
		}
		time.Sleep(10 * time.Second)
		activate(b, 0, "night --for 1h", "no gap")
		put("closed: [inquiry, express]\n")
		activate(b, 1, "night --for 2h", "only one plan can be active")
	})
}
