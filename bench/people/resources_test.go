package people

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/demo"
	"netbank/bench/load"
	"netbank/bench/load/loadtest"
)

// withResources returns a bank whose pages have resources, which it answers with a status.
func withResources(t *testing.T, status int) *bank {
	b := newBank(t)
	b.frame = `<link rel="stylesheet" href="/static/style"><script src="//elsewhere.example/script"></script>` +
		`<div class="scan"><source srcset="/static/qr"><a href="/static/poll">back</a></div>`
	b.script = func(name string, _ *scripted, _ int) *event {
		switch {
		case name == "GET /static/style" && status == 200:
			return &event{answer: loadtest.Reply(status, "Cache-Control: public, immutable\r\n", "")}
		case strings.HasPrefix(name, "GET /static/"):
			return &event{answer: loadtest.Reply(status, "", "")}
		}
		return nil
	}
	return b
}

func TestBrowserFetchesWhatIsNotInItsCache(t *testing.T) {
	f := func(h Habits, status, styles, codes int) {
		t.Helper()
		b := withResources(t, status)
		o := visits(t, b, 2, Job{Kind: Flow, Habits: h})
		if o.Load.Completed != 2 || b.times["GET /static/style"] != styles || b.times["GET /static/qr"] != codes || int(o.Requests) != 2*7+styles+codes {
			t.Errorf("%d paid with %d requests: %v", o.Load.Completed, o.Requests, b.times)
		}
	}
	f(Habits{WidePercent: 100}, 200, 0, 0)
	f(Habits{Browser: true, Think: Patient().Think}, 200, 2, 0)
	f(Habits{Browser: true, WidePercent: 100}, 200, 2, 2*4)
	f(Habits{Browser: true, WidePercent: 100}, 429, 2*4, 2*4)
}

func TestSkippedThinkingCostsTheBankAsMuch(t *testing.T) {
	for _, wide := range []int{0, 100} {
		j := Job{Kind: Flow, Habits: Habits{Browser: true, WidePercent: wide, Think: Think{SignIn: 2 * time.Minute}}}
		slow := visits(t, withResources(t, 200), 3, j)
		j.Habits.SkipsThinking = true
		b := withResources(t, 200)
		fast := visits(t, b, 3, j)
		if fast.Requests != slow.Requests || fast.Connections != slow.Connections || fast.Load.Elapsed > time.Second {
			t.Errorf("%d requests on %d connections in %v, want %d on %d at once", fast.Requests, fast.Connections, fast.Load.Elapsed, slow.Requests, slow.Connections)
		}
		polled := b.times["GET /static/poll"] > 0
		if reconnected := fast.Connections > 3; polled != (wide > 0) || reconnected == polled {
			t.Errorf("%d %% wide: %d connections for %v", wide, fast.Connections, b.times)
		}
	}
}

func TestLineKeepsAtMostHalfOfTheConnections(t *testing.T) {
	f := func(connections int, opened int64) {
		t.Helper()
		b := newBank(t)
		b.script = inLine(3, false)
		if o := one(t, b, Job{Kind: Flow, Connections: connections, Habits: Habits{Browser: true}}, load.Completed, "", "RCVD", "ACSC"); o.Connections != opened {
			t.Errorf("%d connections were opened, want %d", o.Connections, opened)
		}
	}
	f(2, 1)
	f(1, 4)
}

func TestBrowserResumesOnlyItsOwnTLSSession(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	var resumed []bool
	dialer := load.Dialer{TLS: server.Client().Transport.(*http.Transport).TLSClientConfig}
	dialer.TLS.ServerName = "127.0.0.1"
	dialer.TLS.VerifyConnection = func(s tls.ConnectionState) error {
		resumed = append(resumed, s.DidResume)
		return nil
	}
	dialInTurn(&dialer, []demo.Entrance{{}}, func(demo.Entrance) string { return server.Listener.Addr().String() })
	p, err := prepareAt(t.Context(), demoOf(1), &Doors{Customer: dialer, CustomerHost: "bank.example"},
		Job{Kind: Flow, AtOnce: 1, Measure: time.Hour, Connections: 1, Customers: Range{To: 1}, Habits: Habits{Browser: true}})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	run := p.crowd()
	run.Limit = 2
	run.Flow = func(v *load.Visit) load.Verdict {
		return p.served(v, func(c *customer) load.Verdict {
			c.fetch("/", "*/*")
			c.hangUp()
			c.fetch("/", "*/*")
			return load.Verdict{}
		})
	}
	if _, err := load.Busy(t.Context(), run, 1); err != nil || !slices.Equal(resumed, []bool{false, true, false, true}) {
		t.Errorf("resumed: %v, %v", resumed, err)
	}
}
