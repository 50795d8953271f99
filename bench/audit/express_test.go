package audit

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

// books are a consistent run with one mandate, for a test to spoil. The core's records follow from the payments.
type books struct {
	mandate  mandate
	payments []*payment
	express  Express
	core     func(*reference) // spoils a line of the core
	clearing int64            // is added to the clearing account
	webhooks bool
}

func at(text string) int64 {
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		panic(err)
	}
	return t.UnixMilli()
}

var noon = at("2026-11-11T12:00:00+08:00")

// add adds a settled payment with its request. Its key is its number.
func (b *books) add(kind, parent string, minor, granted int64) *payment {
	n := len(b.payments)
	p := &payment{
		ID: fmt.Sprintf("%08x-%04x-7f00-8000-%012x", granted>>16, granted&0xffff, n), Kind: kind, State: "settled", Status: "ACSC", Version: 2,
		Minor: minor, Currency: "CNY", Granted: granted, Changed: granted + 20, RRN: fmt.Sprintf("%012d", n), Mandate: parent,
	}
	if kind == kindRefund {
		p.Mandate, p.Original = "", parent
	}
	b.payments = append(b.payments, p)
	b.express.Requests = append(b.express.Requests, Request{Parent: parent, Key: fmt.Sprint(n), Minor: minor, Sent: granted, Payment: p.ID})
	return p
}

func (b *books) debit(minor, granted int64) *payment { return b.add(kindDebit, "m", minor, granted) }

func (b *books) refund(minor int64) *payment {
	return b.add(kindRefund, b.payments[0].ID, minor, noon+5000)
}

// lastRequest returns the request of the newest payment.
func (b *books) lastRequest() *Request { return &b.express.Requests[len(b.express.Requests)-1] }

func (b *books) revoke(ms int64) {
	b.mandate.Status, b.mandate.Ended = "CANC", ms
	b.express.Revocations = append(b.express.Revocations, Revocation{"m", ms})
}

func reversed(p *payment) *payment {
	p.State, p.Status, p.Reason, p.Version = "rejected", "RJCT", "reversed", 4
	return p
}

func neverGranted(p *payment) *payment {
	p.State, p.Status, p.Version, p.Granted, p.RRN = "rejected", "RJCT", 1, 0, ""
	return p
}

// soundBooks has used 400.00 of 500.00 a day, and refunded 60.00 of the first debit's 100.00.
func soundBooks() *books {
	b := &books{mandate: mandate{
		ID: "m", Status: "AUTH", Currency: "CNY", DebitMax: 300_00, Limits: []limit{{"day", "consent", 500_00}},
		FirstDay: "2026-11-11", ValidTo: "2026-11-30", Offset: 8 * 3600, Consented: noon - 1000,
	}}
	b.debit(100_00, noon)
	b.refund(60_00)
	reversed(b.refund(40_00))
	reversed(b.debit(300_00, noon+1))
	b.debit(300_00, noon+2)
	neverGranted(b.debit(999_00, noon+3))
	return b
}

func ndjson[T any](all ...T) string {
	var b strings.Builder
	for _, one := range all {
		if err := json.NewEncoder(&b).Encode(one); err != nil {
			panic(err)
		}
	}
	return b.String()
}

// atTheCore returns the core's references and sums.
func (b *books) atTheCore() (references, ledger string) {
	var all []reference
	debited, refunded, clearing := 0, 0, b.clearing
	for _, p := range b.payments {
		if p.RRN == "" {
			continue
		}
		f := reference{Reference: p.RRN, Currency: p.Currency, Reversed: p.Reason == "reversed", Code: "00", Minor: p.Minor, Debits: 1}
		if p.Kind == kindRefund {
			f.Minor, f.Debits, f.Refunded, f.Refunds, f.RefundOf = 0, 0, p.Minor, 1, b.payments[0].RRN
		}
		if b.core != nil {
			b.core(&f)
		}
		if all = append(all, f); !f.Reversed {
			debited, refunded, clearing = debited+f.Debits, refunded+f.Refunds, clearing+f.Minor-f.Refunded
		}
	}
	return ndjson(all...), fmt.Sprintf(`{"references":%d,"debited":%d,"refunded":%d,"refundsReversed":1,"balanced":true,"currencies":{"CNY":{"clearingMinor":%d}}}`,
		len(all), debited, refunded+1, clearing)
}

func (b *books) check(t *testing.T) *Report {
	t.Helper()
	references, ledger := b.atTheCore()
	return checkWholeAndInParts(t, func() Input {
		return Input{
			Payments: strings.NewReader(ndjson(b.payments...)), Mandates: strings.NewReader(ndjson(b.mandate)),
			References: strings.NewReader(references), Ledger: strings.NewReader(ledger), Express: b.express, Webhooks: b.webhooks,
		}
	})
}

// finds changes sound books, and wants a finding of the rule with these words.
func finds(t *testing.T, rule, words string, change func(*books)) {
	t.Helper()
	b := soundBooks()
	change(b)
	if r := b.check(t); !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Rule == rule && strings.Contains(f.Detail, words) }) {
		t.Errorf("the audit did not find %s: %s\n%s", rule, words, r)
	}
}

func passes(t *testing.T, change func(*books)) {
	t.Helper()
	b := soundBooks()
	change(b)
	if r := b.check(t); !r.OK() {
		t.Error(r)
	}
}

func TestDebitsAndRefunds_AreCounted(t *testing.T) {
	if r := soundBooks().check(t); !r.OK() || r.Settled != 3 || r.ByMandate != 2 || r.Mandates != 1 || r.Refunds != 1 || r.Debited != 2 || r.Credited != 1 {
		t.Errorf("%+v", r)
	}
}

func TestAtMostOneDebit_TwoPaymentsOfOneKeyAreFound(t *testing.T) {
	finds(t, DoubleDebit, "the same idempotency key", func(b *books) {
		p := b.debit(1, noon+9)
		p.ID, b.express = p.ID[:idTimeEnd]+b.payments[0].ID[idTimeEnd:], Express{}
	})
	finds(t, DoubleDebit, "the key 0 was answered", func(b *books) { b.debit(100_00, noon+9); b.lastRequest().Key = "0" })
	finds(t, Charged, "has another payment", func(b *books) {
		b.debit(100_00, noon+9)
		b.lastRequest().Key, b.lastRequest().Payment = "0", ""
	})
	finds(t, DoubleDebit, "credited 2 times", func(b *books) { b.core = func(f *reference) { f.Refunds *= 2 } })
	finds(t, DoubleDebit, "credited instead of", func(b *books) { b.core = func(f *reference) { f.Refunded *= 2 } })
}

func TestNothingAcknowledgedIsLost_LostDebitsRefundsAndRevocationsAreFound(t *testing.T) {
	finds(t, Lost, "not in the journal", func(b *books) { b.payments = b.payments[:5] })
	finds(t, Lost, "both keys", func(b *books) { b.lastRequest().Payment = b.payments[0].ID })
	finds(t, Lost, "not credited", func(b *books) { b.payments[1].RRN = "" })
	finds(t, Lost, "revocation", func(b *books) { b.revoke(noon + 9); b.mandate.Status = "AUTH" })
}

func TestRefusedMeansNotCharged_RefusedAndRejectedRequestsHaveNoBooking(t *testing.T) {
	refuse := func(b *books) {
		b.debit(1, noon+9)
		b.lastRequest().Payment, b.lastRequest().Refused = "", true
	}
	finds(t, Charged, "was refused", refuse)
	passes(t, func(b *books) { // another call with the key had no answer
		refuse(b)
		b.express.Requests = append(b.express.Requests, Request{Parent: "m", Key: b.lastRequest().Key, Minor: 1})
	})
	finds(t, Charged, "rejected, but debited", func(b *books) { b.payments[5].RRN = "booked" })
	finds(t, Charged, "rejected, but credited", func(b *books) { b.payments[2].Reason = "declined" })
}

func TestBoundConsent_DebitsOutsideTheTimeInForceAreFound(t *testing.T) {
	const outside = "not in force"
	finds(t, Unconsented, outside, func(b *books) { b.debit(1, noon-1001) })
	finds(t, Unconsented, outside, func(b *books) { b.mandate.Consented, b.mandate.Status = 0, "AWAU" })
	finds(t, Unconsented, outside, func(b *books) { b.mandate.FirstDay = "2026-11-12" })
	passes(t, func(b *books) { b.debit(1, at("2026-11-30T15:59:59.999Z")) })
	finds(t, Unconsented, outside, func(b *books) { b.debit(1, at("2026-11-30T16:00:00Z")) })
	passes(t, func(b *books) { b.revoke(noon + 2) })
	finds(t, Unconsented, outside, func(b *books) { b.revoke(noon + 9); reversed(b.debit(1, noon+10)) })
	finds(t, Unconsented, "its mandate m is not in the journal", func(b *books) { b.mandate.ID = "other" })
}

// The journal's times agree here, so only the clients know the order.
func TestBoundConsent_ADebitRequestedAfterAConfirmedRevocationIsFound(t *testing.T) {
	late := func(b *books) {
		b.revoke(noon + 9)
		b.debit(1, noon+9)
		b.lastRequest().Sent++
	}
	finds(t, Unconsented, "requested after the revocation", late)
	finds(t, Unconsented, "can only have come after the revocation", func(b *books) { late(b); b.lastRequest().Payment = "" })
	passes(t, func(b *books) { // it was a repeat
		late(b)
		b.express.Requests = append(b.express.Requests, Request{Parent: "m", Key: b.lastRequest().Key, Minor: 1, Sent: noon})
	})
}

func TestBoundConsent_DebitsAboveALimitAreFound(t *testing.T) {
	finds(t, Unconsented, "allows 30000 CNY", func(b *books) { reversed(b.debit(300_01, noon)) })
	finds(t, Unconsented, "is 1 USD", func(b *books) { b.debit(1, noon).Currency = "USD" })
	finds(t, Unconsented, "were requested", func(b *books) { b.debit(2, noon); b.lastRequest().Minor = 1 })
	passes(t, func(b *books) { b.debit(100_00, noon) })
	finds(t, Unconsented, "the day from 2026-11-11 to 50001", func(b *books) { b.debit(100_01, at("2026-11-11T15:59:59.999Z")) })
	passes(t, func(b *books) { b.debit(300_00, at("2026-11-11T16:00:00Z")) })
	finds(t, Unconsented, "allows 66666", func(b *books) {
		b.mandate.Limits = append(b.mandate.Limits, limit{"month", "calendar", 1000_00})
		b.debit(266_67, at("2026-11-30T12:00:00Z"))
	})
}

func TestPeriods(t *testing.T) {
	f := func(l limit, first, today, start string, minor int64) {
		t.Helper()
		date := func(text string) time.Time { return time.UnixMilli(at(text + "T00:00:00Z")).UTC() }
		if got, allowed := l.allows(date(today), date(first)); !got.Equal(date(start)) || allowed != minor {
			t.Errorf("%v from %s, on %s: %d from %v, want %d from %s", l, first, today, allowed, got, minor, start)
		}
	}
	f(limit{"month", "calendar", 300_00}, "2026-06-06", "2026-06-30", "2026-06-06", 250_00)
	f(limit{"month", "calendar", 300_00}, "2026-06-06", "2026-07-01", "2026-07-01", 300_00)
	f(limit{"week", "calendar", 700_00}, "2026-11-11", "2026-11-15", "2026-11-11", 500_00)
	f(limit{"week", "calendar", 700_00}, "2026-11-11", "2026-11-16", "2026-11-16", 700_00)
	f(limit{"week", "consent", 700_00}, "2026-11-11", "2026-11-17", "2026-11-11", 700_00)
	f(limit{"week", "consent", 700_00}, "2026-11-11", "2026-11-19", "2026-11-18", 700_00)
	f(limit{"month", "consent", 1}, "2027-01-31", "2027-02-27", "2027-01-31", 1)
	f(limit{"month", "consent", 1}, "2027-01-31", "2027-03-30", "2027-02-28", 1)
	f(limit{"month", "consent", 1}, "2027-01-31", "2027-03-31", "2027-03-31", 1)
	f(limit{"month", "consent", 1}, "2027-01-31", "2028-01-01", "2027-12-31", 1)
}

func TestRefundsWithinTheOriginal_PlantedRefundsAreFound(t *testing.T) {
	atTheCore := func(change func(*reference)) func(*books) {
		return func(b *books) {
			b.core = func(f *reference) {
				if f.Reference == b.payments[1].RRN {
					change(f)
				}
			}
		}
	}
	passes(t, func(b *books) { b.refund(40_00) })
	finds(t, Overrefunded, "to 10001", func(b *books) { b.refund(40_01) })
	finds(t, Overrefunded, "a rejected payment", func(b *books) { reversed(b.payments[0]) })
	finds(t, Overrefunded, "(refund)", func(b *books) { b.add(kindRefund, b.payments[1].ID, 1, noon) })
	finds(t, Overrefunded, "refunds USD", func(b *books) { b.refund(1).Currency = "USD" })
	finds(t, Overrefunded, "not in the journal", func(b *books) { b.add(kindRefund, "stranger", 1, noon) })
	finds(t, Overrefunded, "against reference", atTheCore(func(f *reference) { f.RefundOf = "other" }))
	finds(t, Overrefunded, "the core debited", atTheCore(func(f *reference) { f.Minor, f.Debits, f.Refunded, f.Refunds = f.Refunded, 1, 0, 0 }))
	finds(t, Overrefunded, "on the account", atTheCore(func(f *reference) { f.Refunded, f.Refunds, f.Code = 0, 0, "57" }))
	finds(t, Overrefunded, "had to decline", atTheCore(func(f *reference) { f.Refunded, f.Refunds, f.Code = 0, 0, "13" }))
	finds(t, Overrefunded, "is no refund", func(b *books) {
		b.core = func(f *reference) { f.Minor, f.Debits, f.Refunded, f.Refunds = 0, 0, f.Minor+f.Refunded, 1 }
	})
}

func TestMoneyIsConserved_RefundsLeaveTheClearingAccount(t *testing.T) {
	finds(t, Unbalanced, "the clearing account has 40000", func(b *books) { b.clearing = 60_00 })
	finds(t, Unbalanced, "counts 2 refunds", func(b *books) { b.core = func(f *reference) { f.Refunds *= 2 } })
}

func TestToldOnceCommitted_OnlyAnAnswerInTimeReplacesTheWebhook(t *testing.T) {
	endsAfter := func(ms int64, version uint32) func(*books) {
		return func(b *books) {
			b.payments, b.express, b.webhooks = b.payments[:2], Express{}, true
			b.payments[1].Changed, b.payments[1].Version = b.payments[1].Granted+ms, version
		}
	}
	passes(t, endsAfter(2999, 2))
	finds(t, Untold, "no webhook", endsAfter(3000, 2))
	finds(t, Untold, "no webhook", endsAfter(10, 3)) // it was in doubt
}

func TestCollectFetchesTheMandates(t *testing.T) {
	b := soundBooks()
	b.revoke(noon + 9)
	references, ledger := b.atTheCore()
	pages := map[string]string{
		"/api/v1/payments": ndjson(b.payments...), "/api/v1/mandates/m": ndjson(b.mandate), "/ledger/references": references, "/ledger": ledger,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch page, ok := pages[r.URL.Path]; {
		case ok:
			fmt.Fprint(w, page)
		case strings.HasSuffix(r.URL.Path, "/unavailable"):
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	bank := &Bank{operator: server.URL, core: server.URL, client: server.Client()}
	if r, err := bank.Collect(t.Context(), nil, false); err != nil || !r.OK() || r.Mandates != 1 {
		t.Errorf("%v %s", err, r)
	}
	if r, err := bank.CollectExpress(t.Context(), nil, Express{Revocations: []Revocation{{Mandate: "lost"}}}, false); err != nil || r.FindingsByRule[Lost] != 1 {
		t.Errorf("%v %s", err, r)
	}
	if _, err := bank.CollectExpress(t.Context(), nil, Express{Revocations: []Revocation{{Mandate: "unavailable"}}}, false); err == nil {
		t.Error("a mandate that could not be read is no error")
	}
}

func BenchmarkCheck_Debits(bench *testing.B) {
	b := soundBooks()
	var mandates strings.Builder
	for i := range 100_000 {
		mandates.WriteString(ndjson(b.mandate))
		b.mandate.ID = fmt.Sprint(i)
		for range 10 {
			b.add(kindDebit, b.mandate.ID, 1, noon)
		}
	}
	mandates.WriteString(ndjson(b.mandate))
	payments := ndjson(b.payments...)
	references, ledger := b.atTheCore()
	bench.ReportAllocs()
	for bench.Loop() {
		r, err := Check(Input{
			Payments: strings.NewReader(payments), Mandates: strings.NewReader(mandates.String()),
			References: strings.NewReader(references), Ledger: strings.NewReader(ledger), Express: b.express,
		})
		if err != nil || !r.OK() {
			bench.Fatal(err, r)
		}
	}
}
