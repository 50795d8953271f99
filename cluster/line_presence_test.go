package cluster

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// onlyLane is that of a line that is not fair.
var onlyLane journal.LineLane

// payment returns an id whose last bits are as good as random.
func payment(n int) (id journal.PaymentID) {
	binary.BigEndian.PutUint64(id[8:], uint64(n+1)*0x9e3779b97f4a7c15>>3)
	return id
}

func (a *presenceTracker) reported(t testing.TB, now, watermark journal.Millis) *presence {
	t.Helper()
	present, err := decodePresence(a.report(now, &Line{Watermark: watermark})[0])
	if err != nil {
		t.Fatal(err)
	}
	return present
}

func TestPresence_CountsThoseWhoPollAgain(t *testing.T) {
	var a presenceTracker
	const second = journal.Millis(1000)
	f := func(now, watermark journal.Millis, want float64) {
		t.Helper()
		if got := a.reported(t, now, watermark).before(placeMax); math.Abs(got-want) > 1e-9 {
			t.Errorf("at %d, with the watermark at %d, %v people are there, want %v", now, watermark, got, want)
		}
	}
	f(0, 0, 0)
	for i := range 10 {
		a.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), until: 5 * second}, second)
	}
	a.record(onlyLane, payment(3), poll{place: 103, until: 20 * second}, 4*second)
	f(4*second, 0, 10)
	f(6*second, 0, 10) // nobody has polled since, so nobody has missed a poll while others could poll
	a.record(onlyLane, payment(11), poll{place: 200, until: 20 * second}, 7*second)
	f(7*second, 0, 2)
	f(7*second, 150, 1) // the other was called
	f(20*second+presenceStaleAfter, 0, 1)
	f(21*second+presenceStaleAfter, 0, 0)
}

// If many customers should poll and nobody does, they cannot reach the bank. When they can again, they have not left.
func TestPresence_WhoeverCouldNotPollHasNotLeft(t *testing.T) {
	f := func(people int, outage, want journal.Millis) {
		t.Helper()
		var a presenceTracker
		const second = journal.Millis(1000)
		for i := range people {
			a.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), until: journal.Millis(3+i%5) * second}, 2*second)
		}
		now := 2 * second
		for range outage {
			now += second
			a.report(now, &Line{})
		}
		a.record(onlyLane, payment(people), poll{place: 1000, until: now + 5*second}, now)
		if got := a.reported(t, now, 0).before(placeMax); math.Abs(got-float64(want)) > 1e-9 {
			t.Errorf("%v of %d people are there after %d s in which nobody polled, want %v", got, people+1, outage, want)
		}
		now += journal.Millis(presenceGrace.Milliseconds()) + second
		a.record(onlyLane, payment(people), poll{place: 1000, until: now + 5*second}, now)
		if got := a.reported(t, now, 0).before(placeMax); got != 1 {
			t.Errorf("%v people are there long after that, but only one polls", got)
		}
	}
	f(100, 10, 101)
	f(100, 100, 101)
	f(100, 400, 1)
	f(10, 10, 1) // so few may all have left
}

func TestPresence_TheSilenceOfThoseWhoWereTurnedAwayIsNoOutage(t *testing.T) {
	var a presenceTracker
	for i := range 100 {
		a.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), until: 3000}, 1000)
		a.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), until: 20_000, turnedAway: true}, 2000)
	}
	f := func(now journal.Millis, turnedAway float64) {
		t.Helper()
		p := a.reported(t, now, 0)
		if p.asOf != now || p.before(placeMax) != 0 || p.turnedAway.before(placeMax) != turnedAway {
			t.Errorf("as of %d, %v are there, and %v turned away", p.asOf, p.before(placeMax), p.turnedAway.before(placeMax))
		}
	}
	f(10_000, 100)
	f(21_000, 0) // their places have expired
}

// After a scale-out, the balancer may send all polls to the new node.
func TestPresence_PagesThatSleepAtASilentNodeAreThere(t *testing.T) {
	var old, added presenceTracker
	const people, awake = 1000, 20
	for i := range people {
		old.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), until: 300_000}, 2000)
	}
	for i := range awake {
		old.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), until: 4000}, 2000)
	}
	reports := func(now journal.Millis) []*presence {
		return []*presence{old.reported(t, now, 0), added.reported(t, now, 0)}
	}
	if !inOutage(6000, reports(6000)) {
		t.Error("no outage, although no page that woke has reached the bank")
	}
	for i := range awake {
		added.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), until: 300_000}, 6000)
	}
	if inOutage(7000, reports(7000)) {
		t.Error("an outage, although every page that woke has reached the bank")
	}
	if got := mergeReports(200_000, 0, reports(200_000), nil).before(placeMax); math.Abs(got-people) > 1 {
		t.Errorf("%v are there, want %d", got, people)
	}
}

func TestLine_PlacesOfThoseWhoWereTurnedAwayTakeNoTurns(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		r.flows(10)
		time.Sleep(2 * time.Second)
		leader, worker := r.nodes[0], &Node{} // only this test reads the worker's report
		worker.clock.origin, worker.clock.wall = time.Now(), time.Now
		var last journal.Place
		for range 4 * skipMax {
			id := r.order().Payment
			arrives(t, leader, id)
			last, _ = r.anyPlace(id)
			worker.TurnedAway(id, last.At, last.At+600_000)
			leader.Looked(id, last.At, time.Minute)
			time.Sleep(time.Millisecond)
		}
		now := leader.Now() + 1
		leader.log.View(func(m *journal.Machine) {
			line := m.Line()
			report := worker.presence.reported(t, now, line.Watermark)
			to, gone := mergeReports(now, line.Watermark, []*presence{report}, nil).call(m.LanePlaces(onlyLane), line.Watermark, 1)
			if line.Waiting < 2*skipMax || to <= last.At || math.Round(gone) != float64(line.Waiting) {
				t.Errorf("one turn passes %d of %d places, and %v count as gone", m.Ahead(to), line.Waiting, gone)
			}
		})
	})
}

func TestEverythingIsBounded_ANodeRemembersAPartOfALargeCrowd(t *testing.T) {
	var a presenceTracker
	const people = 10 * presenceMax
	for i := range people {
		a.record(onlyLane, payment(i), poll{place: journal.Millis(i), until: 1000}, 0)
	}
	if a.size > presenceMax {
		t.Errorf("it remembers %d people", a.size)
	}
	reports := a.reported(t, 0, 0)
	if len(reports.points) != presencePoints+1 { // one more says where the first people begin
		t.Errorf("it names %d places", len(reports.points)-1)
	}
	for _, part := range []float64{0.1, 0.5, 1} {
		if got := reports.before(journal.Millis(part * people)); math.Abs(got-part*people) > 0.05*people {
			t.Errorf("%.0f people stand in the first %v of the line, want about %.0f", got, part, part*people)
		}
	}
	if a.report(0, &Line{Watermark: people}); len(a.lanes) != 0 { // all have been called
		t.Error("of the next crowd it would remember only a part")
	}
}

func TestEverythingIsBounded_ImpossiblePresenceIsRefused(t *testing.T) {
	f := func(w *wire.Attendance) {
		t.Helper()
		if present, err := decodePresence(w); !errors.Is(err, stream.ErrFrame) {
			t.Errorf("%v was accepted: %+v, %v", w, present, err)
		}
	}
	f(&wire.Attendance{AsOfMs: -1})
	f(&wire.Attendance{TurnedAway: &wire.Places{People: math.MaxUint32}})
	f(&wire.Attendance{Asleep: &wire.Places{People: 2, PlacesMs: []uint64{placeMax, 1}}})
	f(&wire.Attendance{People: math.MaxUint32, PlacesMs: []uint64{1}})
	f(&wire.Attendance{People: 2, PlacesMs: []uint64{1, math.MaxUint64}})
	f(&wire.Attendance{People: 2, PlacesMs: []uint64{placeMax, 1}})
	f(&wire.Attendance{People: 300, PlacesMs: slices.Repeat([]uint64{1}, presencePoints+1)})
	rapid.Check(t, func(t *rapid.T) { // a strange report that is accepted does no harm
		w := &wire.Attendance{AsOfMs: rapid.Int64Range(0, 100).Draw(t, "as of"), People: rapid.Uint32Max(300).Draw(t, "people")}
		w.PlacesMs = rapid.SliceOfN(rapid.Uint64Max(3), 0, 20).Draw(t, "places")
		present, err := decodePresence(w)
		if err != nil {
			t.Fatal(err)
		}
		if n := mergePresence(journal.Millis(rapid.Int64Range(0, 50).Draw(t, "watermark")), []*presence{present}).before(placeMax); !(n >= 0 && n <= float64(w.People)+1e-6) {
			t.Fatalf("%v people are there", n)
		}
	})
}

// What several nodes report together is the same as if all customers had polled at one node, and the place found for a
// number of people has that many before it.
func TestPresence_OfSeveralNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]presenceTracker, rapid.IntRange(1, 4).Draw(t, "nodes"))
		places := rapid.SliceOfN(rapid.Int64Range(1, 100_000), 1, 100).Draw(t, "places")
		for i, place := range places {
			n := &nodes[rapid.IntRange(0, len(nodes)-1).Draw(t, "node")]
			n.record(onlyLane, payment(i), poll{place: journal.Millis(place), until: 200_000}, 150_000)
		}
		var all []*presence
		for i := range nodes {
			present, err := decodePresence(nodes[i].report(150_000, &Line{})[0])
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, present)
		}
		sum := mergePresence(0, all)
		slices.Sort(places)
		for i, place := range places {
			first, _ := slices.BinarySearch(places, place)
			after, _ := slices.BinarySearch(places, place+1)
			if got := sum.before(journal.Millis(place + 1)); got < float64(after)-1e-6 || got > float64(after)+1 {
				t.Fatalf("%v people stand up to the place %d, want %d", got, place, after)
			}
			if at, ok := sum.place(float64(i + 1)); !ok || int64(at) < places[first] || int64(at) > place+1 {
				t.Fatalf("the place of person %d ends at %d, %v; want %d", i+1, at, ok, place+1)
			}
		}
		if at, ok := sum.place(float64(len(places) + 1)); ok {
			t.Fatalf("a person more than there are stands at %d", at)
		}
	})
}

func BenchmarkLooked(b *testing.B) {
	n := &Node{}
	n.clock.origin, n.clock.wall = time.Now(), time.Now
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		n.Looked(payment(i%presenceMax), journal.Millis(i), time.Second)
	}
}

// Whatever a node tells, the leader can work with it or refuses it.
func FuzzAttendance(f *testing.F) {
	seed := func(w *wire.Attendance) {
		b, err := w.MarshalVT()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	seed(&wire.Attendance{AsOfMs: 1_290_000_000_000, People: 5, PlacesMs: []uint64{1_289_999_990_000, 700, 0}})
	seed(&wire.Attendance{AsOfMs: 1, People: peopleMax, PlacesMs: []uint64{placeMax}})
	seed(&wire.Attendance{People: 7})
	f.Fuzz(func(t *testing.T, b []byte) {
		w := new(wire.Attendance)
		if w.UnmarshalVT(b) != nil {
			return
		}
		present, err := decodePresence(w)
		if err != nil {
			return
		}
		sum, before := mergePresence(0, []*presence{present, present}), 0.0
		for _, p := range sum.points {
			now := sum.before(p.place + 1)
			if !(now >= before && now <= 2*peopleMax+1) {
				t.Fatalf("%v people stand before %d, after %v", now, p.place+1, before)
			}
			if at, ok := sum.place(now); ok && (at < 0 || at > placeMax+1) {
				t.Fatalf("person %v stands at %d", now, at)
			}
			before = now
		}
	})
}
