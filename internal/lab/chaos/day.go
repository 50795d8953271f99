package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
)

const (
	hardDay Fault = "day" // all of dayFaults, on one bank
	// dayLengthMin leaves more than recoveryMax between a repair and the next fault.
	dayLengthMin = 25 * time.Minute
	atCore       = "core"
)

// dayFaults come one after the other. The only restart of a node is first, so that it hides no leak. A closed log cannot
// be repaired, so it is last.
var dayFaults = []sickCase{
	{sickness{fault: Kill}, 0, atLeader},
	{sickness{fault: slowDisk}, 700 * time.Millisecond, atLeader},
	{sickness{fault: CoreSlow}, 0, atCore},
	{sickness{fault: closedIn}, 0, atLeader},
	{sickness{fault: ClockStep}, 8 * time.Hour, atLeader},
	{sickness{fault: CoreAway}, 0, atCore},
	{sickness{fault: Pause}, 0, atLeader},
	{sickness{fault: closedOut}, 0, atLeader},
	{sickness{fault: silentNames}, 0, atLeader},
	{sickness{fault: slowDisk}, 1500 * time.Millisecond, atFollower},
	{sickness{fault: closedOut}, 0, atWorker},
	{sickness{fault: blockedLog}, 0, atLeader},
	{sickness{fault: closedLog}, 0, atLeader},
}

// period is the part of a day that belongs to one fault.
type period struct {
	sickCase
	began, repaired, ended time.Duration
}

// planDay divides a day evenly among the faults, a calm start and a calm end.
func planDay(length time.Duration) (plan []period) {
	each := length / time.Duration(len(dayFaults)+2)
	for i, s := range dayFaults {
		began := time.Duration(i+1) * each
		plan = append(plan, period{s, began, began + each*3/4, began + each})
	}
	return plan
}

// runDay sends steady payments through all faults, and writes the chart.
func (t *trial) runDay(ctx context.Context, length time.Duration) error {
	if err := t.stateCapacity(2 * t.rate); err != nil {
		return err
	}
	t.began = time.Now()
	var all sync.WaitGroup
	var used []usage
	all.Go(func() { t.measure(ctx, length) })
	all.Go(func() { used = t.watchUsage(ctx, length) })
	plan := planDay(length)
	var broken error
	for _, p := range plan {
		if err := t.runPeriod(ctx, p); err != nil {
			broken = errors.Join(broken, fmt.Errorf("%s: %w", p, err))
		}
	}
	all.Wait()
	say("  %d of %d payments failed or were late", countFailed(t.attempts), len(t.attempts))
	return errors.Join(broken, drawDay(t.rig.dir, plan, t.attempts, used))
}

func (t *trial) stateCapacity(perSecond int) error {
	var now ops.Policy
	if err := t.rig.operate(t.rig.nodes[0], http.MethodGet, "/api/v1/policy", nil, &now); err != nil {
		return err
	}
	next := ops.PolicyRequest{Fence: now.Version, Shares: now.Shares, CoreCapacity: &perSecond, Reason: "chaos"}
	return t.rig.operate(t.rig.nodes[0], http.MethodPost, "/api/v1/policy", &next, nil)
}

func (t *trial) runPeriod(ctx context.Context, p period) error {
	t.sleepUntil(ctx, p.began)
	sick, leader, err := t.choose(ctx, p.role)
	if err != nil {
		return err
	}
	repair := t.heal
	if slices.Contains(Faults(), p.fault) {
		repair, err = t.rig.do(Step{Fault: p.fault, Node: sick.number, By: p.by})
	} else {
		err = t.sicken(ctx, p.sickCase, sick, leader)
	}
	if err != nil {
		return err
	}
	t.sleepUntil(ctx, p.repaired)
	if err := repair(); err != nil {
		return err
	}
	t.sleepUntil(ctx, p.ended)
	t.lock.Lock()
	attempts := t.attempts // which are only appended to
	t.lock.Unlock()
	return p.judge(attempts)
}

func (t *trial) sleepUntil(ctx context.Context, at time.Duration) bool {
	return harness.Sleep(ctx, time.Until(t.began.Add(at)))
}

// judge prints how soon payments settled again, after the fault and after its repair. No bank can hide a fault of its core.
func (p period) judge(attempts []attempt) error {
	afterFault, failedBefore := recoveryBetween(attempts, p.began, p.repaired)
	afterRepair, failedAfter := recoveryBetween(attempts, p.repaired, p.ended)
	say("  %s: payments failed until %.1f s after the fault and %.1f s after its repair; %d in all",
		p, afterFault.Seconds(), afterRepair.Seconds(), failedBefore+failedAfter)
	longest := afterRepair
	if p.role != atCore {
		longest = max(afterFault, afterRepair)
	}
	if longest > recoveryMax {
		return fmt.Errorf("payments still failed after %.1f s", longest.Seconds())
	}
	return nil
}

// recoveryBetween is the recovery from one event until the next. Payments that may be under way at an event belong to it.
func recoveryBetween(attempts []attempt, event, next time.Duration) (after time.Duration, failed int) {
	between := slices.DeleteFunc(slices.Clone(attempts), func(a attempt) bool {
		return a.at < event-paymentTimeMax || a.at >= next-paymentTimeMax
	})
	if len(between) == 0 {
		return next - event, 0
	}
	return max(recovery(between)-event, 0), countFailed(between)
}

func countFailed(attempts []attempt) (failed int) {
	for _, a := range attempts {
		if !a.inTime() {
			failed++
		}
	}
	return failed
}
