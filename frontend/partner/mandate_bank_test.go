package partner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
)

var bankZone = time.FixedZone("UTC+8", 8*60*60)

const (
	pathDebit  = pathDebits + "/{paymentId}"
	pathRefund = pathRefunds + "/{refundId}"

	debtorAccount = "6222020000004321"
	dailyJSON     = `{"period":"day","alignment":"calendar","currency":"CNY","amount":"500.00"}`
	termsJSON     = `{"creditorAccount":{"iban":"DE89370400440532013000"},"creditorName":"Shop 店","validTo":"2028-11-30",` +
		`"maximumIndividualAmount":{"currency":"CNY","amount":"400.00"},"periodicLimits":[` + dailyJSON + `]}`
)

func debitJSON(amount string) string {
	return `{"endToEndIdentification":"order-1","instructedAmount":{"currency":"CNY","amount":"` + amount + `"}}`
}

func refundJSON(amount string) string {
	return `{"instructedAmount":{"currency":"CNY","amount":"` + amount + `"}}`
}

// termsWith returns termsJSON after replacing pairs of texts.
func termsWith(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(termsJSON) }

func debitsOf(mandate string) string  { return pathMandates + "/" + mandate + "/debits" }
func refundsOf(payment string) string { return "/v1/payments/" + payment + "/refunds" }

// bankTime reads a time of the bank's zone, such as "2027-11-11 12:00:00".
func bankTime(t testing.TB, text string) journal.Millis {
	t.Helper()
	at, err := time.ParseInLocation(time.DateTime, text, bankZone)
	if err != nil {
		t.Fatal(err)
	}
	return journal.MillisOf(at)
}

// newMandateFixture returns an API whose bank's clock stands at noon on 11 November 2027.
func newMandateFixture(t testing.TB) *fixture {
	t.Helper()
	return newFixtureAt(t, "2027-11-11 12:00:00")
}

func newFixtureAt(t testing.TB, at string) *fixture {
	t.Helper()
	return newFixture(t, newBankAt(t, bankTime(t, at)), func(c *Config) { c.Limits.SubmitTimeout = time.Millisecond }, edge.Limits{})
}

func (b *fakeBank) Mandate(id journal.MandateID) (journal.Mandate, bool, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	m, ok := b.machine.Mandate(id)
	return m, ok && b.blind != cluster.ErrUnavailable, b.blind
}

func (b *fakeBank) CurrentMandate(id journal.MandateID) (journal.Mandate, bool, error) {
	return b.Mandate(id)
}

func (b *fakeBank) ExpressPayment(parent, id journal.PaymentID) (journal.Payment, bool, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	p, ok := b.machine.ExpressPayment(parent, id)
	if !ok && b.blind == nil && id.MayBeExpress() && b.Now() < id.Made()+journal.ExpressDeadline {
		return p, false, cluster.ErrUnknown
	}
	return p, ok && b.blind != cluster.ErrUnavailable, b.blind
}

func (b *fakeBank) Express(x cluster.ExpressRequest) (res cluster.ExpressResult, err error) {
	id := journal.NewExpressID(b.Now(), x.Partner, x.Parent, x.Key)
	if b.express != nil {
		res, err = b.express(func() (cluster.ExpressResult, error) { return b.makeExpress(id, x) })
	} else {
		res, err = b.makeExpress(id, x)
	}
	res.ID = id
	return res, err
}

func (b *fakeBank) makeExpress(id journal.PaymentID, x cluster.ExpressRequest) (cluster.ExpressResult, error) {
	res, err := b.apply(&journal.Command{Id: newID(), Body: &command.Command_Express{Express: &command.Express{
		PaymentId: id[:], Node: 1, Incarnation: 1, Partner: uint32(x.Partner), Parent: x.Parent[:], Refund: x.Refund, AmountMinor: x.Amount.Minor,
		Currency: x.Amount.Currency, EndToEndId: x.EndToEndID, Remittance: x.Remittance, NotificationUri: x.NotificationURI, ExpiresMs: int64(x.Expires),
	}}})
	switch {
	case res.Verdict == journal.Rejected:
		res.Verdict = journal.Done
	case err == nil && res.Verdict == journal.Done && b.core != 0:
		res, err = b.settle(id, b.core)
	}
	return cluster.ExpressResult{Verdict: res.Verdict, Payment: res.Payment}, err
}

func (b *fakeBank) settle(id journal.PaymentID, outcome command.Outcome) (journal.Result, error) {
	s := &command.Settle{PaymentId: id[:], Outcome: outcome, Source: command.Source_SOURCE_EXECUTOR, ResponseCode: "51"}
	if outcome == command.Outcome_OUTCOME_APPROVED {
		s.ResponseCode, s.ApprovalCode = "00", "A1B2C3"
	}
	return b.apply(&journal.Command{Id: newID(), Body: &command.Command_Settle{Settle: s}})
}

// answers makes every debit and refund end like this, without reaching the journal.
func (b *fakeBank) answers(res cluster.ExpressResult, err error) {
	b.express = func(func() (cluster.ExpressResult, error)) (cluster.ExpressResult, error) { return res, err }
}

// fails makes every submitted command end like this, without reaching the journal.
func (b *fakeBank) fails(verdict journal.Verdict, err error) {
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{Verdict: verdict}, err
	})
}

func (h *fixture) must(cmd *journal.Command) journal.Result {
	h.t.Helper()
	cmd.Id = newID()
	res, err := h.bank.apply(cmd)
	if err != nil || res.Verdict != journal.Done {
		h.t.Fatalf("%T: %v %v", cmd.Body, res.Verdict, err)
	}
	return res
}

func (h *fixture) id(text string) journal.PaymentID {
	h.t.Helper()
	id, err := journal.ParsePaymentID(text)
	if err != nil {
		h.t.Fatal(err)
	}
	return id
}

// consent lets a new customer consent to a mandate, with a code by message. The activation code is "right".
func (h *fixture) consent(mandate string) {
	h.t.Helper()
	id, customer := h.id(mandate), uint64(h.bank.commands)
	h.must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
		Id: customer, Username: fmt.Sprint("anna", customer), PasswordSealed: []byte("sealed"), PhoneSealed: []byte("sealed"),
		Accounts: []*command.Account{{Number: debtorAccount, Currency: "CNY"}},
	}}})
	epoch := uint64(h.must(&journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: customer}}}).Access.Epoch)
	h.must(&journal.Command{Body: &command.Command_SendCode{SendCode: &command.SendCode{Customer: customer, SessionEpoch: epoch, Subject: id[:], Number: 7}}})
	m, _, _ := h.bank.Mandate(id)
	hash := m.TermsHash()
	h.must(&journal.Command{Body: &command.Command_ConsentMandate{ConsentMandate: &command.ConsentMandate{
		MandateId: id[:], Customer: customer, SessionEpoch: epoch, SessionExpiresMs: int64(h.bank.Now()) + 60_000, TermsHash: hash[:], DebtorAccount: debtorAccount,
		Proof: &command.Proof{Factor: command.Factor_FACTOR_MESSAGE, Step: 7}, UtcOffsetS: 8 * 60 * 60, CodeDigest: journal.ActivationDigest("right"),
	}}})
}

// text returns a string member of an answer.
func (r reply) text(t testing.TB, name string) string {
	t.Helper()
	text, _ := r.json(t)[name].(string)
	return text
}

// post makes a call with a new key, and expects 201.
func (h *fixture) post(path, body string) reply {
	h.t.Helper()
	r := h.call("POST", path, body, "Idempotency-Key", fmt.Sprintf("%x", newID()))
	if r.StatusCode != 201 {
		h.t.Fatalf("POST %s: %d %s", path, r.StatusCode, r.body)
	}
	return r
}

// link returns the id of a new mandate that is in force.
func (h *fixture) link(terms string) string {
	h.t.Helper()
	id := h.post(pathMandates, terms).text(h.t, "mandateId")
	h.consent(id)
	return id
}

// stands checks a payment's status and reason, such as "RJCT period-limit", and returns its id.
func (h *fixture) stands(r reply, want string) string {
	h.t.Helper()
	if got := strings.TrimSpace(r.text(h.t, "transactionStatus") + " " + r.text(h.t, "reason")); got != want {
		h.t.Fatalf("want %s: %d %s", want, r.StatusCode, r.body)
	}
	return r.text(h.t, "paymentId")
}

func (h *fixture) debit(mandate, amount, want string) string {
	h.t.Helper()
	return h.stands(h.post(debitsOf(mandate), debitJSON(amount)), want)
}

func (h *fixture) refund(payment, amount, want string) string {
	h.t.Helper()
	return h.stands(h.post(refundsOf(payment), refundJSON(amount)), want)
}
