package risk

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/egress"
	"netbank/internal/dialer"
)

// Limits of the check.
const (
	// TimeoutMin and TimeoutMax bound Config.Timeout. The check is part of a customer's or a partner's wait.
	TimeoutMin = 10 * time.Millisecond
	TimeoutMax = 2 * time.Second // the longest time limit

	connectionsMax  = 256      // connections to the engine; a check that waits for one uses up its time
	answerBytesMax  = 1 << 20  // size of an answer's body
	answerHeaderMax = 16 << 10 // size of an answer's header
)

// Question is what is known of something that is about to happen. What does not apply to its Kind is zero.
type Question struct {
	Kind         journal.Checked
	ID           journal.PaymentID // as in journal.Denial
	Customer     journal.CustomerID
	Tier         uint32
	Partner      journal.PartnerID
	PayeeName    string
	PayeeAccount string
	Amount       journal.Money
	Mandate      journal.MandateID
	MandateAge   time.Duration  // since the consent
	Factor       command.Factor // that was found right
	KnownDevice  bool
	Address      netip.Addr // of the customer's browser, if it is known
}

// Outcome is what the caller must do.
type Outcome uint8

// The outcomes.
const (
	Pass     Outcome = iota
	Deny             // for good
	StepUp           // ask for a passkey or a code by message
	TryAgain         // the engine is silent, and this may not pass without it
)

// Config configures an Engine.
type Config struct {
	URL     string // of the decision: https, or http on loopback
	Token   string // sent as a bearer token unless it is empty
	Timeout time.Duration
	// SilentMax is, by currency and in minor units, the largest payment or debit that passes while the engine is silent.
	SilentMax  map[string]int64
	Registerer prometheus.Registerer
	Logger     *slog.Logger
	Transport  http.RoundTripper // nil means TLS 1.2 or newer, and http to loopback only
	// OnCheck, unless it is nil, is told of each check. One has failed if it got no decision, for whatever reason.
	OnCheck func(id journal.PaymentID, customer journal.CustomerID, failed bool)
	// OnCall, unless it is nil, is told of each call that got a decision, or has failed as one with any other question would have.
	OnCall func(failed bool)
	// CurrentToken, unless it is nil, is asked for each request, in place of Token.
	CurrentToken func() string
}

// Engine is the client of a risk engine. It is safe for concurrent use.
type Engine struct {
	config  Config
	breaker breaker
	refused atomic.Bool
	checks  *prometheus.CounterVec
	took    prometheus.Histogram

	failedFor atomic.Uint64 // the customer whose call was the last to fail
}

// CheckURL refuses the address of an engine if it is malformed, or if questions would travel to it unencrypted.
func CheckURL(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.User != nil || u.Fragment != "" || u.Scheme != "https" && u.Scheme != "http" {
		return errors.New("the address is not https://HOST[:PORT]/PATH; write for example http://127.0.0.1:8181/v1/data/netbank/risk, without a password")
	}
	if ip, _ := netip.ParseAddr(u.Hostname()); u.Scheme == "http" && u.Hostname() != "localhost" && !ip.IsLoopback() {
		return fmt.Errorf("%.200s is plain HTTP off loopback, where anybody on the way could read and answer the questions; use https", address)
	}
	return nil
}

// New returns an Engine and registers its metrics.
func New(c Config) (*Engine, error) {
	if err := CheckURL(c.URL); err != nil {
		return nil, fmt.Errorf("risk: %w", err)
	}
	if c.Transport == nil {
		c.Transport = egress.NewTransport(&http.Transport{
			TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, TLSHandshakeTimeout: TimeoutMax, MaxResponseHeaderBytes: answerHeaderMax,
			MaxConnsPerHost: connectionsMax, MaxIdleConnsPerHost: connectionsMax, IdleConnTimeout: time.Minute, DisableCompression: true,
		}, nil, nil)
	}
	if c.CurrentToken == nil {
		c.CurrentToken = func() string { return c.Token }
	}
	if c.OnCall == nil {
		c.OnCall = func(bool) {}
	}
	e := &Engine{
		config: c,
		checks: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "netbank_risk_checks_total", Help: "Risk checks by kind and result: allow, deny, step-up, silent-passed or silent-refused.",
		}, []string{"kind", "result"}),
		took: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "netbank_risk_seconds", Help: "How long checks have waited for the risk engine.", Buckets: []float64{0.002, 0.01, 0.03, 0.1, 0.3, 1},
		}),
	}
	silent := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_risk_engine_silent", Help: "1 from several checks in a row without a decision until the risk engine gives one.",
	}, func() float64 {
		if e.Silent() {
			return 1
		}
		return 0
	})
	if err := errors.Join(c.Registerer.Register(e.checks), c.Registerer.Register(e.took), c.Registerer.Register(silent)); err != nil {
		return nil, fmt.Errorf("risk: %w", err)
	}
	return e, nil
}

// Silent reports whether the last checks have all ended without a decision.
func (e *Engine) Silent() bool { return e.breaker.silent() }

// Refused reports whether the engine has refused the token at the last check.
func (e *Engine) Refused() bool { return e.refused.Load() }

// Connect finds out whether the engine can be reached. It sends no request.
func (e *Engine) Connect(ctx context.Context) error {
	to, _ := url.Parse(e.config.URL) // New has checked it
	return egress.Connect(ctx, e.config.Transport, to)
}

// Check asks the engine, and returns within the time limit. The rule comes with Deny, and fits into a journal.Denial.
func (e *Engine) Check(q *Question) (o Outcome, rule string) {
	result, rule := e.decide(q)
	if e.config.OnCheck != nil {
		e.config.OnCheck(q.ID, q.Customer, result == "")
	}
	switch pays := q.Kind == journal.CheckedPayment || q.Kind == journal.CheckedDebit; {
	case result == "deny":
		o = Deny
	case result == "step-up" && q.Kind == journal.CheckedDebit: // nobody is there to ask
		o, rule = Deny, strings.TrimSuffix("step-up: "+rule, ": ")
	case result == "step-up" && q.Factor != command.Factor_FACTOR_PASSKEY && q.Factor != command.Factor_FACTOR_MESSAGE:
		o = StepUp
	case result != "":
	case pays && q.Amount.Minor <= e.config.SilentMax[q.Amount.Currency]:
		result = "silent-passed"
	default:
		o, result = TryAgain, "silent-refused"
	}
	e.checks.WithLabelValues(q.Kind.String(), result).Inc()
	if o != Deny {
		return o, ""
	}
	return Deny, showable(rule)
}

// decide returns the engine's decision and its reason, or "" if it is silent.
func (e *Engine) decide(q *Question) (decision, reason string) {
	began := time.Now()
	if !e.breaker.admits(began) {
		return "", ""
	}
	body, err := e.post(q)
	if err == nil {
		decision, reason, err = readAnswer(body)
	}
	e.took.Observe(time.Since(began).Seconds())
	e.reportCall(q, err)
	if e.breaker.record(err, time.Now()) {
		e.config.Logger.Warn("risk: the engine has given no decision; this is logged once a minute at most", "kind", q.Kind.String(), "error", err)
	}
	return decision, reason
}

// reportCall calls OnCall. One customer's failures in a row count once, because the engine may hang on a question that is repeated.
func (e *Engine) reportCall(q *Question, err error) {
	switch customer := uint64(q.Customer); {
	case err == nil:
		e.config.OnCall(false)
	case errors.Is(err, errToken), errors.Is(err, errAway) && e.failedFor.Swap(customer) != customer:
		e.config.OnCall(true)
	}
}

// post returns the body of the engine's answer. No error quotes that, since it may repeat the question.
func (e *Engine) post(q *Question) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), e.config.Timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, e.config.URL, bytes.NewReader(q.encode()))
	if err != nil {
		return nil, err
	}
	// With the empty key, which is not sent, net/http repeats a request whose idle connection the engine had just closed.
	r.Header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {"netbank-risk/1"}, "Idempotency-Key": nil}
	if token := e.config.CurrentToken(); token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := e.config.Transport.RoundTrip(r) // follows no redirect, which would carry the token elsewhere
	e.refused.Store(err == nil && slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden}, answer.StatusCode))
	var body []byte
	if err == nil {
		defer answer.Body.Close()
		body, err = io.ReadAll(io.LimitReader(answer.Body, answerBytesMax))
	}
	switch {
	case err != nil && ctx.Err() != nil && !dialer.LookupFailed(err):
		return nil, fmt.Errorf("%w: no answer within %v", errAway, e.config.Timeout)
	case err != nil:
		return nil, fmt.Errorf("%w: %s", errAway, egress.Failure(err))
	case answer.StatusCode == http.StatusTooManyRequests, answer.StatusCode >= http.StatusBadGateway:
		return nil, fmt.Errorf("%w: status %d", errAway, answer.StatusCode)
	case answer.StatusCode == http.StatusUnauthorized:
		return nil, errToken
	case answer.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("status %d; see the engine's log, --risk-url and --risk-token-file", answer.StatusCode)
	}
	return body, nil
}

// encode returns the body of the request.
func (q *Question) encode() []byte {
	type payee struct {
		Name    string `json:"name"`
		Account string `json:"account"`
	}
	type amount struct {
		Minor    int64  `json:"minor"`
		Currency string `json:"currency"`
	}
	type mandate struct {
		ID         string `json:"id"`
		AgeSeconds int64  `json:"ageSeconds"`
	}
	type input struct {
		Kind        string             `json:"kind"`
		ID          string             `json:"id"`
		Customer    journal.CustomerID `json:"customer"`
		Tier        uint32             `json:"tier"`
		Partner     journal.PartnerID  `json:"partner,omitzero"`
		Payee       payee              `json:"payee,omitzero"`
		Amount      amount             `json:"amount,omitzero"`
		Mandate     mandate            `json:"mandate,omitzero"`
		Factor      string             `json:"factor"`
		KnownDevice bool               `json:"knownDevice"`
		Address     netip.Addr         `json:"address,omitzero"`
	}
	in := input{
		Kind: q.Kind.String(), ID: q.ID.String(), Customer: q.Customer, Tier: q.Tier, Partner: q.Partner, Payee: payee{q.PayeeName, q.PayeeAccount},
		Amount: amount(q.Amount), Factor: cmp.Or(journal.FactorName(q.Factor), journal.FactorMandate), KnownDevice: q.KnownDevice, Address: q.Address.Unmap(),
	}
	if q.Mandate != (journal.MandateID{}) {
		in.Mandate = mandate{q.Mandate.String(), int64(max(q.MandateAge, 0) / time.Second)}
	}
	body, _ := json.Marshal(map[string]input{"input": in}) // numbers and texts can always be encoded
	return body
}

var errToken = errors.New("status 401; see the engine's log and --risk-token-file")

var errUndecided = errors.New(`the answer has no result.decision "allow", "deny" or "step-up"; check the path in --risk-url, and the policy's default`)

// readAnswer returns a decision. A reason that is no text, such as a set of rules, is kept as JSON: the decision counts all the same.
func readAnswer(body []byte) (decision, reason string, _ error) {
	var answer struct {
		Result struct {
			Decision string          `json:"decision"`
			Reason   json.RawMessage `json:"reason"`
		} `json:"result"`
	}
	r := &answer.Result
	if json.Unmarshal(body, &answer) != nil || r.Decision != "allow" && r.Decision != "deny" && r.Decision != "step-up" {
		return "", "", errUndecided
	}
	if json.Unmarshal(r.Reason, &reason) != nil {
		reason = string(r.Reason)
	}
	return r.Decision, reason, nil
}

// showable cuts a rule to its greatest length, on one line and without invisible characters.
func showable(rule string) string {
	runes := []rune(strings.Join(strings.FieldsFunc(rule, func(r rune) bool { return !unicode.IsPrint(r) || r == ' ' }), " "))
	return string(runes[:min(len(runes), journal.RuleRunesMax)])
}
