package journal

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

// moving returns the line that moves a customer to the provider, or back to a password that it resets.
func (b *bank) moving(who uint64, toProvider bool) *command.PutCustomer {
	old, _ := b.m.CustomerByID(CustomerID(who))
	c := customer(who, old.Username)
	c.Person, c.Unchanged = command.Person_PERSON_UNSTATED, new(uint32)
	if toProvider {
		c.SignIn, c.PasswordSealed = command.SignInWay_SIGN_IN_WAY_PROVIDER, nil
	} else {
		c.SignIn, c.PasswordSealed, c.ResetPassword = command.SignInWay_SIGN_IN_WAY_PASSWORD, []byte("other"), true
	}
	return b.compared(c)
}

// returning returns customer 1's sign-in after a trip that began at the given time.
func returning(issued Millis) *command.SignInByProvider {
	return &command.SignInByProvider{Customer: 1, IssuedMs: int64(issued)}
}

func recoveryAtProvider() *command.RecoverCustomer {
	return &command.RecoverCustomer{Customer: 1, SessionEpoch: 1, ByProvider: true, Reason: "theft", Operator: "ann"}
}

// newBankWithProvider has customer 1 at the provider, with the passkey "k" and session 2. Customer 2 has a password.
func newBankWithProvider(t testing.TB) *bank {
	b := newBankWithPasskey(t)
	b.must(Done, b.moving(1, true))
	b.must(Done, returning(b.now))
	b.now += second
	return b
}

func TestSignInByProvider_BeginsASessionThatPays(t *testing.T) {
	b := newBankWithProvider(t)
	c := wrap(named("command", "return"), returning(b.now))
	first := b.apply(b.term, c)
	if again := b.apply(b.term, c); first.Verdict != Done || again.Verdict != Repeated || again.Access != first.Access {
		t.Fatalf("the return is answered with %+v, and its repeat with %+v", first, again)
	}
	pay := b.consent(b.create(1), 2)
	pay.SessionEpoch = uint64(first.Access.Epoch) - 1
	b.must(NoSession, pay)
	pay.SessionEpoch++
	b.must(Done, pay)

	b.must(NotFound, &command.SignInByProvider{Customer: 9, IssuedMs: int64(b.now)})
	b.must(NotAllowed, &command.SignInByProvider{Customer: 2, IssuedMs: int64(b.now)})
}

func TestOutMeansOut_ATicketFromBeforeSignsNobodyInAndALaterOneDoes(t *testing.T) {
	f := func(name string, want Verdict, meanwhile func(*bank)) {
		t.Run(name, func(t *testing.T) {
			b := newBankWithProvider(t)
			ticket := returning(b.now)
			b.now += second
			meanwhile(b)
			b.restart()
			b.must(want, ticket)
			b.now++
			b.must(Done, returning(b.now))
		})
	}
	does := func(bodies ...any) func(*bank) {
		return func(b *bank) {
			for _, body := range bodies {
				b.must(Done, body)
			}
		}
	}
	unblock := blocking(1, false)
	f("nothing", Done, does())
	f("an import that changes nothing", Done, func(b *bank) { b.must(Done, b.moving(1, true)) })
	f("another customer's block", Done, does(blocking(2, true), blocking(2, false)))
	f("ten minutes", FactorUsed, func(b *bank) { b.now += ChallengeFor - second })
	f("a sign-in", FactorUsed, func(b *bank) { b.must(Done, returning(b.now)) })
	f("a sign-out without a passkey", FactorUsed, does(&command.DropPasskey{
		Customer: 1, SessionEpoch: 2, Subject: named("subject", "k"), Proof: new(TOTP(2)).Command(), Credential: []byte("k"),
	}, &command.EndSession{Customer: 1, SessionEpoch: 2}))
	f("a block", FactorUsed, does(blocking(1, true), unblock))
	f("a freeze", FactorUsed, does(&command.Freeze{Customer: 1, ByProvider: true}, unblock))
	f("a recovery", FactorUsed, does(recoveryAtProvider(), unblock))
	f("a reset of factors", FactorUsed, does(&command.ResetFactors{Customer: 1, Reason: "lost", Operator: "ann"}))
	f("a restore", FactorUsed, func(b *bank) { b.must(Done, &command.BumpEpoch{Restored: true, RestoredAtMs: int64(b.now)}) })
	f("a move back and forth", FactorUsed, func(b *bank) {
		b.must(Done, b.moving(1, false))
		b.must(Done, b.moving(1, true))
	})
	f("a removal", FactorUsed, func(b *bank) {
		again := customer(1, "alice")
		again.SignIn, again.PasswordSealed = command.SignInWay_SIGN_IN_WAY_PROVIDER, nil
		does(leaving(1), &command.ReadmitCustomer{Customer: 1, Reason: "back", Operator: "ann"}, again)(b)
	})
}

func TestOutMeansOut_ATripDuringABlockSignsNobodyIn(t *testing.T) {
	b := newBankWithProvider(t)
	b.must(Done, blocking(1, true))
	b.now += second
	ticket := returning(b.now)
	b.must(Locked, ticket)
	b.now += second
	b.must(Done, blocking(1, false))
	b.must(FactorUsed, ticket)
}

func TestOutMeansOut_ATicketOfANodeWhoseClockIsAheadIsValidOnce(t *testing.T) {
	b := newBankWithProvider(t)
	b.must(FactorUsed, returning(b.now+2*minute))
	ticket := returning(b.now + 30*second)
	epoch := b.must(Done, ticket).Access.Epoch
	b.must(Done, &command.EndSession{Customer: 1, SessionEpoch: uint64(epoch)})
	b.must(FactorUsed, ticket)
}

func TestSignInByProvider_ARestoreUnderAWrongClockLocksNobodyOut(t *testing.T) {
	b := newBankWithProvider(t)
	b.must(Done, &command.BumpEpoch{Restored: true, RestoredAtMs: int64(b.now + 8*hour)})
	b.must(Done, returning(b.now))
}

func TestOutMeansOut_NothingGivesAProvidersCustomerAPassword(t *testing.T) {
	for _, former := range []string{"sealed", ""} { // the hash from before the move, and the empty one
		b := newBankWithProvider(t)
		sum := sha256.Sum256([]byte(former))
		b.must(NotAllowed, &command.SignIn{Customer: 1})
		b.must(NotAllowed, &command.SignIn{Customer: 1, Checked: sum[:]})
		b.must(NotAllowed, changePassword(1, 2, former, "chosen"))
		b.must(NotAllowed, replacePassword(1, 2, former, "chosen", 5))
		b.must(NotAllowed, &command.RehashPassword{Customer: 1, Replaces: sum[:], PasswordSealed: []byte("chosen")})
		b.must(NotAllowed, resealing(command.Secret_SECRET_PASSWORD, 1, former, "chosen"))
		b.must(NotAllowed, &command.FactorPassed{Customer: 1, SessionEpoch: 2, Factor: command.Factor_FACTOR_PASSWORD})
		b.must(FactorRefused, freezing(former, "", 0))
		b.must(KeyConflict, recovery())
		for _, password := range []string{"", "chosen"} {
			assertion := passkeySignIn("k", 0, b.now)
			assertion.BesideProvider = true
			b.must(NotAllowed, &command.ResetPassword{Customer: 1, Passkey: assertion, PasswordSealed: []byte(password)})
		}
		b.now += FactorAgeMin
		b.must(NotAllowed, supportCode())
		b.password(1, "", 0)
		b.must(Done, resealing(command.Secret_SECRET_TOTP, 1, "sealed", "resealed"))
		b.must(Done, &command.SignIn{Customer: 2})
	}
}

// The answer is that to any wrong code, so a stranger does not learn where a customer signs in.
func TestOutMeansOut_AMoveEndsTheSessionAndTheResetCodesForGood(t *testing.T) {
	f := func(b *bank, reset *command.ResetPassword) {
		t.Helper()
		b.must(Done, reset)
		if a := b.must(Done, b.moving(1, true)).Access; a.InForce(a.Epoch, b.now) {
			t.Errorf("after the move: %+v", a)
		}
		b.must(FactorRefused, reset)
		b.must(Done, b.moving(1, false))
		b.must(FactorRefused, reset)
	}
	f(newBankWithCode(t), resetByCode("789012", ""))
	f(newBankWithSupportCode(t), withSupportCode(&command.ResetPassword{SendCode: 7}))
}

func TestOutMeansOut_APasskeySignsInBesideTheProviderOnlyIfTheBankAllowsIt(t *testing.T) {
	b := newBankWithProvider(t)
	id := b.create(1)
	in := passkeySignIn("k", 0, b.now)
	b.must(NotAllowed, in)
	in.Subject, in.Node, in.Incarnation = id[:], 1, 7
	b.must(NotAllowed, in)

	confirm := b.byPasskey(b.create(2), "k", 0)
	confirm.SessionEpoch = 2
	b.must(Done, confirm)

	in.BesideProvider = true
	b.must(Done, in)
}

func TestFreeze_AProvidersCustomerHasEveryWayButThePassword(t *testing.T) {
	f := func(way string, c *command.Freeze) {
		t.Helper()
		b := newBankWithProvider(t)
		b.must(Done, c)
		if block := b.m.Block(1); !block.Frozen() || !strings.HasSuffix(block.Reason, way) {
			t.Errorf("the block is %+v, want a freeze %s", block, way)
		}
		b.must(Locked, returning(b.now))
	}
	f("at the identity provider", &command.Freeze{Customer: 1, ByProvider: true})
	f("in a session", &command.Freeze{Customer: 1, SessionEpoch: 2})
	f("with a passkey", freezing("key of k", "k", 0))
	f("with the authenticator", freezing("sealed", "", 5))

	b := newBankWithProvider(t)
	b.must(NotAllowed, &command.Freeze{Customer: 2, ByProvider: true})
	b.must(BadCommand, &command.Freeze{Customer: 1, ByProvider: true, SessionEpoch: 2})
}

func TestRule9_TheProviderBuysNoGuessesAtTheAuthenticatorAndTheirLockLapses(t *testing.T) {
	b := newBankWithProvider(t)
	guess := &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_PASSWORD}
	for range LockAfter {
		b.must(Done, guess)
	}
	b.must(Done, returning(b.now))
	b.must(Locked, guess)
	b.now += LockFor
	b.must(Done, guess)
}

func TestOutMeansOut_ARecoveryLeavesAProvidersCustomerBlockedWithoutACode(t *testing.T) {
	b := newBankWithProvider(t)
	withCode := recovery()
	withCode.ByProvider = true
	b.must(BadCommand, withCode)
	ofPassword := recoveryAtProvider()
	ofPassword.Customer = 2
	b.must(KeyConflict, ofPassword)

	b.emits(recoveryAtProvider(), "customer.recovered 1", "credential.removed 1 passkey recovery", "operator.acted 1", "customer.blocked 1", "operator.acted 1")
	first, _ := b.m.CustomerByID(1)
	if first.Recovered != b.now || len(first.PasswordSealed) > 0 || b.m.has(recoveryCodeKey(1)) || b.m.Block(1).Reason != recoveredReason {
		t.Errorf("after the recovery: %+v, %+v", first, b.m.Block(1))
	}
	b.must(Locked, returning(b.now))

	unblocks := recoveryAtProvider()
	unblocks.UnblockNumber = b.m.Blocks(1)[0].Number
	b.must(Done, unblocks)
	b.must(Done, b.moving(1, true))
	if second, _ := b.m.CustomerByID(1); second.Recovered <= first.Recovered || len(b.m.Blocks(1)) != 1 {
		t.Errorf("after another recovery and an import: %+v, %v", second, b.m.Blocks(1))
	}
	b.must(Done, blocking(1, false))
	b.must(Done, returning(b.now))
}

func TestOutMeansOut_EndingOtherBlocksLeavesARecoveredCustomerBlocked(t *testing.T) {
	f := func(blocks int, frozen bool) {
		t.Helper()
		b := newBankWithProvider(t)
		for i := range blocks {
			b.must(Done, &command.BlockCustomer{Customer: 1, On: true, Beside: true, Reason: fmt.Sprint("case ", i), Operator: recoveryAtProvider().Operator})
		}
		if frozen {
			b.must(Done, &command.Freeze{Customer: 1, ByProvider: true})
		}
		earlier := b.m.Blocks(1)
		b.must(Done, recoveryAtProvider())
		again := recoveryAtProvider()
		again.Operator = "somebody else"
		b.must(Done, again)
		b.restart()
		for _, block := range earlier {
			b.must(Done, &command.BlockCustomer{Customer: 1, Number: block.Number, Reason: "settled", Operator: "ann"})
		}
		b.now += second
		b.must(Locked, returning(b.now))
		b.must(Done, &command.BlockCustomer{Customer: 1, Number: b.m.Blocks(1)[0].Number, Reason: "password reset", Operator: "ann"})
		b.must(Done, returning(b.now))
	}
	f(1, false)
	f(0, true)
	f(BlocksMax, true)
}

func TestOutMeansOut_AfterARecoveryNoOldFileBringsTheFormerPasswordBack(t *testing.T) {
	b := newBankWithProvider(t)
	b.must(Done, recoveryAtProvider())
	old := b.moving(1, false)
	old.PasswordSealed, old.ResetPassword = []byte("sealed"), false
	b.do(old)
	b.password(1, "", 0)
}

func TestOutdated_AMoveDropsTheRecoveryThatWaits(t *testing.T) {
	const cause = "an import has changed the customer"
	b := newGuardedBank(t)
	b.approvesAfter(cause, recovery(), b.moving(1, true))
	b.password(1, "", 0)
	b.approvesAfter(cause, recoveryAtProvider(), b.moving(1, false))
	b.must(Done, b.moving(1, true))
	b.approvesAfter("", recoveryAtProvider())
	b.must(Locked, returning(b.now))
}

func TestEvents_OfSignInsAtTheProvider(t *testing.T) {
	b := newBankWithProvider(t)
	b.emits(passkeySignIn("k", 0, b.now), "sign-in.refused 1 passkey provider")
	b.emits(&command.SignIn{Customer: 1}, "sign-in.refused 1 password provider")
	b.emits(returning(b.now), "sign-in.succeeded 1 provider")
	b.emits(returning(b.now), "sign-in.refused 1 provider outdated")
	b.emits(&command.SignInByProvider{Customer: 2, IssuedMs: int64(b.now)}, "sign-in.refused 2 provider password")
	b.must(Done, blocking(1, true))
	b.emits(returning(b.now), "sign-in.refused 1 provider blocked")
}

func TestProviderCustomers_AreCountedThroughMovesAndRemovals(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(body any, want uint64) {
		t.Helper()
		b.must(Done, body)
		b.restart()
		if got := b.m.ProviderCustomers(); got != want {
			t.Errorf("after %T there are %d, want %d", body, got, want)
		}
	}
	f(customer(3, "carol"), 0)
	f(b.moving(1, true), 1)
	f(recoveryAtProvider(), 1)
	f(b.moving(2, true), 2)
	f(b.moving(2, false), 1)
	f(leaving(1), 0)
}

// atProvider draws a command about a customer of the identity provider.
func (c *commandGenerator) atProvider(who uint64) any {
	switch c.number(0, 9, "provider") {
	case 0, 1, 2:
		return (&bank{m: c.m}).moving(who, c.number(0, 3, "way") < 3)
	case 3:
		return &command.Freeze{Customer: who, ByProvider: true}
	case 4:
		recovers := recoveryAtProvider()
		recovers.Customer = who
		return recovers
	}
	return &command.SignInByProvider{Customer: who, IssuedMs: int64(c.now) - int64(c.number(0, 2, "age"))*int64(minute)}
}

// The nodes' clocks differ by up to two seconds.
func TestOutMeansOut_ATicketSignsInAtMostOnceAndNotAfterAWayOut(t *testing.T) {
	accepted := 0
	checkUntil(t, &accepted, 100, func(rt *rapid.T) {
		b := newBankWithProvider(t)
		var made []*command.SignInByProvider
		used := map[*command.SignInByProvider]bool{}
		out := Millis(0)
		for range 30 {
			b.now += Millis(rapid.IntRange(0, 1500).Draw(rt, "wait"))
			access, _ := b.m.Access(1)
			switch kind := rapid.IntRange(0, 7).Draw(rt, "kind"); {
			case kind == 0 && access.Blocked:
				b.must(Done, blocking(1, false))
				out = b.now
			case kind == 0:
				b.must(Done, rapid.SampledFrom([]any{
					&command.EndSession{Customer: 1, SessionEpoch: uint64(access.Epoch)}, blocking(1, true), recoveryAtProvider(),
					&command.Freeze{Customer: 1, ByProvider: true}, &command.ResetFactors{Customer: 1, Reason: "lost", Operator: "ann"},
					&command.BumpEpoch{Restored: true, RestoredAtMs: int64(b.now)},
				}).Draw(rt, "way out"))
				out = b.now
			case kind <= 3 || len(made) == 0:
				made = append(made, returning(b.now+Millis(rapid.IntRange(-2000, 2000).Draw(rt, "skew"))))
			default:
				ticket := rapid.SampledFrom(made).Draw(rt, "ticket")
				if b.do(ticket).Verdict != Done {
					continue
				}
				if used[ticket] || Millis(ticket.IssuedMs) < out || access.Blocked {
					rt.Fatalf("%v has signed in; used before: %v, out at %d, %+v", ticket, used[ticket], out, access)
				}
				used[ticket] = true
				accepted++
			}
		}
	})
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalAndSnapshotOfVersion29(t *testing.T) {
	const fixture, snapshot = "testdata/journal-v29-provider", "testdata/snapshot-v19.bin"
	const moved, added, returned = 91, 92, 93
	if *record {
		recordOn(t, "testdata/journal-v28-clean-up", fixture, func(b *bank, apply func(body any)) {
			signIn := func(who uint64) {
				b.now += second
				apply(&command.SignInByProvider{Customer: who, IssuedMs: int64(b.now)})
			}
			apply(customer(moved, "moved"))
			apply(b.moving(moved, true))
			signIn(moved)
			access, _ := b.m.Access(moved)
			apply(&command.EndSession{Customer: moved, SessionEpoch: uint64(access.Epoch)})
			apply(&command.RecoverCustomer{Customer: moved, ByProvider: true, Reason: "theft", Operator: "ann"})
			b.now += second
			apply(blocking(moved, false))
			apply(&command.ResetFactors{Customer: moved, Reason: "lost", Operator: "ann"})
			signIn(moved)

			line := customer(added, "added")
			line.SignIn, line.PasswordSealed = command.SignInWay_SIGN_IN_WAY_PROVIDER, nil
			apply(b.compared(line))
			apply(&command.Freeze{Customer: added, ByProvider: true})

			apply(customer(returned, "returned"))
			apply(b.moving(returned, true))
			apply(b.moving(returned, false))

			put := policy(b.m.Policy().Version)
			put.ProviderRate = new(uint32(60))
			apply(put)
		})
		if err := os.WriteFile(snapshot, snapshotOf(t, replayed(t, fixture)).Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	m := replayedAndRestored(t, fixture, snapshot)
	if c, _ := m.CustomerByID(moved); !c.ByProvider || c.Recovered == 0 || len(c.PasswordSealed) > 0 {
		t.Errorf("the customer who has moved is %+v", c)
	}
	if !m.Block(added).Frozen() || m.ProviderCustomers() != 2 || m.Policy().ProviderRate != 60 {
		t.Errorf("the block is %+v, the provider has %d customers, and the policy is %+v", m.Block(added), m.ProviderCustomers(), m.Policy())
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalOfVersion30(t *testing.T) {
	const fixture = "testdata/journal-v30-identity"
	const frozen, reassigned = 92, 94
	if *record {
		recordOn(t, "testdata/journal-v29-provider", fixture, func(b *bank, apply func(body any)) {
			apply(&command.RecoverCustomer{Customer: frozen, ByProvider: true, Reason: "theft", Operator: "ann"})
			apply(customer(reassigned, "first"))
			other := customer(reassigned, "second")
			other.Person = command.Person_PERSON_OTHER
			apply(b.compared(other))
		})
	}
	m := replayed(t, fixture)
	if blocks := m.Blocks(frozen); blocks.Freeze() == nil || !blocks.hasRecovery() {
		t.Errorf("the blocks are %v", blocks)
	}
	move := customer(reassigned, "second")
	move.SignIn = command.SignInWay_SIGN_IN_WAY_PROVIDER
	if plan := m.CustomerBase(reassigned).PlanCustomer(move); plan.Verdict != NotAllowed {
		t.Errorf("the move is planned as %v", plan.Verdict)
	}
}

func TestVersions_EarlierBatchesRecoverAndMoveAsTheyDid(t *testing.T) {
	b := newBankWithProvider(t)
	b.must(Done, blocking(1, true))
	other := customer(2, "second")
	other.Person = command.Person_PERSON_OTHER
	b.must(Done, b.compared(other))
	commands := []*Command{wrap(named("command", "recovery"), recoveryAtProvider()), wrap(named("command", "move"), b.moving(2, true))}
	results, _, err := b.m.Apply(b.term, &Batch{Version: VersionProvider, Term: b.term, StampMs: int64(b.now), Commands: commands}, nil, nil)
	if err != nil || results[0].Verdict != Done || results[1].Verdict != Done || len(b.m.Blocks(1)) != 1 {
		t.Errorf("%v, %+v, with the blocks %v", err, results, b.m.Blocks(1))
	}
}
