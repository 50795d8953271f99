package cluster

import (
	"net"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// Serve accepts a stream from another node, and handles that node's calls for as long as this node leads and the stream
// lasts. The connection must be authenticated as that node's. Serve always closes it. A nil error means that the stream
// was established.
func (n *Node) Serve(conn net.Conn, node journal.NodeID) error {
	link, peer, err := stream.Receive(conn, n.cfg.ClusterID, node, &n.traffic)
	if err != nil {
		return err
	}
	if err := n.AdmitVersion(node, peer.Journal); err != nil {
		link.Turn(0, 0, err.Error())
		link.Wait()
		return err
	}
	if peer.Reads {
		return n.serveReads(link, peer)
	}
	// If the other node has seen a higher term, there may be a later leader, and this node must send no more payments.
	// But the higher term may also be from before the journal was restored from a backup. So this node first makes sure
	// whether it still leads.
	if term := n.gateTerm.Load(); term != 0 && peer.HighestTerm > term && !n.surelyLeads() {
		raise(&n.highestTerm, peer.HighestTerm)
	}
	type reply struct {
		guest *followerSession
		err   error
	}
	answer := make(chan reply, 1)
	n.inbox.do(func(l *leader) {
		fs, err := l.acceptFollower(link, peer)
		answer <- reply{fs, err}
	})
	var got reply
	select {
	case got = <-answer:
	case <-n.ended:
		got.err = ErrClosed
	}
	if got.err != nil {
		leader, term := journal.NodeID(0), uint64(0)
		if n.cfg.Leader != nil {
			leader, term = n.cfg.Leader()
		}
		link.Turn(leader, term, got.err.Error())
		link.Wait()
		return got.err
	}
	n.metrics.followerStreams.Inc()
	n.readFrames(link, func(all []*wire.Message) func(*leader) {
		// Decoding and checking commands is most of the work. It is done here, so that it does not delay the leader's
		// goroutine.
		messages := decodeMessages(peer, all, n.clock.elapsed())
		return func(l *leader) { l.handleFollowerMessages(got.guest, link, messages) }
	})
	n.inbox.do(func(l *leader) {
		if got.guest.link == link {
			l.disconnectFollower(got.guest, link.Err())
		}
	})
	link.Wait()
	return nil
}
