package journal

import (
	"os"
	"testing"

	"netbank/cluster/journal/command"
)

// attemptAt is the attempt with which a confirmation begins.
func attemptAt(c *command.Authorise) *command.Attempt {
	return &command.Attempt{Customer: c.Customer, Factor: c.Factor, Subject: c.PaymentId, Node: c.Node, Incarnation: c.Incarnation}
}

// queue has a customer click, and lets a second of the wait pass.
func (b *bank) queue(c *command.Authorise) *command.Authorise {
	b.must(Done, attemptAt(b.clickedNow(c)))
	b.now += second
	return c
}

func (b *bank) signInAgain() uint64 {
	return uint64(b.must(Done, &command.SignIn{Customer: 1}).Access.Epoch)
}

func TestOutMeansOut_NoSignInBringsAQueuedPaymentBack(t *testing.T) {
	f := func(want Verdict, meanwhile func(b *bank, newest uint64)) {
		t.Helper()
		for _, signIns := range [][2]int{{0, 0}, {0, 1}, {1, 0}, {2, 2}} { // before and after
			b := newBankWithPasskey(t)
			c, newest := b.queue(b.byPasskey(b.create(1), "k", 0)), uint64(1)
			for range signIns[0] {
				newest = b.signInAgain()
			}
			meanwhile(b, newest)
			b.must(Done, blocking(1, false))
			for range signIns[1] {
				b.signInAgain()
			}
			b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
			if early, got := b.m.ClickVerdict(c), b.do(c).Verdict; got != want || early != want {
				t.Errorf("sign-ins %v: the verdict is %v, and %v during the wait; want %v", signIns, got, early, want)
			}
		}
	}
	does := func(body any) func(*bank, uint64) { return func(b *bank, _ uint64) { b.must(Done, body) } }
	f(Done, func(*bank, uint64) {})
	f(Done, func(b *bank, _ uint64) { b.must(Done, passkeySignIn("k", 0, b.now)) })
	f(NoSession, does(&command.EndSession{Customer: 1, SessionEpoch: 1}))
	f(NoSession, func(b *bank, s uint64) { b.must(Done, &command.EndSession{Customer: 1, SessionEpoch: s}) })
	f(NoSession, func(b *bank, s uint64) { b.must(Done, &command.Freeze{Customer: 1, SessionEpoch: s}) })
	f(NoSession, func(b *bank, s uint64) { b.must(Done, replacePassword(1, s, "sealed", "new", 2)) })
	f(NoSession, does(blocking(1, true)))
	f(NoSession, does(recovery()))
	f(NoSession, does(imported("sealed", "another seed", "")))
	f(NoSession, does(&command.ResetFactors{Customer: 1, Reason: "lost", Operator: "li"}))
	f(NoSession, func(b *bank, _ uint64) {
		b.m.issueResetCode(1, digestOf("123456", "789012"))
		b.must(Done, resetByCode("789012", "chosen"))
	})
	f(NoSession, func(b *bank, _ uint64) {
		for range LockAfter {
			b.do(&command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_TOTP})
		}
	})
	f(FactorRefused, func(b *bank, s uint64) {
		drop := removal("k", 2)
		drop.SessionEpoch = s
		b.must(Done, drop)
	})
}

func TestBoundConsent_ReplacedSessionConfirmsOnlyWhatWasClickedBefore(t *testing.T) {
	f := func(want Verdict, change func(*bank, *command.Authorise)) {
		t.Helper()
		b := newBank(t, DefaultLimits())
		c := b.queue(b.consent(b.create(1), 1))
		c.SessionExpiresMs = int64(b.now + hour)
		b.signInAgain()
		change(b, c)
		b.must(want, c)
	}
	f(Done, func(b *bank, _ *command.Authorise) { b.now += ClickAgeMax })
	f(NoSession, func(b *bank, _ *command.Authorise) { b.now += ClickAgeMax + 1 })
	f(NoSession, func(b *bank, c *command.Authorise) { b.now++; b.clickedNow(c) })
	f(NoSession, func(_ *bank, c *command.Authorise) { c.ClickedMs = 0 })
	f(NoSession, func(_ *bank, c *command.Authorise) { c.SessionExpiresMs = c.ClickedMs })
	f(NoSession, func(_ *bank, c *command.Authorise) { c.SessionEpoch = 0 })
	f(ConsentDiffers, func(_ *bank, c *command.Authorise) { c.AmountMinor++ })
	f(TooMany, func(_ *bank, c *command.Authorise) { c.TotpMaxMinor = 1 })
}

func TestBoundConsent_SkippedCodeIsOnlyForAConfirmationThatHasWaited(t *testing.T) {
	b := newBank(t, DefaultLimits())
	c := b.queue(b.consent(b.create(1), 7))
	b.must(Done, enrolment("k", 0, 8))
	b.must(FactorUsed, enrolment("l", 0, 7))
	b.must(FactorUsed, b.consent(b.create(2), 7))
	b.must(Done, c)
}

func TestBoundConsent_PasskeyCounterCountsAsOfTheClickAndNeverGoesBack(t *testing.T) {
	b := newBankWithPasskey(t)
	c, copied := b.queue(b.byPasskey(b.create(1), "k", 5)), b.queue(b.byPasskey(b.create(2), "k", 6))
	b.must(Done, b.byPasskey(b.create(3), "k", 6))
	b.must(FactorRefused, copied)
	b.must(Done, c)
	if got := b.passkeys()[0].SignCount; got != 6 {
		t.Errorf("the counter is %d, want 6", got)
	}
	b.now += second
	b.must(FactorRefused, b.queue(b.byPasskey(b.create(4), "k", 4)))
}

func TestRule9_GrantOfAReplacedSessionForgivesNoGuesses(t *testing.T) {
	b := newBank(t, DefaultLimits())
	c := b.queue(b.consent(b.create(1), 1))
	b.signInAgain()
	before := b.must(Done, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_TOTP}).Access.Lanes
	if after := b.must(Done, c).Access.Lanes; after != before {
		t.Errorf("the attempts went from %v to %v", before, after)
	}
}

func TestUpgrade_NothingFromBeforeItCountsAsOnlyReplacedOrSkipped(t *testing.T) {
	f := func(want Verdict, meanwhile any) {
		t.Helper()
		b := newBankOfVersion(t, DefaultLimits(), VersionArchive)
		c := b.clickedNow(b.consent(b.create(1), 7))
		b.inBatchOf(VersionArchive, attemptAt(c))
		b.inBatchOf(VersionArchive, meanwhile)
		b.version = VersionNewest
		b.must(want, c)
		b.must(Done, attemptAt(c))
		b.signInAgain()
		b.must(want, c)
	}
	f(NoSession, &command.SignIn{Customer: 1})
	f(FactorUsed, enrolment("k", 0, 8))
}

const (
	fixtureClick  = "testdata/journal-v21-click"
	snapshotClick = "testdata/snapshot-v17.bin"
)

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalAndSnapshotOfVersion21(t *testing.T) {
	if *record {
		recordOn(t, fixtureQueue, fixtureClick, func(b *bank, apply func(body any)) {
			apply(customer(211, "gil.wu"))
			var waiting []*command.Authorise
			for i := range 3 {
				apply(&command.SignIn{Customer: 211})
				create := b.creation(2100 + i)
				apply(create)
				c := b.clickedNow(b.consent(PaymentID(create.PaymentId), int64(70+i)))
				c.Customer, c.DebtorAccount, c.SessionEpoch = 211, account(211), uint64(1+i)
				apply(attemptAt(c))
				waiting = append(waiting, c)
				b.now += second
			}
			apply(&command.EndSession{Customer: 211, SessionEpoch: 1})
			apply(waiting[2])
			apply(waiting[1])
		})
		if err := os.WriteFile(snapshotClick, snapshotOf(t, replayed(t, fixtureClick)).Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if paid := replayedAndRestored(t, fixtureClick, snapshotClick).PaymentsOf(nil, 211, PaymentID{}, 3); len(paid) != 2 {
		t.Errorf("the recorded payments from the queue are %+v", paid)
	}
}
