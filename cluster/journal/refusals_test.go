package journal

import (
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/journal/command"

	"pgregory.net/rapid"
)

// facts identify everything that a refused command must leave as it was: all except the time, the ids of commands, and
// the reconciliation list.
type facts struct {
	live, store [32]byte
	keys        uint64
	recovered   int // payments that have ended although their grant is lost
}

func factsOf(t interface{ Fatal(...any) }, m *Machine) facts {
	l := m.view()
	l.now, l.contradictions, l.dropped, l.dedup = 0, nil, 0, slab[dedupRecord]{}
	w := newSnapshotWriter(io.Discard)
	l.write(w, l.byTOTP())
	store, err := m.StoreDigest()
	if err != nil {
		t.Fatal(err)
	}
	recovered := 0
	m.scanFinished([]byte{keyPayment}, func(r *paymentRecord, _ []byte) bool {
		recovered += int(bit(r.executor() == lostExecutor))
		return true
	})
	return facts{[32]byte(w.sum.Sum(nil)), store, m.idempotency, recovered}
}

// kept reports whether a command with this verdict has changed no more than it may.
func (was facts) kept(c *Command, v Verdict, is facts) bool {
	if v == Exists && is.recovered > was.recovered {
		return true // a repeat has settled a lost payment
	}
	switch c.Body.(type) {
	case *command.Command_Attempt, *command.Command_SignIn:
		if v == Locked {
			return true // one attempt too many ends a session; the right password of a blocked customer was no wrong attempt
		}
	case *command.Command_ResetPassword:
		if v == FactorRefused && c.GetResetPassword().Passkey == nil {
			return is.live == was.live // a guess at the code may be counted
		}
	case *command.Command_Prune:
		return true // TooMany means that there is more to drop
	case *command.Command_CreatePayment:
		if is.keys < was.keys {
			return true // the key of a payment that was pruned is free again
		}
	}
	return v == Done || v == Rejected || is == was
}

func TestRefusedMeansNotCharged_RefusedCommandsChangeNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newSmall()
		was := factsOf(t, m)
		walk(t, m, func(s step) {
			is := factsOf(t, m)
			if !was.kept(s.cmd, s.result.Verdict, is) {
				t.Fatalf("%v was answered with %v, but has changed something", s.cmd, s.result.Verdict)
			}
			was = is
		})
	})
}

// A command that comes again, as after a lost answer, changes nothing, and its proposer learns how its subject stands.
func TestAtMostOneDebit_RepeatedCommandsChangeNothingAndAreAnswered(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newSmall()
		walk(t, m, func(s step) {
			was, want := factsOf(t, m), s.result
			if want.Verdict == Done {
				want.Verdict = Repeated
			}
			b := &Batch{Version: VersionNewest, Term: s.batchTerm, StampMs: int64(m.Now()), Commands: []*Command{s.cmd}}
			again, changes, err := m.Apply(s.entryTerm, b, nil, nil)
			if err != nil || len(changes) > 0 || factsOf(t, m) != was {
				t.Fatalf("%v came again: %v, changes %v", s.cmd, err, changes)
			}
			got := again[0]
			if want.Verdict == Exists {
				got.Payment = want.Payment // the payment belongs to an earlier command; a create with a new id gets it
			}
			if got.Verdict != want.Verdict || want.Payment != (Payment{}) && got.Payment != want.Payment || want.Access != (Access{}) && got.Access != want.Access {
				t.Fatalf("%v was answered with\n%+v and, when it came again, with\n%+v", s.cmd, s.result, got)
			}
		})
	})
}

// everyField applies a valid command, and then commands that differ from it in one field. These must be refused.
func everyField[T any](t *testing.T, valid func(b *bank) *T, want Verdict, wrong ...func(c *T)) {
	t.Helper()
	b := newBank(t, DefaultLimits())
	b.must(Done, valid(b))
	for i, change := range wrong {
		b := newBank(t, DefaultLimits())
		c := valid(b)
		change(c)
		if r := b.do(c); r.Verdict != want {
			t.Errorf("change %d of %T: the verdict is %v, want %v", i+1, c, r.Verdict, want)
		}
	}
}

func long(n int) string { return strings.Repeat("x", n) }

func TestBoundConsent_EveryFieldCounts(t *testing.T) {
	valid := func(b *bank) *command.Authorise { return b.consent(b.create(1), 1) }
	everyField(t, valid, ConsentDiffers,
		func(c *command.Authorise) { c.AmountMinor-- },
		func(c *command.Authorise) { c.Currency = "USD" }, // the customer has such an account, too
		func(c *command.Authorise) { c.CreditorAccount = "6225880000000002" },
		func(c *command.Authorise) { c.CreditorName = "天猫 Shop" },
		func(c *command.Authorise) { c.DebtorAccount = account(2) },
		func(c *command.Authorise) { c.DebtorAccount = "" },
		func(c *command.Authorise) { c.DebtorAccount = long(35) },
	)
	everyField(t, valid, BadCommand,
		func(c *command.Authorise) { c.Node = 0 },
		func(c *command.Authorise) { c.Incarnation = 0 },
		func(c *command.Authorise) { c.Factor = command.Factor_FACTOR_PASSWORD },
		func(c *command.Authorise) { c.FactorStep = 0 },
		func(c *command.Authorise) { c.Credential = []byte("k1") },
		func(c *command.Authorise) { c.SignCount = 1 },
	)
	everyField(t, valid, NotFound, func(c *command.Authorise) { c.Customer = 9 })
	everyField(t, valid, NoSession,
		func(c *command.Authorise) { c.SessionEpoch = 0 },
		func(c *command.Authorise) { c.SessionExpiresMs = int64(morning) },
	)
}

// A customer's account in another currency has the same number.
func TestBoundConsent_TheAccountHasTheCurrencyOfThePayment(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, &command.PutCustomer{Id: 1, Username: "alice", Accounts: []*command.Account{{Number: account(1), Currency: "USD"}}})
	b.must(ConsentDiffers, b.consent(b.create(1), 1))
}

func TestCustomersRecord_EveryFieldIsChecked(t *testing.T) {
	l := DefaultLimits()
	everyField(t, func(*bank) *command.PutCustomer { return customer(3, "carol") }, BadCommand,
		func(c *command.PutCustomer) { c.Id = 0 },
		func(c *command.PutCustomer) { c.Username = "" },
		func(c *command.PutCustomer) { c.Username = "carol smith" },
		func(c *command.PutCustomer) { c.Username = long(l.UsernameBytes + 1) },
		func(c *command.PutCustomer) { c.PasswordSealed = make([]byte, l.SealedBytes+1) },
		func(c *command.PutCustomer) { c.TotpSealed = make([]byte, l.SealedBytes+1) },
		func(c *command.PutCustomer) { c.PhoneSealed = make([]byte, l.SealedBytes+1) },
		func(c *command.PutCustomer) { c.Name = "Carol\nSmith" },
		func(c *command.PutCustomer) { c.ReservedMessage = long(l.TextRunes + 1) },
		func(c *command.PutCustomer) { c.Locale = long(l.LocaleBytes + 1) },
		func(c *command.PutCustomer) { c.Accounts = make([]*command.Account, l.Accounts+1) },
		func(c *command.PutCustomer) { c.Accounts[0] = nil },
		func(c *command.PutCustomer) { c.Accounts[0].Number = "" },
		func(c *command.PutCustomer) { c.Accounts[0].Currency = "cny" },
		func(c *command.PutCustomer) { c.Accounts[0].Label = "a\nb" },
		func(c *command.PutCustomer) { c.Accounts[1] = c.Accounts[0] },
	)
}

func TestSecondFactors_EveryFieldIsChecked(t *testing.T) {
	l := DefaultLimits()
	everyField(t, func(b *bank) *command.SendCode {
		id := b.create(1)
		return &command.SendCode{Customer: 1, SessionEpoch: 1, Subject: id[:], Number: 1}
	}, BadCommand,
		func(c *command.SendCode) { c.Subject = c.Subject[:15] },
		func(c *command.SendCode) { c.Number = 0 },
	)
	valid := func(b *bank) *command.DropPasskey {
		b.must(Done, enrolment("k1", 0, 1))
		return removal("k1", 2)
	}
	everyField(t, valid, BadCommand,
		func(c *command.DropPasskey) { c.Subject = nil },
		func(c *command.DropPasskey) { c.Proof = nil },
		func(c *command.DropPasskey) { c.Credential = nil },
		func(c *command.DropPasskey) { c.Credential = make([]byte, l.CredentialBytes+1) },
		func(c *command.DropPasskey) { c.Proof = passkeyProof(nil, 0) },
		func(c *command.DropPasskey) { c.Proof = passkeyProof(make([]byte, l.CredentialBytes+1), 0) },
		func(c *command.DropPasskey) { c.Proof = passkeyProof([]byte("k1"), 1) }, // a passkey's proof has no step
	)
	everyField(t, valid, NoSession, func(c *command.DropPasskey) { c.SessionEpoch = 2 })
	everyField(t, valid, FactorUsed, func(c *command.DropPasskey) { c.Proof.Step = 1 })
}

func passkeyProof(credential []byte, step int64) *command.Proof {
	return &command.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: credential, Step: step}
}

func TestUnknownCustomersAreNotFound(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.create(1)
	consent := b.consent(id, 1)
	enrol, drop := enrolment("k1", 0, 1), removal("k1", 1)
	consent.Customer, enrol.Customer, drop.Customer = 9, 9, 9
	for _, body := range []any{
		consent, enrol, drop, blocking(9, true), replacePassword(9, 1, "sealed", "chosen", 1), changePassword(9, 1, "sealed", "chosen"),
		&command.Attempt{Customer: 9, Factor: command.Factor_FACTOR_PASSWORD}, &command.SignIn{Customer: 9},
		&command.EndSession{Customer: 9, SessionEpoch: 1}, &command.Unlock{Customer: 9}, &command.FactorPassed{Customer: 9, SessionEpoch: 1},
		&command.SendCode{Customer: 9, SessionEpoch: 1, Subject: id[:], Number: 1},
		&command.ResetFactors{Customer: 9, Reason: "lost", Operator: "li"},
	} {
		b.must(NotFound, body)
	}
}

func TestAttempts_EachFactorIsCountedInItsLane(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(want [3]uint8, body any) {
		t.Helper()
		a := b.must(Done, body).Access
		if got := [3]uint8{a.Lanes[0].Failures, a.Lanes[1].Failures, a.Lanes[2].Failures}; got != want {
			t.Errorf("%T: the failed attempts are %v, want %v", body, got, want)
		}
	}
	b.must(BadCommand, &command.Attempt{Customer: 1})
	f([3]uint8{1, 0, 0}, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_PASSWORD})
	f([3]uint8{1, 1, 0}, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_PASSWORD, KnownDevice: true})
	f([3]uint8{1, 1, 1}, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_TOTP})
	f([3]uint8{1, 1, 2}, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_MESSAGE})
	f([3]uint8{1, 1, 3}, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_PASSKEY, KnownDevice: true})
	f([3]uint8{1, 0, 3}, &command.FactorPassed{Customer: 1, SessionEpoch: 1, Factor: command.Factor_FACTOR_PASSWORD, KnownDevice: true})
	f([3]uint8{0, 0, 3}, &command.FactorPassed{Customer: 1, SessionEpoch: 1, Factor: command.Factor_FACTOR_PASSWORD})
	f([3]uint8{0, 0, 0}, &command.FactorPassed{Customer: 1, SessionEpoch: 1})
	for _, again := range []any{&command.Unlock{Customer: 1}, &command.ResetFactors{Customer: 1, Reason: "lost", Operator: "li"}} {
		f([3]uint8{1, 0, 0}, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_PASSWORD})
		f([3]uint8{0, 0, 0}, again)
	}
}

func TestEverythingIsBounded_CustomersAndPartners(t *testing.T) {
	l := DefaultLimits()
	l.Customers, l.Partners = 2, 1
	b := newBank(t, l)
	b.must(TooMany, customer(3, "carol"))
	b.must(TooMany, partner(2))
	b.must(Done, customer(2, "bob")) // there is always room for a new record of the same customer
	b.must(Done, partner(1))
}

// The limit on customers was raised. Every node must still apply an entry as the version that wrote it did.
func TestMoreCustomersAreTakenOnlyFromNewEntries(t *testing.T) {
	l := DefaultLimits()
	l.Customers, l.CustomersV5 = 4, 2
	b := newBank(t, l)
	f := func(version uint32, who uint64, want Verdict) {
		t.Helper()
		name := string(rune('a' + who))
		c := wrap(named(name, string(rune(version))), customer(who, name))
		results, _, err := b.m.Apply(1, &Batch{Version: version, Term: 1, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
		if err != nil || results[0].Verdict != want {
			t.Errorf("customer %d by a batch of version %d: %v, %v, want %v", who, version, results, err, want)
		}
	}
	f(VersionBlock, 3, TooMany)
	f(VersionCustomers, 3, Done)
	f(VersionCustomers, 4, Done)
	f(VersionCustomers, 5, TooMany)
	f(VersionBlock, 5, TooMany)
	f(VersionBlock, 4, Done)
}

func TestReplacedPassword_APasskeyIsASecondFactor(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, enrolment("k1", 0, 1))
	bare := customer(1, "alice")
	bare.TotpSealed = nil
	b.must(Done, bare)
	b.must(FactorRefused, replacePassword(1, 1, "sealed", "chosen", 0))
	b.must(BadCommand, replacePassword(1, 1, "sealed", long(DefaultLimits().SealedBytes+1), 0))
}

func TestPasskey_TheLastOneMayGoIfCodesAreSent(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, enrolment("k1", 0, 1))
	phone := customer(1, "alice")
	phone.TotpSealed, phone.PhoneSealed = nil, []byte("sealed phone")
	b.must(Done, phone)
	last := removal("k1", 0)
	last.Proof = passkeyProof([]byte("k1"), 0)
	b.must(Done, last)
}

// A customer must confirm with the account that the partner has asked for, even if another one is the customer's, too.
func TestBoundConsent_TheAccountIsTheOneThatThePartnerAskedFor(t *testing.T) {
	b := newBank(t, DefaultLimits())
	two := customer(1, "alice")
	two.Accounts = append(two.Accounts, &command.Account{Number: account(5), Currency: "CNY"})
	b.must(Done, two)
	asked := b.creation(1)
	asked.DebtorAccount = account(5)
	b.must(Done, asked)
	c := b.consent(PaymentID(asked.PaymentId), 1)
	b.must(ConsentDiffers, c)
	c.DebtorAccount = account(5)
	b.must(Done, c)
}

func TestNotSent_IsRefusedAfterTheCoreHasDeclined(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.create(1)
	notSent := &command.NotSent{PaymentId: id[:], Node: 1, Incarnation: 7}
	b.must(NotAllowed, notSent) // nobody is its executor yet
	b.must(Done, b.consent(id, 1))
	b.must(Done, settle(id, declined, "51"))
	b.must(NotAllowed, notSent)
}

func TestLine_VisitorsWithoutAPaymentInJournalsOfOldVersions(t *testing.T) {
	b := newBank(t, DefaultLimits())
	since := int64(b.now)
	b.must(BadCommand, &command.Enter{})
	b.must(Done, &command.Enter{SinceMs: since}) // there is no line
	b.must(Done, &command.MoveLine{Closed: true, WatermarkMs: since})
	b.must(NotAllowed, &command.Enter{SinceMs: since})
	b.must(Done, &command.MoveLine{Closed: true, WatermarkMs: since + 1})
	b.must(Done, &command.Enter{SinceMs: since})
	if l := b.m.Line(); l.Called != 1 || l.Entered != 1 {
		t.Errorf("%+v", l)
	}
	b.must(BadCommand, &command.MoveLine{WatermarkMs: -1})
	b.must(BadCommand, &command.MoveLine{WatermarkMs: int64(placeAtMax) + 1})
}

func TestLine_APaymentThatHasExpiredTakesNoPlaceAndNoTurn(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, &command.MoveLine{Closed: true, WatermarkMs: int64(b.now - hour)})
	late, called := b.create(1), b.create(2)
	b.must(Done, &command.Arrive{PaymentId: called[:]})
	b.must(Done, &command.MoveLine{Closed: true, WatermarkMs: int64(b.now) + 1})
	b.now += 15 * minute
	b.must(NotAllowed, &command.Arrive{PaymentId: late[:]})
	b.must(NotAllowed, &command.Enter{PaymentId: called[:]})
}

func TestNote_EveryFieldIsChecked(t *testing.T) {
	everyField(t, func(*bank) *command.Note {
		return &command.Note{Verb: "unlock", Operator: "ann", Reason: "he called", Detail: "customer 7"}
	}, BadCommand,
		func(c *command.Note) { c.Verb = "" },
		func(c *command.Note) { c.Operator = "" },
		func(c *command.Note) { c.Reason = "" },
		func(c *command.Note) { c.Detail = "a\nb" },
	)
}

func TestPartnersRecord_EveryFieldIsChecked(t *testing.T) {
	l := DefaultLimits()
	sums := func(n int) (all [][]byte) {
		for i := range n {
			all = append(all, keyOf(i))
		}
		return all
	}
	everyField(t, func(*bank) *command.PutPartner { return partner(2) }, BadCommand,
		func(c *command.PutPartner) { c.Id = 0 },
		func(c *command.PutPartner) { c.Name = "" },
		func(c *command.PutPartner) { c.OpenPaymentsMax = uint32(l.OpenPayments) + 1 },
		func(c *command.PutPartner) { c.Fingerprints = sums(l.Fingerprints + 1) },
		func(c *command.PutPartner) { c.Fingerprints[0] = c.Fingerprints[0][:31] },
		func(c *command.PutPartner) { c.Fingerprints = append(c.Fingerprints, c.Fingerprints[0]) },
		func(c *command.PutPartner) {
			c.RedirectUris = slices.Repeat([]string{"https://shop.example/"}, l.PartnerURIs+1)
		},
		func(c *command.PutPartner) {
			c.NotificationUris = slices.Repeat([]string{"https://shop.example/"}, l.PartnerURIs+1)
		},
		func(c *command.PutPartner) { c.RedirectUris[0] = "https://shop.example/a b" },
		func(c *command.PutPartner) { c.NotificationUris[0] = "" },
	)
	everyField(t, func(*bank) *command.PutKey { return &command.PutKey{Id: 1, Sealed: []byte("sealed")} }, BadCommand,
		func(c *command.PutKey) { c.Id = 0 },
		func(c *command.PutKey) { c.Sealed = nil },
		func(c *command.PutKey) { c.Sealed = make([]byte, l.SealedBytes+1) },
	)
}

func TestMembership_EveryFieldIsChecked(t *testing.T) {
	l := DefaultLimits()
	everyField(t, func(b *bank) *command.PutToken { return putToken(1, command.Role_ROLE_WORKER, 1, b.now+hour) }, BadCommand,
		func(c *command.PutToken) { c.Id = c.Id[:7] },
		func(c *command.PutToken) { c.Hash = c.Hash[:31] },
		func(c *command.PutToken) { c.Role = 3 },
		func(c *command.PutToken) { c.Uses = 0 },
		func(c *command.PutToken) { c.Uses = uint32(l.TokenUses) + 1 },
		func(c *command.PutToken) { c.ExpiresMs = int64(morning) },
		func(c *command.PutToken) { c.ExpiresMs = int64(morning + l.TokenLife + l.ClockSlack + 1) },
	)
	valid := func(b *bank) *command.Enrol {
		b.must(Done, putToken(1, command.Role_ROLE_COORDINATOR, 1, b.now+hour))
		return enrol(1, 1)
	}
	everyField(t, valid, BadCommand,
		func(c *command.Enrol) { c.Token = nil },
		func(c *command.Enrol) { c.Key = c.Key[:31] },
		func(c *command.Enrol) { c.Key = make([]byte, 32) }, // founders have this one
		func(c *command.Enrol) { c.Address = "" },           // others must reach a coordinator
	)
	everyField(t, func(*bank) *command.PutNode { return founder(1) }, BadCommand,
		func(c *command.PutNode) { c.Node = 0 },
		func(c *command.PutNode) { c.Node = math.MaxUint32 },
		func(c *command.PutNode) { c.Role = 0 },
		func(c *command.PutNode) { c.Address = "two words" },
	)
	everyField(t, func(*bank) *command.PutAuthority { return authority(1) }, BadCommand,
		func(c *command.PutAuthority) { c.Id = 0 },
		func(c *command.PutAuthority) { c.Fingerprint = nil },
		func(c *command.PutAuthority) { c.Sealed = nil },
		func(c *command.PutAuthority) { c.Sealed = make([]byte, l.SealedBytes+1) },
	)
	b := newBank(t, l)
	b.must(Done, authority(1))
	twice := authority(2)
	twice.Fingerprint = authority(1).Fingerprint
	b.must(NotAllowed, twice)
	b.must(Done, founder(1))
	worker := founder(1)
	worker.Role = command.Role_ROLE_WORKER
	b.must(NotAllowed, worker)
}

func TestOutcome_EveryFieldIsCheckedAndKept(t *testing.T) {
	valid := func(b *bank) *command.Settle {
		id := b.create(1)
		b.must(Done, b.consent(id, 1))
		return &command.Settle{PaymentId: id[:], Outcome: approved, ResponseCode: "00", ApprovalCode: "A1B2C3"}
	}
	everyField(t, valid, BadCommand,
		func(c *command.Settle) { c.Outcome = 0 },
		func(c *command.Settle) { c.ResponseCode = "000" },
		func(c *command.Settle) { c.ResponseCode = "\n" },
		func(c *command.Settle) { c.ApprovalCode = "A1B2C3D" },
		func(c *command.Settle) { c.ApprovalCode = "A 2" },
	)
	b := newBank(t, DefaultLimits())
	c := valid(b)
	if p := b.must(Done, c).Payment; p.ResponseCode != "00" || p.ApprovalCode != "A1B2C3" {
		t.Errorf("%+v", p)
	}
	id := b.create(2)
	b.must(Done, b.consent(id, 2))
	if p := b.must(Done, settle(id, inDoubt, "96")).Payment; p.ResponseCode != "96" {
		t.Errorf("%+v", p)
	}
	b.must(Done, &command.BeginReversal{PaymentId: id[:]})
	b.must(BadCommand, &command.Reversed{PaymentId: id[:], ResponseCode: "000"})
	b.must(NotAllowed, &command.Reversed{PaymentId: c.PaymentId, ResponseCode: "00"}) // it was settled
	b.must(NotAllowed, &command.NotSent{PaymentId: id[:], Node: 2, Incarnation: 7})
}

func TestContradictions_EveryFieldIsCheckedAndThereIsAnEnd(t *testing.T) {
	l := DefaultLimits()
	l.Contradictions = 1
	b := newBank(t, l)
	id := b.create(1)
	b.must(BadCommand, &command.Contradiction{PaymentId: id[:]})
	b.must(BadCommand, &command.Contradiction{PaymentId: id[:], Outcome: approved, ResponseCode: "00000"})
	b.must(Done, &command.Contradiction{PaymentId: id[:], Outcome: approved, ResponseCode: "00"})
	b.must(TooMany, &command.Contradiction{PaymentId: id[:], Outcome: approved, ResponseCode: "01"})
	b.must(Done, &command.Contradiction{PaymentId: id[:], Outcome: approved, ResponseCode: "00"})
	if c := b.m.Counts(); c.Contradictions != 1 || c.ContradictionsDropped != 1 {
		t.Errorf("%+v", c)
	}
}

// Two partners may choose the same key. Neither may learn of the other's payment.
func TestCreate_AKeyOfAnotherPartnerIsAConflict(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, partner(2))
	b.create(1)
	same := b.creation(1)
	same.Partner = 2
	if r := b.must(KeyConflict, same); r.Payment != (Payment{}) {
		t.Errorf("the other partner is told %+v", r.Payment)
	}
}

func TestCancel_MayBeRepeatedAndSaysWho(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(n int, c *command.CancelPayment, want Reason) {
		t.Helper()
		id := b.create(n)
		c.PaymentId = id[:]
		for range 2 { // the second is another command
			if p := b.must(Done, c).Payment; p.State != StateCancelled || p.Reason != want {
				t.Errorf("%v, %v", p.State, p.Reason)
			}
		}
		b.must(NotAllowed, b.consent(id, int64(n)))
	}
	f(1, &command.CancelPayment{Partner: 1}, ReasonByPartner)
	f(2, &command.CancelPayment{}, ReasonByCustomer)
	f(3, &command.CancelPayment{Restored: true}, ReasonRestored)
	id := b.create(4)
	b.must(Done, &command.CancelPayment{PaymentId: id[:]})
	b.must(NotAllowed, &command.CancelPayment{PaymentId: id[:], Partner: 1}) // the customer has cancelled it
}

func TestBatch_TooManyCommandsAreRefusedAndLimitsFitTogether(t *testing.T) {
	l := DefaultLimits()
	l.BatchCommands = 1
	b := newBank(t, l)
	two := []*Command{wrap(named("command", "x"), &command.Unlock{Customer: 1}), wrap(named("command", "y"), &command.Unlock{Customer: 1})}
	results, _, err := b.m.Apply(1, &Batch{Version: Version, Term: 1, Commands: two}, nil, nil)
	if err != nil || len(results) != 2 || results[0].Verdict != BadCommand || results[1].Verdict != BadCommand {
		t.Errorf("%v, %v", results, err)
	}
	b.must(BadCommand, &command.OutboxDone{Partner: 1})
	b.must(BadCommand, &command.OutboxDone{Partner: 1, Delivery: 4})
	b.must(BadCommand, &command.OutboxDone{Partner: 1, Delivery: 1, Sequences: make([]uint64, l.OutboxIDs+1)})
	b.must(NotFound, &command.OutboxDone{Partner: 9, Delivery: 1})
	b.must(TooMany, &command.Expire{PaymentIds: make([][]byte, l.ExpireIDs+1)})
	b.must(BadCommand, &command.Expire{PaymentIds: [][]byte{{1}}})
}
