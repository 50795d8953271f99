package partner

import (
	"bytes"
	"errors"
	"io"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3filter"

	"netbank/cluster"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/frontend/internal/statement"
	"netbank/frontend/internal/statement/statementtest"
)

const statementOfTheDay = "/v1/statements/" + statementtest.Date

// withStatements returns an API whose clock passes a second at each look, so that no quota runs out.
func withStatements(t *testing.T, b *statementtest.Bank) *fixture {
	now := time.Now()
	return newFixture(t, newBank(t), func(cfg *Config) {
		cfg.Statements, cfg.Clock = b, func() time.Time { now = now.Add(time.Second); return now }
	}, edge.Limits{})
}

func (c *contract) statements() {
	openapi3filter.RegisterBodyDecoder("application/xml", openapi3filter.PlainBodyDecoder)
	b := statementtest.New(c.t)
	paid := b.Pay(1, 128_00, "CNY", "order-1")
	b.Answer(b.Refund(paid, 1_00), command.Outcome_OUTCOME_IN_DOUBT)
	b.Pass(1)
	b.Contradict(paid)
	h := withStatements(c.t, b)
	for _, accept := range []string{"", "text/csv", "application/xml"} {
		c.check(h, "GET", pathStatement, statementOfTheDay, "", 200, "Accept", accept)
	}
	for _, format := range []string{"json", "csv", "camt.053", "camt.053-booked&currency=CNY"} {
		c.check(h, "GET", pathStatement, statementOfTheDay+"?format="+format, "", 200)
	}
	c.check(h, "GET", pathStatement, statementOfTheDay+"?format=camt.053-booked", "", 400)
	c.check(h, "GET", pathStatement, "/v1/statements/2026-11-12", "", 200)
	c.check(h, "GET", pathStatement, "/v1/statements/2026-11-13", "", 400)
	c.check(h, "GET", pathStatement, "/v1/statements/yesterday", "", 400)
	c.check(h, "GET", pathStatement, statementOfTheDay, "", 406, "Accept", "text/html")
	b.Err = cluster.ErrUnavailable
	c.check(h, "GET", pathStatement, statementOfTheDay, "", 503)
	c.everywhere("GET", pathStatement)
}

func TestStatement_HasOnlyTheCallersLines(t *testing.T) {
	b := statementtest.New(t)
	b.Pay(1, 1_00, "CNY", "of-shop")
	b.Pay(2, 2_00, "CNY", "of-other")
	b.Pass(1)
	h := withStatements(t, b)
	for range statement.StreamsMax + 1 { // each is closed when it has been sent
		for _, caller := range []string{"shop", "other"} {
			r := h.do(request(t, "GET", statementOfTheDay+"?partner=0", "", "X-Test-Partner", caller))
			if text := string(r.body); strings.Count(text, "of-") != 1 || !strings.Contains(text, "of-"+caller) || strings.Contains(text, "6222") ||
				r.Header.Get(statement.HeaderStatus) != "final" {
				t.Fatalf("%s gets %v\n%s", caller, r.Header, text)
			}
		}
	}
}

func TestStatement_ThatBreaksOffIsAnErrorOfTheTransfer(t *testing.T) {
	b := statementtest.New(t)
	for range 300 {
		b.Pay(1, 1_00, "CNY", "")
	}
	b.Err, b.Pages = cluster.ErrUnavailable, 1
	answer, err := withStatements(t, b).client.Do(request(t, "GET", statementOfTheDay, "", "Accept", "text/csv"))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if text, err := io.ReadAll(answer.Body); answer.StatusCode != 200 || !errors.Is(err, io.ErrUnexpectedEOF) || strings.Contains(string(text), "\nend,") {
		t.Errorf("%d, %v after %d bytes", answer.StatusCode, err, len(text))
	}
}

func TestStatement_FormatTakesEachFormatsName(t *testing.T) {
	b := statementtest.New(t)
	b.Pay(1, 1_00, "CNY", "order-1")
	b.Pass(1)
	h := withStatements(t, b)
	f := func(name, accept string, want statement.Format, wantWarning bool) {
		t.Helper()
		s, err := statement.NewSource(b).Open(1, statementtest.Date, want, "CNY")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		text, err := io.ReadAll(s)
		if err != nil {
			t.Fatal(err)
		}
		r := h.do(request(t, "GET", statementOfTheDay+"?currency=CNY&format="+url.QueryEscape(name), "", "Accept", accept))
		if got := r.Header.Get("Content-Type"); r.StatusCode != 200 || got != want.MediaType() || !bytes.Equal(r.body, text) {
			t.Errorf("format=%s with Accept %q: %d and %s, want %s", name, accept, r.StatusCode, got, want)
		}
		if warning := r.Header.Get("Warning"); (warning != "") != wantWarning {
			t.Errorf("format=%s has the warning %q", name, warning)
		}
	}
	const warned = true
	const silent = false
	for _, format := range []statement.Format{statement.JSON, statement.CSV, statement.Camt, statement.Booked} {
		for _, accept := range []string{"", "application/json", "text/csv", "text/html"} {
			f(string(format), accept, format, silent)
		}
	}
	f("CSV", "", statement.CSV, silent)
	f("camt053", "", statement.Camt, silent)
	f("CAMT_053", "", statement.Camt, silent)
	f("xml", "", statement.Camt, silent)
	f("camt-053-booked", "", statement.Booked, silent)
	f("", "text/csv", statement.CSV, silent)

	// Releases up to 0.5.0 have answered these, so they are not refused.
	f("pdf", "", statement.JSON, warned)
	f("excel", "text/csv", statement.CSV, warned)
	f("camt.054", "application/xml", statement.Camt, warned)
}
