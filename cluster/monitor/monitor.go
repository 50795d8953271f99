package monitor

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/verdict"
	"netbank/internal/ticks"
)

const (
	// lookEvery is the time between two looks at the leader's report, or for a second that has ended.
	lookEvery = 200 * time.Millisecond
	// secondsReported is how many of the last seconds the leader's report repeats.
	secondsReported = 4
)

// Node is what a Monitor needs of a *cluster.Node.
type Node interface {
	Leading() bool
	Led() bool
	BetweenLeaders() bool
	Now() journal.Millis
	TimeOf(journal.Millis) time.Time
	Refused(gate.Class) (cluster.Refusal, bool)
	Status() cluster.Status
	Capacity() capacity.Report
	Statistics(func(journal.Statistics)) error
	Partner(journal.PartnerID) (journal.Partner, bool)
	Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error)
}

// Member is a node of the cluster as the leader sees it.
type Member struct {
	ID     uint32
	Worker bool
	// Up and Down are both false while a new leader does not know yet.
	Up, Down bool
	Excused  bool                // it is drained or an idle standby worker, or was stopped in order
	Activity *verdict.NodeReport // nil: it has reported none
}

// Config configures a Monitor.
type Config struct {
	ID   uint32 // of this node
	Node Node
	// Members returns all members, including this node. It is called while the node leads.
	Members func() []Member
	// Leader returns the report of the leader that this node follows; nil: there is none.
	Leader func() *verdict.Report
	// Bottleneck returns what limits the cluster now. It is called while the node leads.
	Bottleneck func() verdict.Bottleneck
	// ConfirmWait is the longest that a confirmation may wait for a seat; 0: there is no such queue.
	ConfirmWait time.Duration
	Registerer  prometheus.Registerer
	Logger      *slog.Logger
}

// Monitor keeps the verdict and the last seconds. Its methods are safe for concurrent use.
type Monitor struct {
	Config
	sampling sync.Mutex // guards sampler and logged; taken before lock
	sampler  sampler
	logged   verdict.Finding // the last verdict in the log of this leader

	lock     sync.Mutex       // guards the fields below
	seconds  []verdict.Second // oldest first; elements never change
	last     verdict.Verdict  // of a leader; zero if none has made one
	received time.Time        // when last came, by the monotonic clock
	own      verdict.Verdict  // the last one that this node has made without a leader's
	// followedFrom is the first second that this node got from another leader, if it had none before. Earlier ones are
	// missing because the node was not there, and not because the bank was closed.
	followedFrom time.Time
	local        verdict.Local   // at the last look, without Closed
	holdChanged  time.Time       // when local.Held last did
	findMissing  func() []uint32 // see WatchQuorum
}

// New returns a Monitor, and registers its metrics.
func New(c Config) (*Monitor, error) {
	m := &Monitor{Config: c, findMissing: func() []uint32 { return nil }}
	if err := c.Registerer.Register(collector{m}); err != nil {
		return nil, fmt.Errorf("monitor: register the metrics: %w", err)
	}
	return m, nil
}

// Run keeps the Monitor up to date until ctx is done.
func (m *Monitor) Run(ctx context.Context) {
	var recorder sync.WaitGroup
	defer recorder.Wait()
	recorder.Go(func() { m.recordMinutes(ctx) })
	for range ticks.NowAndEvery(ctx.Done(), lookEvery) {
		m.look()
	}
}

func (m *Monitor) now() time.Time { return m.Node.TimeOf(m.Node.Now()).UTC() }

// WatchQuorum lets the verdict tell a lost quorum from a missing leader. findMissing returns verdict.Local.Missing. It is
// called only while there is no leader, and may wait for other nodes.
func (m *Monitor) WatchQuorum(findMissing func() []uint32) {
	m.lock.Lock()
	defer m.lock.Unlock()
	m.findMissing = findMissing
}

func (m *Monitor) leaderless() bool { return !m.Node.Led() && !m.Node.BetweenLeaders() }

// readLocal reads what Verdict needs and must not wait for.
func (m *Monitor) readLocal() {
	m.lock.Lock()
	findMissing := m.findMissing
	m.lock.Unlock()
	local := verdict.Local{Held: m.Node.Status().Counts.Restored != 0}
	if m.leaderless() {
		local.Missing = findMissing()
	}
	m.lock.Lock()
	if local.Held != m.local.Held {
		m.holdChanged = m.now()
	}
	m.local = local
	m.lock.Unlock()
}

func (m *Monitor) look() {
	m.readLocal()
	m.Update()
}

// Update samples now, without waiting for Run's next look. A node calls it before it serves, because payments count only from
// the first reading on.
func (m *Monitor) Update() {
	m.sampling.Lock()
	defer m.sampling.Unlock()
	now := m.now()
	if !m.Node.Leading() {
		m.logged = verdict.Finding{}
		m.sampler.follow(m.Node, now)
		if r := m.Leader(); r != nil {
			m.adopt(r)
		}
		return
	}
	m.lock.Lock()
	m.forgetFuture(now)
	seconds, previous := m.seconds, m.last
	m.lock.Unlock()
	at := now.Truncate(time.Second).Add(-time.Second)
	if n := len(seconds); n > 0 && !at.After(seconds[n-1].At) {
		return
	}
	second, facts := m.sampler.sample(&m.Config, now, previous)
	second.At = at
	seconds = keep(seconds, second) // readers do not see beyond the length that they got
	v := verdict.Judge(now, seconds, facts, previous)
	newest := &seconds[len(seconds)-1]
	newest.Level, newest.Cause, newest.Service = v.Level, v.Cause, v.Service()
	m.lock.Lock()
	m.seconds, m.last, m.received = seconds, v, time.Now()
	m.lock.Unlock()
	m.logChange(m.Verdict())
}

func (m *Monitor) logChange(v verdict.Verdict) {
	if v.Level == m.logged.Level && v.Cause == m.logged.Cause {
		return
	}
	m.logged = v.Finding
	level := slog.LevelWarn
	if v.Level == verdict.Good {
		level = slog.LevelInfo
	}
	m.Logger.Log(context.Background(), level, "the verdict has changed", "verdict", v.Level, "cause", v.Cause, "evidence", v.Text(verdict.English).Cause)
}

// keep appends a second, and drops those that are too old.
func keep(seconds []verdict.Second, s verdict.Second) []verdict.Second {
	for len(seconds) > 0 && s.At.Sub(seconds[0].At) >= verdict.SecondsKept*time.Second {
		seconds = seconds[1:]
	}
	return append(seconds, s)
}

// forgetFuture drops the seconds if the time of day has been set back before them. The lock is held.
func (m *Monitor) forgetFuture(now time.Time) {
	if n := len(m.seconds); n > 0 && m.seconds[n-1].At.Sub(now) > verdict.StaleAfter {
		m.seconds = nil
	}
}

// adopt takes over what is new in the leader's report.
func (m *Monitor) adopt(r *verdict.Report) {
	m.lock.Lock()
	defer m.lock.Unlock()
	if r.Verdict.At.Equal(m.last.At) {
		return
	}
	m.forgetFuture(r.Verdict.At)
	m.last, m.received = r.Verdict, time.Now()
	for _, s := range r.Seconds {
		if len(m.seconds) == 0 {
			m.followedFrom = s.At
		} else if s.At.Sub(m.seconds[len(m.seconds)-1].At) < time.Second {
			continue
		}
		m.seconds = keep(m.seconds, s)
	}
}

// Report returns what this node sends to the others while it leads; nil: it has made no verdict lately.
func (m *Monitor) Report() *verdict.Report {
	m.lock.Lock()
	defer m.lock.Unlock()
	if m.last.At.IsZero() || time.Since(m.received) > verdict.StaleAfter {
		return nil
	}
	return &verdict.Report{Verdict: m.last, Seconds: m.seconds[max(len(m.seconds)-secondsReported, 0):]}
}

// Verdict returns the present verdict, which is final. It waits neither for the journal nor for another node.
func (m *Monitor) Verdict() verdict.Verdict {
	m.lock.Lock()
	defer m.lock.Unlock()
	local := m.local
	local.Closed = closedClasses(m.Node)
	v := m.judged()
	if v.Level == verdict.Good && m.holdChanged.After(v.Since) {
		v.Since = m.holdChanged
	}
	return v.Complete(local)
}

// judged returns the leader's verdict, or else this node's own. The lock is held.
func (m *Monitor) judged() verdict.Verdict {
	switch age := time.Since(m.received); {
	case m.leaderless():
		if m.own.At.IsZero() {
			m.own = m.last // so that trouble does not begin anew
		}
		m.own = verdict.Conclude(m.now(), []verdict.Finding{{Level: verdict.Failing, Cause: verdict.NoLeader, Nodes: []uint32{m.ID}}}, m.own)
	case m.last.At.IsZero(), age > verdict.StaleAfter && m.last.LastMinute == nil:
		// The leader may be too old to make verdicts. That cannot be once the cluster has statistics.
		m.own = verdict.Judge(m.now(), nil, gateFacts(m.Node), m.own)
	default:
		m.own = verdict.Verdict{}
		return m.last.AsOf(m.last.At.Add(age))
	}
	return m.own
}

// Seconds returns the samples that began after a time, oldest first.
func (m *Monitor) Seconds(after time.Time) []verdict.Sample {
	seconds := m.between(after.Add(time.Nanosecond), m.now().Add(time.Hour))
	samples := make([]verdict.Sample, len(seconds))
	for i := range seconds {
		samples[i] = seconds[i].Sample
	}
	return samples
}

// between returns the seconds that began at from or later, and before to.
func (m *Monitor) between(from, to time.Time) []verdict.Second {
	m.lock.Lock()
	seconds := m.seconds
	m.lock.Unlock()
	index := func(t time.Time) int {
		i, _ := slices.BinarySearchFunc(seconds, t, func(s verdict.Second, t time.Time) int { return s.At.Compare(t) })
		return i
	}
	return seconds[index(from):max(index(from), index(to))]
}
