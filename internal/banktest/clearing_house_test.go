//go:build slow

package banktest

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

// platform is what a clearing house's gateway has for one payment platform.
type platform struct {
	b       *Bank
	partner *flow.Partner
	mandate string
}

// newPlatform has a customer consent to a mandate of a partner.
func newPlatform(b *Bank, partner *flow.Partner, customer int) platform {
	b.T.Helper()
	own := *b
	own.Partner = partner
	return platform{b: b, partner: partner, mandate: own.Link(b.Customer(customer), "agreement")}
}

func (p platform) debit(key, amount string, deadline time.Time) (flow.Express, error) {
	return p.partner.Debit(p.mandate, &flow.Debit{EndToEndID: key, Amount: amount, Currency: "CNY", ExpiresAt: deadline.Format(time.RFC3339)}, key)
}

func (p platform) search(key string, deadline time.Time) flow.Matches {
	p.b.T.Helper()
	query := url.Values{"mandateId": {p.mandate}, "idempotencyKey": {key}, "expiresAt": {deadline.Format(time.RFC3339)}}
	found, err := p.partner.Search(query.Encode())
	must(p.b.T, err)
	return found
}

// settled returns the answer to a debit or refund, which must have moved the money.
func (p platform) settled(answer flow.Express, err error) flow.Express {
	p.b.T.Helper()
	if err != nil || answer.Status.Status != "ACSC" {
		p.b.T.Fatalf("the answer is %+v (%v), want ACSC", answer, err)
	}
	return answer
}

// wantStatement wants a final statement with exactly these lines, each written as "order net".
func (p platform) wantStatement(date string, want ...string) {
	p.b.T.Helper()
	var statement struct {
		Status string
		Lines  []struct{ EndToEndIdentification, Net string }
	}
	must(p.b.T, p.partner.Statement(date, &statement))
	var got []string
	for _, line := range statement.Lines {
		got = append(got, line.EndToEndIdentification+" "+line.Net)
	}
	if statement.Status != "final" || !slices.Equal(got, want) {
		p.b.T.Errorf("the statement is %s with %q, want final with %q", statement.Status, got, want)
	}
}

func wantProblem(b *Bank, err error, status int, detail string) {
	b.T.Helper()
	problem, ok := errors.AsType[*flow.Problem](err)
	if !ok || problem.HTTP != status || !strings.Contains(problem.Detail, detail) {
		b.T.Errorf("the answer is %v, want %d with %q", err, status, detail)
	}
}

// The steps are the rows of the table in "Behind a clearing house" of docs/partner-guide.md.
func TestAClearingHousesSequenceRunsOnThePartnerAPI(t *testing.T) {
	Simulate(t, func(m Machine) {
		time.Sleep(13*time.Hour + 58*time.Minute) // to 23:58, before there is a bank whose idle hours cost time
		day := time.Now().Format(time.DateOnly)
		b := Prepare(m, 2)
		b.OpenGateway()
		b.Open()
		first := newPlatform(b, b.Partner, 0)

		// The clearing house sets a deadline. Of two debits, only one arrives in time.
		deadline := time.Now().Add(30 * time.Second)
		paid := first.settled(first.debit("in-time", "10.00", deadline))
		if found := first.search("late", deadline); len(found.Payments) > 0 || found.Certain {
			t.Errorf("before the deadline, the search for a debit on its way gives %+v", found)
		}
		time.Sleep(time.Minute)
		if repeat := first.settled(first.debit("in-time", "10.00", deadline)); repeat.PaymentID != paid.PaymentID {
			t.Errorf("the late repeat is %s, want %s", repeat.PaymentID, paid.PaymentID)
		}
		_, err := first.debit("late", "20.00", deadline)
		wantProblem(b, err, http.StatusBadRequest, "expiresAt")

		// It asks for the status.
		if found := first.search("in-time", deadline); len(found.Payments) != 1 || found.Payments[0].Status != paid.Status {
			t.Errorf("the search for the paid debit gives %+v", found)
		}
		if found := first.search("late", deadline); len(found.Payments) > 0 || !found.Certain {
			t.Errorf("after the deadline, the search for the late debit gives %+v", found)
		}

		// It declares the paid debit failed, and repeats its notice.
		whole := &flow.Refund{Amount: "10.00", Currency: "CNY"}
		refund := first.settled(first.partner.Refund(paid.PaymentID, whole, "notice-1"))
		if repeat := first.settled(first.partner.Refund(paid.PaymentID, whole, "notice-1")); repeat.PaymentID != refund.PaymentID {
			t.Errorf("the repeated notice has made the refund %s after %s", repeat.PaymentID, refund.PaymentID)
		}

		// It carries a second platform, which uses the same key and sees nothing of the first.
		shop := *b.Demo
		shop.Partner.Cert = "pki/shop.pem"
		shop.Partner.Key = "pki/shop-key.pem"
		shop.Partner.NotificationURI = ""
		second := newPlatform(b, b.NewPartner(&shop, ""), 1)
		second.settled(second.debit("in-time", "30.00", time.Now().Add(30*time.Second)))
		_, err = second.partner.Refund(paid.PaymentID, whole, "notice-2")
		wantProblem(b, err, http.StatusNotFound, "")

		// It closes the day.
		time.Sleep(3 * time.Minute)
		first.wantStatement(day, "in-time 10.00", "in-time -10.00")
		second.wantStatement(day, "in-time 30.00")

		var atCore struct{ Debits, Refunds int }
		for line := range strings.Lines(b.coreBook()) {
			var entry struct{ Debits, Refunds int }
			must(m, json.Unmarshal([]byte(line), &entry))
			atCore.Debits += entry.Debits
			atCore.Refunds += entry.Refunds
		}
		if atCore.Debits != 2 || atCore.Refunds != 1 {
			t.Errorf("the core has booked %+v, want two debits and one refund:\n%s", atCore, b.coreBook())
		}
	})
}
