package ops

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/width"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// Bounds of searches.
const (
	// SearchesMax is how many searches a node runs at once. Each keeps a processor busy.
	SearchesMax = 2
	// historyPagesMax is how many pages of a customer's payments one search reads on its way to a day.
	historyPagesMax = 50
)

// Searcher is what the search for payments needs of a node. Both methods may return what the node saw last, with
// cluster.ErrStale.
type Searcher interface {
	Search(q journal.Query, r cluster.PaymentRange) (cluster.SearchResult, error)
	PaymentsOf(customer journal.CustomerID, before journal.PaymentID) ([]journal.Payment, error)
}

// queueLister is a Searcher that can list a customer's payments that wait at the leader or in the backlog.
type queueLister interface {
	QueuedOf(customer journal.CustomerID) ([]journal.Payment, error)
}

var _ queueLister = (*cluster.Node)(nil)

// markUncertain makes a list say of each payment what its explanation says. The state alone hides a queued confirmation, and
// a disagreement with the core (invariant UnknownIsNotFailed).
func (p *port) markUncertain(matches []Match) {
	for i := range matches {
		m := &matches[i]
		if m.Uncertain {
			continue
		}
		if e, ok, _ := p.Why(m.ID); ok && e.Payment == m.ID {
			m.State = e.State
			m.Status = e.Status
			m.Uncertain = e.Uncertain
		}
	}
}

func matchOf(q *journal.Payment) Match {
	return Match{
		ID: q.ID.String(), Kind: q.Kind.String(), Partner: uint32(q.Partner), Payee: q.CreditorName, Amount: api.AmountText(q.Amount.Minor, q.Amount.Currency),
		State: q.State.String(), Status: q.State.CodeWith(q.Reason), Order: q.EndToEndID, RRN: q.Wire.RRN, Created: timeOf(q.Created),
	}
}

// searchRequest is the query of GET /api/v1/support.
type searchRequest struct {
	key, value string
	within     cluster.PaymentRange
	day, next  string
}

func searchRequestOf(query url.Values, zone *time.Location) (s searchRequest, _ error) {
	given := 0
	for _, key := range api.SearchKeys {
		if value := strings.TrimSpace(query.Get(key)); value != "" {
			s.key, s.value = key, value
			given++
		}
	}
	if given != 1 {
		return s, api.Invalid("problem.search-keys", "n", given)
	}
	if s.day, s.next = query.Get("day"), query.Get("next"); s.day != "" {
		day, err := time.ParseInLocation(time.DateOnly, s.day, zone)
		if err != nil || day.Year() <= 1970 {
			return s, api.Invalid("problem.search-day", "value", api.Quote(s.day))
		}
		s.within = cluster.PaymentRange{From: journal.MillisOf(day), To: journal.MillisOf(day.AddDate(0, 0, 1))}
	}
	return s, nil
}

func (s *searchRequest) includes(at journal.Millis) bool {
	beforeEnd := s.within.To == 0 || at < s.within.To
	return at >= s.within.From && beforeEnd
}

func (s *searchRequest) badNext() error {
	return api.Invalid("problem.search-next", "value", api.Quote(s.next))
}

// search finds payments by what a shop, the core or a customer knows of them. The log has neither order number nor user name.
func (p *port) search(w http.ResponseWriter, r *http.Request) {
	s, err := searchRequestOf(r.URL.Query(), cmp.Or(p.Location, time.UTC))
	found := Found{Payments: []Match{}, Day: s.day}
	attributes := []any{"by", s.key}
	switch {
	case err != nil:
	case p.Search == nil:
		err = cluster.ErrWorker
	case s.key == "customer":
		var customer journal.CustomerID
		customer, err = p.searchHistory(&s, &found)
		attributes = append(attributes, "customer", customer)
	default:
		err = p.searchJournal(&s, &found)
	}
	if errors.Is(err, cluster.ErrStale) {
		found.Stale = true
		err = nil
	}
	switch {
	case errors.Is(err, cluster.ErrWorker):
		fail(w, p.noJournal("subject.payments"))
	case errors.Is(err, cluster.ErrUnavailable):
		failWith(w, readFailed(err))
	case err != nil:
		failWith(w, err)
	default:
		p.markUncertain(found.Payments)
		p.audit(r, "search", "done", append(attributes, "found", len(found.Payments))...)
		answer(w, http.StatusOK, found)
	}
}

func (s *searchRequest) query() (journal.Query, error) {
	if s.key == "rrn" {
		q, err := journal.ByRRN(strings.Join(strings.Fields(width.Fold.String(s.value)), ""))
		if err != nil {
			return q, api.Invalid("problem.search-rrn", "value", api.Quote(s.value))
		}
		return q, nil
	}
	if n, most := utf8.RuneCountInString(s.value), journal.DefaultLimits().EndToEndRunes; n > most {
		return journal.Query{}, api.Invalid("problem.search-order", "n", n, "max", most)
	}
	return journal.ByOrder(s.value), nil
}

func (p *port) searchJournal(s *searchRequest, found *Found) error {
	q, err := s.query()
	if err != nil {
		return err
	}
	if s.next != "" {
		next, err := strconv.ParseInt(s.next, 10, 64)
		if err != nil || next < 1 || s.day != "" && journal.Millis(next) > s.within.To {
			return s.badNext()
		}
		s.within.To = journal.Millis(next)
	}
	defer p.searches.Add(-1)
	if p.searches.Add(1) > SearchesMax {
		return unavailable(phrase.Error("error.searches", "n", SearchesMax), phrase.New("remedy.in-a-moment"))
	}
	result, err := p.Search.Search(q, s.within)
	for i := range result.Payments {
		found.Payments = append(found.Payments, matchOf(&result.Payments[i]))
	}
	if found.Read = result.Read; result.Next != 0 {
		found.Reached, found.Next = timeOf(result.Next), strconv.FormatInt(int64(result.Next), 10)
	}
	return err
}

// searchHistory lists what My payments shows: the payments that wait, and then the payments, debits and refunds that were granted, by
// the time of their grants.
func (p *port) searchHistory(s *searchRequest, found *Found) (_ journal.CustomerID, err error) {
	var last journal.Payment
	if s.next != "" {
		if last.ID, err = journal.ParsePaymentID(s.next); err != nil {
			return 0, s.badNext()
		}
	}
	customer, err := p.findCustomer(s.value)
	if err != nil {
		return 0, err
	}
	if s.next == "" { // before the history, so that a payment that is granted meanwhile is not missed
		p.addWaiting(customer.ID, s, found)
	}
	enough := len(found.Payments) + cluster.HistoryMax
	for pages := 0; pages < historyPagesMax && len(found.Payments) < enough; pages++ {
		var page []journal.Payment
		page, err = p.Search.PaymentsOf(customer.ID, last.ID)
		for _, last = range page {
			if last.Granted < s.within.From {
				return customer.ID, err
			}
			if s.includes(last.Granted) {
				match := matchOf(&last)
				found.Payments = slices.DeleteFunc(found.Payments, func(m Match) bool { return m.ID == match.ID })
				found.Payments = append(found.Payments, match)
			}
		}
		if len(page) < cluster.HistoryMax {
			return customer.ID, err
		}
	}
	found.Reached, found.Next = timeOf(last.Granted), last.ID.String()
	return customer.ID, err
}

// addWaiting adds the payments that a customer has confirmed, and that wait in the queue or in the backlog. Only the leader
// knows the queue, so without its answer the result is stale.
func (p *port) addWaiting(customer journal.CustomerID, s *searchRequest, found *Found) {
	waiting := p.acceptedOf(customer)
	if lister, ok := p.Search.(queueLister); ok {
		all, err := lister.QueuedOf(customer)
		if err == nil {
			waiting = all
		}
		found.Stale = err != nil
	}
	for _, q := range waiting {
		if s.includes(cmp.Or(q.Acceptance.At, q.Created)) {
			match := matchOf(&q)
			match.Uncertain = true
			found.Payments = append(found.Payments, match)
		}
	}
}
