package customer

import (
	"encoding/binary"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/internal/waiting"
)

// preferredEvery is how often a node gives one customer a preferred place, since cookies can be copied.
const preferredEvery = time.Minute

// The pages for a customer who gets no turn.
const (
	pageLineLate = "line-late" // The turn would leave no time to pay.
	pageLineFull = "line-full" // The wait would be longer than operators allow.
)

// chooseLane sets the lane that a newcomer asks for, or turns the newcomer away.
func (c *Pages) chooseLane(q *request, line *cluster.Line) {
	q.lane = journal.LineLane{Partner: q.payment.Partner, Preferred: true}
	if line.Lanes != nil && c.refusalToJoin(q, line) == "" && c.claimPreference(q, line.Lanes.CommonTier) {
		return
	}
	q.lane.Preferred = false
	q.turnedAway = c.refusalToJoin(q, line)
}

// refusalToJoin returns the page that says why a newcomer may not join q.lane, or "".
func (c *Pages) refusalToJoin(q *request, line *cluster.Line) string {
	// All who wait count as ahead. Otherwise whoever is turned away could reload, and use the head start to push them out.
	switch lane := line.Outlook(q.lane); {
	case !waiting.MayJoin(&lane.Pace, lane.Places, c.slack(q)):
		return pageLineLate
	case waiting.TooLong(&lane.Pace, lane.Places, line.WaitMax):
		return pageLineFull
	}
	return ""
}

// claimPreference reports whether the browser is that of a customer of a better tier than the common one, who has not just
// had a preferred place.
func (c *Pages) claimPreference(q *request, commonTier uint8) bool {
	if commonTier == 0 { // none is better, so nothing is looked up
		return false
	}
	header := &q.Request.Header
	customer, tier, known := c.Sessions.Recognise(header.Cookie(c.sessionCookie), header.Cookie(c.passkeyCookie), header.Cookie(c.deviceCookie))
	return known && tier < commonTier && c.preferred.Take(binary.BigEndian.AppendUint64(nil, uint64(customer))) == 0
}

func (c *Pages) recordPoll(q *request, again time.Duration) {
	c.Bank.LookedIn(q.lane, q.payment.ID, q.waits, again)
}

func (c *Pages) recordTurnAway(q *request) {
	var lane journal.LineLane
	if q.waits != 0 {
		lane = q.lane
	}
	c.Bank.TurnedAwayFrom(lane, q.payment.ID, q.waits, q.payment.Expires)
}
