package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

func TestCampaign_IsGrantedWhatTheSeatsCarry(t *testing.T) {
	f := func(seats, grant uint32) {
		t.Helper()
		b := saleBank(t, 64)
		b.must(Done, &command.RecordSeats{LatencyMs: 800, Max: seats})
		b.answers(b.notice(1, day, ShareWhole, 900), CampaignPartial, grant)
	}
	f(400, 400-150)
	f(LimitMax, 800-150)
}

func TestRecordSeats_Refusals(t *testing.T) {
	b := newBank(t, DefaultLimits())
	for _, bad := range []*command.RecordSeats{{Max: 1}, {LatencyMs: 1}, {LatencyMs: 1, Max: LimitMax + 1}, {LatencyMs: uint32(hour) + 1, Max: 1}} {
		b.must(BadCommand, bad)
	}
	if r := b.apply(b.term+1, wrap(named("command", "deposed"), &command.RecordSeats{LatencyMs: 1, Max: 1})); r.Verdict != StaleTerm {
		t.Errorf("a deposed leader's record got the verdict %v", r.Verdict)
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithSeats(t *testing.T) {
	const fixture = "testdata/journal-v21-seats"
	if *record {
		recordOn(t, fixtureQueue, fixture, func(_ *bank, apply func(body any)) { apply(&command.RecordSeats{LatencyMs: 800, Max: 64}) })
	}
	if got := replayed(t, fixture).Seats(); got != (Seats{Latency: 800, Max: 64}) {
		t.Errorf("the recorded seats are %+v", got)
	}
}
