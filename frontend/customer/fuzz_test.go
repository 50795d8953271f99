package customer

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/session/passkeytest"
)

// fuzzed lists what FuzzPages begins with: every page and every form. A step with an address of its own begins with a
// slash.
var fuzzed = []string{
	"", "sign-in", "confirm", "code", "message", "result", "busy", "wait", "locked", "cancel", "sign-out", "signed-out", "session", "x",
	"qr", "return", "forget", "/forget",
	"/", "/sign-in", "/sign-out", "/session", "/wait", "/mandates", "/payments", "/payments/{payment}", "/security", passwordAction,
	"/factors", "/factors/new", "/factors/remove", "/factors/code", "/factors/message", "/mandates/{payment}", limitAction,
	"reset", "new-password", "password-set", "/reset", "/reset-factor", "/reset-message", "/new-password", "/freeze", "/frozen",
}

// fuzzSession is a customer who is signed in, with the values that are valid at the moment.
type fuzzSession struct {
	payment journal.PaymentID
	cookies map[string]string
	valid   *strings.Replacer // replaces the words in braces
}

func newFuzzSession(t testing.TB, h *fixture) *fuzzSession {
	if h.frozen() { // by an earlier input
		h.block(false)
	}
	h.bank.Must(unlock())
	id, link := h.pay()
	v := h.browser()
	confirm := v.signIn(link, "anna")
	_, fields := confirm.form(t, "confirm")
	_, s, _ := strings.Cut(link, "?")
	_, consent, _ := strings.Cut(v.choose(confirm).address, "&c=")
	consent, _, _ = strings.Cut(consent, "&")
	made := v.get("/factors/new")
	action, _ := made.form(t, "new")
	_, asked, _ := strings.Cut(action, "?c=")
	credential := creates(t, passkeytest.New("https://pay.bank.example"), made)
	_, change, _ := strings.Cut(v.submit(made, "new", "credential", credential, "name", "My phone").location, "?c=")
	return &fuzzSession{payment: id, cookies: maps.Clone(v.cookies), valid: strings.NewReplacer(
		"{csrf}", fields.Get("csrf"), "{account}", url.QueryEscape(fields.Get("account")), "{payment}", id.String(), "{link}", s, "{consent}", consent,
		"{asked}", asked, "{credential}", url.QueryEscape(credential), "{change}", change,
	)}
}

// over reports whether the customer was signed out or the payment has ended.
func (g *fuzzSession) over(h *fixture) bool {
	_, err := h.sessions.Open([]byte(g.cookies[h.pages.sessionCookie]))
	p, _, _ := h.bank.Payment(g.payment)
	return err != nil || p.State != journal.StateReceived
}

// FuzzPages calls the pages with whatever can be in an address, a form, a cookie or a header. They must never panic,
// answer 5xx except 503, return input unescaped, or show a complete account number. Words in braces are replaced with
// valid values: the session's token, the payment's link, a sealed consent. Otherwise no request would pass the first
// check.
func FuzzPages(f *testing.F) {
	h := newFixture(f)
	h.addFactors()
	h.bank.lies = func(*journal.Payment) {} // so that no page waits for news, which takes real time here
	g := newFuzzSession(f, h)
	const marker = `"><img src=x onerror=1>'`
	odd := url.QueryEscape(marker)
	seed := func(address string, get bool, query, form, cookie, language, site string) {
		f.Add(uint8(slices.Index(fuzzed, address)), get, query, form, cookie, language, site)
	}
	seed("", true, "{link}", "", "", "en", "")
	seed("sign-in", false, "{link}", "username=anna&password="+odd, "", "zh-CN", "")
	seed("confirm", false, "{link}&why="+odd, "account={account}&csrf={csrf}", "", "en", "")
	seed("confirm", false, "{link}", "account=0-1234&csrf={csrf}", "", "en", "")
	seed("code", false, "{link}&c={consent}", "code=123456&csrf={csrf}", "", "en", "")
	seed("code", false, "{link}&c={consent}&f=passkey", "credential={credential}&csrf={csrf}", "", "en", "")
	seed("code", true, "{link}&c="+odd, "", "", marker, "")
	seed("message", false, "{link}&c={consent}&f=message", "csrf={csrf}", "", "en", "")
	seed("result", true, "{link}&sent=1&stay="+odd, "", "", "en", "")
	seed("busy", true, "{link}&reason="+odd+"&wait=99999999999999999999", "", "", "en", "")
	seed("", true, "{link}&scan="+odd+"&why=wrong", "", "__Host-netbank-name=Ij48aW1nIHNyYz14Pg", "en", "")
	seed("qr", true, "{link}", "", "__Secure-netbank-pass="+marker, "en", "")
	seed("return", true, "{link}&seen="+odd, "", "", "en", "")
	seed("wait", true, "{link}", "", "", "en", "")
	seed("locked", true, "{link}&until=9223372036854775807&what="+odd, "", "", "en", "")
	seed("cancel", false, "{link}", "csrf="+odd, "netbank="+marker, "en", "cross-site")
	seed("sign-out", false, "{link}", "csrf={csrf}", "", "en", "")
	seed("code", false, "{link}&account=0-x", "challenge={consent}&credential={credential}", "", "en", "")
	seed("sign-in", false, "{link}&way=passkey", "challenge=x&credential={credential}&username=anna", "", "en", "")
	seed("forget", false, "{link}", "csrf={csrf}", "", "en", "")
	seed("signed-out", true, "s=%00&s=&lang="+odd, "", "__Host-netbank=x", "en", "")
	seed("session", true, marker, "", "", "en", marker)
	seed("/sign-in", false, "", "username="+odd+"&password=x", "netbank=x", "en", "")
	seed("/sign-out", false, "", "csrf={csrf}", "", "en", "")
	seed("reset", false, "{link}", "username="+odd+"&code=1234+5678+9012", "", "en", "")
	seed("/reset", false, "", "challenge=x&credential={credential}&username=anna", "", "en", "")
	seed("/new-password", false, "why="+odd, "chosen=x&again=x", "__Host-netbank-reset="+marker, "en", "")
	seed("/freeze", false, "", "username=bert&password="+odd+"&code=123456", "", "en", "")
	seed("/freeze", true, "why="+odd, "", "", "zh-CN", "")
	seed("/payments", true, "before="+odd, "", "", "en", "")
	seed("/payments/{payment}", true, "", "", "", "en", "")
	seed("/mandates", true, "why="+odd, "", "", "zh-CN", "")
	seed("/mandates/{payment}", false, "", "csrf={csrf}", "", "en", "")
	seed("/sign-in", true, "to="+odd, "", "netbank=x", "en", "")
	seed(limitAction, false, "", "csrf={csrf}&currency=CNY&amount="+odd, "", "en", "")
	seed(limitAction, false, "", "csrf={csrf}&remove=1&currency="+odd, "", "en", "")
	seed("/security", true, "why=limit-amount&currency="+odd, "", "", "en", "")
	seed("/security", true, "why=password-short", "", "", "en", "")
	seed(passwordAction, false, "", "csrf={csrf}&present="+odd+"&chosen=four+plums+in+a+row&again=four+plums+in+a+row", "", "en", "")
	seed(passwordAction, false, "", "csrf={csrf}&present=x&chosen=%00%ff&again=%00%ff", "", "en", "")
	seed("/factors/new", false, "c={asked}", "csrf={csrf}&name="+odd+"&credential={credential}", "", "en", "")
	seed("/factors/remove", false, "", "csrf={csrf}&key=0123456789abcdef", "", "en", "")
	seed("/factors/code", true, "c={change}&f=message&why=code-wrong", "", "", "en", "")
	seed("/factors/code", false, "c={change}&f=message", "csrf={csrf}&code=123456", "", "en", "")
	seed("/factors/message", false, "c={change}&f="+odd, "csrf={csrf}", "", "en", "")
	f.Fuzz(func(t *testing.T, step uint8, get bool, query, form, cookie, language, site string) {
		if g.over(h) {
			h.t = t
			g = newFuzzSession(t, h)
		}
		var ctx fasthttp.RequestCtx
		ctx.Init(&fasthttp.Request{}, nil, nil)
		r := &ctx.Request
		r.Header.SetMethod("POST")
		if get {
			r.Header.SetMethod("GET")
		}
		address := fuzzed[int(step)%len(fuzzed)]
		if !strings.HasPrefix(address, "/") {
			address = strings.TrimSuffix("/pay/{payment}/"+address, "/")
		}
		r.SetRequestURI(g.valid.Replace(address))
		r.URI().SetQueryString(g.valid.Replace(query))
		for name, value := range g.cookies {
			r.Header.SetCookie(name, value)
		}
		if cookie != "" {
			r.Header.Set("Cookie", cookie)
		}
		r.Header.Set("Accept-Language", language)
		if r.Header.Set("Sec-Fetch-Site", site); site == "" {
			r.Header.Set("Sec-Fetch-Site", "same-origin")
		}
		r.Header.SetContentType("application/x-www-form-urlencoded")
		r.SetBodyString(g.valid.Replace(form))
		h.handler(&ctx)
		checkAnswer(t, &ctx)
		if h.logs.Len() > 1<<20 {
			h.logs.Reset()
		}
	})
}

// checkAnswer checks what every answer must fulfil, whatever the request was.
func checkAnswer(t *testing.T, ctx *fasthttp.RequestCtx) {
	t.Helper()
	status, body, location := ctx.Response.StatusCode(), ctx.Response.Body(), string(ctx.Response.Header.Peek("Location"))
	if status >= 500 && status != fasthttp.StatusServiceUnavailable {
		t.Fatalf("status %d: %s", status, body)
	}
	to, _, _ := strings.Cut(location, "?")
	if !strings.HasPrefix(to, "/pay/") && !strings.HasPrefix(to, "/mandates") && to != "" && !strings.HasPrefix(to, "https://shop.example/") &&
		!slices.Contains(places, to) {
		t.Fatalf("leads to %q", location)
	}
	scripts := scriptTag.ReplaceAll(body, nil)                                  // except the one with a nonce
	scripts = bytes.Replace(scripts, []byte(`<img src="/static/icon.`), nil, 1) // and the QR code
	for _, never := range []string{"<img", "<script", "javascript:", account, second} {
		if bytes.Contains(scripts, []byte(never)) || strings.Contains(location, never) {
			t.Fatalf("%q in the answer: %s\n%s", never, location, body)
		}
	}
	if strings.ContainsAny(location, "\r\n \"<>") {
		t.Fatalf("leads to %q", location)
	}
}

func TestConfirmPageIsSmall(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.header["Accept-Language"] = "zh-CN"
		confirm := v.signIn(link, "anna")
		_, rest, _ := strings.Cut(confirm.body, `rel="stylesheet" href="`)
		style, _, _ := strings.Cut(rest, `"`)
		css := v.get(style)
		if css.status != 200 || string(css.header.Peek("Cache-Control")) != "public, max-age=31536000, immutable" {
			t.Fatalf("%s: %d", style, css.status)
		}
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		for _, part := range []string{confirm.body, css.body} {
			if _, err := w.Write([]byte(part)); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if most := 10 << 10; packed.Len() > most {
			t.Fatalf("the confirm page with its style has %d bytes compressed, at most %d", packed.Len(), most)
		}
		if missing := v.get("/static/none.css"); missing.status != 404 {
			t.Fatal(missing.status)
		}
	})
}

// served measures a complete answer, but without the connection.
func (v *browser) served(b *testing.B, ctx *fasthttp.RequestCtx, status int) {
	ctx.Request.Header.Set("Accept-Language", "en-GB,en;q=0.9")
	b.ReportAllocs()
	for b.Loop() {
		ctx.ResetUserValues()
		ctx.Response.Reset()
		v.h.handler(ctx)
	}
	if ctx.Response.StatusCode() != status {
		b.Fatalf("%d %s", ctx.Response.StatusCode(), ctx.Response.Header.Peek("Location"))
	}
	b.ReportMetric(float64(len(ctx.Response.Body())), "bytes/page")
}

func BenchmarkSignInPage(b *testing.B) {
	h := newFixture(b)
	_, link := h.pay()
	v := h.browser()
	v.served(b, v.request("GET", link, ""), 200)
}

func BenchmarkConfirmPage(b *testing.B) {
	h := newFixture(b)
	_, link := h.pay()
	v := h.browser()
	v.served(b, v.request("GET", v.signIn(link, "anna").address, ""), 200)
}

func BenchmarkCodePage(b *testing.B) {
	h := newFixture(b)
	_, link := h.pay()
	v := h.browser()
	v.served(b, v.request("GET", v.toCode(link).address, ""), 200)
}

func BenchmarkResultPage(b *testing.B) {
	h := newFixture(b)
	_, link := h.pay()
	v := h.browser()
	v.served(b, v.request("GET", v.follow(v.submit(v.toCode(link), "code", "code", h.code(0))).address, ""), 200)
}

// BenchmarkRefused measures a day when nearly everybody is refused: the answer to the form, and the page to which it
// leads.
func BenchmarkRefused(b *testing.B) {
	h := newFixture(b)
	_, link := h.pay()
	v := h.browser()
	code := v.toCode(link)
	h.bank.refusals[gate.Confirm] = cluster.Refusal{Reason: gate.QueueFull, RetryAfter: 5 * time.Second}
	action, fields := code.form(b, "code")
	b.Run("form", func(b *testing.B) { v.served(b, v.request("POST", action, fields.Encode()), 303) })
	busy := v.submit(code, "code", "code", h.code(0)).location
	b.Run("page", func(b *testing.B) { v.served(b, v.request("GET", busy, ""), 503) })
}

// processorTime returns the processor time that this process has used. Other work on the machine changes it less than
// it changes the elapsed time.
func processorTime(b *testing.B) int64 {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return used.Utime.Nano() + used.Stime.Nano()
}

// BenchmarkOverLoopback measures whole requests, the client's share included: one after the other, on one connection.
func BenchmarkOverLoopback(b *testing.B) {
	h := newFixture(b)
	_, link := h.pay()
	v := h.browser()
	signIn := v.request("GET", link, "")
	confirm := v.signIn(link, "anna")
	code := v.choose(confirm)
	ln, err := edge.Listen("127.0.0.1:0", edge.Limits{}, h.pages.Logger)
	if err != nil {
		b.Fatal(err)
	}
	served := make(chan error, 1)
	go func() {
		served <- edge.NewServer("customer", h.handler, h.pages.Fail, edge.Limits{ConnectionAge: time.Hour}, h.pages.Logger).Serve(ln)
	}()
	defer func() {
		ln.Close()
		<-served
	}()
	f := func(name string, ctx *fasthttp.RequestCtx) {
		b.Run(name, func(b *testing.B) {
			conn, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				b.Fatal(err)
			}
			defer conn.Close()
			ctx.Request.SetHost("pay.bank.example")
			request, answers := []byte(ctx.Request.String()), bufio.NewReader(conn)
			var answer fasthttp.Response
			before := processorTime(b)
			for b.Loop() {
				if _, err := conn.Write(request); err != nil {
					b.Fatal(err)
				}
				if err := answer.Read(answers); err != nil || answer.StatusCode() != 200 {
					b.Fatal(answer.StatusCode(), err)
				}
			}
			b.ReportMetric(float64(processorTime(b)-before)/float64(b.N), "cpu-ns/op")
		})
	}
	f("sign-in", signIn)
	f("confirm", v.request("GET", confirm.address, ""))
	f("code", v.request("GET", code.address, ""))
}

// BenchmarkPay measures the POST that moves money, with the attempt in the journal and the check of the code, but
// without the grant. Each payment can be paid once, so new ones are created outside of the measured time.
func BenchmarkPay(b *testing.B) {
	h := newFixture(b)
	v := h.browser()
	_, link := h.pay()
	v.signIn(link, "anna")
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		h.bank.Must(unlock())
		id, link := h.pay()
		code := v.choose(v.open(link))
		action, fields := code.form(b, "code")
		fields.Set("code", h.code(0))
		ctx := v.request("POST", action, fields.Encode())
		paid, _, _ := h.bank.Payment(id)
		paid.State, paid.Customer = journal.StateSettled, anna
		h.bank.answers = answering(cluster.Confirmed{Payment: paid}, nil)
		b.StartTimer()
		h.handler(ctx)
		b.StopTimer()
		if ctx.Response.StatusCode() != 303 || !strings.Contains(string(ctx.Response.Header.Peek("Location")), "/result?") {
			b.Fatalf("%d %s", ctx.Response.StatusCode(), ctx.Response.Header.Peek("Location"))
		}
		b.StartTimer()
	}
}
