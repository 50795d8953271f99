package partner

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttputil"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/frontend/internal/statement/statementtest"
	"netbank/frontend/report/reporttest"
)

// fakeBank is a node without Raft: a real journal behind a lock. If before is set, it handles each submitted command and
// decides whether to apply it.
type fakeBank struct {
	mu         sync.RWMutex
	machine    *journal.Machine
	store      *journal.MemoryStore
	before     func(cmd *journal.Command, apply func() (journal.Result, error)) (journal.Result, error)
	refusals   [gate.Classes]cluster.Refusal
	lineClosed bool
	load       capacity.Load
	plans      []journal.Activation
	reportAge  time.Duration
	trips      bool                                  // lookups of payments panic
	blind      error                                 // error of all lookups of payments
	shown      map[journal.PaymentID]journal.Payment // what lookups show until the next CatchUp, instead of the journal's
	commands   int
	ahead      time.Duration   // how far the journal's clock is put forward
	excused    time.Duration   // how far the time of day is from the journal's
	frozen     journal.Millis  // if it is set, the journal's time
	core       command.Outcome // what the core says to an express payment; 0 means that it does not answer
	// express, if it is set, handles each debit and refund, and decides whether to make it.
	express func(make func() (cluster.ExpressResult, error)) (cluster.ExpressResult, error)
}

func newBank(t testing.TB) *fakeBank {
	t.Helper()
	return newBankAt(t, 0)
}

func newBankAt(t testing.TB, frozen journal.Millis) *fakeBank {
	t.Helper()
	b := &fakeBank{store: journal.NewMemoryStore(), frozen: frozen, core: command.Outcome_OUTCOME_APPROVED}
	b.machine = journal.New(b.store, journal.DefaultLimits())
	b.put(t, 1, fingerprintOf("shop"), 0)
	b.put(t, 2, fingerprintOf("other"), 0)
	return b
}

func fingerprintOf(name string) [32]byte {
	var f [32]byte
	copy(f[:], name)
	return f
}

func (b *fakeBank) put(t testing.TB, id uint32, fingerprint [32]byte, openMax uint32) {
	t.Helper()
	b.putRates(t, id, fingerprint, openMax, 1e6)
}

// setRates gives the shop quotas that a benchmark does not use up.
func setRates(t testing.TB, b *fakeBank, perSecond uint32) {
	t.Helper()
	b.putRates(t, 1, fingerprintOf("shop"), 0, perSecond)
}

func (b *fakeBank) putRates(t testing.TB, id uint32, fingerprint [32]byte, openMax, perSecond uint32) {
	t.Helper()
	res, err := b.apply(&journal.Command{Id: newID(), Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
		Id: id, Name: "Shop", Fingerprints: [][]byte{fingerprint[:]}, RedirectUris: []string{"https://shop.example/back"},
		NotificationUris: []string{"https://shop.example/hook"}, OpenPaymentsMax: openMax, CreatesPerSecond: perSecond, PollsPerSecond: perSecond,
		DebitMax: map[uint32][]*command.Money{1: {{Minor: 100_000, Currency: "CNY"}}}[id], // only the shop has mandates
	}}})
	if err != nil || res.Verdict != journal.Done {
		t.Fatalf("PutPartner: %v %v", res.Verdict, err)
	}
}

func newID() []byte {
	id := make([]byte, 16)
	rand.Read(id)
	return id
}

func (b *fakeBank) apply(cmd *journal.Command) (journal.Result, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.commands++
	batch := &journal.Batch{Version: journal.VersionNewest, Term: 1, StampMs: int64(b.Now()), ClockOffsetMs: b.excused.Milliseconds()}
	batch.Commands = []*journal.Command{cmd}
	results, _, err := b.machine.Apply(1, batch, nil, nil)
	if err != nil {
		return journal.Result{}, err
	}
	return results[0], nil
}

func (b *fakeBank) Submit(cmd *journal.Command, _ time.Time) (journal.Result, error) {
	b.mu.RLock()
	before := b.before
	b.mu.RUnlock()
	if before != nil {
		return before(cmd, func() (journal.Result, error) { return b.apply(cmd) })
	}
	return b.apply(cmd)
}

// intercept lets f handle the submitted commands; nil ends that.
func (b *fakeBank) intercept(f func(cmd *journal.Command, apply func() (journal.Result, error)) (journal.Result, error)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.before = f
}

func (b *fakeBank) Payment(id journal.PaymentID) (journal.Payment, bool, error) {
	if b.trips {
		panic("account 12345 is broken")
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	found, ok := b.look(id)
	return found, ok && b.blind != cluster.ErrUnavailable, b.blind
}

// look returns a payment as this node's copy of the journal has it.
func (b *fakeBank) look(id journal.PaymentID) (journal.Payment, bool) {
	if old, ok := b.shown[id]; ok {
		return old, true
	}
	return b.machine.Payment(id)
}

// fallBehind has lookups show this payment as it is now, until the node has caught up.
func (b *fakeBank) fallBehind(id journal.PaymentID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old, _ := b.machine.Payment(id)
	b.shown = map[journal.PaymentID]journal.Payment{id: old}
}

func (b *fakeBank) CatchUp(time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.shown = nil
	return true
}

func (b *fakeBank) Standing(id journal.PaymentID) (journal.Standing, bool, error) {
	if b.trips {
		panic("account 12345 is broken")
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	found, ok := b.look(id)
	return found.Standing(), ok && b.blind != cluster.ErrUnavailable, b.blind
}

func (b *fakeBank) PartnerByFingerprint(f [32]byte) (journal.Partner, bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.machine.PartnerByFingerprint(f)
}

func (b *fakeBank) Now() journal.Millis {
	return cmp.Or(b.frozen, journal.MillisOf(time.Now().Add(b.ahead)))
}

func (b *fakeBank) TimeOf(at journal.Millis) time.Time { return at.Time().Add(b.excused) }

func (b *fakeBank) Line() cluster.Line { return cluster.Line{Closed: b.lineClosed} }

func (b *fakeBank) Refused(c gate.Class) (cluster.Refusal, bool) {
	return b.refusals[c], b.refusals[c].Reason != gate.Admitted
}

// open returns how many payments the journal has.
func (b *fakeBank) open() (n int) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	b.machine.Payments(func(journal.Payment) bool { n++; return true })
	return n
}

type links struct{}

func (links) LinkMAC(journal.PaymentID) string { return "AbCdEfGh1234" }

type keys struct{}

func (keys) PartnerPublicKeys(journal.PartnerID) []string {
	return []string{"whpk_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="}
}

// fixture is an API that listens in memory. The header X-Test-Partner takes the place of a client certificate.
type fixture struct {
	t      testing.TB
	api    *API
	bank   *fakeBank
	client *http.Client
	dial   func() (net.Conn, error)
	logs   *syncBuffer
	gather *prometheus.Registry
}

type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}
func (b *syncBuffer) String() string { b.mu.Lock(); defer b.mu.Unlock(); return b.b.String() }

func newFixture(t testing.TB, b *fakeBank, change func(*Config), limits edge.Limits) *fixture {
	t.Helper()
	h := &fixture{t: t, bank: b, logs: &syncBuffer{}, gather: prometheus.NewRegistry()}
	cfg := Config{
		Bank: b, Finder: b, Links: links{}, PartnerKeys: keys{}, Logger: slog.New(slog.NewJSONHandler(h.logs, nil)), Registerer: h.gather,
		PublicURL: "https://pay.bank.example/", Mandates: b, Campaigns: b, Reports: new(reporttest.Bank).Source(), Location: bankZone,
		Statements: statementtest.New(t),
	}
	if change != nil {
		change(&cfg)
	}
	api, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	api.fingerprint = func(ctx *fasthttp.RequestCtx) (*caller, error) {
		name := string(ctx.Request.Header.Peek("X-Test-Partner"))
		if name == "" {
			return nil, errNoCertificate
		}
		return &caller{fingerprint: fingerprintOf(name)}, nil
	}
	h.api = api
	ln := fasthttputil.NewInmemoryListener()
	server := api.Server(limits)
	served := make(chan error, 1)
	go func() { served <- server.Serve(ln) }()
	h.dial = ln.Dial
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		conn, err := ln.Dial()
		return lingeringConn{conn}, err
	}}
	h.client = &http.Client{Transport: transport}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		ln.Close()
		<-served
		api.Close()
	})
	return h
}

// lingeringConn drops what is written after the server has closed. A server answers a request that is too large before
// its end, and net/http would report the failed write in place of that answer.
type lingeringConn struct{ net.Conn }

func (c lingeringConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if errors.Is(err, fasthttputil.ErrConnectionClosed) {
		return len(p), nil
	}
	return n, err
}

// reply is an answer whose body has been read.
type reply struct {
	*http.Response
	body []byte
}

func (r reply) json(t testing.TB) map[string]any {
	t.Helper()
	var v map[string]any
	if err := json.Unmarshal(r.body, &v); err != nil {
		t.Fatalf("body %q: %v", r.body, err)
	}
	return v
}

const orderJSON = `{"endToEndIdentification":"order-1","instructedAmount":{"currency":"CNY","amount":"128.00"},` +
	`"creditorAccount":{"iban":"DE89370400440532013000"},"creditorName":"Shop 店","remittanceInformationUnstructured":"shoes"}`

// request returns a request of the partner "shop". Pairs of header arguments override its headers; an empty value
// removes one.
func request(t testing.TB, method, path, body string, header ...string) *http.Request {
	t.Helper()
	r, err := http.NewRequest(method, "http://bank.example"+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("X-Test-Partner", "shop")
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Idempotency-Key", "key-1")
		r.Header.Set("TPP-Redirect-URI", "https://shop.example/back?state=s%201")
	}
	for i := 0; i < len(header); i += 2 {
		if header[i+1] == "" {
			r.Header.Del(header[i])
		} else {
			r.Header.Set(header[i], header[i+1])
		}
	}
	return r
}

func (h *fixture) do(r *http.Request) reply {
	h.t.Helper()
	answer, err := h.client.Do(r)
	if err != nil {
		h.t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		h.t.Fatal(err)
	}
	for name, want := range headers {
		if name == "Cache-Control" && strings.HasPrefix(r.URL.Path, "/discovery/") && answer.StatusCode == http.StatusOK {
			want = discoveryAge // may be cached, because it is the same for everybody
		}
		if got := answer.Header.Get(name); got != want {
			h.t.Errorf("%s %s (%d): %s is %q, want %q", r.Method, r.URL.Path, answer.StatusCode, name, got, want)
		}
	}
	return reply{answer, body}
}

// headers must be in every answer, errors included. An empty value means that the header must not be there.
var headers = map[string]string{
	"Cache-Control":             "no-store",
	"Content-Security-Policy":   "default-src 'none'; frame-ancestors 'none'",
	"Strict-Transport-Security": "max-age=31536000",
	"X-Content-Type-Options":    "nosniff",
	"X-Frame-Options":           "DENY",
	"Referrer-Policy":           "no-referrer",
	"Server":                    "", "X-Powered-By": "", "Access-Control-Allow-Origin": "", "Set-Cookie": "",
}

func (h *fixture) call(method, path, body string, header ...string) reply {
	h.t.Helper()
	return h.do(request(h.t, method, path, body, header...))
}

// create creates a payment and returns its id.
func (h *fixture) create(key string) string {
	h.t.Helper()
	r := h.call("POST", pathPayments, orderJSON, "Idempotency-Key", key)
	if r.StatusCode != 201 {
		h.t.Fatalf("create: %d %s", r.StatusCode, r.body)
	}
	id, _ := r.json(h.t)["paymentId"].(string)
	return id
}
