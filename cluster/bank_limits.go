package cluster

import (
	"context"

	"netbank/cluster/journal"
)

// tiersPage is how many customers CountTiers reads while the journal waits.
const tiersPage = 256

// BankLimits returns the bank's limits on payments, according to this node's copy of the journal.
func (n *Node) BankLimits() (all journal.BankLimits) {
	n.log.View(func(m *journal.Machine) { all = m.BankLimits() })
	return all
}

// CountTiers counts the customers of each tier in this node's copy of the journal. If ctx ends first, whole is false.
func (n *Node) CountTiers(ctx context.Context) (counts [journal.Tiers]int, whole bool) {
	next := journal.CustomerID(1)
	for next != 0 && ctx.Err() == nil {
		from := next
		next = 0
		n.log.View(func(m *journal.Machine) { next = m.CountTiers(&counts, from, tiersPage) })
	}
	return counts, next == 0
}
