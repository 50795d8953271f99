package cluster

import "netbank/cluster/journal"

// Mandate looks a mandate up. Its terms are right, but its status and sums may be a moment old. Only the leader may say
// that there is none (rule 8). The error is ErrUnavailable.
func (n *Node) Mandate(id journal.MandateID) (journal.Mandate, bool, error) {
	if m, ok, err := n.reader.mandate(id); ok || err != nil {
		return m, ok, err
	}
	m, ok, err := n.CurrentMandate(id)
	if ok {
		err = nil
	}
	return m, ok, err
}

// CurrentMandate is Mandate with everything that was committed before the call. If no leader confirms that, ErrStale
// accompanies the mandate as last seen.
func (n *Node) CurrentMandate(id journal.MandateID) (journal.Mandate, bool, error) {
	current := n.upToDate()
	m, ok, err := n.reader.mandate(id)
	switch {
	case err != nil || current || m.Status.Final():
		return m, ok, err
	case ok:
		return m, true, ErrStale
	}
	return m, false, ErrUnavailable
}

// MandatesOf returns a customer's mandates that are in force or await activation, as recorded, oldest first. Errors are those of PaymentsOf.
func (n *Node) MandatesOf(customer journal.CustomerID) ([]journal.Mandate, error) {
	current := n.upToDate()
	all, err := n.reader.mandatesOf(customer)
	if err == nil && !current {
		err = ErrStale
	}
	return all, err
}
