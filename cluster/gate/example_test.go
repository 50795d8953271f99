package gate_test

import (
	"fmt"
	"time"

	"netbank/cluster/gate"
)

// Four calls want a core that takes one at a time. The caller brings the time, and carries out the decisions.
func Example() {
	g := gate.New(gate.Config{Limit: 1})
	show := func(decisions []gate.Decision) {
		for _, d := range decisions {
			if d.Action == gate.Start {
				fmt.Println("call", d.Ticket, "starts")
			} else {
				fmt.Println("call", d.Ticket, "is refused:", d.Reason)
			}
		}
	}

	var now gate.Time
	show(g.Offer(now, gate.Offer{Ticket: 1, Class: gate.Confirm, Weight: 1, Budget: 2 * time.Second}, nil))
	show(g.Offer(now, gate.Offer{Ticket: 2, Class: gate.Inquiry, Weight: 1, Budget: 2 * time.Second}, nil))
	show(g.Offer(now, gate.Offer{Ticket: 3, Class: gate.Confirm, Weight: 1, Budget: 2 * time.Second}, nil))
	show(g.Offer(now, gate.Offer{Ticket: 4, Class: gate.Confirm, Weight: 1, Budget: 10 * time.Millisecond}, nil))

	// Each answer frees the seat. The confirmation goes before the inquiry, which came earlier.
	const latency, late = 50 * time.Millisecond, false
	now += latency
	show(g.Answer(now, 1, latency, late, nil))
	now += latency
	show(g.Answer(now, 3, latency, late, nil))

	// Output:
	// call 1 starts
	// call 4 is refused: too-late
	// call 3 starts
	// call 2 starts
}
