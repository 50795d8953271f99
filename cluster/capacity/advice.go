package capacity

import (
	"time"

	"netbank/cluster/journal"
)

// FullFrom is the wait in line from which on the bank is full: a payment expires after 15 minutes by default, and the customer
// still has to pay.
const FullFrom = 10 * time.Minute

// Channel is how a way of paying stands at a node.
type Channel struct {
	Closed bool          // payments cannot get through, however long they wait
	Busy   bool          // they wait, or some are refused
	Wait   time.Duration // expected; 0 if it is not known
	Full   bool          // the wait is so long that further payments would soon be turned away
	Spared bool          // the load of the whole bank does not hold up this partner's payments
}

func (c Channel) full() bool { return c.Closed || c.Full || c.Wait >= FullFrom }

// Advice returns what a partner should do. mandates says that it may have mandates.
func (r *Report) Advice(redirect, debit Channel, mandates bool) journal.Advice {
	advice := r.adviceByLoad(redirect, debit, mandates)
	switch planned := r.PlannedAdvice(debit, mandates); {
	case planned == journal.AdviceNone:
	case redirect.full(): // no plan may hide that
		advice = max(advice, planned)
	default:
		advice = planned
	}
	if r.Stale && advice == journal.AdviceOpen {
		return journal.AdviceBusy
	}
	return advice
}

// PlannedAdvice returns what the active plan advises a partner, or AdviceNone.
func (r *Report) PlannedAdvice(debit Channel, mandates bool) journal.Advice {
	canDebit := mandates && !debit.full()
	switch p := r.Plan; {
	case p == nil:
		return journal.AdviceNone
	case p.Outage:
		return journal.AdviceFull
	case p.Advice == journal.AdvicePreferMandate && !canDebit:
		return journal.AdviceBusy
	}
	return r.Plan.Advice
}

func (r *Report) adviceByLoad(redirect, debit Channel, mandates bool) journal.Advice {
	debitsWait := mandates && debit.Busy
	spared := redirect.Spared && !debitsWait
	busy := redirect.Busy || r.Busy && !spared
	// Both channels cost the core one debit, so a mandate helps only if the core has room for it.
	pagesLimit := r.SignIns || r.Messages || r.Provider || redirect.Closed
	room := r.DebitsSpare || !r.CoreBusy && pagesLimit
	switch {
	case !redirect.full() && !busy:
		return journal.AdviceOpen
	case mandates && room && !debit.full() && !debit.Busy && !r.Stale:
		return journal.AdvicePreferMandate
	case redirect.full():
		return journal.AdviceFull
	}
	return journal.AdviceBusy
}

// State returns how one channel stands: AdviceOpen, AdviceBusy or AdviceFull. A plan can only make it worse.
func (r *Report) State(c Channel) journal.Advice {
	planned := r.PlannedAdvice(Channel{}, true)
	loaded := r.Busy && !c.Spared
	switch {
	case c.full() || planned == journal.AdviceFull:
		return journal.AdviceFull
	case c.Busy || loaded || r.Stale || planned == journal.AdviceBusy:
		return journal.AdviceBusy
	}
	return journal.AdviceOpen
}
