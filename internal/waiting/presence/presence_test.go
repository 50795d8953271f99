package presence

import (
	"encoding/binary"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting"
)

// onlyLane is that of a line that is not fair.
var onlyLane journal.LineLane

// payment returns an id whose last bits are as good as random.
func payment(n int) (id journal.PaymentID) {
	binary.BigEndian.PutUint64(id[8:], uint64(n+1)*0x9e3779b97f4a7c15>>3)
	return id
}

func (a *Tracker) reported(t testing.TB, now, watermark journal.Millis) *Distribution {
	t.Helper()
	present, err := decodeLane(a.Report(now, watermark, nil)[0])
	if err != nil {
		t.Fatal(err)
	}
	return present
}

func TestPresence_CountsThoseWhoPollAgain(t *testing.T) {
	var a Tracker
	const second = journal.Millis(1000)
	f := func(now, watermark journal.Millis, want float64) {
		t.Helper()
		if got := a.reported(t, now, watermark).before(placeMax); math.Abs(got-want) > 1e-9 {
			t.Errorf("at %d, with the watermark at %d, %v people are there, want %v", now, watermark, got, want)
		}
	}
	f(0, 0, 0)
	for i := range 10 {
		a.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), deadline: 5 * second}, second)
	}
	a.record(onlyLane, payment(3), poll{place: 103, deadline: 20 * second}, 4*second)
	f(4*second, 0, 10)
	f(6*second, 0, 10) // nobody has polled since, so nobody has missed a poll while others could poll
	a.record(onlyLane, payment(11), poll{place: 200, deadline: 20 * second}, 7*second)
	f(7*second, 0, 2)
	f(7*second, 150, 1) // the other was called
	f(20*second+staleAfter, 0, 1)
	f(21*second+staleAfter, 0, 0)
}

// If many customers should poll and nobody does, they cannot reach the bank. When they can again, they have not left.
func TestPresence_WhoeverCouldNotPollHasNotLeft(t *testing.T) {
	f := func(people int, outage, want journal.Millis) {
		t.Helper()
		var a Tracker
		const second = journal.Millis(1000)
		for i := range people {
			a.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), deadline: journal.Millis(3+i%5) * second}, 2*second)
		}
		now := 2 * second
		for range outage {
			now += second
			a.Report(now, 0, nil)
		}
		a.record(onlyLane, payment(people), poll{place: 1000, deadline: now + 5*second}, now)
		if got := a.reported(t, now, 0).before(placeMax); math.Abs(got-float64(want)) > 1e-9 {
			t.Errorf("%v of %d people are there after %d s in which nobody polled, want %v", got, people+1, outage, want)
		}
		now += journal.Millis(Grace.Milliseconds()) + second
		a.record(onlyLane, payment(people), poll{place: 1000, deadline: now + 5*second}, now)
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
	var a Tracker
	for i := range 100 {
		a.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), deadline: 3000}, 1000)
		a.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), deadline: 20_000, turnedAway: true}, 2000)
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
	var old, added Tracker
	const people, awake = 1000, 20
	for i := range people {
		old.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), deadline: 300_000}, 2000)
	}
	for i := range awake {
		old.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), deadline: 4000}, 2000)
	}
	reports := func(now journal.Millis) []*Distribution {
		return []*Distribution{old.reported(t, now, 0), added.reported(t, now, 0)}
	}
	if !InOutage(6000, reports(6000)) {
		t.Error("no outage, although no page that woke has reached the bank")
	}
	for i := range awake {
		added.record(onlyLane, payment(i), poll{place: journal.Millis(100 + i), deadline: 300_000}, 6000)
	}
	if InOutage(7000, reports(7000)) {
		t.Error("an outage, although every page that woke has reached the bank")
	}
	if got := Merge(200_000, 0, reports(200_000), nil).before(placeMax); math.Abs(got-people) > 1 {
		t.Errorf("%v are there, want %d", got, people)
	}
}

func TestEverythingIsBounded_ANodeRemembersAPartOfALargeCrowd(t *testing.T) {
	var a Tracker
	const people = 10 * pollsMax
	for i := range people {
		a.record(onlyLane, payment(i), poll{place: journal.Millis(i), deadline: 1000}, 0)
	}
	if a.size > pollsMax {
		t.Errorf("it remembers %d people", a.size)
	}
	reports := a.reported(t, 0, 0)
	if len(reports.points) != pointsMax+1 { // one more says where the first people begin
		t.Errorf("it names %d places", len(reports.points)-1)
	}
	for _, part := range []float64{0.1, 0.5, 1} {
		if got := reports.before(journal.Millis(part * people)); math.Abs(got-part*people) > 0.05*people {
			t.Errorf("%.0f people stand in the first %v of the line, want about %.0f", got, part, part*people)
		}
	}
	if a.Report(0, people, nil); len(a.lanes) != 0 { // all have been called
		t.Error("of the next crowd it would remember only a part")
	}
}

func TestPresence_AShortLaneIsCountedExactlyBesideACrowd(t *testing.T) {
	var a Tracker
	saleLane, hospitalLane := journal.LineLane{Partner: 1}, journal.LineLane{Partner: 2}
	const crowd, few = 4 * pollsMax, 5
	for i := range crowd + few {
		lane := saleLane
		if i < few {
			lane = hospitalLane
		}
		a.record(lane, payment(i), poll{place: journal.Millis(1 + i), deadline: 1000}, 0)
	}
	lanes := []waiting.Lane{{Backlog: waiting.Backlog{ID: saleLane, Places: crowd}}, {Backlog: waiting.Backlog{ID: hospitalLane, Places: few}}}
	reports := a.Report(0, 0, &waiting.Lanes{Active: lanes})
	if a.size > pollsMax || reports[0].People < crowd*9/10 || reports[1].People != few {
		t.Errorf("%d polls are remembered, and %d and %d people reported", a.size, reports[0].People, reports[1].People)
	}
}

func TestEverythingIsBounded_ImpossiblePresenceIsRefused(t *testing.T) {
	f := func(w *wire.Attendance) {
		t.Helper()
		if present, err := decodeLane(w); err == nil {
			t.Errorf("%v was accepted: %+v, %v", w, present, err)
		}
	}
	f(&wire.Attendance{AsOfMs: -1})
	f(&wire.Attendance{TurnedAway: &wire.Places{People: math.MaxUint32}})
	f(&wire.Attendance{Asleep: &wire.Places{People: 2, PlacesMs: []uint64{placeMax, 1}}})
	f(&wire.Attendance{People: math.MaxUint32, PlacesMs: []uint64{1}})
	f(&wire.Attendance{People: 2, PlacesMs: []uint64{1, math.MaxUint64}})
	f(&wire.Attendance{People: 2, PlacesMs: []uint64{placeMax, 1}})
	f(&wire.Attendance{People: 300, PlacesMs: slices.Repeat([]uint64{1}, pointsMax+1)})
	rapid.Check(t, func(t *rapid.T) { // a strange report that is accepted does no harm
		w := &wire.Attendance{AsOfMs: rapid.Int64Range(0, 100).Draw(t, "as of"), People: rapid.Uint32Max(300).Draw(t, "people")}
		w.PlacesMs = rapid.SliceOfN(rapid.Uint64Max(3), 0, 20).Draw(t, "places")
		present, err := decodeLane(w)
		if err != nil {
			t.Fatal(err)
		}
		if n := sum(journal.Millis(rapid.Int64Range(0, 50).Draw(t, "watermark")), []*Distribution{present}).before(placeMax); !(n >= 0 && n <= float64(w.People)+1e-6) {
			t.Fatalf("%v people are there", n)
		}
	})
}

// What several nodes report together is the same as if all customers had polled at one node, and the place found for a
// number of people has that many before it.
func TestPresence_OfSeveralNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]Tracker, rapid.IntRange(1, 4).Draw(t, "nodes"))
		places := rapid.SliceOfN(rapid.Int64Range(1, 100_000), 1, 100).Draw(t, "places")
		for i, place := range places {
			n := &nodes[rapid.IntRange(0, len(nodes)-1).Draw(t, "node")]
			n.record(onlyLane, payment(i), poll{place: journal.Millis(place), deadline: 200_000}, 150_000)
		}
		var all []*Distribution
		for i := range nodes {
			present, err := decodeLane(nodes[i].Report(150_000, 0, nil)[0])
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, present)
		}
		total := sum(0, all)
		slices.Sort(places)
		for i, place := range places {
			first, _ := slices.BinarySearch(places, place)
			after, _ := slices.BinarySearch(places, place+1)
			if got := total.before(journal.Millis(place + 1)); got < float64(after)-1e-6 || got > float64(after)+1 {
				t.Fatalf("%v people stand up to the place %d, want %d", got, place, after)
			}
			if at, ok := total.placeAfter(float64(i + 1)); !ok || int64(at) < places[first] || int64(at) > place+1 {
				t.Fatalf("the place of person %d ends at %d, %v; want %d", i+1, at, ok, place+1)
			}
		}
		if at, ok := total.placeAfter(float64(len(places) + 1)); ok {
			t.Fatalf("a person more than there are stands at %d", at)
		}
	})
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
		present, err := decodeLane(w)
		if err != nil {
			return
		}
		total, before := sum(0, []*Distribution{present, present}), 0.0
		for _, p := range total.points {
			now := total.before(p.place + 1)
			if !(now >= before && now <= 2*peopleMax+1) {
				t.Fatalf("%v people stand before %d, after %v", now, p.place+1, before)
			}
			if at, ok := total.placeAfter(now); ok && (at < 0 || at > placeMax+1) {
				t.Fatalf("person %v stands at %d", now, at)
			}
			before = now
		}
	})
}
