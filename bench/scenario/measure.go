package scenario

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
	"netbank/bench/machine"
	"netbank/bench/people"
	"netbank/bench/report"
)

// bench is the state of a run.
type bench struct {
	Options
	Progress
	rig     Rig
	result  *report.Result
	target  *Target
	auditor *audit.Bank
	jobs    int           // number of jobs so far
	pools   *pools        // only for scenarios that call beside
	onStart func()        // called once, when the next load starts
	end     chan struct{} // closed to end a disturbed load
	loadEnd time.Time     // when it was closed
	top     peak          // of the core, in overload and peers-overload
	// The following fields belong to the current bank.
	webhooks *people.Webhooks
	phones   *people.Phones // only for debits beside a baseline
	told     []audit.Told
	number   int64 // of the next create or debit, if the scenario makes its requests itself
	customer int   // the first customer who was not used yet
}

func (b *bench) fail(format string, args ...any) {
	b.result.Failures = append(b.result.Failures, fmt.Sprintf(format, args...))
}

func (b *bench) void(format string, args ...any) {
	b.result.Void = append(b.result.Void, fmt.Sprintf(format, args...))
}

func (b *bench) note(format string, args ...any) {
	b.result.Notes = append(b.result.Notes, fmt.Sprintf(format, args...))
}

// run makes a run and adds a phase with its result and the resources that processes used. schedule is nil for a closed
// run.
func (b *bench) run(ctx context.Context, p report.Phase, run load.Run, schedule *load.Schedule) (*load.Result, *report.Phase, error) {
	before := b.used()
	reopened := run.Pool.Reopened()
	p.Loop, p.Connections = "closed", len(run.Pool.Clients)
	var (
		r   *load.Result
		err error
	)
	if schedule == nil {
		r, err = load.Closed(ctx, run)
	} else {
		p.Loop = "open"
		r, err = load.Open(ctx, run, schedule)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", p.Name, err)
	}
	p.Reopened = run.Pool.Reopened() - reopened
	return r, b.take(p, r, before), nil
}

// take adds a phase with a result and the resources that processes have used since before.
func (b *bench) take(p report.Phase, r *load.Result, before usage) *report.Phase {
	p.Count(r)
	p.Processes = map[string]report.Used{}
	now := b.used()
	for name, process := range now.processes {
		used := process.CPU - before.processes[name].CPU
		p.Processes[name] = report.Used{CPUSeconds: used.Seconds(), ResidentMB: process.ResidentMB}
	}
	p.OthersShare = now.othersShare(before)
	p.Webhooks = b.webhooksBetween(before, now)
	if void := r.Void(); void != nil {
		b.void("%s: %v", p.Name, void)
	}
	b.result.Phases = append(b.result.Phases, p)
	b.Say("  %-26s %9.0f %s/s   p50 %v   p99 %v%s", p.Name, p.PerSecond, p.Unit,
		time.Duration(p.Latency.P50).Round(time.Microsecond), time.Duration(p.Latency.P99).Round(time.Microsecond), complaints(r))
	if w := p.Webhooks; w != nil {
		b.Say("  %-26s %9.0f webhooks/s   %s", "", w.PerSecond, w.Left())
	}
	return &b.result.Phases[len(b.result.Phases)-1]
}

// complaints lists the reasons why requests did not complete.
func complaints(r *load.Result) string {
	var s strings.Builder
	if len(r.Reasons) > 0 {
		s.WriteString("   " + byReason(r.Reasons))
	}
	if r.Dropped > 0 {
		fmt.Fprintf(&s, "   %d dropped", r.Dropped)
	}
	return s.String()
}

// byReason lists counts, in the order of their reasons.
func byReason(counts map[string]int64) string {
	var all []string
	for _, why := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, fmt.Sprintf("%d × %s", counts[why], why))
	}
	return strings.Join(all, ", ")
}

// usage is what processes have used up to a moment.
type usage struct {
	at        time.Time
	busy      time.Duration // of all processors, for all processes
	processes map[string]machine.Process
	webhooks  int64 // received so far
}

// othersShare returns the share of all processors that other processes than u's have used since before.
func (u usage) othersShare(before usage) float64 {
	others := u.busy - before.busy
	for name, process := range u.processes {
		others -= process.CPU - before.processes[name].CPU
	}
	return max(0, others.Seconds()/(u.at.Sub(before.at).Seconds()*float64(runtime.NumCPU())))
}

func (b *bench) used() usage {
	u := usage{at: time.Now(), busy: machine.Busy(), processes: make(map[string]machine.Process, len(b.target.Processes))}
	for name, pid := range b.target.Processes {
		u.processes[name] = machine.Used(pid)
	}
	if b.webhooks != nil {
		u.webhooks = b.webhooks.Received()
	}
	if b.target.Cluster != nil {
		maps.Copy(u.processes, b.target.Cluster.Used())
	}
	return u
}

// request appends the nth request of a phase to a buffer.
type request func(into []byte, n int64) []byte

// hello returns work that sends requests to the hello world server and ignores the answers' content.
func hello(build request) load.Work {
	return func(c *load.Client, n int64) load.Verdict {
		c.Scratch = build(c.Scratch[:0], n)
		r, err := c.Do(c.Scratch)
		switch {
		case err != nil:
			return load.Verdict{Outcome: load.Failed, Reason: load.Reason(err)}
		case r.Status != 200:
			return load.Verdict{Outcome: load.Failed, Reason: fmt.Sprint("status ", r.Status)}
		}
		return load.Verdict{}
	}
}

// unsteady is the factor between the hello world's rates before and after a phase from which a note warns.
const unsteady = 1.25

// beside measures a phase between two measurements of the hello world server with the same requests. It profiles the
// bank during the phase, and then lets it send what it has put off.
func (b *bench) beside(ctx context.Context, p report.Phase, same request, run load.Run) (*load.Result, error) {
	pool := b.pools.hello
	if p.TLS {
		pool = b.pools.helloTLS
	}
	eachHello := 0.
	side := func(when string) (float64, error) {
		h := report.Phase{
			Name: "hello-" + p.Name + "-" + when, What: "hello world server: the requests of " + p.Name, Server: "hello", TLS: p.TLS, Unit: "requests", RequestsEach: 1,
		}
		// Two measurements, each half as long as the phase.
		r, measured, err := b.run(ctx, h, load.Run{Pool: pool, Work: hello(same), WarmUp: b.warmUp() / 2, Measure: b.measure() / 2}, nil)
		if err != nil {
			return 0, err
		}
		if r.Failed > 0 || r.Completed == 0 {
			b.void("%s: the hello world server answered %d requests and failed %d (%v), so there is no baseline", h.Name, r.Completed, r.Failed, r.Reasons)
		}
		eachHello += measured.CPUEach() / 2
		return r.PerSecond(), nil
	}
	b.catchUp(ctx, 0)
	before, err := side("before")
	if err != nil {
		return nil, err
	}
	began, notices := time.Now(), b.notices()
	r, measured, err := b.profiled(ctx, p, run)
	if err != nil {
		return nil, err
	}
	if made := r.Next - run.From; b.catchUp(ctx, notices+made) {
		measured.SustainedPerSecond = float64(made) / time.Since(began).Seconds()
	} else {
		b.note("%s: the bank stopped sending notices or webhooks before it had sent all, so there is no sustained rate.", p.Name)
	}
	at := len(b.result.Phases) - 1
	after, err := side("after")
	if err != nil {
		return nil, err
	}
	phase := &b.result.Phases[at]
	base := &report.Baseline{Name: "hello-" + p.Name, Before: before, After: after, PerSecond: (before + after) / 2}
	if high, low := max(before, after), min(before, after); high > unsteady*low {
		b.note("Before and after %s, the hello world server handled %.0f and %.0f requests per second. So the machine's speed changed, and the share of %s is not reliable.", p.Name, before, after, p.Name)
	}
	if base.PerSecond > 0 {
		base.Ratio = phase.PerSecond / base.PerSecond
	}
	if each := phase.CPUEach(); each > 0 {
		base.CPURatio = eachHello / each
	}
	phase.Baseline = base
	b.Say("  %-22s %9.1f %% of the hello world server's rate, %.1f %% by processor time", "", 100*base.Ratio, 100*base.CPURatio)
	b.Say("  %-22s %9.0f %s/s sustained, with every notice and webhook", "", phase.SustainedPerSecond, p.Unit)
	return r, nil
}

// profiled makes a closed run and profiles the bank.
func (b *bench) profiled(ctx context.Context, p report.Phase, run load.Run) (*load.Result, *report.Phase, error) {
	wait := b.profile(ctx, p.Name, run.WarmUp)
	r, phase, err := b.run(ctx, p, run, nil)
	return r, phase, errors.Join(err, wait())
}

// profile starts two profiles of the bank: of processor time from the end of the warm-up, and of allocations from now.
// The returned function ends them and adds them to the result.
func (b *bench) profile(ctx context.Context, phase string, warmUp time.Duration) func() error {
	if b.ProfileDir == "" {
		return func() error { return nil }
	}
	before, heapErr := b.target.heap(ctx)
	var (
		cpu    []byte
		cpuErr error
		wait   sync.WaitGroup
	)
	wait.Go(func() {
		if pause(ctx, warmUp) == nil {
			cpu, cpuErr = b.target.cpu(ctx, b.measure())
		}
	})
	return func() error {
		wait.Wait()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if cpuErr == nil {
			cpuErr = b.keep(phase, "cpu", "cpu", cpu)
		}
		var after []byte
		if heapErr == nil {
			after, heapErr = b.target.heap(ctx)
		}
		if heapErr == nil {
			after, heapErr = report.Allocated(before, after)
		}
		if heapErr == nil {
			heapErr = b.keep(phase, "allocs", "alloc_space", after)
		}
		if err := errors.Join(cpuErr, heapErr); err != nil {
			b.note("Some profiles of %s are missing: %v.", phase, err)
		}
		return nil
	}
}

// keep writes a profile to a file, and adds its summary to the result.
func (b *bench) keep(phase, kind, sample string, text []byte) error {
	p, err := report.ReadProfile(text, sample, func(f string) bool { return strings.HasPrefix(f, "netbank/") })
	if err != nil {
		return err
	}
	p.Phase, p.Kind, p.File = phase, kind, phase+"-"+kind+".pprof"
	if err := os.WriteFile(filepath.Join(b.ProfileDir, p.File), text, 0o644); err != nil {
		return fmt.Errorf("scenario: %w", err)
	}
	b.result.Profiles = append(b.result.Profiles, *p)
	return nil
}
