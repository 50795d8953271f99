//go:build browser

package browser

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"time"

	"netbank/bench/demo"
	"netbank/bench/generator"
	"netbank/bench/load"
	"netbank/bench/people"
)

// requestsOf counts the requests that pay sends to the customer pages through an address. Pages and polls count once,
// because their number depends on time.
func (v *visitor) requestsOf(pay func(addr string)) map[string]int {
	bank, err := url.Parse(v.lab.Customer.URL)
	v.failed(err)
	proxy := httputil.NewSingleHostReverseProxy(bank)
	payment := regexp.MustCompile(`^/pay/[^/]+`)
	counts := map[string]int{}
	var lock sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := r.Method + " " + payment.ReplaceAllString(r.URL.Path, "")
		accept := r.Header.Get("Accept")
		lock.Lock()
		switch {
		case strings.Contains(name, "icon"): // a headless browser has no tab to show it in
		case accept == "application/json", strings.HasPrefix(accept, "text/html"):
			counts[name+" "+strings.Split(accept, ",")[0]] = 1
		case strings.Contains(r.Header.Get("Accept-Encoding"), "gzip"):
			counts[name]++
		default:
			counts[name+" uncompressed"]++
		}
		lock.Unlock()
		proxy.ServeHTTP(w, r)
	}))
	defer server.Close()
	pay(server.Listener.Addr().String())
	return counts
}

// compareWithGenerator makes one payment in this browser, and one as a rehearsal does.
func (v *visitor) compareWithGenerator(widePercent int) {
	want := v.requestsOf(func(addr string) {
		_, link := v.lab.simplePay(v.t)
		v.open("http://" + addr + strings.TrimPrefix(link, v.lab.Customer.URL))
		v.until("a computer has polled", func() bool {
			return widePercent == 0 || evaluate[bool](v, `performance.getEntriesByType('resource').some(e => e.name.includes('/return?'))`)
		})
		v.signIn()
		v.choose()
		v.pays()
	})
	got := v.requestsOf(func(addr string) {
		bank := *v.lab.Demo
		bank.Customers = []demo.Identity{v.lab.somebody()}
		bank.Entrances = []demo.Entrance{{Customer: addr, Partner: strings.TrimPrefix(bank.Partner.URL, "https://")}}
		habits := people.Patient()
		habits.Browser = true
		habits.WidePercent = widePercent
		habits.SkipsThinking = true
		job := people.Job{
			Kind: people.Flow, Seed: uint64(widePercent), Curve: load.Constant(100), Measure: 10 * time.Millisecond, Grace: stepLimit,
			Customers: people.Range{To: 1}, Connections: 1, Habits: habits, Terms: people.Terms{Amount: "1.00"},
		}
		for arrivals := int64(0); arrivals != 1; {
			job.Seed++
			var err error
			arrivals, err = job.Arrivals()
			v.failed(err)
		}
		_, err := generator.Local{}.Run(v.t.Context(), &bank, []people.Job{job}, func() {}, nil)
		v.failed(err)
	})
	if v.t.Logf("Chromium requests %v", want); !maps.Equal(got, want) {
		v.t.Errorf("the generator requests %v", got)
	}
}
