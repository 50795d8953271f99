package journal

import (
	"cmp"
	"slices"
)

// A campaign's grant for each step is
//
//	grant = max(0, min(asked, 0.8 × C − B − G))
//	nodes = ceil((grant × (1 − mandate share) + other sign-ins) / (0.8 × S))
//
// C is UsableCapacity, B the peak of the partners without a grant at that time of day, G the grants of other
// campaigns, and S the sign-ins a second of one node. Other sign-ins are B and the part of G that is not by mandate. If so
// many nodes cannot run, the grant is what the most nodes carry. All those sign-ins must also fit into 0.8 times the identity
// provider's rate, if that is stated. All arithmetic is in integers, so that every node agrees.

// The parameters of grants. They are fixed: changing one changes the algorithm.
const (
	// bookable is the part of a capacity that can be granted, in thousandths. The rest absorbs bursts.
	bookable = 800
	// SustainedWithin is how long a rate that the core has sustained counts as its capacity.
	SustainedWithin = 30 * day
	// peakWeeks is how many weeks of peaks are kept: the current one, and four whole ones.
	peakWeeks = 5
)

// CoreCapacity returns the payments a second that the core can do: the figure that an operator has stated, or
// else the most that the core has sustained lately. It is 0 if there is neither.
func (m *Machine) CoreCapacity() uint32 {
	if stated := m.StatedCapacity(); stated > 0 {
		return stated
	}
	var most uint64
	today := DayOf(m.now, m.statistics.offset)
	for _, row := range m.Statistics().Days(WholeBank, today-Day(SustainedWithin/day), today+1) {
		most = max(most, row.Sustained)
	}
	return uint32(min(most/60, RateMax))
}

// hourlyPeaks has a partner's most settled payments in one minute, by week and hour of the day.
type hourlyPeaks struct {
	week  uint64 // the newest, since 1970
	count [peakWeeks][24]uint64
}

func weekOf(at Millis) uint64 { return uint64(at / (7 * day)) }

// hourOfDay returns the hour of the bank's clocks, counted on from 1970.
func (s *statisticsState) hourOfDay(at Millis) Millis {
	return max(at+Millis(s.offset)*second, 0) / hour
}

func (h *hourlyPeaks) raise(week uint64, hour Millis, settled uint64) {
	if shift := int(min(week-h.week, peakWeeks)); shift > 0 {
		copy(h.count[shift:], h.count[:])
		clear(h.count[:shift])
	}
	h.week, h.count[0][hour%24] = week, max(h.count[0][hour%24], settled)
}

// most returns the peak of the hours from first to last, as of a week.
func (h *hourlyPeaks) most(week uint64, first, last Millis) (settled uint64) {
	for _, hours := range h.count[:peakWeeks-min(week-h.week, peakWeeks)] {
		for at := first; at <= min(last, first+23); at++ {
			settled = max(settled, hours[at%24])
		}
	}
	return settled
}

// booking is what campaigns have been granted, in thousandths of a payment or a sign-in a second.
type booking struct {
	at                Millis
	payments, signIns int64
}

// bookings returns the sum of the grants of all open campaigns but one, from each time on at which it changes.
func (s *Schedule) bookings(except CampaignID) []booking {
	var all []booking
	for i := range s.Campaigns {
		c := &s.Campaigns[i]
		for j, step := range c.Steps {
			if c.ID != except && step.Granted > 0 {
				payments, signIns := int64(step.Granted)*ShareWhole, int64(step.Granted)*int64(ShareWhole-c.MandateShare)
				all = append(all, booking{step.From, payments, signIns}, booking{c.StepEnd(j), -payments, -signIns})
			}
		}
	}
	slices.SortFunc(all, func(a, b booking) int { return cmp.Compare(a.at, b.at) })
	var sums []booking
	var sum booking
	for i, change := range all {
		sum = booking{change.at, sum.payments + change.payments, sum.signIns + change.signIns}
		if i+1 == len(all) || all[i+1].at != change.at {
			sums = append(sums, sum)
		}
	}
	return sums
}

// mostBooked returns the highest sums of a period.
func mostBooked(sums []booking, from, to Millis) (most booking) {
	at, _ := slices.BinarySearchFunc(sums, from+1, func(b booking, at Millis) int { return cmp.Compare(b.at, at) })
	for _, b := range sums[max(at-1, 0):] {
		if b.at >= to {
			break
		}
		most.payments, most.signIns = max(most.payments, b.payments), max(most.signIns, b.signIns)
	}
	return most
}

// Baseline returns B: the payments a second that are expected in a period from partners without a grant for all of it,
// apart from one partner.
func (m *Machine) Baseline(except PartnerID, from, to Millis) uint32 {
	granted := map[PartnerID]bool{except: true}
	for i := range m.schedule.Campaigns {
		if c := &m.schedule.Campaigns[i]; c.Start() <= from && to <= c.End && c.PeakGrant() > 0 {
			granted[c.Partner] = true
		}
	}
	var perMinute uint64
	for _, p := range m.partners {
		if !granted[p.ID] {
			perMinute += p.counts.peaks.most(weekOf(m.now), m.statistics.hourOfDay(from), m.statistics.hourOfDay(to-1))
		}
	}
	return uint32(min((perMinute+59)/60, RateMax))
}

// besideStep returns B + G for a step of a campaign.
func (m *Machine) besideStep(c *Campaign, step int, booked []booking) booking {
	from, to := c.Steps[step].From, c.StepEnd(step)
	granted, baseline := mostBooked(booked, from, to), int64(m.Baseline(c.Partner, from, to))*ShareWhole
	return booking{payments: baseline + granted.payments, signIns: baseline + granted.signIns}
}

// decideGrant sets a campaign's grants, workers and status. It computes the grants unless an operator has given them.
// A step that meets an outage gets none.
func (m *Machine) decideGrant(c *Campaign, given []uint32, outages []Activation) {
	if c.Capacity = m.UsableCapacity(); c.Capacity == 0 && len(given) == 0 {
		c.propose()
		return
	}
	nodes, booked := &m.schedule.Nodes, m.schedule.bookings(c.ID)
	perNode, redirect := int64(nodes.SignIns)*bookable, int64(ShareWhole-c.MandateShare)
	for i := range c.Steps {
		step := &c.Steps[i]
		if i+1 < c.running { // the report keeps what was granted at the time
			continue
		}
		others := m.besideStep(c, i, booked)
		grant := min(int64(step.Asked), (int64(c.Capacity)*bookable-others.payments)/ShareWhole)
		if perNode > 0 && redirect > 0 {
			grant = min(grant, (perNode*int64(nodes.Fixed+nodes.WorkersMax)-others.signIns)/redirect)
		}
		if rate := int64(m.policy.ProviderRate); rate > 0 && redirect > 0 {
			grant = min(grant, (rate*bookable-others.signIns)/redirect)
		}
		if c.meets(i, outages) {
			grant = 0
		}
		if grant = max(grant, 0); len(given) > 0 {
			grant = int64(given[i])
		}
		if step.Granted, step.Workers = uint32(grant), 0; perNode > 0 && grant > 0 {
			needed := divideUp(grant*redirect+others.signIns, perNode)
			step.Workers = uint32(min(max(needed-int64(nodes.Fixed), 0), int64(nodes.WorkersMax)))
		}
	}
	switch {
	case !slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Granted < s.Asked }):
		c.Status = CampaignAccepted
	case c.PeakGrant() > 0:
		c.Status = CampaignPartial
	default:
		c.Status = CampaignRejected
	}
}

// propose leaves the steps that are not over to an operator.
func (c *Campaign) propose() {
	for i := max(c.running-1, 0); i < len(c.Steps); i++ {
		c.Steps[i].Granted, c.Steps[i].Workers = 0, 0
	}
	c.Status = CampaignProposed
}

// Granted is the rate that a partner has been granted for the present.
type Granted struct {
	Partner PartnerID
	Rate    uint32 // payments a second
}

// Grants returns the grants of the steps that are running, by partner. Those of one partner add up.
func (s *Schedule) Grants() (all []Granted) {
	for i := range s.Campaigns {
		c := &s.Campaigns[i]
		if c.running == 0 || c.Steps[c.running-1].Granted == 0 {
			continue
		}
		at, known := slices.BinarySearchFunc(all, c.Partner, func(g Granted, p PartnerID) int { return cmp.Compare(g.Partner, p) })
		if !known {
			all = slices.Insert(all, at, Granted{Partner: c.Partner})
		}
		all[at].Rate += c.Steps[c.running-1].Granted
	}
	return all
}

// grantWeights returns weights that are in proportion to the grants. Weight 1 stands for an equal part of what is left for
// the partners without one, or for unitMax if that is less. A grant never lowers a partner's weight.
func (s *Schedule) grantWeights(base []Weight, partners int, unitMax int64) (weights []Weight) {
	grants := s.Grants()
	var capacity, granted, unit int64 = 0, 0, unitMax
	for i := range s.Campaigns {
		capacity = max(capacity, int64(s.Campaigns[i].Capacity))
	}
	for _, g := range grants {
		granted += int64(g.Rate)
	}
	if others := int64(partners - len(grants)); others > 0 {
		left := max(capacity-granted, granted*(ShareWhole-bookable)/bookable)
		unit = max(min(unit, left/others), 1)
	}
	for _, g := range grants {
		w := Weight{g.Partner, uint32(min(max(int64(g.Rate)*WeightUnit/unit, WeightUnit), WeightMax))}
		if !slices.ContainsFunc(base, func(b Weight) bool { return b.Partner == w.Partner && b.Hundredths > w.Hundredths }) {
			weights = append(weights, w)
		}
	}
	return weights
}
