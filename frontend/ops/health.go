package ops

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"
)

// Check is one line of /readyz. Ask returns nil, a *Fault, or an error that says what is wrong and what to do. If Ask
// takes longer than GlanceTimeout, the check has failed.
type Check struct {
	Name string
	Ask  func() error
}

// Fault is a problem found by a check.
type Fault struct {
	What   string // what is wrong
	Remedy string // what the operator can do
	Here   bool   // only this node is affected, and others serve its customers
	Serves bool   // the node stays ready: its pages tell customers more than a balancer would
}

func (f *Fault) Error() string { return f.What + "; " + f.Remedy }

// Checked is the result of one check.
type Checked struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	What   string `json:"what,omitempty"`   // what is wrong
	Remedy string `json:"remedy,omitempty"` // what to do; empty when What says it
	here   bool   // Fault.Here
	serves bool   // Fault.Serves
}

// Readiness is the answer of /readyz as JSON.
type Readiness struct {
	Ready  bool      `json:"ready"`
	Checks []Checked `json:"checks"`
}

// Problem returns what is wrong and what to do in one line; empty: nothing is wrong.
func (c Checked) Problem() string {
	switch {
	case c.OK:
		return ""
	case c.Remedy == "":
		return c.What
	}
	return c.What + "; " + c.Remedy
}

// checker runs one check, which may hang.
type checker struct {
	Check
	probe probe[error]
}

func (c *checker) run() Checked {
	err, since, ok := c.probe.call(c.Ask)
	var fault *Fault
	switch {
	case !ok:
		return Checked{
			Name: c.Name, What: fmt.Sprintf("this check has not answered since %s", since.UTC().Format(time.RFC3339)),
			Remedy: "check the node's disk and log; a node whose disk hangs stops by itself within 15 s",
		}
	case err == nil:
		return Checked{Name: c.Name, OK: true}
	case errors.As(err, &fault):
		return Checked{Name: c.Name, What: fault.What, Remedy: fault.Remedy, here: fault.Here, serves: fault.Serves}
	}
	return Checked{Name: c.Name, What: err.Error()}
}

// readiness runs all checks concurrently.
func (p *port) readiness() Readiness { return runChecks(p.checkers) }

func newCheckers(checks []Check) (all []*checker) {
	for _, check := range checks {
		all = append(all, &checker{Check: check})
	}
	return all
}

func runChecks(checkers []*checker) Readiness {
	out := Readiness{Ready: true, Checks: make([]Checked, len(checkers))}
	done := make(chan struct{}, len(checkers))
	for i, c := range checkers {
		go func() {
			out.Checks[i] = c.run()
			done <- struct{}{}
		}()
	}
	for range checkers {
		<-done
	}
	for _, c := range out.Checks {
		out.Ready = out.Ready && (c.OK || c.serves)
	}
	return out
}

// readyFresh is how long the result of the checks answers balancers on the public ports.
const readyFresh = 100 * time.Millisecond

// Ready returns a function that reports whether /readyz would answer 200. Anybody may cause calls of it, because it runs the
// checks at most every readyFresh.
func Ready(checks []Check) func() bool {
	var (
		checkers = newCheckers(checks)
		lock     sync.Mutex
		ready    bool
		at       time.Time
	)
	return func() bool {
		lock.Lock()
		defer lock.Unlock()
		if time.Since(at) >= readyFresh {
			ready = runChecks(checkers).Ready
			at = time.Now()
		}
		return ready
	}
}

// live says that the process runs. It uses nothing that can block.
func live(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") }

// ready says whether customers may be sent here. It lists all checks with ?verbose or if one has failed. The lines have
// the form of Kubernetes' health endpoints, followed by the reason.
func (p *port) ready(w http.ResponseWriter, r *http.Request) {
	if p.Checked != nil {
		p.Checked()
	}
	writeReadiness(w, r, p.readiness())
}

func writeReadiness(w http.ResponseWriter, r *http.Request, now Readiness) {
	status := http.StatusOK
	if !now.Ready {
		status = http.StatusServiceUnavailable
		w.Header().Set("Retry-After", "1")
	}
	if strings.Contains(r.Header.Get("Accept"), "application/json") || r.URL.Query().Get("format") == "json" {
		answer(w, status, now)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	if now.Ready && !r.URL.Query().Has("verbose") {
		fmt.Fprintln(w, "ok")
		return
	}
	verdict := "failed"
	if now.Ready {
		verdict = "passed"
	}
	for _, c := range now.Checks {
		if c.OK {
			fmt.Fprintf(w, "[+]%s ok\n", c.Name)
			continue
		}
		fmt.Fprintf(w, "[-]%s failed: %s\n", c.Name, c.Problem())
	}
	fmt.Fprintln(w, "readyz check", verdict)
}

// Starting handles requests before the node is open: it is alive but not ready.
func Starting() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", live)
	starting := Fault{What: "the node is starting and reads its journal", Remedy: "wait; send no customers here yet"}
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		writeReadiness(w, r, Readiness{Checks: []Checked{{Name: "started", What: starting.What, Remedy: starting.Remedy}}})
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "1")
		fail(w, problem{Status: http.StatusServiceUnavailable, Code: "starting", Detail: starting.What, Remedy: starting.Remedy})
	})
	return harden(mux)
}
