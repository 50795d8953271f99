package journal

import (
	"bytes"
	"crypto/sha256"
	"testing"

	"netbank/cluster/journal/command"
)

var recoveryDigest = bytes.Repeat([]byte{7}, ResetDigestSize)

// recovery recovers customer 1, and keeps the phone and the authenticator.
func recovery(keep ...MandateID) *command.RecoverCustomer {
	c := &command.RecoverCustomer{Customer: 1, SessionEpoch: 1, PasswordSealed: []byte("nobody's"), CodeDigest: recoveryDigest}
	c.Reason, c.Operator = "theft", "ann"
	for _, id := range keep {
		c.KeepMandates = append(c.KeepMandates, id[:])
	}
	return c
}

func recoveryOfAll() *command.RecoverCustomer {
	c := recovery()
	c.Replaces, c.TotpSealed, c.PhoneSealed = uint32(CredentialTOTP|CredentialPhone), []byte("new seed"), []byte("new phone")
	return c
}

// imported is customer 1 as an import of this version proposes it.
func imported(password, totp, phone string) *command.PutCustomer {
	c := customer(1, "alice")
	c.PasswordSealed, c.TotpSealed, c.PhoneSealed = []byte(password), []byte(totp), []byte(phone)
	c.Person, c.Unchanged = command.Person_PERSON_UNSTATED, new(uint32)
	return c
}

func resetting(c *command.PutCustomer, which Credentials) *command.PutCustomer {
	c.ResetPassword, c.ResetTotp, c.ResetPhone = which&CredentialPassword != 0, which&CredentialTOTP != 0, which&CredentialPhone != 0
	return c
}

func (b *bank) hasCredentials(want string) {
	b.t.Helper()
	c, _ := b.m.CustomerByID(1)
	if got := string(bytes.Join([][]byte{c.PasswordSealed, c.TOTPSealed, c.PhoneSealed}, []byte(", "))); got != want {
		b.t.Errorf("the credentials are %q, want %q", got, want)
	}
}

func TestOutMeansOut_NothingOfTheThiefsIsGrantedAfterARecovery(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	own, thiefs := b.link(b.mandateRequest()), b.link(b.mandateRequest())
	c := recovery(own, paymentID(9, b.now)) // as previewed; the second has ended since
	b.must(Done, enrolment("late", 0, 2))
	late, offered, payment := b.link(b.mandateRequest()), b.request(b.mandateRequest()), b.create(1)
	b.sent(Done, payment, 11)
	atCore := b.debit(thiefs, 1, ReasonNone)
	b.now += second

	b.must(Done, c)
	if act := b.m.Acts(1)[0]; act.Verb != VerbRecover ||
		act.Detail != "customer 1, replaced password, removed-passkeys 2, revoked-mandates 2, kept-mandates 1" {
		t.Errorf("the audit has %+v", act)
	}
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	b.must(NoSession, b.consent(payment, 3))
	b.must(NoSession, b.mandateConsent(offered, 1))
	b.must(NoSession, enrolment("later", 0, 3))
	b.must(FactorRefused, passkeySignIn("late", 0, b.now))
	stolen := sha256.Sum256([]byte("sealed"))
	b.must(NotAllowed, &command.SignIn{Customer: 1, Checked: stolen[:]})
	b.debit(thiefs, 1, ReasonNoMandate)
	b.debit(late, 1, ReasonNoMandate)
	b.debit(own, 1, ReasonNone)
	b.settled(atCore)

	b.must(Done, &command.ResetPassword{Customer: 1, CodeDigests: [][]byte{recoveryDigest}, PasswordSealed: []byte("chosen")})
	b.hasCredentials("chosen, sealed, ")
	byOldCode := b.byMessage(payment, 11)
	byOldCode.SessionEpoch = b.session()
	b.must(FactorUsed, byOldCode)
}

func TestRecovery_IsRefusedWhole(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	f := func(want Verdict, change func(*command.RecoverCustomer)) {
		t.Helper()
		c := recovery()
		change(c)
		b.must(want, c)
	}
	f(NotFound, func(c *command.RecoverCustomer) { c.Customer = 9 })
	f(BadCommand, func(c *command.RecoverCustomer) { c.Operator = "" })
	f(BadCommand, func(c *command.RecoverCustomer) { c.CodeDigest = c.CodeDigest[1:] })
	f(BadCommand, func(c *command.RecoverCustomer) { c.PasswordSealed = nil })
	f(BadCommand, func(c *command.RecoverCustomer) { c.Replaces = 8 })
	f(BadCommand, func(c *command.RecoverCustomer) { c.PhoneSealed = make([]byte, b.m.limits.SealedBytes+1) })
	f(BadCommand, func(c *command.RecoverCustomer) { c.KeepMandates = [][]byte{{1}} })
	b.must(Done, carol(command.Person_PERSON_OTHER))
	f(KeyConflict, func(*command.RecoverCustomer) {})
}

func TestRecovery_EndsOnlyTheBlockThatItNames(t *testing.T) {
	f := func(named, blockedAgain, want bool) {
		t.Helper()
		b, c := newBank(t, DefaultLimits()), recovery()
		if b.must(Done, blocking(1, true)); named {
			c.UnblockMs = int64(b.now)
		}
		if b.now += second; blockedAgain {
			b.must(Done, blockBy("ann", "court order"))
		}
		if a := b.must(Done, c).Access; a.Blocked != want || !a.Ended {
			t.Errorf("the access is %+v", a)
		}
	}
	f(false, false, true)
	f(true, false, false)
	f(true, true, true)
}

func TestRecovery_WaitsForTheSecondOperator(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	b.must(Done, &command.PutKey{Id: 1, Sealed: []byte("root")})
	const ann, bob = "ann", "bob"
	b.must(Done, &command.SetApprovalRule{On: true, Reason: "audit", Operator: ann})
	c := recoveryOfAll()
	b.must(Done, c)
	number := b.m.Requests(b.now)[0].Number
	b.hasCredentials("sealed, sealed, ")
	b.must(FactorRefused, &command.ResetPassword{Customer: 1, CodeDigests: [][]byte{recoveryDigest}})
	meanwhile := b.link(b.mandateRequest())
	b.must(NotAllowed, &command.DecideRequest{Number: number, Approve: true, Reason: "mine", Operator: ann})
	b.must(Done, &command.DecideRequest{Number: number, Approve: true, Reason: "called back", Operator: bob})
	b.hasCredentials("nobody's, new seed, new phone")
	b.mandate(meanwhile, MandateRevoked)
	if act := b.m.Acts(2)[0]; act.Verb != VerbRecover || act.Operator != ann || act.Approver != bob {
		t.Errorf("the audit has %+v", act)
	}

	b.must(Done, c) // its secrets are sealed under a key that is about to go
	b.must(Done, resealing(command.Secret_SECRET_ROOT_KEY, 1, "root", "resealed"))
	b.must(NotFound, &command.DecideRequest{Number: number + 1, Approve: true, Reason: "called back", Operator: bob})
}

func TestImport_BringsNothingBackThatARecoveryHasReplaced(t *testing.T) {
	b := newBank(t, DefaultLimits())
	nightly := imported("stolen", "old seed", "old phone")
	b.must(Done, nightly)
	b.must(Done, recoveryOfAll())
	b.must(Done, resealing(command.Secret_SECRET_PHONE, 1, "new phone", "new phone, resealed"))
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	fromOldNode := imported("stolen", "old seed", "old phone")
	fromOldNode.Unchanged = nil
	for _, c := range []*command.PutCustomer{nightly, fromOldNode, imported("nobody's", "new seed", "new phone, resealed"), nightly} {
		b.must(Done, c)
		b.hasCredentials("nobody's, new seed, new phone, resealed")
	}
	b.must(Done, resetting(imported("stolen", "old seed", "third phone"), CredentialPhone))
	b.must(Done, resetting(imported("stolen", "third seed", "old phone"), CredentialTOTP))
	b.must(Done, resetting(imported("given", "old seed", "old phone"), CredentialPassword))
	b.must(Done, nightly)
	b.hasCredentials("given, third seed, third phone")
}

func TestImport_ReplacesWhatARecoveryHasLeft(t *testing.T) {
	b := newBank(t, DefaultLimits())
	c := recovery()
	c.Replaces = uint32(CredentialPhone) // removed
	b.must(Done, c)
	b.must(Done, imported("stolen", "second seed", "old phone"))
	b.hasCredentials("nobody's, second seed, ")
}

func TestImport_AResetLeftInTheFileDoesNotUndoARecovery(t *testing.T) {
	b := newBank(t, DefaultLimits())
	nightly := resetting(imported("stolen", "old seed", "old phone"), credentialsAll)
	b.must(Done, nightly)
	b.must(Done, recoveryOfAll())
	b.must(Done, &command.ResetPassword{Customer: 1, CodeDigests: [][]byte{recoveryDigest}, PasswordSealed: []byte("chosen")})
	session := Epoch(b.session())
	for range 2 {
		if a := b.must(Done, nightly).Access; !a.InForce(session, b.now) {
			t.Error("the session has ended")
		}
		b.hasCredentials("chosen, new seed, new phone")
	}
	b.must(Done, imported("stolen", "old seed", "old phone"))
	b.must(Done, nightly) // the line before was a correction from another file
	b.hasCredentials("chosen, new seed, new phone")
}

func TestImport_ACorrectionWithAnotherPersonLeftInTheFileDoesNotUndoARecovery(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, recoveryOfAll())
	line := imported("stolen", "old seed", "old phone")
	line.Person, line.Name = command.Person_PERSON_OTHER, line.Name+"a"
	b.must(Exists, line)
	b.hasCredentials("nobody's, new seed, new phone")
	line.Accounts = []*command.Account{{Number: "99", Currency: "CNY"}}
	b.must(Done, line)
	b.hasCredentials("stolen, old seed, old phone")
}

func TestResetCode_EndsWithABlockOrAResetOfFactors(t *testing.T) {
	for _, ends := range []any{blocking(1, true), &command.ResetFactors{Customer: 1, Reason: "wrong caller", Operator: "ann"}} {
		b, try := newBank(t, DefaultLimits()), &command.ResetPassword{Customer: 1, CodeDigests: [][]byte{recoveryDigest}}
		b.must(Done, recovery())
		b.must(Done, try)
		b.must(Done, ends)
		b.must(Done, blocking(1, false))
		b.must(FactorRefused, try)
	}
}

func TestRequest_EndsWithARestore(t *testing.T) {
	b := newGuardedBank(t)
	b.must(Done, recovery())
	b.must(Done, &command.BumpEpoch{Restored: true})
	b.must(NotFound, approving(1, "bob"))
}

func TestImport_EndsTheSessionOnlyIfItReplacesACredential(t *testing.T) {
	f := func(first, next *command.PutCustomer, version uint32, ends bool, want string) {
		t.Helper()
		b := newBank(t, DefaultLimits())
		b.must(Done, first)
		session := Epoch(b.session())
		b.inBatchOf(version, next)
		if a, _ := b.m.Access(1); a.InForce(session, b.now) == ends {
			t.Errorf("the access is %+v", a)
		}
		b.hasCredentials(want)
	}
	same, reset := imported("a", "b", "c"), resetting(imported("a", "b", "c"), CredentialPassword)
	f(same, same, VersionSecurity, false, "a, b, c")
	f(same, imported("x", "b", "c"), VersionSecurity, true, "x, b, c")
	f(same, imported("a", "x", "c"), VersionSecurity, true, "a, x, c")
	f(same, imported("a", "b", ""), VersionSecurity, true, "a, b, ")
	f(same, reset, VersionSecurity, true, "a, b, c")
	f(reset, reset, VersionSecurity, false, "a, b, c")

	beforeReseal := imported("x", "y", "z") // the same secrets, as they were sealed when the import looked
	*beforeReseal.Unchanged = uint32(credentialsAll)
	f(same, beforeReseal, VersionSecurity, false, "a, b, c")
	f(same, beforeReseal, VersionQueue, false, "x, y, z") // as on the coordinators that are not upgraded
	uncompared := imported("a", "sealed anew", "c")
	uncompared.Unchanged = nil
	f(same, uncompared, VersionSecurity, false, "a, sealed anew, c")
}

func TestAnotherPerson_IsAlsoToldByTheName(t *testing.T) {
	f := func(version uint32, had, has int, person command.Person, want Verdict) {
		t.Helper()
		b := newBank(t, DefaultLimits())
		first, next := imported("a", "b", "c"), imported("x", "y", "z")
		first.Accounts = first.Accounts[:had]
		next.Name, next.Person, next.Accounts = "Carol", person, customer(3, "").Accounts[:has]
		b.must(Done, first)
		if got := b.inBatchOf(version, next); got != want {
			t.Errorf("the verdict is %v, want %v", got, want)
		}
	}
	f(VersionSecurity, 1, 1, command.Person_PERSON_UNSTATED, Exists)
	f(VersionSecurity, 0, 0, command.Person_PERSON_UNSTATED, Exists) // or three lines would do what one may not
	f(VersionSecurity, 1, 1, command.Person_PERSON_SAME, Done)
	f(VersionQueue, 1, 1, command.Person_PERSON_UNSTATED, Done)
}

const fixtureRecovery = "testdata/journal-v19-recovery"

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalOfARecovery(t *testing.T) {
	if *record {
		recordOn(t, fixtureQueue, fixtureRecovery, func(b *bank, apply func(body any)) {
			nightly, c := resetting(imported("stolen", "old seed", "old phone"), CredentialPassword), recoveryOfAll()
			nightly.Id, nightly.Username, c.Customer = 191, "gus.lin", 191
			apply(nightly)
			apply(&command.SignIn{Customer: 191})
			key := enrolment("thief's", 0, 1)
			key.Customer = 191
			apply(key)
			apply(blocking(191, true))
			c.UnblockMs = int64(b.now)
			apply(c)
			apply(nightly)
		})
	}
	m := replayed(t, fixtureRecovery)
	c, _ := m.CustomerByID(191)
	if string(c.PasswordSealed) != "nobody's" || len(c.Passkeys) != 0 || c.Protection != (Protection{credentialsAll, CredentialPassword, CredentialPassword}) {
		t.Errorf("the recorded customer is %+v", c)
	}
}
