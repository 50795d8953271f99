package notices

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/seldom"
	"netbank/frontend/customer"
	"netbank/frontend/message"
	"netbank/internal/feed"
)

// Bounds of sending notices.
const (
	// WaitingMax is how many notices of one queue the leader has in memory. Further ones wait in the feed.
	WaitingMax = 4096
	// RushPerSecond is the pace of the notices of debits while payments need the leader's processors.
	RushPerSecond = 200
	// CommitEvery is the time between two commits of a queue's cursor while notices are sent.
	CommitEvery = time.Second
	// IdleCommitEvery is that time while there are none, so that the cursor does not grow too old for the feed.
	IdleCommitEvery = time.Minute
	// FailuresMax is how often a notice may fail while the gateway takes others. Then it is given up.
	FailuresMax = 30
	// BusyPerFailure is how many answers that the gateway is busy count as one such failure.
	BusyPerFailure = 30
	// AgeMax is the age from which a notice is given up at its next failure.
	AgeMax = 72 * time.Hour
	// SilentWaitMax is how long a queue waits for a coordinator that may have the events which the leader lacks.
	SilentWaitMax = 10 * time.Minute

	pollEvery      = 100 * time.Millisecond
	commitTimeout  = 2 * time.Second
	mandateSenders = 8
)

// Bank is what the Sender needs of a node.
type Bank interface {
	Leading() bool
	Now() journal.Millis
	NoticesSent(queue uint32) (journal.Cursor, bool)
	Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error)
}

// Feed is implemented by *feed.Feed.
type Feed interface {
	ReadInto(ctx context.Context, after feed.Cursor, into *feed.Buffer) (feed.Page, error)
	End() feed.Cursor
}

// Notifier is implemented by *customer.Notifier.
type Notifier interface {
	Compose(e *journal.Event) (message.Message, error)
	Count(result string)
	AddWaiting(n int)
}

// Gateway is implemented by *message.Gateway.
type Gateway interface {
	Offer(ctx context.Context, m message.Message) message.Answer
}

// Config configures a Sender.
type Config struct {
	Bank     Bank
	Feed     Feed
	Notifier Notifier
	Gateway  Gateway
	// Rush reports whether payments need the leader's processors. Notices of debits then keep to RushPerSecond.
	Rush   func() bool
	Logger *slog.Logger
}

// Sender sends the notices while its node leads.
type Sender struct {
	Config
	queues   [2]queue
	taken    atomic.Uint64 // by the gateway
	gaps     atomic.Uint64
	lastGap  atomic.Int64 // journal time
	warnings seldom.Line
}

// queue is a kind of notice with a cursor of its own, so that a rush of debits cannot hide a consent.
type queue struct {
	*Sender
	number  uint32 // stored in the journal
	senders int
	yields  bool // in a rush
	wants   func(*journal.Event) bool
	oldest  atomic.Int64 // journal time of the oldest notice that waits; 0: none
}

// New returns a Sender. It does nothing before Run.
func New(c Config) *Sender {
	s := &Sender{Config: c}
	s.queues = [...]queue{
		{Sender: s, number: 0, senders: mandateSenders, wants: func(e *journal.Event) bool {
			if _, ok := e.SecurityNotice(); ok {
				return !comesInBulk(e)
			}
			return e.Subject == "mandate" && e.Customer != 0 && (e.Action == journal.MandateInForce.String() || e.Action == journal.MandateRevoked.String())
		}},
		{Sender: s, number: 1, senders: message.OffersMax - mandateSenders, yields: true, wants: func(e *journal.Event) bool {
			if _, ok := e.SecurityNotice(); ok {
				return comesInBulk(e)
			}
			return e.Action == journal.StateSettled.String() && (e.Kind == journal.KindDebit.String() || e.Kind == journal.KindRefund.String())
		}},
	}
	return s
}

// comesInBulk picks the security notices that share the queue of debits: one file, or a backlog that expires, may cause a million.
func comesInBulk(e *journal.Event) bool { return e.Reason == "import" || e.Subject == "payment" }

// SentBefore reports whether a journal needs no event before a cursor for its notices.
func SentBefore(m *journal.Machine, cursor feed.Cursor) bool {
	for queue := range len(Sender{}.queues) {
		if sent, recorded := m.NoticesSent(uint32(queue)); recorded && sent.Compare(cursor) < 0 {
			return false
		}
	}
	return true
}

// Run sends until ctx is done. The node must have caught up with the journal.
func (s *Sender) Run(ctx context.Context) {
	var running sync.WaitGroup
	for i := range s.queues {
		running.Go(func() { s.queues[i].run(ctx) })
	}
	running.Wait()
}

// Lag returns the age of the oldest notice that waits; 0 if none does, or this node does not lead.
func (s *Sender) Lag() (lag time.Duration) {
	for i := range s.queues {
		if at := s.queues[i].oldest.Load(); at != 0 {
			lag = max(lag, time.Duration(int64(s.Bank.Now())-at)*time.Millisecond)
		}
	}
	return lag
}

// Gaps returns how often a queue has had to pass over events that no coordinator had, apart from those that a restore
// lacks, and when it last did so.
func (s *Sender) Gaps() (n uint64, last journal.Millis) {
	return s.gaps.Load(), journal.Millis(s.lastGap.Load())
}

func (q *queue) run(ctx context.Context) {
	// Without a recorded cursor, a leader begins where it last saw itself follow. The leader before it has sent the rest.
	for present := q.Feed.End(); ctx.Err() == nil; sleep(ctx, pollEvery) {
		end := q.Feed.End()
		if q.Bank.Leading() {
			q.lead(ctx, present)
			end = q.Feed.End()
		}
		present = end
	}
}

// notice is an event whose customer is to be told. Apart from done, it belongs to the sender that has taken it.
type notice struct {
	event journal.Event
	done  atomic.Bool
	pause time.Duration
	// failures counts in units of busy answers. taken is Sender.taken at the last try.
	failures int
	taken    uint64
}

// term is the state of a queue during one leadership.
type term struct {
	*queue
	ready   chan *notice   // has room for all that wait
	waiting []*notice      // in the order of the feed
	page    feed.Page      // what is left of it
	buffer  feed.Buffer    // of page
	stuck   journal.Millis // since when the feed cannot be read; 0: it can
}

func (q *queue) lead(ctx context.Context, present feed.Cursor) {
	t := &term{queue: q, ready: make(chan *notice, WaitingMax)}
	var recorded bool
	if t.page.Next, recorded = q.Bank.NoticesSent(q.number); !recorded {
		t.page.Next = present
	}
	ctx, stop := context.WithCancel(ctx)
	var senders sync.WaitGroup
	for range q.senders {
		senders.Go(func() { t.send(ctx) })
	}
	var committed time.Time
	for urgent := !recorded; ctx.Err() == nil && q.Bank.Leading(); sleep(ctx, pollEvery) {
		urgent = t.dropDone() || urgent
		t.fill(ctx)
		if len(t.waiting) == 0 {
			q.oldest.Store(int64(t.stuck))
		} else {
			q.oldest.Store(int64(t.waiting[0].event.At))
		}
		if since := time.Since(committed); urgent && since >= CommitEvery || since >= IdleCommitEvery {
			urgent, committed = !t.commit(), time.Now()
		}
	}
	stop()
	senders.Wait()
	if t.dropDone(); t.waiting != nil { // spares the next leader some repeats
		t.commit()
	}
	q.Notifier.AddWaiting(-len(t.waiting))
	q.oldest.Store(0)
}

// dropDone forgets the notices that have ended, and reports whether there were any.
func (t *term) dropDone() bool {
	before := len(t.waiting)
	t.waiting = slices.DeleteFunc(t.waiting, func(n *notice) bool { return n.done.Load() })
	t.Notifier.AddWaiting(len(t.waiting) - before)
	return len(t.waiting) < before
}

// fill takes notices from the feed, as many as there is room for until the next poll.
func (t *term) fill(ctx context.Context) {
	room := WaitingMax - len(t.waiting)
	if t.yields && t.Rush() {
		room = min(room, int(RushPerSecond*pollEvery/time.Second))
	}
	for began := time.Now(); room > 0; t.page.Events = t.page.Events[1:] {
		if len(t.page.Events) == 0 && (time.Since(began) > pollEvery || !t.read(ctx)) {
			return
		}
		if e := &t.page.Events[0]; t.wants(e) {
			n := &notice{event: *e, taken: t.taken.Load()}
			t.waiting, room = append(t.waiting, n), room-1
			t.Notifier.AddWaiting(1)
			t.ready <- n
		}
	}
}

// read reads the next page, and reports whether it has events.
func (t *term) read(ctx context.Context) bool {
	page, err := t.Feed.ReadInto(ctx, t.page.Next, &t.buffer)
	if err == nil {
		t.page, t.stuck = page, 0
		return len(page.Events) > 0
	}
	now := t.Bank.Now()
	if t.stuck == 0 {
		t.stuck = now
	}
	var gap *feed.GapError
	switch {
	case ctx.Err() != nil:
	case !errors.As(err, &gap), len(gap.Silent) > 0 && now-t.stuck < journal.Millis(SilentWaitMax.Milliseconds()):
		t.warn("notices: the feed cannot be read, so customers' notices wait", "error", err)
		sleep(ctx, CommitEvery)
	case t.page.Next.Generation < t.Feed.End().Generation: // no alert: every restore of a backup leaves such a gap, mostly without notices
		t.Logger.Warn("notices: the restore lacks the events between two cursors; those of their notices that still waited are not sent",
			"from", t.page.Next, "to", gap.Next, "list", "netbank events --from ARCHIVE --kek-file FILE --after "+t.page.Next.String())
		t.page.Next, t.stuck = gap.Next, 0
	default:
		t.gaps.Add(1)
		t.lastGap.Store(int64(now))
		t.Logger.Error("notices: customers get no notices of the events between two cursors, if there were any",
			"from", t.page.Next, "to", gap.Next, "error", err)
		t.page.Next, t.stuck = gap.Next, 0
	}
	return false
}

// commit records the cursor before the oldest notice that has not ended.
func (t *term) commit() bool {
	cursor := t.page.Next
	switch {
	case len(t.waiting) > 0:
		cursor = t.waiting[0].event.Cursor
		cursor.Position--
	case len(t.page.Events) > 0:
		cursor = t.page.Events[0].Cursor
		cursor.Position--
	}
	sent := &command.NoticesSent{Queue: t.number, Cursor: cursor.String()}
	result, err := t.Bank.Submit(&journal.Command{Body: &command.Command_NoticesSent{NoticesSent: sent}}, time.Now().Add(commitTimeout))
	return err == nil && (result.Verdict == journal.Done || result.Verdict == journal.Repeated)
}

// send is one sender. A notice that has to wait for its next try occupies none.
func (t *term) send(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case n := <-t.ready:
			result, wait := t.try(ctx, n)
			if result != "" {
				t.Notifier.Count(result)
				n.done.Store(true)
				continue
			}
			n.pause = min(max(2*n.pause, message.TryAgainMin), message.TryAgainMax)
			time.AfterFunc(max(wait, n.pause), func() { t.ready <- n })
			sleep(ctx, max(wait, message.TryAgainMin)) // the next notice would probably fail too
		}
	}
}

// try returns the result for the metric or, if the notice is to be tried again, the pause that the gateway asks for.
func (t *term) try(ctx context.Context, n *notice) (result string, wait time.Duration) {
	m, err := t.Notifier.Compose(&n.event)
	answer := message.Answer{Again: !errors.Is(err, customer.ErrNoticeGone)}
	switch {
	case err != nil:
		answer.Why = err.Error()
	case m.To == "":
		return "no-phone", 0
	default:
		answer = t.Gateway.Offer(ctx, m)
	}
	if answer.Taken {
		t.taken.Add(1)
		return "taken", 0
	}
	// A failure is the notice's own only if the gateway takes others.
	if taken := t.taken.Load(); taken != n.taken && answer.Busy {
		n.taken, n.failures = taken, n.failures+1
	} else if taken != n.taken {
		n.taken, n.failures = taken, n.failures+BusyPerFailure
	}
	young := t.Bank.Now()-n.event.At < journal.Millis(AgeMax.Milliseconds())
	if ctx.Err() != nil || answer.Again && young && n.failures < FailuresMax*BusyPerFailure {
		return "", answer.Wait
	}
	t.warn("notices: a customer's notice is given up", "cursor", n.event.Cursor, "id", m.ID, "why", answer.Why)
	return "failed", 0
}

func (s *Sender) warn(text string, attributes ...any) {
	if leftOut, due := s.warnings.Due(time.Now(), time.Second); due {
		s.Logger.Warn(text, append(attributes, "left_out", leftOut)...)
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
