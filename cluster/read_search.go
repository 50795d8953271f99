package cluster

import (
	"errors"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// Bounds of partners' lists of payments.
const (
	listingStep  = 2048        // finished payments that a partner's list reads at once
	listingOpen  = 16384       // open payments that a partner's list compares at once, in memory; no entry is applied meanwhile
	listingWait  = AskWait / 2 // after how long a partner's list answers with what it has
	listingPause = 3           // how many times as long as a step the pause after it is: all lists together take a quarter of a processor
)

var _ journal.Scanner = (*replica.Replica)(nil)

// FindPayments answers a partner's search with everything that was committed before the call. It works on every node.
//
// Errors: ErrStale accompanies a payment that was found by its key while no leader confirms its state. Every other answer needs
// the leader (rule 8), or is ErrUnavailable.
func (n *Node) FindPayments(q journal.PartnerQuery) (journal.Matches, error) {
	current := n.upToDate()
	if !current && !q.ByKey() {
		return journal.Matches{}, ErrUnavailable
	}
	found, err := n.reader.findPayments(q)
	if current && found.Absence == journal.AbsenceNotExpired && journal.MillisOf(n.RealTime()) >= q.Expires {
		current = n.advanceJournal() && n.upToDate()
		found, err = n.reader.findPayments(q)
	}
	switch {
	case err != nil || current:
		return found, err
	case len(found.Payments) == 0:
		return journal.Matches{}, ErrUnavailable
	case !found.Payments[0].State.Final():
		return found, ErrStale
	}
	return found, nil
}

func (r localReader) findPayments(q journal.PartnerQuery) (found journal.Matches, err error) {
	n := r.n
	if q.ByKey() {
		n.log.View(func(m *journal.Machine) { found = m.FindByKey(q) })
		return found, nil
	}
	var list *journal.PartnerList
	n.log.View(func(m *journal.Machine) { list = m.List(q) })
	deadline, done := time.Now().Add(listingWait), false
	for !done {
		if !n.listings.step(deadline, func() { n.log.View(func(m *journal.Machine) { done = list.ReadOpen(m, listingOpen) }) }) {
			return found, ErrUnavailable
		}
	}
	store, ok := n.log.(journal.Scanner)
	read := func() { done, err = list.ReadFinished(store, listingStep) }
	if !ok || !n.listings.step(deadline, read) {
		return found, ErrUnavailable
	}
	for more := true; more && !done && err == nil; {
		more = n.listings.step(deadline, read)
	}
	if err != nil {
		n.logger.Error("finished payments cannot be listed", "error", err)
		return found, ErrUnavailable
	}
	return list.Matches(), nil
}

// listingPacer lets the steps of all lists take turns, with pauses, so that they leave the processors and the disk to payments.
type listingPacer struct {
	mu   sync.Mutex
	owed time.Duration // pauses that were too short to sleep for
}

// step calls f, and reports true, unless its turn comes after the deadline.
func (p *listingPacer) step(deadline time.Time, f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.owed >= time.Millisecond {
		time.Sleep(min(p.owed, listingWait/4)) // one slow read must not fail the lists that follow
		p.owed = 0
	}
	began := time.Now()
	if began.After(deadline) {
		return false
	}
	f()
	p.owed += listingPause * time.Since(began)
	return true
}

func (r *remoteReader) findPayments(q journal.PartnerQuery) (journal.Matches, error) {
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_SEARCH, Search: &wire.Search{
		Partner: uint32(q.Partner), Parent: q.Parent[:], FromMs: int64(q.From), ToMs: int64(q.To),
		Request: q.Request[:], CreateKey: q.CreateKey[:], ExpiresMs: int64(q.Expires),
		EndToEndId: q.EndToEndID, Statuses: q.Statuses, After: q.After[:], Limit: uint32(q.Limit),
	}})
	if err != nil || !t.Found {
		return journal.Matches{}, ErrUnavailable
	}
	found := journal.Matches{Absence: journal.Absence(t.Absence)}
	copy(found.Next[:], t.Next)
	for _, w := range t.Payments {
		p, err := stream.TakePayment(w)
		if err != nil {
			return journal.Matches{}, errors.Join(ErrUnavailable, err)
		}
		found.Payments = append(found.Payments, p)
	}
	return found, nil
}

// search answers a worker's FindPayments.
func (r *readSession) search(a *wire.Ask) *wire.Told {
	w := a.GetSearch()
	q := journal.PartnerQuery{
		Partner: journal.PartnerID(w.GetPartner()), From: journal.Millis(w.GetFromMs()), To: journal.Millis(w.GetToMs()),
		Expires: journal.Millis(w.GetExpiresMs()), EndToEndID: w.GetEndToEndId(), Statuses: w.GetStatuses(), Limit: int(w.GetLimit()),
	}
	copy(q.Parent[:], w.GetParent())
	copy(q.Request[:], w.GetRequest())
	copy(q.CreateKey[:], w.GetCreateKey())
	copy(q.After[:], w.GetAfter())
	found, err := r.n.reader.findPayments(q)
	t := &wire.Told{Id: a.Id, Found: err == nil, Next: found.Next[:], Absence: string(found.Absence)}
	for i := range found.Payments {
		t.Payments = append(t.Payments, stream.PutPayment(&found.Payments[i]))
	}
	return t
}
