package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

// Limits of the scenario overload.
const (
	// confirmObjective is how long a customer who has sent the code may have to wait for a definite answer.
	confirmObjective = 2 * time.Second
	// ordinary is the load before each rush, as a share of the core's peak. It lasts for overloadLead, but not longer
	// than the measurement. A real bank has also used its core normally before a sale starts. Without this phase, the
	// bank would have to notice at the start of the rush that the core has become a hundred times slower (see healed).
	ordinary     = .5
	overloadLead = 6 * time.Second
	// overloadWarmUp is how long the rush lasts before it is measured, because queues and convoys need time to build
	// up. It is never longer than the measurement.
	overloadWarmUp = 4 * time.Second
	// overloadGrace is how long flows may continue when no new customers come.
	overloadGrace = 15 * time.Second
	// lineStay is how long customers stay in the waiting line, if there is one.
	lineStay = 30 * time.Second
	// healed is the core's speed after the load has ended. Even thousands of calls are then answered within a second, and
	// before the audit.
	healed = 10_000.
	// customerConnections limits the connections of customers. Each customer who waits for an answer needs one.
	customerConnections = 16_000
	// narrowCore is the reference core (ps: σ 0.02, κ 0.00024, knee near 64) with an eighth of its capacity: with n
	// calls inside, it behaves like the reference core with 8n. This allows one small machine to offer ten times its
	// peak. On larger machines, the reference core itself can be used.
	narrowCore      = "ps:0.16,0.01536"
	narrowCoreSeats = 8
)

const overloadScenario = "overload"

// overload offers multiples of the core's peak to a bank with admission control and to one without.
func overload() *Scenario {
	return &Scenario{
		Name: overloadScenario,
		Help: "more customers than the core can serve: how many pay, who has to act again, and how long they wait",
		Defaults: Options{
			Seconds: 20, CoreModel: narrowCore, CoreSeats: narrowCoreSeats, Pace: .1, Multiples: []float64{.5, .9, 1.2, 2, 5, 10},
			Arms: []string{report.ArmOff, report.ArmOn}, Habits: "impatient", Customers: 120_000, Line: true,
			PeerOptions: PeerOptions{HistoryRows: historyRows},
		},
		Short: Options{Seconds: 5, Multiples: []float64{.5, 8}, Customers: 60_000},
		run:   func(ctx context.Context, b *bench) error { return b.overload(ctx) },
	}
}

func (b *bench) overload(ctx context.Context) error {
	if n, ok := bottlenecks[b.Bottleneck]; ok {
		return (&bottleneckRun{bench: b, bottleneck: n}).run(ctx)
	}
	b.result.Asked = "In 2010, the core systems behind the banks' pages got more work than they could handle. A core with too many requests at once " +
		"does not just fall behind: it gets slower at everything, waiting customers press the button again, and soon almost nothing " +
		"finishes. This run offers multiples of the core's highest rate to a bank. " + rushQuestion
	if err := b.findPeak(ctx); err != nil {
		return err
	}
	t := b.rushTimes(b.Line)
	each := t.lead + t.warmUp + b.measure() + t.coolDown + overloadGrace + 8*time.Second
	b.Plan(time.Duration(len(b.Arms)*len(b.Multiples))*each + time.Duration(len(b.Arms))*10*time.Second)
	for _, arm := range b.Arms {
		if err := b.overloadArm(ctx, arm); err != nil {
			return fmt.Errorf("%s: %w", arm, err)
		}
	}
	most := slices.Max(b.Multiples)
	b.overloadHeadlines()
	b.admittedHeadlines()
	b.rushHeadlines(most)
	b.tierHeadlines(most)
	b.frontHeadlines(fmt.Sprintf("confirmed in time at %v × the core's peak", most), func(arm string) string { return overloadName(arm, most) })
	if b.Cold {
		b.note("Each load meets a bank that has just started and has never used its core. Goodput counts from %v after the first customer.", t.warmUp)
	} else {
		b.note("Each load follows %v of ordinary traffic, on a bank that has also served the earlier loads. Goodput counts from %v after the rush begins.", t.lead, t.warmUp)
	}
	b.note("A fifth of the customers have the professional edition (tier 0), the others the mass edition (tier 1). The steps %q and %q show their confirmations apart.", people.StepWordProfessional, people.StepWordMass)
	if b.Line {
		b.note("With admission control, new customers wait in a line for up to %v before they sign in. Goodput counts all customers who were served after the warm-up, whenever they came. The wait in the line is measured separately, as the step %q.", t.stay, people.StepLine)
	} else {
		b.leftOut("The waiting line, because of --no-line.")
	}
	b.noteRush()
	return nil
}

// habits returns the behaviour of customers in overload.
func (b *bench) habits() people.Habits {
	h := people.Impatient()
	if b.Habits == "patient" {
		h = people.Patient()
	}
	if b.Human {
		h.Think = people.Think{SignIn: humanPage, Confirm: humanPage, Code: humanPage}
	}
	return b.customers(h)
}

// overloadArm offers all multiples to one bank or, for a cold start, each to a new one.
func (b *bench) overloadArm(ctx context.Context, arm string) error {
	if !b.Cold {
		return b.overloadBank(ctx, arm, arm, b.Multiples...)
	}
	for _, multiple := range b.Multiples {
		if err := b.overloadBank(ctx, arm, fmt.Sprintf("%s, %v × the peak", arm, multiple), multiple); err != nil {
			return err
		}
	}
	return nil
}

// overloadBank starts a bank, offers it some multiples and audits it under a name.
func (b *bench) overloadBank(ctx context.Context, arm, name string, multiples ...float64) error {
	b.Do(arm + ": starting a bank")
	bank := b.bankOf(arm)
	bank.Tiers, bank.Mandates = true, b.DebitLoad > 0
	if err := b.raise(ctx, bank); err != nil {
		return err
	}
	defer b.lower()
	if err := b.prepareCore(ctx, arm); err != nil {
		return err
	}
	var mandates []string
	if bank.Mandates {
		m, err := b.mandates(ctx, rushMandates)
		if err != nil {
			return err
		}
		defer m.close()
		mandates = m.ids
	}
	waits := [3]float64{}
	for _, multiple := range multiples {
		if err := b.overloadStep(ctx, arm, multiple, mandates); err != nil {
			return fmt.Errorf("at %v times the core's peak: %w", multiple, err)
		}
		if b.Line && arm == report.ArmOn {
			at := fmt.Sprintf("at %v times the core's peak", multiple)
			if _, err := b.countWaits(ctx, at, at, &waits); err != nil {
				return err
			}
		}
	}
	return b.audit(ctx, name)
}

// setCoreSpeed multiplies the speed of the simulated core. PostgreSQL has only one.
func (b *bench) setCoreSpeed(ctx context.Context, speed float64) error {
	if b.Postgres {
		return nil
	}
	return b.target.coreSpeed(ctx, speed)
}

// prepareCore gives a named core its calls, and states the core's capacity if the options ask for that.
func (b *bench) prepareCore(ctx context.Context, arm string) error {
	if core, ok := namedCores[b.Core]; ok {
		if err := b.target.coreVariation(ctx, core.variation, b.Seed); err != nil {
			return err
		}
	}
	if !b.Stated || arm != report.ArmOn {
		return nil
	}
	return b.target.Operate(ctx, "policy", "set", "--core-capacity", strconv.Itoa(max(int(math.Round(b.top.DebitsPerSecond)), 1)))
}

// overloadStep offers one multiple of the core's peak, and then waits until no payment is being processed.
func (b *bench) overloadStep(ctx context.Context, arm string, multiple float64, mandates []string) error {
	speed, peak := cmp.Or(b.CoreSpeed, 1), b.top.DebitsPerSecond
	if err := b.setCoreSpeed(ctx, speed); err != nil {
		return err
	}
	offered := multiple * peak
	b.Do(fmt.Sprintf("%s: %.0f customers per second, %v × the core's peak", arm, offered, multiple))
	phases := []report.Phase{{
		Name: overloadName(arm, multiple), Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Flow],
		What: fmt.Sprintf("%.0f customers per second, %v times the core's peak, come from the shop, sign in and confirm", offered, multiple),
		Arm:  arm, Multiple: multiple, PeakPerSecond: peak, OfferedPerSecond: offered,
	}}
	lined := b.Line && arm == report.ArmOn
	t := b.rushTimes(lined)
	job := people.Job{
		Kind: people.Flow, Curve: t.curve(min(offered, ordinary*peak), offered), WarmUp: t.lead + t.warmUp, Measure: b.measure(),
		CoolDown: t.coolDown, Grace: t.grace, Habits: b.habits(), SLO: confirmObjective, Connections: customerConnections, Tiers: true, Trace: true,
		Dismiss: b.long(),
	}
	if f := b.front(arm); lined || f != nil {
		job.Habits.Watch, job.Habits.Spins = people.QueueWatch, f != nil && f.Proxy.Queues
	}
	if job.Dismiss || job.Habits.Spins {
		job.Grace = max(job.Grace, job.Habits.Watch+job.Habits.Patience)
	}
	// Customers in the line are served some time after they arrive, and a cold start shows in the first ones. So everyone who
	// came during the rush counts, at the time when they were served.
	whole := lined || b.Cold || b.long()
	if whole {
		job.WarmUp, job.Measure, job.Habits.Queues = t.lead, t.warmUp+b.measure(), t.stay
	}
	jobs := []people.Job{job}
	if len(mandates) > 0 {
		rate := b.DebitLoad * peak
		jobs = append(jobs, people.Job{
			Kind: people.Debit, Mandates: mandates, Curve: t.curve(0, rate), WarmUp: t.lead, Measure: t.length, Grace: overloadGrace,
			SLO: confirmObjective, Connections: b.Connections,
		})
		phases = append(phases, report.Phase{
			Name: phases[0].Name + "-mandate", Server: "bank", TLS: true, Unit: "payments", RequestsEach: requestsEach[people.Debit],
			Arm: arm, OfferedPerSecond: rate,
			What: fmt.Sprintf("%.1f debits per second under mandates beside the rush, each sent once", rate),
		})
	}
	var changes []coreChange
	if t.slowFor > 0 {
		changes = []coreChange{{at: t.lead + t.slowFrom, speed: slowTo * speed}, {at: t.lead + t.slowFrom + t.slowFor, speed: speed}}
	}
	w, changed := b.watching(ctx, t.look), b.changing(ctx, changes)
	outcomes, err := b.together(ctx, phases, jobs)
	w.end(ctx, b.target)
	if err := errors.Join(err, changed()); err != nil {
		return err
	}
	done := &b.result.Phases[len(b.result.Phases)-len(phases)]
	if whole {
		var inTime float64
		done.PerSecond, inTime = servedFrom(done, t.warmUp)
		done.GoodputPercent = 100 * inTime / peak
	}
	done.Admitted, done.Waiting, done.Inside = w.admitted(), int64(w.queued), int64(w.seats)
	if sent := stepNamed(done, "create").Completed; b.long() && lined && float64(sent) < reaching*float64(done.Offered) {
		b.void("%s: the shop could send only %d of %d customers to the bank, so the machine was measured; use an idle one or a slower core",
			done.Name, sent, done.Offered)
	}
	settled, err := b.settlements(ctx)
	if err != nil {
		return err
	}
	done.Rush = t.figures(b.top, outcomes, settled, w.all)
	b.Say("  %v; within %v: %.1f %% of the peak", done.Rush, confirmObjective, done.GoodputPercent)
	return b.heal(ctx, fmt.Sprintf("%s at %v times the peak", arm, multiple))
}

// heal makes the core fast after a load has ended, and waits until no payment is being processed.
func (b *bench) heal(ctx context.Context, after string) error {
	if err := b.setCoreSpeed(ctx, healed); err != nil {
		return err
	}
	if err := b.auditor.Drain(ctx, false, auditPatience); err != nil && ctx.Err() == nil {
		b.fail("%s: %v, and no progress for %v with a healed core", after, err, auditPatience)
	}
	return ctx.Err()
}

// servedFrom returns how many flows were completed per second, and how many of them in time, from an offset until
// customers stop coming.
func servedFrom(p *report.Phase, from time.Duration) (completed, inTime float64) {
	first, last := int((from+time.Second-1)/time.Second), min(int(p.Seconds), len(p.Timeline))
	for _, second := range p.Timeline[min(first, last):last] {
		completed += float64(second.Completed)
		inTime += float64(second.InSLO)
	}
	seconds := max(float64(last-first), 1)
	return completed / seconds, inTime / seconds
}

// overloadName returns the name of the phase for an arm and a multiple.
func overloadName(arm string, multiple float64) string {
	return fmt.Sprintf("overload-%s-%vx", armWord(arm), multiple)
}

// overloadHeadlines adds headlines that compare the arms at the highest multiple.
func (b *bench) overloadHeadlines() {
	most := slices.Max(b.Multiples)
	on, off := b.result.Phase(overloadName(report.ArmOn, most)), b.result.Phase(overloadName(report.ArmOff, most))
	if on == nil {
		return
	}
	inTime := report.Headline{
		Name: fmt.Sprintf("confirmed in time at %v × the core's peak", most), Value: on.GoodputPercent, Unit: "% of the peak",
		Text: fmt.Sprintf("The rate of payments that were confirmed within %[2]v while %[1]v times as many customers came as the core can serve, "+
			"as a percentage of the core's highest rate. Those who waited longer in the queue after the code have paid, but do not count here.",
			most, confirmObjective),
	}
	if off == nil {
		b.headline(inTime)
		return
	}
	inTime.Against, inTime.Baseline = "without admission control", off.GoodputPercent
	b.headline(inTime)
	unanswered := func(p *report.Phase) float64 {
		return share(p.Abandoned-p.Reasons[people.ReasonLine]-b.dismissed(p)+p.InDoubt, p.Offered)
	}
	b.headline(report.Headline{
		Name: "highest number of payments in the core", Value: float64(on.Inside), Unit: "payments", Against: "without admission control", Baseline: float64(off.Inside),
		Text: "How many payments the bank sent to the core at the same time. With too many, the core slows down for all of them.",
	})
	b.headline(report.Headline{
		Name: "customers who left without an answer", Value: unanswered(on), Unit: "% of customers",
		Against: "without admission control", Baseline: unanswered(off),
		Text: "Customers who gave up before the bank could say whether they had paid. Customers who are refused are not included: they know that they have not paid.",
	})
}

// tierHeadlines adds a headline for each tier of customers: how their confirmations fared at a multiple of the core's
// peak, with admission control.
func (b *bench) tierHeadlines(multiple float64) {
	on := b.result.Phase(overloadName(report.ArmOn, multiple))
	if on == nil {
		return
	}
	for _, tier := range []struct{ edition, step string }{{"professional", people.StepWordProfessional}, {"mass", people.StepWordMass}} {
		b.headline(report.Headline{
			Name: fmt.Sprintf("%s edition: confirmed in time at %v × the core's peak", tier.edition, multiple), Value: percentInTime(on, tier.step), Unit: "% of confirmations",
			Against: "all customers", Baseline: percentInTime(on, people.StepWord),
			Text: fmt.Sprintf("Of the customers of this edition who sent their code, those whose payment was confirmed within %v. The professional edition goes first at the gate, but not in the waiting line.", confirmObjective),
		})
	}
}

// percentInTime returns the percentage of a phase's steps with this name that were completed in time.
func percentInTime(p *report.Phase, step string) float64 {
	s := stepNamed(p, step)
	return share(s.InSLO, s.Completed+s.Refused+s.Abandoned+s.InDoubt+s.Failed)
}

// share returns a part in percent.
func share(part, of int64) float64 {
	if of == 0 {
		return 0
	}
	return 100 * float64(part) / float64(of)
}
