package journal

import (
	"bytes"
	"errors"
	"math"
	"slices"
)

// CampaignQuery selects campaigns, whether they have ended or not.
type CampaignQuery struct {
	Partner PartnerID  // or the WholeBank
	ID      CampaignID // zero: any
	// From and To enclose Campaign.Ended; To is exclusive, and 0 means no limit.
	From, To Millis
}

// FindCampaigns returns copies of the campaigns that a query selects, by ID. It reports false if the journal does not have
// campaigns yet, because its statistics have not begun.
func (m *Machine) FindCampaigns(q CampaignQuery) (all []Campaign, possible bool) {
	if q.ID != (CampaignID{}) && q.Partner != WholeBank {
		if c, ok := m.Campaign(q.Partner, q.ID); ok {
			all = append(all, c)
		}
	} else {
		all = m.Statistics().Campaigns(q.Partner, 0, math.MaxInt64)
	}
	all = slices.DeleteFunc(all, func(c Campaign) bool {
		return q.ID != CampaignID{} && c.ID != q.ID || c.Ended() < q.From || q.To != 0 && c.Ended() >= q.To
	})
	slices.SortFunc(all, func(a, b Campaign) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return all, m.statistics.since != 0 || m.schedule.Version != 0
}

// Encode returns the form in which a campaign is sent to a worker.
func (c *Campaign) Encode() []byte { return appendCampaign([]byte{statisticsFormat}, c) }

// DecodeCampaign reverses Encode.
func DecodeCampaign(b []byte) (Campaign, error) {
	p := parser{rest: b}
	format := p.byte()
	if c := p.campaign(); format == statisticsFormat && !p.bad && len(p.rest) == 0 {
		return c, nil
	}
	return Campaign{}, errors.New("a stored campaign is damaged")
}

// Counted returns how many payments the partner has offered and settled during all steps.
func (c *Campaign) Counted() (offered, settled uint64) {
	for _, step := range c.Steps {
		offered, settled = offered+step.Offered, settled+step.Settled
	}
	return offered, settled
}

// Bookable returns how much of a capacity campaigns and the usual traffic may fill together.
func Bookable(capacity uint32) uint32 { return uint32(uint64(capacity) * bookable / ShareWhole) }

// Room returns the most that each step of an open campaign could be granted now without overbooking. It is nil if there is
// no such campaign, or if the core's capacity is not known.
func (m *Machine) Room(id CampaignID) (room []uint32) {
	at := m.schedule.indexOf(id)
	if at < 0 {
		return nil
	}
	c := m.schedule.Campaigns[at]
	c.Steps = slices.Clone(c.Steps)
	for i := range c.Steps {
		c.Steps[i].Asked = RateMax
	}
	if m.decideGrant(&c, nil, m.outages(VersionNewest)); c.Status == CampaignProposed {
		return nil
	}
	for _, step := range c.Steps {
		room = append(room, step.Granted)
	}
	return room
}
