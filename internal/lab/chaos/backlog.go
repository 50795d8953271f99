package chaos

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"netbank/cluster"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
)

// Settings of a run with --backlog.
const (
	bookLater     = 30 * time.Minute
	bookByPercent = 85 // of all orders; the others are confirmed as usual, beside the backlog
	// backlogRushEvery is the calm time before each rush. The backlog runs empty in it.
	backlogRushEvery = 4 * time.Second
	// backlogLong is the length up to which the crowd confirms. Other customers make it longer.
	backlogLong = 40
	// backlogStandsFrom is the length from which on the backlog counts as standing. A rush books so many in a second.
	backlogStandsFrom = 10
)

// backlog watches the accepted payments that wait for the core, and releases them as an operator would. One goroutine at a
// time may use it.
type backlog struct {
	load *load

	seen     time.Time     // when a leader last answered
	length   int           // as it said then
	unseen   time.Duration // the longest time between two answers
	standing time.Duration
	longest  int
	waitMax  time.Duration // of the oldest payment
	releases int
}

// observe returns the backlog's length at the leader, or as last seen if that does not answer.
func (b *backlog) observe(leader *node) int {
	var status ops.Status
	if b.load.rig.operate(leader, http.MethodGet, "/api/v1/status", nil, &status) != nil {
		return b.length
	}
	now := cmp.Or(status.Backlog, new(ops.BacklogStatus))
	if !b.seen.IsZero() {
		b.unseen = max(b.unseen, time.Since(b.seen))
	}
	if min(b.length, now.Length) >= backlogStandsFrom {
		b.standing += time.Since(b.seen)
	}
	b.seen = time.Now()
	b.length = now.Length
	b.longest = max(b.longest, now.Length)
	b.waitMax = max(b.waitMax, now.Age())
	if now.Stop == string(cluster.BacklogHeld) {
		b.release(leader)
	}
	return b.length
}

// release ends a hold. After a failure, the next look tries again.
func (b *backlog) release(leader *node) {
	if b.unseen < cluster.DowntimeMax-cluster.ArchiveAgeMax {
		b.load.complain(fmt.Errorf("%w: the backlog is held, although no leader was away for more than %v", ErrFound, b.unseen.Round(time.Second)))
	}
	if b.load.rig.operate(leader, http.MethodPost, "/api/v1/backlog/release", ops.ReleaseRequest{Reason: "chaos has copied no disk"}, nil) == nil {
		b.releases++
	}
}

// drain waits after the last fault until the backlog is empty or ctx is done. The audit names what is left.
func (b *backlog) drain(ctx context.Context) {
	standing := b.standing
	_ = harness.Poll(ctx, func() (bool, error) {
		leader, err := b.load.rig.leader(ctx, rushTick)
		return err == nil && b.observe(leader) == 0, nil
	})
	b.standing = standing // only the time of the faults counts
}

func (b *backlog) String() string {
	return fmt.Sprintf("backlog: %d or more payments waited for %v; at most %d did, and the oldest for %v; it was released %d times",
		backlogStandsFrom, b.standing.Round(time.Second), b.longest, b.waitMax, b.releases)
}

// judge fails a run that was to test a standing backlog, and has not.
func (b *backlog) judge(run time.Duration) error {
	if b.standing < run/4 {
		return fmt.Errorf("%w: a backlog stood for only %v of %v; raise --seconds, or use an idle machine", ErrFound, b.standing.Round(time.Second), run)
	}
	return nil
}

// mayStopAccepted has some accepted payments cancelled by their customer or partner, or their customer blocked. Others sign out,
// which stops nothing.
func (q *queued) mayStopAccepted() {
	switch q.load.rng.IntN(8) {
	case 0:
		q.cancelOnPage()
	case 1:
		q.cancel()
	case 2:
		q.block()
	case 3:
		q.signOut()
	}
}
