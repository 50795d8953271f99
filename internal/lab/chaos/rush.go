package chaos

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/gate"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
)

// In a rush the core does about ten payments a second, which is less than the load asks for.
const (
	rushSeats = 3
	rushModel = `{"kind":"fixed","latencyMillis":300}`
	rushEvery = 8 * time.Second // the calm time before each
	rushTick  = 500 * time.Millisecond
	// While the queue's wait is below rushWait, rushClicks customers of the crowd confirm at each tick.
	rushWait   = 5 * time.Second
	rushClicks = 10
	crowdSize  = 200
	// crowdCapacity is stated for the core, so that the first crowd comes in without a line.
	crowdCapacity = 500
	gatherLimit   = 20 * time.Second
	// standingFrom is the expected wait from which on the queue counts as standing.
	standingFrom = 2 * time.Second
)

// rushes makes a queue of confirmations stand, again and again. More customers would not do it, because the waiting line
// keeps the queue short. So the core slows down, and a crowd that is inside already confirms.
type rushes struct {
	length   time.Duration // of one; 0: there are none
	backlog  *backlog      // stands instead of the queue; nil: there is none
	click    chan struct{} // lets one of the crowd confirm
	gathered atomic.Int64  // customers who have come as far as that

	standing, longest time.Duration // for how long the queue stood, and its longest wait; only run writes them

	lock  sync.Mutex
	fates map[fate]int // of the confirmations that were shown the queue page
}

// fate is how a confirmation has left the queue.
type fate string

const (
	fatePaid      fate = "paid"
	fateCancelled fate = "cancelled"
	fateSignedOut fate = "signed out before the grant"
	fateBlocked   fate = "blocked before the grant"
	fateUncharged fate = "told that nothing was charged"
	fateOther     fate = "ended otherwise"

	fateReplacedPaid   fate = "paid after a newer sign-in"
	fateReplacedUnpaid fate = "not seen paid after one"
)

// replacedUnpaidMax is how many of fateReplacedUnpaid faults can explain in a run without any fateReplacedPaid.
const replacedUnpaidMax = 9

// gather starts the crowd, in which a new customer follows each that has confirmed until ctx is done. It returns when the
// first ones have reached the page that asks for their code.
func (l *load) gather(ctx context.Context, rush time.Duration) {
	l.rushes = rushes{length: rush, backlog: l.backlog, click: make(chan struct{}), fates: make(map[fate]int)}
	if rush == 0 {
		return
	}
	l.rig.setPolicy(l.rig.nodes[0], 0)
	for i := range crowdSize {
		l.visits.Go(func() {
			for pause := time.Duration(i) * 10 * time.Millisecond; harness.Sleep(ctx, pause); pause = time.Second {
				l.newVisit(ctx, fmt.Sprintf("%s-%d", l.name, l.begun.Add(1))).confirmInRush()
			}
		})
	}
	gathering, cancel := context.WithTimeout(ctx, gatherLimit)
	defer cancel()
	_ = harness.Poll(gathering, func() (bool, error) { return l.rushes.gathered.Load() >= crowdSize, nil }) // fewer will do
}

// await reports whether a customer of the crowd is to confirm before ctx is done.
func (s *rushes) await(ctx context.Context) bool {
	s.gathered.Add(1)
	select {
	case <-s.click:
		return true
	case <-ctx.Done():
		return false
	}
}

// run slows the bank down during each rush until ctx is done. Faults may undo a change or prevent it, so it is made again
// and again.
func (s *rushes) run(ctx context.Context, r *rig) error {
	if s.length == 0 {
		return nil
	}
	core := harness.Client{URL: "http://" + r.dev.CoreAdmin, Timeout: askTimeout}
	calm, err := core.Send(ctx, http.MethodGet, "/model", "", nil)
	if err != nil {
		return fmt.Errorf("chaos: %w", err)
	}
	// A core that is down starts with the calm model.
	defer func() { _ = r.coreAdmin(http.MethodPut, "/model", string(calm)) }()
	apart := rushEvery
	if s.backlog != nil {
		apart = backlogRushEvery
	}
	for began, last := time.Now(), time.Now(); harness.Sleep(ctx, rushTick); last = time.Now() {
		model, seats, clicks := string(calm), 0, 0
		if time.Since(began)%(apart+s.length) >= apart {
			model, seats, clicks = rushModel, rushSeats, rushClicks
		}
		_ = r.coreAdmin(http.MethodPut, "/model", model)
		leader, err := r.leader(ctx, rushTick)
		if err != nil {
			continue
		}
		r.setPolicy(leader, seats)
		wait := r.queueWait(leader)
		if wait >= standingFrom {
			s.standing, s.longest = s.standing+time.Since(last), max(s.longest, wait)
		}
		if s.backlog != nil && s.backlog.observe(leader) >= backlogLong {
			clicks = 0
		}
		for ; clicks > 0 && wait < rushWait; clicks-- {
			select {
			case s.click <- struct{}{}:
			default:
			}
		}
	}
	return nil
}

// setPolicy tries to state the core's capacity, and to limit the calls inside it; 0 lifts the limit.
func (r *rig) setPolicy(at *node, seats int) {
	var now ops.Policy
	if r.operate(at, http.MethodGet, "/api/v1/policy", nil, &now) == nil && (now.Seats != seats || now.CoreCapacity == 0) {
		next := ops.PolicyRequest{Fence: now.Version, Shares: now.Shares, Seats: seats, CoreCapacity: new(crowdCapacity), Reason: "chaos"}
		_ = r.operate(at, http.MethodPost, "/api/v1/policy", next, nil)
	}
}

// queueWait returns how long the leader expects a confirmation to wait, or 0 if it does not say.
func (r *rig) queueWait(leader *node) time.Duration {
	var status ops.Status
	if r.operate(leader, http.MethodGet, "/api/v1/status", nil, &status) != nil || len(status.Classes) != gate.Classes {
		return 0
	}
	return time.Duration(status.Classes[gate.Confirm].WaitMillis) * time.Millisecond
}

func (s *rushes) count(f fate) {
	s.lock.Lock()
	defer s.lock.Unlock()
	s.fates[f]++
}

// String says what became of the confirmations in the queue. The load must have ended.
func (s *rushes) String() string {
	if s.length == 0 {
		return "queue: not tested, because --rush is 0"
	}
	all, each := 0, ""
	for _, f := range []fate{fatePaid, fateCancelled, fateSignedOut, fateBlocked, fateUncharged, fateReplacedPaid, fateReplacedUnpaid, fateOther} {
		all, each = all+s.fates[f], fmt.Sprintf("%s, %d %s", each, s.fates[f], f)
	}
	return fmt.Sprintf("queue: its wait was %v or more for %v, and at most %v; %d confirmations were followed through it:%s",
		standingFrom, s.standing.Round(time.Second), s.longest.Round(time.Second), all, each[1:])
}

// judge fails a run that was to test the queue, and has not.
func (s *rushes) judge() error {
	if unpaid := s.fates[fateReplacedUnpaid]; unpaid > replacedUnpaidMax && s.fates[fateReplacedPaid] == 0 {
		return fmt.Errorf("%w: none of %d queued confirmations was paid after a newer sign-in", ErrFound, unpaid)
	}
	if s.length > 0 && s.backlog == nil && s.fates[fatePaid]+s.fates[fateReplacedPaid] == 0 {
		return fmt.Errorf("%w: nobody has paid from the queue of confirmations; raise --seconds, or leave it out with --rush 0", ErrFound)
	}
	return nil
}
