package cluster

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// step is one event in a random history of three nodes.
type step struct {
	move
	node  int
	delay time.Duration
}

func (s step) GoString() string {
	return fmt.Sprintf("\n{move{%q, %d, script%+v, %d, %d}, %d, %d}", s.what, s.pause, s.script, s.budget, s.which, s.node, s.delay)
}

// voter returns the index of a node with a journal for this step.
func (s step) voter() int { return s.node % 3 }

func drawSteps(t *rapid.T, nodes int) []step {
	draw := func(name string, from, to int) int { return rapid.IntRange(from, to).Draw(t, name) }
	ms := func(name string, to int) time.Duration { return time.Duration(draw(name, 0, to)) * time.Millisecond }
	kinds := []string{
		"pay", "pay", "pay", "pay", "pay", "pay", "again", "again", "elect", "elect", "depose and lose", "depose and keep", "hold", "hold and cut", "release",
		"usurp", "notice", "cut", "cut", "cut", "slow", "fast", "deafen", "hear", "lag", "kill", "core gone", "core back", "no core", "core again", "pause",
		"balance", "balance", "doubt", "look", "look", "look",
		"cancel", "cancel", "cancel", "brief", "brief", "clock", "clock", "right clock", "quit", "install", "stall", "stall", "freeze", "freeze",
		"all clocks", "all clocks", "slew", "slew",
		"debit", "debit", "debit", "debit", "debit", "debit again", "debit again", "debit again", "debit status", "refund", "refund", "revoke",
	}
	steps := make([]step, draw("steps", 5, 40))
	for i := range steps {
		s := &steps[i]
		s.what = rapid.SampledFrom(kinds).Draw(t, "what")
		s.node = draw("node", 0, nodes-1)
		s.pause = ms("pause", 300)
		if rapid.Bool().Draw(t, "at once") {
			s.pause = time.Duration(draw("µs", 0, 4000)) * time.Microsecond
		}
		s.budget = ms("budget", 15000)
		s.which = draw("which", 0, 1000)
		if s.what == "pause" {
			s.pause = ms("long pause", 8000)
		}
		if s.what == "clock" {
			s.delay = time.Duration(draw("off", -200, 200)) * time.Second
		}
		if s.what == "all clocks" {
			s.delay = time.Duration(draw("off", -35, 35)) * time.Second
		}
		if s.what == "stall" || s.what == "freeze" {
			s.delay = ms("delay", 5000)
		}
		if s.what == "slow" || s.what == "lag" {
			s.delay = ms("delay", 700)
		}
		if rapid.Bool().Draw(t, "plain") {
			continue
		}
		s.script = drawScript(t)
	}
	return steps
}

func drawScript(t *rapid.T) script {
	s := script{work: time.Duration(rapid.IntRange(0, 9500).Draw(t, "work")) * time.Millisecond}
	s.vague = max(rapid.IntRange(-4, 4).Draw(t, "vague"), 0)
	switch rapid.IntRange(0, 9).Draw(t, "fault") {
	case 7:
		s.drift = time.Duration(rapid.IntRange(0, 60_000).Draw(t, "drift")) * time.Millisecond
		s.late = rapid.Bool().Draw(t, "late")
	case 8:
		s.decline = "91"
		s.turns = time.Duration(max(rapid.IntRange(-20_000, 20_000).Draw(t, "turns"), 0)) * time.Millisecond
	case 9:
		s.other = true
		s.mute = rapid.Bool().Draw(t, "late")
		s.late = s.mute
	case 0:
		s.decline = "51"
	case 1:
		s.lose = true
	case 2:
		s.mute = true
	case 3:
		s.mute, s.late = true, true
	case 4:
		s.notSent = true
	case 5:
		s.doubt = "96"
	}
	return s
}

// clusterHistory runs the steps, and records what each caller was told.
type clusterHistory struct {
	r       *testCluster
	scripts map[journal.PaymentID]script
	orders  []Confirmation
	asks    sync.WaitGroup
	stood   atomic.Int64 // for how long nodes stood still, in ns

	mu      sync.Mutex
	tries   map[journal.PaymentID]int
	noes    map[journal.PaymentID]int
	told    map[journal.PaymentID]journal.Payment
	settled int
	wrong   []string
	usurped bool
	ended   bool // a process has ended, and late answers with it
	// cancelled contains payments that were reported as cancelled; tried contains those that may have been cancelled.
	cancelled, tried map[journal.PaymentID]bool
	shown            map[*Node]map[journal.PaymentID]uint32
	expressHistory
}

func newClusterHistory(r *testCluster) *clusterHistory {
	h := &clusterHistory{
		r: r, scripts: make(map[journal.PaymentID]script), tries: make(map[journal.PaymentID]int),
		noes: make(map[journal.PaymentID]int), told: make(map[journal.PaymentID]journal.Payment),
		shown:     make(map[*Node]map[journal.PaymentID]uint32),
		cancelled: make(map[journal.PaymentID]bool), tried: make(map[journal.PaymentID]bool),
	}
	r.core.script = func(d Debit) script {
		h.mu.Lock()
		defer h.mu.Unlock()
		if d.Payment.MayBeExpress() && d.Account != "" { // an inquiry has only the reference
			h.scripts[d.Payment] = h.scriptOf(d)
		}
		return h.scripts[d.Payment]
	}
	return h
}

func (h *clusterHistory) wrongf(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.wrong = append(h.wrong, fmt.Sprintf(format, args...))
}

func (h *clusterHistory) confirm(node int, x Confirmation) {
	n := h.r.nodes[node]
	h.asks.Go(func() {
		start := time.Now()
		got, err := n.Confirm(x)
		if over := time.Since(start) - x.Budget; over > WithdrawWait+time.Second+time.Duration(h.stood.Load()) {
			h.wrongf("EverythingIsBounded: a confirmation with a budget of %v took %v longer", x.Budget, over)
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.tries[x.Payment]++
		switch {
		case errors.Is(err, ErrNoLeader) || errors.Is(err, ErrOverloaded) || errors.Is(err, ErrClosed) || got.Refusal != nil:
			h.noes[x.Payment]++
		case err == nil && got.Payment.Version > h.told[x.Payment].Version:
			h.told[x.Payment] = got.Payment
		}
	})
}

// cancel tries to cancel a payment, as its partner would.
func (h *clusterHistory) cancel(node int, id journal.PaymentID, wait time.Duration) {
	n := h.r.nodes[node]
	h.asks.Go(func() {
		cmd := &journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: id[:], Partner: 1}}}
		got, err := n.Submit(cmd, time.Now().Add(wait))
		certain := errors.Is(err, ErrNoLeader) || errors.Is(err, ErrOverloaded) || errors.Is(err, ErrClosed)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.tried[id] = h.tried[id] || !certain
		if err == nil && got.Payment.State == journal.StateCancelled {
			h.cancelled[id] = true
		}
		if err == nil && got.Payment.Version > h.told[id].Version {
			h.told[id] = got.Payment
		}
	})
}

// lookUp looks a payment up at a node, and holds the node to rule 8: it never shows an older version than it has shown,
// nor says that there is none.
func (h *clusterHistory) lookUp(node int, id journal.PaymentID) {
	n := h.r.nodes[node]
	h.mu.Lock()
	before := h.shown[n][id]
	h.mu.Unlock()
	h.asks.Go(func() {
		var (
			p   journal.Payment
			ok  bool
			err error
		)
		if id[15]%2 == 0 {
			p, ok, err = n.Payment(id)
		} else {
			var s journal.Standing
			s, ok, err = n.Standing(id)
			p.Version = s.Version
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.shown[n] == nil {
			h.shown[n] = make(map[journal.PaymentID]uint32)
		}
		switch {
		case ok:
			h.shown[n][id] = max(h.shown[n][id], p.Version)
		case err == nil && !h.usurped: // a deposed leader that does not know it may say so until its lease ends
			h.wrong = append(h.wrong, fmt.Sprintf("rule 8: node %d reported %v as not found", node+1, id))
		}
		if ok && p.Version < before {
			h.wrong = append(h.wrong, fmt.Sprintf("rule 8: node %d showed version %d of %v, and then %d", node+1, before, id, p.Version))
		}
	})
}

func (h *clusterHistory) leader() *member {
	h.r.group.mu.Lock()
	defer h.r.group.mu.Unlock()
	return h.r.members[max(h.r.group.leader, 0)]
}

func (h *clusterHistory) do(s step) {
	time.Sleep(s.pause)
	r := h.r
	if s.what == "stall" || s.what == "freeze" {
		h.stood.Add(int64(s.delay))
	}
	switch s.what {
	case "pay", "brief":
		if s.what == "brief" {
			r.lasts = s.budget + time.Millisecond
		}
		x := r.create()
		x.Budget = s.budget
		h.mu.Lock()
		h.scripts[x.Payment] = s.script
		h.mu.Unlock()
		h.orders = append(h.orders, x)
		h.confirm(s.node, x)
	case "debit", "debit again", "debit status", "refund", "revoke":
		h.doExpress(s)
	case "again":
		if len(h.orders) > 0 {
			h.confirm(s.node, h.orders[s.which%len(h.orders)])
		}
	case "cancel":
		if len(h.orders) > 0 {
			h.cancel(s.node, h.orders[s.which%len(h.orders)].Payment, s.budget)
		}
	case "clock":
		r.clockWasWrong.Store(true)
		r.walls[s.node].set(s.delay)
	case "all clocks":
		r.setClocks(s.delay, s.delay, s.delay)
	case "slew":
		r.clockWasWrong.Store(true)
		r.walls[s.node].slew(slewMax * float64(s.which%3-1))
	case "right clock":
		r.walls[s.node].set(0)
	case "quit":
		h.ended = true
		r.quit(s.node)
		r.bootNode(s.node)
	case "install":
		if s.voter() != r.leading() {
			r.members[s.voter()].install()
		}
	case "look":
		if len(h.orders) > 0 {
			h.lookUp(s.node, h.orders[s.which%len(h.orders)].Payment)
		}
	case "balance":
		n := r.nodes[s.node]
		h.asks.Go(func() { _, _, _ = n.Balance(gate.Inquiry, s.script.work.String(), "CNY", s.budget) })
	case "doubt":
		h.leader().doubt(fate(s.which % 2))
	case "elect":
		r.elect(s.voter())
	case "depose and lose":
		h.leader().depose(vanishes)
	case "depose and keep":
		h.leader().depose(survives)
	case "usurp": // the others elect a new leader, and the old one does not know
		h.mu.Lock()
		h.usurped = true
		h.mu.Unlock()
		r.group.elect(r.members[s.voter()])
	case "notice":
		r.group.mu.Lock()
		leads := r.group.leader
		r.group.mu.Unlock()
		if s.voter() != leads {
			r.members[s.voter()].depose(vanishes)
		}
	case "hold":
		h.leader().hold(true)
	case "hold and cut":
		h.leader().hold(true)
		time.Sleep(s.pause)
		r.cut(s.node)
	case "release":
		h.leader().hold(false)
	case "cut":
		r.cut(s.node)
	case "slow", "fast":
		r.mu.Lock()
		r.delay = s.delay
		r.mu.Unlock()
		r.each(s.node, func(l *testLink) { l.slow(s.delay) })
	case "deafen":
		r.partitioned[s.node].Store(true)
		r.cut(s.node)
	case "hear":
		r.partitioned[s.node].Store(false)
	case "stall": // the processor goes to others while the leader's goroutine is in the middle of something
		r.nodes[s.node].inbox.do(func(*leader) { time.Sleep(s.delay) })
	case "freeze": // the disk under the state machine hangs
		r.members[s.voter()].freeze(s.delay)
	case "lag":
		r.members[s.voter()].lag.Store(int64(s.delay))
	case "kill":
		h.ended = true
		r.kill(s.node)
		r.bootNode(s.node)
	case "no core":
		r.noCore[s.node].Store(true)
	case "core again":
		r.noCore[s.node].Store(false)
	case "core gone":
		r.core.set(func() { r.core.gone = true })
	case "core back":
		r.core.set(func() { r.core.gone = false })
	}
}

// settle repairs everything, and gives the resolver time to finish.
func (h *clusterHistory) settle() {
	r := h.r
	r.mu.Lock()
	r.delay = 0
	r.mu.Unlock()
	for i := range r.nodes {
		r.partitioned[i].Store(false)
		r.noCore[i].Store(false)
		if i < len(r.members) {
			r.members[i].lag.Store(0)
		}
		r.each(i, func(l *testLink) { l.slow(0) })
	}
	for i := range r.walls {
		r.walls[i].slew(0)
		r.walls[i].set(-r.walls[i].drift(time.Now()))
	}
	r.elect(0)
	r.core.set(func() { r.core.gone, r.core.corrected = false, true })
	h.asks.Wait()
	time.Sleep(90 * time.Second)
}

func (h *clusterHistory) audit(limit int) {
	disputed := make(map[journal.PaymentID]bool)
	h.r.members[0].View(func(m *journal.Machine) {
		for _, c := range m.Contradictions(len(h.orders) + len(h.requests)) {
			disputed[c.Payment] = true
		}
	})
	for _, x := range h.orders {
		state, moved, sent := h.r.state(x), h.r.core.moved(x.Payment), h.r.core.wasSent(x.Payment)
		want := 0
		if state == journal.StateSettled {
			want = 1
			h.settled++
		}
		if moved == 1 && state == journal.StateRejected && h.scripts[x.Payment].turns > 0 && (h.ended || disputed[x.Payment]) {
			want = 1 // an operator gives the money back
		}
		if moved != want || sent > 1 {
			h.wrongf("AtMostOneDebit: %v is %v, moved %d times, sent %d times", x.Payment, state, moved, sent)
		}
		if state == journal.StateNone { // the journal's time was ahead, so it had expired when it was created
			state = journal.StateReceived
		}
		if state != journal.StateReceived && !state.Final() {
			h.wrongf("UnknownIsNotFailed: %v is still %v", x.Payment, state)
		}
		if h.cancelled[x.Payment] && (sent > 0 || state != journal.StateCancelled) {
			h.wrongf("StatusNeverGoesBack: %v was reported as cancelled, but is %v and was sent %d times", x.Payment, state, sent)
		}
		if state == journal.StateCancelled && !h.tried[x.Payment] {
			h.wrongf("%v is cancelled, although every attempt was told that nothing was done", x.Payment)
		}
		if h.tries[x.Payment] == h.noes[x.Payment] && (sent > 0 || state != journal.StateReceived && state != journal.StateCancelled && state != journal.StateExpired) {
			h.wrongf("RefusedMeansNotCharged: %v is %v and was sent %d times, although every answer said that nothing was done", x.Payment, state, sent)
		}
		if told := h.told[x.Payment].State; told.Final() && told != state {
			h.wrongf("NothingAcknowledgedIsLost: %v was reported as %v, but is %v", x.Payment, told, state)
		}
	}
	h.auditExpress(disputed)
	if h.r.core.insideMax > limit {
		h.wrongf("SeatsAreExact: %d inside, limit %d", h.r.core.insideMax, limit)
	}
	for i, n := range h.r.nodes {
		if left := leftovers(n); left != "" {
			h.wrongf("EverythingIsBounded: node %d still holds %s", i+1, left)
		}
	}
}

// leftovers lists what a node still remembers of finished calls.
func leftovers(n *Node) string {
	said := make(chan string, 1)
	n.inbox.do(func(l *leader) {
		calls := 0
		for _, fs := range l.sessions {
			calls += len(fs.calls)
		}
		if sum := len(l.calls) + len(l.detached) + len(l.confirmations) + len(l.parked) + len(l.forwarder.calls) + len(l.forwarder.openSeats) + calls + l.forwarder.bytes; sum != 0 {
			said <- fmt.Sprintf("%d calls, %d detached, %d confirmations, %d parked, %d sent (%d bytes), %d inside, %d of followers",
				len(l.calls), len(l.detached), len(l.confirmations), len(l.parked), len(l.forwarder.calls), l.forwarder.bytes, len(l.forwarder.openSeats), calls)
			return
		}
		said <- ""
	})
	if left := <-said; left != "" {
		return left
	}
	if waiters := n.watch.waiters.Load(); waiters != 0 {
		return fmt.Sprintf("%d waiters", waiters)
	}
	remote, ok := n.reader.(*remoteReader)
	if !ok {
		return ""
	}
	remote.mu.Lock()
	defer remote.mu.Unlock()
	if len(remote.requests) != 0 {
		return fmt.Sprintf("%d lookups", len(remote.requests))
	}
	return ""
}

func runClusterHistory(t *testing.T, steps []step, limit int, workers bool) (wrong []string, settled int) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, func(r *testNode) { r.cfg.Gate.Limit = limit })
		defer r.close()
		if workers {
			r.addWorkers()
		}
		h := newClusterHistory(r)
		r.lead(0)
		for _, s := range steps {
			h.do(s)
		}
		h.settle()
		h.audit(limit)
		wrong, settled = h.wrong, h.settled
	})
	return wrong, settled
}

// Whatever happens to three nodes and the streams between them, in whatever order, the invariants hold after everything
// is repaired.
func TestInvariants_HoldInRandomHistoriesOfThreeNodes(t *testing.T) {
	checkClusterHistories(t, 0, clusterHistories)
}

// The same with two more nodes that have no journal and look everything up at the others.
func TestInvariants_HoldInRandomHistoriesOfThreeNodesAndTwoWorkers(t *testing.T) {
	checkClusterHistories(t, 2, clusterHistories)
}

func checkClusterHistories(t *testing.T, workers, percent int) {
	const limit = 3
	settled := 0
	checkHistories(t, percent, func(rt *rapid.T) {
		steps := rapid.Custom(func(t *rapid.T) []step { return drawSteps(t, 3+workers) }).Draw(rt, "steps")
		wrong, n := runClusterHistory(t, steps, limit, workers > 0)
		settled += n
		for _, w := range wrong {
			rt.Error(w)
		}
	})
	if settled == 0 {
		t.Error("no payment was settled, so the histories check nothing")
	}
}
