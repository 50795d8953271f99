package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"netbank/internal/lab/harness"
)

const (
	hardDay Fault = "day" // all of dayFaults, on one bank
	// dayLengthMin leaves more than recoveryMax between a repair and the next fault.
	dayLengthMin = 25 * time.Minute
	atCore       = "core"
	// The sale begins and ends with these faults, by their index. Its line lasts for some more.
	saleFirstFault = 7
	saleLastFault  = 9
	// shortWait is the median wait in line that the hospital may have during the sale, and that the shop must exceed.
	shortWait = 5 * time.Second
)

// dayFaults come one after the other. The only restart of a node is first, so that it hides no leak. A closed log cannot
// be repaired, so it is last. The steps of all clocks stay, and are together less than the journal follows in an hour.
var dayFaults = []sickCase{
	{sickness{fault: Kill}, 0, atLeader},
	{sickness{fault: slowDisk}, 700 * time.Millisecond, atLeader},
	{sickness{fault: CoreSlow}, 0, atCore},
	{sickness{fault: closedIn}, 0, atLeader},
	{sickness{fault: ClockStep}, 8 * time.Hour, atLeader},
	{sickness{fault: CoreAway}, 0, atCore},
	{sickness{fault: silentNames}, 0, atLeader},
	{sickness{fault: Pause}, 0, atLeader},
	{sickness{fault: pausedStepped}, 7 * time.Second, atAll},
	{sickness{fault: closedOut}, 0, atLeader},
	{sickness{fault: clocksBack}, 20 * time.Second, atAll},
	{sickness{fault: slowDisk}, 1500 * time.Millisecond, atFollower},
	{sickness{fault: pausedSlewed}, 7 * time.Second, atLeader},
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

func planSale(length time.Duration) (begins, ends time.Duration) {
	plan := planDay(length)
	return plan[saleFirstFault].began, plan[saleLastFault].ended
}

// runDay sends payments through all faults, and writes the chart.
func (t *trial) runDay(ctx context.Context, length time.Duration) error {
	if err := t.stateCapacity(); err != nil {
		return err
	}
	t.began = time.Now()
	var all sync.WaitGroup
	var used []usage
	var unsent error
	all.Go(func() { t.measure(ctx, length) })
	all.Go(func() { unsent = t.sendCustomers(ctx, length) })
	all.Go(func() { used = t.watchUsage(ctx, length) })
	plan := planDay(length)
	var broken error
	for _, p := range plan {
		if err := t.runPeriod(ctx, p); err != nil {
			broken = errors.Join(broken, fmt.Errorf("%s: %w", p, err))
		}
	}
	all.Wait()
	debits, pages, later := byChannel(t.attempts)
	for _, c := range []channel{debits, pages, later} {
		unpaid := slices.DeleteFunc(slices.Clone(c.attempts), func(a attempt) bool { return a.settled })
		say("  %d of %d %s failed or were late; %d were not seen to settle", countFailed(c.attempts), len(c.attempts), c.name, len(unpaid))
	}
	return errors.Join(unsent, broken, judgeSale(length, t.attempts), drawDay(t.rig.dir, plan, t.attempts, used))
}

// channel is payments that are judged together, so that the many debits cannot hide a failure of the pages.
type channel struct {
	name     string
	attempts []attempt
}

// byChannel separates the attempts, and takes out the wait in line, which judgeSale judges. Each begins at its customer's turn,
// unless it is late only with the time that it lost before the line. A fault would otherwise seem to last as long as the line.
func byChannel(attempts []attempt) (debits, pages, later channel) {
	debits.name = "debits"
	pages.name = "payments on the pages"
	later.name = "payments with bookBy"
	for _, a := range attempts {
		a.took -= a.waited
		fromTurn := a
		fromTurn.took -= a.beforeLine
		if a.inTime() || !fromTurn.inTime() {
			a.at += a.waited
		}
		switch a.kind {
		case plainDebit:
			debits.attempts = append(debits.attempts, a)
		case laterPayment:
			later.attempts = append(later.attempts, a)
		default:
			pages.attempts = append(pages.attempts, a)
		}
	}
	return debits, pages, later
}

// judgeSale checks that the sale has had a line, and that the hospital's customers and those with a bookBy have hardly waited in it.
func judgeSale(length time.Duration, attempts []attempt) error {
	begins, ends := planSale(length)
	shop := medianWait(attempts, shopPayment, begins, ends)
	hospital := medianWait(attempts, hospitalPayment, begins, ends)
	later := medianWait(attempts, laterPayment, begins, ends)
	say("  the sale: the median wait in line was %.1f s for the shop, %.1f s with bookBy, and %.1f s for the hospital",
		shop.Seconds(), later.Seconds(), hospital.Seconds())
	if shop <= shortWait || max(hospital, later) > shortWait {
		return fmt.Errorf("during the sale, the shop's customers without bookBy and only they should wait for more than %v", shortWait)
	}
	return nil
}

// medianWait is that of the customers who came in a span of time, or 0 if none did.
func medianWait(attempts []attempt, kind paymentKind, from, until time.Duration) time.Duration {
	var waits []time.Duration
	for _, a := range attempts {
		if a.kind == kind && a.at >= from && a.at < until {
			waits = append(waits, a.waited)
		}
	}
	if len(waits) == 0 {
		return 0
	}
	slices.Sort(waits)
	return waits[len(waits)/2]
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
	debits, pages, later := byChannel(attempts)
	return errors.Join(p.judge(debits), p.judge(pages), p.judge(later))
}

func (t *trial) sleepUntil(ctx context.Context, at time.Duration) bool {
	return harness.Sleep(ctx, time.Until(t.began.Add(at)))
}

// judge prints how soon payments settled again, after the fault and after its repair. No bank can hide a fault of its core.
func (p period) judge(c channel) error {
	afterFault, failedBefore := recoveryBetween(c.attempts, p.began, p.repaired)
	afterRepair, failedAfter := recoveryBetween(c.attempts, p.repaired, p.ended)
	say("  %s: %s failed until %.1f s after the fault and %.1f s after its repair; %d in all",
		p, c.name, afterFault.Seconds(), afterRepair.Seconds(), failedBefore+failedAfter)
	longest := afterRepair
	if p.role != atCore {
		longest = max(afterFault, afterRepair)
	}
	if longest > recoveryMax {
		return fmt.Errorf("%s still failed after %.1f s", c.name, longest.Seconds())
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
