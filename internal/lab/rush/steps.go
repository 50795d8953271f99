package rush

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/bench/flow"
	"netbank/bench/people"
	"netbank/cluster/verdict"
)

// The crowd, in customers a second, and the bank that meets it. The rates are small enough for two processors.
const (
	calmRate, lineRate, peakRate = 2, 10 * calmRate, 20 * calmRate
	hospitalRate                 = 1
	workerSignIns                = 12
	emergencyWorkers             = 6
	// mandateShare is the part of the announced sale that is paid by mandate.
	mandateShare = .5
	campaignLead = 10 * time.Second
	campaignFor  = 20 * time.Second
	outageFor    = 8 * time.Second
	// readFor is the time to read a step, and stepLimit the longest wait for its condition.
	readFor   = 14 * time.Second
	stepLimit = 45 * time.Second
)

// run goes through all steps, whether or not their conditions come.
func (t *tour) run(ctx context.Context) error {
	for _, step := range []func(context.Context){t.calm, t.line, t.bottleneck, t.scaleOut, t.outage, t.ebb, t.campaign} {
		if step(ctx); ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return t.account(ctx)
}

func isCalm(r reading) bool { return r.level == verdict.Good && r.line == 0 && r.settled > 0 }

func (t *tour) calm(ctx context.Context) {
	t.step("1. An ordinary day")
	t.say("A shop sends %d customers a second to the bank. Each signs in, checks the payment and types a one-time code. Then the bank debits the account in its core banking system.", calmRate)
	t.bank.send(calmRate, 0)
	t.hold(ctx, readFor/2)
	if t.await(ctx, "calm", stepLimit, isCalm) {
		t.quote()
	}
}

func (t *tour) line(ctx context.Context) {
	t.step("2. A sale that nobody announced")
	t.say("%d times as many customers come, %d a second. The bank's only worker can check %d passwords a second.", lineRate/calmRate, lineRate, workerSignIns)
	t.bank.send(lineRate, 0)
	if t.await(ctx, "a line", stepLimit, func(r reading) bool { return r.line >= lineRate }) {
		t.say("A line has formed: %d customers see their place and their wait instead of an error page. Those who are let in go on paying, %.0f a second.", t.last.line, t.last.settled)
		t.hold(ctx, readFor/2)
	}
}

func (t *tour) bottleneck(ctx context.Context) {
	t.step("3. What is the bottleneck?")
	t.say("The crowd grows to %d times, %d a second. More workers would not help a slow core, so the operator asks first.", peakRate/calmRate, peakRate)
	t.say("Meanwhile another partner, a hospital, sends %d patient a second to pay a bill.", hospitalRate)
	t.bank.send(peakRate, 0)
	t.bank.sendPatients(hospitalRate)
	t.hold(ctx, readFor-2*wave)
	t.bank.sendPatients(0)
	t.hold(ctx, 2*wave) // so that the last patients do not owe their turns to the scale-out
	if t.await(ctx, "sign-in as the bottleneck", stepLimit, func(r reading) bool { return r.bottleneck.What == "sign-in" }) {
		t.quote()
		t.say("It names the bottleneck: “%s. %s”", t.last.bottleneck.Text, t.last.bottleneck.Advice())
	}
}

func (t *tour) scaleOut(ctx context.Context) {
	t.step("4. An emergency scale-out")
	t.say("In 2010 a bank closed for an hour to add machines. This one stays open:")
	before, asked := t.last, time.Now()
	t.operate(ctx, "scale", "out", "--to", strconv.Itoa(emergencyWorkers), "--for", "1h", "--reason", "a sale", "--wait", stepLimit.String(), "--yes")
	fastest := 0.
	relieved := func(r reading) bool {
		fastest = max(fastest, r.settled)
		return r.line == 0 && r.workers == emergencyWorkers && fastest > before.settled
	}
	if t.await(ctx, "the end of the line", stepLimit, relieved) {
		t.say("%.0f s after the command nobody waits, where %d did.", time.Since(asked).Seconds(), before.line)
		t.watch(ctx, readFor/2, func(r reading) bool { // the line can end before its customers have paid
			fastest = max(fastest, r.settled)
			return false
		})
		t.say("Payments rose from %.0f to as many as %.0f a second.", before.settled, fastest)
	}
}

func (t *tour) outage(ctx context.Context) {
	t.step("5. The core goes away")
	t.say("The core refuses connections for %v, and the sale goes on. The shop lets the bank book its payments later (bookBy).", outageFor)
	if err := t.bank.cutCore(ctx, true); err != nil {
		t.miss("the outage", "the core was not stopped: %v", err)
		return
	}
	t.hold(ctx, outageFor)
	err := t.bank.cutCore(ctx, false)
	back := time.Now()
	switch {
	case ctx.Err() != nil:
		return
	case err != nil:
		t.miss("the core's return", "the core was not started again: %v", err)
		return
	case t.last.backlog == 0:
		t.miss("a backlog", "the bank has accepted no payment without the core.")
		return
	}
	t.say("%d customers have confirmed, read “Confirmed, not paid yet”, and left. Their payments wait in the journal, and the shop ships nothing yet. Now the core is back.", t.last.backlog)
	if t.await(ctx, "the end of the backlog", stepLimit, func(r reading) bool { return r.backlog == 0 }) {
		t.say("%.0f s later the bank has sent the whole backlog to the core. No customer and no operator had to act.", time.Since(back).Seconds())
	}
}

func (t *tour) ebb(ctx context.Context) {
	t.step("6. The sale ends")
	t.bank.send(calmRate, 0)
	t.hold(ctx, readFor/2)
	t.compareWaits(ctx)
	t.operate(ctx, "scale", "in", "--reason", "the sale is over", "--wait", stepLimit.String(), "--yes")
	if t.await(ctx, "calm after the sale", stepLimit, isCalm) {
		t.quote()
	}
}

// compareWaits says how the hospital's customers fared during the sale.
func (t *tour) compareWaits(ctx context.Context) {
	allLeft := func(reading) bool { return t.bank.waits().running == 0 }
	if !t.await(ctx, "the sale's last customers", stepLimit, allLeft) {
		return
	}
	waits := t.bank.waits()
	paid, hospital := summarize(waits.hospital)
	_, shop := summarize(waits.shop)
	t.say("Of the hospital's %d patients, %d paid. Their median wait in line was %.1f s. That of the shop's %d customers who came at the same time was %.1f s.",
		len(waits.hospital), paid, hospital.Seconds(), len(waits.shop), shop.Seconds())
	allPaid := paid > 0 && paid == len(waits.hospital)
	if !allPaid || hospital > shop/2 {
		t.miss("the hospital's short wait", "all patients should have paid, after a much shorter wait than the shop's customers.")
		return
	}
	t.say("Partners share the line's turns, so one partner's sale does not stop the others.")
}

// summarize returns how many customers paid, and the median wait of all.
func summarize(waits []people.Wait) (paid int, median time.Duration) {
	if len(waits) == 0 {
		return 0, 0
	}
	var took []time.Duration
	for _, w := range waits {
		took = append(took, w.Took)
		if w.Paid {
			paid++
		}
	}
	slices.Sort(took)
	return paid, took[len(took)/2]
}

func (t *tour) campaign(ctx context.Context) {
	t.step("7. The same crowd, announced")
	t.say("This time the shop gives notice (POST /v1/campaigns): %d payments a second for %v. %.0f %% are debits under a mandate, which need no sign-in.", peakRate, campaignFor, 100*mandateShare)
	start, ordinary := time.Now().Add(campaignLead), t.last.workers
	notice := flow.Notice{Name: "The announced sale", Start: start, End: start.Add(campaignFor), Expected: []flow.Step{{TPS: peakRate}}, MandateShare: mandateShare}
	c, err := t.bank.Announce(&notice, "announced-sale")
	if err != nil {
		t.miss("the notice", "the bank did not take the notice: %v", err)
		return
	}
	t.say("The bank answers %s, and grants %d a second. The sale begins in %v.", c.Status, granted(&c), campaignLead)
	if t.await(ctx, "workers ahead of the sale", time.Until(start), func(r reading) bool { return r.workers > ordinary }) {
		t.hold(ctx, time.Until(start))
		t.say("The sale begins. %d workers serve already, and no operator has done anything.", t.last.workers)
	}
	t.bank.send(peakRate*(1-mandateShare), peakRate*mandateShare)
	longest, refused, looks, most := 0, false, 0, 0
	observe := func(r reading) bool {
		longest, refused, looks, most = max(longest, r.line), refused || r.refused > 0, looks+1, max(most, r.workers)
		return false
	}
	t.watch(ctx, time.Until(notice.End)-wave, observe) // the crowd follows up to a wave later
	t.bank.send(calmRate, 0)
	t.watch(ctx, time.Until(notice.End), observe)
	switch {
	case ctx.Err() != nil:
		return
	case looks == 0:
		t.miss("a sale without a queue", "the bank gave no figures during the sale.")
	case longest > 0:
		t.miss("a sale without a queue", "up to %d customers waited in line.", longest)
	case refused:
		t.miss("a sale without a queue", "nobody waited in line, but some requests were refused.")
	default:
		t.say("The sale is over. The bank reported no line and no refusal.")
	}
	if most > ordinary && t.await(ctx, "the removal of the sale's workers", stepLimit, func(r reading) bool { return r.workers <= ordinary }) {
		t.say("The bank has taken the sale's workers back by itself: %d of %d is left.", t.last.workers, most)
	}
	if c, err = t.bank.Campaign(c.CampaignID); err != nil {
		t.miss("the campaign's figures", "the bank does not report the campaign: %v", err)
		return
	}
	t.say("Its account of the campaign: %d a second asked, %d granted; %d payments offered, %d settled.", peakRate, granted(&c), c.Offered, c.Settled)
}

// granted returns the rate that was granted for a campaign of one step; 0 if the bank has not decided.
func granted(c *flow.Campaign) int {
	if len(c.Granted) == 0 {
		return 0
	}
	return c.Granted[0].TPS
}

// account ends the tour. Its error says that money is not right, or could not be checked.
func (t *tour) account(ctx context.Context) error {
	t.step("8. The audit")
	found, err := t.bank.audit(ctx)
	if err != nil {
		return fmt.Errorf("the audit: %w", err)
	}
	if !found.OK() {
		return fmt.Errorf("the bank's records disagree: %v", found)
	}
	t.say("%d statements to customers and partners were compared with the bank's journal and the core's ledger: "+
		"%d payments settled, %d debited, %d unresolved, no findings.", found.Told, found.Settled, found.Debited, found.Unresolved)
	r, err := t.bank.report(ctx)
	if err != nil {
		return fmt.Errorf("the monthly report: %w", err)
	}
	sum := &r.Total
	t.say("The monthly report (`netbank report`): %d payments created, %d settled (%d by mandate), %d failed, %d still open; %d requests refused.",
		sum.Created, sum.Settled, found.ByMandate, sum.Ended-sum.Settled, sum.Created-min(sum.Ended, sum.Created), sum.Refusals)
	if len(t.missed) > 0 {
		t.say("Not as expected in this run: %s. A machine that is busy with other work can cause that.", strings.Join(t.missed, "; "))
	}
	t.step("What was real")
	t.say("Real: the nodes, their replicated journal, the pages, the line, the partner API, the commands, and every figure above.")
	t.say("Simulated: the core (%d payments a second), the partners, and the customers, who type %.0f times as fast as people and share %d mandates. "+
		"Workers are processes on this machine, with cheap password hashes and a limit of %d sign-ins a second in place of a machine's. They start %v before a campaign, not ten minutes.",
		coreCapacity, 1/pace, linked, workerSignIns, campaignLead)
	return nil
}
