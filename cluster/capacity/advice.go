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
	Full   bool          // the wait leaves the partner's customers hardly the time to pay
}

// LimitsDebits reports whether the core has no room for more debits, or that is not known.
//
// Deprecated: a partner is held to the larger of its quota and its grant under any load.
func (r *Report) LimitsDebits() bool { return r.Stale || r.CoreBusy && !r.DebitsSpare }

// LimitsCreates reports whether the bank is busy, or that is not known.
//
// Deprecated: a partner is held to the larger of its quota and its grant under any load.
func (r *Report) LimitsCreates() bool { return r.Stale || r.Busy }

// Advice returns what a partner should do. mandates says that it may have mandates.
func (r *Report) Advice(redirect, debit Channel, mandates bool) journal.Advice {
	advice := r.adviceByLoad(redirect, debit, mandates)
	switch p := r.Plan; {
	case p == nil:
	case p.Advice == journal.AdvicePreferMandate && !mandates:
		advice = max(advice, journal.AdviceBusy)
	case p.Advice != journal.AdviceNone:
		advice = p.Advice
	case p.Outage:
		advice = journal.AdviceFull
	}
	if r.Stale && advice == journal.AdviceOpen {
		return journal.AdviceBusy
	}
	return advice
}

func (r *Report) adviceByLoad(redirect, debit Channel, mandates bool) journal.Advice {
	full := redirect.Closed || redirect.Full || redirect.Wait >= FullFrom
	// Both channels cost the core one debit, so a mandate helps only if the core has room for it.
	room := r.DebitsSpare || !r.CoreBusy && (r.SignIns || r.Messages || r.Provider || redirect.Closed)
	switch {
	case !full && !redirect.Busy && !r.Busy:
		return journal.AdviceOpen
	case mandates && room && !debit.Closed && !debit.Busy && !r.Stale:
		return journal.AdvicePreferMandate
	case full:
		return journal.AdviceFull
	}
	return journal.AdviceBusy
}
