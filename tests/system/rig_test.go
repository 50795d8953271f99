package system

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/internal/banktest"
	"netbank/tests/programs"
)

// Waits of the tests. They bound what is awaited; nothing is timed by them.
const (
	upWait      = banktest.UpWait
	resolveWait = 60 * time.Second // all that is in doubt is resolved within a minute
	callWait    = banktest.CallWait
	endWait     = banktest.EndWait
	pollPause   = banktest.PollPause
)

// rig is a bank with a load of customers, and a record for the audit of what its clients were told.
type rig struct {
	*banktest.Bank
	random   *rand.Rand
	turnover int64 // after so many orders, the customers' idle connections are closed; 0: never
	hasty    bool  // shoppers try again soon, as people do, and not when the bank says that it is ready
	people   *people
	told     *told

	mandateEvents *sync.Map // the webhooks of mandates, as keys "type status mandate"
	demoArgs      []string  // the command line of newDemo
}

// inProcess runs a test in virtual time. Under the tag system, it runs the same test with the real programs.
func inProcess(t *testing.T, test func(t banktest.Machine)) {
	t.Parallel()
	if programs.Lab == "" {
		banktest.Simulate(t, test)
	} else {
		test(processes{t})
	}
}

// step names a part of a test in its output, because virtual time allows no subtests.
func (r *rig) step(name string, run func()) {
	r.T.Helper()
	r.T.Log("step:", name)
	run()
}

// seedOf returns the source of a test's choices, and prints its seed: 1, or NETBANK_SEED.
func seedOf(t testing.TB) *rand.Rand {
	t.Helper()
	seed := uint64(1)
	if text := os.Getenv("NETBANK_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("NETBANK_SEED is %q: %v", text, err)
		}
	}
	t.Logf("seed: NETBANK_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 1))
}

// times gives how often a test kills, from the environment or the normal run's number.
func times(t testing.TB, variable string, normal int) int {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return normal
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s is %q; it is a number from 1", variable, text)
	}
	return n
}

// prepare makes a data directory, and starts nothing. The programs will be processes, unless t is another machine.
func prepare(t testing.TB, customers int, model string) *rig {
	t.Helper()
	machine, ok := t.(banktest.Machine)
	if !ok {
		machine = processes{t}
	}
	r := &rig{Bank: banktest.Prepare(machine, customers), random: seedOf(t), told: new(told), mandateEvents: new(sync.Map)}
	r.Dev.CoreModel, r.OnWebhook, r.people = model, r.notified, newPeople(r.Bank)
	return r
}

func (r *rig) notified(n flow.Notification) {
	if n.PaymentID == "" {
		r.mandateEvents.Store(n.Type+" "+n.MandateStatus+" "+n.MandateID, true)
		return
	}
	r.told.add(audit.Told{Payment: n.PaymentID, Source: audit.ByWebhook, Status: n.Status.Status, Version: n.Version})
}

// newRig starts a core, a bank and those who use them.
func newRig(t testing.TB, customers int, model string, bankArgs ...string) *rig {
	t.Helper()
	r := prepare(t, customers, model)
	r.Flags = bankArgs
	r.Open()
	return r
}

// audit waits for the resolver and the webhooks, and fails the test on any finding.
func (r *rig) audit() *audit.Report {
	r.T.Helper()
	ctx, cancel := context.WithTimeout(r.T.Context(), resolveWait)
	defer cancel()
	waited := time.Now()
	if err := r.Auditor.Await(ctx, true); err != nil {
		r.T.Errorf("%v\n%s", err, r.Node.Tail())
	}
	took := time.Since(waited)
	report, err := r.Auditor.CollectExpress(r.T.Context(), r.told.all(), r.told.express, true)
	must(r.T, err)
	r.T.Logf("resolved and told in %v; %s", took.Round(10*time.Millisecond), report)
	if !report.OK() {
		r.T.Errorf("the audit found %d disagreements", report.FindingsCount)
	}
	if s, err := r.Auditor.Standing(r.T.Context()); err != nil || s.Disagreements > 0 {
		r.T.Errorf("the core contradicted %d final states (%v)", s.Disagreements, err)
	}
	// Invariant SeatsAreExact: a seat whose call is over would be lost for ever.
	r.Await("every seat to be free", func() bool {
		s, err := r.Auditor.Standing(r.T.Context())
		return err == nil && s.Seats == 0
	}, r.Node)
	return report
}

// withinAMinute holds each payment, from its grant to its end, to a minute.
func (r *rig) withinAMinute(report *audit.Report) {
	r.T.Helper()
	if report.LongestMs > resolveWait.Milliseconds() {
		r.T.Errorf("a payment was without its end for %d ms; a minute is allowed", report.LongestMs)
	}
}

// told is what all clients were told, in the order in which they were.
type told struct {
	lock    sync.Mutex
	list    []audit.Told
	express audit.Express
	// newest is set where several nodes answer: who asks one after the other ignores what is older than what it has
	// (rule 8).
	newest map[string]uint32
}

func (t *told) add(one audit.Told) {
	t.lock.Lock()
	if t.newest != nil && one.Source == audit.ByAPI {
		if one.Version < t.newest[one.Payment] {
			t.lock.Unlock()
			return
		}
		t.newest[one.Payment] = one.Version
	}
	t.list = append(t.list, one)
	t.lock.Unlock()
}

func (t *told) all() []audit.Told {
	t.lock.Lock()
	defer t.lock.Unlock()
	return append([]audit.Told(nil), t.list...)
}

func readLines[T any](r *rig, url string) (all []T) {
	r.T.Helper()
	text, err := r.Client(r.Token).Send(r.T.Context(), http.MethodGet, url, "", nil)
	must(r.T, err)
	for d := json.NewDecoder(bytes.NewReader(text)); ; {
		var one T
		if err := d.Decode(&one); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			r.T.Fatal(err)
		}
		all = append(all, one)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func (r *rig) fetch(address string) []byte {
	r.T.Helper()
	return r.Send(http.MethodGet, address, "")
}

// lacksCore reports whether the bank says that it cannot reach the core. It stays ready then.
func (r *rig) lacksCore() bool { return r.metric("netbank_core_reachable 0") }

func (r *rig) metric(line string) bool {
	r.T.Helper()
	return strings.Contains("\n"+string(r.fetch(r.Demo.Operator.URL+"/metrics")), "\n"+line+"\n")
}

func (r *rig) text(url string) string {
	r.T.Helper()
	resp, err := r.HTTP.Get(url)
	must(r.T, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(r.T, err)
	return string(text)
}

func (r *rig) saved(text string) string { return r.File("core.csv", text) }
