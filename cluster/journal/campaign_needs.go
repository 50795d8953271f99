package journal

// CampaignNeeds is what the bank must have to grant a campaign all that it asks for. It covers the steps that are granted less
// and are not over, each beside the usual traffic and the other grants of its time.
type CampaignNeeds struct {
	Capacity int64 // payments a second, of the core and of the seats; 0: no step needs anything
	Others   int64 // payments a second of everybody else, in the step that needs that capacity
	SignIns  int64 // a second, those of others included
	Workers  int64 // for these sign-ins; 0 also if it is not known what a node can do
	Outage   bool  // a step meets a planned outage; it counts for nothing else

	ProviderRate int64 // that the identity provider needs for these sign-ins; 0 also if none is stated
}

// CampaignNeeds solves the formula of grants for the capacity and the workers, with today's figures. A campaign that has ended needs nothing.
func (m *Machine) CampaignNeeds(c *Campaign) (needs CampaignNeeds) {
	at := m.schedule.indexOf(c.ID)
	if at < 0 {
		return needs
	}
	nodes, booked, outages := &m.schedule.Nodes, m.schedule.bookings(c.ID), m.outages(VersionNewest)
	perNode, redirect := int64(nodes.SignIns)*bookable, int64(ShareWhole-c.MandateShare)
	for i, step := range c.Steps {
		if i+1 < m.schedule.Campaigns[at].running || step.Granted >= step.Asked {
			continue
		}
		if c.meets(i, outages) {
			needs.Outage = true
			continue
		}
		others := m.besideStep(c, i, booked)
		if capacity := divideUp(int64(step.Asked)*ShareWhole+others.payments, bookable); capacity > needs.Capacity {
			needs.Capacity, needs.Others = capacity, others.payments/ShareWhole
		}
		signIns := int64(step.Asked)*redirect + others.signIns
		if m.policy.ProviderRate > 0 && redirect > 0 {
			needs.ProviderRate = max(needs.ProviderRate, divideUp(signIns, bookable))
		}
		if perNode > 0 && redirect > 0 {
			needs.SignIns = max(needs.SignIns, divideUp(signIns, ShareWhole))
			needs.Workers = max(needs.Workers, divideUp(signIns, perNode)-int64(nodes.Fixed))
		}
	}
	return needs
}

func divideUp(a, b int64) int64 { return (a + b - 1) / b }
