package journal

import (
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

const fixtureHostReference = "testdata/journal-v20-host-reference"

func numbered(id PaymentID, outcome command.Outcome, source command.Source, number string) *command.Settle {
	return &command.Settle{PaymentId: id[:], Outcome: outcome, Source: source, ResponseCode: "00", HostReference: number}
}

func withHostReference(t *testing.T, m *Machine, number string, before Millis, want ...PaymentID) {
	t.Helper()
	q, err := ByRRN(number)
	if got := m.SearchHostReference(nil, q, before, 10); err != nil || !slices.Equal(got, want) {
		t.Errorf("%s finds %v (%v), want %v", number, got, err, want)
	}
}

func TestAHostsReferenceIsKeptFoundAndPrunedWithItsPayment(t *testing.T) {
	const executor, inquiry, number = command.Source_SOURCE_EXECUTOR, command.Source_SOURCE_INQUIRY, "63150000000A"
	b := newBank(t, DefaultLimits())
	plain, first := b.inDoubt(1), b.inDoubt(2)
	b.must(Done, numbered(plain, approved, executor, "not a number"))
	if p := b.state(plain, StateSettled); p.HostReference != "" {
		t.Errorf("a malformed number is kept as %q", p.HostReference)
	}
	b.must(Done, numbered(first, inDoubt, executor, number))
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	b.must(Done, numbered(first, approved, inquiry, "631500000099"))
	b.now += second
	next := b.inDoubt(3)
	b.must(Done, numbered(next, approved, inquiry, "631500000098"))
	b.must(Done, numbered(next, approved, executor, number)) // the debit's own answer comes late
	for _, id := range []PaymentID{first, next} {
		if p := b.state(id, StateSettled); p.HostReference != number || p.Wire.RRN == number {
			t.Errorf("the references are %q and %q", p.HostReference, p.Wire.RRN)
		}
	}
	withHostReference(t, b.m, "63150000000a", 0, next, first)
	withHostReference(t, b.m, number, next.Made(), first)
	withHostReference(t, b.m, "631500000098", 0)

	b.now += PaymentsKeptDefault + day
	b.must(Done, &command.Prune{ByRetention: true})
	if p := b.state(first, StateSettled); !p.Receipt || p.HostReference != number {
		t.Errorf("the receipt is %+v", p)
	}
	b.now += ReceiptsKeptDefault
	b.must(Done, &command.Prune{ByRetention: true})
	withHostReference(t, b.m, number, 0)
}

func TestAHostsReferenceIsIgnoredUntilAllCoordinatorsKnowIt(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.inDoubt(1)
	c := wrap(named("command", "old"), numbered(id, approved, command.Source_SOURCE_EXECUTOR, "631500000001"))
	_, _, err := b.m.Apply(b.term, &Batch{Version: VersionArchive - 1, Term: b.term, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
	if p := b.state(id, StateSettled); err != nil || p.HostReference != "" {
		t.Errorf("%q, %v", p.HostReference, err)
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithAHostsReference(t *testing.T) {
	if *record {
		recordOn(t, fixtureDiffers, fixtureHostReference, func(b *bank, apply func(body any)) {
			apply(&command.SignIn{Customer: 1})
			c := b.creation(20037)
			apply(c)
			consent := b.consent(PaymentID(c.PaymentId), 1)
			a, _ := b.m.Access(1)
			consent.SessionEpoch = uint64(a.Epoch)
			apply(consent)
			apply(numbered(PaymentID(c.PaymentId), approved, command.Source_SOURCE_EXECUTOR, "631500000001"))
		})
	}
	m := replayed(t, fixtureHostReference)
	withHostReference(t, m, "631500000001", 0, paymentID(20037, m.Now()))
}
