package partner

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/frontend/internal/showable"
)

// with returns a body with further members.
func with(body, members string) string { return "{" + members + "," + body[1:] }

// expectPost makes a call with a new key, and expects a status and, of a refusal, the beginning of its detail.
func (h *fixture) expectPost(path, body string, status int, detail string, header ...string) reply {
	h.t.Helper()
	r := h.call("POST", path, body, append([]string{"Idempotency-Key", fmt.Sprintf("%x", newID())}, header...)...)
	if r.StatusCode != status || !strings.HasPrefix(r.text(h.t, "detail"), detail) {
		h.t.Errorf("%s %q %q: %d %s, want %d %s", path, body, header, r.StatusCode, r.body, status, detail)
	}
	return r
}

// stored creates a payment, and returns it as the journal has it.
func (h *fixture) stored(path, body string) journal.Payment {
	h.t.Helper()
	p, _, _ := h.bank.Payment(h.id(h.post(path, body).text(h.t, "paymentId")))
	return p
}

// paymentRoutes returns a sound body for each path that makes a payment.
func (h *fixture) paymentRoutes() map[string]string {
	mandate := h.link(termsJSON)
	order := strings.NewReplacer(" 店", "", `,"remittanceInformationUnstructured":"shoes"`, "").Replace(orderJSON)
	return map[string]string{pathPayments: order, debitsOf(mandate): debitJSON("1"), refundsOf(h.debit(mandate, "100", "ACSC")): refundJSON("1")}
}

// allRoutes is paymentRoutes with mandates and campaigns. The bodies are ASCII.
func (h *fixture) allRoutes() map[string]string {
	routes := h.paymentRoutes()
	routes[pathMandates] = termsWith(" 店", "")
	routes[pathCampaigns] = `{"name":"Sale","start":"2027-11-12T00:00:00Z","end":"2027-11-13T00:00:00Z","expectedTps":[{"tps":1}]}`
	return routes
}

// newPatientFixture is newMandateFixture with quotas that are never used up.
func newPatientFixture(t *testing.T, currencies ...string) *fixture {
	var seconds atomic.Int64
	return newFixture(t, newBankAt(t, bankTime(t, "2027-11-11 05:00:00")), func(c *Config) {
		c.Currencies, c.Clock = currencies, func() time.Time { return time.Unix(seconds.Add(1), 0) }
	}, edge.Limits{})
}

func TestEveryPostRefusesABodyThatWouldBeMisread(t *testing.T) {
	h := newPatientFixture(t)
	for path, body := range h.allRoutes() {
		maotai := with(body, "\"x\":\"\xc3\xa9\xcc\xa8\"") // 茅台 in GBK, which is valid UTF-8
		for _, charset := range []string{"; charset=GBK", `;CHARSET="gb18030"`, "; v=1; charset=Big5", ";charset=ISO-8859-1", ";charset=Shift_JIS", ";charset=us-ascii"} {
			h.expectPost(path, maotai, 415, "Content-Type: the charset", "Content-Type", "application/json"+charset)
		}
		h.expectPost(path, body, 415, "Content-Type: the charset", "Content-Type", "application/json; charset=utf-7")
		for _, coding := range []string{"gzip", "br", "identity, gzip", "GBK"} {
			h.expectPost(path, maotai, 415, "Content-Encoding: ", "Content-Encoding", coding)
		}
		h.expectPost(path, maotai, 201, "", "Content-Type", `application/json;charset="UTF-8"`, "Content-Encoding", "identity")
		h.expectPost(path, "\ufeff"+maotai, 201, "", "Content-Type", "application/json; charset=utf8", "Content-Encoding", "UTF-8")
		h.expectPost(path, with(body, `"x":"\u8305"`), 201, "", "Content-Type", "application/json; charset=ISO-8859-1")
	}
}

func TestEveryPostTakesItsKeyFromTheRequestIDIfThereIsNoOther(t *testing.T) {
	h := newPatientFixture(t)
	for path, body := range h.allRoutes() {
		f := func(replayed bool, header ...string) {
			t.Helper()
			r := h.expectPost(path, body, 201, "", append([]string{"Idempotency-Key", ""}, header...)...)
			if (r.Header.Get(headerReplayed) != "") != replayed || r.Header.Get(headerRequestID) != header[1] {
				t.Errorf("%s %q: %v", path, header, r.Header)
			}
		}
		id := fmt.Sprintf("%x", newID()) // 32 digits
		f(false, headerRequestID, id)
		f(true, headerRequestID, id)
		f(false, headerRequestID, id, "Idempotency-Key", id+"a")
		f(true, headerRequestID, "{"+someUUID+"}", "X-Idempotency-Key", id+"a")
		h.expectPost(path, body, 400, "Idempotency-Key: is required", "Idempotency-Key", "")
	}
	if r := h.call("GET", "/nowhere", "", headerRequestID, `"<quoted>\`); r.text(t, "requestId") != `"<quoted>\` {
		t.Errorf("%s", r.body)
	}
}

func TestFieldsThatChangeWhatIsPaidOrWhenAreNotIgnored(t *testing.T) {
	h := newPatientFixture(t)
	routes := h.allRoutes()
	h.expectPost(pathCampaigns, with(routes[pathCampaigns], `"expected_mandate_share":1`), 400, "expected_mandate_share: would be ignored; write it as expectedMandateShare")
	delete(routes, pathCampaigns)
	for path, body := range routes {
		for _, name := range []string{
			"RequestedExecutionDate", "requested_execution_date", "requestedExecutionTime", "executionRule", "frequency", "valueDate", "payments",
			"currencyOfTransfer", "DebtorAccount", "expires_at", "validUntil", "MaximumCumulativeAmount",
			"requestedCollectionDate", "firstCollectionDate", "finalCollectionDate", "requestedExecutionPeriod", "firstPaymentDateTime", "multiplicator",
			"withinAMonthFlag", "recurringIndicator", "limitAmount", "maxNumberOfPayments", "creditTransfers",
		} {
			h.expectPost(path, with(body, `"`+name+`":"2027-12-01"`), 400, name+": ")
			h.expectPost(path, with(body, `"more":[1,{"a":{"`+name+`":"2027-12-01"}}]`), 400, "more[1].a."+name+": ")
		}
		h.expectPost(path, strings.Replace(body, `"amount":`, `"frequency":"Daily","amount":`, 1), 400, "")
		h.expectPost(path, with(body, `"more":{"frequency":null,"creditorName":"a","endToEndIdentification":"b","executionId":"c"}`), 201, "")
		h.expectPost(path, with(body, `"requestedExecutionDate":null,"frequency":null,"remittanceInformationStructured":null,"purposeCode":"GDDS"`), 201, "")
	}
}

func TestTheRuleForUnknownFieldsHoldsInsideKnownOnes(t *testing.T) {
	h := newPatientFixture(t)
	routes := h.allRoutes()
	f := func(path, before, member string, status int, detail string) {
		t.Helper()
		h.expectPost(path, strings.Replace(routes[path], before, member+","+before, 1), status, detail)
	}
	f(pathMandates, `"period":`, `"maximumCumulativeNumberOfPayments":1`, 400, "periodicLimits[0].maximumCumulativeNumberOfPayments: the bank would not")
	f(pathMandates, `"period":`, `"validTo":"2027-12-01"`, 400, "periodicLimits[0].validTo: would be ignored")
	f(pathMandates, `"validTo":`, `"recurringIndicator":false`, 400, "recurringIndicator: ")
	f(pathMandates, `"validTo":`, `"sequenceType":"OOFF"`, 400, "sequenceType: ")
	f(pathMandates, `"validTo":`, `"recurringIndicator":true,"sequenceType":"RCUR"`, 201, "")
	f(pathPayments, `"iban":`, `"valueDate":"2027-11-17"`, 400, "creditorAccount.valueDate: ")
	f(pathCampaigns, `"tps":`, `"end":"2027-11-12T01:00:00Z"`, 400, "expectedTps[0].end: ")
}

func TestWhatChangesNothingIsNotRefused(t *testing.T) {
	h := newPatientFixture(t)
	for path, body := range h.paymentRoutes() {
		for _, charset := range []string{"Shift_JIS", "MS936", "windows-874", "KOI8-R", "ANSI_X3.4-1968", "null"} {
			h.expectPost(path, with(body, `"x":"\u8305"`), 201, "", "Content-Type", "application/json; charset="+charset)
		}
		for _, name := range []string{"utf8mb4", "utf-8-sig", "CP65001", "UTF-8, application/json", "none", "identity, identity"} {
			h.expectPost(path, with(body, `"x":"茅台"`), 201, "", "Content-Type", "application/json; charset="+name, "Content-Encoding", name)
		}
		for _, members := range []string{
			`"valueDate":"2027-11-11","execution_date":"2027-11-10","executionRule":"following"`, `"currencyOfTransfer":"CNY","numberOfPayments":1`,
			`"requestedCollectionDate":"2027-11-11","recurringIndicator":false,"more":{"requestedExecutionDate":"2027-11-11"}`,
			`"validUntil":"","payments":[ ],"exchangeRateInformation":{},"debtor_account":{}`,
			`"remittance_information_structured":{"reference":"a"},"remittanceInformationStructured":{"reference":"a"}`,
		} {
			h.expectPost(path, with(body, members), 201, "")
		}
		for _, members := range []string{
			`"valueDate":"2027-11-12","valueDate":""`, `"currencyOfTransfer":"EUR"`, `"numberOfPayments":2`, `"payments":[{}]`,
			`"requestedCollectionDate":"2027-11-17"`, `"recurringIndicator":true`, `"finalCollectionDate":"2027-11-10"`,
			`"InstructedAmount":{"currency":"CNY","amount":"2"}`, `"debtor_account":{"bban":"1"},"DebtorAccount":{"bban":"1"}`,
		} {
			h.expectPost(path, with(body, members), 400, strings.Split(members, `"`)[1]+": ")
		}
	}
	for _, members := range []string{`"bban":370400440532013000`, `"pan":{}`, `"currency":156`, `"currency":"RMB"`} {
		h.expectPost(pathPayments, strings.Replace(orderJSON, `"iban":`, members+`,"iban":`, 1), 201, "")
	}
	h.expectPost(pathPayments, with(orderJSON, `"debtorAccount":{"bban":1,"pan":"2"}`), 400, "debtorAccount: bban and pan must be strings")
}

func TestRequestedExecutionDateIsTodayByTheBanksCalendar(t *testing.T) {
	h := newPatientFixture(t) // in UTC it is still the 10th
	on := func(body, day string) string { return with(body, `"requestedExecutionDate":"2027-11-`+day+`"`) }
	routes := h.paymentRoutes()
	for path, body := range routes {
		h.expectPost(path, on(body, "11"), 201, "", "Idempotency-Key", "today")
		for _, day := range []string{"12", "07", "31", "11T09:00:00Z"} {
			h.expectPost(path, on(body, day), 400, "requestedExecutionDate: ")
		}
	}
	h.bank.frozen += journal.Millis((24 * time.Hour).Milliseconds())
	for path, body := range routes {
		if r := h.expectPost(path, on(body, "11"), 201, "", "Idempotency-Key", "today"); r.Header.Get(headerReplayed) == "" {
			t.Errorf("%s: the repeat after midnight is not recognised", path)
		}
	}
	h.expectPost(pathPayments, on(orderJSON, "11"), 400, "requestedExecutionDate: every payment is executed at once; give today's date by the bank's calendar, 2027-11-12")
}

func TestAllRemittanceInformationReachesThePayment(t *testing.T) {
	h := newPatientFixture(t)
	for path, body := range h.paymentRoutes() {
		body = strings.Replace(body, `"endToEndIdentification":"order-1",`, "", 1)
		for members, want := range map[string]string{
			`"remittanceInformationStructured":{"reference":"RF18539007547034","referenceType":"SCOR","referenceIssuer":null}`: "RF18539007547034",
			`"remittanceInformationStructured":"RF18","remittanceInformationUnstructured":"shoes"`:                             "shoes RF18",
			`"remittanceInformationStructured":"RF18","remittanceInformationUnstructured":"order RF18"`:                        "order RF18",
			`"remittanceInformationUnstructuredArray":["a","b"],"remittanceInformationStructuredArray":[{"reference":"c"}]`:    "a b c",
			`"remittanceInformationUnstructuredArray":["","a"],"remittanceInformationStructured":{"reference":""}`:             "a",
			`"remittanceInformationStructured":{"creditorReferenceInformation":{"reference":12345678901234567890}}`:            "12345678901234567890",
		} {
			if p := h.stored(path, with(body, members)); p.Remittance != want || p.EndToEndID != notProvided && p.Kind != journal.KindRefund {
				t.Errorf("%s %s: %q, %q", path, members, p.Remittance, p.EndToEndID)
			}
		}
		long := `"remittanceInformationUnstructuredArray":["a","` + strings.Repeat("b", 139) + `"]`
		h.expectPost(path, with(body, long), 400, "remittanceInformationUnstructured: has 141 characters together")
		h.expectPost(path, with(body, `"remittanceInformationStructured":{"invoice":"7"}`), 400, "remittanceInformationStructured: may have only")
		h.expectPost(path, with(body, `"remittanceInformationStructured":"a\u202eb"`), 400, "remittanceInformationStructured: contains")
	}
}

func TestAccountsAreTakenInTheBerlinGroupsForms(t *testing.T) {
	const iban = "GB29NWBK60161331926819"
	h := newPatientFixture(t)
	h.must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
		Id: 1000, Username: "li", Accounts: []*command.Account{{Number: debtorAccount, Currency: "CNY", Iban: iban}},
	}}})
	for _, account := range []string{
		`{"iban":"gb29 nwbk 6016 1331 9268 19","currency":"CNY"}`, `{"other":"` + iban + `"}`, `{"iban":"` + iban + `","bban":"NWBK60161331926819"}`,
		`{"bban":"` + debtorAccount + `","iban":null,"currency":"XXX"}`, `{"pan":"6222 0200 0000 4321"}`, `{"other":"6222-0200-0000-4321"}`,
	} {
		if p := h.stored(pathPayments, with(orderJSON, `"debtorAccount":`+account)); p.DebtorAccount != debtorAccount {
			t.Errorf("%s is %q", account, p.DebtorAccount)
		}
		h.link(with(termsJSON, `"debtorAccount":`+account))
	}
	for path, body := range map[string]string{pathPayments: orderJSON, pathMandates: termsJSON} {
		for account, detail := range map[string]string{
			`{"iban":"DE89370400440532013000"}`: "debtorAccount: the bank knows no account in CNY", `{"other":"savings"}`: "debtorAccount: must be an IBAN or",
			`{"maskedPan":"6222****4321"}`: "debtorAccount: must contain", `{"bban":"1","pan":"2"}`: "debtorAccount: must contain",
			`{"bban":"1","currency":"EUR"}`: "debtorAccount.currency: ",
		} {
			h.expectPost(path, with(body, `"debtorAccount":`+account), 400, detail)
		}
		h.post(path, strings.Replace(body, `"iban":"DE89370400440532013000"`, `"bban":"370400440532013000"`, 1))
	}
}

func TestCurrenciesAreASetting(t *testing.T) {
	h := newPatientFixture(t, "CNY", "HKD", "KWD", "VND")
	in := strings.NewReplacer
	for amount, minor := range map[string]int64{`KWD","amount":"1.250`: 1250, `HKD","amount":"1.25`: 125, `VND","amount":"125`: 125} {
		p := h.stored(pathPayments, in(`CNY","amount":"128.00`, amount).Replace(orderJSON))
		if r := h.call(http.MethodGet, pathPayments+"/"+p.ID.String(), ""); p.Amount.Minor != minor || !strings.Contains(string(r.body), amount+`"`) {
			t.Errorf("%s: %d minor units, %s", amount, p.Amount.Minor, r.body)
		}
	}
	h.expectPost(pathPayments, in("CNY", "EUR").Replace(orderJSON), 400, `instructedAmount.currency: "EUR" is not accepted; use one of [CNY HKD KWD VND]`)
	h.expectPost(pathMandates, in("CNY", "EUR").Replace(termsJSON), 400, `maximumIndividualAmount.currency: "EUR" is not accepted`)
	mandate := h.link(termsJSON)
	h.api.currencies = []string{"HKD"}
	h.refund(h.debit(mandate, "1", "ACSC"), "1", "ACSC") // what has begun in a currency can end in it
}

func TestInvisibleCharactersAreTakenOnlyWhereWritingNeedsThem(t *testing.T) {
	const scotland = "🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f"
	for _, text := range []string{
		"👩\u200d🍳 Kitchen", "👩🏽\u200d🍳", "👨\u200d👩\u200d👧\u200d👦", "🏳\ufe0f\u200d🌈", "❤\ufe0f\u200d🔥", "🙂\u200d↔\ufe0f", "🏴\u200d☠\ufe0f", scotland + " Whisky", "1\ufe0f\u20e3", "葛\U000e0100飾",
		"کتاب\u200cفروشی", "CD\u200cها", "ه\u0650\u200cا", "ශ්\u200dරී", "र्\u200dया", "അവന്\u200d", "র\u200d্যাব", "ᠬᠠᠷ\u180eᠠ", "ហាង\u200bកាហ្វេ", "\u0600١٢",
	} {
		if r, found := showable.FirstHidden(text); found {
			t.Errorf("%+q is refused for %U", text, r)
		}
	}
	for _, text := range []string{
		"Ali\u200dpay", "Ali\u200cpay", "淘\u200d宝", "\u200d", "👩\u200d", "👩\u200dA", "👩\u200c🍳", "ب\u200c\u200cب", "a\u200bb", "ب\u200fa", "a\u00adb", "a\u180eb",
		"A" + scotland[4:], scotland[:len(scotland)-4], "🏴" + strings.Repeat("\U000e0067", 7) + "\U000e007f",
	} {
		if _, found := showable.FirstHidden(text); !found {
			t.Errorf("%+q is taken", text)
		}
	}
	h := newPatientFixture(t)
	for path, body := range h.allRoutes() {
		h.expectPost(path, with(strings.NewReplacer("Shop", "👩\u200d🍳", "Sale", "👩\u200d🍳").Replace(body), `"remittanceInformationUnstructured":"👩\u200d🍳"`), 201, "")
	}
	h.expectPost(pathPayments, strings.Replace(orderJSON, "Shop 店", "\ufe0f", 1), 400, "creditorName: has only spaces")
}
