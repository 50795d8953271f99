package partner

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestMandateShowsItsTermsAndNothingOfTheCustomer(t *testing.T) {
	h := newMandateFixture(t)
	month := `{"period":"month","alignment":"calendar","currency":"CNY","amount":"1000"}`
	created := h.post(pathMandates, termsWith(dailyJSON, month+","+dailyJSON, `"validTo"`, `"debtorAccount":{"other":"`+debtorAccount+`"},"x":[1],"validFrom":"2027-11-01","validTo"`))
	id := created.text(t, "mandateId")
	self := pathMandates + "/" + id
	want := `{"mandateId":"` + id + `","status":"AWAU","version":1,"_links":{"scaRedirect":{"href":"https://pay.bank.example/pay/` + id + `?s=AbCdEfGh1234"},"self":{"href":"` + self + `"}}}`
	if string(created.body) != want || created.Header.Get("Location") != self {
		t.Fatalf("%v\n%s", created.Header, created.body)
	}
	if r := h.call("GET", self, ""); r.Header.Get("Retry-After") == "" || strings.Contains(string(r.body), "current") || strings.Contains(string(r.body), debtorAccount) {
		t.Fatalf("%v\n%s", r.Header, r.body)
	}
	h.consent(id)
	h.debit(id, "120.50", "ACSC")
	const at = `"2027-11-11T04:00:00.000Z"`
	want = `{"mandateId":"` + id + `","status":"AUTH","version":2,"creditorAccount":{"iban":"DE89370400440532013000"},"creditorName":"Shop 店",` +
		`"validFrom":"2027-11-01","validTo":"2028-11-30","maximumIndividualAmount":{"currency":"CNY","amount":"400.00"},"periodicLimits":[` +
		`{"period":"day","alignment":"calendar","currency":"CNY","amount":"500.00","current":{"from":"2027-11-11","to":"2027-11-11","limit":"500.00","remaining":"379.50"}},` +
		`{"period":"month","alignment":"calendar","currency":"CNY","amount":"1000.00","current":{"from":"2027-11-11","to":"2027-11-30","limit":"666.66","remaining":"546.16"}}],` +
		`"authorisedAt":` + at + `,"createdAt":` + at + `,"changedAt":` + at + `,"_links":{"debits":{"href":"` + self + `/debits"},"self":{"href":"` + self + `"}}}`
	if r := h.call("GET", self, ""); string(r.body) != want {
		t.Fatalf("got  %s\nwant %s", r.body, want)
	}
}

func TestBadMandateNamesFieldAndLimitAndStoresNothing(t *testing.T) {
	h := newMandateFixture(t)
	f := func(from, to string, status int, detail string) {
		t.Helper()
		r := h.call("POST", pathMandates, termsWith(from, to))
		if r.StatusCode != status || !strings.HasPrefix(r.text(t, "detail"), detail) {
			t.Errorf("%s for %s: %d %s", to, from, r.StatusCode, r.body)
		}
	}
	week := strings.Replace(dailyJSON, "day", "week", 1)
	f(`"creditorName"`, `"x"`, 400, "creditorName: is required")
	f(`"validTo"`, `"x"`, 400, "validTo: is required")
	f(`"validTo"`, `"validTo":"2028-01-01","validTo"`, 400, "validTo: is given twice")
	f(`"2028-11-30"`, `null`, 400, "validTo: must not be null")
	f("2028-11-30", "2028-02-30", 400, `validTo: "2028-02-30" is not a date`)
	f("2028-11-30", "2028-11-30T00:00:00Z", 400, `validTo: "2028-11-30T00:00:00Z" is not a date`)
	f("2028-11-30", "2030-11-12", 400, "validTo: 2030-11-12 is more than 36 months away; the latest day is 2030-11-11")
	f("2028-11-30", "2027-11-10", 400, "validTo: 2027-11-10 is in the past; by the bank's calendar it is 2027-11-11")
	f(`"validTo"`, `"validFrom":"2028-12-01","validTo"`, 400, "validFrom: 2028-12-01 is after validTo")
	f(`"validTo"`, `"validFrom":"1969-12-31","validTo"`, 400, `validFrom: "1969-12-31" is not a date after 1970-01-01`)
	f(`"validTo"`, `"expiresAt":"2027-11-11T03:00:00Z","validTo"`, 400, "expiresAt: must be in the future")
	f(`"validTo"`, `"frequency":"Monthly","validTo"`, 400, "frequency: a mandate pays nothing by itself")
	f(`"maximumIndividualAmount"`, `"x"`, 400, "maximumIndividualAmount: is required")
	f("400.00", "0", 400, "maximumIndividualAmount.amount: ")
	f("400.00", "1000.01", 400, "maximumIndividualAmount.amount: 1000.01 is above this partner's largest debit, CNY 1000.00")
	f("CNY", "EUR", 403, "maximumIndividualAmount.currency: this partner may not use mandates in EUR")
	f(`"periodicLimits"`, `"x"`, 400, "periodicLimits: is required")
	f(`"periodicLimits"`, `"periodicLimits":[],"periodicLimits"`, 400, "periodicLimits: is given twice")
	f("["+dailyJSON+"]", "null", 400, "periodicLimits: must be an array of 1 to 3")
	f(dailyJSON, week, 400, `periodicLimits: is required, and must have a limit with the period "day"`)
	f(dailyJSON, dailyJSON+",7", 400, "periodicLimits[1]: must be an object")
	f(dailyJSON, dailyJSON+","+dailyJSON, 400, "periodicLimits[1].period: there is a limit for the day already")
	f(dailyJSON, strings.Repeat(week+",", 3)+dailyJSON, 400, "periodicLimits: has more than 3 limits")
	f(dailyJSON, dailyJSON+",", 400, "the body is not a JSON object")
	f(`"day"`, `"year"`, 400, `periodicLimits[0].period: "year" is not accepted; use one of [day week month]`)
	f(`"period"`, `"x"`, 400, "periodicLimits[0].period: is required")
	f(`"alignment"`, `"x"`, 400, "periodicLimits[0].alignment: is required")
	f(`"calendar"`, `"Calendar"`, 400, `periodicLimits[0].alignment: "Calendar" is not accepted`)
	f(`"calendar","currency":"CNY"`, `"calendar"`, 400, "periodicLimits[0].currency: is required")
	f(`"calendar","currency":"CNY"`, `"calendar","currency":"EUR"`, 400, `periodicLimits[0].currency: "EUR" differs`)
	f(`"500.00"`, `500`, 400, "periodicLimits[0].amount: must be a string")
	f(`"500.00"`, `"500.001"`, 400, "periodicLimits[0].amount: ")
	f(`"500.00"`, `"5","amount":"500"`, 400, "periodicLimits[0].amount: is given twice")
	expect(t, h.call("POST", pathMandates, termsJSON, "TPP-Redirect-URI", "https://elsewhere.example/"), 400, "FORMAT_ERROR")
	expect(t, h.call("POST", pathMandates, termsJSON, "X-Test-Partner", "other"), 403, "PRODUCT_INVALID")
	// The key is still free, and the bounds themselves are allowed.
	r := h.call("POST", pathMandates, termsWith("2028-11-30", "2030-11-11", "400.00", "1000.00"))
	if r.StatusCode != 201 || r.Header.Get(headerReplayed) != "" {
		t.Fatalf("%d %v %s", r.StatusCode, r.Header, r.body)
	}
}

func TestMandateDatesAreThoseOfTheBanksZone(t *testing.T) {
	terms := termsWith("2028-11-30", "2027-11-11")
	expect(t, newFixtureAt(t, "2027-11-11 23:59:59.999").call("POST", pathMandates, terms), 201, "")
	expect(t, newFixtureAt(t, "2027-11-12 00:00:00").call("POST", pathMandates, terms), 400, "FORMAT_ERROR")
}

func TestRepeatedMandateGetsItsPresentStatus(t *testing.T) {
	h := newMandateFixture(t)
	terms := termsWith("2028-11-30", "2027-11-11")
	id := h.call("POST", pathMandates, terms).text(t, "mandateId")
	f := func(status string) {
		t.Helper()
		r := h.call("POST", pathMandates, terms)
		if r.StatusCode != 201 || r.Header.Get(headerReplayed) != "true" || r.text(t, "mandateId") != id || r.text(t, "status") != status ||
			strings.Contains(string(r.body), "scaRedirect") != (status == "AWAU") {
			t.Fatalf("want %s: %d %v %s", status, r.StatusCode, r.Header, r.body)
		}
	}
	f("AWAU")
	h.consent(id)
	f("AUTH")
	h.bank.frozen = bankTime(t, "2027-11-12 00:00:00") // a new request with this validTo would be refused
	f("EXPD")
	expect(t, h.call("POST", pathMandates, termsJSON), 422, "IDEMPOTENCY_CONFLICT")
	expect(t, h.call("POST", pathPayments, orderJSON), 422, "IDEMPOTENCY_CONFLICT")
}

func TestRequestHashIncludesTheOperation(t *testing.T) {
	hash := hashRequest([]byte(termsJSON), addresses{})
	if withOperation(hash, pathMandates) == hash {
		t.Fatal("a mandate and a payment with the same body have the same hash")
	}
}

func TestMandateIsNoPayment_AndOnlyItsPartnersOwn(t *testing.T) {
	h := newMandateFixture(t)
	id, payment := h.post(pathMandates, termsJSON).text(t, "mandateId"), h.create("payment")
	for _, path := range []string{"", "/status", "/authorisations/" + id} {
		expect(t, h.call("GET", pathPayments+"/"+id+path, ""), 404, "RESOURCE_UNKNOWN")
	}
	expect(t, h.call("DELETE", pathPayments+"/"+id, ""), 404, "RESOURCE_UNKNOWN")
	h.consent(id)
	debit := h.debit(id, "1", "ACSC")
	expect(t, h.call("POST", refundsOf(id), refundJSON("1")), 404, "RESOURCE_UNKNOWN")
	expect(t, h.call("POST", debitsOf(payment), debitJSON("1")), 404, "RESOURCE_UNKNOWN")
	expect(t, h.call("GET", refundsOf(id)+"/"+debit, ""), 404, "RESOURCE_UNKNOWN")
	for _, call := range [][3]string{
		{"GET", pathMandates + "/" + id},
		{"DELETE", pathMandates + "/" + id},
		{"POST", debitsOf(id), debitJSON("1")},
		{"GET", debitsOf(id) + "/" + debit},
		{"GET", pathPayments + "/" + debit},
		{"POST", refundsOf(debit), refundJSON("1")},
	} {
		expect(t, h.call(call[0], call[1], call[2], "X-Test-Partner", "other"), 404, "RESOURCE_UNKNOWN")
	}
	h.debit(id, "1", "ACSC")
}

func TestRevocation(t *testing.T) {
	h := newMandateFixture(t)
	for _, id := range []string{h.link(termsJSON), h.post(pathMandates, termsJSON).text(t, "mandateId")} {
		expect(t, h.call("DELETE", pathMandates+"/"+id, ""), 204, "")
		expect(t, h.call("DELETE", pathMandates+"/"+id, ""), 204, "")
		if r := h.call("GET", pathMandates+"/"+id, ""); r.text(t, "status") != "CANC" || r.text(t, "endedBy") != "partner" {
			t.Fatalf("%s", r.body)
		}
		h.debit(id, "1", "RJCT mandate-not-in-force")
	}
}

func TestMandateHasExpiredBeforeThatIsRecorded(t *testing.T) {
	h := newMandateFixture(t)
	id := h.link(termsWith("2028-11-30", "2027-11-30"))
	h.bank.frozen = bankTime(t, "2027-11-30 23:59:59.999")
	h.debit(id, "1", "ACSC")
	h.bank.frozen++
	h.debit(id, "1", "RJCT mandate-not-in-force")
	expect(t, h.call("DELETE", pathMandates+"/"+id, ""), 409, "STATUS_INVALID")
	before := h.call("GET", pathMandates+"/"+id, "")
	h.must(&journal.Command{Body: &command.Command_ExpireMandates{ExpireMandates: &command.ExpireMandates{}}})
	if after := h.call("GET", pathMandates+"/"+id, ""); before.text(t, "status") != "EXPD" || string(after.body) != string(before.body) {
		t.Fatalf("%s\n%s", before.body, after.body)
	}
}

func TestMandateWithoutALeaderIsStaleOrUnavailable(t *testing.T) {
	h := newMandateFixture(t)
	path := pathMandates + "/" + h.link(termsJSON)
	h.bank.blind = cluster.ErrStale
	if r := h.call("GET", path, ""); r.text(t, "status") != "AUTH" || r.Header.Get(headerWarning) != warningStale {
		t.Fatalf("%v %s", r.Header, r.body)
	}
	h.bank.blind = cluster.ErrUnavailable
	expect(t, h.call("GET", path, ""), 503, "SERVICE_UNAVAILABLE")
}

// current returns what the last of a mandate's limits allows now.
func (h *fixture) current(mandate string) (period struct{ From, To, Limit, Remaining string }) {
	h.t.Helper()
	var m struct {
		PeriodicLimits []struct{ Current json.RawMessage }
	}
	r := h.call("GET", pathMandates+"/"+mandate, "")
	if json.Unmarshal(r.body, &m) != nil || len(m.PeriodicLimits) == 0 || json.Unmarshal(m.PeriodicLimits[len(m.PeriodicLimits)-1].Current, &period) != nil {
		h.t.Fatalf("%s", r.body)
	}
	return period
}

func mandatesGuide(t *testing.T) string {
	t.Helper()
	guide, err := os.ReadFile("../../docs/mandates.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(guide)
}

func TestTheGuidesTableOfPeriodsIsRight(t *testing.T) {
	rows := regexp.MustCompile(`(?m)^\| (\d{4}-\d\d-\d\d) \| (\w+) \| (\w+) \| (\S+) \| (\S+) \| (.+) \|$`).FindAllStringSubmatch(mandatesGuide(t), -1)
	if len(rows) < 5 {
		t.Fatalf("only %d examples were found", len(rows))
	}
	for _, row := range rows {
		first, amount, allows := row[1], row[4], row[5]
		h := newFixtureAt(t, first+" 12:00:00")
		id := h.link(termsWith(dailyJSON, fmt.Sprintf(`%s,{"period":%q,"alignment":%q,"currency":"CNY","amount":%q}`, dailyJSON, row[2], row[3], amount)))
		if got := h.current(id); got.From != first || got.Limit != allows {
			t.Errorf("%s: the first period is %+v", row[0], got)
		}
		for next := range strings.SplitSeq(row[6], ", ") {
			h.bank.frozen = bankTime(t, next+" 00:00:00")
			if got := h.current(id); got.From != next || got.Limit != amount {
				t.Errorf("%s: on %s the period is %+v", row[0], next, got)
			}
		}
	}
}

func TestTheGuidesExamplesOfCountingAreRight(t *testing.T) {
	h := newFixtureAt(t, "2027-11-01 23:59:59")
	id := h.link(termsWith(dailyJSON, dailyJSON+`,{"period":"month","alignment":"calendar","currency":"CNY","amount":"3000"}`))
	h.debit(id, "200", "ACSC")
	h.bank.core = 0
	open := h.debit(id, "200", "ACSP")
	h.debit(id, "100.01", "RJCT period-limit")
	h.bank.frozen, h.bank.core = bankTime(t, "2027-11-02 00:00:20"), command.Outcome_OUTCOME_APPROVED
	h.bank.settle(h.id(open), command.Outcome_OUTCOME_DECLINED)
	if got := h.current(id); got.Remaining != "2800.00" {
		t.Errorf("the month is %+v", got)
	}
	h.debit(id, "400", "ACSC")
	h.debit(id, "100.01", "RJCT period-limit")
	original := h.debit(id, "100", "ACSC")
	h.bank.core = 0
	h.refund(original, "60", "ACSP")
	h.refund(original, "50", "RJCT refund-limit")
	h.refund(original, "40", "ACSP")
	h.debit(id, "0.01", "RJCT period-limit")
}

// What readMandate accepts, the journal accepts too, unless a time is in the past: else the partner would get a 500.
func FuzzReadMandate(f *testing.F) {
	f.Add([]byte(termsJSON))
	f.Add([]byte(termsWith(dailyJSON, `{"period":"week","alignment":"consent","currency":"CNY","amount":"7","x":[{}]},`+dailyJSON)))
	f.Add([]byte(termsWith(`"validTo"`, `"validFrom":"2028-02-29","debtorAccount":{"other":"1"},"expiresAt":"2027-11-11T10:00:00Z","validTo"`)))
	f.Add([]byte(`{"periodicLimits":[[],{}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		const offset = 8 * 60 * 60
		now := bankTime(t, "2027-11-11 12:00:00")
		c, err := readMandate(body, defaultCurrencies, now, offset)
		if err != nil {
			return
		}
		if !json.Valid(body) {
			t.Fatalf("%q is accepted, but is not JSON", body)
		}
		res, err := newBankAt(t, now).apply(createCommand(newPaymentID(now, journal.Key16{}), 1, &pendingCreate{}, &c))
		if res.Verdict == journal.ConsentDiffers && isIBAN(c.debtorAccount) {
			return
		}
		if past := c.expires <= now || c.mandate.validTo < journal.DayOf(now, offset); err != nil || (res.Verdict == journal.BadCommand) != past {
			t.Fatalf("%q: %v %v", body, res.Verdict, err)
		}
	})
}
