package journal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// Bounds of campaigns. Like Limits, they are part of the algorithm.
const (
	CampaignSteps      = 96         // steps of one campaign
	CampaignFor        = 31 * day   // the longest campaign
	CampaignsOfPartner = 16         // campaigns of one partner that have not ended
	CampaignsMax       = 256        // those of all partners
	CampaignsKept      = 1024       // ended campaigns of one partner that have run; as many as CampaignsOfPartner that have not
	RateMax            = 10_000_000 // payments or sign-ins a second
)

// CampaignID identifies a campaign. Proposers derive it from the partner and the idempotency key.
type CampaignID = PaymentID

// CampaignStatus is the bank's answer to a notice. The numbers are stored.
type CampaignStatus uint8

// The statuses.
const (
	CampaignProposed CampaignStatus = iota // an operator must decide: the core's capacity is not known, or it is too long or too large
	CampaignAccepted
	CampaignPartial
	CampaignRejected
	CampaignCancelled
)

func (s CampaignStatus) String() string {
	return [...]string{"PROPOSED", "ACCEPTED", "PARTIAL", "REJECTED", "CANCELLED", "UNKNOWN"}[min(s, CampaignCancelled+1)]
}

// Campaign is a partner's notice of a sale, with the rates that the bank has granted. A grant is a plan, not a guarantee.
type Campaign struct {
	ID           CampaignID
	Partner      PartnerID
	Name         string
	Status       CampaignStatus
	Steps        []Step // the first begins at the campaign's start
	End          Millis
	Noticed      Millis
	Cancelled    Millis // 0 if it was not
	MandateShare uint32 // of the expected payments, in thousandths
	Capacity     uint32 // the core's payments a second when the grant was made; 0 if not known
	// Operator and Reason are set if an operator has decided or cancelled it.
	Operator, Reason string

	request Key16
	running int       // the step that is running, from 1; 0 before the start
	mark    stepCount // the partner's totals when that step began
}

// Step is a period of a campaign. It lasts until the next one begins. Rates are payments a second.
type Step struct {
	From           Millis
	Asked, Granted uint32
	Workers        uint32 // that the provider must run for it
	// Offered and Settled count all of the partner's payments during the step.
	Offered, Settled uint64
}

type stepCount struct{ offered, settled uint64 }

// Start returns when the campaign begins.
func (c *Campaign) Start() Millis { return c.Steps[0].From }

// StepEnd returns when a step ends.
func (c *Campaign) StepEnd(step int) Millis {
	if step+1 < len(c.Steps) {
		return c.Steps[step+1].From
	}
	return c.End
}

// Ended returns when the campaign has ended, or is to end.
func (c *Campaign) Ended() Millis { return cmp.Or(c.Cancelled, c.End) }

// Ran reports whether the campaign was not cancelled before its start.
func (c *Campaign) Ran() bool { return c.Ended() > c.Start() }

// CheckNotice returns what is wrong with a notice at a time, naming the field of the partner API and its limit, or nil.
func CheckNotice(c *command.NoticeCampaign, now Millis, l *Limits) error {
	steps, end := c.GetSteps(), Millis(c.GetEndMs())
	switch {
	case !readable(c.GetName(), 1, l.NameRunes):
		return fmt.Errorf("name must be one line of 1 to %d characters", l.NameRunes)
	case len(steps) == 0 || len(steps) > CampaignSteps:
		return fmt.Errorf("expectedTps has %d steps; give 1 to %d", len(steps), CampaignSteps)
	case c.MandateShare > ShareWhole:
		return errors.New("expectedMandateShare is above 1; give a share from 0 to 1")
	}
	start := Millis(steps[0].GetFromMs())
	switch {
	case start < now-l.ClockSlack:
		return errors.New("start is in the past; give a time from now on")
	case start > now+AheadMax:
		return fmt.Errorf("start is %d days ahead; give notice at most %d days before", (start-now)/day, AheadMax/day)
	case end <= max(start, now):
		return errors.New("end is not after start, or is in the past; give a later end")
	case end > start+CampaignFor:
		return fmt.Errorf("end is more than %d days after start; split the campaign", CampaignFor/day)
	}
	for i, step := range steps {
		if from := Millis(step.GetFromMs()); from >= end || i > 0 && step.GetFromMs() <= steps[i-1].GetFromMs() {
			return fmt.Errorf("expectedTps[%d].from must be after the step before it, and before end", i)
		}
		if step.GetTps() > RateMax {
			return fmt.Errorf("expectedTps[%d].tps is %d; at most %d are possible", i, step.Tps, RateMax)
		}
	}
	return nil
}

// noticeCampaign stores a notice and decides its grant. Notices are applied one after the other, so they cannot overbook.
func (m *Machine) noticeCampaign(c *command.NoticeCampaign, out *Result) {
	if len(c.GetCampaignId()) != len(CampaignID{}) || len(c.RequestHash) != len(Key16{}) {
		out.Verdict = BadCommand
		return
	}
	id, partner := CampaignID(c.CampaignId), PartnerID(c.Partner)
	known, exists := m.Campaign(partner, id)
	open := 0
	for i := range m.schedule.Campaigns {
		open += int(bit(m.schedule.Campaigns[i].Partner == partner))
	}
	switch {
	case m.partnerIndex[partner] == nil:
		out.Verdict = NotFound
	case exists && m.repeatsRequest(c, known.request):
		out.Verdict = Exists
	case exists || m.schedule.indexOf(id) >= 0:
		out.Verdict = KeyConflict
	case m.partnerIndex[partner].locked():
		out.Verdict = PartnerLocked
	case CheckNotice(c, m.now, &m.limits) != nil:
		out.Verdict = BadCommand
	case open >= CampaignsOfPartner || len(m.schedule.Campaigns) >= CampaignsMax:
		out.Verdict = TooMany
	default:
		next := Campaign{ID: id, Partner: partner, Name: strings.Clone(c.Name), End: Millis(c.EndMs), Noticed: m.now, MandateShare: c.MandateShare, request: m.requestDigest(c)}
		for _, step := range c.Steps {
			next.Steps = append(next.Steps, Step{From: Millis(step.GetFromMs()), Asked: step.GetTps()})
		}
		outages := m.outages(m.version)
		next.splitAt(outages)
		if m.decideGrant(&next, nil, outages); m.needsOperator(&next) {
			next.propose()
		}
		s := m.editSchedule()
		s.Campaigns = append(slices.Clip(s.Campaigns), next)
		m.advance(s)
	}
}

func (s *Schedule) indexOf(id CampaignID) int {
	return slices.IndexFunc(s.Campaigns, func(c Campaign) bool { return c.ID == id })
}

// editCampaign returns an open campaign of a schedule that is being edited, for writing.
func (s *Schedule) editCampaign(at int) *Campaign {
	s.Campaigns = slices.Clone(s.Campaigns)
	c := &s.Campaigns[at]
	c.Steps = slices.Clone(c.Steps)
	return c
}

// Decided returns an open campaign as it would be after a DecideCampaign with these grants, or false if there is no such
// campaign, or if the grants are not none or one for each step, each within RateMax.
func (m *Machine) Decided(id CampaignID, grants []uint32) (Campaign, bool) {
	return m.decided(id, grants, VersionNewest)
}

func (m *Machine) decided(id CampaignID, grants []uint32, version uint32) (Campaign, bool) {
	at := m.schedule.indexOf(id)
	if at < 0 || len(grants) > 0 && (len(grants) != len(m.schedule.Campaigns[at].Steps) || slices.Max(grants) > RateMax) {
		return Campaign{}, false
	}
	c := m.schedule.Campaigns[at]
	c.Steps = slices.Clone(c.Steps)
	m.decideGrant(&c, grants, m.outages(version))
	return c, true
}

// decideCampaign replaces the grants by an operator's, or computes them anew from today's figures.
func (m *Machine) decideCampaign(c *command.DecideCampaign, out *Result) {
	at := m.signedCampaign(c.GetCampaignId(), m.signed(c.GetReason(), c.GetOperator()), out)
	if at < 0 {
		return
	}
	next, ok := m.decided(CampaignID(c.CampaignId), c.Grants, m.version)
	if !ok {
		out.Verdict = BadCommand
		return
	}
	s := m.editSchedule()
	campaign := s.editCampaign(at)
	before := campaign.PeakGrant()
	next.Operator, next.Reason = strings.Clone(c.Operator), strings.Clone(c.Reason)
	*campaign = next
	m.audit(Act{Verb: VerbCampaignGrant, Operator: next.Operator, Reason: next.Reason, Detail: next.ID.String(), From: before, To: next.PeakGrant()})
	m.advance(s)
}

// PeakGrant returns the highest grant of all steps.
func (c *Campaign) PeakGrant() (most uint32) {
	for _, step := range c.Steps {
		most = max(most, step.Granted)
	}
	return most
}

// signedCampaign returns the index of an open campaign, or -1 with a verdict in out.
func (m *Machine) signedCampaign(id []byte, signed bool, out *Result) int {
	if len(id) != len(CampaignID{}) || !signed {
		out.Verdict = BadCommand
		return -1
	}
	at := m.schedule.indexOf(CampaignID(id))
	if at < 0 {
		out.Verdict = NotFound
	}
	return at
}

// cancelCampaign ends an open campaign at once, for its partner or, with partner 0, for an operator.
func (m *Machine) cancelCampaign(c *command.CancelCampaign, out *Result) {
	at := m.signedCampaign(c.GetCampaignId(), c.GetPartner() != 0 || m.signed(c.GetReason(), c.GetOperator()), out)
	if at < 0 {
		return
	}
	if c.Partner != 0 && PartnerID(c.Partner) != m.schedule.Campaigns[at].Partner {
		out.Verdict = NotFound
		return
	}
	s := m.editSchedule()
	campaign := s.editCampaign(at)
	if campaign.Status, campaign.Cancelled = CampaignCancelled, m.now; c.Partner == 0 {
		campaign.Operator, campaign.Reason = strings.Clone(c.Operator), strings.Clone(c.Reason)
		m.audit(Act{Verb: VerbCampaignCancel, Operator: campaign.Operator, Reason: campaign.Reason, Detail: campaign.ID.String()})
	}
	m.advance(s)
}

// advanceCampaigns moves campaigns on to the step of the journal's time, and those that have ended to the Store.
func (m *Machine) advanceCampaigns(s *Schedule) {
	for at := 0; at < len(s.Campaigns); at++ {
		c := &s.Campaigns[at]
		step, _ := slices.BinarySearchFunc(c.Steps, m.now+1, func(s Step, at Millis) int { return cmp.Compare(s.From, at) })
		over := c.Ended() <= m.now
		if step == c.running && !over {
			continue
		}
		c = s.editCampaign(at)
		m.countStep(c)
		if c.running = step; over {
			c.running, c.mark = 0, stepCount{}
			m.archiveCampaign(c)
			s.Campaigns = slices.Delete(s.Campaigns, at, at+1)
			at--
		}
	}
}

// countStep adds what the partner has done since the mark to the running step.
func (m *Machine) countStep(c *Campaign) {
	total := m.partnerIndex[c.Partner].counts.total()
	sum := total.Sum()
	now := stepCount{sum.Offered(), sum.Ended[CauseSettled]}
	if c.running > 0 {
		step := &c.Steps[c.running-1]
		step.Offered += now.offered - c.mark.offered
		step.Settled += now.settled - c.mark.settled
	}
	c.mark = now
}

func campaignKey(partner PartnerID, id CampaignID) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{keyCampaign}, uint32(partner)), id[:]...)
}

// archiveCampaign stores an ended campaign, and drops those of its partner that are too old or too many.
func (m *Machine) archiveCampaign(c *Campaign) {
	m.set(campaignKey(c.Partner, c.ID), c.Encode())
	all := m.endedCampaigns(c.Partner)
	slices.SortStableFunc(all, func(a, b Campaign) int { return cmp.Compare(b.Ended(), a.Ended()) })
	room := map[bool]int{true: CampaignsKept, false: CampaignsOfPartner}
	for i := range all {
		old := &all[i]
		if room[old.Ran()]--; room[old.Ran()] < 0 || old.Ended() < m.now-DaysKept {
			m.delete(campaignKey(old.Partner, old.ID))
		}
	}
}

// endedCampaigns returns the stored campaigns of a partner, or of the WholeBank.
func (m *Machine) endedCampaigns(partner PartnerID) []Campaign {
	prefix := campaignKey(partner, CampaignID{})[:1+4]
	if partner == WholeBank {
		prefix = prefix[:1]
	}
	return m.storedCampaigns(prefix)
}

// storedCampaigns returns the ended campaigns whose keys begin with a prefix.
func (m *Machine) storedCampaigns(prefix []byte) (all []Campaign) {
	end := append(slices.Clip(prefix), slices.Repeat([]byte{0xff}, 1+4+len(CampaignID{}))...)
	err := m.store.Scan(prefix, end, func(_, value []byte) bool {
		c, err := DecodeCampaign(value)
		if all = append(all, c); err != nil {
			m.fail(err)
			all = nil
		}
		return all != nil
	})
	if err != nil {
		m.fail(err)
	}
	return all
}

// Campaign returns a copy of a partner's campaign, whether it has ended or not.
func (m *Machine) Campaign(partner PartnerID, id CampaignID) (Campaign, bool) {
	if at := m.schedule.indexOf(id); at >= 0 && m.schedule.Campaigns[at].Partner == partner {
		return m.countedCampaign(at), true
	}
	if stored := m.storedCampaigns(campaignKey(partner, id)); len(stored) > 0 {
		return stored[0], true
	}
	return Campaign{}, false
}

// countedCampaign returns a copy of an open campaign with the counts of its running step up to date.
func (m *Machine) countedCampaign(at int) Campaign {
	c := m.schedule.Campaigns[at]
	c.Steps = slices.Clone(c.Steps)
	m.countStep(&c)
	return c
}

// Campaigns returns copies of the campaigns of a partner, or of the WholeBank, that were announced for some of a period,
// by their start.
func (s Statistics) Campaigns(partner PartnerID, from, to Millis) []Campaign {
	all := s.m.endedCampaigns(partner)
	for at := range s.m.schedule.Campaigns {
		if partner == WholeBank || s.m.schedule.Campaigns[at].Partner == partner {
			all = append(all, s.m.countedCampaign(at))
		}
	}
	all = slices.DeleteFunc(all, func(c Campaign) bool { return c.Start() >= to || c.End <= from })
	slices.SortStableFunc(all, func(a, b Campaign) int { return cmp.Compare(a.Start(), b.Start()) })
	return all
}

func appendCampaign(to []byte, c *Campaign) []byte {
	to = append(append(to, c.ID[:]...), c.request[:]...)
	to = appendText(appendText(appendText(to, c.Name), c.Operator), c.Reason)
	to = appendUints(to, uint64(c.Partner), uint64(c.Status), uint64(c.End), uint64(c.Noticed), uint64(c.Cancelled), uint64(c.MandateShare),
		uint64(c.Capacity), uint64(c.running), c.mark.offered, c.mark.settled, uint64(len(c.Steps)))
	for _, s := range c.Steps {
		to = appendUints(to, uint64(s.From), uint64(s.Asked), uint64(s.Granted), uint64(s.Workers), s.Offered, s.Settled)
	}
	return to
}

func (p *parser) campaign() (c Campaign) {
	copy(c.ID[:], p.bytes(len(c.ID)))
	copy(c.request[:], p.bytes(len(c.request)))
	c.Name, c.Operator, c.Reason = p.string(), p.string(), p.string()
	c.Partner, c.Status = PartnerID(p.uint32()), CampaignStatus(p.atMost(uint64(CampaignCancelled)))
	c.End, c.Noticed, c.Cancelled = p.millis(), p.millis(), p.millis()
	c.MandateShare, c.Capacity = uint32(p.atMost(ShareWhole)), p.uint32()
	c.running, c.mark = int(p.atMost(CampaignSteps)), stepCount{p.uint(), p.uint()}
	for left := p.atMost(CampaignSteps); left > 0 && !p.bad; left-- {
		c.Steps = append(c.Steps, Step{p.millis(), uint32(p.atMost(RateMax)), uint32(p.atMost(RateMax)), p.uint32(), p.uint(), p.uint()})
	}
	p.bad = p.bad || len(c.Steps) < max(c.running, 1)
	return c
}
