package cluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/cluster/stream"
)

// Bounds of Config.CoreLimit.
const (
	CoreLimitMin = time.Second
	CoreLimitMax = time.Minute
)

// Defaults of Config.
const (
	CoreLimitDefault = 10 * time.Second
	SendByDefault    = 2 * time.Second
	CloseWaitDefault = 5 * time.Second
)

// Bounds of a node.
const (
	// BudgetMax is the longest that a confirmation waits, unless it is queued; longer budgets are cut to this.
	BudgetMax = 30 * time.Second
	// QueueWaitMax is the longest that a queued confirmation waits; a longer Confirmation.Wait is cut to this.
	QueueWaitMax = 2 * time.Minute
	// QueuedMax is the number of queued confirmations that one node holds. It refuses further ones. They count against
	// neither CommandsMax nor CallsAwayMax, and take at most half of a worker's AsksMax.
	QueuedMax = AsksMax / 2
	// QueueLostAfter is how long the leader must be without a confirmation before AwaitQueued reports it as lost. Other
	// nodes need a moment to repeat their calls at a new leader.
	QueueLostAfter = 1500 * time.Millisecond
	// QueueAskWait is how long AwaitQueued waits for an answer of a leader. It is longer than an election takes.
	QueueAskWait = 3 * time.Second
	// BookLaterMax bounds Config.BookLater.
	BookLaterMax = 24 * time.Hour
	// ExpressBudget is the longest that a debit or refund waits for its outcome. It ends well before
	// journal.ExpressDeadline, and long after journal.AnsweredWithin.
	ExpressBudget = 10 * time.Second
	// ExpressObjective is how soon a debit or refund is to be answered. The gate refuses at once what it does not expect to
	// answer by then. While the core's answers are delayed, the objective grows up to ExpressBudget.
	ExpressObjective = 2500 * time.Millisecond
	// DebitsPerSecondDefault is the quota of debits and refunds of a partner whose record says 0. One second's worth may
	// come at once.
	DebitsPerSecondDefault = 1000
	// BalanceBudget is how long callers wait for balances, and what the gate does not expect to answer by then is
	// refused at once on every node. Balances are a convenience, so they are the first work to be dropped when the core
	// is slow.
	BalanceBudget = 800 * time.Millisecond
	// WaitMax is the longest that Submit and Await wait; later deadlines are cut to this.
	WaitMax = time.Minute
	// CommandsMax is the number of calls that may wait for the leader, apart from queued confirmations.
	CommandsMax = 16384
	// WaitersMax is the number of callers that may wait for payments to change.
	WaitersMax = 1 << 17
	// ExecutorsMax is the number of payments between their permission to be sent and the core's answer, or the end of the
	// wait for it. It exceeds the gate's seats, because a seat may end first.
	ExecutorsMax = 2 * gate.SeatsMax
	// FollowersMax is the number of duplicate confirmations of a payment that may share the fate of the first one while
	// it waits for its seat, and are offered themselves if it is refused. Further ones only wait for the payment's
	// outcome.
	FollowersMax = 16
	// AsksMax is the number of unanswered read requests of a worker, including those that wait for a change. A node
	// that receives more from one stream treats them as a protocol error.
	AsksMax = 16384
	// AskWait is the timeout of a remote read: how long it may take, including its repetition at the next one. A read
	// does not time out within half of LeaderlessMax after the loss of a leader.
	AskWait = time.Second
	// BehindMax is how long a node that answers a lookup may take to apply what the asking node has already seen.
	BehindMax = 300 * time.Millisecond
	// KnownMax is the size of a worker's payment cache: it holds at least this many payments, and at most twice as
	// many.
	KnownMax = 8192
	// CacheTrustedFor is how long a worker uses its cache after it has sent a heartbeat that its coordinator has answered.
	// No revocation takes longer to get from that coordinator to the worker's pages.
	CacheTrustedFor = 500 * time.Millisecond
	// CacheEntriesMax bounds Config.CacheEntries.
	CacheEntriesMax = 10_000_000
	// EntryCommandsMax is the number of commands in one entry.
	EntryCommandsMax = 1024
	// EntriesInFlight is the number of entries that are being committed at once: one is written while the next one
	// travels. Commands that arrive in the meantime make up the entry after that.
	EntriesInFlight = replica.EntriesInFlight
	// ResolversMax is the number of payments that the core is asked about at once, not for the first time.
	ResolversMax = 8
	// FirstStepsMax is the number of payments whose first inquiry or reversal is under way at once. These wait for no repeats.
	FirstStepsMax = 64
	// RecheckLastAfter is how long after its reversal the core is asked about a payment for the second and last time.
	RecheckLastAfter = 15 * time.Minute
	// UnacknowledgedMax is how long the repeats of a reversal may fail until its payment is listed as a disagreement.
	UnacknowledgedMax = 10 * time.Minute
	// DoubtfulMax is the number of unresolved payments that the resolver schedules. Further ones wait in the journal
	// until there is room.
	DoubtfulMax = 16384
	// CallsAwayMax is the number of this node's forwarded calls that another node's leader may hold at once. Further
	// ones wait here. Outcomes of payments are not counted; ExecutorsMax bounds them.
	CallsAwayMax = 8192
	// CallsAwayBytesMax is the total size of the commands in the forwarded calls that another node's leader may hold at
	// once. Beyond it, further ones wait here.
	CallsAwayBytesMax = 4 << 20
	// GuestsMax is the number of followers, workers included, that a leader serves at once. It rejects further ones.
	GuestsMax = 128
	// GuestCallsMax is the number of forwarded calls of one follower that a leader holds at once, besides room for its
	// queued confirmations. A node that sends more is disconnected.
	GuestCallsMax = 2*CallsAwayMax + ExecutorsMax
	// guestCallsWithQueueMax is that number with the queued confirmations.
	guestCallsWithQueueMax = GuestCallsMax + 2*QueuedMax
	// WithdrawWait is how long a caller whose time is over waits to hear whether its call could be withdrawn from
	// another node's leader.
	WithdrawWait = 500 * time.Millisecond
	// UnconfirmedWait is how long Unconfirmed waits for the leader's answer.
	UnconfirmedWait = 500 * time.Millisecond
	// LeaderlessMax is how long after losing its leader a node still accepts calls and lets them wait for the next one.
	// It is much longer than an election takes. After that, and before a node has ever had a leader, calls are refused
	// at once.
	LeaderlessMax = 5 * time.Second
	// CatchUpMax is how long a "not found" may wait until this node has applied what the leader has applied.
	CatchUpMax = time.Second
	// AboutBytesMax is the size of a node's status report (Config.About).
	AboutBytesMax = 64 << 10
	// ReconnectWait is how long a confirmation waits before its grant if this node has just lost its connection to the
	// core. After that, confirmations are refused at once.
	ReconnectWait = time.Second
	// reasonBytesMax is the length, in bytes, of the reason reported for a call that could not be sent to the core.
	reasonBytesMax = 200
	// ClockDeviationMax is how far the wall clock may differ from the journal's time before no more seats are granted.
	ClockDeviationMax = 5 * time.Second
)

// How long finished records are kept in the journal. Payments are kept longer than webhooks to partners are retried (72
// h).
const (
	// PaymentsKept applies only until all nodes keep receipts; after that, `netbank retention show` has the periods.
	PaymentsKept        = 96 * time.Hour
	IdempotencyKeysKept = 48 * time.Hour
	NoticesKept         = 72 * time.Hour
	pruneEvery          = time.Hour
	pruneFirstAfter     = 5 * time.Minute  // in a leadership
	uptimeGapMax        = 10 * time.Second // between two ticks of a leader; a longer gap is downtime
	pruneShortEvery     = time.Minute      // while disk space is short
	expireEvery         = 500 * time.Millisecond
)

// Config configures a node.
type Config struct {
	// Replica says where the journal is stored and which node this is. Its OnApplied is called after the node's own
	// handler. If its Limits are zero, they are journal.DefaultLimits.
	Replica replica.Config
	// Core is the core banking system. It is called only for granted work. If it also has a method
	// Ping(context.Context) error, the node uses that to check whether it can be reached.
	Core Core
	// Connection tells at once when the connection to the core is lost, and when it is back. Without it, the node finds
	// this out from calls that could not be sent.
	Connection Connection
	// Gate configures the gate. The gate's CoreLimit is derived from SendBy and CoreLimit below.
	Gate gate.Config
	// Reserve and Emergency are the gate's ceilings at the levels of these names: up to gate.CeilingMax. A ceiling
	// lower than that of the level below, such as 0, counts as that one.
	Reserve, Emergency int
	// AutoCeiling derives the ceilings from the stated capacity and the core's unloaded latency, unless the policy sets seats.
	// Gate.Ceiling is then the lowest ceiling, and Reserve and Emergency, if not 0, also bound the levels below them.
	AutoCeiling bool
	// CoreLimit is how long a call may be inside the core, counted from its write, before its seat is given to another:
	// 1 s to 60 s; 0 means CoreLimitDefault. It must be the same on every node.
	CoreLimit time.Duration
	// SendBy is how long after the grant a payment may still be sent: 100 ms up to CoreLimit; 0 means SendByDefault.
	SendBy time.Duration
	// CloseWait is how long Close lets running calls finish: up to a minute; 0 means CloseWaitDefault.
	CloseWait time.Duration
	// ReferenceRange, 0 to journal.ReferenceRanges-1, keeps this cluster's references apart from those of others on the same
	// core. When this node leads, it moves a journal from a lower range to this one.
	ReferenceRange int
	// AcceptClock says that an operator has checked the machine's clock and accepts it, although it is far from the
	// journal's last stamp.
	AcceptClock bool
	// Excused is the accepted clock offset: the deviation of the clocks from the journal's time that an operator has
	// accepted before, as last passed to KeepExcused.
	Excused time.Duration
	// KeepExcused stores the accepted clock offset for the next start. nil means that it is forgotten.
	KeepExcused func(time.Duration)
	// AdmissionOff raises the limit to gate.CeilingMax seats and keeps admitting payments to a core that has stopped
	// answering. It is for experiments that show what the gate is for.
	AdmissionOff bool
	// Wall is the machine's clock; nil means time.Now. Tests and netbank-lab set wrong ones.
	Wall func() time.Time
	// Suspended returns for how long the machine has been suspended since it was started; nil means to ask the system.
	Suspended func() time.Duration
	// Drift simulates a monotonic clock that is slewed or stands still: it returns how far that clock is ahead at a time, and
	// must not make it go back. Timers are not affected. nil means none; only tests and netbank-lab set it.
	Drift func(time.Time) time.Duration
	// ClusterID is the same on all nodes of a cluster, and different between clusters. It may be empty if there is only
	// one.
	ClusterID string
	// Role is the role that this node reports to others; 0 means stream.Coordinator.
	Role stream.Role
	// Leader returns the node that leads, as far as this node knows, and its term; 0 if none is known. It must not
	// block. nil means that no other node ever leads.
	Leader func() (journal.NodeID, uint64)
	// Dial connects to a node's stream port, where that node calls Serve. The connection must be authenticated in both
	// directions. Dial is required with Leader.
	Dial func(ctx context.Context, node journal.NodeID) (net.Conn, error)
	// Coordinators lists the nodes that have a journal. A node created by NewWorker looks things up at any of them. It
	// must not block.
	Coordinators func() []journal.NodeID
	// Members lists all nodes that may have calls inside the core, including this one. Once all of them have reported
	// their calls, a new leader admits balance inquiries without waiting for the core limit. It must not block. nil
	// means that the members are not known.
	Members func() []journal.NodeID
	// About returns this node's status report, which is sent to its leader or to its followers: see Followers and
	// LeaderSays. It is called for every heartbeat of every stream, so it must not block, and the caller must not
	// modify the result. Texts over AboutBytesMax are not sent. nil means that nothing is sent.
	About func() []byte
	// BeforeLeading is called when this node has been elected and has applied all earlier entries, before it grants or resolves
	// anything. The cluster has no leader meanwhile, so it must bound its time. It may call Node.Resign, and may be nil.
	BeforeLeading func(*Node)
	// Line turns the waiting room on: new flows wait in a line when more arrive than can be served. Without it they are
	// let in, and refused where capacity is exhausted. The setting of the leading node counts.
	Line bool
	// BookLater is how far away a payment's bookBy may be, up to BookLaterMax. With 0, or without Line, nothing new is accepted.
	// The setting of the leading node counts. A backlog moves only while CheckArchive finds the archive current.
	BookLater time.Duration
	// Withhold, if set, keeps an accepted payment in the backlog for as long as it returns true. Only the sandbox sets it. It must
	// not block.
	Withhold func(*journal.Payment) bool
	// Statistics makes the journal count payments once this node leads, and makes this node report its refusals.
	Statistics bool
	// SignIns returns how many passwords this node can check per second, or 0 if unknown. It must not block. nil means
	// unknown.
	SignIns func() float64
	// Steps returns the load of this node's steps after the line. It must not block. With nil, the line keeps below SignIns.
	Steps func() StepLoads
	// CacheEntries is for how many customers, and for how many payments, the node caches what pages show: up to
	// CacheEntriesMax. 0 turns the cache off.
	CacheEntries int
	// Registerer registers the node's metrics; nil means no metrics.
	Registerer prometheus.Registerer
	// Logger; nil means that nothing is logged.
	Logger *slog.Logger

	// previousVersion is journal.VersionPreviousRelease. Tests lower it, because a release need not bring a new version.
	previousVersion uint32
}

func (c Config) withDefaults() Config {
	if c.CoreLimit == 0 {
		c.CoreLimit = CoreLimitDefault
	}
	if c.SendBy == 0 {
		c.SendBy = min(SendByDefault, c.CoreLimit)
	}
	if c.previousVersion == 0 {
		c.previousVersion = journal.VersionPreviousRelease
	}
	if c.Role == 0 {
		c.Role = stream.Coordinator
	}
	if c.CloseWait == 0 {
		c.CloseWait = CloseWaitDefault
	}
	if c.Replica.Limits == (journal.Limits{}) {
		c.Replica.Limits = journal.DefaultLimits()
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelError + 1}))
	}
	if c.Wall == nil {
		c.Wall = time.Now
	}
	if c.KeepExcused == nil {
		c.KeepExcused = func(time.Duration) {}
	}
	if c.Suspended == nil {
		c.Suspended = suspended
	}
	if c.Gate.Ceiling == 0 {
		c.Gate.Ceiling = gate.CeilingMax
	}
	if c.AdmissionOff {
		c.Gate.Limit, c.Gate.Ceiling, c.Gate.IgnoreStalls = gate.CeilingMax, gate.CeilingMax, true
	}
	// The gate counts from the grant, which may lie unused for SendBy before the core limit begins.
	c.Gate.CoreLimit = c.SendBy + c.CoreLimit
	return c
}

func (c Config) validate() error {
	switch {
	case c.Core == nil:
		return fmt.Errorf("cluster: Config.Core is nil; give the node a core banking system to call")
	case c.Leader != nil && c.Dial == nil:
		return fmt.Errorf("cluster: Config.Leader is set but Config.Dial is nil; set it, so that this node can connect to the leader")
	case c.Replica.Node == 0:
		return fmt.Errorf("cluster: Config.Replica.Node is 0; nodes are numbered from 1")
	case c.CoreLimit < CoreLimitMin || c.CoreLimit > CoreLimitMax:
		return fmt.Errorf("cluster: core limit %v is not between %v and %v; leave it 0 for %v", c.CoreLimit, CoreLimitMin, CoreLimitMax, CoreLimitDefault)
	case c.SendBy < 100*time.Millisecond || c.SendBy > c.CoreLimit:
		return fmt.Errorf("cluster: send-by %v is not between 100ms and the core limit %v; leave it 0 for %v", c.SendBy, c.CoreLimit, SendByDefault)
	case c.Reserve < 0 || c.Reserve > gate.CeilingMax || c.Emergency < 0 || c.Emergency > gate.CeilingMax:
		return fmt.Errorf("cluster: the ceilings of reserve and emergency are %d and %d; each may be 0 to %d", c.Reserve, c.Emergency, gate.CeilingMax)
	case c.CloseWait < 0 || c.CloseWait > time.Minute:
		return fmt.Errorf("cluster: close wait %v is not between 0 and 1m; leave it 0 for %v", c.CloseWait, CloseWaitDefault)
	case c.BookLater < 0 || c.BookLater > BookLaterMax:
		return fmt.Errorf("cluster: book later %v is not between 0 and %v; leave it 0 to accept nothing", c.BookLater, BookLaterMax)
	case c.CacheEntries < 0 || c.CacheEntries > CacheEntriesMax:
		return fmt.Errorf("cluster: a cache of %d entries; it may have up to %d, or 0 for none", c.CacheEntries, CacheEntriesMax)
	}
	if err := c.Gate.Validate(); err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	return nil
}

// driftShift bounds how much two clocks differ in speed unless one is slewed: 2^-10, about a thousand parts per million.
// Quartz clocks stay below fifty.
const driftShift = 10

// chrony slews a clock by at most a twelfth (maxslewrate in chrony.conf), and that moves the monotonic clock too. So while the
// slowest clock counts slewSlow, the fastest counts slewFast.
const (
	slewSlow = 11
	slewFast = 13
)

// resolveAfter is when, by any clock, seatLifetime has passed by every other (rule 2).
func (c Config) resolveAfter() time.Duration {
	return c.seatLifetime()*slewFast/slewSlow + resolveMargin
}

// seatLifetime is how long after its grant a payment may still be inside the core, or on its way there.
func (c Config) seatLifetime() time.Duration { return c.SendBy + c.CoreLimit }

// sessionTTL is how long a leader keeps what it knows of a node that is disconnected.
func (c Config) sessionTTL() time.Duration { return c.seatLifetime() + time.Second }
