package verdict

import (
	"strings"
	"testing"
)

func accepting(_ *bank, _ *Second, f *Facts) { f.Accepts = true }

func probing(_ *bank, _ *Second, f *Facts) { f.BacklogProbing = true }

func TestAnOutageSaysThatPaymentsAreAccepted_OnlyIfTheyWaitInTheBacklog(t *testing.T) {
	f := func(want bool, scenes ...scene) {
		t.Helper()
		b := newBank(1)
		for range 20 {
			b.step(scenes...)
		}
		text := b.verdict.Text(English)
		if b.verdict.Level != Failing || strings.Contains(text.Headline, "are accepted") != want || text.NoHelp == "" {
			t.Errorf("%+v: %+v", b.verdict.Finding, text)
		}
	}
	unreachable := fact(func(f *Facts) { f.CoreUnreachable = true })
	f(true, unreachable, accepting)
	f(true, healthy(50), answers91, accepting, probing)
	f(false, unreachable)
	f(false, healthy(50), answers91, accepting)
	f(false, fact(func(f *Facts) { f.Full = true }), accepting)
}

func TestAnOutageAsksForWorkers_OnlyIfPasswordsKeepCustomersWithBookByInLine(t *testing.T) {
	f := func(want bool, scenes ...scene) {
		t.Helper()
		b := newBank(1)
		b.stays(t, CoreUnreachable, 20, append(scenes, fact(func(f *Facts) { f.CoreUnreachable = true }))...)
		texts := b.verdict.Texts(English)
		asks := strings.Contains(texts[len(texts)-1].Remedy, "Add workers")
		if denies := strings.Contains(texts[0].NoHelp, "More nodes"); asks != want || denies == want {
			t.Errorf("%+v", texts)
		}
	}
	f(true, lined(BottleneckSignIn), accepting)
	f(false, lined(BottleneckCore), accepting)
	f(false, lined(BottleneckSignIn))
}

func TestFailuresAreNotPastWhileTheBacklogWaitsForItsNextTry(t *testing.T) {
	b := newBank(1)
	b.reaches(t, CoreErrors, 10, healthy(50), answers91)
	b.stays(t, CoreErrors, 60, func(_ *bank, s *Second, _ *Facts) { s.Offered, s.Visits = 50, 250 }, probing)
	b.reaches(t, None, 1, func(_ *bank, s *Second, _ *Facts) { s.Visits = 250 })
}
