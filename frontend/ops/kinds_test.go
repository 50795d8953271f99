package ops

import (
	"encoding/json"
	"html"
	"io"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/journal"
)

// ofEachKind returns an open redirect payment, a refunded debit, a refund, and the settled request of the first of
// someMandates. The first three were created 1, 2 and 3 seconds after 1970.
func ofEachKind() []journal.Payment {
	id := func(at journal.Millis) journal.PaymentID {
		return journal.NewExpressID(at, 1, journal.PaymentID{}, nil)
	}
	amount, mandate := journal.Money{Minor: 100_00, Currency: "CNY"}, someMandates()[0].ID
	return []journal.Payment{
		{ID: id(1000), State: journal.StateInDoubt, Amount: amount},
		{ID: id(2000), State: journal.StateSettled, Amount: amount, Kind: journal.KindDebit, Parent: mandate, Refunded: 60_00, Receipt: true},
		{ID: id(3000), State: journal.StateSettled, Amount: amount, Kind: journal.KindRefund, Parent: id(2000)},
		{ID: mandate, State: journal.StateSettled, Amount: amount, Kind: journal.KindMandate},
	}
}

func TestPayments_AreSelectedByTimeAndKind(t *testing.T) {
	all := ofEachKind()
	h := archivePort(t, &fakeBank{}, fakeArchive{payments: all})
	f := func(query string, want ...string) (listed []Payment) {
		t.Helper()
		for line := range strings.Lines(send(h, "GET", "/api/v1/payments?"+query, token, "").Body.String()) {
			listed = append(listed, Payment{})
			if err := json.Unmarshal([]byte(line), &listed[len(listed)-1]); err != nil {
				t.Fatal(err)
			}
		}
		if !slices.EqualFunc(listed, want, func(p Payment, kind string) bool { return p.Kind == kind }) {
			t.Fatalf("%s: %+v", query, listed)
		}
		return listed
	}
	listed := f("", "redirect", "debit", "refund")
	if debit := listed[1]; debit.Mandate != all[3].ID.String() || debit.RefundedMinor != 60_00 || !debit.Receipt || listed[2].Original != debit.ID {
		t.Errorf("%+v", listed)
	}
	f("kind=refund&kind=redirect", "redirect", "refund")
	f("since=1970-01-01T00:00:02Z&until=1970-01-01T00:00:03Z", "debit")
	f("since=1970-01-01T00:00:03Z&earlierOpen=1", "redirect", "refund")
	for _, query := range []string{"kind=mandate", "since=yesterday", "since=2026-11-12T00:00:00Z&until=2026-11-11T00:00:00Z"} {
		if w := send(h, "GET", "/api/v1/payments?"+query, token, ""); w.Code != 400 {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}

func TestSupport_TellsKindsApart(t *testing.T) {
	archive, mandates := fakeArchive{payments: ofEachKind()}, someMandates()
	h := changedPort(t, io.Discard, &fakeBank{}, three(), func(c *Config) {
		c.Records, c.Mandates = archive, fakeMandates{all: mandates}
		c.Why = func(reference string) (Explained, bool, error) { // takes everything for a payment
			id, _ := journal.ParsePaymentID(reference)
			p, ok, err := archive.Payment(id)
			return Explained{Reference: reference, Payment: reference, Code: p.State.String(), State: p.State.String(), Status: p.State.Code()}, ok, err
		}
	})
	c := &contract{t: t, spec: document(t), seen: map[string]bool{}}
	f := func(id journal.PaymentID, never string, words ...string) {
		t.Helper()
		c.reference = id.String()
		page := html.UnescapeString(send(h, "GET", "/support?reference="+c.reference, token, "").Body.String())
		if answer := c.check(h, "GET", "/api/v1/support/{reference}", "", "", 200); strings.Contains(page+answer, never) {
			t.Errorf("%q is in\n%s%s", never, page, answer)
		}
		for _, word := range words {
			if !strings.Contains(page, word) {
				t.Errorf("%q is not in\n%s", word, page)
			}
		}
	}
	debit, refund := archive.payments[1].ID, archive.payments[2].ID
	f(debit, "credited", "charged once", mandates[0].ID.String()+"</a> · in force", "CNY 60.00", "only the receipt")
	f(refund, "charged", "credited once", debit.String())
	f(mandates[0].ID, "ACSC", "not a payment", "in force (AUTH)", "CNY 100.00 left")
	f(mandates[1].ID, "paymentId", "revoked (CANC) · by the customer") // it has outlived its request
	if w := send(h, "POST", "/api/v1/payments/"+mandates[0].ID.String()+"/resolve", token, `{"outcome":"paid","reason":"x"}`); w.Code != 404 {
		t.Errorf("resolving a request for consent: %d %s", w.Code, w.Body)
	}
}

func TestSupport_ExplainsEveryReason(t *testing.T) {
	for reason := journal.ReasonDeclined; !strings.HasPrefix(reason.String(), "reason("); reason++ {
		if explain("meaning", reason.String()) == nil {
			t.Errorf("%v has no explanation", reason)
		}
	}
}
