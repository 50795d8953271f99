package verdict

import (
	"testing"
	"time"
)

func TestOwnDelayIsNotBlamedOnTheCore(t *testing.T) {
	f := func(want Cause, commitMillis int, incident scene) {
		t.Helper()
		commits := func(_ *bank, s *Second, _ *Facts) { s.OwnMillis = commitMillis }
		b := newBank(1)
		b.stays(t, None, 60, healthy(20))
		b.reaches(t, want, 15, healthy(20), commits, incident)
		b.stays(t, want, 30, healthy(20), commits, incident)
		b.reaches(t, None, 45, healthy(20))
	}
	notSent := func(_ *bank, s *Second, _ *Facts) {
		s.Failed += 10
		s.NotSent = 10
	}
	take3s := func(_ *bank, s *Second, _ *Facts) {
		s.Slow = s.Timed
		s.LatencyMillis = 3000
	}
	silent := fact(func(f *Facts) { f.CoreSilent = 10 * time.Second })
	pauses := func(_ *bank, s *Second, f *Facts) {
		s.Refused += 10
		f.CoreSilent = 500 * time.Millisecond
	}

	f(OwnDelay, 1400, notSent)
	f(OwnDelay, 1400, take3s)
	f(OwnDelay, 3000, silent)
	f(OwnDelay, 600, pauses)
	f(OwnDelay, 600, lined(BottleneckCore))

	f(None, 600, checked)
	f(CoreErrors, 5, notSent) // its connections break
	f(CoreErrors, 1400, answers91)
	f(CoreSlow, 300, take3s)
	f(CoreSilent, 300, silent)
	f(CoreSilent, 5, pauses)
	f(AtCapacity, 5, lined(BottleneckCore))
}

// Nodes can report their refusals only when the journal works again.
func TestOwnDelayExplainsTheRefusalsThatFollowIt(t *testing.T) {
	b := newBank(1)
	b.stays(t, None, 60, healthy(20))
	b.step(func(_ *bank, s *Second, _ *Facts) { s.OwnMillis = 3000 })
	b.stays(t, None, 5, healthy(20))
	refusals := func(_ *bank, s *Second, _ *Facts) { s.Refused += 30 }
	b.stays(t, OwnDelay, 3, healthy(20), refusals)
	b.reaches(t, Unexplained, 30, healthy(20), refusals)
}

// A payment that a stall has stranded ends long after commits are quick again.
func TestOwnDelayExplainsOnlyThePaymentsThatItHeldUp(t *testing.T) {
	f := func(want Cause, secondsLater int) {
		t.Helper()
		took8s := func(_ *bank, s *Second, _ *Facts) {
			s.Slow = s.Timed
			s.LatencyMillis = 8000
		}
		b := newBank(1)
		b.stays(t, None, 60, healthy(20))
		b.step(func(_ *bank, s *Second, _ *Facts) { s.OwnMillis = 1200 })
		b.stays(t, None, secondsLater, healthy(20))
		b.reaches(t, want, 10, healthy(20), took8s)
		b.reaches(t, CoreSlow, 30, healthy(20), took8s)
	}
	f(OwnDelay, 6)
	f(CoreSlow, 20)
}
