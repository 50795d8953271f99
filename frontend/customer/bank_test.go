package customer

import (
	"bytes"
	"context"
	"encoding/base32"
	"html"
	"log/slog"
	"net/url"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pquerna/otp/totp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/frontend/edge"
	"netbank/internal/banktest/nodetest"
	"netbank/session"
)

const (
	anna     = 7
	bert     = 8
	password = "correct horse battery"
	account  = "6222020000001234"
	second   = "6222020000005678"
	backURI  = "https://shop.example/back?state=s%201"
	nokURI   = "https://shop.example/sorry"
)

var seed = []byte("12345678901234567890") // the secret in the examples of RFC 6238

// known is a list of leaked passwords with one entry.
type known [1]string

func (k known) Listed(password string) (bool, error) { return password == k[0], nil }

// fixture is a bank with its pages.
type fixture struct {
	t           testing.TB
	bank        *faultyNode
	kek         *kek.Key
	phone       *fakeMessenger // set by addFactors
	notifier    *Notifier
	events      *eventLog
	pages       *Pages
	sessions    *session.Store
	handler     fasthttp.RequestHandler
	logs        *bytes.Buffer
	sessionLogs bytes.Buffer
	metrics     *prometheus.Registry

	passkeysBesideProvider bool // for serve
}

// refused returns how many refusals with this code the metric counts.
func (h *fixture) refused(code string) (n float64) {
	h.t.Helper()
	families, err := h.metrics.Gather()
	if err != nil {
		h.t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == refusedMetric.Name && m.Label[0].GetValue() == code {
				n += m.Counter.GetValue()
			}
		}
	}
	return n
}

func TestMain(m *testing.M) {
	_ = new(fasthttp.ResponseHeader).String() // starts fasthttp's clock, which never ends and so must not run in virtual time
	debug.SetGCPercent(400)                   // hundreds of nodes come and go on a small heap
	m.Run()
}

// scenario is the body of a test. v is a new browser.
type scenario func(t *testing.T, h *fixture, v *browser)

// withBank runs a test in virtual time, with a bank of its own.
func withBank(t *testing.T, test scenario, options ...func(*cluster.Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := newFixture(t, options...)
		test(t, h, h.browser())
	})
}

// newFixture opens a node with a partner and the customers anna and bert. It waits a minute for a silent core.
func newFixture(t testing.TB, options ...func(*cluster.Config)) *fixture {
	t.Helper()
	key, err := kek.New(slices.Repeat([]byte{9}, kek.Size))
	if err != nil {
		t.Fatal(err)
	}
	h := &fixture{t: t, kek: key}
	h.events = &eventLog{h: h}
	h.bank = &faultyNode{Node: nodetest.Open(t, slices.Insert(options, 0, func(c *cluster.Config) {
		c.CacheEntries, c.CoreLimit = 100, time.Minute
		c.Replica.Events = h.events
	})...)}
	h.putKey(1)
	h.bank.Must(&journal.Command{Body: &command.Command_KeepKey{KeepKey: &command.KeepKey{}}})
	h.putPartner("Shop")
	h.put(anna, "anna", account, second)
	h.put(bert, "bert", "6222020000009999")
	return h.serve("https://pay.bank.example")
}

func (h *fixture) putKey(id byte) {
	sealed := h.kek.Seal(session.RootKeyPurpose, slices.Repeat([]byte{id}, session.RootKeySize))
	h.bank.Must(&journal.Command{Body: &command.Command_PutKey{PutKey: &command.PutKey{Id: uint32(id), Sealed: sealed}}})
}

func (h *fixture) putPartner(name string, debitMax ...*command.Money) {
	h.bank.Must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
		Id: 1, Name: name, Fingerprints: [][]byte{make([]byte, 32)}, RedirectUris: []string{"https://shop.example/"}, DebitMax: debitMax,
	}}})
}

func (h *fixture) put(id journal.CustomerID, username string, accounts ...string) {
	h.t.Helper()
	c := &command.PutCustomer{
		Id: uint64(id), Username: username, Name: strings.ToUpper(username), ReservedMessage: "blue heron", Tier: 2, Locale: "en",
		PasswordSealed: h.sealed(id, password), TotpSealed: h.kek.Seal(session.TOTPPurpose(id), seed),
	}
	for _, number := range accounts {
		c.Accounts = append(c.Accounts, &command.Account{Number: number, Currency: "CNY", Label: "Everyday"})
	}
	h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: c}})
}

// sealed returns a customer's password as the journal keeps it.
func (h *fixture) sealed(id journal.CustomerID, password string) []byte {
	phc, err := session.HashPassword(password, session.Cheap)
	if err != nil {
		h.t.Fatal(err)
	}
	return h.kek.Seal(session.PasswordPurpose(id), []byte(phc))
}

// another returns pages and sessions with a memory of their own, like those of another node, over the same journal.
func (h *fixture) another() *fixture {
	return (&fixture{t: h.t, bank: h.bank, kek: h.kek}).serve(h.pages.PublicURL)
}

// serve gives the fixture new sessions and pages at a public address.
func (h *fixture) serve(public string) *fixture {
	t := h.t
	h.logs, h.metrics = &bytes.Buffer{}, prometheus.NewRegistry()
	var err error
	h.sessions, err = session.New(session.Config{
		Logger: slog.New(slog.NewJSONHandler(&h.sessionLogs, nil)),

		Directory: h.bank, Opener: h.kek, Sealer: h.kek, Breached: []session.Breached{known{"trustno1"}},
		Listed: []session.Breached{known{"trustno1"}}, Bank: "Example Bank", Params: session.Cheap, AllowCheapHash: true, Registerer: h.metrics,
		Limits: session.Limits{HashWorkers: 2, HashQueue: 8, CacheEntries: 100}, PasskeysBesideProvider: h.passkeysBesideProvider,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.sessions.Close)
	h.pages, err = New(Config{
		Bank: h.bank, Sessions: h.sessions, BankName: "Example Bank", PublicURL: public, Registerer: h.metrics,
		Logger: slog.New(slog.NewJSONHandler(h.logs, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	h.notifier, err = NewNotifier(NotifierConfig{Bank: h.bank, Sessions: h.sessions, BankName: "Example Bank"})
	if err != nil {
		t.Fatal(err)
	}
	// Tests open more pages in a moment than people do. Few tests are about these limits.
	h.pages.links, h.pages.customers, h.pages.news = edge.NewRates(1, 1e9, 1), edge.NewRates(1, 1e9, 1), edge.NewRates(1, 1e9, 1)
	if h.handler, err = h.pages.Handler(); err != nil {
		t.Fatal(err)
	}
	return h
}

// pay creates a payment of CNY 128.00 and returns its id and link.
func (h *fixture) pay(change ...func(*command.CreatePayment)) (journal.PaymentID, string) {
	h.t.Helper()
	id := h.bank.NewPaymentID()
	c := &command.CreatePayment{
		PaymentId: id[:], Partner: 1, IdempotencyKey: id[:], RequestHash: id[:], AmountMinor: 12800, Currency: "CNY", CreditorAccount: "DE89370400440532013000",
		CreditorName: "Shop 店", EndToEndId: "order-1", Remittance: "reading lamp", RedirectUri: backURI, NokRedirectUri: nokURI,
		ExpiresMs: int64(h.bank.Now()) + (15 * time.Minute).Milliseconds(),
	}
	for _, f := range change {
		f(c)
	}
	h.bank.Must(&journal.Command{Body: &command.Command_CreatePayment{CreatePayment: c}})
	return id, "/pay/" + id.String() + "?s=" + h.sessions.LinkMAC(id)
}

func (h *fixture) state(id journal.PaymentID) journal.State {
	p, _, _ := h.bank.Payment(id)
	return p.State
}

// wantState fails the test unless the payment is in this state.
func (h *fixture) wantState(id journal.PaymentID, want journal.State) {
	h.t.Helper()
	if got := h.state(id); got != want {
		h.t.Fatalf("the payment is %v, want %v", got, want)
	}
}

// debits sets how the core answers debits.
func (h *fixture) debits(reply nodetest.Reply) { h.bank.Core.Set(nodetest.Script{Debit: reply}) }

// doubts is the reply of a core that does not know whether it has moved the money.
var doubts = nodetest.Answer(cluster.Answer{Word: cluster.InDoubt, Elapsed: time.Millisecond})

// holdDebit makes the core keep a debit until the test calls answer, which returns when the outcome is committed.
func (h *fixture) holdDebit() (answer func(nodetest.Reply)) {
	replies := make(chan nodetest.Reply, 1)
	h.debits(func(ctx context.Context, d cluster.Debit) cluster.Answer {
		select {
		case reply := <-replies:
			return reply(ctx, d)
		case <-ctx.Done():
			return nodetest.Silent(ctx, d)
		}
	})
	return func(reply nodetest.Reply) {
		replies <- reply
		synctest.Wait()
	}
}

// code returns the one-time code that the customer's authenticator shows now, or the given number of steps later.
func (h *fixture) code(steps int) string {
	h.t.Helper()
	at := h.bank.RealTime().Add(time.Duration(steps) * session.CodeStep)
	code, err := totp.GenerateCode(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(seed), at)
	if err != nil {
		h.t.Fatal(err)
	}
	return code
}

func (h *fixture) wrongCode() string { return h.wrongCodes(1)[0] }

// browser is a browser: it keeps cookies, sends forms with the headers of a browser, and follows redirects when told
// to.
type browser struct {
	h       *fixture
	cookies map[string]string
	header  map[string]string
}

func (h *fixture) browser() *browser {
	return &browser{h: h, cookies: map[string]string{}, header: map[string]string{}}
}

// page is an answer.
type page struct {
	status   int
	address  string // the address that was requested
	location string
	body     string
	header   *fasthttp.ResponseHeader
}

func pageOf(ctx *fasthttp.RequestCtx, address string) page {
	r := &ctx.Response
	return page{status: r.StatusCode(), address: address, location: string(r.Header.Peek("Location")), body: string(r.Body()), header: &r.Header}
}

// request returns a request that can be served repeatedly.
func (v *browser) request(method, address, form string) *fasthttp.RequestCtx {
	ctx := new(fasthttp.RequestCtx)
	ctx.Init(&fasthttp.Request{}, nil, nil)
	r := &ctx.Request
	r.Header.SetMethod(method)
	r.SetRequestURI(address)
	r.Header.SetHost("pay.bank.example")
	for name, value := range v.cookies {
		r.Header.SetCookie(name, value)
	}
	if method == "POST" {
		r.Header.Set("Sec-Fetch-Site", "same-origin")
		r.Header.SetContentType("application/x-www-form-urlencoded")
		r.SetBodyString(form)
	}
	for name, value := range v.header {
		if r.Header.Set(name, value); value == "" {
			r.Header.Del(name)
		}
	}
	return ctx
}

// fail returns the page for a request that no handler could answer.
func (v *browser) fail(method, address string, status int) page {
	ctx := v.request(method, address, "")
	v.h.pages.Fail(ctx, status)
	p := pageOf(ctx, address)
	if strings.HasPrefix(string(p.header.ContentType()), "text/html") {
		v.checkName(p)
	}
	return p
}

func (v *browser) send(method, address string, form url.Values) page {
	v.h.t.Helper()
	ctx := v.request(method, address, form.Encode())
	v.h.handler(ctx)
	p := pageOf(ctx, address)
	for key, value := range ctx.Response.Header.Cookies() {
		k := fasthttp.AcquireCookie()
		if err := k.ParseBytes(value); err != nil {
			v.h.t.Fatal(err)
		}
		if k.MaxAge() < 0 || len(k.Value()) == 0 {
			delete(v.cookies, string(key))
		} else {
			v.cookies[string(key)] = string(k.Value())
		}
		fasthttp.ReleaseCookie(k)
	}
	v.check(p)
	return p
}

// scriptTag matches the only script that a page may contain.
var scriptTag = regexp.MustCompile(`<script nonce="([A-Za-z0-9_-]{22})" src="/static/passkey\.[0-9a-f]+\.js"></script>`)

var (
	csrfField = regexp.MustCompile(`name="csrf" value="([^"]+)"`)
	rawKey    = regexp.MustCompile(`>\s*[a-z]+(-[a-z]+)+\s*<`)
	tags      = regexp.MustCompile(`(?s)<[^>]*>`)
)

// headers are those of the OWASP Secure Headers Project, which every answer must have. Clear-Site-Data is missing
// because pages are not stored and the cookie of a known device must outlive a session.
var headers = map[string]string{
	"Content-Security-Policy":           "default-src 'none'; style-src 'self'; img-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'",
	"Strict-Transport-Security":         "max-age=31536000; includeSubDomains",
	"X-Content-Type-Options":            "nosniff",
	"X-Frame-Options":                   "DENY",
	"Referrer-Policy":                   "same-origin",
	"Cross-Origin-Opener-Policy":        "same-origin",
	"Cross-Origin-Resource-Policy":      "same-origin",
	"Permissions-Policy":                "camera=(), display-capture=(), geolocation=(), hid=(), microphone=(), midi=(), payment=(), serial=(), usb=()",
	"X-Permitted-Cross-Domain-Policies": "none",
	"X-DNS-Prefetch-Control":            "off",
	"Cache-Control":                     "no-store",
	// These would tell an attacker what runs here, or weaken the headers above.
	"Server": "", "X-Powered-By": "", "Access-Control-Allow-Origin": "", "X-XSS-Protection": "", "Date": "",
}

// wayOn finds a link or a form in the main part of a page. Links to other languages and the form to sign out do not
// count.
var wayOn = regexp.MustCompile(`(?s)<main.*(<a href="[^"#]|<a class="[a-z]+" href="[^"#]|<form ).*</main>`)

// check checks what every answer must fulfil.
func (v *browser) check(p page) {
	t := v.h.t
	t.Helper()
	polls := strings.Contains(p.body, `class="hint pause"`)
	takenOver := strings.Contains(p.body, `data-poll="`+html.EscapeString(string(p.header.Peek("Refresh")))+`"`) && scriptTag.MatchString(p.body)
	if polls != takenOver {
		t.Errorf("%s: the page polls: %v, but the script takes over its Refresh: %v", p.address, polls, takenOver)
	}
	for name, want := range headers {
		got := string(p.header.Peek(name))
		if _, present := v.h.pages.site.Asset([]byte(p.address)); name == "Cache-Control" && present {
			want = "public, max-age=31536000, immutable"
		}
		if name == "Strict-Transport-Security" && !v.h.pages.secure {
			want = ""
		}
		if m := scriptTag.FindStringSubmatch(p.body); m != nil && name == "Content-Security-Policy" {
			want += "; script-src 'nonce-" + m[1] + "'; require-trusted-types-for 'script'; trusted-types 'none'"
			if strings.Contains(p.body, `class="scan"`) || polls {
				want += "; connect-src 'self'"
			}
		}
		if got != want {
			t.Errorf("%s: %s is %q, want %q", p.address, name, got, want)
		}
	}
	for _, number := range []string{account, second, "6222020000009999"} {
		if strings.Contains(p.body+p.location+p.header.String(), number) {
			t.Errorf("%s holds an account number in full", p.address)
		}
	}
	if p.status == fasthttp.StatusSeeOther || strings.HasPrefix(p.address, "/static/") || strings.Contains(p.address, "/qr?") {
		if p.name() != "" {
			t.Errorf("%s is no page, but is named %q", p.address, p.name())
		}
		return
	}
	v.checkName(p)
	if strings.HasPrefix(p.body, "{") {
		return
	}
	if m := rawKey.FindString(p.body); m != "" {
		t.Errorf("%s shows the key of a sentence: %s", p.address, m)
	}
	if !strings.Contains(tags.ReplaceAllString(p.body, ""), "-") || !strings.Contains(p.body, `class="ref"`) {
		t.Errorf("%s bears no reference", p.address)
	}
	v.checkReference(p)
	if !wayOn.MatchString(p.body) {
		t.Errorf("%s is a dead end:\n%s", p.address, p.body)
	}
	for _, m := range formPattern.FindAllStringSubmatch(p.body, -1) {
		if len(v.cookies) > 0 && strings.Contains(p.body, "<footer class=\"foot\">\n<form") && !csrfField.MatchString(m[2]) {
			t.Errorf("%s has a form without the session's token, for %s", p.address, m[1])
		}
	}
	// Without a payment, or if it cannot be looked up, the page does not know the shop. No page leads to a partner that was locked out.
	lost := p.status == fasthttp.StatusTooManyRequests || v.h.bank.LockedOut(1) || strings.Contains(p.body, v.h.pages.site.Text("en", "unseen-title")) ||
		strings.Contains(p.body, "Have it ready when you ask us") || strings.Contains(p.address, "&scan=") ||
		strings.Contains(p.body, v.h.pages.site.Text("en", "not-found-title")) || strings.Contains(p.body, v.h.pages.site.Text("zh-CN", "not-found-title"))
	byCancel := strings.Contains(p.body, `class="place"`) && strings.Contains(p.body, `class="cancel"`) // the way back of a waiting page
	if strings.HasPrefix(p.address, "/pay/") && !lost && !byCancel && p.status != fasthttp.StatusMethodNotAllowed && !strings.Contains(p.body,
		`href="https://shop.example/`) {
		t.Errorf("%s has no way back to the merchant:\n%s", p.address, p.body)
	}
}

func (v *browser) get(address string) page { v.h.t.Helper(); return v.send("GET", address, nil) }

// places are the addresses without a number to which a redirect may lead.
var places = strings.Fields(`/signed-out /sign-in /session /payments /mandates /security /factors /factors/new /factors/code /locked /blocked /wait
	/reset /reset-factor /reset-message /new-password /password-set /freeze /frozen`)

// follow follows redirects, and checks that each leads to this site.
func (v *browser) follow(p page) page {
	v.h.t.Helper()
	for range 6 {
		if p.status != fasthttp.StatusSeeOther {
			return p
		}
		path, _, _ := strings.Cut(p.location, "?")
		if !strings.HasPrefix(path, "/pay/") && !strings.HasPrefix(path, "/mandates/") && !slices.Contains(places, path) {
			v.h.t.Fatalf("%s leads to %q", p.address, p.location)
		}
		p = v.get(p.location)
	}
	v.h.t.Fatalf("%s leads nowhere: %s", p.address, p.location)
	return p
}

func (v *browser) open(address string) page { v.h.t.Helper(); return v.follow(v.get(address)) }

var (
	formPattern  = regexp.MustCompile(`(?s)<form method="post" action="([^"]*)"[^>]*>(.*?)</form>`)
	inputPattern = regexp.MustCompile(`<input[^>]*>`)
	attribute    = regexp.MustCompile(`(name|value|type)="([^"]*)"`)
)

// form returns the page's form for a step, with the values of its hidden fields and its first radio button.
func (p page) form(t testing.TB, step string) (action string, fields url.Values) {
	t.Helper()
	for _, m := range formPattern.FindAllStringSubmatch(p.body, -1) {
		action = html.UnescapeString(m[1])
		if path, _, _ := strings.Cut(action, "?"); !strings.HasSuffix(path, "/"+step) {
			continue
		}
		fields = url.Values{}
		for _, input := range inputPattern.FindAllString(m[2], -1) {
			got := map[string]string{}
			for _, a := range attribute.FindAllStringSubmatch(input, -1) {
				got[a[1]] = html.UnescapeString(a[2])
			}
			if got["type"] == "hidden" || got["type"] == "radio" && !fields.Has(got["name"]) {
				fields.Set(got["name"], got["value"])
			}
		}
		return action, fields
	}
	t.Fatalf("%s has no form for %s:\n%s", p.address, step, p.body)
	return "", nil
}

// submit sends the page's form for a step. with has names and values alternately. It does not follow the redirect.
func (v *browser) submit(p page, step string, with ...string) page {
	v.h.t.Helper()
	action, fields := p.form(v.h.t, step)
	for i := 0; i < len(with); i += 2 {
		fields.Set(with[i], with[i+1])
	}
	return v.send("POST", action, fields)
}

// signIn opens a payment's link, signs in, and returns the confirm page.
func (v *browser) signIn(link, username string) page {
	v.h.t.Helper()
	return v.follow(v.submit(v.open(link), "sign-in", "username", username, "password", password))
}

// choose goes on to the page that asks for a code.
func (v *browser) choose(confirm page) page {
	v.h.t.Helper()
	return v.follow(v.submit(confirm, "confirm"))
}

// toConfirm opens the confirm page of a customer who is signed in. On a known device, the link itself does not lead there.
func (v *browser) toConfirm(link string) page {
	v.h.t.Helper()
	return v.open(stepOf(link, "confirm"))
}

// toCode signs in as anna and returns the page of a payment that asks for a code.
func (v *browser) toCode(link string) page { v.h.t.Helper(); return v.choose(v.signIn(link, "anna")) }

// nameMarks are what stands around the names in sentences.
var nameMarks = strings.NewReplacer(`<bdi translate="no">`, "", "</bdi>", "", "\u2068", "", "\u2069", "")

// said returns the body with its sentences as a reader sees them.
func (p page) said() string { return html.UnescapeString(nameMarks.Replace(p.body)) }

// want fails the test unless the page has the status and contains each text.
func (p page) want(t testing.TB, status int, texts ...string) {
	t.Helper()
	if p.status != status {
		t.Fatalf("%s: status %d, want %d\n%s%s", p.address, p.status, status, p.location, p.body)
	}
	said := p.said()
	for _, text := range texts {
		if !strings.Contains(said, text) {
			t.Fatalf("%s does not say %q:\n%s", p.address, text, said)
		}
	}
}

// wantNot fails the test if the page contains any of the texts.
func (p page) wantNot(t testing.TB, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(p.said(), text) {
			t.Fatalf("%s says %q:\n%s", p.address, text, p.body)
		}
	}
}

// says returns an English sentence.
func (h *fixture) says(key string, args ...string) string {
	h.t.Helper()
	text := h.pages.site.Text("en", key, args...)
	if text == key {
		h.t.Fatalf("no sentence %q", key)
	}
	return text
}

// unlock returns a command that unlocks anna's factors.
func unlock() *journal.Command {
	return &journal.Command{Body: &command.Command_Unlock{Unlock: &command.Unlock{Customer: anna}}}
}
