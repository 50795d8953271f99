package journal

import (
	"crypto/sha256"
	"math"
	"os"
	"strconv"
	"testing"

	"netbank/cluster/journal/command"
)

// inBatchOf applies a command as a leader proposes it while the cluster has the given version.
func (b *bank) inBatchOf(version uint32, body any) Verdict {
	b.t.Helper()
	b.count++
	c := wrap(named("versioned", strconv.Itoa(b.count)), body)
	results, _, err := b.m.Apply(b.term, &Batch{Version: version, Term: b.term, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
	if err != nil {
		b.t.Fatal(err)
	}
	return results[0].Verdict
}

// clickedNow marks a consent as given at this moment.
func (b *bank) clickedNow(c *command.Authorise) *command.Authorise {
	c.ClickedMs = int64(b.now)
	return c
}

func TestBoundConsent_SessionCountsAsOfTheClick(t *testing.T) {
	// All times count from the sign-in.
	f := func(version uint32, idleAt, clicked, granted Millis, want Verdict) {
		t.Helper()
		b := newBank(t, DefaultLimits())
		signedIn := b.now
		b.now += granted
		c := b.consent(b.create(1), 1)
		c.SessionExpiresMs, c.ClickedMs = int64(signedIn+idleAt), int64(signedIn+clicked)
		if got := b.inBatchOf(version, c); got != want {
			t.Errorf("the verdict is %v, want %v", got, want)
		}
	}
	const idle = 5 * minute
	f(VersionQueue, idle, idle-1, idle+minute, Done)
	f(VersionQueue, idle, idle, idle+minute, NoSession)
	f(VersionQueue, hour, SessionMax-1, SessionMax+minute, Done)
	f(VersionQueue, hour, SessionMax, SessionMax+minute, NoSession)

	f(VersionQueue, idle, hour, idle-1, Done) // a click in the future counts as now
	f(VersionQueue, idle, hour, idle, NoSession)
	f(VersionQueue, idle, 0, idle+ClickAgeMax-1, Done) // and one of long ago as ClickAgeMax ago
	f(VersionQueue, idle, 0, idle+ClickAgeMax, NoSession)
	f(VersionQueue, idle, math.MinInt64, idle+ClickAgeMax, NoSession)

	f(VersionSignIn, idle, 0, idle-1, Done) // as at nodes that do not know the field
	f(VersionSignIn, idle, idle-1, idle, NoSession)
}

func TestDynamicLinking_CodeCountsAsOfTheClick(t *testing.T) {
	f := func(version uint32, typed Millis, want Verdict) {
		t.Helper()
		b := newBank(t, DefaultLimits())
		id := b.create(1)
		b.sent(Done, id, 11)
		b.now += typed
		c := b.clickedNow(b.byMessage(id, 11))
		b.now += minute
		// Neither a code for another payment nor pruning drops the code that has just expired.
		b.sent(Done, b.create(2), 12)
		b.must(Done, &command.Prune{FinishedBeforeMs: int64(b.now), IdempotencyBeforeMs: int64(b.now), OutboxBeforeMs: int64(b.now)})
		if got := b.inBatchOf(version, c); got != want {
			t.Errorf("the verdict is %v, want %v", got, want)
		}
	}
	f(VersionQueue, CodeFor-1, Done)
	f(VersionQueue, CodeFor, FactorUsed)
	f(VersionSignIn, CodeFor-1, FactorUsed)
}

func TestOutMeansOut_WhatHappensDuringTheWaitCounts(t *testing.T) {
	withPhone := func(phone string) *command.PutCustomer {
		c := customer(1, "alice")
		c.PhoneSealed = []byte(phone)
		return c
	}
	const code, message, passkey = command.Factor_FACTOR_TOTP, command.Factor_FACTOR_MESSAGE, command.Factor_FACTOR_PASSKEY
	f := func(factor command.Factor, want Verdict, meanwhile func(*bank, PaymentID)) {
		t.Helper()
		b := newBank(t, DefaultLimits())
		b.must(Done, withPhone("first"))
		b.must(Done, enrolment("k", 0, 1))
		id := b.create(1)
		b.sent(Done, id, 11)
		c := b.consent(id, 2)
		switch sum := sha256.Sum256([]byte("first")); factor {
		case message:
			c = b.byMessage(id, 11)
			c.SentTo = sum[:]
		case passkey:
			c = b.byPasskey(id, "k", 0)
		}
		b.queue(c)
		b.now += minute
		meanwhile(b, id)
		if got := b.do(c).Verdict; got != want {
			t.Errorf("the verdict is %v, want %v", got, want)
		}
	}
	does := func(body any) func(*bank, PaymentID) { return func(b *bank, _ PaymentID) { b.must(Done, body) } }
	for _, factor := range []command.Factor{code, message, passkey} {
		f(factor, Done, func(*bank, PaymentID) {})
		f(factor, NoSession, does(&command.EndSession{Customer: 1, SessionEpoch: 1}))
		f(factor, Done, does(&command.SignIn{Customer: 1}))
		f(factor, NoSession, does(blocking(1, true)))
		f(factor, NoSession, does(recovery()))
		f(factor, NoSession, does(imported("sealed", "another seed", "first")))
		f(factor, Done, does(imported("sealed", "sealed", "first")))
		f(factor, NoSession, does(&command.ResetFactors{Customer: 1, Reason: "lost", Operator: "li"}))
		f(factor, NoSession, func(b *bank, _ PaymentID) {
			for range LockAfter + 1 {
				b.do(&command.Attempt{Customer: 1, Factor: code})
			}
		})
		f(factor, NotAllowed, func(b *bank, id PaymentID) { b.must(Done, &command.CancelPayment{PaymentId: id[:], Partner: 1}) })
	}
	f(code, FactorUsed, func(b *bank, _ PaymentID) { b.must(Done, b.consent(b.create(2), 2)) })
	f(message, FactorUsed, func(b *bank, id PaymentID) { b.sent(Done, id, 12) })
	f(message, FactorUsed, does(withPhone("second")))
	f(passkey, FactorRefused, does(removal("k", 2)))
}

func TestExpiry_WinsOverAnEarlierClick(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.create(1)
	b.now = b.state(id, StateReceived).Expires - second
	c := b.clickedNow(b.consent(id, 1))
	b.now += second
	b.must(NotAllowed, c)
}

const (
	fixtureQueue  = "testdata/journal-v18-queue"
	snapshotQueue = "testdata/snapshot-v14.bin"
)

// recordQueue extends the recorded journal by everything that version 18 has added.
func recordQueue(t *testing.T) {
	recordOn(t, fixtureSignIn, fixtureQueue, func(b *bank, apply func(body any)) {
		apply(&command.RecordCoreProfile{Alone: 2000, Calls: 8, Rate: 15_000, TypingMs: 18_000})
		apply(customer(181, "fay.lin"))
		apply(&command.SignIn{Customer: 181})
		b.now += SessionMax - CodeFor
		create := b.creation(1800)
		apply(create)
		apply(&command.SendCode{Customer: 181, SessionEpoch: 1, Subject: create.PaymentId, Number: 18})
		b.now += CodeFor - second
		pay := b.clickedNow(b.byMessage(PaymentID(create.PaymentId), 18))
		pay.Customer, pay.DebtorAccount, pay.SessionExpiresMs = 181, account(181), int64(b.now+second)
		b.now += minute // the session and the code expire
		apply(pay)
	})
	if err := os.WriteFile(snapshotQueue, snapshotOf(t, replayed(t, fixtureQueue)).Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalAndSnapshotOfVersion18(t *testing.T) {
	if *record {
		recordQueue(t)
	}
	again := replayedAndRestored(t, fixtureQueue, snapshotQueue)
	if got, want := again.CoreProfile(), (CoreProfile{Alone: 2000, Calls: 8, Rate: 15_000, Typing: 18_000}); got != want {
		t.Errorf("the recorded profile is %+v, want %+v", got, want)
	}
	if paid := again.PaymentsOf(nil, 181, PaymentID{}, 2); len(paid) != 1 {
		t.Errorf("the recorded payments from the queue are %+v", paid)
	}
}
