package cluster

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// housekeeping commits expiries, carries out a decision about unbooked payments, and prunes old records.
// At most one command of each kind is in progress. If there is
// more to do than fits into one, the next expiry follows at once, because customers wait for it.
func (l *leader) housekeeping() {
	if l.now-l.expired >= expireEvery && !l.expiring {
		l.expire()
		// On a disk that is running out, a shorter retention must not wait for the hour.
		if s := l.n.log.Stats(); s.DiskFree < s.DiskWarn && l.now-l.pruned >= pruneShortEvery {
			l.pruned = l.now - pruneEvery
		}
	}
	l.pruneIfDue()
}

func (l *leader) expire() {
	l.expired = l.now
	var ids []journal.PaymentID
	limit := l.n.cfg.Replica.Limits.ExpireIDs
	stamp := l.n.clock.now()
	var mandates, unbooked bool
	l.n.log.View(func(m *journal.Machine) {
		ids = m.Expired(stamp, limit)
		mandates = m.MandatesDue(stamp)
		unbooked = m.EndsUnbooked()
	})
	var c *call
	switch {
	case len(ids) > 0:
		c = expireCall(ids)
	case mandates:
		c = internalCall(&journal.Command{Body: &command.Command_ExpireMandates{ExpireMandates: &command.ExpireMandates{}}})
	case unbooked:
		c = internalCall(&journal.Command{Body: &command.Command_EndUnbooked{EndUnbooked: &command.EndUnbooked{}}})
	default:
		return
	}
	l.expiring = true
	c.done = func(l *leader) {
		l.expiring = false
		mandatesWait := mandates && len(ids) > 0
		if (len(ids) == limit || mandatesWait || unbooked) && l.phase == ready {
			l.expire()
		}
	}
	l.queue(c)
}

func (l *leader) prune() {
	l.pruned = l.now
	c := pruneCall(l.uptime)
	l.pruning, l.sincePrune = true, 0
	c.done = func(l *leader) {
		l.pruning = false
		if c.result.Verdict == journal.TooMany {
			l.pruned = l.now - pruneEvery // continuing at once would leave no room for payments
		}
	}
	l.queue(c)
}

// pacePruning lets pruning that is behind continue before the next coarse tick, after as many commands as one Prune drops
// records. A payment takes at least two commands, so records go twice as fast as they come, at any rate.
func (l *leader) pacePruning(committed int) {
	l.sincePrune += committed
	if l.sincePrune >= l.n.cfg.Replica.Limits.PruneRecords && l.phase == ready {
		l.pruneIfDue()
	}
}

// pruneIfDue prunes at intervals that double from pruneFirstAfter to pruneEvery. Only a Prune tells the journal of the
// uptime, so at least half of it counts even if leaders change often.
func (l *leader) pruneIfDue() {
	l.extendUptime()
	interval := min(max(l.pruned-l.started, pruneFirstAfter), pruneEvery)
	if l.now-l.pruned >= interval && !l.pruning {
		l.prune()
	}
}

// extendUptime begins a new span after a time in which partners could not repeat their requests: the machine was suspended,
// the journal's time has jumped, or the clock has stopped grants.
func (l *leader) extendUptime() {
	now := l.n.clock.now()
	if int64(now-l.uptime.To) > uptimeGapMax.Milliseconds() || l.n.clock.stopped.Load() {
		l.uptime.From = now
	}
	l.uptime.To = now
}

// restartUptime reports the span so far and begins another, because the time that a correction has skipped is no uptime.
func (l *leader) restartUptime() {
	if !l.pruning {
		l.prune()
	}
	now := l.n.clock.now()
	l.uptime = journal.Span{From: now, To: now}
}

func expireCall(ids []journal.PaymentID) *call {
	body := &command.Expire{PaymentIds: make([][]byte, len(ids))}
	for i := range ids {
		body.PaymentIds[i] = ids[i][:]
	}
	return internalCall(&journal.Command{Body: &command.Command_Expire{Expire: body}})
}

func pruneCall(uptime journal.Span) *call {
	before := func(kept time.Duration) int64 { return max(int64(uptime.To)-kept.Milliseconds(), 0) }
	return internalCall(&journal.Command{Body: &command.Command_Prune{Prune: &command.Prune{
		FinishedBeforeMs:    before(PaymentsKept),
		IdempotencyBeforeMs: before(IdempotencyKeysKept),
		OutboxBeforeMs:      before(NoticesKept),
		ByRetention:         true,
		UpFromMs:            int64(uptime.From),
		UpToMs:              int64(uptime.To),
	}}})
}
