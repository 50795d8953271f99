// Package refusals lets the customers' pages and the partner API count refused requests alike in the bank's statistics.
package refusals

import (
	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// Counter keeps statistics of refusals. *cluster.Node implements it, and describes the method.
type Counter interface {
	CountRefusal(partner journal.PartnerID, kind journal.Kind, refusal journal.Refusal, payment journal.PaymentID)
}

// OfGate returns under what a refusal is counted whose code is the name of one of the gate's reasons. Any other code counts as busy.
func OfGate(code string) journal.Refusal {
	switch code {
	case gate.Quota.String():
		return journal.RefusedQuota
	case gate.Plan.String():
		return journal.RefusedClosed
	case gate.Stalled.String(), gate.Breaker.String(), gate.NoLeader.String():
		return journal.RefusedUnavailable
	}
	return journal.RefusedBusy
}
