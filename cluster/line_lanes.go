package cluster

import (
	"math"
	"slices"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// forecastEvery is how often the leader tells the nodes the lanes' lengths and shares.
const forecastEvery = time.Second

// laneController is the leader's state of a fair line. It begins anew whenever the line closes.
type laneController struct {
	scheduler  waiting.Scheduler
	backlogs   []waiting.Backlog // A buffer that callLanes reuses.
	forecast   *waiting.Lanes    // It is nil unless the line is fair and closed.
	encoded    *wire.Lanes       // The forecast as it is sent to followers.
	forecastAt gate.Time
	lastTurn   pacing.Turn // When all who wait will have been called, which is the turn of a visitor without a payment.
}

// recordFairness makes the journal's line fair, and brings the journal's mode to all nodes. A journal begins with a single lane, and
// keeps it while the line is closed.
func (l *leader) recordFairness(line journal.Line) {
	if line.Closed {
		return
	}
	if !line.Fair && !l.line.moving {
		l.proposeMove(&command.MoveLine{Fair: new(true)}, 0, float64(line.Waiting))
	}
	if l.n.Line().Fair != line.Fair {
		l.n.lineState.Store(&Line{Watermark: line.Watermark, Fair: line.Fair})
		l.broadcastShedding()
	}
}

// callLanes returns the moves that call due customers, and how many places they pass whose customers have left.
func (lc *lineController) callLanes(m *journal.Machine, due int) (moves []*command.MoveLane, gone float64) {
	c := &lc.lanes
	c.backlogs = c.backlogs[:0]
	for lane := range m.Lanes() {
		if lane.Len() > 0 {
			c.backlogs = append(c.backlogs, waiting.Backlog{ID: lane.Lane(), Places: lane.Len()})
		}
	}
	c.scheduler.Call(due, c.backlogs, func(id journal.LineLane, turns int) float64 {
		lane := m.LanePlaces(id)
		to, left := lc.presence[id].Call(lane, lc.lastCall(lane), turns)
		moves = append(moves, &command.MoveLane{Partner: uint32(id.Partner), Preferred: id.Preferred, WatermarkMs: int64(to)})
		gone += left
		return float64(lane.Ahead(to)) - left
	})
	return moves, gone
}

// lastCall returns where the last call in a lane has ended. The journal moves the watermark on to the oldest place, but reports
// spread people evenly over time, so those in that gap would seem to have left.
func (lc *lineController) lastCall(lane journal.LanePlaces) journal.Millis {
	if marks := lc.marks[lane.Lane()]; len(marks) > 0 {
		return marks[len(marks)-1].watermark
	}
	return lane.Watermark()
}

// forecastLanes renews the weights and the forecast when that is due.
func (l *leader) forecastLanes(line journal.Line, pace *pacing.Pace) {
	lc := &l.line
	c := &lc.lanes
	if !line.Fair || !line.Closed {
		*c = laneController{}
		return
	}
	if c.forecast != nil && l.now-c.forecastAt < forecastEvery {
		return
	}
	elapsed := min(l.now-c.forecastAt, 2*forecastEvery)
	c.forecastAt = l.now
	var lanes []waiting.Lane
	l.n.log.View(func(m *journal.Machine) { lanes = lc.countLanes(m) })
	c.scheduler.SetWeights(l.n.lineWeights(lanes))
	c.forecast = c.scheduler.Forecast(lanes, pace.PerSecond, l.n.Line().Lanes, elapsed)
	c.forecast.CommonTier = l.n.commonTier()

	c.lastTurn = pacing.Turn{Ahead: line.Waiting}
	people := 0
	for i := range lanes {
		lane := &lanes[i]
		people += lane.People
		c.lastTurn.After = max(c.lastTurn.After, lane.SetTurns(pace, lc.groups[lane.ID]))
	}
	c.encoded = encodeLanes(c.forecast)
	var all []pacing.Group
	if len(lc.groups) > 0 {
		all = []pacing.Group{{Places: line.Waiting, There: float64(people)}}
	}
	lc.room.Stand(all)
}

// countLanes returns the lanes with their lengths.
func (lc *lineController) countLanes(m *journal.Machine) []waiting.Lane {
	lanes := make([]waiting.Lane, 0, len(lc.lanes.backlogs))
	for places := range m.Lanes() {
		lane := waiting.Lane{Backlog: waiting.Backlog{ID: places.Lane(), Places: places.Len()}, Watermark: places.Watermark(), People: places.Len()}
		if present := lc.presence[lane.ID]; present != nil {
			lane.People = min(int(math.Round(present.Present(places))), lane.Places)
		}
		lanes = append(lanes, lane)
	}
	return lanes
}

// lineWeights returns the partners' weights in the line. They follow from the policy, the grants and the active plan.
func (n *Node) lineWeights(lanes []waiting.Lane) map[uint32]float64 {
	schedule := n.Schedule()
	grants := schedule.Grants()
	others := 0
	var counted journal.PartnerID
	for i := range lanes {
		partner := lanes[i].ID.Partner
		granted := slices.ContainsFunc(grants, func(g journal.Granted) bool { return g.Partner == partner })
		if lanes[i].Places > 0 && partner != counted && !granted {
			counted = partner
			others++
		}
	}
	policy := n.Policy()
	set := schedule.WeightedForLine(policy.stored(), others)
	if a := schedule.Active(); a != nil {
		set = a.Plan.Over(set)
	}
	policy.adopt(&set)
	return policy.Weights
}

// commonTier returns the tier with the most customers, or the worse of two. Just after a start it goes by those counted so far.
func (n *Node) commonTier() (common uint8) {
	counts, _ := n.countTiersPage()
	for tier, count := range counts {
		if count >= max(counts[common], 1) {
			common = uint8(tier)
		}
	}
	return common
}
