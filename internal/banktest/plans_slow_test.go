//go:build slow

package banktest

import (
	"strings"
	"testing"
	"time"

	"netbank/internal/timetext"
)

func TestPlan_IsProlongedWithoutAGap(t *testing.T) {
	f := func(name string, prolong func(b *Bank, start, end string)) {
		t.Run(name, func(t *testing.T) {
			Run(t, func(b *Bank) {
				mandate := b.Link(b.Customer(0), "link")
				start, end := beginMaintenance(b)
				prolong(b, start, end)
				if chargedWithin(b, mandate, 18*time.Second) {
					t.Error("a debit was charged during the maintenance")
				}
				if !chargedWithin(b, mandate, 5*time.Second) {
					t.Error("the bank stays closed")
				}
			})
		})
	}
	f("a longer time", func(b *Bank, _, end string) { activate(b, 0, "maintenance --for 20s", "from "+end, "no gap") })
	f("from the printed end", func(b *Bank, _, end string) { activate(b, 0, "maintenance --for 10s --at "+end) })
	f("from the printed start", func(b *Bank, start, _ string) { activate(b, 0, "maintenance --for 20s --at "+start) })
	f("twice", func(b *Bank, _, _ string) {
		activate(b, 0, "maintenance --for 15s")
		activate(b, 0, "maintenance --for 20s")
	})
	f("with approval", func(b *Bank, _, end string) {
		ann, bob := twoOperators(b)
		ann(0, "plan activate maintenance --for 20s", "unless it is approved before "+end)
		bob(0, "approvals approve 1")
	})
}

func TestPlan_EndsWithItsProlongations(t *testing.T) {
	for _, which := range []string{"", "maintenance", "1"} {
		Run(t, func(b *Bank) {
			start := time.Now().Truncate(time.Second)
			activate(b, 0, "maintenance --for 3m")
			time.Sleep(2 * time.Minute)
			activate(b, 0, "maintenance --for 1h --at "+timetext.Format(start))
			b.Operate(0, []string{"status"}, "active until "+timetext.Format(start.Add(time.Hour).UTC()))
			activate(b, 0, "maintenance --for 2h --approval")
			b.Operate(0, strings.Fields("plan deactivate "+which+" --reason=done --yes"), "is called off too")
			b.Operate(0, []string{"plan", "list"}, "No plan is active or scheduled")
		})
	}
}
