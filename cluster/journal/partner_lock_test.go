package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

func lockOf(partner uint32, on bool) *command.LockPartner {
	return &command.LockPartner{Partner: partner, On: on, Reason: "fraud", Operator: "ann"}
}

func withoutCertificate() *command.PutPartner {
	put := partnerWithMandates(1)
	put.Fingerprints = nil
	return put
}

func TestPartnerLock_NothingNewIsCreatedOrGranted(t *testing.T) {
	f := func(lock, nightly, unlock any) {
		t.Helper()
		b, mandate := withMandate(t)
		paid, debit, creation := b.settled(b.debit(mandate, 10, ReasonNone)), b.debiting(mandate, 10), b.creation(9000)
		atCore, request, notice := b.express(debit, ReasonNone), b.mandateRequest(), b.notice(1, day, 0, 1)
		b.must(Done, creation)
		b.must(Done, notice)
		consent := b.mandateConsent(b.request(request), b.session())
		confirmation := b.consent(PaymentID(creation.PaymentId), int64(b.now/(30*second)))
		confirmation.SessionEpoch = consent.SessionEpoch
		news := []any{b.debiting(mandate, 10), b.refunding(paid, 10), b.creation(9001), b.mandateRequest(), b.notice(1, day, 0, 1), confirmation, consent}

		b.must(Done, lock)
		for range 2 {
			for _, body := range news {
				b.must(PartnerLocked, body)
			}
			b.must(Done, nightly)
			b.restart()
		}
		for _, repeat := range []any{debit, creation, request, notice} {
			b.must(Exists, repeat)
		}
		b.state(b.settled(atCore), StateSettled)
		b.must(Done, b.notice(2, day, 0, 1))

		b.must(Done, unlock)
		for _, body := range news {
			b.must(Done, body)
		}
	}
	f(lockOf(1, true), partnerWithMandates(1), lockOf(1, false))
	f(withoutCertificate(), withoutCertificate(), partnerWithMandates(1))
}

func TestPartnerLock_OnlyItsOwnCommandEndsItAndEachEndIsAudited(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(body any, want Verdict, verb string) {
		t.Helper()
		before := len(b.m.Acts(99))
		b.must(Done, body)
		if acts := b.m.Acts(99)[before:]; len(acts) != int(bit(verb != "")) || verb != "" && acts[0].Verb != verb {
			t.Errorf("the audit has %+v, want %q", acts, verb)
		}
		if b.must(want, b.creation(b.count)); b.m.LockedOut(1) != (want == PartnerLocked) {
			t.Errorf("LockedOut is %t", b.m.LockedOut(1))
		}
	}
	b.must(NotFound, lockOf(2, true))
	b.must(BadCommand, &command.LockPartner{Partner: 1, On: true, Operator: "ann"})
	f(lockOf(1, false), Done, "")
	f(lockOf(1, true), PartnerLocked, VerbLockPartner)
	f(withoutCertificate(), PartnerLocked, "")
	f(partner(1), PartnerLocked, "")
	if p, _ := b.m.Partner(1); len(p.Fingerprints) > 0 {
		t.Error("an import has given a locked partner its certificate back")
	}
	f(lockOf(1, false), PartnerLocked, VerbUnlockPartner)
	f(partner(1), Done, VerbLockOutEnded)
}

func TestPartnerLock_CancelsItsCampaignsAndNoOthers(t *testing.T) {
	b := saleBank(t, 64)
	running := b.alone(b.notice(1, 0, 0, 490), CampaignAccepted, 490)
	other := b.alone(b.notice(2, day, 0, 100), CampaignAccepted, 100)
	later := b.alone(b.notice(1, day, 0, 100), CampaignAccepted, 100)
	b.pass(minute)
	b.must(Done, lockOf(1, true))
	b.must(Done, lockOf(1, false))
	b.grants(running, CampaignCancelled, 490)
	b.grants(later, CampaignCancelled, 100)
	b.grants(other, CampaignAccepted, 100)
	b.inForce("", 0, LevelNormal)
}

// Logs of earlier versions have debits that were granted after such an import.
func TestPartnerLock_AnOlderBatchTakesCertificatesAwayAsItDid(t *testing.T) {
	b, mandate := withMandate(t)
	old := &Batch{Version: VersionQueue, Term: 1, Commands: []*Command{wrap(named("command", "old"), withoutCertificate())}}
	if results, _, err := b.m.Apply(1, old, nil, nil); err != nil || results[0].Verdict != Done {
		t.Fatal(results, err)
	}
	b.debit(mandate, 10, ReasonNone)
}

func TestOutMeansOut_NoUnlockBringsAQueuedPaymentBack(t *testing.T) {
	f := func(lock, unlock any) {
		t.Helper()
		b := newBankWithPasskey(t)
		b.must(Done, partner(2))
		b.must(Done, &command.StartStatistics{})
		b.now += minute
		b.must(Done, b.minuteAt(0))
		gets := func(c *command.Authorise, want Verdict) {
			t.Helper()
			if early, got := b.m.ClickVerdict(c), b.do(c).Verdict; got != want || early != want {
				t.Errorf("%T: the verdict is %v, and %v during the wait; want %v", lock, got, early, want)
			}
		}
		first, later := b.create(1), b.create(2)
		foreign := b.must(Done, b.creationBy(2)).Payment.ID
		before := b.queue(b.byPasskey(first, "k", 0))
		ofAnother := b.queue(b.byPasskey(foreign, "k", 0))
		b.must(Done, lock)
		during := b.queue(b.byPasskey(later, "k", 0))
		gets(before, PartnerLocked)
		b.must(Done, unlock)
		b.restart()
		gets(before, PartnerLocked)
		gets(during, PartnerLocked)
		gets(ofAnother, Done)
		gets(b.queue(b.byPasskey(first, "k", 0)), Done)
		b.pass(ClickAgeMax)
		gets(during, PartnerLocked)
	}
	f(lockOf(1, true), lockOf(1, false))
	f(withoutCertificate(), partner(1))
}

func TestPartnerLock_AnOlderBatchUnlocksAsItDid(t *testing.T) {
	b := newBankWithPasskey(t)
	c := b.queue(b.byPasskey(b.create(1), "k", 0))
	b.inBatchOf(VersionLanes, lockOf(1, true))
	b.inBatchOf(VersionLanes, lockOf(1, false))
	if b.must(Done, c); b.m.Needs() >= VersionRevisions {
		t.Errorf("the state needs version %d", b.m.Needs())
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithAnUnlockAndAChangeOfTheClocks(t *testing.T) {
	const fixture = "testdata/journal-v28-unlock-and-day"
	if *record {
		recordOn(t, "testdata/journal-v27-lanes", fixture, func(b *bank, apply func(body any)) {
			pay := func(step int64) {
				create := b.creationBy(71)
				apply(create)
				c := b.clickedNow(b.consent(PaymentID(create.PaymentId), step))
				c.Customer = 281
				c.DebtorAccount = account(281)
				apply(c)
			}
			apply(&command.StartStatistics{UtcOffset: int32(summer), Statements: true})
			apply(customer(281, "ida.berg"))
			b.now = (DayOf(b.now, summer) + 2).Start(winter) - 10*minute
			apply(&command.SignIn{Customer: 281})
			apply(&command.SetDailyLimit{Customer: 281, SessionEpoch: 1, Currency: "CNY", Minor: 300_00, UtcOffsetS: int32(summer)})
			apply(b.minuteAt(winter))
			apply(lockOf(71, true))
			apply(lockOf(71, false))
			pay(1)
			b.now += 20 * minute
			pay(2)
		})
	}
	m := replayed(t, fixture)
	if c, _ := m.CustomerByID(281); len(c.DailyLimits) != 1 || c.DailyLimits[0].Offset != winter {
		t.Errorf("the recorded limits are %+v", c.DailyLimits)
	}
	if !m.stopsClick(71, m.Now()-hour) {
		t.Error("a click from before the recorded unlock counts")
	}
}

const fixtureLocks = "testdata/journal-v19-locks"

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithLockedPartners(t *testing.T) {
	if *record {
		recordOn(t, fixtureQueue, fixtureLocks, func(b *bank, apply func(body any)) {
			b.count = 1900
			put := partner(91)
			put.RequireActivation = true
			apply(put)
			apply(partner(92))
			apply(b.notice(91, day, 0, 10))
			apply(b.lasting(b.notice(92, day, 0, 10), 2*day))
			apply(lockOf(91, true))
			apply(put)
			apply(lockOf(92, true))
			apply(lockOf(92, false))
			apply(b.lasting(b.notice(92, day, 0, 10), 2*day))
			apply(&command.PutPartner{Id: 92, Name: "Shop"})
		})
	}
	m := replayed(t, fixtureLocks)
	open := m.Schedule().Campaigns
	if p, _ := m.Partner(91); p.Lock.Reason != "fraud" || !p.RequireActivation || !m.partnerIndex[92].locked() || open[len(open)-1].Status != CampaignProposed {
		t.Errorf("the recorded partner is %+v, and the campaigns are %+v", p, open)
	}
}
