package journal

import "slices"

// What a partner is granted without an operator. Like the parameters of grants, these are part of the algorithm.
const (
	// AutomaticShare is the part of the core's capacity, in thousandths, that a partner's grants may fill at one time.
	AutomaticShare = 500
	// AutomaticFor is how long a campaign may last, together with the partner's others within AutomaticWithin of it.
	AutomaticFor = 24 * hour
	// AutomaticWithin is how far before its start and after its end other campaigns count towards a campaign's length.
	AutomaticWithin = 30 * day
)

// needsOperator reports whether the grants that were computed for a notice are more than a partner may give itself.
func (m *Machine) needsOperator(c *Campaign) bool {
	return m.version >= VersionSecurity && c.PeakGrant() > 0 && (m.tooLarge(c) || m.tooLong(c) || m.overrules(c))
}

// overrules reports whether an operator has decided or cancelled another campaign of the partner for the same time.
func (m *Machine) overrules(c *Campaign) bool {
	return slices.ContainsFunc(m.Statistics().Campaigns(c.Partner, c.Start(), c.End), func(other Campaign) bool { return other.Operator != "" })
}

// tooLarge counts operators' grants, too, so that a partner cannot add to what an operator has decided.
func (m *Machine) tooLarge(c *Campaign) bool {
	own := Schedule{Campaigns: slices.DeleteFunc(slices.Clone(m.schedule.Campaigns), func(other Campaign) bool { return other.Partner != c.Partner })}
	booked := own.bookings(c.ID)
	for i, step := range c.Steps {
		sum := mostBooked(booked, step.From, c.StepEnd(i)).payments + int64(step.Granted)*ShareWhole
		if step.Granted > 0 && sum > int64(c.Capacity)*AutomaticShare {
			return true
		}
	}
	return false
}

// tooLong counts campaigns that have ended for as long as they ran, and leaves out those that an operator has decided.
func (m *Machine) tooLong(c *Campaign) bool {
	near := m.Statistics().Campaigns(c.Partner, c.Start()-AutomaticWithin, c.End+AutomaticWithin)
	length := c.End - c.Start()
	for i := range near {
		if other := &near[i]; other.Ran() && other.Operator == "" && other.PeakGrant() > 0 {
			length += other.Ended() - other.Start()
		}
	}
	return length > AutomaticFor || len(near) >= CampaignsKept // so many may have pushed others out of the Store
}
