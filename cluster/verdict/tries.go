package verdict

import "slices"

// tries is what has become of those who lately tried to pay.
type tries struct {
	// ended has the last payments that have come to an end, or are stuck in doubt.
	ended                   window
	paid, own               int // own: declined for a reason of the customer's
	failed, stuck, declined int // not paid, for a reason of the bank's
	code                    string

	// near has the seconds in which refusals and delays count.
	near    window
	refused int // whoever asked
	denied  int // those of them who had shown credentials
	backlog int // by how much a lasting queue of confirmations has grown
	slow    Finding
	// lined and queued say that the line, or a long queue of confirmations, has lasted for more than a moment.
	lined, queued bool
	// shut says that for half a minute nobody was served, although customers with credentials kept asking.
	shut bool
}

// measure answers the first question: of those who tried, how many paid?
func (j *judge) measure() (t tries) {
	t.ended = j.lastEnded()
	lost := max(t.ended.sum(unpaid), 0)
	t.stuck = min(max(t.ended.sum(doubted), 0), lost)
	t.failed = lost - t.stuck
	quiet := t.ended.tail(t.ended.silence(func(s *Second) int { return max(unpaid(s), 0) }))
	if len(quiet) >= longWindow && !j.facts.BacklogProbing { // whose tries are up to a minute apart
		// Failures are past. Those in doubt are still trying, and count until a later payment is settled.
		t.failed = 0
		if quiet.sum(func(s *Second) int { return max(s.Settled+unpaid(s), 0) }) > 0 {
			t.stuck = 0
		}
	}
	t.declined, t.code = j.excessDeclines(t.ended)
	t.paid = t.ended.sum(settled)
	t.own = t.ended.sum(decided) - t.paid - t.declined

	near, long := j.all.last(longWindow, j.now).tail(max(len(t.ended), shortWindow)), j.sinceStop()
	if quick := near.tail(near.silence(slow)); len(quick) >= few && quick.sum(timed) >= many/2 {
		near = quick // the core has recovered, and those whom it held up are past
	}
	t.near = near.tail(len(long))
	t.refused, t.denied = t.near.sum(refused), t.near.sum(denied)
	if len(t.near) > 0 && j.lasted(func(s *Second) bool { return s.Queue > 0 }) {
		t.backlog = max(t.near[len(t.near)-1].Queue-t.near[0].Queue, 0)
	}
	t.shut = long.sum(decided) == 0 && long.sum(func(s *Second) int { return count(denied(s)+s.Queue > 0) }) >= few
	most := int(j.facts.ConfirmWait.Milliseconds())
	t.lined = j.lasted(func(s *Second) bool { return s.Line > 0 })
	t.queued = most > 0 && (j.lasted(func(s *Second) bool { return 2*s.QueueMillis > most }) || t.near.sum(refusedQueue) >= few)
	t.slow = j.coreSlow(near, t.refused)
	return t
}

// lastEnded returns the seconds of the last payments: enough to give a share, and no more, so that it is current. If nobody
// has been served for a while and all who came since have failed, it returns only those.
func (j *judge) lastEnded() window {
	w := j.all.last(SecondsKept, j.now)
	if streak := w.tail(w.silence(decided)); len(streak) >= shortWindow && min(streak.sum(unpaid), streak.flow().Offered) >= few {
		w = streak
	}
	// Declines fill only the long window: they may be the customers' own, which say nothing about the bank.
	return w.tail(max(w.needed(func(s *Second) int { return decided(s) + unpaid(s) }), shortWindow/2,
		min(w.needed(func(s *Second) int { return s.Settled + unpaid(s) }), longWindow)))
}

// sinceStop returns the long window, from the end of the last stop of all payments. Nodes report the refusals of a
// stop a moment late.
func (j *judge) sinceStop() window {
	const late = 2
	w := j.all.last(longWindow+late, j.now)
	if since := w.silence(func(s *Second) int { return count(s.Level == Failing && slices.Contains(stops(), s.Cause)) }); since < len(w) {
		w = w.tail(max(since-late, 0))
	}
	return w.tail(longWindow)
}

// lasted reports whether something held for half of the short window.
func (j *judge) lasted(holds func(*Second) bool) bool {
	return 2*j.short().sum(func(s *Second) int { return count(holds(s)) }) >= shortWindow
}

func (t *tries) lost() int { return t.failed + t.stuck + t.declined }

// losing reports whether a tenth of the payments are lost, or more than are paid.
func (t *tries) losing() bool {
	return unhealthy(t.lost(), t.lost()+t.paid+t.own) || t.lost() >= many && t.lost() > t.paid
}

// missing reports whether all kinds of trouble together keep a quarter from paying, though each alone may be too rare to notice.
func (t *tries) missing() bool {
	missed := t.lost() + t.refused + t.backlog
	return missed >= 2*few && 3*missed >= t.paid && 9*missed >= t.own
}

// heldUp reports whether customers wait for long, or more are refused than by chance.
func (t *tries) heldUp() bool { return t.lined || t.queued || noticeable(t.refused, t.near) }

// level judges the share. Only those who have shown credentials can make it failing. A bank that works at its capacity and
// turns the rest away is not failing, unless that capacity is a slow core's.
func (t *tries) level() Level {
	switch slow := t.slow.Cause != ""; {
	case t.lost() >= few && t.lost() >= t.paid+t.own, t.shut, slow && t.denied >= max(few, t.near.sum(decided)):
		return Failing
	case t.losing(), t.heldUp(), t.missing(), slow:
		return Degraded
	}
	return Good
}

// share returns the figures for operators; nil: nobody has tried.
func (t *tries) share() *Share {
	w, queued := t.ended, 0
	for len(w) > longWindow && decided(&w[0])+unpaid(&w[0]) == 0 {
		w = w[1:]
	}
	if len(w) > 0 {
		queued = w[len(w)-1].Queue
	}
	tried := t.paid + t.lost() + queued + t.near.tail(len(w)).sum(refused)
	if tried == 0 {
		return nil
	}
	return &Share{Tried: tried, Paid: t.paid, Seconds: len(w)}
}

// coreSlow finds that half of the payments are slow, or that customers are held up by a core that takes several times as
// long as it did before.
func (j *judge) coreSlow(near window, refused int) Finding {
	w := near
	heldUp, n := refused >= few || w.sum(func(s *Second) int { return s.Line }) > 0, w.sum(slow)
	if !heldUp && n < few {
		return Finding{}
	}
	usual := j.all[:len(j.all)-len(w)].latency(func(s *Second) bool { return s.Level == Good })
	for n > 0 && w[0].Slow == 0 { // what came before says nothing about the core as it is now
		w = w[1:]
	}
	switch millis := w.flow().LatencyMillis; {
	case n > 0 && 2*n >= w.sum(timed), heldUp && w.sum(timed) >= few && usual > 0 && millis >= max(5*usual, 1000):
		return Finding{Cause: CoreSlow, Count: refused, Seconds: len(near), Millis: millis, UsualMillis: usual}
	}
	return Finding{}
}

// noticeable reports whether refusals are more than chance, and a twentieth of the requests.
func noticeable(refused int, w window) bool {
	return refused >= few && 20*refused >= refused+w.flow().Ended()
}
