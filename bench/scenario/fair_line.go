package scenario

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"netbank/bench/flow"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// Assumptions of the scenario fair-line. Loads are multiples of the core's peak.
const (
	saleLoad  = 4
	smallLoad = .05
	// copiesLoad brings about 500 copies of a cookie in a full run.
	copiesLoad    = .42
	smallLifetime = 2 * time.Minute
	// idlePartners would give a campaign the highest weight if the line counted them.
	idlePartners = 200
	// sellerID is that of the partner in demo.json, and sellerWeight its weight where the other partner has 1.
	sellerID     = 2
	sellerWeight = 3
	// fairHealAfter is the time from the end of a sale until the core becomes fast, so that the audit need not wait.
	fairHealAfter = 300 * time.Millisecond
	// fairCoreSpeed gives four servers a peak of 20 payments a second.
	fairCoreSpeed = .2
	// fairCoreVariation is low, so that chance moves the core's use by less than a point.
	fairCoreVariation = .2
)

// fairLine measures who gets the line's turns during a sale.
func fairLine() *Scenario {
	return &Scenario{
		Name:     "fair-line",
		Help:     "a sale of four times the core's capacity: do a small partner and a better tier get through, and do partners share the turns by weight?",
		Defaults: Options{Seconds: 100, Customers: 16_000, CoreModel: "servers:4", CoreSeats: 64, Pace: .3, Line: true},
		Short:    Options{Seconds: 2, Customers: 1500, Pace: .01},
		run:      func(ctx context.Context, b *bench) error { return b.fairLine(ctx) },
	}
}

// fairSale is a sale at a bank of its own. Its times are in fifths of the run's seconds, and the line forms in the first.
type fairSale struct {
	*bench
	name   string
	fifths int // its length
	phases []report.Phase
	groups []people.Job
}

func (b *bench) fairLine(ctx context.Context) (err error) {
	b.result.Asked = "One partner's sale brings four times as many customers as the core can serve. Who gets the line's turns, and does the core stay full?"
	b.CoreSpeed = fairCoreSpeed
	if b.top, err = b.modelPeak(); err != nil {
		return err
	}
	// Nobody may come twice, because a second visit would be from a known device.
	if need := int((saleLoad+3)*b.top.DebitsPerSecond*b.Seconds) + 1000; b.Customers < need {
		return fmt.Errorf("%d customers are too few for sales of %v; use --customers %d", b.Customers, b.measure(), need)
	}
	b.Plan(18 * b.measure() / 5)
	defer b.lower()
	for _, measure := range []func(context.Context) error{b.steadySale, b.saleWithCampaign, b.salesWithWeights, b.saleInAdvance} {
		if err := measure(ctx); err != nil {
			return err
		}
	}
	b.note("Each sale has a new bank of one node, with %d idle partners, and a simulated core whose peak of %.0f payments a second is stated. "+
		"Customers take %v of a patient person's time for reading and typing, and leave when the sale ends.", idlePartners, b.top.DebitsPerSecond, b.Pace)
	b.note("A turn counts when its customer sees the first form. The bank itself counts the announced waits, and only for those whom it has let in.")
	if b.measure() < time.Minute {
		b.note("Sales of less than a minute have no steady line, so these figures only show that the scenario runs.")
	}
	b.leftOut("Several nodes, each of which would prefer a copied cookie once a minute.", "Customers who give up waiting in the line.",
		"Express debits.", "Network delays and losses.")
	return nil
}

// openSale starts the bank of a sale.
func (b *bench) openSale(ctx context.Context, name string, fifths int) (*fairSale, error) {
	b.Do(name + ": starting a bank")
	b.jobs = 0 // a sale's arrivals do not depend on the sales before it
	err := b.raise(ctx, Bank{
		PasswordHash: "cheap", CoreCapacity: max(int(math.Round(b.top.DebitsPerSecond)), 1),
		Tiers: true, OtherPartner: true, IdlePartners: idlePartners,
	})
	if err != nil {
		return nil, err
	}
	err = errors.Join(b.target.coreVariation(ctx, fairCoreVariation, b.Seed), b.setCoreSpeed(ctx, b.CoreSpeed))
	return &fairSale{bench: b, name: name, fifths: fifths}, err
}

func (s *fairSale) at(fifth int) time.Duration { return time.Duration(fifth) * s.measure() / 5 }

func (s *fairSale) phase(name, what string, rate float64) report.Phase {
	return report.Phase{Name: s.name + "-" + name, What: what, Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Flow], OfferedPerSecond: rate}
}

// add adds a group of customers who come between two times. The caller may change its job until the next call.
func (s *fairSale) add(name, what string, multiple float64, from, to int) *people.Job {
	rate := multiple * s.top.DebitsPerSecond
	curve := load.Curve{{From: s.at(from), PerSecond: rate}, {From: s.at(to)}}
	if from > 0 {
		curve = append(load.Constant(0), curve...)
	}
	habits := s.customers(people.Patient())
	habits.IgnoresWarning = true
	s.phases = append(s.phases, s.phase(name, what, rate))
	s.groups = append(s.groups, people.Job{
		Kind: people.Flow, Curve: curve, Measure: s.at(s.fifths), Grace: habits.Watch, Habits: habits, SLO: confirmObjective,
		Connections: customerConnections, Trace: true, Dismiss: true,
	})
	return &s.groups[len(s.groups)-1]
}

func (s *fairSale) addSeller(multiple float64) {
	s.add("sale", "the customers of the sale", multiple, 0, s.fifths)
}

// addSmallPartner adds customers who find a line, and come early enough to pay before the sale ends.
func (s *fairSale) addSmallPartner() {
	j := s.add("small-partner", "another partner's customers, whose payments expire after two minutes", smallLoad, 1, s.fifths-1)
	j.Partner = s.target.OtherPartner
	j.Lifetime = smallLifetime
}

// run sends all groups, and audits the bank. The outcomes are in the order of the groups.
func (s *fairSale) run(ctx context.Context) ([]*people.Outcome, error) {
	s.Do(s.name + ": the sale")
	end := s.changing(ctx, []coreChange{{at: s.at(s.fifths) + fairHealAfter, speed: healed}})
	outcomes, err := s.together(ctx, s.phases, s.groups)
	if err := errors.Join(err, end()); err != nil {
		return nil, err
	}
	return outcomes, s.audit(ctx, s.name)
}

// rememberDevices lets customers of the better tier pay before the sale, and returns the device cookies that they got.
func (s *fairSale) rememberDevices(ctx context.Context) ([]people.KnownDevice, error) {
	rate := ordinary * s.top.DebitsPerSecond
	j := people.Job{
		Kind: people.Flow, Curve: load.Constant(rate), Measure: max(s.at(1)/2, time.Second), Grace: people.QueueWatch,
		Habits: people.Patient(), Connections: customerConnections,
	}
	j.Habits.Think = people.Think{}
	all := s.target.Demo.Customers
	for want := int(j.Curve.Expected(j.Measure)*customerRoom) + 20; len(j.Devices) < want && s.customer < len(all); s.customer++ {
		if all[s.customer].Professional {
			j.Devices = append(j.Devices, people.KnownDevice{Customer: s.customer})
		}
	}
	o, err := s.alone(ctx, s.phase("devices", "payments before the sale, by which devices become known", rate), j)
	if err != nil {
		return nil, err
	}
	if len(o.Devices) == 0 {
		return nil, fmt.Errorf("none of %d customers got a device cookie before the sale: %s", o.Load.Offered, byReason(o.Load.Reasons))
	}
	return o.Devices, nil
}

// steadySale measures a small partner and a better tier beside a sale.
func (b *bench) steadySale(ctx context.Context) error {
	s, err := b.openSale(ctx, "fair", 5)
	if err != nil {
		return err
	}
	s.addSeller(saleLoad)
	s.addSmallPartner()
	tier := s.add("better-tier", "the seller's customers with the better tier, on known devices", smallLoad, 1, s.fifths-1)
	tier.Habits.Spins = true // they type the next code, because in a short run they have used the present one
	if tier.Devices, err = s.rememberDevices(ctx); err != nil {
		return err
	}
	groups, err := s.run(ctx)
	if err != nil {
		return err
	}
	costs, err := s.costs(ctx, groups)
	if err != nil {
		return err
	}
	small := countLine(groups[1], 0)
	b.tell(small.paidShare("small partner"))
	b.tell(small.medianWait("small partner"))
	b.tell(countLine(groups[2], 0).medianWait("better tier"))
	for _, h := range costs {
		b.tell(h)
	}
	return nil
}

// saleWithCampaign measures the small partner while the seller has a grant, and what copies of one device cookie gain.
func (b *bench) saleWithCampaign(ctx context.Context) error {
	s, err := b.openSale(ctx, "campaign", 5)
	if err != nil {
		return err
	}
	known, err := s.rememberDevices(ctx)
	if err != nil {
		return err
	}
	s.addSeller(saleLoad)
	s.addSmallPartner()
	const copiesFrom = 2 // from then on, an ordinary place is not called before the sale ends
	copies := s.add("copies", "the seller's customers who all show one device cookie of the better tier", copiesLoad, copiesFrom, s.fifths)
	if err := s.crowd(ctx, copies); err != nil {
		return err
	}
	for n := copies.Customers.From; n < copies.Customers.To; n++ {
		copies.Devices = append(copies.Devices, people.KnownDevice{Customer: n, Cookie: known[0].Cookie})
	}
	if err := s.announce(ctx); err != nil {
		return err
	}
	groups, err := s.run(ctx)
	if err != nil {
		return err
	}
	small := countLine(groups[1], 0)
	b.tell(small.paidShare("small partner beside a campaign"))
	b.tell(small.medianWait("small partner beside a campaign"))
	h := turnShare("turns of a copied cookie", groups[2], groups, s.at(copiesFrom))
	without := countLine(groups[0], s.at(copiesFrom))
	h.Text += fmt.Sprintf(" Of the seller's %d customers who came in that time without the cookie, %d were let in.", without.came, without.letIn)
	b.tell(h)
	return nil
}

// announce gives notice of the sale, has an operator grant all that there is room for, and waits for the start.
func (s *fairSale) announce(ctx context.Context) error {
	seller, err := flow.NewPartner(s.target.Demo, flow.Options{})
	if err != nil {
		return err
	}
	defer seller.Close()
	start := time.Now().Add(noticePause)
	asked := int(math.Ceil(saleLoad * s.top.DebitsPerSecond))
	notice := flow.Notice{Name: "A measured sale", Start: start, End: start.Add(s.measure() + overloadGrace), Expected: []flow.Step{{TPS: asked}}}
	answer, err := seller.Announce(&notice, "measured-sale")
	if err != nil {
		return fmt.Errorf("the notice: %w", err)
	}
	if err := s.target.Operate(ctx, "campaign", "grant", answer.CampaignID, "--anew"); err != nil {
		return err
	}
	if answer, err = seller.Campaign(answer.CampaignID); err != nil {
		return fmt.Errorf("the campaign: %w", err)
	}
	if len(answer.Granted) == 0 || answer.Granted[0].TPS == 0 {
		return fmt.Errorf("the campaign is %s, and has no grant", answer.Status)
	}
	s.note("The campaign asked for %d payments a second, and was granted %d.", asked, answer.Granted[0].TPS)
	return pause(ctx, time.Until(start))
}

// salesWithWeights measures two equal sales of partners with different weights.
func (b *bench) salesWithWeights(ctx context.Context) error {
	s, err := b.openSale(ctx, "weights", 3)
	if err != nil {
		return err
	}
	if err := s.target.Operate(ctx, "policy", "set", "--weight", fmt.Sprintf("%d=%d", sellerID, sellerWeight)); err != nil {
		return err
	}
	s.addSeller(saleLoad / 2)
	s.add("second-sale", "another partner's sale", saleLoad/2, 0, s.fifths).Partner = s.target.OtherPartner
	return s.measureShare(ctx, fmt.Sprintf("turns of weight %d beside weight 1", sellerWeight), 0, 100*sellerWeight/(sellerWeight+1))
}

// saleInAdvance measures a partner that is quiet while the line forms, and then sends customers whose payments are older than every place.
func (b *bench) saleInAdvance(ctx context.Context) error {
	s, err := b.openSale(ctx, "advance", 3)
	if err != nil {
		return err
	}
	s.addSeller(saleLoad)
	j := s.add("second-sale", "another partner's later sale, with payments that were created in advance", saleLoad/2, 1, s.fifths)
	j.Partner = s.target.OtherPartner
	j.InAdvance = true
	return s.measureShare(ctx, "turns of payments created in advance", 1, 50)
}

// measureShare runs the sale, and compares the turns of a group with its due.
func (s *fairSale) measureShare(ctx context.Context, name string, group int, duePercent float64) error {
	groups, err := s.run(ctx)
	if err != nil {
		return err
	}
	h := turnShare(name, groups[group], groups, s.at(1))
	h.Against = "the partner's share by weight"
	h.Baseline = duePercent
	s.tell(h)
	return nil
}
