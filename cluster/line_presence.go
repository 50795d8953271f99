package cluster

import (
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting/pacing"
	"netbank/internal/waiting/presence"
)

const (
	// presenceEvery is how often each node tells the leader who is still in line.
	presenceEvery = time.Second
	// presenceReportLifetime is for how long the last report of a node counts.
	presenceReportLifetime = 3 * time.Second
)

// LookedIn records a poll: a customer has asked about a place in a lane that was not called yet, and will poll again after
// a time.
func (n *Node) LookedIn(lane journal.LineLane, id journal.PaymentID, place journal.Millis, again time.Duration) {
	n.presence.Polled(n.clock.now(), lane, id, place, again)
}

// TurnedAwayFrom records that a customer was told to leave, because the wait is too long. place is 0 unless the customer has
// one that was not called yet.
func (n *Node) TurnedAwayFrom(lane journal.LineLane, id journal.PaymentID, place, expires journal.Millis) {
	n.presence.TurnedAway(n.clock.now(), lane, id, place, expires)
}

// withPresence adds to a stream's heartbeats who is still present, while there is a line.
func (n *Node) withPresence(beat func() *wire.Message) func() *wire.Message {
	var sentAt time.Time
	return func() *wire.Message {
		m := beat()
		line := n.Line()
		if !line.Closed || time.Since(sentAt) < presenceEvery {
			return m
		}
		sentAt = time.Now()
		reports := n.presence.Report(n.clock.now(), line.Watermark, line.Lanes)
		if line.Lanes == nil {
			m.GetHeartbeat().Attendance = reports[0]
		} else {
			m.GetHeartbeat().LaneAttendance = reports
		}
		return m
	}
}

// sessionLost remembers the customers who polled at a node whose process has ended.
func (lc *lineController) sessionLost(fs *followerSession) {
	lc.lost = append(lc.lost, fs.presence)
	if len(lc.lost) > GuestsMax {
		lc.lost = lc.lost[1:]
	}
}

// countPresence finds out who is still present of the people in line, and tells the waiting room.
func (l *leader) countPresence(watermark journal.Millis) {
	lc := &l.line
	now := l.n.clock.now()
	lc.outage = false
	own, err := presence.Decode(l.n.presence.Report(now, watermark, lc.lanes.forecast))
	if err != nil { // The time is beyond the year 2500.
		return
	}
	nodes := []presence.ByLane{own}
	lost := slices.Clone(lc.lost)
	for _, fs := range l.sessions {
		switch {
		case fs.link == nil:
			lost = append(lost, fs.presence)
		case l.now-fs.presenceAt < presenceReportLifetime:
			nodes = append(nodes, fs.presence)
		default:
			nodes = append(nodes, nil)
		}
	}
	complete := make(map[journal.LineLane][]*presence.Distribution) // The lanes that all nodes have reported.
	var all []*presence.Distribution
	for id := range own {
		if reports := reportsOf(id, nodes); !slices.Contains(reports, nil) {
			complete[id] = reports
			all = append(all, reports...)
		}
	}
	lc.outage = presence.InOutage(now, all)
	if lc.outage {
		return
	}
	lc.presence = make(presence.ByLane, len(complete))
	lc.groups = make(map[journal.LineLane][]pacing.Group, len(complete))
	l.n.log.View(func(m *journal.Machine) {
		for id, reports := range complete {
			lane := m.LanePlaces(id)
			front := max(lane.Watermark(), lane.WatermarkFor(1)-2) // A quiet lane's watermark may lie long before its first place.
			lc.presence[id] = presence.Merge(now, front, reports, reportsOf(id, lost))
			lc.groups[id] = lc.presence[id].Groups(lane, now)
		}
	})
	if lc.lanes.forecast == nil { // Otherwise forecastLanes adds the lanes up.
		lc.room.Stand(lc.groups[journal.LineLane{}])
	}
}

// reportsOf returns each node's report of a lane, or nil for a node that has none.
func reportsOf(id journal.LineLane, nodes []presence.ByLane) (reports []*presence.Distribution) {
	for _, node := range nodes {
		reports = append(reports, node[id])
	}
	return reports
}
