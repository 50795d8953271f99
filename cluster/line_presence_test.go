package cluster

import (
	"encoding/binary"
	"errors"
	"math"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting"
	"netbank/internal/waiting/presence"
)

// payment returns an id whose last bits are as good as random.
func payment(n int) (id journal.PaymentID) {
	binary.BigEndian.PutUint64(id[8:], uint64(n+1)*0x9e3779b97f4a7c15>>3)
	return id
}

func TestLine_PlacesOfThoseWhoWereTurnedAwayTakeNoTurns(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		r.flows(10)
		time.Sleep(2 * time.Second)
		leader, worker := r.nodes[0], &Node{} // only this test reads the worker's report
		worker.clock.origin, worker.clock.wall = time.Now(), time.Now
		var last journal.Place
		const skipMax = 100 // places that one turn passes at most, if their customers merely stopped polling
		for range 4 * skipMax {
			id := r.order().Payment
			arrives(t, leader, id)
			last, _ = r.anyPlace(id)
			worker.TurnedAwayFrom(saleLane, id, last.At, last.At+600_000)
			leader.LookedIn(saleLane, id, last.At, time.Minute)
			time.Sleep(time.Millisecond)
		}
		now := leader.Now() + 1
		leader.log.View(func(m *journal.Machine) {
			line, lane := m.Line(), m.LanePlaces(saleLane)
			report, err := presence.Decode(worker.presence.Report(now, line.Watermark, leader.Line().Lanes))
			if err != nil {
				t.Fatal(err)
			}
			to, gone := presence.Merge(now, lane.Watermark(), []*presence.Distribution{report[saleLane]}, nil).Call(lane, lane.Watermark(), 1)
			if line.Waiting < 2*skipMax || to <= last.At || math.Round(gone) != float64(line.Waiting) {
				t.Errorf("one turn passes %d of %d places, and %v count as gone", m.Ahead(to), line.Waiting, gone)
			}
		})
	})
}

func TestEverythingIsBounded_AnImpossiblePresenceReportEndsTheStream(t *testing.T) {
	f := func(h *wire.Heartbeat, want error) {
		t.Helper()
		if err := new(followerSession).handleHeartbeat(h, 0); !errors.Is(err, want) {
			t.Errorf("%v gives %v, want %v", h, err, want)
		}
	}
	f(&wire.Heartbeat{Attendance: &wire.Attendance{AsOfMs: 1}}, nil)
	f(&wire.Heartbeat{Attendance: &wire.Attendance{AsOfMs: -1}}, stream.ErrFrame)
	f(&wire.Heartbeat{LaneAttendance: make([]*wire.Attendance, waiting.LongestMax+1)}, stream.ErrFrame)
}

func BenchmarkLooked(b *testing.B) {
	const customers = 16_384 // as many as a node remembers
	n := &Node{}
	n.clock.origin, n.clock.wall = time.Now(), time.Now
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		n.LookedIn(saleLane, payment(i%customers), journal.Millis(i), time.Second)
	}
}
