package cluster

import (
	"errors"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
)

// PartnerExtract returns a partner's statistics from the first day to before the next. It works on every node, and without
// a leader: the extract says how old it is. The error is ErrUnavailable.
func (n *Node) PartnerExtract(partner journal.PartnerID, first, next journal.Day) (journal.Extract, error) {
	return n.reader.extract(partner, first, next)
}

// BankExtract is PartnerExtract for the whole bank, with each partner's sum as of the same moment. The error is ErrWorker.
func (n *Node) BankExtract(first, next journal.Day) (x journal.Extract, partners map[journal.PartnerID]journal.Tally, err error) {
	partners = make(map[journal.PartnerID]journal.Tally)
	// One day at a time, so that entries are applied in between. The counts of a past day do not change.
	for day, last := first, false; !last && err == nil; day++ {
		err = n.Statistics(func(s journal.Statistics) {
			s.AddDay(day, partners)
			if last = day+1 >= min(next, first+journal.ExtractDaysMax) || day >= s.Today(); last {
				x = s.Extract(journal.WholeBank, first, next)
			}
		})
	}
	return x, partners, err
}

func (r localReader) extract(partner journal.PartnerID, first, next journal.Day) (x journal.Extract, _ error) {
	r.n.log.View(func(m *journal.Machine) { x = m.Statistics().Extract(partner, first, next) })
	return x, nil
}

func (r *remoteReader) extract(partner journal.PartnerID, first, next journal.Day) (journal.Extract, error) {
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_STATISTICS, Days: &wire.Days{Partner: uint32(partner), First: int32(first), Next: int32(next)}})
	if err != nil {
		return journal.Extract{}, err
	}
	x, err := journal.DecodeExtract(t.Statistics)
	if err != nil {
		return x, errors.Join(ErrUnavailable, err)
	}
	copy(x.Denied[:], t.Denied)
	return x, nil
}

// statistics answers a worker's PartnerExtract.
func (r *readSession) statistics(days *wire.Days, t *wire.Told) {
	x, _ := r.n.reader.extract(journal.PartnerID(days.GetPartner()), journal.Day(days.GetFirst()), journal.Day(days.GetNext()))
	t.Statistics = x.Encode()
	t.Denied = x.Denied[:]
}
