package ops

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
)

// fakeSearcher has one payment for every hour of 11 and 12 November 2026, UTC, all of one customer.
type fakeSearcher struct {
	err   error
	asked cluster.PaymentRange
}

var searchedFrom = journal.MillisOf(time.Date(2026, 11, 11, 0, 0, 0, 0, time.UTC))

func paymentOfHour(n byte) journal.Payment {
	at := searchedFrom + journal.Millis(n)*3600_000
	return journal.Payment{
		ID: journal.PaymentID{1, n}, Partner: 1, State: journal.StateSettled, Amount: journal.Money{Minor: 12800, Currency: "CNY"}, Created: at, Granted: at,
		CreditorName: "<b>Shop</b>", CreditorAccount: "6225880000000001", DebtorAccount: "6222000000000001", EndToEndID: "order-7",
	}
}

func (s *fakeSearcher) Search(_ journal.Query, r cluster.PaymentRange) (cluster.SearchResult, error) {
	s.asked = r
	return cluster.SearchResult{Payments: []journal.Payment{paymentOfHour(1)}, Read: 9, Next: searchedFrom}, s.err
}

func (s *fakeSearcher) PaymentsOf(_ journal.CustomerID, before journal.PaymentID) (page []journal.Payment, _ error) {
	n := byte(48)
	if before[0] != 0 {
		n = before[1]
	}
	for ; n > 0 && len(page) < cluster.HistoryMax; n-- {
		page = append(page, paymentOfHour(n-1))
	}
	return page, s.err
}

func searchPort(t *testing.T, s Searcher, log *bytes.Buffer) http.Handler {
	t.Helper()
	h, err := New(Config{
		Bank: &fakeBank{}, Search: s, Gatherer: prometheus.NewRegistry(), Tokens: func() Tokens { return Tokens{token, supportToken} },
		Logger: slog.New(slog.NewTextHandler(log, nil)), Location: time.FixedZone("", 8*3600),
		Why: func(reference string) (Explained, bool, error) {
			if _, err := edge.ParseReference(reference); err != nil {
				return Explained{}, false, err
			}
			return Explained{Reference: reference, Code: "sign-in", Matches: []string{disputed, paymentOfHour(1).ID.String()}}, true, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func (c *contract) checkSearch() {
	const path = "/api/v1/support"
	s := &fakeSearcher{}
	h := searchPort(c.t, s, new(bytes.Buffer))
	c.check(h, "GET", path, "?order=7&day=2026-11-11", "", 200, "Authorization", "Bearer "+supportToken)
	c.check(h, "GET", path, "?order=7", "", 401, "Authorization", "Bearer x")
	c.check(h, "GET", path, "?order=7", "", 403, "Host", "rebound.example")
	c.check(h, "GET", path, "?customer=nobody", "", 404)
	for _, query := range []string{"", "?order=7&rrn=7", "?rrn=7", "?order=7&day=11.11.", "?order=7&next=x", "?customer=wang&next=7", "?order=" + strings.Repeat("7", 36)} {
		c.check(h, "GET", path, query, "", 400)
	}
	s.err = cluster.ErrUnavailable
	c.check(h, "GET", path, "?customer=wang", "", 503)
}

func TestSearch_SaysHowFarItLookedAndShowsNoAccount(t *testing.T) {
	s, log := &fakeSearcher{}, new(bytes.Buffer)
	h := searchPort(t, s, log)
	f := func(query string, payments int, more bool) (found Found) {
		t.Helper()
		said := send(h, "GET", "/api/v1/support?"+query, supportToken, "").Body.String()
		if err := json.Unmarshal([]byte(said), &found); err != nil || len(found.Payments) != payments || (found.Next != "") != more || found.Reached.IsZero() == more {
			t.Fatalf("%s: %s", query, said)
		}
		if strings.Contains(said, "0000000001") || strings.Contains(log.String(), "wang") || strings.Contains(log.String(), "order-7") {
			t.Errorf("%s: an account is shown, or what was searched for is logged:\n%s\n%s", query, said, log)
		}
		return found
	}
	midnight := searchedFrom - 8*3600_000
	next := f("order=order-7&day=2026-11-11", 1, true).Next
	if s.asked != (cluster.PaymentRange{From: midnight, To: midnight + 24*3600_000}) {
		t.Errorf("the day is %+v", s.asked)
	}
	if f("order=order-7&day=2026-11-11&next="+next, 1, true); s.asked != (cluster.PaymentRange{From: midnight, To: searchedFrom}) {
		t.Errorf("the rest of the day is %+v", s.asked)
	}
	f("rrn=００００+0000+4f2k", 1, true)
	f("customer=wang&next="+f("customer=wang&next="+f("customer=wang", 20, true).Next, 20, true).Next, 8, false)
	f("customer=wang&day=2026-11-11", 16, false)
	f("customer=wang&day=2026-11-13", 8, false)
	if s.err = cluster.ErrStale; !f("order=7", 1, true).Stale {
		t.Error("what no leader confirms is not marked")
	}
}

func TestSupport_TellsAMistypedReferenceAndListsAllThatShareOne(t *testing.T) {
	h := searchPort(t, &fakeSearcher{}, new(bytes.Buffer))
	if w := send(h, "GET", "/api/v1/support/6NGRH-DQXW9-NC11K", supportToken, ""); w.Code != 400 || !strings.Contains(w.Body.String(), "mistyped") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	var c Case
	w := send(h, "GET", "/api/v1/support/6NGRH-DQXW9-NC11J", supportToken, "")
	if err := json.Unmarshal(w.Body.Bytes(), &c); err != nil || len(c.Matches) != 2 || c.Payment != "" {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
