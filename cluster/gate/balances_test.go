package gate

import (
	"math/rand/v2"
	"testing"
	"time"
)

// The core is far away: every call takes 400 ms, whether debit or balance. With ten seats it does 25 calls a second.
// Each second five customers pay and ten look at balances, which weigh a fifth. The balances must not make debits look
// five times as slow as they are.
func TestBalanceInquiriesDoNotDelayPayments(t *testing.T) {
	const took = 400 * time.Millisecond
	type call struct {
		ticket Ticket
		ends   Time
	}
	var (
		g       = New(Config{Limit: 10, Ceiling: 10})
		rng     = rand.New(rand.NewPCG(1, 2))
		offered = map[Ticket]Class{}
		inside  []call
		now     Time
		refused int
	)
	take := func(decisions []Decision) {
		for _, d := range decisions {
			switch {
			case d.Action == Start:
				inside = append(inside, call{d.Ticket, now + took})
			case offered[d.Ticket] == Confirm:
				refused++
			}
		}
	}
	come := func(perSecond float64, o Offer) {
		if rng.Float64() < perSecond/1000 {
			o.Ticket = Ticket(len(offered) + 1)
			offered[o.Ticket] = o.Class
			take(g.Offer(now, o, nil))
		}
	}
	for ; now < time.Minute; now += time.Millisecond {
		for len(inside) > 0 && inside[0].ends <= now {
			done := inside[0]
			inside = inside[1:]
			take(g.Answer(now, done.ticket, took, false, nil))
		}
		come(5, Offer{Class: Confirm, Weight: 1, Budget: 2 * time.Second})
		come(10, Offer{Class: Inquiry, Weight: 0.2, Budget: 800 * time.Millisecond})
		take(g.Tick(now, nil))
	}
	if refused > 0 {
		t.Errorf("%d confirmations were refused", refused)
	}
}

// In a quiet hour, people only look at balances. If the core is far away, the answers take as long as the silence after
// which a near one counts as stalled.
func TestAFarCoreIsNotMistakenForASilentOne(t *testing.T) {
	g := New(Config{})
	core := &steadyCore{gate: g, callTime: 400 * time.Millisecond}
	look := func(from, until Time) uint64 {
		for now := from; now < until; now += time.Second {
			for range 5 { // at once
				core.run(now, now+time.Millisecond, time.Millisecond, Offer{Class: Inquiry, Weight: 0.2, Budget: 800 * time.Millisecond})
			}
			core.run(now+time.Millisecond, now+time.Second, time.Hour, Offer{})
		}
		return g.Snapshot().Tally.Stalls
	}
	learned := look(0, 10*time.Second)
	if stalls := look(10*time.Second, time.Minute); stalls > learned {
		t.Errorf("a core that answers every call within 400 ms was taken for silent %d times", stalls-learned)
	}
}
