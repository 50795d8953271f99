package journal

import (
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

func policy(fence uint64) *command.PutPolicy {
	return &command.PutPolicy{
		Fence: fence, Shares: []uint32{0, 0, 200, 50, 0}, Closed: 1 << 4, Seats: 48, Weights: []*command.Weight{{Partner: 3, Hundredths: 50}, {Partner: 7, Hundredths: 300}},
		Reason: "the 11th", Operator: "ann", Detail: "inquiry is closed",
	}
}

func TestPolicy_ChangeNeedsTheCurrentVersion(t *testing.T) {
	b := newBank(t, DefaultLimits())
	before := b.m.Policy()
	b.must(NotAllowed, policy(1))
	b.must(Done, policy(0))
	b.must(NotAllowed, policy(0))
	p := b.m.Policy()
	if before.Version != 0 || p.Version != 1 || p.Shares[2] != 200 || !p.Closed[4] || p.Closed[3] || p.Seats != 48 || !slices.Equal(p.Weights, []Weight{{3, 50}, {7, 300}}) {
		t.Errorf("%+v, then %+v", before, p)
	}
	acts := b.m.Acts(10)
	if len(acts) != 1 || acts[0].Verb != VerbPolicy || acts[0].Operator != "ann" || acts[0].Detail != "inquiry is closed" {
		t.Errorf("%+v", acts)
	}
	again, _ := restored(t, b.m, b.store, DefaultLimits())
	if p := again.Policy(); p.Version != 1 || p.Reason != "the 11th" || len(p.Weights) != 2 || again.Digest() != b.m.Digest() {
		t.Errorf("from a snapshot: %+v", p)
	}
	next := policy(1)
	next.Weights, next.Closed, next.Seats = nil, 0, 0
	b.must(Done, next)
	if p := b.m.Policy(); p.Version != 2 || len(p.Weights) > 0 || p.Closed != [PolicyClasses]bool{} {
		t.Errorf("%+v", p)
	}
}

func TestEverythingIsBounded_Policy(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(change func(*command.PutPolicy)) {
		t.Helper()
		p := policy(0)
		change(p)
		b.must(BadCommand, p)
	}
	f(func(p *command.PutPolicy) { p.Shares = p.Shares[:4] })
	f(func(p *command.PutPolicy) { p.Shares[0] = ShareWhole + 1 })
	f(func(p *command.PutPolicy) { p.Shares[0] = SharesMax - 249 })
	f(func(p *command.PutPolicy) { p.Closed = 1 << PolicyClasses })
	f(func(p *command.PutPolicy) { p.Seats = LimitMax + 1 })
	f(func(p *command.PutPolicy) { p.Weights[1].Partner = 3 })
	f(func(p *command.PutPolicy) { p.Weights[0].Partner = 0 })
	f(func(p *command.PutPolicy) { p.Weights[0].Hundredths = 0 })
	f(func(p *command.PutPolicy) { p.Weights[0].Hundredths = WeightMax + 1 })
	f(func(p *command.PutPolicy) { p.Weights = make([]*command.Weight, WeightsMax+1) })
	f(func(p *command.PutPolicy) { p.Weights[0] = nil })
	f(func(p *command.PutPolicy) { p.Reason = "" })
	f(func(p *command.PutPolicy) { p.Operator = "a\nb" })
	f(func(p *command.PutPolicy) { p.Detail = "" })
	if len(b.m.Acts(10)) > 0 || b.m.Policy().Version != 0 {
		t.Errorf("%+v, %+v", b.m.Acts(10), b.m.Policy())
	}
}

func TestPolicy_RedirectShareStaysUntilItIsSetAgain(t *testing.T) {
	b := newBankOfVersion(t, DefaultLimits(), VersionMandates)
	f := func(share uint32, verdict Verdict, want uint16, needs uint32) {
		t.Helper()
		put := policy(b.m.Policy().Version)
		put.RedirectShare = share
		b.must(verdict, put)
		again, _ := restored(t, b.m, b.store, DefaultLimits())
		if got := again.Policy().RedirectShare; got != want || b.m.newest != needs || again.Digest() != b.m.Digest() {
			t.Errorf("after a share of %d a snapshot has %d and needs version %d, want %d and %d", share, got, b.m.newest, want, needs)
		}
	}
	f(0, Done, 0, 0)
	f(RedirectShareMin-1, BadCommand, 0, 0)
	f(RedirectShareMax+1, BadCommand, 0, 0)
	f(1<<16+300, BadCommand, 0, 0)
	f(300, Done, 300, VersionMandates)
	f(0, Done, 300, VersionMandates)
	f(RedirectShareMin, Done, RedirectShareMin, VersionMandates)
	f(RedirectShareMax, Done, RedirectShareMax, VersionMandates)
}

func TestPolicy_RedirectShareIsIgnoredInAnOldBatch(t *testing.T) {
	put := policy(0)
	c := wrap(named("command", "1"), put)
	put.RedirectShare = 300
	b := newBank(t, DefaultLimits())
	results, _, err := b.m.Apply(b.term, &Batch{Version: VersionCores, Term: b.term, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
	if err != nil || results[0].Verdict != Done || b.m.Policy().RedirectShare != 0 {
		t.Errorf("an earlier batch must ignore the share, as earlier nodes do: %v, %v, %+v", results, err, b.m.Policy())
	}
}

func raising(fence uint64) *command.PutPolicy {
	c := policy(fence)
	c.RaisesSeats = true
	return c
}

func TestPolicy_MoreSeatsWaitOnlyWhileApprovalIsOn(t *testing.T) {
	f := func(b *bank, c *command.PutPolicy, waiting int) {
		t.Helper()
		b.must(Done, c)
		if got := len(b.m.Requests(b.now)); got != waiting || int(b.m.Policy().Version) != 1-waiting {
			t.Errorf("%d requests, and the policy is %+v", got, b.m.Policy())
		}
	}
	f(newBank(t, DefaultLimits()), raising(0), 0)
	f(newGuardedBank(t), policy(0), 0)
	f(newGuardedBank(t), raising(0), 1)
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithRequestsForSeats(t *testing.T) {
	const fixture = "testdata/journal-v25-seats"
	if *record {
		recordOn(t, fixtureQueue, fixture, func(b *bank, apply func(body any)) {
			apply(ruling(true, "ann"))
			apply(raising(b.m.Policy().Version))
			apply(policy(b.m.Policy().Version))
			apply(raising(b.m.Policy().Version))
			apply(approving(b.m.Requests(b.now)[0].Number, "bob"))
			apply(raising(b.m.Policy().Version))
		})
	}
	m := replayed(t, fixture)
	if waiting := m.Requests(m.now); len(waiting) != 1 || waiting[0].Verb != VerbPolicy {
		t.Errorf("the recorded requests are %+v", waiting)
	}
}
