package main

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"netbank/bench/sim"
	"netbank/cluster/gate"
)

// clock keeps the time of the synctest bubble in step with that of the simulation.
type clock struct {
	begun  bool
	origin time.Time
}

// at sleeps until the simulation's time is now. The first call only records the difference between the two clocks.
func (c *clock) at(now gate.Time) {
	if !c.begun {
		c.begun, c.origin = true, time.Now().Add(-now)
		return
	}
	time.Sleep(time.Until(c.origin.Add(now)))
}

// admission is an admission policy for a run. close must be called before the bubble ends, so that goroutines that wait
// in the policy can return.
type admission interface {
	sim.Admission
	close()
}

// world has the admission policy that is currently open in a bubble.
type world struct{ open admission }

func (w *world) close() {
	if w.open != nil {
		w.open.close()
	}
	w.open = nil
}

// policy returns a policy for the simulation. After each change of leader, it starts with a new limiter.
func (w *world) policy(name string, begin func() admission) sim.Policy {
	return sim.Policy{Name: name, New: func(int) sim.Admission {
		w.close()
		w.open = begin()
		return w.open
	}}
}

// inBubbles runs jobs, each in its own bubble, as many at a time as there are processors. It does not return:
// testing.Main ends the process after then has returned.
func inBubbles(jobs []func(w *world), then func() error) {
	todo := make(chan func(w *world), len(jobs))
	for _, j := range jobs {
		todo <- j
	}
	close(todo)
	left := runtime.GOMAXPROCS(0)
	ended := make(chan struct{}, left)
	var tests []testing.InternalTest
	for i := range left {
		tests = append(tests, testing.InternalTest{Name: fmt.Sprintf("Worker%d", i), F: func(t *testing.T) {
			t.Parallel()
			defer func() { ended <- struct{}{} }()
			for job := range todo {
				synctest.Test(t, func(*testing.T) {
					var w world
					defer w.close()
					job(&w)
				})
			}
		}})
	}
	tests = append(tests, testing.InternalTest{Name: "Report", F: func(t *testing.T) {
		t.Parallel()
		for range left {
			<-ended
		}
		if err := then(); err != nil {
			t.Error(err)
		}
	}})
	testing.Init()
	_ = flag.CommandLine.Parse([]string{fmt.Sprintf("-test.parallel=%d", left+1)})
	os.Stdout = os.Stderr // package testing prints PASS there
	testing.Main(func(string, string) (bool, error) { return true, nil }, tests, nil, nil)
}
