package ops

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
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

	Phrase *phrase.Phrase // of What and Remedy together; nil: the console shows them untranslated
}

// NewFault returns a fault that the console can translate.
func NewFault(what, remedy *phrase.Phrase) *Fault {
	return &Fault{What: what.String(), Remedy: remedy.String(), Phrase: phrase.Join("join.clauses", what, remedy)}
}

// Explain implements phrase.Explainer.
func (f *Fault) Explain() *phrase.Phrase { return f.Phrase }

func (f *Fault) Error() string { return f.What + "; " + f.Remedy }

// checker runs one check, which may hang.
type checker struct {
	Check
	probe probe[error]
}

// run returns the fault that the check finds; nil: none.
func (c *checker) run() *Fault {
	err, since, ok := c.probe.call(c.Ask)
	var fault *Fault
	switch {
	case !ok:
		return NewFault(phrase.New("error.check-hangs", "time", phrase.Time(since, time.RFC3339)), phrase.New("remedy.disk-hangs"))
	case err == nil, errors.As(err, &fault):
		return fault
	}
	return &Fault{What: err.Error(), Phrase: phrase.Of(err)}
}

func (p *port) readiness() Readiness {
	now, _ := runChecks(p.checkers)
	return now
}

func newCheckers(checks []Check) (all []*checker) {
	for _, check := range checks {
		all = append(all, &checker{Check: check})
	}
	return all
}

// runChecks runs all checks concurrently. onlyHere names those whose Fault is Here.
func runChecks(checkers []*checker) (out Readiness, onlyHere []string) {
	faults := make([]*Fault, len(checkers))
	var running sync.WaitGroup
	for i, c := range checkers {
		running.Go(func() { faults[i] = c.run() })
	}
	running.Wait()
	out = Readiness{Ready: true, Checks: make([]Checked, len(checkers))}
	for i, fault := range faults {
		name := checkers[i].Name
		if out.Checks[i] = (Checked{Name: name, OK: true}); fault == nil {
			continue
		}
		out.Checks[i] = Checked{Name: name, What: fault.What, Remedy: fault.Remedy, Phrase: fault.Phrase}
		if out.Ready = out.Ready && fault.Serves; fault.Here {
			onlyHere = append(onlyHere, name)
		}
	}
	return out, onlyHere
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
			now, _ := runChecks(checkers)
			ready, at = now.Ready, time.Now()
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
	what, remedy := phrase.New("error.starting"), phrase.New("remedy.starting")
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		writeReadiness(w, r, Readiness{Checks: []Checked{{Name: "started", What: what.Text, Remedy: remedy.Text}}})
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "1")
		fail(w, api.ProblemOf(http.StatusServiceUnavailable, "starting", what, remedy))
	})
	return harden(mux)
}
