package scenario

import (
	"context"
	"errors"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/bench/demo"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

func TestOptionsOutOfBoundsAreRefused(t *testing.T) {
	f := func(change func(*Options), ok bool) {
		t.Helper()
		o := Options{Seconds: 5, Connections: 128, Customers: 1000, OpenShare: .6, Pace: 1}
		change(&o)
		if err := o.Check(); (err == nil) != ok {
			t.Errorf("%+v: %v", o, err)
		}
	}
	f(func(*Options) {}, true)
	f(func(o *Options) { o.Seconds = 0 }, false)
	f(func(o *Options) { o.Seconds = math.NaN() }, false)
	f(func(o *Options) { o.Seconds = 1e6 }, false)
	f(func(o *Options) { o.Connections = 0 }, false)
	f(func(o *Options) { o.Connections = load.ConnectionsMax + 1 }, false)
	f(func(o *Options) { o.Customers = 99 }, false)
	f(func(o *Options) { o.OpenShare = 1 }, false)
	f(func(o *Options) { o.OpenShare = 0 }, false)
	f(func(o *Options) { o.Pace = 0 }, false)
	f(func(o *Options) { o.Pace = math.Inf(1) }, false)
	f(func(o *Options) { o.Multiples = []float64{.5, 50} }, true)
	f(func(o *Options) { o.Multiples = []float64{0} }, false)
	f(func(o *Options) { o.Multiples = []float64{101} }, false)
	f(func(o *Options) { o.Multiples = make([]float64, MultiplesMax+1) }, false)
	f(func(o *Options) { o.Arms = []string{report.ArmOff} }, true)
	f(func(o *Options) { o.Arms = []string{"off"} }, false)
	f(func(o *Options) { o.Habits = "impatient" }, true)
	f(func(o *Options) { o.Habits = "angry" }, false)
	f(func(o *Options) { o.Nodes, o.Workers, o.Kills, o.Rate = 5, WorkersMax, KillsMax, RateMax }, true)
	f(func(o *Options) { o.Nodes = 2 }, false)
	f(func(o *Options) { o.Workers = WorkersMax + 1 }, false)
	f(func(o *Options) { o.Kills = -1 }, false)
	f(func(o *Options) { o.MandateShare = .5 }, true)
	f(func(o *Options) { o.MandateShare = 1 }, false)
	f(func(o *Options) { o.MandateShare = math.NaN() }, false)
	f(func(o *Options) { o.Rate = math.NaN() }, false)
}

// The defaults of every scenario, long and short, must be valid. Given options must take precedence.
func TestDefaultOptionsOfScenariosAreValid(t *testing.T) {
	var names []string
	for _, s := range Scenarios() {
		names = append(names, s.Name)
		for _, short := range []bool{false, true} {
			o := s.With(Options{Seed: 7, Seconds: 3}, short)
			if err := s.Check(&o); err != nil {
				t.Errorf("%s, short %v: %v", s.Name, short, err)
			}
			if o.Nodes = 4 - o.Nodes; (s.Check(&o) == nil) != s.anyNodes {
				t.Errorf("%s with %d nodes: %v", s.Name, o.Nodes, s.Check(&o))
			}
			if o.Seed != 7 || o.Seconds != 3 {
				t.Errorf("%s: given options are lost: %+v", s.Name, o)
			}
		}
		if found, err := Find(s.Name); err != nil || found.Name != s.Name {
			t.Errorf("%s is not found: %v", s.Name, err)
		}
		if s.Help == "" {
			t.Errorf("%s has no help text", s.Name)
		}
	}
	if slices.Sort(names); len(slices.Compact(names)) != len(Scenarios()) {
		t.Errorf("two scenarios have the same name: %v", names)
	}
	if _, err := Find("nonsense"); err == nil || !strings.Contains(err.Error(), "overload") {
		t.Errorf("an unknown scenario: %v", err)
	}
}

// A benchmark whose method nobody can look up yields no figure that can be quoted.
func TestEveryScenarioHasASectionInTheReadme(t *testing.T) {
	readme, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	var described []string
	for _, heading := range regexp.MustCompile(`(?m)^### (.+)$`).FindAllSubmatch(readme, -1) {
		described = append(described, strings.Split(string(heading[1]), " and ")...)
	}
	for _, s := range append(Scenarios(), PeerScenarios()...) {
		if !slices.Contains(described, s.Name) {
			t.Errorf("bench/README.md has no section \"### %s\"; describe the scenario there, or delete it", s.Name)
		}
	}
}

// recorded is a rig without banks. It records the jobs that it is given.
type recorded struct {
	Rig
	jobs []people.Job
	err  error
}

func (r *recorded) Generators() Generators { return r }
func (r *recorded) Alive() error           { return nil }
func (r *recorded) Number() int            { return 1 }

func (r *recorded) Run(_ context.Context, _ *demo.Demo, jobs []people.Job, ready func(), _ <-chan struct{}) ([]*people.Outcome, error) {
	ready()
	r.jobs = append(r.jobs, jobs...)
	outcomes := make([]*people.Outcome, len(jobs))
	for i := range outcomes {
		outcomes[i] = &people.Outcome{Name: jobs[i].Name, Load: &load.Result{Offered: 10, Completed: 10, InSLO: 9, Elapsed: time.Second, Latency: load.NewHistogram()}}
	}
	return outcomes, r.err
}

func recording(seed uint64, customers int) (*bench, *recorded) {
	r := &recorded{}
	b := &bench{Options: Options{Seed: seed}, Progress: silent{}, rig: r, result: &report.Result{}}
	b.target = &Target{Demo: &demo.Demo{Customers: make([]demo.Identity, customers)}}
	return b, r
}

// Two runs with the same seed must create the same jobs. The requests of a job depend on nothing else (package people).
func TestTheSameSeedGivesTheSameJobs(t *testing.T) {
	jobs := func(seed uint64) []people.Job {
		b, r := recording(seed, 10_000)
		for range 3 {
			_, err := b.together(t.Context(), []report.Phase{{Name: "confirm"}, {Name: "debit"}}, []people.Job{
				{Kind: people.Confirm, Curve: load.Constant(100), Measure: 5 * time.Second}, {Kind: people.Debit, Curve: load.Constant(1000), Measure: 5 * time.Second},
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		return r.jobs
	}
	equal := func(a, b people.Job) bool {
		return a.Seed == b.Seed && a.Customers == b.Customers && a.Number == b.Number && a.Name == b.Name
	}
	one := jobs(1)
	if !slices.EqualFunc(one, jobs(1), equal) {
		t.Error("two runs with the same seed differ")
	}
	if slices.EqualFunc(one, jobs(2), equal) {
		t.Error("two seeds give the same jobs")
	}
	for i, a := range one {
		for _, b := range one[:i] {
			if a.Seed == b.Seed {
				t.Errorf("two jobs have seed %d, so they would use the same idempotency keys", a.Seed)
			}
			if people.ByCustomers(a.Kind) && people.ByCustomers(b.Kind) && a.Customers.From < b.Customers.To && b.Customers.From < a.Customers.To {
				t.Errorf("customers %v and %v overlap", a.Customers, b.Customers)
			}
		}
	}
}

// When all customers have paid, the first ones must be used again, but only when they can have new codes.
func TestCustomersAreReusedWhenTheyCanHaveNewCodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, r := recording(1, 1000)
		start := time.Now()
		for range 2 {
			if _, err := b.alone(t.Context(), report.Phase{Name: "flow"}, people.Job{Kind: people.Flow, Curve: load.Constant(100), Measure: 4 * time.Second}); err != nil {
				t.Fatal(err)
			}
		}
		if r.jobs[1].Customers.From != 0 || time.Since(start) < codeLife {
			t.Errorf("%v were used again after %v", r.jobs[1].Customers, time.Since(start))
		}
	})
}

func TestPhaseDescribesItsJob(t *testing.T) {
	b, r := recording(1, 1000)
	job := people.Job{Kind: people.Flow, Curve: load.Constant(50), Measure: time.Second, SLO: 2 * time.Second, Habits: people.Impatient(), Connections: 9}
	if _, err := b.alone(t.Context(), report.Phase{Name: "flow", PeakPerSecond: 18, Server: "bank"}, job); err != nil {
		t.Fatal(err)
	}
	p := b.result.Phase("flow")
	if p.Loop != "open" || p.SLOSeconds != 2 || p.Connections != 9 || !strings.Contains(p.People, "3s for an answer") || p.InSLO != 9 || p.GoodputPercent != 50 {
		t.Errorf("%+v", p)
	}
	r.err = errors.New("broken")
	if _, err := b.alone(t.Context(), report.Phase{Name: "again"}, job); !errors.Is(err, r.err) {
		t.Errorf("an error of the generators is lost: %v", err)
	}
}
