package cluster

import (
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// These reads are of this node's copy of the journal. Their error is ErrWorker.

// Agreements returns what an import would make of each agreement of a page, taken by itself.
func (n *Node) Agreements(page []*command.Agreement, offset journal.UTCOffset) (all []journal.AgreementStatus, err error) {
	log, err := n.reader.ownJournal()
	if err != nil {
		return nil, err
	}
	for _, a := range page { // one at a time, so that entries are applied in between
		log.View(func(m *journal.Machine) { all = append(all, m.Agreement(a, offset)) })
	}
	return all, nil
}

// ImportAllowed returns until when a file of mandates may be imported.
func (n *Node) ImportAllowed(file journal.ImportLink) (until journal.Millis, err error) {
	log, err := n.reader.ownJournal()
	if err == nil {
		log.View(func(m *journal.Machine) { until = m.ImportAllowed(file) })
	}
	return until, err
}

// Removed reports whether the customer with this id was removed and not readmitted.
func (n *Node) Removed(id journal.CustomerID) (removed bool, err error) {
	log, err := n.reader.ownJournal()
	if err == nil {
		log.View(func(m *journal.Machine) { removed = m.Removed(id) })
	}
	return removed, err
}
