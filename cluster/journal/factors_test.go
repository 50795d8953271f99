package journal

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

// sent records that one-time code number is sent to customer 1 for a payment.
func (b *bank) sent(want Verdict, id PaymentID, number int64) {
	b.t.Helper()
	b.must(want, &command.SendCode{Customer: 1, SessionEpoch: 1, Subject: id[:], Number: number})
}

// byMessage returns consent confirmed with a one-time code that was sent.
func (b *bank) byMessage(id PaymentID, number int64) *command.Authorise {
	c := b.consent(id, number)
	c.Factor = command.Factor_FACTOR_MESSAGE
	return c
}

// byPasskey returns consent confirmed with a passkey's assertion.
func (b *bank) byPasskey(id PaymentID, credential string, count uint32) *command.Authorise {
	c := b.consent(id, 0)
	c.Factor, c.Credential, c.SignCount = command.Factor_FACTOR_PASSKEY, []byte(credential), count
	return c
}

// enrolment returns customer 1's command to enrol a passkey, confirmed with a TOTP time step.
func enrolment(credential string, count uint32, step int64) *command.PutPasskey {
	return &command.PutPasskey{
		Customer: 1, SessionEpoch: 1, Subject: named("subject", credential), Proof: &command.Proof{Factor: command.Factor_FACTOR_TOTP, Step: step},
		Credential: []byte(credential), PublicKey: []byte("key of " + credential), SignCount: count, Name: "Telephone",
	}
}

func removal(credential string, step int64) *command.DropPasskey {
	return &command.DropPasskey{
		Customer: 1, SessionEpoch: 1, Subject: named("subject", credential), Proof: &command.Proof{Factor: command.Factor_FACTOR_TOTP, Step: step},
		Credential: []byte(credential),
	}
}

func (b *bank) passkeys() []Passkey {
	b.t.Helper()
	c, ok := b.m.CustomerByID(1)
	if !ok {
		b.t.Fatal("there is no customer 1")
	}
	return c.Passkeys
}

func TestDynamicLinking_CodeConfirmsOnlyItsOwnPayment(t *testing.T) {
	b := newBank(t, DefaultLimits())
	first, other := b.create(1), b.create(2)
	b.sent(Done, first, 11)
	b.must(FactorUsed, b.byMessage(other, 11))
	b.must(Done, b.byMessage(first, 11))
	b.must(FactorUsed, b.byMessage(other, 11)) // nor afterwards
}

func TestDynamicLinking_OnlyTheNewestCodeIsValid_ForFiveMinutes(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.create(1)
	b.sent(Done, id, 11)
	b.now += CodeEvery
	b.sent(Done, id, 12)
	b.must(FactorUsed, b.byMessage(id, 11))
	b.now += CodeFor
	b.must(FactorUsed, b.byMessage(id, 12))
	b.sent(Done, id, 13)
	b.now += CodeFor - 1
	b.must(Done, b.byMessage(id, 13))
}

// Customers who pay in two tabs, because messages are slow, have two codes at a time. Each is counted for its own payment.
func TestDynamicLinking_CodesForTwoPaymentsAreValidTogether(t *testing.T) {
	b := newBank(t, DefaultLimits())
	first, other, third := b.create(1), b.create(2), b.create(3)
	b.sent(Done, first, 11)
	b.sent(Done, other, 12)
	b.sent(TooMany, first, 13) // within CodeEvery
	b.sent(Done, third, 14)
	b.must(FactorUsed, b.byMessage(other, 11))
	b.must(Done, b.byMessage(first, 11))
	b.must(FactorUsed, b.byMessage(b.create(4), 11))
	b.now += CodeEvery
	b.sent(Done, other, 15)
	b.must(FactorUsed, b.byMessage(other, 12))
	b.must(Done, b.byMessage(other, 15))
	b.must(Done, &command.ResetFactors{Customer: 1, Reason: "lost", Operator: "li"})
	b.must(Done, &command.SignIn{Customer: 1})
	c := b.byMessage(third, 14)
	c.SessionEpoch = 2
	b.must(FactorUsed, c)
}

// Somebody with the customer's old telephone may have a confirmation under way when the bank imports the new number.
func TestSentCode_IsVoidIfTheCustomerHasAnotherNumber(t *testing.T) {
	b := newBank(t, DefaultLimits())
	imports := func(phone string) {
		c := customer(1, "alice")
		c.PhoneSealed = []byte(phone)
		b.must(Done, c)
	}
	old := hashed("old")
	for n, phone := range []string{"new", ""} {
		id := b.create(n)
		b.sent(Done, id, 11)
		c := b.byMessage(id, 11)
		c.SentTo = old
		imports(phone)
		b.must(FactorUsed, c)
		imports("old")
		b.must(Done, c)
	}
	imports("new")
	id := b.create(3)
	b.sent(Done, id, 12)
	c := b.byMessage(id, 12)
	c.SentTo = old[1:]
	b.must(BadCommand, c)
	c = b.consent(id, 1)
	c.SentTo = old
	b.must(BadCommand, c) // an authenticator's code is not sent
	c = b.byMessage(id, 12)
	c.SentTo = old
	results, _, err := b.m.Apply(1, &Batch{Version: VersionSentTo - 1, Term: 1, StampMs: int64(b.now), Commands: []*Command{wrap(named("command", "old"), c)}}, nil, nil)
	if err != nil || results[0].Verdict != Done { // as the version that wrote it did
		t.Error(results, err)
	}
}

func hashed(sealed string) []byte {
	sum := sha256.Sum256([]byte(sealed))
	return sum[:]
}

// A leader of an earlier version may pack a command of a later one. Every node must interpret it as that leader does.
func TestSentCode_IsTheOnlyOneInEarlierVersions(t *testing.T) {
	b := newBank(t, DefaultLimits())
	first, other := b.create(1), b.create(2)
	for n, id := range []PaymentID{first, other} {
		c := wrap(named("old", string(rune('a'+n))), &command.SendCode{Customer: 1, SessionEpoch: 1, Subject: id[:], Number: int64(n + 11)})
		results, _, err := b.m.Apply(1, &Batch{Version: VersionCodes - 1, Term: 1, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
		if err != nil || results[0].Verdict != Done {
			t.Fatal(results, err)
		}
	}
	b.must(FactorUsed, b.byMessage(first, 11))
	b.must(Done, b.byMessage(other, 12))
}

func TestEverythingIsBounded_CodesForOtherPaymentsAreForgottenAfterAnHour(t *testing.T) {
	b := newBank(t, DefaultLimits())
	epoch := uint64(1)
	for n := range 10 * CodesPerHour {
		if n%CodesPerHour == 0 {
			b.now += hour
			epoch++
			b.must(Done, &command.SignIn{Customer: 1})
		}
		b.must(Done, &command.SendCode{Customer: 1, SessionEpoch: epoch, Subject: named("subject", string(rune('a'+n))), Number: 1})
		if kept := len(b.m.otherCodes(1)); kept > 2*CodesPerHour {
			t.Fatalf("%d codes are kept", kept)
		}
	}
	b.must(Done, &command.ResetFactors{Customer: 1, Reason: "lost", Operator: "li"})
	if kept := b.m.otherCodes(1); kept != nil {
		t.Errorf("after the reset, %d codes are kept", len(kept))
	}
}

// Whoever had a customer's password and authenticator could guess the codes of messages without end, and so pay more than an
// authenticator may confirm: each of its right codes cleared the wrong guesses before it.
func TestRule9_AnAuthenticatorsCodesDoNotClearGuessesAtCodesByMessage(t *testing.T) {
	f := func(name string, passes func(b *bank, step int64)) {
		t.Helper()
		b := newBank(t, DefaultLimits())
		b.sent(Done, b.create(1), 11)
		for n := range 2 * LockAfter {
			if b.do(&command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_MESSAGE}).Verdict == Locked {
				if n != LockAfter {
					t.Errorf("%s: locked after %d guesses, want %d", name, n, LockAfter)
				}
				return
			}
			if b.do(&command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_TOTP}).Verdict == Done {
				passes(b, int64(n+1))
			}
			b.now += 30 * second
		}
		t.Errorf("%s: never locked", name)
	}
	f("paid", func(b *bank, step int64) { b.must(Done, b.consent(b.create(int(step)+1), step)) })
	f("refused by the gate", func(b *bank, _ int64) {
		b.must(Done, &command.FactorPassed{Customer: 1, SessionEpoch: 1, Factor: command.Factor_FACTOR_TOTP})
	})
}

// Customers who have mistyped a code by message, and then pay with an authenticator, must not be locked out by that some day.
func TestRule9_GuessesAtCodesByMessageAreClearedOnceNoneIsAwaited(t *testing.T) {
	left := func(version uint32, first command.Factor, wait Millis, then command.Factor) uint8 {
		t.Helper()
		b := newBank(t, DefaultLimits())
		b.sent(Done, b.create(1), 11)
		c := wrap(named("attempt", "first"), &command.Attempt{Customer: 1, Factor: first})
		if results, _, err := b.m.Apply(1, &Batch{Version: version, Term: 1, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil); err != nil || results[0].Verdict != Done {
			t.Fatal(results, err)
		}
		b.now += wait
		b.must(Done, &command.Attempt{Customer: 1, Factor: then})
		return b.must(Done, &command.FactorPassed{Customer: 1, SessionEpoch: 1, Factor: then}).Access.Lanes[LaneOneTimeCode].Failures
	}
	const message, totp, passkey = command.Factor_FACTOR_MESSAGE, command.Factor_FACTOR_TOTP, command.Factor_FACTOR_PASSKEY
	f := func(want, got uint8) {
		t.Helper()
		if got != want {
			t.Errorf("%d attempts are left, want %d", got, want)
		}
	}
	f(1, left(VersionNewest, message, LockFor-1, totp))
	f(0, left(VersionNewest, message, LockFor, totp))
	f(0, left(VersionNewest, message, 0, message))
	f(0, left(VersionNewest, message, 0, passkey))
	f(0, left(VersionNewest, totp, 0, totp))
	f(0, left(VersionGuesses-1, message, 0, totp)) // as the version that wrote it did
}

// proofIn returns what a command is about, and the proof of its customer's consent.
func proofIn(c *Command) (who uint64, subject []byte, p *command.Proof) {
	switch b := c.Body.(type) {
	case *command.Command_Authorise, *command.Command_Accept:
		a := confirmationIn(c)
		return a.Customer, a.PaymentId, &command.Proof{Factor: a.Factor, Step: a.FactorStep, Credential: a.Credential, SignCount: a.SignCount}
	case *command.Command_PutPasskey:
		return b.PutPasskey.Customer, b.PutPasskey.Subject, b.PutPasskey.Proof
	case *command.Command_DropPasskey:
		return b.DropPasskey.Customer, b.DropPasskey.Subject, b.DropPasskey.Proof
	}
	return 0, nil, nil
}

func TestSentCode_ConfirmsOnlyOneChange(t *testing.T) {
	b := newBank(t, DefaultLimits())
	e := enrolment("k1", 0, 1)
	b.must(Done, &command.SendCode{Customer: 1, SessionEpoch: 1, Subject: e.Subject, Number: 5})
	e.Proof = &command.Proof{Factor: command.Factor_FACTOR_MESSAGE, Step: 5}
	b.must(Done, e)
	again := enrolment("k2", 0, 1)
	again.Subject, again.Proof = e.Subject, e.Proof
	b.must(FactorUsed, again)
}

func TestEverythingIsBounded_CodesAreSentAtALimitedRate(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.create(1)
	b.sent(Done, id, 1)
	b.sent(TooMany, id, 2) // within CodeEvery
	for range CodesForOne - 1 {
		b.now += CodeEvery
		b.sent(Done, id, 2)
	}
	b.now += CodeEvery
	b.sent(TooMany, id, 3)
	for n := range CodesPerHour - CodesForOne {
		b.sent(Done, paymentID(10+n, b.now), 4) // the first code for another payment need not wait
	}
	b.sent(TooMany, paymentID(99, b.now), 5)
	b.now += hour - CodesForOne*CodeEvery - 1
	b.must(Done, &command.SignIn{Customer: 1}) // SessionMax has passed: sign in again
	other := paymentID(99, b.now)
	next := &command.SendCode{Customer: 1, SessionEpoch: 2, Subject: other[:], Number: 6}
	b.must(TooMany, next)
	b.now++
	b.must(Done, next)
}

func TestSentCode_IsNotSentToLockedOrSignedOutCustomers(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.create(1)
	for range LockAfter {
		b.must(Done, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_MESSAGE})
	}
	b.sent(Locked, id, 1)
	b.must(Done, &command.Unlock{Customer: 1})
	b.must(Done, &command.EndSession{Customer: 1, SessionEpoch: 1})
	b.sent(NoSession, id, 1)
}

func TestPasskey_CounterThatDoesNotIncreaseIsRefused(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, enrolment("k1", 5, 1))
	id := b.create(1)
	b.must(FactorRefused, b.byPasskey(id, "k1", 5))
	b.must(FactorRefused, b.byPasskey(id, "k1", 0))
	b.must(FactorRefused, b.byPasskey(id, "another", 6))
	b.must(Done, b.byPasskey(id, "k1", 6))
	b.must(FactorRefused, b.byPasskey(b.create(2), "k1", 6)) // the same assertion, used at another node
	if k := b.passkeys()[0]; k.SignCount != 6 || k.Used != b.now {
		t.Fatalf("the passkey's record says count %d, used %d", k.SignCount, k.Used)
	}
	b.must(Done, enrolment("none", 0, 2)) // an authenticator without a counter
	b.must(Done, b.byPasskey(b.create(3), "none", 0))
	b.must(Done, b.byPasskey(b.create(4), "none", 0))
}

func TestPasskey_TheCounterOfASyncedOneProvesNothing(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, enrolment("k1", 9, 1))
	pay := b.byPasskey(b.create(1), "k1", 8)
	pay.Synced = true
	if verdict := b.inBatchOf(VersionSecurity, pay); verdict != FactorRefused {
		t.Errorf("an older batch gives %v", verdict)
	}
	b.must(Done, pay)
	second := enrolment("k2", 0, 0)
	second.Proof = &command.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: []byte("k1"), SignCount: 7, Synced: true}
	b.must(Done, second)
	in := passkeySignIn("k1", 0, b.now)
	b.must(FactorRefused, in)
	in.Synced = true
	b.must(Done, in)
	b.must(FactorUsed, in)
}

func TestPasskey_CannotPayAfterItWasRemoved(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, enrolment("k1", 0, 1))
	b.must(FactorUsed, removal("k1", 1)) // the step that confirmed the enrolment
	b.must(Done, removal("k1", 2))
	b.must(FactorRefused, b.byPasskey(b.create(1), "k1", 0))
	b.must(NotFound, removal("k1", 3))
}

func TestPasskey_ChangesNeedASessionInForceAndAProof(t *testing.T) {
	b := newBank(t, DefaultLimits())
	e := enrolment("k1", 0, 1)
	e.Proof = nil
	b.must(BadCommand, e)
	e = enrolment("k1", 0, 1)
	e.SessionEpoch = 2
	b.must(NoSession, e)
	b.must(Done, enrolment("k1", 0, 1))
	b.must(Exists, enrolment("k1", 0, 2))
	b.must(Done, enrolment("k2", 0, 2)) // a refused command spends nothing
	again := enrolment("k3", 0, 2)
	again.Proof = &command.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: []byte("k2"), SignCount: 1}
	b.must(Done, again)
	b.must(FactorRefused, func() any { r := removal("k1", 0); r.Proof = again.Proof; return r }())
	if n := len(b.passkeys()); n != 3 {
		t.Fatalf("the customer has %d passkeys", n)
	}
}

func TestEverythingIsBounded_PasskeysOfACustomer(t *testing.T) {
	limits := DefaultLimits()
	b := newBank(t, limits)
	for n := range limits.Passkeys {
		b.must(Done, enrolment(string(rune('a'+n)), 0, int64(n+1)))
	}
	b.must(TooMany, enrolment("z", 0, 100))
	f := func(change func(*command.PutPasskey)) {
		t.Helper()
		e := enrolment("y", 0, 101)
		change(e)
		b.must(BadCommand, e)
	}
	f(func(e *command.PutPasskey) { e.Credential = make([]byte, limits.CredentialBytes+1) })
	f(func(e *command.PutPasskey) { e.Credential = nil })
	f(func(e *command.PutPasskey) { e.PublicKey = make([]byte, limits.PublicKeyBytes+1) })
	f(func(e *command.PutPasskey) { e.PublicKey = nil })
	f(func(e *command.PutPasskey) { e.Name = "" })
	f(func(e *command.PutPasskey) { e.Name = "a\nb" })
	f(func(e *command.PutPasskey) { e.Subject = e.Subject[:15] })
}

func TestPasskey_OnlySupportCanRemoveTheLastFactor(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, enrolment("k1", 0, 1))
	bare := customer(1, "alice")
	bare.TotpSealed = nil
	b.must(Done, bare) // the bank has removed the authenticator
	r := removal("k1", 0)
	r.Proof = &command.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: []byte("k1")}
	b.must(NotAllowed, r)
	b.must(BadCommand, &command.ResetFactors{Customer: 1, Operator: "li"}) // no reason
	b.must(Done, &command.ResetFactors{Customer: 1, Reason: "lost, by telephone", Operator: "li"})
	if n := len(b.passkeys()); n != 0 {
		t.Fatalf("the customer has %d passkeys", n)
	}
	b.must(NoSession, b.byPasskey(b.create(1), "k1", 0)) // and the reset ended the session
	if acts := b.m.Acts(1); len(acts) != 1 || acts[0].Verb != VerbReset || acts[0].Operator != "li" || acts[0].Detail != "customer 1" {
		t.Fatalf("the audit contains %+v", acts)
	}
}

func TestPasskeys_SurviveImportSnapshotAndReplay(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, enrolment("k1", 7, 1))
	c := customer(1, "alice")
	c.PhoneSealed = []byte("sealed phone")
	b.must(Done, c)
	again, _ := restored(t, b.m, b.store, DefaultLimits())
	for _, m := range []*Machine{b.m, again} {
		got, ok := m.CustomerByID(1)
		if !ok || string(got.PhoneSealed) != "sealed phone" || len(got.Passkeys) != 1 {
			t.Fatalf("the customer was found: %v, %+v", ok, got)
		}
		k := got.Passkeys[0]
		if string(k.ID) != "k1" || string(k.PublicKey) != "key of k1" || k.SignCount != 7 || k.Name != "Telephone" || k.Added != b.now || k.Used != 0 {
			t.Fatalf("%+v", k)
		}
	}
}

// FuzzFactors decodes arbitrary records, as a damaged disk might return them, and encodes valid ones again.
func FuzzFactors(f *testing.F) {
	f.Add(appendFactors(nil, &factors{}))
	f.Add(appendFactors(nil, &factors{
		sent: sentCode{number: 9, subject: Subject{1}, at: morning, times: 2}, since: morning, hourly: 3,
		passkeys: []Passkey{{ID: []byte("k"), PublicKey: []byte("p"), SignCount: 1, Name: "n", Added: morning, Used: morning}},
	}))
	f.Fuzz(func(t *testing.T, b []byte) {
		one, ok := readFactors(b)
		if !ok {
			return
		}
		written := appendFactors(nil, &one)
		two, ok := readFactors(written)
		if !ok || !bytes.Equal(appendFactors(nil, &two), written) {
			t.Fatalf("%x reads as %+v, which reads as %+v", b, one, two)
		}
	})
}

// FuzzCodes does the same for the records of other codes.
func FuzzCodes(f *testing.F) {
	f.Add(appendCodes(nil, []sentCode{{number: 9, subject: Subject{1}, at: morning, times: 2}, {subject: Subject{2}, at: morning, times: 1}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		one, ok := readCodes(b)
		if !ok {
			return
		}
		written := appendCodes(nil, one)
		if two, ok := readCodes(written); !ok || !slices.Equal(one, two) {
			t.Fatalf("%x reads as %+v, which reads as %+v", b, one, two)
		}
	})
}

// recordCodes extends the recorded block. A customer is sent codes for two payments, and uses the first one.
func recordCodes(t *testing.T) {
	recordOn(t, fixtureBlock, fixtureCodes, func(b *bank, apply func(body any)) {
		const who = recordedCustomer - 3
		apply(customer(who, "hana"))
		apply(&command.SignIn{Customer: who})
		var ids [][]byte
		for n := range 2 {
			c := b.creation(5000 + n)
			apply(c)
			apply(&command.SendCode{Customer: who, SessionEpoch: 1, Subject: c.PaymentId, Number: int64(n + 51)})
			ids = append(ids, c.PaymentId)
		}
		c := b.consent(PaymentID(ids[0]), 51)
		c.Customer, c.DebtorAccount, c.Factor = who, account(who), command.Factor_FACTOR_MESSAGE
		apply(c)
	})
}

// recordGuesses extends the recorded codes. The customer mistypes the code for another payment, and pays that with an
// authenticator.
func recordGuesses(t *testing.T) {
	recordOn(t, fixtureCodes, fixtureGuesses, func(b *bank, apply func(body any)) {
		const who = recordedCustomer - 3
		c := b.creation(6000)
		apply(c)
		apply(&command.SendCode{Customer: who, SessionEpoch: 1, Subject: c.PaymentId, Number: 53})
		apply(&command.Attempt{Customer: who, Factor: command.Factor_FACTOR_MESSAGE})
		apply(&command.Attempt{Customer: who, Factor: command.Factor_FACTOR_TOTP})
		a := b.consent(PaymentID(c.PaymentId), 61)
		a.Customer, a.DebtorAccount = who, account(who)
		apply(a)
	})
}

// recordSentTo extends the recorded guesses by a payment whose code names the telephone number to which it was sent.
func recordSentTo(t *testing.T) {
	recordOn(t, fixtureGuesses, fixtureSentTo, func(b *bank, apply func(body any)) {
		const who = recordedCustomer - 3
		put := customer(who, "hana")
		put.PhoneSealed = []byte("sealed phone")
		apply(put)
		c := b.creation(7000)
		apply(c)
		apply(&command.SendCode{Customer: who, SessionEpoch: 1, Subject: c.PaymentId, Number: 54})
		a := b.consent(PaymentID(c.PaymentId), 54)
		a.Customer, a.DebtorAccount, a.Factor, a.SentTo = who, account(who), command.Factor_FACTOR_MESSAGE, hashed("sealed phone")
		apply(a)
	})
}

// recordedCustomer is the customer whose factors are in the recorded journal.
const recordedCustomer = 77

// recordFactors extends the recorded membership. A customer is sent codes, enrols two passkeys, pays with each factor,
// removes a passkey, and changes the password with the old and the new command. Another customer's factors are reset.
func recordFactors(t *testing.T) {
	recordOn(t, fixtureMembership, fixtureFactors, func(b *bank, apply func(body any)) {
		who := customer(recordedCustomer, "dora")
		who.PhoneSealed = []byte("sealed phone")
		apply(who)
		apply(customer(recordedCustomer+1, "emil"))
		apply(&command.SignIn{Customer: recordedCustomer})
		apply(&command.SignIn{Customer: recordedCustomer + 1})
		count := 2000
		pay := func(epoch uint64, change func(c *command.Authorise)) {
			b.now += CodeEvery
			count++
			creation := b.creation(count)
			apply(creation)
			c := b.consent(PaymentID(creation.PaymentId), 1)
			c.Customer, c.SessionEpoch, c.DebtorAccount = recordedCustomer, epoch, account(recordedCustomer)
			change(c)
			apply(c)
			apply(settle(PaymentID(creation.PaymentId), approved, "00"))
		}
		sent := func(epoch uint64, subject []byte, number int64) *command.Proof {
			apply(&command.SendCode{Customer: recordedCustomer, SessionEpoch: epoch, Subject: subject, Number: number})
			return &command.Proof{Factor: command.Factor_FACTOR_MESSAGE, Step: number}
		}
		put := func(credential string, count uint32, proof *command.Proof) {
			e := enrolment(credential, count, 1)
			e.Customer = recordedCustomer
			if proof != nil {
				e.Proof = proof
			}
			apply(e)
		}
		put("k1", 0, sent(1, named("subject", "k1"), 41))
		put("k2", 8, &command.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: []byte("k1")})
		pay(1, func(c *command.Authorise) { c.FactorStep = 100 })
		pay(1, func(c *command.Authorise) {
			p := sent(1, c.PaymentId, 42)
			c.Factor, c.FactorStep = p.Factor, p.Step
		})
		pay(1, func(c *command.Authorise) {
			c.Factor, c.FactorStep, c.Credential, c.SignCount = command.Factor_FACTOR_PASSKEY, 0, []byte("k2"), 9
		})
		apply(&command.Attempt{Customer: recordedCustomer, Factor: command.Factor_FACTOR_PASSWORD})
		apply(changePassword(recordedCustomer, 1, "sealed", "second"))
		drop := removal("k1", 0)
		drop.Customer, drop.SessionEpoch = recordedCustomer, 2
		drop.Proof = &command.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: []byte("k2"), SignCount: 10}
		apply(drop)
		apply(&command.Attempt{Customer: recordedCustomer, Factor: command.Factor_FACTOR_PASSWORD, KnownDevice: true})
		replace := replacePassword(recordedCustomer, 2, "second", "third", 0)
		b.now += CodeEvery
		replace.Proof, replace.KnownDevice = sent(2, replace.Subject, 43), true
		apply(replace)
		e := enrolment("k1", 0, 1)
		e.Customer = recordedCustomer + 1
		apply(e)
		apply(&command.ResetFactors{Customer: recordedCustomer + 1, Reason: "lost", Operator: "li"})
	})
}

func TestPasskey_LargeIDsAndKeysNeedTheirVersion(t *testing.T) {
	limits := DefaultLimits()
	b := newBankOfVersion(t, limits, VersionSignIn)
	long := string(bytes.Repeat([]byte("k"), limits.CredentialBytes))
	longID, longKey := enrolment(long, 0, 1), enrolment("rsa", 0, 2)
	longID.PublicKey, longKey.PublicKey = []byte("key"), make([]byte, 528)
	for i, put := range []*command.PutPasskey{longID, longKey} {
		old := &Batch{Version: VersionStatistics, Term: b.term, StampMs: int64(b.now), Commands: []*Command{wrap(named("old", string(rune(i))), put)}}
		if results, _, err := b.m.Apply(b.term, old, nil, nil); err != nil || results[0].Verdict != BadCommand {
			t.Fatalf("an old batch answers %v, %v", results, err)
		}
		b.beforeUpgrade(put)
	}
	if b.m.Needs() != VersionSignIn {
		t.Errorf("a snapshot needs version %d", b.m.Needs())
	}
	b.must(Done, b.byPasskey(b.create(1), long, 0))
	other := removal("rsa", 0)
	other.Proof = passkeyProof([]byte(long), 0)
	b.must(Done, other)
	b.must(Done, removal(long, 3))
}
