package scenario

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"netbank/bench/flow"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// Limits and assumptions of the scenario campaign.
const (
	// saleRise is the sale's rate of customers as a multiple of the ordinary one.
	saleRise = 5
	// saleWindow is the period in which goodput is counted, and saleObjective the percentage of the steady state that an
	// announced sale should reach in each.
	saleWindow    = 10
	saleObjective = 95
	// saleCoreRoom is the core's stated capacity as a multiple of the sale's rate. Sign-ins are the bottleneck here.
	saleCoreRoom = 10
	// saleBefore is how long ordinary customers come before the notice: enough for the leader to see which nodes get none.
	saleBefore = 12 * time.Second
	// saleAfter is how long ordinary customers keep coming after the sale, and saleGrace how long those in line then stay.
	saleAfter = 3 * time.Second
	saleGrace = 10 * time.Second
	// takeBackWait bounds the wait until the workers of a campaign are gone.
	takeBackWait = time.Minute
	salePoll     = 100 * time.Millisecond

	armAnnounced, armUnannounced = "announced", "unannounced"
)

// campaign compares a sale that was announced with one that was not.
func campaign() *Scenario {
	return &Scenario{
		Name: "campaign",
		Help: "a sale with five times the customers, once announced and once not: do the workers serve in time, and what does the notice gain?",
		Defaults: Options{
			Seconds: 50, Nodes: 3, Workers: 1, WorkersAfter: 5, WorkerSignIns: 15, Rate: 50, Customers: 6000, Connections: 2048, Pace: .02, Settle: 12, Line: true,
			CoreModel: "fixed:15ms", CoreSeats: 64,
		},
		Short:   Options{Seconds: 10, Settle: 6, Customers: 2000},
		cluster: true,
		run:     func(ctx context.Context, b *bench) error { return b.campaign(ctx) },
	}
}

// sale is the rise of the load at one bank.
type sale struct {
	*bench
	arm      string
	start    time.Time
	notice   flow.Campaign // as the bank answered it
	reported reportedCampaign
	workers  []workersAt // whenever their number changed
	windows  []window
	lined    int64 // customers who waited in line
	came     int64
}

// workersAt is the state of the workers from a time on.
type workersAt struct {
	at               time.Time
	serving, running int
}

// window counts the customers of a part of the sale.
type window struct{ came, paid float64 }

func (b *bench) campaign(ctx context.Context) error {
	b.result.Asked = fmt.Sprintf("In 2010 the banks said that nobody had told them beforehand. Here the customers rise at once from %.3g to %.3g a second, and each worker can sign in %v. "+
		"Two equal banks with automatic expansion get the same customers, but only one gets a notice through the partner API. Do its workers serve before the start, and how many more customers can pay?",
		b.Rate/saleRise, b.Rate, b.WorkerSignIns)
	b.Plan(2 * (saleBefore + b.settle() + b.measure() + saleAfter + saleGrace))
	announced, unannounced := &sale{bench: b, arm: armAnnounced}, &sale{bench: b, arm: armUnannounced}
	for _, s := range []*sale{announced, unannounced} {
		if err := s.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", s.arm, err)
		}
	}
	b.compareSales(announced, unannounced)
	b.note("Goodput is the payments confirmed in a period, within two seconds of the click, for each customer who came in it. So chance in the arrivals does not count, and a line that is worked off gives more than 100 %%. " +
		"Payments are counted later than arrivals by the customers' own time for reading and typing. The steady state is the second half of the announced sale.")
	b.note("Each worker checks at most %v passwords per second, as if it had its own machine, and coordinators serve customers only while no worker is ready. The core's stated capacity is %d times the sale's rate.", b.WorkerSignIns, saleCoreRoom)
	b.note("Customers need only %v of a patient person's time for reading and typing. Workers are started %v ahead instead of ten minutes. Automatic expansion has its defaults, up to %d workers.", b.Pace, b.settle(), b.WorkersAfter)
	b.leftOut("The time to start new machines, which only the unannounced sale would have to wait for: here, the workers are processes on the same machine.")
	return nil
}

// run raises a bank, gives it ordinary customers, and then the sale.
func (s *sale) run(ctx context.Context) error {
	s.Do(s.arm + ": starting a bank")
	err := s.raise(ctx, Bank{
		PasswordHash: "cheap", Wished: true, WorkersFirst: true, WorkerSignIns: s.WorkerSignIns, Balancer: s.Balancer,
		CoreCapacity: int(math.Ceil(saleCoreRoom * s.Rate)), ScaleAuto: "max=" + strconv.Itoa(s.WorkersAfter), CampaignLead: s.settle(),
	})
	if err != nil {
		return err
	}
	defer s.lower()
	if _, err := s.target.Cluster.Scale(ctx, "out", "--to", strconv.Itoa(s.Workers)); err != nil {
		return err
	}
	shop, err := flow.NewPartner(s.target.Demo, flow.Options{})
	if err != nil {
		return err
	}
	defer shop.Close()
	s.jobs = 0 // both banks get the same arrivals
	habits := s.customers(people.Patient())
	habits.Own, habits.Watch = true, clusterWatch
	job := people.Job{Kind: people.Flow, Curve: load.Constant(s.Rate / saleRise), Measure: min(saleBefore, 2*s.settle()), Grace: saleGrace, Habits: habits, SLO: confirmObjective, Connections: s.Connections, Trace: true}
	s.Do(s.arm + ": ordinary customers")
	if _, err := s.alone(ctx, s.phase("ordinary", "whole payments before the sale, from which the bank learns what its nodes can do", s.Rate/saleRise), job); err != nil {
		return err
	}
	if err := s.rise(ctx, shop, job); err != nil {
		return err
	}
	if s.arm == armAnnounced {
		if err := s.account(shop); err != nil {
			return err
		}
	}
	return s.audit(ctx, s.arm)
}

func (s *sale) phase(name, what string, rate float64) report.Phase {
	return report.Phase{Name: name + "-" + s.arm, What: what, Arm: s.arm, Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Flow], OfferedPerSecond: rate}
}

// rise runs the sale between two periods of the ordinary job, and watches the workers.
func (s *sale) rise(ctx context.Context, shop *flow.Partner, job people.Job) error {
	ordinary := job.Curve[0].PerSecond
	job.WarmUp, job.Measure, job.CoolDown = s.settle(), s.measure(), saleAfter
	job.Curve = append(load.Constant(ordinary), load.Step{From: job.WarmUp, PerSecond: s.Rate}, load.Step{From: job.WarmUp + job.Measure, PerSecond: ordinary})
	s.Do(fmt.Sprintf("%s: %.0f customers per second, in %v", s.arm, s.Rate, job.WarmUp))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var refused error
	watched := make(chan struct{})
	s.onStart = func() {
		if s.arm == armAnnounced {
			start := time.Now().Add(job.WarmUp)
			notice := flow.Notice{Name: "A measured sale", Start: start, End: start.Add(job.Measure), Expected: []flow.Step{{TPS: int(math.Ceil(s.Rate))}}}
			if s.notice, refused = shop.Announce(&notice, "measured-sale"); refused != nil {
				cancel()
			}
		}
		s.start = time.Now().Add(job.WarmUp)
		go func() {
			defer close(watched)
			s.watchWorkers(ctx)
		}()
	}
	o, err := s.alone(ctx, s.phase("sale", "whole payments, including the sign-in, while five times as many customers come", s.Rate), job)
	if s.onStart = nil; refused != nil {
		err = fmt.Errorf("the notice: %w", refused)
	}
	if err != nil || s.arm != armAnnounced {
		cancel()
	}
	if !s.start.IsZero() {
		<-watched
	}
	if err != nil {
		return err
	}
	s.windows = windowsOf(o, s.start.Add(job.Habits.Think.Whole()), job.Measure)
	line := stepOf(o, people.StepLine)
	s.came, s.lined = o.Load.Offered, line.Completed+line.Abandoned+line.Refused+line.Failed+line.InDoubt
	return nil
}

// watchWorkers records the workers until the sale is over and only the ordinary ones are left, or for takeBackWait longer.
func (s *sale) watchWorkers(ctx context.Context) {
	end := s.start.Add(s.measure())
	for time.Since(end) < takeBackWait && pause(ctx, salePoll) == nil {
		scaled, err := s.target.Cluster.Scaled(ctx)
		if err != nil { // no node leads at the moment
			continue
		}
		now := workersAt{at: time.Now(), running: scaled.Running + scaled.Leaving}
		for _, w := range scaled.Workers {
			if w.Up && w.Ready && w.Serving {
				now.serving++
			}
		}
		if last := s.workersBy(now.at); last.serving != now.serving || last.running != now.running {
			s.workers = append(s.workers, now)
		}
		if now.at.After(end) && now.running == s.Workers {
			return
		}
	}
}

// workersBy returns the state of the workers at a time.
func (s *sale) workersBy(at time.Time) (state workersAt) {
	for _, w := range s.workers {
		if !w.at.After(at) {
			state = w
		}
	}
	return state
}

// mostServing returns the first state with the most workers that serve.
func (s *sale) mostServing() (most workersAt) {
	for _, w := range s.workers {
		if w.serving > most.serving {
			most = w
		}
	}
	return most
}

// reportedCampaign is a campaign in the monthly report. The figures are numbers of payments.
type reportedCampaign struct {
	ID                               string
	Asked, Granted, Offered, Settled int
}

// account checks that the campaign's workers are gone, and finds it in the partner's monthly report.
func (s *sale) account(shop *flow.Partner) error {
	if left := s.workersBy(time.Now()).running; left != s.Workers {
		s.fail("%v after the campaign %d workers run, and not %d", takeBackWait, left, s.Workers)
	}
	var errs []error
	for _, days := range []int{-1, 1} { // months are those of the bank's time zone
		var month struct{ Campaigns []reportedCampaign }
		errs = append(errs, shop.Report(s.start.AddDate(0, 0, days).Format("2006-01"), &month))
		for _, c := range month.Campaigns {
			if c.ID == s.notice.CampaignID {
				s.reported = c
				return nil
			}
		}
	}
	return errors.Join(append(errs, errors.New("the campaign is not in the monthly report"))...)
}

// windowsOf divides a sale into windows. Arrivals count from the start of the measured time, and payments from paidFrom.
func windowsOf(o *people.Outcome, paidFrom time.Time, during time.Duration) []window {
	length := min(int(math.Ceil(during.Seconds())), saleWindow)
	all := make([]window, max(int(during.Seconds())/length, 1))
	for second, counts := range o.Load.Timeline[:min(len(o.Load.Timeline), len(all)*length)] {
		all[second/length].came += float64(counts.Offered)
	}
	for _, c := range o.Confirmations {
		since := c.Sent.Add(c.Took).Sub(paidFrom)
		if i := int(since.Seconds()) / length; c.Word == "ACSC" && c.Took <= confirmObjective && since >= 0 && i < len(all) {
			all[i].paid++
		}
	}
	return all
}

// goodput returns the payments for each customer who came in some windows.
func goodput(windows ...window) float64 {
	var sum window
	for _, w := range windows {
		sum.came, sum.paid = sum.came+w.came, sum.paid+w.paid
	}
	return sum.paid / max(sum.came, 1)
}

// compareSales adds the headlines.
func (b *bench) compareSales(announced, unannounced *sale) {
	steady := goodput(announced.windows[len(announced.windows)/2:]...)
	if len(announced.windows) == 1 { // it would be compared with itself
		steady = 1
		b.note("This sale is too short to have a steady state, so one payment for each customer stands in for it.")
	}
	percent := func(windows ...window) float64 {
		if steady == 0 {
			return 0
		}
		return 100 * goodput(windows...) / steady
	}
	for _, s := range []*sale{announced, unannounced} {
		worst, each := math.Inf(1), []string{}
		for _, w := range s.windows {
			worst, each = min(worst, percent(w)), append(each, fmt.Sprintf("%.1f %% (%.0f of %.0f)", percent(w), w.paid, w.came))
		}
		most := s.mostServing()
		b.tell(report.Headline{
			Name: s.arm + ": goodput in the worst ten seconds", Value: worst, Unit: "% of the steady state", Against: "the target for an announced sale", Baseline: saleObjective,
			Text: fmt.Sprintf("In each ten seconds from the start: %s. %d of %d customers waited in line.", strings.Join(each, ", "), s.lined, s.came),
		})
		b.tell(report.Headline{
			Name: s.arm + ": workers that served at the start", Value: float64(s.workersBy(s.start).serving), Unit: "workers", Against: "the most during the sale", Baseline: float64(most.serving),
			Text: fmt.Sprintf("%d served from second %+.1f of the sale on.", most.serving, most.at.Sub(s.start).Seconds()),
		})
	}
	with, without := percent(announced.windows...), percent(unannounced.windows...)
	b.tell(report.Headline{
		Name: "goodput of the whole sale, announced", Value: with, Unit: "% of the steady state", Against: "unannounced", Baseline: without,
		Text: fmt.Sprintf("The notice gained %.1f points over the whole sale, and %.1f in its first ten seconds.", with-without, percent(announced.windows[0])-percent(unannounced.windows[0])),
	})
	last, c := announced.workersBy(time.Now()), announced.reported
	b.tell(report.Headline{
		Name: "workers after the campaign", Value: float64(last.running), Unit: "workers", Against: "before the notice", Baseline: float64(b.Workers),
		Text: fmt.Sprintf("Their number last changed %.1f s after its end, without an operator.", last.at.Sub(announced.notice.End).Seconds()),
	})
	b.tell(report.Headline{
		Name: "payments of the campaign, settled", Value: float64(c.Settled), Unit: "payments", Against: "offered", Baseline: float64(c.Offered),
		Text: fmt.Sprintf("The notice was %s. The monthly report has %d payments asked, %d granted, %d offered and %d settled.", announced.notice.Status, c.Asked, c.Granted, c.Offered, c.Settled),
	})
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
