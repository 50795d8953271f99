package cluster

import "netbank/cluster/replica"

// Replica returns this node's copy of the journal, for changing the members, or nil if it keeps none.
func (n *Node) Replica() *replica.Replica {
	r, _ := n.log.(*replica.Replica)
	return r
}

// Led reports whether this node has a leader that takes this node's calls: this node itself, or one at the other end of
// the stream.
func (n *Node) Led() bool { return n.gateTerm.Load() != 0 || n.linkTerm.Load() != 0 }
