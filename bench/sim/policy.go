package sim

import (
	"fmt"
	"math"
	"time"

	"netbank/cluster/gate"
)

// Fixed is the gate with a configured limit.
func Fixed(limit int) Policy {
	return Policy{Name: fmt.Sprintf("fixed-%d", limit), New: func(int) Admission { return gate.New(gate.Config{Limit: limit}) }}
}

// Seek is the gate that finds its limit by itself, beginning at start; 0 is the gate's own default.
func Seek(start int) Policy {
	name := "seek"
	if start > 0 {
		name = fmt.Sprintf("seek-%d", start)
	}
	return Policy{Name: name, New: func(last int) Admission {
		c := gate.Config{Seek: true, Limit: start}
		if last > 0 {
			c.Limit = last
		}
		return gate.New(c)
	}}
}

// Lined is the policy p with a waiting line in front of it.
func Lined(p Policy) Policy {
	p.Name, p.Line = p.Name+"-line", true
	return p
}

// Off admits everything at once.
func Off() Policy {
	return Policy{Name: "off", New: func(int) Admission { return &open{} }}
}

// open is the admission of Off.
type open struct{ inside int }

func (o *open) Offer(_ gate.Time, of gate.Offer, out []gate.Decision) []gate.Decision {
	o.inside++
	return append(out, gate.Decision{Ticket: of.Ticket, Action: gate.Start})
}

func (o *open) Withdraw(_ gate.Time, _ gate.Ticket, out []gate.Decision) []gate.Decision { return out }

func (o *open) Answer(_ gate.Time, _ gate.Ticket, _ time.Duration, _ bool, out []gate.Decision) []gate.Decision {
	o.inside--
	return out
}

func (o *open) Occupy(gate.Time, gate.Ticket, gate.Class, float64, gate.Time) bool {
	o.inside++
	return true
}

func (o *open) Tick(_ gate.Time, out []gate.Decision) []gate.Decision { return out }

func (o *open) Next(gate.Time) (gate.Time, bool) { return 0, false }

func (o *open) Snapshot() gate.Snapshot {
	return gate.Snapshot{Limit: math.MaxInt32, Ceiling: math.MaxInt32, Taken: o.inside}
}

// Knee returns the number of calls with which the scenario's core does the most work at the start.
func (s *Scenario) Knee() int {
	jobs, _ := s.Core.Knee()
	return max(1, jobs)
}
