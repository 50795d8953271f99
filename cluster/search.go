package cluster

import (
	"bytes"
	"slices"

	"netbank/cluster/journal"
)

// Bounds of searches. No entry can be applied while a page is read.
const (
	// SearchPage is the most finished payments, or open ones, that a search reads at once.
	SearchPage = 2048
	// SearchReadMax is after how many finished payments one call of Search ends.
	SearchReadMax = 1 << 19
	// SearchFoundMax is after how many matches one call of Search ends. Those of the same millisecond are added.
	SearchFoundMax = 50
	// shortIDPage is how many open payments or mandates are compared with a ShortID at once.
	shortIDPage = 16 * SearchPage
)

// IDsOf returns the ids of the payments and mandates that are kept and have this ShortID, in order. It is nearly always at
// most one. The error is ErrWorker, or ErrUnavailable if there is none and no leader confirms that (rule 8).
func (n *Node) IDsOf(short journal.ShortID) (ids []journal.PaymentID, err error) {
	if n.Worker() {
		return nil, ErrWorker
	}
	if ids = idsOf(n.log, short); len(ids) > 0 {
		return ids, nil // without waiting for a leader: customers call most while there is none
	}
	current := n.upToDate()
	if ids = idsOf(n.log, short); len(ids) == 0 && !current {
		return nil, ErrUnavailable
	}
	return ids, nil
}

func idsOf(log Log, short journal.ShortID) (ids []journal.PaymentID) {
	inPages(log, func(m *journal.Machine, from uint32) (next uint32) {
		ids, next = m.SearchOpen(ids, journal.ByShortID(short), from, shortIDPage)
		return next
	})
	inPages(log, func(m *journal.Machine, from uint32) (next uint32) {
		ids, next = m.SearchMandates(ids, short, from, shortIDPage)
		return next
	})
	log.View(func(m *journal.Machine) { ids = m.SearchEnded(ids, short) })
	return sortedIDs(ids)
}

// inPages calls page until it returns 0, each time with what it has returned before.
func inPages(log Log, page func(m *journal.Machine, from uint32) uint32) {
	for from, first := uint32(0), true; first || from != 0; first = false {
		log.View(func(m *journal.Machine) { from = page(m, from) })
	}
}

func sortedIDs(ids []journal.PaymentID) []journal.PaymentID {
	slices.SortFunc(ids, func(a, b journal.PaymentID) int { return bytes.Compare(a[:], b[:]) })
	return slices.Compact(ids)
}

// SearchResult is what one call of Search has found.
type SearchResult struct {
	Payments []journal.Payment // newest first
	Read     int               // finished payments that were looked at
	// Next is 0 if the whole range was searched. Otherwise only the ids made from then on were: pass it as the range's To
	// to go on.
	Next journal.Millis
}

// Search finds the payments of a range that a query selects, newest first, in this node's copy of the journal. Entries are
// applied meanwhile. The range's EarlierOpen is ignored. The error is ErrWorker, or ErrStale with the result if no leader
// confirms that the copy is current.
func (n *Node) Search(q journal.Query, r PaymentRange) (_ SearchResult, err error) {
	if n.Worker() {
		return SearchResult{}, ErrWorker
	}
	if !n.Led() || !n.upToDate() {
		err = ErrStale
	}
	return search(n.log, q, r, SearchReadMax), err
}

func search(log Log, q journal.Query, r PaymentRange, readMax int) (found SearchResult) {
	var open []journal.PaymentID
	inPages(log, func(m *journal.Machine, from uint32) (next uint32) {
		open, next = m.SearchOpen(open, q, from, SearchPage)
		return next
	})
	log.View(func(m *journal.Machine) { open = m.SearchHostReference(open, q, r.To, SearchPage) })
	ids := searchFinished(log, q, r, readMax, &found)
	for _, id := range open {
		if !r.endsBefore(id) && id.Made() >= max(r.From, found.Next) {
			ids = append(ids, id)
		}
	}
	ids = sortedIDs(ids)
	slices.Reverse(ids)
	for i, id := range ids {
		if i >= SearchFoundMax && id.Made() < ids[i-1].Made() {
			found.Next = ids[i-1].Made()
			break
		}
		log.View(func(m *journal.Machine) {
			if p, ok := m.Payment(id); ok {
				found.Payments = append(found.Payments, p)
			}
		})
	}
	return found
}

// searchFinished goes back in time, period by period, because the store can be read only forwards. The length of the periods
// adapts, so that each has about half a page of payments.
func searchFinished(log Log, q journal.Query, r PaymentRange, readMax int, found *SearchResult) (ids []journal.PaymentID) {
	var first, to journal.Millis
	log.View(func(m *journal.Machine) { first, to = m.SearchPeriod(q) })
	if first = max(first, r.From); r.To != 0 {
		to = min(to, r.To)
	}
	for length := journal.Millis(1000); to > first && !(q.Unique() && len(ids) > 0); {
		if found.Read >= readMax || len(ids) >= SearchFoundMax {
			found.Next = to
			break
		}
		from, read, whole := max(first, to-length), 0, false
		log.View(func(m *journal.Machine) { ids, read, whole = m.SearchFinished(ids, q, from, to, SearchPage) })
		if !whole {
			length = max((to-from)/4, 1)
			continue
		}
		found.Read += read
		length, to = max((to-from)*SearchPage/journal.Millis(max(2*read, SearchPage/4)), 1), from
	}
	return ids
}
