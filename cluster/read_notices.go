package cluster

import "netbank/cluster/journal"

// NoticesSent returns up to where a queue of customers' notices has been sent, according to this node's copy of the
// journal, or false if that was never recorded.
func (n *Node) NoticesSent(queue uint32) (cursor journal.Cursor, ok bool) {
	n.viewOwn(func(m *journal.Machine) { cursor, ok = m.NoticesSent(queue) })
	return cursor, ok
}
