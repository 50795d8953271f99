package ops

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// CampaignReader is what campaigns need of a coordinator. *cluster.Node implements it, and describes the methods.
type CampaignReader interface {
	CampaignsSeen(q journal.CampaignQuery) ([]journal.Campaign, error)
	CampaignDecided(id journal.CampaignID, grants []uint32) (journal.Campaign, bool)
	CampaignRoom(id journal.CampaignID) []uint32
	CoreCapacity() uint32
}

// Bounds of the list of campaigns.
const (
	// CampaignsListed is the most campaigns in a list: all that are open, and those that ended last.
	CampaignsListed = 2 * journal.CampaignsMax
	// CampaignDays is for how many days a campaign that has ended is listed, unless the request says otherwise.
	CampaignDays    = 7
	campaignDaysMax = 800
	// campaignsAdvised is how many campaigns that wait for a grant the status names.
	campaignsAdvised = 3
)

func (p *port) campaignOf(c *journal.Campaign, room []uint32) Campaign {
	partner, _ := p.Bank.Partner(c.Partner)
	out := Campaign{
		ID: c.ID.String(), Partner: uint32(c.Partner), PartnerName: partner.Name, Name: c.Name, Status: c.Status.String(), Phase: PhaseAhead,
		Start: timeOf(c.Start()), End: timeOf(c.End), Noticed: timeOf(c.Noticed), Cancelled: timeOrNil(c.Cancelled),
		MandateShare: float64(c.MandateShare) / journal.ShareWhole, Operator: c.Operator, Reason: c.Reason,
	}
	if now := p.Bank.Now(); c.Cancelled != 0 || c.End <= now {
		out.Phase = PhaseEnded
	} else if c.Start() <= now {
		out.Phase = PhaseRunning
	}
	for i, s := range c.Steps {
		step := CampaignStep{From: timeOf(s.From), To: timeOf(c.StepEnd(i)), Asked: s.Asked, Granted: s.Granted, Workers: s.Workers, Offered: s.Offered, Settled: s.Settled}
		if step.Outage = p.meetsOutage(c, i); i < len(room) {
			step.Room = &room[i]
		}
		out.Steps = append(out.Steps, step)
	}
	return out
}

// meetsOutage reports whether a plan stops all payments during some of a campaign's step.
func (p *port) meetsOutage(c *journal.Campaign, step int) bool {
	return p.Plans != nil && slices.ContainsFunc(p.Plans.Schedule().Activations, func(a journal.Activation) bool {
		return a.Plan.Outage() && a.Start < c.StepEnd(step) && c.Steps[step].From < a.End
	})
}

// findCampaigns returns what a query selects, or answers why it cannot.
func (p *port) findCampaigns(w http.ResponseWriter, q journal.CampaignQuery) ([]journal.Campaign, bool) {
	if p.Campaigns == nil || p.worker() {
		fail(w, p.noJournal("subject.campaigns"))
		return nil, false
	}
	all, err := p.Campaigns.CampaignsSeen(q)
	if err != nil && !errors.Is(err, cluster.ErrNoCampaigns) {
		failWith(w, unavailable(err, phrase.New("remedy.again-or-coordinator")))
		return nil, false
	}
	return all, true
}

func (p *port) campaigns(w http.ResponseWriter, r *http.Request) {
	query, now := r.URL.Query(), p.Bank.Now()
	days, err := strconv.Atoi(cmp.Or(query.Get("days"), strconv.Itoa(CampaignDays)))
	if err != nil || days < 0 || days > campaignDaysMax {
		failWith(w, api.Invalid("problem.days", "value", api.Quote(query.Get("days")), "max", campaignDaysMax))
		return
	}
	partner, err := strconv.ParseUint(cmp.Or(query.Get("partner"), "0"), 10, 32)
	if _, known := p.Bank.Partner(journal.PartnerID(partner)); err != nil || partner != 0 && !known {
		failWith(w, api.Invalid("problem.campaign-partner", "value", api.Quote(query.Get("partner"))))
		return
	}
	all, ok := p.findCampaigns(w, journal.CampaignQuery{Partner: journal.PartnerID(partner), From: now - journal.Millis(days)*24*3600_000})
	if !ok {
		return
	}
	capacity := p.Campaigns.CoreCapacity()
	out := Campaigns{Now: timeOf(now), CoreCapacity: capacity, Bookable: journal.Bookable(capacity), Campaigns: []Campaign{}, Omitted: max(len(all)-CampaignsListed, 0)}
	if out.SeatsCarry = p.seatsCarry(); out.SeatsCarry > 0 {
		out.Bookable = journal.Bookable(out.SeatsCarry)
	}
	slices.SortStableFunc(all, func(a, b journal.Campaign) int { return cmp.Compare(a.Ended(), b.Ended()) })
	for i := out.Omitted; i < len(all); i++ {
		out.Campaigns = append(out.Campaigns, p.campaignOf(&all[i], nil))
	}
	slices.SortStableFunc(out.Campaigns, func(a, b Campaign) int { return a.Start.Compare(b.Start) })
	answer(w, http.StatusOK, out)
}

// seatsCarry returns the payments a second that the seats can carry, or 0 unless that is less than the core's capacity.
func (p *port) seatsCarry() (rate uint32) {
	_ = p.view(func(m *journal.Machine) { // a worker does not know
		if usable := m.UsableCapacity(); usable < m.CoreCapacity() {
			rate = usable
		}
	})
	return rate
}

// namedCampaign returns the campaign of the request's path, or answers that there is none.
func (p *port) namedCampaign(w http.ResponseWriter, r *http.Request) (journal.Campaign, bool) {
	text := r.PathValue("campaign")
	id, err := journal.ParsePaymentID(text)
	if err != nil {
		failWith(w, api.Invalid("problem.campaign-id", "value", api.Quote(text)))
		return journal.Campaign{}, false
	}
	all, ok := p.findCampaigns(w, journal.CampaignQuery{ID: id})
	if len(all) > 0 && all[0].ID == id {
		return all[0], true
	}
	if ok {
		fail(w, api.NotFound("problem.no-campaign", "id", text))
	}
	return journal.Campaign{}, false
}

func (p *port) campaign(w http.ResponseWriter, r *http.Request) {
	if c, ok := p.namedCampaign(w, r); ok {
		out := p.campaignOf(&c, p.Campaigns.CampaignRoom(c.ID))
		out.Shortfalls = p.shortfalls(&c)
		answer(w, http.StatusOK, out)
	}
}

// campaignAdvice names the campaigns that wait for an operator, and one whose grant the seats cannot carry.
func (p *port) campaignAdvice() (all sentences) {
	if p.Plans == nil || p.Campaigns == nil {
		return nil
	}
	waiting := slices.DeleteFunc(slices.Clone(p.Plans.Schedule().Campaigns), func(c journal.Campaign) bool { return c.Status != journal.CampaignProposed })
	slices.SortStableFunc(waiting, func(a, b journal.Campaign) int { return cmp.Compare(a.Start(), b.Start()) })
	for _, c := range waiting[:min(len(waiting), campaignsAdvised)] {
		advice := phrase.New("advice.campaign", "partner", c.Partner, "time", timeOf(c.Start()), "id", c.ID)
		if c.Capacity > 0 {
			advice = phrase.New("advice.campaign-limits", "partner", c.Partner, "time", timeOf(c.Start()), "id", c.ID,
				"percent", journal.AutomaticShare/10, "hours", int(journal.AutomaticFor/3600_000), "days", int(journal.AutomaticWithin/(24*3600_000)))
		}
		all = append(all, advice)
	}
	if more := len(waiting) - campaignsAdvised; more > 0 {
		all = append(all, phrase.New("advice.campaigns", "n", more))
	}
	if len(waiting) > 0 && p.Campaigns.CoreCapacity() == 0 {
		all = append(all, phrase.New("advice.no-capacity"))
	}
	open, carried := p.Plans.Schedule().Campaigns, p.seatsCarry()
	if i := slices.IndexFunc(open, func(c journal.Campaign) bool { return carried > 0 && c.PeakGrant() > carried }); i >= 0 {
		all = append(all, phrase.New("advice.campaign-seats", "id", open[i].ID, "granted", open[i].PeakGrant(), "carried", carried))
	}
	return all
}
