package sim

import (
	"cmp"
	"time"

	"netbank/bench/load"
	"netbank/cluster/gate"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// Behaviour of customers in the line. A called customer notices it at the next look at the page.
const (
	lineTick    = 10 * time.Millisecond
	lineLooks   = 2 * time.Second // between two looks of a customer who has been shown no range yet
	lineQueue   = time.Minute     // for which the calls of an admitted customer may queue, and the customer waits for them
	lineNotices = 3 * time.Second // the longest time until a called customer notices it
	lineCounts  = time.Second     // between two counts of those who are still there
	lineSample  = 16_384          // the most customers who are looked at for that
)

// line is the waiting line of a run. It uses the real pacing.Room and waiting.Scheduler.
type line struct {
	room    *pacing.Room
	lanes   []lane        // ordered by ID; a line that is not fair has one
	pace    pacing.Pace   // as of the last tick
	counted time.Duration // when the room was last told who is still there

	scheduler waiting.Scheduler
	forecast  *waiting.Lanes // nil with one lane
}

// lane is the queue that the journal would keep.
type lane struct {
	id      waiting.LaneID
	waiting []waiter // first come, first served
	next    int
	called  int             // places so far
	outlook waiting.Outlook // as of the last tick
	untold  int             // waiting customers who have been shown no range yet
	looked  time.Duration
}

type waiter struct {
	slot     int32
	came     time.Duration // into the line
	leaves   time.Duration // when the customer silently leaves the line; 0: never
	missed   time.Duration // when the nodes notice it
	told     time.Duration // when the customer was first shown a range
	from, to time.Duration
	known    bool

	turnedAway bool // it is not for lack of patience that the customer leaves
	bypassed   bool // the customer has left by coming in without a turn
}

// there reports whether the nodes still count a customer among those who wait.
func (w *waiter) there(now time.Duration) bool { return w.leaves == 0 || now < w.missed }

// loader is an admission whose load a room can use.
type loader interface{ Load() pacing.Load }

// flowCost returns what the gate is told about the cost of a flow.
func (s *Scenario) flowCost() pacing.FlowCost {
	of := func(o Operation) float64 {
		if s.Free[o] {
			return 0
		}
		return o.weight() * s.Misweighed[o]
	}
	return pacing.FlowCost{SignIn: of(SignIn), View: of(View), Confirm: of(Confirm)}
}

// openLine puts a room in front of the admission, if the policy has a line.
func (r *run) openLine() {
	if !r.policy.Line {
		return
	}
	closed, pace, known := false, pacing.Pace{}, r.s.Known
	if r.line != nil {
		closed, pace, known = r.line.room.Closed(), r.line.room.Pace(), r.line.room.CoreProfile()
	} else {
		r.line = newLine(r.s.rush)
		r.events.add(lineTick, lineDue, 0, 0)
	}
	r.line.room = pacing.NewRoom(r.s.flowCost())
	r.line.room.SetStatedCapacity(r.s.Stated)
	r.line.room.SetCoreProfile(known)
	if g, ok := r.adm.(*gate.Gate); ok {
		// Debits are guaranteed all that the room's redirect share leaves.
		shares := &r.ranks.shares
		shares[gate.Express] = 1 - pacing.RedirectShareMin - shares[gate.SignIn]
		if r.sizing != nil {
			redirectShare := cmp.Or(r.s.redirectShare, installedRedirectShare)
			r.line.room.SetRedirectShare(redirectShare)
			shares[gate.Express] = 1 - redirectShare
		}
		g.SetShares(r.now, *shares, nil, nil)
	}
	if load, ok := r.adm.(loader); ok {
		r.line.room.Pass(r.now, load.Load(), r.line.length(), 0)
	}
	if closed {
		r.line.room.Close(pace)
	}
}

func (l *lane) length() int { return len(l.waiting) - l.next }

func (l *line) length() (n int) {
	for i := range l.lanes {
		n += l.lanes[i].length()
	}
	return n
}

// waits puts a new flow into the line if the room is closed, and reports whether it did.
func (r *run) waits(slot int32) bool {
	if r.line == nil {
		return false
	}
	c := &r.customers[slot]
	if r.bypasses(c) {
		return false
	}
	if !r.line.room.Closed() {
		r.line.room.Entered(1)
		return false
	}
	l := r.line.laneOf(c)
	if x := r.s.rush; x != nil {
		if pace := &l.outlook.Pace; !waiting.MayJoin(pace, l.length(), r.slack(c)) || waiting.TooLong(pace, l.length(), x.waitMax) {
			r.rush.crowds[c.crowd].noPlace++
			r.leave(slot, Refused)
			return true
		}
		c.place = l.called + l.length()
		r.events.add(r.now, polls, slot, 0)
	}
	w := waiter{slot: slot, came: r.now}
	if stays := r.s.Habits.Queues; stays > 0 {
		r.rng.reseed(r.seed, r.customers[slot].id, 1<<19)
		w.leaves = r.now + load.Lognormal(&r.rng, stays, 1)
		w.missed = w.leaves + time.Duration(r.rng.uniform()*float64(lineNotices))
	}
	l.waiting = append(l.waiting, w)
	l.untold++
	l.tell(r.now, l.length()-1)
	return true
}

// tell shows a range to the customer who has ahead others in front, if there is one.
func (l *lane) tell(now time.Duration, ahead int) {
	w := &l.waiting[l.next+ahead]
	if w.from, w.to, w.known = l.outlook.Pace.Wait(ahead); w.known {
		w.told = now
		l.untold--
	}
}

// look shows a range to customers who have seen none yet, if there is one now.
func (l *lane) look(now time.Duration) {
	if l.untold == 0 || now < l.looked+lineLooks {
		return
	}
	l.looked = now
	for i := range l.length() {
		if !l.waiting[l.next+i].known {
			l.tell(now, i)
		}
	}
}

// move updates the room and calls the customers who are due.
func (r *run) move() {
	r.events.add(r.now+lineTick, lineDue, 0, 0)
	load, ok := r.adm.(loader)
	if r.leaderless || !ok {
		return
	}
	if r.sizing != nil && r.now-r.sizedAt >= leaderTick {
		r.applySizing()
	}
	l := r.line
	if r.s.rush != nil {
		l.room.SetSteps(r.steps())
		r.tickBacklog(new(load.Load()))
	}
	l.room.Pass(r.now, load.Load(), l.length(), 0)
	l.stand(r.now)
	l.pace = l.room.Pace()
	if l.forecast != nil {
		r.callLanes()
		return
	}
	only := &l.lanes[0]
	only.outlook.Pace = l.pace
	if r.s.rush == nil {
		only.look(r.now)
	}
	r.callFrom(only, l.room.Due())
}

// callFrom calls up to due customers of a lane who are still there, and returns their number.
func (r *run) callFrom(l *lane, due int) int {
	places, there := l.upTo(r.now, due)
	if places == 0 {
		return 0
	}
	r.line.room.Called(there)
	l.called += places
	for range places {
		w := l.waiting[l.next]
		l.next++
		if w.leaves > 0 && w.leaves <= r.now {
			if !w.known {
				l.untold--
			}
			if !w.bypassed {
				r.leave(w.slot, Abandoned)
			}
			continue
		}
		r.shown(w)
		r.rng.reseed(r.seed, r.customers[w.slot].id, 1<<18)
		r.customers[w.slot].came = r.now
		if r.s.rush == nil { // otherwise at the next poll
			r.events.add(r.now+time.Duration(r.rng.uniform()*float64(lineNotices)), comesIn, w.slot, 0)
		}
	}
	if l.next > len(l.waiting)/2 {
		l.waiting = append(l.waiting[:0], l.waiting[l.next:]...)
		l.next = 0
	}
	return there
}

// stand tells the room who waits, and who of them is still there.
func (l *line) stand(now time.Duration) {
	if now < l.counted+lineCounts {
		return
	}
	l.counted = now
	if len(l.lanes) > 1 {
		l.forecastLanes(now)
	} else {
		l.room.Stand(l.lanes[0].groups(now))
	}
}

func (l *lane) groups(now time.Duration) []pacing.Group {
	n := min(l.length(), pacing.GroupsMax)
	groups := make([]pacing.Group, n)
	for i := range n {
		people := l.waiting[l.next+i*l.length()/n : l.next+(i+1)*l.length()/n]
		g := &groups[i]
		g.Age, g.Places = now-(people[0].came+people[len(people)-1].came)/2, len(people)
		every := 1 + l.length()/lineSample
		for i := 0; i < len(people); i += every {
			if people[i].there(now) {
				g.There += float64(every)
			} else if people[i].turnedAway {
				g.TurnedAway += float64(every)
			}
		}
	}
	return groups
}

// upTo returns how many places to call so that due customers are called who have looked at their place lately, and how
// many there are.
func (l *lane) upTo(now time.Duration, due int) (places, there int) {
	for i := l.next; i < len(l.waiting) && there < due; i++ {
		places++
		if l.waiting[i].there(now) {
			there++
		}
	}
	return places, there
}

// knocks handles the arrival of a customer who was called.
func (r *run) knocks(slot int32) {
	c, room := &r.customers[slot], r.line.room
	room.Knocked(r.now - c.came)
	c.deferrable = r.deferrable(c)
	if c.deferrable {
		room.CameDeferrable()
	} else {
		room.Came()
	}
	c.came = r.now
	r.begin(slot)
}

// shown compares a customer's wait with the range that was shown.
func (r *run) shown(w waiter) {
	waited := r.now - w.told
	r.result.Waits++
	if !w.known {
		r.line.laneOf(&r.customers[w.slot]).untold--
	} else {
		r.result.WaitsKnown++
		if waited >= w.from && waited <= w.to {
			r.result.WaitsInside++
		}
	}
}

// overdue counts customers who still wait at the end of the run although their range is over.
func (r *run) overdue() {
	if r.line == nil {
		return
	}
	for _, l := range r.line.lanes {
		for _, w := range l.waiting[l.next:] {
			if w.known && r.now-w.told > w.to && (w.leaves == 0 || w.told+w.to < w.leaves) {
				r.shown(w)
			}
		}
	}
}

// confirming tells the room that a customer has reached the confirmation.
func (r *run) confirming(c *customer) {
	switch {
	case r.line == nil || c.op != Confirm || c.tries > 0:
	case c.deferrable:
		r.line.room.ConfirmedDeferrable(r.now - c.came)
	default:
		r.line.room.Confirmed(r.now - c.came)
	}
}

// queues reports whether a call belongs to an admitted customer, and so waits for its seat for up to lineQueue.
func (r *run) queues(op Operation) bool { return r.line != nil && op <= Confirm }

// timeLimit returns within what time of its try a call must be answered to have its value.
func (r *run) timeLimit(op Operation) time.Duration {
	if r.queues(op) {
		return lineQueue
	}
	if op == Express && r.s.bankDebits {
		return installedDebitBudget
	}
	return op.terms().slo
}

// patience returns how long a customer waits for a call before trying again.
func (r *run) patience(op Operation) time.Duration {
	if r.queues(op) {
		return lineQueue + r.s.Habits.Patience
	}
	return r.s.Habits.Patience
}
