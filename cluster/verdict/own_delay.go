package verdict

const (
	// delayedMillis is the delay of netbank's own from which on it can be the cause of anything.
	delayedMillis = 200
	// stalledMillis is that from which on grants expire before they are sent, so that the core is hardly asked.
	stalledMillis = 1000
	// delayEcho is for how many seconds after a delay the payments end that it has held up.
	delayEcho = 5
)

// attribute corrects a finding that blames the core for netbank's own delay. A seat is taken, and a payment is timed, from
// before its grant is committed. So slow commits look like a slow, full or silent core.
func (j *judge) attribute(f Finding) Finding {
	seconds := max(f.Seconds, shortWindow)
	w := j.all.tail(seconds) // a finding does not count the seconds without a leader
	longest := j.all.tail(seconds + shortWindow).longestDelay()
	var own bool
	switch f.Cause {
	case CoreSilent:
		delay := w.tail(few).longestDelay()
		betweenCommits := delay >= delayedMillis && j.facts.CoreSilent < silentAfter
		own = betweenCommits || delay >= stalledMillis
	case CoreErrors:
		own = longest >= delayedMillis && 2*w.sum(func(s *Second) int { return s.NotSent }) > w.sum(faults)
	case CoreSlow:
		own = j.mostlyOwnTime(len(w))
	case Unexplained:
		own = longest >= stalledMillis || j.lasted(delayed)
	case AtCapacity, AtCeiling, QueueLong:
		own = j.lasted(delayed)
	}
	if !own {
		return f
	}
	return Finding{Level: f.Level, Cause: OwnDelay, Millis: longest}
}

// mostlyOwnTime reports whether the payments of the last seconds spent more of their time in netbank than in the core. Each
// waits for the commit of its grant, and for another one before its outcome is proposed.
func (j *judge) mostlyOwnTime(seconds int) bool {
	var own, total int
	for i := len(j.all) - seconds; i < len(j.all); i++ {
		s := &j.all[i]
		reach := delayEcho
		if s.Slow > 0 { // back to when the slow payments began
			reach += min(s.Timed*s.LatencyMillis/s.Slow/1000, longWindow)
		}
		delay := j.all[:i+1].tail(reach).longestDelay()
		if delay >= stalledMillis { // an outcome may have been stranded at a node, until the resolver asked for it
			delay = s.LatencyMillis
		}
		own += s.Timed * min(2*delay, s.LatencyMillis)
		total += s.Timed * s.LatencyMillis
	}
	return 2*own > total
}

func delayed(s *Second) bool { return s.OwnMillis >= max(delayedMillis, s.LatencyMillis/4) }

func (w window) longestDelay() (millis int) {
	for i := range w {
		millis = max(millis, w[i].OwnMillis)
	}
	return millis
}
