package pacing

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// visitors simulates people in front of a room. They arrive at a given rate, and those who are called come in unless
// they stay away.
type visitors struct {
	room    *Room
	now     Time
	load    Load
	waiting int
	inside  int     // people who have come in so far
	ready   []Time  // when each person inside confirms
	carries float64 // calls per second that the core can do
	thinks  time.Duration
	notices time.Duration // time from the call until a person comes in
	coming  []Time        // when each called person comes in
	parts   map[string]float64
}

func newVisitors(perSecond float64) *visitors {
	return &visitors{
		room: NewRoom(FlowCost{Confirm: 1}), parts: map[string]float64{}, thinks: 11 * time.Second, carries: perSecond,
		load: Load{Seats: 10, Ceiling: 10},
	}
}

// of returns how many events happen in this tick, for something that happens rate times a second.
func (v *visitors) of(what string, rate float64) int {
	v.parts[what] += rate * 0.01
	n := math.Floor(v.parts[what])
	v.parts[what] -= n
	return int(n)
}

func (v *visitors) pass(seconds, come, show float64) {
	for range int(seconds * 100) {
		v.now += 10 * time.Millisecond
		confirmed := 0.0
		for len(v.ready) > 0 && v.ready[0] <= v.now {
			v.ready = v.ready[1:]
			v.room.Confirmed(v.thinks)
			confirmed++
		}
		v.serve(confirmed)
		n := v.of("come", come)
		if v.room.Closed() {
			v.waiting += n
		} else {
			v.enter(n + v.waiting)
			v.waiting = 0
		}
		v.room.Pass(v.now, v.load, v.waiting, 0)
		if due := min(v.room.Due(), v.waiting); due > 0 {
			v.room.Called(due)
			v.waiting -= due
			for range v.of("show", 100*show*float64(due)) {
				v.coming = append(v.coming, v.now+v.notices)
			}
		}
		for len(v.coming) > 0 && v.coming[0] <= v.now {
			v.coming = v.coming[1:]
			v.room.Knocked(v.notices)
			v.room.Came()
			v.in(1)
		}
	}
}

// serve lets the core work for a tick, in which so many have confirmed.
func (v *visitors) serve(confirmed float64) {
	served := min(v.load.FlowQueue+confirmed, 0.01*v.carries)
	v.load.FlowQueue += confirmed - served
	v.load.Done += served
	v.load.Taken = v.of("seats", 100*float64(v.load.Seats)*served/(0.01*v.carries))
	v.load.Wanted = v.load.FlowQueue > 0
}

// enter lets people in on credit.
func (v *visitors) enter(n int) {
	if n > 0 {
		v.room.Entered(n)
		v.in(n)
	}
}

// in puts n people inside. Nine of ten confirm after thinking.
func (v *visitors) in(n int) {
	v.inside += n
	for range v.of("confirm", 90*float64(n)) {
		v.ready = append(v.ready, v.now+v.thinks)
	}
}

func TestRoom_StaysOpenWhileTheCoreCanServeAll(t *testing.T) {
	v := newVisitors(20)
	v.pass(20, 5, 1)
	v.pass(120, 15, 1)
	if v.room.Closed() || v.waiting > 0 {
		t.Errorf("closed: %v, %d wait", v.room.Closed(), v.waiting)
	}
}

// Customers who need much less than a second seemed to be inside for half of one, so the room closed.
func TestRoom_StaysOpenForCustomersWhoNeverPause(t *testing.T) {
	v := newVisitors(1000)
	v.thinks = 60 * time.Millisecond
	for range 60 {
		if v.pass(1, 900, 1); v.room.Closed() {
			t.Fatalf("it closed after %v, with %d customers inside", v.now, len(v.ready))
		}
	}
}

func TestRoom_LetsInAsManyAsTheCoreCanServe(t *testing.T) {
	v := newVisitors(20)
	v.pass(30, 100, 1)
	if !v.room.Closed() {
		t.Fatal("it is open")
	}
	before := v.inside
	v.pass(60, 100, 1)
	if rate, want := float64(v.inside-before)/60, 20/0.9; math.Abs(rate-want) > 0.1*want {
		t.Errorf("%.1f customers come in per second, want about %.1f", rate, want)
	}
	if p := v.room.Pace(); math.Abs(p.PerSecond-22) > 3 || p.Guessed || p.SlowFor > 0 {
		t.Errorf("the pace is %+v", p)
	}
}

// These customers all type for equally long, so they confirm as densely as they came in.
func TestRoom_PacesASurgeAtALargeCore(t *testing.T) {
	v, longest := newVisitors(150), 0.0
	v.thinks = 18 * time.Second
	v.room.SetStatedCapacity(150)
	v.pass(60, 15, 1)
	before := v.load.Done
	for range 120 {
		v.pass(1, 1500, 1)
		longest = max(longest, v.load.FlowQueue/150)
	}
	if used := (v.load.Done - before) / (150 * (120 - 18)); longest > 10 || used < 0.95 {
		t.Errorf("a queue of up to %.1f s, and %.2f of the core used; want half of the typing time, and 0.95", longest, used)
	}
}

func TestRoom_CallsMoreCustomersIfSomeDoNotCome(t *testing.T) {
	v := newVisitors(20)
	v.pass(200, 100, 0.6)
	before := v.inside
	v.pass(100, 100, 0.6)
	if rate, want := float64(v.inside-before)/100, 20/0.9; math.Abs(rate-want) > 0.15*want {
		t.Errorf("%.1f customers come in per second, want about %.1f; %.2f do not come", rate, want, v.room.Snapshot().NoShows)
	}
}

func TestRoom_AllowsForCustomersWhoNoticeTheirTurnLate(t *testing.T) {
	v := newVisitors(20)
	v.thinks, v.notices = 2*time.Second, 3*time.Second
	v.pass(60, 100, 1)
	before := v.inside
	v.pass(60, 100, 1)
	if rate, want := float64(v.inside-before)/60, 20/0.9; math.Abs(rate-want) > 0.1*want {
		t.Errorf("%.1f customers come in per second, want about %.1f", rate, want)
	}
}

func TestRoom_DistinguishesLateCustomersFromAbsentOnes(t *testing.T) {
	v := newVisitors(20)
	v.notices = 3 * time.Second
	for range 60 {
		before := v.inside
		v.pass(1, 100, 1)
		if s := v.room.Snapshot(); s.NoShows > 0.4 || s.Tokens > 10 {
			t.Fatalf("after %v, the estimated share of absent customers is %.2f, and %.0f can be called at once", v.now, s.NoShows, s.Tokens)
		}
		if came := v.inside - before; v.now > 10*time.Second && float64(came) > rateFactorMax*20/0.9 {
			t.Fatalf("%d come in within a second, after %v", came, v.now)
		}
	}
}

func TestRoom_SkipsCustomersWhoHaveLeftTheLine(t *testing.T) {
	v := newVisitors(20)
	v.notices = 2 * time.Second
	v.pass(60, 1000, 1)
	v.pass(10, 1000, 0) // they left just now, and nobody knows it
	before := v.waiting
	v.pass(10, 1000, 0)
	if called := before + 10_000 - v.waiting; called < 1000 {
		t.Errorf("only %d of the customers who left were called within ten seconds, after ten seconds in which nobody came; the core can serve 22 per second", called)
	}
	before = v.inside
	v.pass(20, 1000, 1)
	if came := v.inside - before; came < 300 || came > 1200 {
		t.Errorf("when customers come again, %d come in within 20 s; the core can serve 440, and up to %.1f times as many may have been called meanwhile", came, rateFactorMax)
	}
}

func TestRoom_OpensAgainWhenNobodyWaits(t *testing.T) {
	v := newVisitors(20)
	v.pass(20, 100, 1)
	v.pass(120, 5, 1)
	if v.room.Closed() || v.waiting > 0 {
		t.Errorf("closed: %v, %d wait", v.room.Closed(), v.waiting)
	}
}

func TestRoom_KeepsAShortQueueAndAFullCore(t *testing.T) {
	for _, perSecond := range []float64{4, 20, 200} {
		v := newVisitors(perSecond)
		v.pass(150, 10*perSecond, 1)
		done, longest := v.load.Done, 0.0
		for range 60 {
			v.pass(1, 10*perSecond, 1)
			longest = max(longest, v.load.FlowQueue/perSecond)
		}
		if used := (v.load.Done - done) / 60 / perSecond; used < 0.98 || longest > 3*queueTarget {
			t.Errorf("a core of %v a second is used to %.2f, with a queue of up to %.1f s", perSecond, used, longest)
		}
	}
}

func TestRoom_CallsNobodyWhileTheQueueIsLong(t *testing.T) {
	v := newVisitors(20)
	v.pass(90, 100, 1)
	v.load.FlowQueue += 200
	before := v.inside
	if v.pass(3, 100, 1); v.inside > before {
		t.Errorf("%d customers were called although ten seconds' worth of confirmations wait", v.inside-before)
	}
}

// Operators are told what the core can do. This does not change when more customers than planned are inside, so that
// for a moment nobody is called.
func TestRoom_TellsTheCapacityWhoeverIsInside(t *testing.T) {
	v := newVisitors(20)
	v.pass(60, 100, 1)
	v.enter(400)
	v.pass(1, 100, 1)
	if s := v.room.Snapshot(); s.Rate > 1 || math.Abs(s.Carries-22) > 3 {
		t.Errorf("%.1f customers may begin, and the core is said to carry %.1f a second; want 0 and about 22", s.Rate, s.Carries)
	}
	v.load.Halted = true
	v.pass(1, 100, 1)
	if s := v.room.Snapshot(); s.Carries > 0 {
		t.Errorf("a silent core is said to carry %.1f customers a second", s.Carries)
	}
}

func TestRoom_LetsNobodyInWhileTheCoreIsSilent(t *testing.T) {
	v := newVisitors(20)
	v.pass(20, 10, 1)
	v.load.Halted = true
	v.pass(10, 10, 1)
	before := v.inside
	v.pass(30, 10, 1)
	if v.inside > before || !v.room.Closed() {
		t.Errorf("%d came in, closed: %v", v.inside-before, v.room.Closed())
	}
	v.load.Halted = false
	v.pass(60, 10, 1)
	if v.waiting > 0 {
		t.Errorf("%d still wait", v.waiting)
	}
}

func TestRoom_LetsAFewInToACoreThatIsSilentAndThatNobodyAsks(t *testing.T) {
	v := newVisitors(20)
	v.pass(20, 10, 1)
	v.load.Halted = true
	v.pass(10, 10, 1)
	v.load.Unasked = true
	before := v.inside
	v.pass(30, 10, 1)
	if came := v.inside - before; came < 20 || came > 35 || !v.room.Closed() {
		t.Errorf("%d came in within 30 s, closed: %v", came, v.room.Closed())
	}
}

func TestRoom_NewLeaderAssumesThatManyAreInside(t *testing.T) {
	v := newVisitors(20)
	v.room.Pass(v.now, v.load, 1000, 0)
	v.room.Close(Pace{})
	v.waiting = 1000
	for i := range 220 { // let in by the last leader
		v.ready = append(v.ready, time.Duration(i)*50*time.Millisecond)
	}
	v.pass(5, 0, 1)
	if rate := float64(v.inside) / 5; rate > 1.1*20/0.9 {
		t.Errorf("%.1f customers come in per second in addition to those inside; the core can serve %.1f", rate, 20/0.9)
	}
}

// Thousands of people look at their place while the new leader still measures. They must not read that nobody can say how
// long they wait, nor all look again at once because of that.
func TestRoom_NewLeaderTellsPeopleAtOnceHowLongTheyWait(t *testing.T) {
	r := NewRoom(FlowCost{Confirm: 1})
	load := Load{Seats: 20, Taken: 20}
	r.Pass(0, load, 1000, 0)
	r.Close(Pace{PerSecond: 20})
	for now := Time(0); now < 2*paceWarmUp*paceWindow; now += 10 * time.Millisecond {
		if now > time.Second {
			load.Done += 0.2
		}
		r.Pass(now, load, 1000, 0)
		if from, to, known := r.Pace().Wait(1000); !known || from > 50*time.Second || to < 50*time.Second {
			t.Fatalf("after %v the last of 1,000 is told %v to %v (known: %v); 20 are called a second", now, from, to, known)
		}
	}
}

func TestRoom_CountsCustomersWhoWereCalledAndMayStillCome(t *testing.T) {
	v := newVisitors(1)
	v.room.SetStatedCapacity(1)
	v.room.Pass(v.now, v.load, 200, 0)
	v.room.close()
	v.waiting = 200
	v.pass(10, 0, 0)
	if called := 200 - v.waiting; called > 30 {
		t.Errorf("%d customers were called within 10 s although none has come yet; the core can serve one per second", called)
	}
}

func TestRoom_EstimatesWaitsUntilThePaceIsKnown(t *testing.T) {
	v := newVisitors(20)
	v.pass(60, 100, 1)
	v.room.Close(Pace{})
	if from, to, known := v.room.Pace().Wait(100); !known || from > 0 || to != time.Minute {
		t.Errorf("when the line closes, one of the first customers is shown %v to %v, %v", from, to, known)
	}
	if _, _, known := v.room.Pace().Wait(1000); known {
		t.Error("when the line closes, a customer far behind is shown a range")
	}
	v.pass(paceWarmUp*paceWindow.Seconds()+1, 100, 1)
	if from, to, known := v.room.Pace().Wait(1000); !known || from < 20*time.Second || to-from != time.Minute {
		t.Errorf("after the line has moved for some time, a customer far behind is shown %v to %v, %v", from, to, known)
	}
	v.load.Halted = true
	v.pass(1, 100, 1)
	v.room.Close(Pace{})
	v.pass(1, 100, 1)
	if _, _, known := v.room.Pace().Wait(1); known {
		t.Error("a range is shown although the core has stopped")
	}
}

// An unknown core is believed to do ten payments a second. If it does one, that must not count as a slow spell.
func TestRoom_IsNotMisledByACoreThatNobodyKnewToBeSlow(t *testing.T) {
	for _, after := range []float64{20, 40} {
		v := newVisitors(1)
		v.pass(60, 0, 1)
		v.pass(2, 15, 1)
		v.pass(after, 2, 1)
		since := v.now
		from, to, known := v.room.Pace().Wait(v.waiting)
		ahead := v.waiting
		for v.waiting > 0 {
			v.pass(1, 0, 1)
		}
		if wait := time.Duration(v.now - since); !known || wait < from || wait > to {
			t.Errorf("after %v s, with %d ahead, the wait is %v; shown were %v to %v, %v", after, ahead, wait, from, to, known)
		}
	}
}

func TestRoom_ExpectsALineThatHasJustBecomeSlowToRecover(t *testing.T) {
	v := newVisitors(20)
	v.pass(60, 100, 1)
	usual := v.room.Pace()
	quick := usual.Expected(2000)
	v.carries /= 4
	f := func(seconds float64) time.Duration {
		t.Helper()
		v.pass(seconds, 100, 1)
		pace := v.room.Pace()
		from, to, known := pace.Wait(2000)
		if !known || from <= 0 || to <= from {
			t.Errorf("%v to %v, %v", from, to, known)
		}
		if seconds < 60 && (from > quick+30*time.Second || to < quick+30*time.Second) {
			t.Errorf("%v to %v, but it would be about %v if the line recovered now", from, to, quick)
		}
		return pace.Expected(2000)
	}
	soon, later, atLast := f(12), f(48), f(600)
	if soon < quick || soon > quick+45*time.Second {
		t.Errorf("12 s after the line became slow, the expected wait went from %v to %v", quick, soon)
	}
	if later < soon+30*time.Second || later > soon+120*time.Second {
		t.Errorf("48 s later, the expected wait is %v, after %v", later, soon)
	}
	if atLast < 3*quick {
		t.Errorf("after ten minutes, the expected wait is %v; at four times the pace it was %v", atLast, quick)
	}
}

func TestRoom_IsNotMisledIfOnlySlowCustomersAreLeft(t *testing.T) {
	v := newVisitors(20)
	v.pass(120, 100, 1)
	before := v.room.Snapshot()
	v.load.Halted = true
	v.pass(10, 0, 1) // the quick customers confirm
	after := v.room.Snapshot()
	if d := after.Think - before.Think; d.Abs() > time.Second || math.Abs(after.GoOn-before.GoOn) > 0.05 {
		t.Errorf("customers needed %v, and %.2f of them confirmed; after the pause, the estimates are %v and %.2f", before.Think, before.GoOn, after.Think, after.GoOn)
	}
}

func TestRoom_IsLimitedBySignIns(t *testing.T) {
	r, load := NewRoom(FlowCost{Confirm: 1}), Load{Seats: 1000}
	r.SetStatedCapacity(1000)
	for i := range 1000 {
		r.Pass(Time(i)*10*time.Millisecond, load, 0, 40)
	}
	if got := r.Snapshot(); got.Rate != 38 || !got.SignIns {
		t.Errorf("%+v, want 38 flows a second, because of sign-ins", got)
	}
	r.Pass(11*time.Second, load, 0, 1e6)
	if got := r.Snapshot(); got.SignIns {
		t.Errorf("%+v, but the core is the limit", got)
	}
	load.Halted = true
	r.Pass(12*time.Second, load, 0, 40)
	if got := r.Snapshot(); got.SignIns || got.Rate > 0 {
		t.Errorf("%+v, although the core has stopped", got)
	}
}

func TestEverythingIsBounded_ARoomInRandomHistories(t *testing.T) {
	const seatsMax = 4096 // the highest limit that a gate can have
	rapid.Check(t, func(t *rapid.T) {
		r := NewRoom(FlowCost{SignIn: rapid.Float64Range(0, 2).Draw(t, "sign-in"), View: rapid.Float64Range(0, 2).Draw(t, "view"), Confirm: rapid.Float64Range(0, 2).Draw(t, "confirm")})
		now := Time(0)
		for range rapid.IntRange(1, 300).Draw(t, "steps") {
			switch rapid.IntRange(0, 7).Draw(t, "what") {
			case 0:
				r.Entered(rapid.IntRange(0, 1000).Draw(t, "entered"))
			case 1:
				r.Called(rapid.IntRange(0, 1000).Draw(t, "called"))
				r.Knocked(time.Duration(rapid.Int64Range(-int64(time.Second), int64(time.Hour)).Draw(t, "came")))
				if rapid.Bool().Draw(t, "in") {
					r.Came()
				}
			case 2:
				r.Confirmed(time.Duration(rapid.Int64Range(-int64(time.Second), int64(time.Hour)).Draw(t, "think")))
			case 3:
				var groups []Group
				for range rapid.IntRange(0, GroupsMax+1).Draw(t, "groups") {
					groups = append(groups, Group{
						Age:    time.Duration(rapid.Int64Range(-int64(time.Second), int64(time.Hour)).Draw(t, "age")),
						Places: rapid.IntRange(0, 100_000).Draw(t, "places"), There: rapid.Float64Range(-1, 100_001).Draw(t, "there"),
					})
				}
				r.Stand(groups)
			case 4:
				now += time.Duration(rapid.Int64Range(0, int64(10*time.Minute)).Draw(t, "long"))
			default:
				now += time.Duration(rapid.Int64Range(0, int64(time.Second)).Draw(t, "short"))
			}
			load := Load{
				Seats: rapid.IntRange(1, seatsMax).Draw(t, "seats"),
				Taken: rapid.IntRange(0, seatsMax).Draw(t, "taken"), Ceiling: rapid.IntRange(0, seatsMax).Draw(t, "ceiling"),
				Done: rapid.Float64Range(0, 1e6).Draw(t, "done"), FlowQueue: rapid.Float64Range(0, 1e4).Draw(t, "queue"),
				Climbs: rapid.Bool().Draw(t, "climbs"),
				Others: float64(rapid.IntRange(0, 5000).Draw(t, "others")),
				Halted: rapid.Bool().Draw(t, "halted"), Wanted: rapid.Bool().Draw(t, "wanted"),
			}
			r.Pass(now, load, rapid.IntRange(0, 10).Draw(t, "waiting"), rapid.Float64Range(0, 1000).Draw(t, "sign-ins"))
			s := r.Snapshot()
			sound := func(x float64) bool { return x >= 0 && !math.IsNaN(x) && !math.IsInf(x, 0) }
			if !sound(s.Rate) || !sound(s.GoOn) || !sound(s.NoShows) || s.NoShows > noShowMax || !sound(s.Pace.PerSecond) || !sound(s.Pace.Then) || s.Pace.SlowFor < 0 || s.Pace.SlowFor > WaitKnownMax || math.IsNaN(s.Tokens) || r.Due() < 0 {
				t.Fatalf("%+v", s)
			}
			if from, to, known := s.Pace.Wait(rapid.IntRange(0, 1<<20).Draw(t, "ahead")); known && (from < 0 || to < from || to-from > max(widthFar, time.Duration(widthRatio*float64(from+to)/2)+time.Second)) {
				t.Fatalf("a range of %v to %v", from, to)
			}
			last := Turn{}
			for _, turn := range s.Pace.Turns {
				if turn != (Turn{}) && (turn.Ahead < last.Ahead || turn.After < last.After || turn.After > 2*WaitKnownMax) {
					t.Fatalf("%+v comes after %+v", turn, last)
				}
				last = turn
			}
		}
	})
}

func BenchmarkRoom(b *testing.B) {
	r := NewRoom(FlowCost{Confirm: 1})
	load := Load{Seats: 64}
	b.ReportAllocs()
	now := Time(0)
	for b.Loop() {
		now += 10 * time.Millisecond
		r.Entered(1)
		r.Pass(now, load, 0, 100)
	}
}

func TestRoom_LetsEveryCalledCustomerIn(t *testing.T) {
	v := newVisitors(20)
	v.pass(90, 100, 1)
	v.room.Called(400)
	for range 400 {
		v.room.Knocked(0)
	}
	if v.pass(0.1, 100, 1); v.room.Snapshot().Rate > 0 {
		t.Errorf("with 400 who have knocked, %.0f more are called a second", v.room.Snapshot().Rate)
	}
}

// If everybody aged by a second at once, fewer people would seem to be inside at the beginning of each second, and all
// calls would happen then.
func TestRoom_CallsCustomersEvenlyWithinASecond(t *testing.T) {
	v := newVisitors(20)
	v.thinks = 2500 * time.Millisecond
	v.pass(60, 100, 1)
	least, most := math.Inf(1), 0.0
	for range 100 {
		v.pass(0.01, 100, 1)
		ready := v.room.typing.pending(v.now)
		least, most = min(least, ready), max(most, ready)
	}
	if most > 1.15*least {
		t.Errorf("the estimated number of customers about to confirm varies from %.1f to %.1f within one second", least, most)
	}
}

func TestRoom_ClosesSoonInASurgeThatStartsWithFewInside(t *testing.T) {
	v := newVisitors(70)
	v.thinks = time.Second
	v.pass(20, 35, 1)
	before, begun := v.inside, v.now
	for !v.room.Closed() && v.now < begun+10*time.Second {
		v.pass(0.1, 140, 1)
	}
	if queue := v.load.FlowQueue / v.carries; !v.room.Closed() || queue > overloadTime+1 {
		t.Errorf("%d customers came in within %v, and %.1f s of work waits; closed: %v", v.inside-before, v.now-begun, queue, v.room.Closed())
	}
}

// Customers who think for long keep the core busy only if many of them are inside.
func TestRoom_FillsAtOnceInASurge(t *testing.T) {
	v := newVisitors(20)
	v.pass(20, 15, 1)
	v.pass(20, 2, 1)
	before, worst := v.inside, 0.0
	v.pass(5, 200, 1)
	if in := v.inside - before; !v.room.Closed() || in < 220 || in > 400 {
		t.Errorf("%d customers came in within five seconds; for 20 a second to confirm, 220 must think for 11 s (closed: %v)", in, v.room.Closed())
	}
	for range 30 {
		v.pass(1, 200, 1)
		worst = max(worst, v.load.FlowQueue/v.carries)
	}
	if worst > 15 {
		t.Errorf("%.1f s of work waited for seats", worst)
	}
}
