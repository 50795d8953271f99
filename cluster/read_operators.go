package cluster

import "netbank/cluster/journal"

// Operators returns the holders of personal tokens and the approval rule, according to this node's copy of the journal. They
// are empty if the node keeps none.
func (n *Node) Operators() *journal.Operators {
	o := new(journal.Operators)
	n.viewOwn(func(m *journal.Machine) { o = m.Operators() })
	return o
}

// Requests returns the commands that wait for a second operator in the same way.
func (n *Node) Requests() (all []journal.Request) {
	now := n.Now()
	n.viewOwn(func(m *journal.Machine) { all = m.Requests(now) })
	return all
}

// SignedOut reports in the same way whether a session in the console has been ended.
func (n *Node) SignedOut(s journal.ConsoleSession) (ended bool) {
	n.viewOwn(func(m *journal.Machine) { ended = m.SignOuts(s.Token).Has(s) })
	return ended
}

// NeedsApproval reports in the same way whether changes need a second operator. flag counts while the journal has no rule.
func (n *Node) NeedsApproval(flag bool) bool {
	rule := n.Operators().Rule
	return rule == journal.ApprovalOn || rule == journal.ApprovalUnset && flag
}
