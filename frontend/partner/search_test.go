package partner

import (
	"encoding/json"
	"errors"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
)

func (b *fakeBank) FindPayments(q journal.PartnerQuery) (journal.Matches, error) {
	if _, err := b.apply(&journal.Command{Id: newID(), Body: &command.Command_Expire{Expire: &command.Expire{}}}); err != nil {
		return journal.Matches{}, err
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	if q.ByKey() {
		return b.machine.FindByKey(q), b.blind
	}
	list := b.machine.List(q)
	list.ReadOpen(b.machine, 1000)
	_, err := list.ReadFinished(b.store, 1000)
	return list.Matches(), errors.Join(err, b.blind)
}

// finds follows the pages of a search. It wants the ids, and then "certain" or the reason if the answer has one.
func (c *contract) finds(h *fixture, partner, query string, want ...string) {
	c.t.Helper()
	var got []string
	for path := pathSearch + "?" + query; path != ""; {
		var page struct {
			Payments []struct{ PaymentID string }
			Certain  bool
			Reason   string
			Links    struct{ Next struct{ Href string } } `json:"_links"`
		}
		if err := json.Unmarshal(c.check(h, "GET", pathSearch, path, "", 200, "X-Test-Partner", partner).body, &page); err != nil {
			c.t.Fatal(err)
		}
		for _, p := range page.Payments {
			got = append(got, p.PaymentID)
		}
		if path = page.Links.Next.Href; page.Certain {
			got = append(got, "certain")
		} else if page.Reason != "" {
			got = append(got, page.Reason)
		}
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("%s of %s: got %v, want %v", query, partner, got, want)
	}
}

// newSearchFixture returns an API whose quotas are never used up.
func newSearchFixture(t testing.TB, at string) *fixture {
	now := time.Now()
	return newFixture(t, newBankAt(t, bankTime(t, at)), func(c *Config) {
		c.Clock = func() time.Time { now = now.Add(time.Second); return now }
	}, edge.Limits{})
}

// searches gets the lists of a bank with every kind of payment, on two days.
func (c *contract) searches() {
	h := newSearchFixture(c.t, "2027-11-11 23:59:57")
	next := func(id string) string { h.bank.frozen += 1000; return id }
	mandate := h.link(termsJSON)
	foreign := h.call("POST", pathPayments, orderJSON, "X-Test-Partner", "other").text(c.t, "paymentId")
	open, debit := next(h.create("key-1")), next(h.debit(mandate, "1", "ACSC"))
	rejected := next(h.stands(h.post(debitsOf(mandate), strings.Replace(debitJSON("999"), "order-1", "订单 1+&", 1)), "RJCT single-limit"))
	refund := h.refund(debit, "1", "ACSC")
	f := func(query string, want ...string) {
		c.t.Helper()
		c.finds(h, "shop", query, want...)
	}
	f("", open, debit, rejected, refund)
	f("limit=1", open, debit, rejected, refund)
	f("date=2027-11-11", open, debit, rejected)
	f("date=2027-11-12", refund)
	f("date=1969-01-01")
	f("date=9999-12-31")
	f("from=2027-11-11T15:59:58Z&to=2027-11-12T00:00:00%2B08:00&limit=1", debit, rejected)
	f("transactionStatus=RJCT,RCVD&limit=1", open, rejected)
	f("date=2027-11-11&endToEndIdentification=order-1", open, debit)
	f("date=2027-11-11&endToEndIdentification="+url.QueryEscape("订单 1+&"), rejected)
	f("mandateId="+mandate, debit, rejected)
	f("originalPaymentId="+debit, refund)
	f("idempotencyKey=key-1", open)
	c.finds(h, "other", "", foreign)
	c.finds(h, "other", "idempotencyKey=key-1", foreign)
	c.finds(h, "other", "mandateId="+mandate)
	h.bank.excused = -time.Hour
	f("date=2027-11-11", open, debit, rejected, refund)
	r := h.call("GET", pathSearch+"?from=2027-11-11T23:00:00+08:00", "")
	if !strings.Contains(string(r.body), refund) || strings.Contains(string(r.body), open) {
		c.t.Errorf("with a plus that is not encoded: %s", r.body)
	}
	h.bank.blind = cluster.ErrUnavailable
	c.check(h, "GET", pathSearch, pathSearch, "", 503)
}

func TestRefusedMeansNotCharged_ASearchByKeyIsCertainOnlyAfterExpiresAt(t *testing.T) {
	c := newContract(t)
	for _, template := range []string{pathDebits, pathRefunds} {
		h := newSearchFixture(t, "2027-11-11 12:00:00")
		parent := h.call("POST", pathMandates, termsJSON, "Idempotency-Key", "terms").text(t, "mandateId")
		h.consent(parent)
		c.finds(h, "shop", "idempotencyKey=terms", "no-expiry") // a mandate is no payment
		name, body := "mandateId=", debitJSON("1")
		if template == pathRefunds {
			parent, name, body = h.debit(parent, "10", "ACSC"), "originalPaymentId=", refundJSON("1")
		}
		call := func(key string, status int) string {
			t.Helper()
			path, body := strings.Replace(template, "{id}", parent, 1), strings.Replace(body, "{", `{"expiresAt":"2027-11-11T12:00:30+08:00",`, 1)
			return c.check(h, "POST", template, path, body, status, "Idempotency-Key", key).text(t, "paymentId")
		}
		query := name + parent + "&expiresAt=2027-11-11T04:00:30Z&idempotencyKey="
		paid, quoted := call("a+b", 201), call(`"q"`, 201)
		c.finds(h, "shop", query+"late", "not-expired")
		if r := h.call("GET", pathSearch+"?"+query+"late", ""); r.Header.Get("Retry-After") != "30" {
			t.Errorf("%v", r.Header)
		}
		h.bank.frozen += 30_000
		c.finds(h, "shop", query+"late", "certain")
		call("late", 400)
		c.finds(h, "shop", query+"late", "certain")
		c.finds(h, "shop", name+parent+"&idempotencyKey=late", "no-expiry")
		c.finds(h, "shop", query+"late&from=2027-11-08T04:00:00Z", "keys-dropped")
		c.finds(h, "shop", query+"a%2Bb", call("a+b", 201))
		c.finds(h, "shop", query+"a%2Bb", paid)
		c.finds(h, "shop", query+"%22a%2Bb%22", paid)
		c.finds(h, "shop", query+"q", quoted)
		c.finds(h, "other", query+"a%2Bb", "no-parent")
		c.finds(h, "shop", strings.Replace(query, parent, journal.PaymentID{1}.String(), 1)+"a%2Bb", "no-parent")

		lost := journal.NewExpressID(h.bank.frozen, 1, h.id(parent), []byte("lost"))
		created := journal.NewPaymentID(h.bank.frozen, hashKey(1, []byte("lost")), 0)
		h.must(&journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{Restored: true, RestoredAtMs: int64(h.bank.frozen)}}})
		c.finds(h, "shop", query+"lost", "restored")
		c.finds(h, "shop", "transactionStatus=CANC", "restored")
		for _, id := range []journal.PaymentID{lost, created} {
			booked := &command.Difference{PaymentId: id[:], Said: journal.SaidDebited, DebitedMinor: 1, Currency: "CNY"}
			list := &command.ListDifferences{Differences: []*command.Difference{booked}}
			h.must(&journal.Command{Body: &command.Command_ListDifferences{ListDifferences: list}})
		}
		c.finds(h, "shop", query+"lost", lost.String())
		c.finds(h, "shop", "idempotencyKey=lost", created.String())
		c.finds(h, "other", "idempotencyKey=lost", "no-expiry")
	}
}

func TestBadSearchNamesTheParameter(t *testing.T) {
	h := newMandateFixture(t)
	f := func(query, detail string) {
		t.Helper()
		if r := h.call("GET", pathSearch+"?"+query, ""); r.StatusCode != 400 || !strings.HasPrefix(r.text(t, "detail"), detail) {
			t.Errorf("%s: %d %s", query, r.StatusCode, r.body)
		}
	}
	const key, noon = "idempotencyKey=a&mandateId=" + someUUID, "2027-11-11T12:00:00Z"
	f("status=ACSC", `"status": a search without idempotencyKey takes only date, from, to, transactionStatus`)
	f("expiresAt="+noon, `"expiresAt": a search without`)
	f(key+"&transactionStatus=RJCT", `"transactionStatus": a search with idempotencyKey`)
	f(key+"&idempotencyKey=b", "idempotencyKey: is given twice")
	f(key+"&originalPaymentId="+someUUID, "originalPaymentId: no payment has both")
	f(key+"&from="+noon, "from: counts only together with expiresAt")
	f(key+"&from=2027-11-11T12:00:01Z&expiresAt="+noon, "from: is after expiresAt")
	f(key+"&expiresAt=2027-11-11", `expiresAt: "2027-11-11" is not an RFC 3339 time`)
	f("idempotencyKey=a&expiresAt="+noon, "expiresAt: is for the key of a debit or refund")
	f("idempotencyKey=a+b", "idempotencyKey: must have 1 to 128 visible")
	f("idempotencyKey="+strings.Repeat("a", 129), "idempotencyKey: must have 1 to 128 visible")
	f("idempotencyKey=", "idempotencyKey: is empty")
	f("idempotencyKey=100%", "query: ")
	f("idempotencyKey=a;b", "query: ")
	f("mandateId=00000000-0000-0000-0000-000000000000", "mandateId: ")
	f("endToEndIdentification=order-1", "endToEndIdentification: needs the day")
	f("date=2027-11-11&endToEndIdentification=%B6%A9", "endToEndIdentification: is empty, or not in UTF-8")
	f("date=2027-11-11&endToEndIdentification="+strings.Repeat("a", 36), "endToEndIdentification: has 36 characters")
	f("date=2027-02-30", "date: ")
	f("date=2027-11-11&to="+noon, "date: ")
	f("from="+noon+"&to="+noon, "to: must be after from")
	f("transactionStatus=ACSC,paid", `transactionStatus: "paid" is no status`)
	f("limit=0", "limit: ")
	f("limit=101", "limit: ")
	f("cursor=00", "cursor: ")
}

func TestListsHaveAQuotaThatSearchesByKeyDoNotUse(t *testing.T) {
	now := time.Now()
	h := newFixture(t, newBank(t), func(c *Config) { c.Clock = func() time.Time { return now } }, edge.Limits{})
	for range listsPerSecond {
		if r := h.call("GET", pathSearch, ""); r.StatusCode != 200 {
			t.Fatalf("%d %s", r.StatusCode, r.body)
		}
	}
	expect(t, h.call("GET", pathSearch, ""), 429, "ACCESS_EXCEEDED")
	if r := h.call("GET", pathSearch+"?idempotencyKey=a", ""); r.StatusCode != 200 {
		t.Errorf("%d %s", r.StatusCode, r.body)
	}
}

func FuzzSearchRequest(f *testing.F) {
	f.Add("date=2027-11-11&endToEndIdentification=a&transactionStatus=ACSC,RJCT&limit=7&cursor=" + strings.Repeat("0a", 16))
	f.Add("idempotencyKey=a&mandateId=" + someUUID + "&expiresAt=2027-11-11T12:00:00+08:00")
	f.Fuzz(func(t *testing.T, query string) {
		s := searchRequest{location: bankZone}
		if s.read(query) != nil {
			return
		}
		if q := &s.query; q.ByKey() != s.values.Has("idempotencyKey") || !q.ByKey() && (q.From >= q.To || q.Limit < 1 || q.Limit > journal.MatchesMax) {
			t.Errorf("%q is read as %+v", query, q)
		}
	})
}
