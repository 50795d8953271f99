//go:build browser

package browser

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"netbank/tests/long"
)

// outage is how long the network is lost, at least.
const outage = 20 * time.Second

var offline = map[string]string{"en": "No connection to the bank", "zh-CN": "暂时无法连接银行"}

// fault answers a request in place of the bank.
type fault func(w http.ResponseWriter, r *http.Request, bank http.Handler)

func cut(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) }

func hang(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() }

func foreignPage(status int) fault {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, "<!DOCTYPE html><main><h1>Not the bank</h1></main>")
	}
}

// loseTurn lets the bank give the turn, and loses that answer with its cookie.
func loseTurn(w http.ResponseWriter, r *http.Request, bank http.Handler) {
	if strings.HasSuffix(r.URL.Path, "/wait") {
		bank.ServeHTTP(w, r)
		return
	}
	bank.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

func pass(w http.ResponseWriter, answer *httptest.ResponseRecorder) {
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	_, _ = w.Write(answer.Body.Bytes()) // the browser may have left
}

// route is one browser's way to the bank. Its fault begins right after the first waiting page, and spares static files.
type route struct {
	url      string
	waits    atomic.Bool  // the first waiting page was sent
	mended   atomic.Bool  // the fault is over
	noScript atomic.Bool  // the script does not arrive
	loads    atomic.Int32 // navigations after the first waiting page
	polls    atomic.Int32 // the script's requests
}

func (l *bankLab) route(t *testing.T, broken fault) *route {
	t.Helper()
	target, err := url.Parse(l.Customer.URL)
	if err != nil {
		t.Fatal(err)
	}
	bank := httputil.NewSingleHostReverseProxy(target)
	way := new(route)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch destination := r.Header.Get("Sec-Fetch-Dest"); {
		case destination == "script" && way.noScript.Load():
			panic(http.ErrAbortHandler)
		case destination == "document" && way.waits.Load():
			way.loads.Add(1)
		case destination == "empty":
			way.polls.Add(1)
		}
		if way.waits.Load() && !way.mended.Load() && !strings.HasPrefix(r.URL.Path, "/static/") {
			broken(w, r, bank)
			return
		}
		answer := httptest.NewRecorder()
		bank.ServeHTTP(answer, r)
		if strings.Contains(answer.Body.String(), `class="hint pause"`) {
			way.waits.Store(true)
		}
		pass(w, answer)
	}))
	t.Cleanup(server.Close)
	t.Cleanup(server.CloseClientConnections)
	way.url = strings.Replace(server.URL, "127.0.0.1", "localhost", 1)
	return way
}

// to returns the address of a payment's link by this route.
func (r *route) to(link string) string { return r.url + link[strings.Index(link, "/pay/"):] }

// joins opens new payments by a route until one has to wait.
func (v *visitor) joins(way *route) {
	v.t.Helper()
	v.until("the customer is in line", func() bool {
		v.lab.crowd(v.t, 3)
		_, link := v.lab.simplePay(v.t)
		v.open(way.to(link))
		return way.waits.Load()
	})
}

func TestLostNetwork_InLineTheTurnComesUntouched(t *testing.T) {
	long.Only(t)
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t, "--core-seats", "1", "--core-fixed", "--core-model", "fixed:1s")
	for range 2 { // what a call takes is known when some have been answered
		v := visit(t, browser, lab, "en", false)
		_, link := lab.simplePay(t)
		v.toCode(link)
		v.pays()
	}
	var all sync.WaitGroup // not t.Parallel, which lets only a few wait at once
	part := func(name, language string, broken fault, story func(*visitor, *route)) {
		v := visit(t, browser, lab, language, true)
		all.Go(func() {
			t.Run(name, func(t *testing.T) {
				v.t = t
				story(v, lab.route(t, broken))
			})
		})
	}
	survives := func(v *visitor, way *route) {
		v.joins(way)
		over := time.After(outage)
		v.reads(offline[v.glance("document.documentElement.lang")])
		v.sees(".place")
		<-over
		way.mended.Store(true)
		v.sees("#reveal") // the sign-in page, set up by the script
		if n := way.loads.Load(); n > 0 || v.glance("document.querySelector('.offline').innerText") != "" {
			v.t.Errorf("after %d navigations the page says:\n%s", n, v.text())
		}
	}
	part("Cut", "en", cut, func(v *visitor, way *route) {
		survives(v, way)
		v.signIn()
		v.choose()
		v.pays()
	})
	part("Hangs", "zh-CN", hang, survives)
	part("CaptivePortal", "en", foreignPage(http.StatusOK), survives)
	part("TurnIsLostOnItsWay", "en", loseTurn, survives)
	part("Balancer", "en", foreignPage(http.StatusGatewayTimeout), func(v *visitor, way *route) {
		began := time.Now()
		survives(v, way)
		if n := way.polls.Load(); float64(n) > time.Since(began).Seconds()-10 { // one a second, but one in five during the outage
			v.t.Errorf("%d polls in %v", n, time.Since(began))
		}
	})
	part("WithoutTheScriptRefreshGoesOn", "en", cut, func(v *visitor, way *route) {
		way.noScript.Store(true)
		way.mended.Store(true)
		v.joins(way)
		v.sees("#password")
	})
	part("SleepingPhoneWithAWrongClock", "en", cut, sleeps)
	all.Wait()
}

// sleeps has a clock that is a day ahead, and timeouts that stand still for ten minutes of it.
func sleeps(v *visitor, way *route) {
	call(v, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `{ const now = Date.now; window.slept = 0; Date.now = () => now() + 864e5 + slept; window.setTimeout = () => 0 }`,
	})
	v.joins(way)
	evaluate[float64](v, `slept = 600e3`)
	v.reads("Payment expires in 4")
	evaluate[bool](v, `document.dispatchEvent(new Event('visibilitychange'))`)
	v.reads(offline["en"])
	evaluate[float64](v, `slept = 900e3`)
	v.reads("The deadline was")
	way.mended.Store(true)
	evaluate[bool](v, `dispatchEvent(new Event('online'))`)
	v.reads("Payment expires in 1") // the bank's time counts
}

// The first customer's payment is pending at the core's only seat, and the others queue behind it.
func TestLostNetwork_InTheQueueTheReceiptComesUntouched(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t, "--core-model", "servers:1", "--core-seats", "1", "--core-fixed", "--core-timeout", "1m")
	type customer struct {
		*inspector
		way *route
	}
	var all []customer
	for n, language := range []string{"en", "en", "zh-CN"} {
		v := visit(t, browser, lab, language, true)
		if n == 0 {
			v.losesWebAuthn() // so the receipt offers no passkey, and returns by itself
		} else {
			call(v, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true}) // for axe-core
		}
		way := lab.route(t, cut)
		_, link := lab.pay(t, "CNY", "128.00", strings.Repeat("店", 70), strings.Repeat("灯", 140), 15*time.Minute)
		v.toCode(way.to(link))
		all = append(all, customer{&inspector{visitor: v, axe: axe(t), language: language, pictures: os.Getenv("NETBANK_SCREENSHOTS")}, way})
	}
	lab.faults(t, `{"capacity": 0}`)
	for _, c := range all {
		c.sendsCode()
		c.until("the customer waits", c.way.waits.Load)
	}
	over := time.After(outage)
	lab.faults(t, `{"capacity": 1}`)
	for _, c := range all[1:] {
		c.reads(offline[c.language])
		c.reads(inTheQueue[c.language])
		c.run(chromedp.EmulateViewport(320, 700, chromedp.EmulateMobile))
		c.fits("offline")
		c.audit("offline")
		if c.pictures != "" { // look would fetch the page's source
			c.picture("offline", "phone", phoneWidth, phoneHeight, "light")
			c.picture("offline", "desk", 1280, 900, "light")
		}
	}
	<-over
	for _, c := range all {
		c.run(chromedp.EmulateViewport(phoneWidth, phoneHeight, chromedp.EmulateMobile))
		c.way.mended.Store(true)
	}
	for _, c := range all {
		c.seesWayBackFirst()
		if c.pictures != "" {
			c.picture("receipt-after-offline", "phone", phoneWidth, phoneHeight, "light")
		}
		if n := c.way.loads.Load(); n > 0 {
			t.Errorf("%d navigations", n)
		}
	}
	all[1].sees(".offer button")
	all[0].until("the receipt returns to the merchant", func() bool { return all[0].merchant.Load() != nil })
}
