package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

func (b *bank) resent(want Verdict, id PaymentID, number int64) {
	b.t.Helper()
	b.now += CodeEvery
	b.must(want, &command.SendCode{Customer: 1, SessionEpoch: 1, Subject: id[:], Number: number, Again: true})
}

func (b *bank) wantHourly(want uint64) {
	b.t.Helper()
	if got := b.m.factorsOf(1).hourly; got != want {
		b.t.Fatalf("%d messages count against the hourly limit, want %d", got, want)
	}
}

func TestResend_NeitherExtendsNorRevivesACode(t *testing.T) {
	b := newBank(t, DefaultLimits())
	late, used := b.create(1), b.create(2)
	b.sent(Done, late, 11)
	end := b.now + CodeFor
	b.resent(TooMany, late, 99)
	b.resent(Done, late, 11)
	b.sent(Done, used, 12)
	b.must(Done, b.byMessage(used, 12))
	b.resent(TooMany, used, 12)
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	b.now = end
	b.must(FactorUsed, b.byMessage(late, 11))
	b.resent(TooMany, late, 11)
}

func TestHourlyLimit_GivesBackOnlyTheMessagesOfARightCode(t *testing.T) {
	b := newBank(t, DefaultLimits())
	paid, other := b.create(1), b.create(2)
	b.sent(Done, paid, 10)
	b.now += CodeEvery
	b.sent(Done, paid, 11)
	b.resent(Done, paid, 11)
	b.sent(Done, other, 12)
	b.must(Done, b.consent(other, 1)) // with the authenticator
	passed := &command.FactorPassed{Customer: 1, SessionEpoch: 1, Subject: paid[:], Factor: command.Factor_FACTOR_TOTP}
	b.must(Done, passed)
	b.wantHourly(4)
	passed.Factor = command.Factor_FACTOR_MESSAGE
	b.must(Done, passed) // the bank was busy
	b.wantHourly(2)
	b.must(Done, b.byMessage(paid, 11))
	b.wantHourly(2)
}

func TestHourlyLimit_GivesBackNothingOfTheHourBefore(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.sent(Done, PaymentID{1}, 1)
	b.now += hour - CodeEvery
	b.must(Done, &command.SignIn{Customer: 1})
	send := func(name string, again bool) {
		b.must(Done, &command.SendCode{Customer: 1, SessionEpoch: 2, Subject: named("subject", name), Number: 2, Again: again})
	}
	send("once", false)
	send("twice", false)
	b.now += CodeEvery
	send("twice", true)
	send("unused", false)
	for _, name := range []string{"once", "twice"} {
		b.must(Done, &command.FactorPassed{Customer: 1, SessionEpoch: 2, Subject: named("subject", name), Factor: command.Factor_FACTOR_MESSAGE})
	}
	b.wantHourly(1)
}

func TestEverythingIsBounded_RightCodesThatConfirmedNothing(t *testing.T) {
	b := newBank(t, DefaultLimits())
	for n := range byte(3 * otherCodesMax) {
		id := PaymentID{1, n}
		b.sent(Done, id, 1)
		b.must(Done, &command.FactorPassed{Customer: 1, SessionEpoch: 1, Subject: id[:], Factor: command.Factor_FACTOR_MESSAGE})
	}
	if kept := len(b.m.otherCodes(1)); kept != otherCodesMax {
		t.Errorf("%d codes are kept", kept)
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithCodesSentAgain(t *testing.T) {
	const fixture = "testdata/journal-v26-resend"
	if *record {
		recordOn(t, fixtureQueue, fixture, func(b *bank, apply func(body any)) {
			apply(customer(191, "gus.ma"))
			apply(&command.UnlockPassword{Customer: 191})
			b.now += FactorAgeMin
			apply(&command.SignIn{Customer: 191})
			access, _ := b.m.Access(191)
			epoch := uint64(access.Epoch)
			issue := supportCode()
			issue.Customer = 191
			issue.SessionEpoch = epoch
			apply(issue)
			for _, again := range []bool{false, true} {
				for _, name := range []string{"a", "b"} {
					apply(&command.SendCode{Customer: 191, SessionEpoch: epoch, Subject: named("subject", name), Number: 7, Again: again})
				}
				reset := withSupportCode(&command.ResetPassword{SendCode: 7, Again: again})
				reset.Customer = 191
				apply(reset)
				b.now += CodeEvery
			}
			apply(&command.FactorPassed{Customer: 191, SessionEpoch: epoch, Subject: named("subject", "a"), Factor: command.Factor_FACTOR_MESSAGE})
		})
	}
	m := replayed(t, fixture)
	c, _ := m.CustomerByID(191)
	if hourly := m.factorsOf(191).hourly; len(c.Codes.Sent) != 3 || hourly != 2 {
		t.Fatalf("the recorded codes are %+v, and %d messages count", c.Codes, hourly)
	}
	for _, s := range c.Codes.Sent {
		if s.Messages != 2 || s.Last < s.First+CodeEvery {
			t.Errorf("a recorded code is %+v", s)
		}
	}
}
