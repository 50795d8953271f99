package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
)

// Constants of the circuit breaker.
const (
	breakerAfter = 5               // consecutive calls that could not be written to the core, until the breaker opens
	breakerPause = time.Second     // between two checks of a core that could not be reached
	pingEvery    = 5 * time.Second // between two checks while nothing else shows that the core can be reached
	pingTimeout  = time.Second     // time limit of a ping
	// outageSkew is how far apart nodes may notice that the core has gone or is back. Pings and attempts to reconnect are up
	// to five seconds apart.
	outageSkew = 10 * time.Second
)

// circuitBreaker is the circuit breaker of a connection to the core: it tracks whether one node can reach the core at
// all. A core that is slow or does not answer is the gate's concern, not the breaker's. Each node tracks its own
// connection, whether it leads or not, so that it can report its state; the leader tracks the connections of all nodes.
// The breaker belongs to the leader's goroutine.
type circuitBreaker struct {
	lost      bool // the node has reported that it has no connection; only its next report closes the breaker
	open      bool
	probing   bool      // open, but calls are let through until one fails
	failures  int       // consecutive failures
	since     gate.Time // when it opened
	checkedAt gate.Time // last check
	pinging   bool
	reachedAt gate.Time
}

// reset forgets the state at the end of a leadership if the core cannot be pinged: a node that follows may make no
// calls that would show that the core is back.
func (b *circuitBreaker) reset(l *leader) {
	if l.n.pinger != nil {
		return
	}
	if b.open {
		l.n.coreStatus.Store(&CoreStatus{Reachable: true, Since: l.n.cfg.Wall()})
	}
	*b = circuitBreaker{pinging: b.pinging}
}

// reached records a sign of life from the core.
func (b *circuitBreaker) reached(l *leader) {
	b.failures, b.reachedAt = 0, l.now
	if b.open && !b.lost { // an answer may be handled after the loss of the connection over which it came
		b.set(l, false, "")
	}
}

// syncConnection adopts what this node's connection says about itself. Without one, nothing must be granted to this
// node, because a payment that is granted and cannot be sent is rejected for good.
func (b *circuitBreaker) syncConnection(l *leader) {
	c := l.n.cfg.Connection
	if c == nil || b.lost == (c.Up() == 0) {
		return
	}
	if !b.lost && l.now < ReconnectWait {
		return // this node has just started, and is still connecting
	}
	b.lost = !b.lost
	l.reportConnection()
	switch {
	case !b.lost:
		b.reached(l)
	case !b.open:
		b.set(l, true, "there is no connection")
	}
}

// reportConnection tells the leader whether this node can reach the core: whether it has a connection and, if the core
// can be pinged, whether it gets answers over it. A core that hangs keeps its connections for a long time.
func (l *leader) reportConnection() {
	if l.n.cfg.Connection != nil {
		up := !l.breaker.lost && (l.n.pinger == nil || !l.breaker.open)
		l.sendToLeader(&wire.Message{Body: &wire.Message_Connection{Connection: &wire.Connection{Up: up}}})
	}
}

// handleConnection handles what a follower says about its connection to the core.
func (l *leader) handleConnection(fs *followerSession, up bool) {
	if fs.breaker.lost = !up; up {
		l.coreReached(fs)
	} else {
		l.coreFailed(fs, "it has no connection, or the core does not answer")
	}
}

// awaitReconnect gives a lost connection to the core a moment to come back.
func (n *Node) awaitReconnect(wait time.Duration) {
	if n.cfg.Connection == nil || n.cfg.Connection.Up() > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(n.coreCtx, min(wait, ReconnectWait))
	defer cancel()
	_ = n.cfg.Connection.WaitUp(ctx) // if it does not come back, the leader refuses
}

// failed records a call that could not be written.
func (b *circuitBreaker) failed(l *leader, why string) {
	b.failures++
	switch {
	case b.probing:
		b.probing, b.checkedAt = false, l.now
		b.changed(l, true)
	case b.failures >= breakerAfter && !b.open:
		b.checkedAt = l.now
		b.set(l, true, why)
	}
}

// observe records what one of this node's calls has shown about the connection.
func (b *circuitBreaker) observe(l *leader, a *Answer, timedOut bool) {
	switch {
	case a.Word == NotSent && a.Unreachable:
		b.failed(l, fmt.Sprint(a.Err))
	case a.Elapsed > 0 && !timedOut:
		b.reached(l)
	}
}

// rejects reports whether no calls should be spent on this connection now.
func (b *circuitBreaker) rejects() bool { return b.open && !b.probing }

// reconnecting reports whether the connection was lost so recently that confirmations still wait for it instead of
// being refused at once (awaitReconnect).
func (b *circuitBreaker) reconnecting(now gate.Time) bool {
	return b.lost && now-b.since < ReconnectWait
}

func (b *circuitBreaker) changed(l *leader, open bool) {
	if l.updateReachability(); open {
		l.refuseWaiting(nil)
	}
}

// updateReachability closes the gate while no node can reach the core, and publishes to each node what its own
// connection allows. If only some nodes cannot reach the core, only their calls are refused, because they would occupy
// seats for nothing.
func (l *leader) updateReachability() {
	if l.phase != ready {
		return
	}
	shut := l.breaker.rejects()
	var cutOff []journal.NodeID
	for _, fs := range l.sessions {
		shut = shut && (fs.link == nil || fs.breaker.rejects())
		if fs.breaker.open {
			cutOff = append(cutOff, fs.peer.Node)
		}
	}
	slices.Sort(cutOff)
	l.n.cutOff.Store(&cutOff)
	if shut != l.allCutOff {
		if !shut {
			l.coreBackAt = l.now
		}
		l.allCutOff = shut
		l.n.allCutOff.Store(shut)
		l.decide(l.gate.SetBreaker(l.now, shut, l.decisions[:0]))
	}
	l.publishShedding()
}

// cutOff reports whether the process that made a call cannot reach the core.
func (l *leader) cutOff(c *call) bool { return l.breakerOf(c).rejects() }

// awaitsConnection reports whether a queued confirmation goes on waiting although other nodes reach the core and its own does
// not. Every outage begins and ends like that. If it lasts, the fault is the node's, and the customer is better off at another.
func (l *leader) awaitsConnection(c *call) bool {
	if l.allCutOff || !l.cutOff(c) {
		return false
	}
	queued := c.cmd.GetAuthorise().GetClickedMs() != 0 // unlike call.queued, also known of a follower's call
	return queued && l.now-max(l.breakerOf(c).since, l.coreBackAt) < outageSkew
}

// offerDeferred returns the calls to the gate that await a connection no longer. Their deadlines give them their old places.
func (l *leader) offerDeferred() {
	tickets := l.deferred
	l.deferred = nil
	for _, t := range tickets {
		switch c := l.calls[t]; {
		case c == nil: // withdrawn, or of an earlier leadership
		case l.awaitsConnection(c):
			l.deferred = append(l.deferred, t)
		default:
			delete(l.calls, t)
			l.offerToGate(c)
		}
	}
}

// breakerOf returns the breaker of the process that made a call.
func (l *leader) breakerOf(c *call) *circuitBreaker {
	if c.remote != nil {
		return &c.remote.session.breaker
	}
	return &l.breaker
}

// retryAfter returns when to retry at a node with this connection.
func (b *circuitBreaker) retryAfter(now gate.Time) time.Duration {
	return retryAfterFault(b.since, now)
}

// retryAfterFault returns when to come back after a fault that has lasted since a given time. It is cut to whole seconds,
// because every change is sent to all nodes.
func retryAfterFault(since, now gate.Time) time.Duration {
	return gate.RetryAfterFault((now - since).Truncate(time.Second))
}

// refuseWaiting refuses the waiting calls of a node that cannot reach the core while others can, except those that
// await its connection. A nil follower means this node.
func (l *leader) refuseWaiting(fs *followerSession) {
	if l.phase != ready || l.allCutOff {
		return // if no node can reach the core, calls keep waiting and are refused when their time is over
	}
	var theirs []*call
	for _, c := range l.calls {
		if c.stage.Load() == pending && c.class != gate.Resolve && (c.remote == nil && fs == nil || c.remote != nil && c.remote.session == fs) {
			theirs = append(theirs, c)
		}
	}
	for _, c := range theirs {
		if c.stage.Load() != pending || l.awaitsConnection(c) {
			continue
		}
		delete(l.calls, c.ticket)
		l.decide(l.gate.Withdraw(l.now, c.ticket, l.decisions[:0]))
		l.refuse(c, gate.Breaker, l.breakerOf(c).retryAfter(l.now))
	}
}

// coreFailed records that a follower could not write a call to the core.
func (l *leader) coreFailed(fs *followerSession, why string) {
	b := &fs.breaker
	b.failures++
	switch {
	case l.sessions[fs.peer.Node] != fs:
		return
	case b.probing:
		b.probing, b.checkedAt = false, l.now
	case (b.lost || b.failures >= breakerAfter) && !b.open:
		b.open, b.checkedAt, b.since = true, l.now, l.now
		l.n.logger.Warn("a node cannot reach the core; its payments are refused until it can", "node", fs.peer.Node, "why", why)
	default:
		return
	}
	l.updateReachability()
	l.refuseWaiting(fs)
}

// coreReached records that a follower has had a sign of life from the core.
func (l *leader) coreReached(fs *followerSession) {
	fs.breaker.failures = 0
	if fs.breaker.open && !fs.breaker.lost {
		fs.breaker.open, fs.breaker.probing = false, false
		l.n.logger.Info("the node can reach the core again", "node", fs.peer.Node)
		l.updateReachability()
	}
}

// probe lets a follower's calls through from time to time, until one fails. A follower that knows whether it has a
// connection is not probed, because each probe costs a payment.
func (l *leader) probe(fs *followerSession) {
	if fs.breaker.rejects() && !fs.breaker.lost && l.now-fs.breaker.checkedAt >= breakerPause {
		fs.breaker.probing = true
		l.updateReachability()
	}
}

func (b *circuitBreaker) set(l *leader, open bool, why string) {
	if open && !b.open {
		b.since = l.now
	}
	b.open, b.probing = open, false
	if l.n.pinger != nil { // otherwise the leader judges by this node's calls
		l.reportConnection()
	}
	b.changed(l, open)
	l.n.coreStatus.Store(&CoreStatus{Reachable: !open, Since: l.n.cfg.Wall(), LastError: why})
	if open {
		l.n.logger.Warn("the core cannot be reached; payments are refused until it can", "why", why)
	} else {
		l.n.logger.Info("the core can be reached again")
		l.n.resolver.retryNow()
	}
}

// tick checks the core from time to time: with a ping if the core supports it; otherwise, while the breaker is open, by
// letting calls through until one fails. A connection that was lost tells by itself when it is back.
func (b *circuitBreaker) tick(l *leader) {
	pause := pingEvery
	if b.open || b.failures > 0 {
		pause = breakerPause
	}
	if b.lost || b.pinging || l.closing || l.now-max(b.checkedAt, b.reachedAt) < pause {
		return
	}
	b.checkedAt = l.now
	if l.n.pinger == nil {
		if b.open && !b.probing {
			b.probing = true
			b.changed(l, false)
		}
		return
	}
	b.pinging = true
	l.n.goPing()
}

// pinged handles the result of a ping.
func (b *circuitBreaker) pinged(l *leader, err error) {
	b.pinging = false
	if err == nil {
		b.reached(l)
		return
	}
	b.failed(l, err.Error())
}
