// Package capacity has what every node, workers too, knows from memory about plans, grants and the load of the whole bank,
// and the advice to partners that follows from it.
//
// The leader makes a Report several times a second and sends it in its status report; package monitor does both ends. This
// package is pure: it uses no clock, goroutine, file or socket.
package capacity

import (
	"cmp"
	"slices"
	"time"

	"netbank/cluster/journal"
)

const (
	// StaleAfter is the age from which the load in a Report no longer counts.
	StaleAfter = 2 * time.Second
	// RateSeconds is the time over which the rates of partners are averaged.
	RateSeconds = 5
	// RatesMax is the most partners whose rates a Report has: the busiest ones.
	RatesMax = 512
)

// Report is the leader's word on plans, grants and load. Its times are the journal's. What its pointers and slices refer to
// is never modified.
type Report struct {
	At journal.Millis `json:"at"` // when the leader made it; 0: no leader has reported yet
	// Plan is the active plan, or nil.
	Plan *Plan `json:"plan,omitempty"`
	// Scheduled has the plans that begin later, by their start.
	Scheduled []Plan  `json:"scheduled,omitempty"`
	Grants    []Grant `json:"grants,omitempty"` // by partner
	// Notice is what waiting customers read, or nil.
	Notice *journal.PublishedNotice `json:"notice,omitempty"`
	Load

	// Age and Stale are set by AsOf.
	Age   time.Duration `json:"-"`
	Stale bool          `json:"-"` // the Load may be out of date; plans and grants still follow their times
}

// Plan is the activation of a contingency plan.
type Plan struct {
	Name   string         `json:"name"`
	Advice journal.Advice `json:"advice,omitempty"`
	Outage bool           `json:"outage,omitempty"` // it stops payments in both channels
	Start  journal.Millis `json:"start"`
	End    journal.Millis `json:"end"`
}

// Grant is what a partner's campaigns have been granted, in payments a second.
type Grant struct {
	Partner journal.PartnerID `json:"p"`
	Rate    uint32            `json:"r,omitempty"`
	Debits  uint32            `json:"d,omitempty"` // the part of Rate that was announced as debits
	// Changes is when Rate next changes, to Then; 0: never.
	Changes journal.Millis `json:"c,omitempty"`
	Then    uint32         `json:"t,omitempty"`
}

// Load is how the bank stands.
type Load struct {
	Nodes int `json:"nodes"` // that serve customers and partners
	// Busy says that customers wait or are refused for lack of capacity, at the core or at the nodes.
	Busy bool `json:"busy,omitempty"`
	// CoreBusy says that the core is what they wait for.
	CoreBusy bool `json:"coreBusy,omitempty"`
	// Messages says that the message gateway is the bottleneck.
	Messages bool `json:"messages,omitempty"`
	// Provider says that the identity provider is the bottleneck.
	Provider bool `json:"provider,omitempty"`
	// SignIns says that sign-ins are the bottleneck.
	SignIns bool `json:"signIns,omitempty"`
	// DebitsSpare says that debits use less than their share of the core.
	DebitsSpare bool `json:"debitsSpare,omitempty"`
	// ConfirmWait and DebitWait are the expected waits for a seat at the core.
	ConfirmWait journal.Millis `json:"confirmWait,omitempty"`
	DebitWait   journal.Millis `json:"debitWait,omitempty"`
	Rates       []Rate         `json:"rates,omitempty"` // by partner; those who have offered nothing are left out
}

// Rate is what a partner has offered lately, a second, whether it was accepted or not.
type Rate struct {
	Partner journal.PartnerID `json:"p"`
	Creates float64           `json:"c,omitempty"`
	Debits  float64           `json:"d,omitempty"`
}

// New returns the report on a schedule and a load.
func New(s *journal.Schedule, now journal.Millis, load Load) Report {
	r := Report{At: now, Grants: grantsAt(s, now), Load: load}
	if notice := s.NoticeAt(now); notice.End != 0 {
		r.Notice = &notice
	}
	for i := range s.Activations {
		a := &s.Activations[i]
		next := Plan{Name: a.Plan.Name, Advice: a.Plan.Advice, Outage: a.Plan.Outage(), Start: a.Start, End: a.End}
		if last := len(r.Scheduled) - 1; last >= 0 && next.prolongs(&r.Scheduled[last]) {
			r.Scheduled[last].End = next.End // customers and partners are told when the bank is really back
			continue
		}
		r.Scheduled = append(r.Scheduled, next)
	}
	return r.AsOf(now, true)
}

func (p *Plan) prolongs(earlier *Plan) bool {
	return p.Start == earlier.End && p.Name == earlier.Name && p.Advice == earlier.Advice && p.Outage == earlier.Outage
}

// AsOf returns the report at a later time: with its age, and with the plan that is active by then. led says that the node has
// a leader.
func (r Report) AsOf(now journal.Millis, led bool) Report {
	if r.At != 0 {
		r.Age = time.Duration(max(now-r.At, 0)) * time.Millisecond
	}
	r.Stale = r.At == 0 || r.Age > StaleAfter || !led
	for len(r.Scheduled) > 0 && r.Scheduled[0].Start <= now {
		r.Plan, r.Scheduled = &r.Scheduled[0], r.Scheduled[1:]
	}
	if r.Plan != nil && r.Plan.End <= now {
		r.Plan = nil
	}
	if r.Notice != nil && r.Notice.End <= now {
		r.Notice = nil
	}
	return r
}

// Outages returns the plans that stop all payments, now or later, by their start.
func (r *Report) Outages() (all []Plan) {
	if r.Plan != nil && r.Plan.Outage {
		all = append(all, *r.Plan)
	}
	for _, p := range r.Scheduled {
		if p.Outage {
			all = append(all, p)
		}
	}
	return all
}

// Grant returns a partner's grant as of the report's age. Its Rate is 0 outside campaigns.
func (r *Report) Grant(partner journal.PartnerID) Grant {
	i, found := slices.BinarySearchFunc(r.Grants, partner, func(g Grant, p journal.PartnerID) int { return cmp.Compare(g.Partner, p) })
	if !found {
		return Grant{Partner: partner}
	}
	g := r.Grants[i]
	if g.Changes != 0 && g.Changes <= r.At+journal.Millis(r.Age.Milliseconds()) {
		return Grant{Partner: partner, Rate: g.Then, Debits: min(g.Debits, g.Then)}
	}
	return g
}

// Rate returns what a partner has offered lately.
func (l *Load) Rate(partner journal.PartnerID) Rate {
	if i, found := slices.BinarySearchFunc(l.Rates, partner, func(r Rate, p journal.PartnerID) int { return cmp.Compare(r.Partner, p) }); found {
		return l.Rates[i]
	}
	return Rate{Partner: partner}
}

// Allowance divides a partner's grant between its channels, for the whole cluster. Each channel has the part that was
// announced for it, and what the other leaves unused.
func (r *Report) Allowance(g Grant) (creates, debits float64) {
	rate, all := r.Rate(g.Partner), float64(g.Rate)
	return all - min(rate.Debits, float64(g.Debits)), all - min(rate.Creates, float64(g.Rate-g.Debits))
}

// grantsAt returns the grants of all partners that have one now or later. Those of one partner add up.
func grantsAt(s *journal.Schedule, now journal.Millis) (all []Grant) {
	type change struct {
		partner      journal.PartnerID
		at           journal.Millis
		rate, debits int64
	}
	var changes []change
	for i := range s.Campaigns {
		c := &s.Campaigns[i]
		for j, step := range c.Steps {
			if rate := int64(step.Granted); rate > 0 && c.StepEnd(j) > now {
				debits := rate * int64(c.MandateShare) / journal.ShareWhole
				changes = append(changes, change{c.Partner, max(step.From, now), rate, debits}, change{c.Partner, c.StepEnd(j), -rate, -debits})
			}
		}
	}
	slices.SortFunc(changes, func(a, b change) int { return cmp.Or(cmp.Compare(a.partner, b.partner), cmp.Compare(a.at, b.at)) })
	var rate, debits int64 // both are 0 again after a partner's last change
	for i, c := range changes {
		if i == 0 || changes[i-1].partner != c.partner {
			all = append(all, Grant{Partner: c.partner})
		}
		rate, debits = rate+c.rate, debits+c.debits
		switch g := &all[len(all)-1]; {
		case i+1 < len(changes) && changes[i+1].partner == c.partner && changes[i+1].at == c.at:
		case c.at == now:
			g.Rate, g.Debits = uint32(rate), uint32(debits)
		case g.Changes == 0 && uint32(rate) != g.Rate:
			g.Changes, g.Then = c.at, uint32(rate)
		}
	}
	return all
}
