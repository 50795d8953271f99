package risk

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

const timeout = 300 * time.Millisecond

// fake is an engine without a network. With the status 0, it hangs.
type fake struct {
	status int
	body   string
	asked  []string
}

func (f *fake) RoundTrip(r *http.Request) (*http.Response, error) {
	question, _ := io.ReadAll(r.Body)
	if f.asked = append(f.asked, string(question)); f.status == 0 {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return &http.Response{StatusCode: f.status, Body: io.NopCloser(strings.NewReader(f.body))}, nil
}

func newEngine(t testing.TB, c Config) *Engine {
	t.Helper()
	c.Timeout, c.SilentMax, c.Registerer = timeout, map[string]int64{"CNY": 200_00}, prometheus.NewRegistry()
	if c.URL == "" {
		c.URL = "http://127.0.0.1/v1/data/netbank/risk"
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	e, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func about(kind journal.Checked, factor command.Factor, minor int64) *Question {
	return &Question{Kind: kind, Factor: factor, Amount: journal.Money{Minor: minor, Currency: "CNY"}}
}

var (
	small = about(journal.CheckedPayment, command.Factor_FACTOR_TOTP, 200_00)
	large = about(journal.CheckedPayment, command.Factor_FACTOR_TOTP, 200_01)
	debit = about(journal.CheckedDebit, 0, 200_00)
)

func TestCheck_TurnsAnswersIntoOutcomes(t *testing.T) {
	f := func(status int, body string, q *Question, want Outcome, wantRule string) {
		t.Helper()
		if got, rule := newEngine(t, Config{Transport: &fake{status: status, body: body}}).Check(q); got != want || rule != wantRule {
			t.Errorf("%d %s: outcome %d and rule %q, want %d and %q", status, body, got, rule, want, wantRule)
		}
	}
	const stepUp = `{"result":{"decision":"step-up","reason":"new"}}`
	f(200, `{"decision_id":"7","result":{"decision":"allow","reason":"fine"}}`, large, Pass, "")
	f(200, `{"result":{"decision":"deny"}}`, small, Deny, "")
	f(200, `{"result":{"decision":"deny","reason":["a","b"]}}`, small, Deny, `["a","b"]`)
	f(200, `{"result":{"decision":"deny","reason":" a\r\n\u202e\u001b规则 "}}`, small, Deny, "a 规则")
	f(200, `{"result":{"decision":"deny","reason":"`+strings.Repeat("长", 9000)+`"}}`, small, Deny, strings.Repeat("长", journal.RuleRunesMax))
	f(200, stepUp, small, StepUp, "")
	f(200, stepUp, debit, Deny, "step-up: new")
	f(200, stepUp, about(journal.CheckedPasskey, command.Factor_FACTOR_TOTP, 0), StepUp, "")
	f(200, stepUp, about(journal.CheckedPayment, command.Factor_FACTOR_PASSKEY, 1), Pass, "")
	f(200, stepUp, about(journal.CheckedConsent, command.Factor_FACTOR_MESSAGE, 1), Pass, "")
	for body, status := range map[string]int{
		`{}`: 200, ``: 200, `<html>`: 200, `{"result":true}`: 200, `{"result":{"decision":"maybe"}}`: 200, `{"result":{"decision":"allow"}}`: 500, `moved`: 307,
	} {
		f(status, body, small, Pass, "")
		f(status, body, debit, Pass, "")
		f(status, body, large, TryAgain, "")
		f(status, body, &Question{Kind: journal.CheckedDebit, Amount: journal.Money{Minor: 1, Currency: "EUR"}}, TryAgain, "")
		f(status, body, about(journal.CheckedConsent, command.Factor_FACTOR_PASSKEY, 1), TryAgain, "")
		f(status, body, &Question{Kind: journal.CheckedPasskey}, TryAgain, "")
	}
}

func TestCheck_PostsTheDocumentedInput(t *testing.T) {
	var got, token string
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got, token = string(body), r.Header.Get("Authorization")
	}))
	defer server.Close()
	e, id := newEngine(t, Config{URL: server.URL, Token: "secret"}), journal.PaymentID{1}
	e.config.Timeout = time.Minute
	f := func(q *Question, want string) {
		t.Helper()
		if e.Check(q); got != `{"input":{`+strings.ReplaceAll(want, "ID", id.String())+`}}` || token != "Bearer secret" {
			t.Errorf("the engine got %s with %q", got, token)
		}
	}
	f(&Question{
		Kind: journal.CheckedDebit, ID: id, Customer: 17, Partner: 2, PayeeName: "店", PayeeAccount: "62", Amount: journal.Money{Minor: 5, Currency: "CNY"},
		Mandate: id, MandateAge: time.Hour,
	}, `"kind":"debit","id":"ID","customer":17,"tier":0,"partner":2,"payee":{"name":"店","account":"62"},"amount":{"minor":5,"currency":"CNY"},`+
		`"mandate":{"id":"ID","ageSeconds":3600},"factor":"mandate","knownDevice":false`)
	f(&Question{
		Kind: journal.CheckedPasskey, ID: id, Customer: 17, Tier: 1, Factor: command.Factor_FACTOR_MESSAGE, KnownDevice: true,
		Address: netip.MustParseAddr("::ffff:203.0.113.7"),
	}, `"kind":"passkey","id":"ID","customer":17,"tier":1,"factor":"message","knownDevice":true,"address":"203.0.113.7"`)
}

func TestEverythingIsBounded_AnEngineThatHangsCostsItsTimeLimitAndThenNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		engine := &fake{}
		e := newEngine(t, Config{Transport: engine, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		f := func(times int, want Outcome, takes time.Duration) {
			t.Helper()
			for range times {
				began := time.Now()
				if got, _ := e.Check(large); got != want || time.Since(began) != takes {
					t.Fatalf("outcome %d after %v, want %d after %v", got, time.Since(began), want, takes)
				}
			}
		}
		f(failuresMax, TryAgain, timeout)
		f(100, TryAgain, 0)
		time.Sleep(trialEvery)
		f(1, TryAgain, timeout)
		f(100, TryAgain, 0)
		if !e.Silent() || len(engine.asked) != failuresMax+1 || strings.Count(log.String(), "no answer within 300ms") != 1 {
			t.Errorf("silent: %v, after %d questions; the log:\n%s", e.Silent(), len(engine.asked), &log)
		}
		engine.status, engine.body = 200, `{"result":{"decision":"allow"}}`
		time.Sleep(trialEvery)
		if f(10, Pass, 0); e.Silent() {
			t.Error("the engine is back, and counts as silent")
		}
	})
}

func TestBreaker_QuestionsWithoutADecisionDoNotSwitchTheCheckOff(t *testing.T) {
	for _, status := range []int{200, 400, 500} {
		engine := &fake{status: status, body: "{}"}
		e := newEngine(t, Config{Transport: engine})
		for range 3 * failuresMax {
			e.Check(small)
		}
		silent := e.Silent()
		engine.status, engine.body = 200, `{"result":{"decision":"deny"}}`
		if got, _ := e.Check(small); got != Deny || !silent {
			t.Errorf("after status %d: outcome %d; it was shown as silent: %v", status, got, silent)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add(`{"result":{"decision":"deny","reason":{"a":"` + "\xff\x7f" + `"}}}`)
	f.Fuzz(func(t *testing.T, body string) {
		_, rule := newEngine(t, Config{Transport: &fake{status: 200, body: body}}).Check(debit)
		if !utf8.ValidString(rule) || utf8.RuneCountInString(rule) > journal.RuleRunesMax || strings.ContainsFunc(rule, unicode.IsControl) {
			t.Errorf("the journal would refuse the rule %q", rule)
		}
	})
}

func TestOnCall_IsNotToldOfFailuresThatMayBeTheQuestions(t *testing.T) {
	f := func(status int, body string, customers []journal.CustomerID, want ...bool) {
		t.Helper()
		var got []bool
		e := newEngine(t, Config{Transport: &fake{status: status, body: body}, OnCall: func(failed bool) { got = append(got, failed) }})
		for _, customer := range customers {
			e.Check(&Question{Kind: journal.CheckedDebit, Customer: customer})
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d %s for the customers %v: failed %v, want %v", status, body, customers, got, want)
		}
	}
	same, different := []journal.CustomerID{1, 1}, []journal.CustomerID{1, 2}
	f(200, `{"result":{"decision":"deny"}}`, different, false, false)
	f(200, `{}`, different)
	f(500, ``, different)
	f(503, ``, different, true, true)
	f(503, ``, same, true)
	f(401, ``, same, true, true)
}
