package cluster

import (
	"errors"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
)

// StatementHead returns the head of a day's statement. If the day is not closed, the head includes all that was committed before
// the call, unless there is no leader: it says how old it is. The error is ErrUnavailable, or ErrWorker for the whole bank.
func (n *Node) StatementHead(partner journal.PartnerID, day journal.Day) (journal.StatementHead, error) {
	h, err := n.StatementHeadSeen(partner, day)
	if err == nil && h.To == 0 && n.Led() && n.upToDate() {
		return n.StatementHeadSeen(partner, day)
	}
	return h, err
}

// StatementHeadSeen is StatementHead as far as this node knows it.
func (n *Node) StatementHeadSeen(partner journal.PartnerID, day journal.Day) (h journal.StatementHead, _ error) {
	r, worker := n.reader.(*remoteReader)
	if !worker {
		n.log.View(func(m *journal.Machine) { h = m.StatementHead(partner, day) })
		return h, nil
	}
	encoded, err := r.statement(wire.What_WHAT_STATEMENT, partner, day, nil)
	if err != nil {
		return h, err
	}
	if h, err = journal.DecodeStatementHead(encoded); err != nil {
		return h, errors.Join(ErrUnavailable, err)
	}
	return h, nil
}

// StatementPage is journal.Machine.StatementPage on every node. Its errors are those of StatementHead, and ErrClosed.
func (n *Node) StatementPage(partner journal.PartnerID, day journal.Day, cursor []byte) (page journal.StatementPage, _ error) {
	select {
	case <-n.closing: // a long statement may outlast the listener's time to drain
		return nil, ErrClosed
	default:
	}
	if r, worker := n.reader.(*remoteReader); worker {
		return r.statement(wire.What_WHAT_STATEMENT_PAGE, partner, day, cursor)
	}
	n.log.View(func(m *journal.Machine) { page = m.StatementPage(partner, day, cursor) })
	return page, nil
}

func (r *remoteReader) statement(what wire.What, partner journal.PartnerID, day journal.Day, cursor []byte) ([]byte, error) {
	if partner == journal.WholeBank {
		return nil, ErrWorker // its totals need not fit into a frame
	}
	t, err := r.request(&wire.Ask{What: what, Key: cursor, Days: &wire.Days{Partner: uint32(partner), First: int32(day)}})
	return t.GetStatement(), err
}

// statement answers a worker's StatementHead or StatementPage.
func (r *readSession) statement(a *wire.Ask) (encoded []byte) {
	partner, day := journal.PartnerID(a.Days.GetPartner()), journal.Day(a.Days.GetFirst())
	r.n.log.View(func(m *journal.Machine) {
		if a.What == wire.What_WHAT_STATEMENT {
			encoded = new(m.StatementHead(partner, day)).Encode()
		} else {
			encoded = m.StatementPage(partner, day, a.Key)
		}
	})
	return encoded
}
