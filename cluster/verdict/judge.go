package verdict

import (
	"cmp"
	"slices"
	"time"
)

// SecondsKept is how many seconds a node keeps, and the most that Judge looks at.
const SecondsKept = 15 * 60

// SlowMillis is the time from which on a payment counts as slow: customers are not made to wait for longer.
const SlowMillis = 2500

// Each rule looks at the short window first, so that it names an incident soon, and then at the long one, which has enough
// payments when there are few. So a finding ends at most longWindow seconds after its last evidence.
const (
	shortWindow = 10
	longWindow  = 30
	// few is the least number of events that is more than chance.
	few = 3
	// many is the least number of refusals that make a flood or a storm.
	many = 20
	// silentAfter is how long the core must have answered nothing. A pause of the core's is no outage.
	silentAfter = 3 * time.Second
)

// Judge returns the verdict at a time. seconds are in the order of time. previous is the last verdict, of any leader.
func Judge(now time.Time, seconds []Second, facts Facts, previous Verdict) Verdict {
	j := judge{now: now, all: seconds, facts: facts}
	if facts.Outage != "" { // the core is expected to be down, and customers to stay away
		j.facts = Facts{ClockWrong: facts.ClockWrong, Down: facts.Down}
		j.add(Finding{Level: Failing, Cause: Maintenance, Name: facts.Outage})
	}
	j.judgeFacts()
	if !j.facts.Counting {
		return Conclude(now, j.found, previous)
	}
	j.inWindows(coreErrors)
	j.inWindows(j.coreSlow)
	j.inWindows(proxyRule(ProxyUntrusted, 1, func(t *Trouble) int { return t.Untrusted }))
	j.inWindows(proxyRule(ProxyMissing, few, func(t *Trouble) int { return t.Unannounced })) // one may be a person on the balancer's machine
	j.inWindows(partnerFlood)
	j.inWindows(signInsStarved)
	j.inWindows(signInStorm)
	j.add(j.failingStreak())
	j.add(j.trafficStopped(previous))
	j.add(j.queueLong())
	j.add(j.overload())
	j.add(j.refusals())
	if slow, ok := j.finding(CoreSlow); ok && facts.CoreSilent < 2*time.Duration(slow.Millis)*time.Millisecond {
		j.found = slices.DeleteFunc(j.found, func(f Finding) bool { return f.Cause == CoreSilent }) // a slow core is silent between its answers
	}
	v, minute := Conclude(now, j.found, previous), j.all.last(60, now).flow()
	v.LastMinute = &minute
	return v
}

// Conclude returns the verdict that follows from findings. It reorders them.
func Conclude(now time.Time, found []Finding, previous Verdict) Verdict {
	levels, causes := Levels(), Causes()
	slices.SortStableFunc(found, func(a, b Finding) int {
		return cmp.Or(slices.Index(levels, b.Level)-slices.Index(levels, a.Level), slices.Index(causes, a.Cause)-slices.Index(causes, b.Cause))
	})
	v := Verdict{Finding: Finding{Level: Good, Cause: None}, Since: now, At: now}
	if len(found) > 0 {
		v.Finding, v.Also = found[0], found[1:]
	}
	if v.Level == previous.Level && v.Cause == previous.Cause {
		v.Since = previous.Since
	}
	return v
}

// judge collects the findings of one verdict. Its rules return the zero Finding if they find nothing.
type judge struct {
	now   time.Time
	all   window
	facts Facts
	found []Finding
}

// add adds a finding, unless its cause has been found already.
func (j *judge) add(f Finding) {
	if f.Cause != "" && !j.has(f.Cause) {
		j.found = append(j.found, f)
	}
}

func (j *judge) finding(c Cause) (Finding, bool) {
	if i := slices.IndexFunc(j.found, func(f Finding) bool { return f.Cause == c }); i >= 0 {
		return j.found[i], true
	}
	return Finding{}, false
}

func (j *judge) has(causes ...Cause) bool {
	return slices.ContainsFunc(j.found, func(f Finding) bool { return slices.Contains(causes, f.Cause) })
}

func (j *judge) short() window { return j.all.last(shortWindow, j.now) }

// flowing reports whether the core has decided payments lately.
func (j *judge) flowing() bool { return j.short().sum(decided) >= few }

func (j *judge) inWindows(rule func(window) Finding) {
	f := rule(j.short())
	if f.Seconds = shortWindow; f.Cause == "" {
		f = rule(j.all.last(longWindow, j.now))
		if f.Seconds = longWindow; j.flowing() {
			f.Level = Degraded // the worst is over
		}
	}
	j.add(f)
}

func failingIf(failing bool) Level {
	if failing {
		return Failing
	}
	return Degraded
}

func (j *judge) judgeFacts() {
	f := &j.facts
	if len(f.ClockWrong) > 0 {
		j.add(Finding{Level: Failing, Cause: ClockWrong, Nodes: named(f.ClockWrong)})
	}
	switch {
	case f.CoreUnreachable:
		j.add(Finding{Level: Failing, Cause: CoreUnreachable})
	case f.CoreSilent >= silentAfter:
		j.add(Finding{Level: Failing, Cause: CoreSilent, Seconds: int(f.CoreSilent.Seconds())})
	}
	for _, class := range []string{"confirm", "sign-in", "express"} { // payments do without the others
		if slices.Contains(f.Closed, class) {
			j.add(Finding{Level: failingIf(class != "express" && !j.flowing()), Cause: ClassClosed, Name: class})
		}
	}
	if f.Full {
		j.add(Finding{Level: Failing, Cause: BankFull})
	}
	if len(f.CutOff) > 0 && !f.CoreUnreachable {
		j.add(Finding{Level: Degraded, Cause: NodeCutOff, Nodes: named(f.CutOff)})
	}
	if len(f.Down) > 0 {
		j.add(Finding{Level: Degraded, Cause: NodeDown, Nodes: named(f.Down)})
	}
}

// coreErrors finds that a tenth of the payments fail.
func coreErrors(w window) Finding {
	failed := w.sum(faults)
	total := failed + w.sum(decided)
	if failed < few || 10*failed < total {
		return Finding{}
	}
	f := Finding{Level: failingIf(2*failed >= total), Cause: CoreErrors, Count: failed, Total: total}
	if w.sum(func(s *Second) int { return s.Unavailable }) > 0 {
		f.Name = "91"
	}
	return f
}

// failingStreak finds that the last few payments have all failed, when they are too far apart for the windows.
func (j *judge) failingStreak() Finding {
	if j.all.last(longWindow, j.now).sum(faults) == 0 {
		return Finding{}
	}
	streak := j.all.tail(j.all.silence(decided))
	f := coreErrors(streak)
	f.Seconds = len(streak)
	return f
}

// coreSlow finds that half of the payments are slow, or that customers are held up by a core that takes several times as
// long as it did before.
func (j *judge) coreSlow(w window) Finding {
	refused := w.sum(func(s *Second) int { return s.Refused - s.RefusedQuota - s.RefusedClosed - s.RefusedSignIn })
	heldUp := refused >= few || w.sum(func(s *Second) int { return s.Line }) > 0
	slow := w.sum(func(s *Second) int { return s.Slow })
	if !heldUp && slow < few {
		return Finding{}
	}
	usual := j.all[:len(j.all)-len(w)].latency(func(s *Second) bool { return s.Level == Good })
	for slow > 0 && w[0].Slow == 0 { // what came before says nothing about the core as it is now
		w = w[1:]
	}
	millis, timed := w.flow().LatencyMillis, w.sum(func(s *Second) int { return s.Timed })
	switch {
	case slow > 0 && 2*slow >= timed:
	case heldUp && timed >= few && usual > 0 && millis >= max(5*usual, 1000):
	default:
		return Finding{}
	}
	return Finding{Level: failingIf(refused >= few && refused >= w.sum(decided)), Cause: CoreSlow, Count: refused, Millis: millis, UsualMillis: usual}
}

// proxyRule finds connections that break because a node and its balancer disagree about the PROXY protocol. Anybody can
// send such a connection, so a few among much traffic that works are ignored.
func proxyRule(cause Cause, least int, broken func(*Trouble) int) func(window) Finding {
	return func(w window) Finding {
		nodes, count, balancer := w.troubled(broken)
		if _, served, _ := w.troubled(func(t *Trouble) int { return min(broken(t), 1) * t.Visits }); count < least || served > 0 && (count < few || 10*count < served) {
			return Finding{}
		}
		return Finding{Level: failingIf(w.sum(visits) == 0), Cause: cause, Count: count, Nodes: nodes, Name: balancer}
	}
}

// partnerFlood finds the partner of which most requests were over its quota, if they are a tenth of what it sends.
func partnerFlood(w window) Finding {
	var worst Excess
	sums := make(map[uint32]Excess)
	for i := range w {
		e := w[i].Excess
		if e.Refused == 0 {
			continue
		}
		e.Refused, e.Offered = e.Refused+sums[e.Partner].Refused, e.Offered+sums[e.Partner].Offered
		if sums[e.Partner] = e; e.Refused > worst.Refused {
			worst = e
		}
	}
	if worst.Refused < many || 10*worst.Refused < worst.Offered {
		return Finding{}
	}
	return Finding{Level: Degraded, Cause: PartnerFlood, Partner: worst.Partner, Name: worst.Name, Count: worst.Refused, Total: worst.Offered}
}

// signInStorm finds that sign-ins are refused, or have to wait for half of the time.
func signInStorm(w window) Finding {
	waiting := func(t Trouble) bool { return t.SignInsWait }
	waits := w.sum(func(s *Second) int { return count(slices.ContainsFunc(s.Troubles, waiting)) })
	_, refused, _ := w.troubled(func(t *Trouble) int { return t.SignInsRefused })
	paying := w.sum(func(s *Second) int { return s.RefusedSignIn })
	if (refused < many || 20*refused < w.flow().Offered) && !noticeable(paying, w) && 2*waits < max(len(w), shortWindow) {
		return Finding{}
	}
	nodes, _, _ := w.troubled(func(t *Trouble) int { return t.SignInsRefused + count(t.SignInsWait) })
	return Finding{Level: failingIf(paying >= few && w.sum(decided) == 0), Cause: SignInStorm, Count: max(refused, paying), Nodes: nodes}
}

// signInsStarved finds nodes whose password checks have had too little processor time for half of the time.
func signInsStarved(w window) Finding {
	nodes, seconds, _ := w.troubled(func(t *Trouble) int { return count(t.SignInsStarved) })
	if 2*seconds < max(len(w), shortWindow) {
		return Finding{}
	}
	return Finding{Level: Degraded, Cause: SignInsStarved, Nodes: nodes}
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}

// noticeable reports whether refusals are more than chance, and a twentieth of the requests.
func noticeable(refused int, w window) bool {
	return refused >= few && 20*refused >= refused+w.flow().Ended()
}

// queueLong finds that confirmations use more than half of the time that they may wait, or are refused from their queue. A
// shorter queue is what keeps the core full in a rush. Behind a core that does not answer, the queue is only a symptom.
func (j *judge) queueLong() Finding {
	w, most := j.short(), int(j.facts.ConfirmWait.Milliseconds())
	refused := w.sum(func(s *Second) int { return s.RefusedQueue })
	long := 2*w.sum(func(s *Second) int { return count(2*s.QueueMillis > most) }) >= shortWindow
	if most == 0 || !long && refused < few || j.has(CoreUnreachable, CoreSilent) {
		return Finding{}
	}
	last := &w[len(w)-1]
	return Finding{Level: Degraded, Cause: QueueLong, Count: last.Queue, Millis: last.QueueMillis, Total: refused, Seconds: shortWindow}
}

// overload finds that customers wait in line or are refused for lack of capacity, and names the bottleneck. A line that
// lasts for a moment is none.
func (j *judge) overload() Finding {
	w := j.short()
	refused := w.sum(func(s *Second) int { return s.RefusedBusy })
	lined := 2*w.sum(func(s *Second) int { return count(s.Line > 0) }) >= shortWindow
	if !lined && !noticeable(refused, w) || j.has(CoreUnreachable, CoreSilent, CoreSlow, ClassClosed, QueueLong) {
		return Finding{}
	}
	at := func(b Bottleneck) int { return w.sum(func(s *Second) int { return count(s.Bottleneck == b) }) }
	core, signIn, nodes := at(BottleneckCore), at(BottleneckSignIn), at(BottleneckNodes)
	f := Finding{Level: Degraded, Count: refused, Seconds: shortWindow}
	switch {
	case j.facts.CoreSilent > 0: // even a short pause is the cause if customers feel it
		f = Finding{Level: Degraded, Cause: CoreSilent}
	case signIn > core && signIn >= nodes:
		f.Cause = SignInStorm
	case nodes > core:
		f.Cause = NodesOverloaded
	case core > 0 || lined && !j.has(SignInStorm):
		f.Cause, f.Count, f.Total = AtCapacity, w[len(w)-1].Line, refused
	}
	return f
}

// refusals finds refusals that no other finding explains.
func (j *judge) refusals() Finding {
	w := j.short()
	refused := w.sum(func(s *Second) int { return s.Refused - s.RefusedQuota - s.RefusedClosed - s.RefusedSignIn })
	explained := slices.ContainsFunc(j.found, func(f Finding) bool { return f.Cause != PartnerFlood && f.Cause != NodeDown })
	if explained || j.facts.CoreSilent > 0 || !noticeable(refused, w) {
		return Finding{}
	}
	return Finding{Level: failingIf(w.sum(decided) == 0), Cause: Refusals, Count: refused, Total: refused + w.flow().Ended(), Seconds: shortWindow}
}
