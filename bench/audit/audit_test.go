package audit

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/bench/demo"
)

// account is a consistent set of four payments for a test to spoil: one settled, one rejected by reversal, one
// cancelled and one never confirmed.
type account struct {
	payments, references []string
	ledger               string
	told                 []Told
	webhooks             bool
}

const (
	settledLine  = `{"paymentId":"s","state":"settled","transactionStatus":"ACSC","version":3,"minor":100,"currency":"CNY","grantedMs":1000,"changedMs":1700,"rrn":"000000000001"}`
	reversedLine = `{"paymentId":"r","state":"rejected","transactionStatus":"RJCT","reason":"reversed","version":5,"minor":200,"currency":"CNY","grantedMs":1000,"changedMs":9000,"rrn":"000000000002"}`
	cancelLine   = `{"paymentId":"c","state":"cancelled","transactionStatus":"CANC","version":2,"minor":300,"currency":"CNY"}`
	waitingLine  = `{"paymentId":"w","state":"received","transactionStatus":"RCVD","version":1,"minor":400,"currency":"CNY"}`
	settledRef   = `{"reference":"000000000001","paymentId":"s","debitedMinor":100,"currency":"CNY","status":"debited","reversed":false,"debits":1,"code":"00"}`
	reversedRef  = `{"reference":"000000000002","paymentId":"r","debitedMinor":200,"currency":"CNY","status":"reversed","reversed":true,"debits":1,"code":"00"}`
)

// ledger returns the sums of a core that has reversed one more debit than those that stand.
func ledger(references, debited, clearing, total int) string {
	return fmt.Sprintf(`{"references":%d,"debited":%d,"reversed":1,"balanced":%v,"currencies":{"CNY":{"clearingMinor":%d,"totalMinor":%d}}}`, references, debited+1, total == 0, clearing, total)
}

func sound() *account {
	return &account{
		payments: []string{settledLine, reversedLine, cancelLine, waitingLine}, references: []string{settledRef, reversedRef}, ledger: ledger(2, 1, 100, 0),
		told: []Told{
			{"s", ByAPI, "RCVD", 1},
			{"s", ByWebhook, "ACSC", 3},
			{"s", ByAPI, "ACSP", 2},
			{"s", ByWebhook, "ACSP", 2},
			{"s", ByAPI, "ACSC", 3},
			{"s", ByPage, "ACSC", 0},
			{"r", ByAPI, "RCVD", 1},
			{"r", ByWebhook, "PDNG", 3},
			{"r", ByWebhook, "RJCT", 5},
			{"c", ByWebhook, "CANC", 2},
			{"w", ByPage, Refused, 0},
		},
		webhooks: true,
	}
}

func (a *account) check(t *testing.T) *Report {
	t.Helper()
	return checkWholeAndInParts(t, func() Input {
		return Input{
			Payments: strings.NewReader(strings.Join(a.payments, "\n")), References: strings.NewReader(strings.Join(a.references, "\n")),
			Ledger: strings.NewReader(a.ledger), Told: a.told, Webhooks: a.webhooks,
		}
	})
}

func TestReferenceWithoutAPaymentID_IsMatchedByItself(t *testing.T) {
	a := sound()
	a.references[0] = strings.Replace(settledRef, `"paymentId":"s",`, "", 1)
	if r := a.check(t); !r.OK() {
		t.Error(r)
	}
	a.references[0] = strings.Replace(a.references[0], "000000000001", "000000000009", 1)
	if r := a.check(t); r.FindingsByRule[Charged] != 1 || r.FindingsByRule[Lost] != 1 {
		t.Errorf("a debit under another reference: %s", r)
	}
}

func TestConsistentRun_HasNoFindings(t *testing.T) {
	r := sound().check(t)
	if !r.OK() || r.Payments != 4 || r.Settled != 1 || r.NotCharged != 2 || r.Reversed != 1 || r.Received != 1 || r.Debited != 1 || r.LongestMs != 8000 {
		t.Errorf("%+v\n%s", r, r)
	}
}

func TestAnOperatorsDecision_IsCountedAndHeldToTheCoresBook(t *testing.T) {
	a := sound()
	a.payments[0] = strings.Replace(settledLine, `"version"`, `"reason":"resolved-by-operator","version"`, 1)
	a.payments[1] = strings.Replace(reversedLine, `"reversed"`, `"resolved-by-operator"`, 1)
	if r := a.check(t); !r.OK() || r.ByOperator != 2 || r.Reversed != 0 {
		t.Errorf("%+v", r)
	}
	a.references[0] = strings.Replace(settledRef, `"reversed":false`, `"reversed":true`, 1)
	a.references[1] = strings.Replace(reversedRef, `"reversed":true`, `"reversed":false`, 1)
	a.ledger = ledger(2, 1, 200, 0)
	said := a.check(t).String()
	if !strings.Contains(said, "s settled by an operator, but not debited") || !strings.Contains(said, "r rejected by an operator, but debited") {
		t.Error(said)
	}
}

func TestADebitedPaymentThatARestoreHasLeftInDoubt_IsUnresolved(t *testing.T) {
	a := sound()
	a.payments[0], a.told = strings.Replace(settledLine, `"settled","transactionStatus":"ACSC"`, `"cancelled","transactionStatus":"PDNG","reason":"restored"`, 1), nil
	if r := a.check(t); r.FindingsByRule[Unresolved] != 1 || r.NotCharged != 2 {
		t.Error(r)
	}
}

// found spoils a consistent set and checks which rule the audit reports, and for which payment.
func found(t *testing.T, rule, payment string, spoil func(*account)) {
	t.Helper()
	a := sound()
	spoil(a)
	r := a.check(t)
	for _, f := range r.Findings {
		if f.Rule == rule && f.Payment == payment {
			return
		}
	}
	t.Errorf("the audit did not find %s for %q:\n%s", rule, payment, r)
}

func TestAtMostOneDebit_PlantedDoublesAreFound(t *testing.T) {
	second := strings.Replace(settledRef, "000000000001", "010000000001", 1)
	found(t, DoubleDebit, "s", func(a *account) {
		a.references = append(a.references, second)
		a.ledger = ledger(3, 2, 200, 0)
	})
	found(t, DoubleDebit, "s", func(a *account) { a.references[0] = strings.Replace(settledRef, `"debits":1`, `"debits":2`, 1) })
	found(t, DoubleDebit, "s", func(a *account) { a.references[0] = strings.Replace(settledRef, `Minor":100`, `Minor":101`, 1) })
	// One debit was reversed and the other was not: the money moved twice.
	found(t, DoubleDebit, "s", func(a *account) {
		a.references = append(a.references, strings.Replace(second, `"reversed":false`, `"reversed":true`, 1))
		a.ledger = ledger(3, 1, 100, 0)
	})
}

func TestNothingAcknowledgedIsLost_PlantedLossesAreFound(t *testing.T) {
	found(t, Lost, "s", func(a *account) { a.payments = a.payments[1:] })
	found(t, Lost, "s", func(a *account) { a.references = a.references[1:] })
	found(t, Lost, "w", func(a *account) { a.told = append(a.told, Told{"w", ByAPI, "ACSP", 2}) })
	found(t, Lost, "s", func(a *account) {
		a.references[0] = strings.Replace(settledRef, `"reversed":false`, `"reversed":true`, 1)
	})
	found(t, Unresolved, "s", func(a *account) { a.payments[0] = strings.Replace(settledLine, `"settled"`, `"in-doubt"`, 1) })
	found(t, Unresolved, "s", func(a *account) { a.payments[0] = strings.Replace(settledLine, `"settled"`, `"authorised"`, 1) })
}

func TestNothingAcknowledgedIsLost_APaymentWhoseCreationIsInDoubtMayBeMissing(t *testing.T) {
	a := sound()
	a.told = append(a.told, Told{"never", ByAPI, "PDNG", 0})
	if r := a.check(t); !r.OK() {
		t.Error(r)
	}
}

func TestRefusedMeansNotCharged_PlantedChargesAreFound(t *testing.T) {
	charge := func(id string) func(*account) {
		return func(a *account) {
			a.references = append(a.references, strings.NewReplacer(`"s"`, `"`+id+`"`).Replace(settledRef))
			a.ledger = ledger(3, 2, 200, 0)
		}
	}
	found(t, Charged, "c", charge("c"))
	found(t, Charged, "w", charge("w"))
	found(t, Charged, "stranger", charge("stranger"))
	found(t, Charged, "r", func(a *account) {
		a.references[1] = strings.Replace(reversedRef, `"reversed":true`, `"reversed":false`, 1)
		a.ledger = ledger(2, 2, 300, 0)
	})
	found(t, Charged, "s", func(a *account) { a.told = append(a.told, Told{"s", ByPage, Refused, 0}) })
}

func TestStatusNeverGoesBack_PlantedLiesAreFound(t *testing.T) {
	tell := func(t Told) func(*account) {
		return func(a *account) { a.told = append(a.told, t) }
	}
	found(t, WentBack, "s", tell(Told{"s", ByAPI, "ACSP", 2}))     // an older version after a newer one
	found(t, WentBack, "s", tell(Told{"s", ByWebhook, "PDNG", 2})) // two different statuses for one version
	found(t, WentBack, "s", tell(Told{"s", ByWebhook, "RJCT", 2})) // a final status that changed
	found(t, WentBack, "s", tell(Told{"s", ByPage, "RJCT", 0}))
	found(t, WentBack, "c", tell(Told{"c", ByPage, "ACSC", 0}))
	found(t, WentBack, "s", tell(Told{"s", ByWebhook, "PDNG", 3}))
	found(t, WentBack, "s", func(a *account) { a.payments = append(a.payments, settledLine) })
}

func TestToldOnceCommitted_AMissingWebhookIsFound(t *testing.T) {
	found(t, Untold, "c", func(a *account) {
		for i := range a.told {
			if a.told[i].Payment == "c" {
				a.told[i].Source = ByAPI
			}
		}
	})
}

func TestPostingsThatDoNotSumToZeroAreFound(t *testing.T) {
	found(t, Unbalanced, "", func(a *account) { a.ledger = ledger(2, 1, 100, 7) })
	found(t, Unbalanced, "", func(a *account) { a.ledger = ledger(2, 1, 101, 0) })
	found(t, Unbalanced, "", func(a *account) { a.ledger = ledger(3, 1, 100, 0) })
}

func TestUnreadableInputIsAnError(t *testing.T) {
	f := func(payments, references, ledger string) {
		t.Helper()
		_, err := Check(Input{Payments: strings.NewReader(payments), References: strings.NewReader(references), Ledger: strings.NewReader(ledger)})
		if err == nil {
			t.Error("no error")
		}
	}
	f(settledLine[:20], "", "{}")
	f(settledLine, settledRef[:30], "{}")
	f(settledLine, settledRef, "")
	f("[]", "", "{}")
}

func TestCollectWaitsUntilPaymentsAreResolved(t *testing.T) {
	a := sound()
	asked := 0
	mux := http.NewServeMux()
	mux.HandleFunc("/api/v1/status", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		asked++
		fmt.Fprintf(w, `{"inDoubt":%d,"outbox":0}`, max(0, 3-asked))
	})
	text := func(lines ...string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, strings.Join(lines, "\n")) }
	}
	mux.HandleFunc("/api/v1/payments", text(a.payments...))
	mux.HandleFunc("/ledger/references", text(a.references...))
	mux.HandleFunc("/ledger", text(a.ledger))
	server := httptest.NewServer(mux)
	defer server.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	bank, err := NewBank(&demo.Demo{Operator: demo.Operator{URL: server.URL, TokenFile: token}, Core: demo.Core{Admin: server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := bank.Await(ctx, true); err != nil || asked != 4 { // the fourth follows the list of payments
		t.Fatalf("%v after %d questions", err, asked)
	}
	r, err := bank.Collect(ctx, a.told, true)
	if err != nil || !r.OK() || r.Settled != 1 {
		t.Fatalf("%v %s", err, r)
	}
	asked = -1 << 30
	ended, end := context.WithCancel(t.Context())
	end()
	if err := bank.Await(ended, true); !errors.Is(err, ErrUnresolved) {
		t.Errorf("%v", err)
	}
}

// backlog is an operator port whose payments in doubt and webhooks depend on the seconds since its start.
type backlog struct {
	began time.Time
	at    func(seconds int) (inDoubt, outbox int)
}

func (b backlog) RoundTrip(r *http.Request) (*http.Response, error) {
	inDoubt, outbox := b.at(int(time.Since(b.began).Seconds()))
	w := httptest.NewRecorder()
	if r.URL.Path == "/api/v1/status" {
		fmt.Fprintf(w, `{"inDoubt":%d,"outbox":%d}`, inDoubt, outbox)
	} else {
		fmt.Fprint(w, strings.Repeat(`{"state":"in-doubt"}`+"\n", inDoubt))
	}
	return w.Result(), nil
}

// lastPayment is an operator port with one payment, which ends after some requests. Its webhook takes a second.
type lastPayment struct {
	state    string
	requests int // until the end
	ended    time.Time
}

func (p *lastPayment) delivered() bool {
	return !p.ended.IsZero() && time.Since(p.ended) >= time.Second
}

func (p *lastPayment) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.requests == 0 {
		p.state, p.ended = "settled", time.Now()
	}
	p.requests--
	w := httptest.NewRecorder()
	switch {
	case r.URL.Path == "/api/v1/payments" && p.state == "accepted":
		fmt.Fprint(w, `{"state":"received","transactionStatus":"ACCP"}`)
	case r.URL.Path == "/api/v1/payments":
		fmt.Fprintf(w, `{"state":%q}`, p.state)
	case p.state == "accepted" || p.state == "authorised" || p.delivered():
		fmt.Fprint(w, `{}`)
	case p.state == "settled":
		fmt.Fprint(w, `{"outbox":1}`)
	default:
		fmt.Fprint(w, `{"inDoubt":1}`)
	}
	return w.Result(), nil
}

func TestAwaitWaitsForTheWebhookOfAPaymentThatEndsMeanwhile(t *testing.T) {
	f := func(state string, requests int, webhooks bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			p := &lastPayment{state: state, requests: requests}
			bank := &Bank{operator: "http://bank.test", client: &http.Client{Transport: p}}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := bank.Await(ctx, webhooks); err != nil || p.ended.IsZero() || p.delivered() != webhooks {
				t.Errorf("%s for %d requests, webhooks %t: now %s, delivered %t, %v", state, requests, webhooks, p.state, p.delivered(), err)
			}
		})
	}
	for _, state := range []string{"accepted", "authorised", "in-doubt", "reversing"} {
		for requests := range 6 {
			f(state, requests, true)
			f(state, requests, false)
		}
	}
}

func TestDrainWaitsWhileTheBankMakesProgress(t *testing.T) {
	f := func(want error, at func(seconds int) (inDoubt, outbox int)) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			bank := &Bank{operator: "http://bank.test", client: &http.Client{Transport: backlog{time.Now(), at}}}
			if err := bank.Drain(t.Context(), true, 3*time.Second); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		})
	}
	f(nil, func(s int) (int, int) { return max(20-s, 0), 0 })
	f(nil, func(s int) (int, int) { return max(20-s, 0), max(min(2*s, 60-s), 0) }) // the outbox grows at first
	f(ErrUnresolved, func(s int) (int, int) { return max(20-s, 1), 0 })
	f(ErrUnresolved, func(s int) (int, int) { return 0, max(20-s, 1) })
}

func FuzzCheck(f *testing.F) {
	a := sound()
	f.Add(strings.Join(a.payments, "\n"), strings.Join(a.references, "\n"), a.ledger)
	f.Add("{}", "{}", "{}")
	f.Add("", "", `{"currencies":{"CNY":null}}`)
	f.Fuzz(func(t *testing.T, payments, references, ledger string) {
		r, err := Check(Input{Payments: strings.NewReader(payments), References: strings.NewReader(references), Ledger: strings.NewReader(ledger), Told: a.told})
		if err == nil && len(r.Findings) > findingsKept {
			t.Error("the report is not limited")
		}
	})
}

func BenchmarkCheck(b *testing.B) {
	var payments, references strings.Builder
	var told []Told
	const n = 10_000
	for i := range n {
		id, rrn := fmt.Sprintf("p%06d", i), fmt.Sprintf("%012d", i)
		fmt.Fprintln(&payments, strings.NewReplacer(`"s"`, `"`+id+`"`, "000000000001", rrn).Replace(settledLine))
		fmt.Fprintln(&references, strings.NewReplacer(`"s"`, `"`+id+`"`, "000000000001", rrn).Replace(settledRef))
		told = append(told, Told{id, ByAPI, "ACSC", 3})
	}
	b.ReportAllocs()
	for b.Loop() {
		r, err := Check(Input{Payments: strings.NewReader(payments.String()), References: strings.NewReader(references.String()), Ledger: strings.NewReader(ledger(n, n, n*100, 0)), Told: told})
		if err != nil || !r.OK() {
			b.Fatal(err, r)
		}
	}
}
