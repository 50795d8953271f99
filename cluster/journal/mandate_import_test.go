package journal

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"netbank/cluster/journal/command"
)

const fixtureMoving = "testdata/journal-v20-moving"

func (b *bank) agreement(number string) *command.Agreement {
	return &command.Agreement{
		Number: number, Customer: 1, DebtorAccount: account(1), Partner: 1, CreditorAccount: "6225880000000001", CreditorName: "Shop",
		NotificationUri: "https://shop.example/told", Currency: "CNY", DebitMax: 300_00, DayLimit: 500_00, ValidTo: int32(DayOf(b.now, beijing).AddMonths(12)),
	}
}

// paged returns the commands for a file with one agreement in each page.
func paged(all ...*command.Agreement) (allow *command.AllowImport, pages []*command.ImportMandates) {
	var link ImportLink
	for _, a := range slices.Backward(all) {
		page := &command.ImportMandates{Page: []*command.Agreement{a}, Rest: link.Bytes(), UtcOffsetS: int32(beijing)}
		link, pages = PageLink(page.Page).Then(link), slices.Insert(pages, 0, page)
	}
	for _, page := range pages {
		page.File = link.Bytes()
	}
	return &command.AllowImport{File: link.Bytes(), Reason: "old system", Operator: "ann"}, pages
}

func (b *bank) imports(all ...*command.Agreement) {
	b.t.Helper()
	allow, pages := paged(all...)
	b.must(Done, allow)
	for _, page := range pages {
		b.must(Done, page)
	}
}

func TestBoundConsent_AnImportedMandateIsMarkedAndHasItsLimits(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	allow, pages := paged(b.agreement("A1"))
	b.must(Done, allow)
	_, changes, _ := b.m.Apply(1, &Batch{Version: VersionArchive, Term: 1, Commands: []*Command{wrap(named("page", "1"), pages[0])}}, nil, nil)
	if events, _ := ParseEvents(nil, b.m.Events()); len(changes) > 0 || b.m.Counts().Outbox > 0 || len(events) != 1 || events[0].Action != "imported" {
		t.Errorf("somebody is told: %+v, %+v", changes, events)
	}
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	id := ImportedID("A1")
	b.debit(id, 300_01, ReasonSingleLimit)
	b.debit(id, 300_00, ReasonNone)
	b.debit(id, 200_01, ReasonPeriodLimit)
	b.must(Done, &command.BlockCustomer{Customer: 1, On: true, Reason: "theft", Operator: "ann"})
	b.debit(id, 1, ReasonBlocked)
	b.must(Done, &command.RevokeMandate{MandateId: id[:], Partner: 1})
	if m := b.mandate(id, MandateRevoked); m.Agreement != "A1" || m.NotificationURI == "" {
		t.Errorf("the mandate is %+v", m)
	}
}

func TestBoundConsent_OnlyTheApprovedFileIsImported(t *testing.T) {
	b := newGuardedBank(t)
	b.must(Done, partnerWithMandates(1))
	allow, pages := paged(b.agreement("A1"), b.agreement("A2"), b.agreement("A3"))
	b.must(Done, allow)
	b.must(NotAllowed, pages[0])
	b.must(NotAllowed, approving(1, "ann"))
	b.must(Done, approving(1, "bob"))
	b.must(ConsentDiffers, pages[1])
	b.must(Done, pages[0])
	fields := pages[1].Page[0].ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		other := proto.CloneOf(pages[1])
		a, f := other.Page[0].ProtoReflect(), fields.Get(i)
		a.Set(f, map[protoreflect.Kind]protoreflect.Value{
			protoreflect.StringKind: protoreflect.ValueOf("7"), protoreflect.Int32Kind: protoreflect.ValueOf(int32(7)),
			protoreflect.Int64Kind: protoreflect.ValueOf(int64(7)), protoreflect.Uint32Kind: protoreflect.ValueOf(uint32(7)),
			protoreflect.Uint64Kind: protoreflect.ValueOf(uint64(7)),
		}[f.Kind()])
		b.must(ConsentDiffers, other)
	}
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	b.must(Done, pages[1])
	for _, page := range pages { // it broke off, and begins again
		b.must(Done, page)
	}
	_, longer := paged(b.agreement("A4"))
	longer[0].File = allow.File
	b.must(ConsentDiffers, longer[0])
	b.now += ImportLifetime
	b.must(NotAllowed, pages[0])
	if n := len(b.m.MandatesOf(1)); n != 3 {
		t.Errorf("%d mandates", n)
	}
}

func TestImport_RevivesNothingAfterTheMandateIsDropped(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	a, id := b.agreement("007a"), ImportedID("7A")
	b.imports(a)
	b.must(Done, &command.RevokeMandate{MandateId: id[:], Customer: 1, SessionEpoch: b.session()})
	b.now += ReceiptsKeptDefault
	b.must(Done, &command.ExpireMandates{})
	b.imports(a, b.agreement("7A"))
	if _, kept := b.m.Mandate(id); kept || b.m.Agreement(a, beijing) != AgreementEnded {
		t.Errorf("the mandate is kept (%v), or the number forgotten", kept)
	}
}

func TestImport_PassesOverWhatItMustNotTake(t *testing.T) {
	limits := DefaultLimits()
	limits.MandatesOfOne = 2
	b := newMandateBank(t, limits)
	b.imports(b.agreement("A1"))
	b.must(Done, &command.LockPartner{Partner: 2, On: true, Reason: "leak", Operator: "ann"})
	b.must(Done, &command.RemoveCustomer{Customer: 2, Reason: "closed", Operator: "ann"})
	f := func(number string, want AgreementStatus, change func(*command.Agreement)) {
		t.Helper()
		a, before := b.agreement(number), b.m.MandatesOf(1)
		change(a)
		b.imports(a)
		if got := b.m.Agreement(a, beijing); got != want || !slices.Equal(b.m.MandatesOf(1), before) || b.m.Counts().Mandates != len(before) {
			t.Errorf("%v is %d, want %d and no change", a, got, want)
		}
	}
	f("A1", AgreementInForce, func(*command.Agreement) {})
	f("A1", AgreementDiffers, func(a *command.Agreement) { a.MonthLimit = 1 })
	f("A1", AgreementDiffers, func(a *command.Agreement) { a.Customer = 2 })
	f("A1", AgreementDiffers, func(a *command.Agreement) { a.NotificationUri = "" })
	f("", AgreementMalformed, func(*command.Agreement) {})
	f("B", AgreementMalformed, func(a *command.Agreement) { a.DayLimit = 0 })
	f("B", AgreementNoPartner, func(a *command.Agreement) { a.Partner = 3 })
	f("B", AgreementPartnerLocked, func(a *command.Agreement) { a.Partner = 2 })
	f("B", AgreementAboveDebitMax, func(a *command.Agreement) { a.DebitMax = 1000_01 })
	f("B", AgreementAboveDebitMax, func(a *command.Agreement) { a.Currency = "USD" })
	f("B", AgreementUnknownURI, func(a *command.Agreement) { a.NotificationUri = "https://other.example/" })
	f("B", AgreementNoCustomer, func(a *command.Agreement) { a.Customer, a.DebtorAccount = 2, account(2) })
	f("B", AgreementNoAccount, func(a *command.Agreement) { a.DebtorAccount = account(2) })
	f("B", AgreementLastDay, func(a *command.Agreement) { a.ValidTo = date("2010-11-10") })
	f("B", AgreementLastDay, func(a *command.Agreement) { a.ValidFrom, a.ValidTo = date("2013-11-12"), date("2099-12-31") })
	b.imports(b.agreement("A2"))
	f("B", AgreementTooMany, func(*command.Agreement) {})
}

func TestBoundConsent_ALongerAgreementGetsTheLongestTermOnce(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	a := b.agreement("A1")
	a.ValidTo = date("9999-12-31")
	allow, pages := paged(a)
	b.must(Done, allow)
	b.m.Apply(1, &Batch{Version: VersionRush, Term: 1, Commands: []*Command{wrap(named("page", "1"), pages[0])}}, nil, nil)
	if _, ok := b.m.Mandate(ImportedID("A1")); ok {
		t.Fatal("a batch of an earlier version has imported it")
	}
	for range 2 {
		b.imports(a)
		if m := b.mandate(ImportedID("A1"), MandateInForce); m.ValidTo != Day(date("2013-11-11")) || b.m.Agreement(a, beijing) != AgreementInForce {
			t.Errorf("it ends on %v, and stands as %d", m.ValidTo, b.m.Agreement(a, beijing))
		}
		b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
		b.now += 40 * day
	}
	if a.ValidTo = date("2013-11-10"); b.m.Agreement(a, beijing) != AgreementDiffers {
		t.Error("an earlier end counts as the same terms")
	}
}

func TestEverythingIsBounded_AllowedImports(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	for i := range ImportsMax {
		allow, _ := paged(b.agreement(fmt.Sprint("A", i)))
		b.must(Done, allow)
	}
	allow, _ := paged(b.agreement("B"))
	b.must(Full, allow)
	b.now += ImportLifetime
	before := b.store.Len()
	if b.must(Done, allow); b.store.Len() != before-ImportsMax+1 {
		t.Errorf("the store has %d keys after %d", b.store.Len(), before)
	}
}

func TestRecordedImportAndRemovalReplay(t *testing.T) {
	if *record {
		recordOn(t, fixtureBlock, fixtureMoving, func(b *bank, apply func(body any)) {
			apply(partnerWithMandates(1))
			apply(customer(8, "leaves"))
			apply(customer(9, "stays"))
			first, second := b.agreement("A1"), b.agreement("A2")
			first.Customer, first.DebtorAccount, second.Customer, second.DebtorAccount = 8, account(8), 9, account(9)
			allow, pages := paged(first, second)
			for _, body := range []any{
				allow, pages[0], pages[1], &command.RemoveCustomer{Customer: 8, Reason: "closed", Operator: "ann"},
				&command.ReadmitCustomer{Customer: 8, Reason: "returns", Operator: "ann"},
			} {
				apply(body)
			}
		})
	}
	m := replayed(t, fixtureMoving)
	if left := m.MandatesOf(9); len(left) != 1 || left[0].Agreement != "A2" || len(m.MandatesOf(8)) != 0 {
		t.Errorf("the mandates are %+v", left)
	}
}

func TestRecordedLongAgreementReplays(t *testing.T) {
	const fixture = "testdata/journal-v22-long-agreement"
	if *record {
		recordOn(t, fixtureMoving, fixture, func(b *bank, apply func(body any)) {
			a := b.agreement("A3")
			a.Customer, a.DebtorAccount, a.ValidTo = 9, account(9), date("9999-12-31")
			allow, pages := paged(a)
			apply(allow)
			apply(pages[0])
		})
	}
	if m, _ := replayed(t, fixture).Mandate(ImportedID("A3")); m.ValidTo != DayOf(m.Created, beijing).AddMonths(MandateMonthsMax) {
		t.Errorf("the mandate is %+v", m)
	}
}
