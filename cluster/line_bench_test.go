package cluster

import (
	"cmp"
	"math/rand/v2"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream/wire"
)

// BenchmarkLeadersLine measures a second of the leader's work for a line of 500,000 places: ten moves of 50 turns, the
// count of who is present at three nodes, and the messages to two followers. It leaves out the customers' own commands.
func BenchmarkLeadersLine(b *testing.B) {
	const partners = 1000
	evenly := func(place int) int { return place % partners }
	twoSales := func(place int) int {
		if place%100 > 0 {
			return place % 2
		}
		return place / 100 % partners
	}
	b.Run("single", func(b *testing.B) { benchmarkLeadersLine(b, false, partners, evenly) })
	b.Run("fair/equal-lanes", func(b *testing.B) { benchmarkLeadersLine(b, true, partners, evenly) })
	b.Run("fair/two-sales", func(b *testing.B) { benchmarkLeadersLine(b, true, partners, twoSales) })
}

func benchmarkLeadersLine(b *testing.B, fair bool, partners uint32, partnerOf func(place int) int) {
	const places = 500_000
	spread := func(place int) { // places of one millisecond are called together
		if place%50 == 0 {
			time.Sleep(time.Millisecond)
		}
	}
	r := newTestNode(b)
	r.cfg.Line = true
	r.addPartners(partners)
	ids := make([]journal.PaymentID, places)
	for i := range ids {
		ids[i] = r.createFor(journal.PartnerID(1 + partnerOf(i))).Payment
		r.puts = nil
		if !fair {
			spread(i)
		}
	}
	r.start()
	defer r.close()
	r.log.elect()
	for !r.node.Leading() {
		time.Sleep(time.Millisecond)
	}
	// The benchmark takes the place of the leader's goroutine.
	borrowed := make(chan *leader)
	defer close(borrowed)
	r.node.inbox.do(func(l *leader) {
		borrowed <- l
		<-borrowed
	})
	l := <-borrowed
	r.applyNow(l.moveLineCall(&command.MoveLine{Closed: true, Fair: &fair}).cmd)
	for i, id := range ids {
		if fair {
			spread(i)
		}
		r.applyNow(arrival(id))
		p, _, _ := r.node.Place(id, false)
		if rand.IntN(3) == 0 {
			r.node.LookedIn(p.Lane, payment(rand.Int()), p.At, time.Hour)
		}
	}
	l.version = journal.VersionNewest
	l.startLine()
	for node := range journal.NodeID(2) {
		l.sessions[2+node] = &followerSession{}
	}
	defer clear(l.sessions)
	for b.Loop() {
		b.StopTimer()
		line := r.node.Line()
		reports := r.node.presence.Report(r.node.Now(), line.Watermark, line.Lanes) // the followers' work
		b.StartTimer()
		r.keepLineForASecond(l, reports)
	}
	if left := r.node.Line().Waiting; left < places/2 || left == places {
		b.Fatalf("%d of %d places are left; use -benchtime 200x", left, places)
	}
}

func (r *testNode) applyNow(c *journal.Command) {
	c.Id = newCommandID()
	batch := &journal.Batch{Version: journal.VersionNewest, StampMs: time.Now().UnixMilli(), Commands: []*journal.Command{c}}
	if out, err := r.disk.apply(0, batch, nil); err != nil || out.Results[0].Verdict != journal.Done {
		r.t.Fatalf("%T: %v, %v", c.Body, out.Results, err)
	}
}

func (r *testNode) keepLineForASecond(l *leader, reports []*wire.Attendance) {
	m := r.disk.machine
	for _, fs := range l.sessions {
		if err := fs.handleHeartbeat(&wire.Heartbeat{LaneAttendance: reports}, l.now); err != nil {
			r.t.Fatal(err)
		}
		_, _ = l.line.lanes.encoded.MarshalVT()
	}
	l.countPresence(m.Line().Watermark)
	for range time.Second / lineMoveEvery {
		for range lineMoveEvery / fineTick {
			l.now += fineTick
			l.line.countArrivals(l, m.Line())
			l.passRoom(m.Line().Waiting)
		}
		l.moveLine(m.Line(), 50)
		move := cmp.Or(l.urgent.pop(), l.ordinary.pop())
		r.applyNow(move.cmd)
		move.done(l)
		l.publishLine(m.Line())
		for range l.sessions {
			_, _ = encodeLine(new(r.node.Line())).MarshalVT()
		}
	}
}
