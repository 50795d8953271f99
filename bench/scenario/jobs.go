package scenario

import (
	"context"
	"fmt"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// auditPatience is how long a bank may make no progress with the payments and webhooks that are left when the load has ended.
// The whole wait has no fixed limit: without admission control, a hundred thousand payments can be in doubt.
const auditPatience = time.Minute

// requestsEach is the number of requests per counted unit of each kind of job, without repetitions.
var requestsEach = map[string]int{people.Flow: 8, people.Confirm: 2, people.Debit: 1, people.SignIn: 3}

// raise starts a new bank with the options of the run.
func (b *bench) raise(ctx context.Context, bank Bank) (err error) {
	bank.CoreModel, bank.CoreSeats, bank.CoreFixed, bank.CoreSync, bank.Customers = b.CoreModel, b.CoreSeats, b.CoreFixed, b.CoreSync, b.Customers
	if bank.Nodes = b.Nodes; !bank.Wished {
		bank.Workers = b.Workers
	}
	bank.Line, bank.RecommendedWebhooks = b.Line && !bank.AdmissionOff, b.RecommendedWebhooks
	b.closeWebhooks()
	if b.target, err = b.rig.Raise(ctx, bank); err != nil {
		return err
	}
	b.told, b.number, b.customer = nil, 0, 0
	if b.auditor, err = audit.NewBank(b.target.Demo); err != nil {
		return err
	}
	return b.receiveWebhooks()
}

// lower drops the references to the bank. The rig stops its processes when it raises the next bank, or when it ends.
func (b *bench) lower() {
	b.closeWebhooks()
	b.target, b.auditor, b.told = nil, nil, nil
}

// audit compares what clients were told with the journal and the ledger of the current bank.
func (b *bench) audit(ctx context.Context, of string) error {
	b.Do("audit")
	// A slower receiver than the default one is allowed to fall behind.
	if err := b.auditor.Drain(ctx, b.WebhookDelay <= webhookDelay, auditPatience); err != nil && ctx.Err() == nil {
		b.fail("%v, and no progress for %v", err, auditPatience)
	}
	found, err := b.auditor.Collect(ctx, b.told, false)
	if err != nil {
		return err
	}
	if of == "" {
		b.result.Audit = found
	} else {
		b.result.Audits = append(b.result.Audits, report.Audited{Of: of, Report: found})
	}
	b.Say("  %s", found)
	if !found.OK() {
		b.fail("the audit has %d findings: %s", found.FindingsCount, fmt.Sprint(found.FindingsByRule))
	}
	return nil
}

func (b *bench) headline(h report.Headline) { b.result.Headlines = append(b.result.Headlines, h) }

func (b *bench) leftOut(what ...string) { b.result.LeftOut = append(b.result.LeftOut, what...) }

// customers returns habits with their thinking times adjusted to the run's pace.
func (b *bench) customers(h people.Habits) people.Habits {
	h.Think = h.Think.Times(b.Pace)
	return h
}

// customerRoom is how many customers an open-loop job gets per expected flow.
const customerRoom = 1.2

// closedRoom is how many customers a closed-loop job gets per second. It is more than any machine tested so far can
// serve.
const closedRoom = 4000

// confirmRoom is the same for jobs of confirmations only, which are faster.
const confirmRoom = 15_000

// codeLife is how long a customer must wait after using a one-time code, including one step of clock difference.
const codeLife = 61 * time.Second

// crowd gives a job customers that no earlier job has used, unless it has some. When all have been used, it waits until their codes are
// valid again and starts over.
func (b *bench) crowd(ctx context.Context, j *people.Job) error {
	if !people.ByCustomers(j.Kind) || j.Customers.To > 0 || len(j.Devices) > 0 {
		return nil
	}
	span := (j.WarmUp + j.Measure + j.CoolDown).Seconds()
	want := int(closedRoom * span)
	if j.Kind == people.Confirm {
		want = int(confirmRoom * span)
	}
	if len(j.Curve) > 0 {
		want = int(j.Curve.Expected(j.WarmUp+j.Measure+j.CoolDown)*customerRoom) + 100
	}
	all := len(b.target.Demo.Customers)
	want = min(want, all)
	if b.customer+want > all {
		b.customer = 0
		b.Do("waiting until customers who have paid can use new codes; to avoid this, use more --customers")
		if err := pause(ctx, codeLife); err != nil {
			return err
		}
	}
	j.Customers = people.Range{From: b.customer, To: b.customer + want}
	b.customer += want
	return nil
}

// together runs jobs at the same time, and adds a phase for each.
func (b *bench) together(ctx context.Context, phases []report.Phase, jobs []people.Job) ([]*people.Outcome, error) {
	for i := range jobs {
		j := &jobs[i]
		// Each job has its own seed, so that jobs differ in their arrival times and idempotency keys.
		j.Name, j.Seed, j.Notify = phases[i].Name, load.Mix(b.Seed, uint64(b.jobs)), b.notify()
		b.jobs++
		if err := b.crowd(ctx, j); err != nil {
			return nil, err
		}
	}
	var before usage
	outcomes, err := b.rig.Generators().Run(ctx, b.target.Demo, jobs, func() {
		before = b.used()
		if start := b.onStart; start != nil {
			b.onStart = nil
			start()
		}
	}, b.end)
	if gone := b.rig.Alive(); gone != nil {
		return nil, gone
	}
	if err != nil {
		return nil, err
	}
	for i, o := range outcomes {
		p := phases[i]
		p.Loop, p.Connections, p.SLOSeconds, p.People = "closed", jobs[i].Connections, jobs[i].SLO.Seconds(), jobs[i].Habits.String()
		if len(jobs[i].Curve) > 0 {
			p.Loop = "open"
		}
		if jobs[i].Habits.Browser && o.NextNumber > 0 {
			p.RequestsEach = 1 + int(o.Requests/o.NextNumber) // with the shop's
		}
		b.take(p, o.Load, before)
		if err := o.Void(); err != nil && o.Load.Void() == nil {
			b.void("%s: %v", p.Name, err)
		}
		b.told = append(b.told, o.Told...)
		if o.Unserved > 0 || o.Waited > 0 {
			b.note("%s: for %d flows there was no customer with an unused code, and %d requests waited for a connection.", p.Name, o.Unserved, o.Waited)
		}
	}
	return outcomes, nil
}

// alone runs one job.
func (b *bench) alone(ctx context.Context, p report.Phase, j people.Job) (*people.Outcome, error) {
	o, err := b.together(ctx, []report.Phase{p}, []people.Job{j})
	if err != nil {
		return nil, err
	}
	return o[0], nil
}

// tell adds a headline, and prints it.
func (b *bench) tell(h report.Headline) {
	b.headline(h)
	baseline := ""
	if h.Against != "" {
		baseline = fmt.Sprintf(" (%s: %.4g)", h.Against, h.Baseline)
	}
	b.Say("  %s: %.4g %s%s. %s", h.Name, h.Value, h.Unit, baseline, h.Text)
}
