package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

// carol returns a record under alice's id with another user name and other accounts.
func carol(person command.Person) *command.PutCustomer {
	c := customer(3, "carol")
	c.Id, c.PasswordSealed, c.Person = 1, []byte("carol's"), person
	return c
}

func TestAnotherPerson_IsToldByUserNameAndAccounts(t *testing.T) {
	const unstated, same, other = command.Person_PERSON_UNSTATED, command.Person_PERSON_SAME, command.Person_PERSON_OTHER
	f := func(person command.Person, username, name string, accountOf uint64, want Verdict, passkeys int) {
		t.Helper()
		b := newBank(t, DefaultLimits())
		b.must(Done, enrolment("key", 0, 1))
		c := customer(accountOf, username)
		c.Id, c.Name, c.Person, c.Accounts = 1, name, person, c.Accounts[:1]
		b.must(want, c)
		if a, _ := b.m.Access(1); len(b.passkeys()) != passkeys || a.InForce(1, b.now) != (passkeys == 1) {
			t.Errorf("%d passkeys are left, want %d; the access is %+v", len(b.passkeys()), passkeys, a)
		}
	}
	f(unstated, "carol", "carol", 3, Exists, 1)
	f(unstated, "carol", "alice", 3, Exists, 1)
	f(unstated, "alice.li", "Alice Li", 1, Done, 1)
	f(unstated, "alice", "alice", 3, Done, 1)
	f(same, "carol", "carol", 3, Done, 1)
	f(command.Person_PERSON_UNSPECIFIED, "carol", "carol", 3, Done, 1) // as in the journals of earlier versions
	f(other, "carol", "carol", 3, Done, 0)
	f(other, "carol", "alice", 1, Done, 0) // a joint account
	f(other, "alice", "carol", 1, Done, 0) // the user name goes with the id
	f(other, "alice", "alice", 3, Done, 0)
	f(other, "alice", "alice", 1, Done, 1)
	f(other, "bob", "bob", 3, NotAllowed, 1)
}

func TestAnotherPerson_MeansNothingInAnOlderBatch(t *testing.T) {
	for _, person := range []command.Person{command.Person_PERSON_UNSTATED, command.Person_PERSON_OTHER} {
		b := newBank(t, DefaultLimits())
		batch := &Batch{Version: VersionDiffers, Term: 1, Commands: []*Command{wrap(named("command", "old"), carol(person))}}
		results, _, err := b.m.Apply(1, batch, nil, nil)
		if err != nil || results[0].Verdict != Done || !results[0].Access.InForce(1, b.now) {
			t.Errorf("%v: %+v, %v; earlier versions take the record and keep the session", person, results, err)
		}
	}
}

func TestAnotherPerson_InheritsNothingButABlock(t *testing.T) {
	b := newBank(t, DefaultLimits())
	finished, open, next, last := b.create(1), b.create(2), b.create(3), b.create(4)
	b.must(Done, enrolment("alice's", 0, 1))
	for i, id := range []PaymentID{finished, open} {
		c := b.consent(id, int64(2+i))
		c.TotpMaxMinor = 100_000
		b.must(Done, c)
	}
	settle := func(id PaymentID) {
		b.must(Done, &command.Settle{PaymentId: id[:], Outcome: command.Outcome_OUTCOME_APPROVED, Source: command.Source_SOURCE_EXECUTOR, ResponseCode: "00"})
	}
	settle(finished)
	b.sent(Done, next, 11)
	b.sent(Done, last, 12)
	b.must(Done, changePassword(1, 1, "sealed", "chosen"))
	for range LockAfter {
		b.must(Done, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_PASSWORD})
		b.must(Done, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_MESSAGE})
	}
	b.must(Done, &command.BlockCustomer{Customer: 1, On: true, Reason: "fraud", Operator: "test"})

	b.must(Done, carol(command.Person_PERSON_OTHER))
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	if a, _ := b.m.Access(1); a != (Access{Epoch: epochsPerPerson, Ended: true, Blocked: true}) {
		t.Errorf("the access is %+v", a)
	}
	if c, _ := b.m.Customer("carol"); string(c.PasswordSealed) != "carol's" || c.PasswordChanged != 0 || len(c.Passkeys)+len(c.ByTOTP) != 0 {
		t.Errorf("the record is %+v", c)
	}
	b.must(Done, &command.BlockCustomer{Customer: 1, Reason: "another person", Operator: "test"})
	session := uint64(b.must(Done, &command.SignIn{Customer: 1}).Access.Epoch)
	hers := func(c *command.Authorise) *command.Authorise {
		c.SessionEpoch, c.DebtorAccount = session, account(3)
		return c
	}
	b.must(NoSession, b.byPasskey(next, "alice's", 0))
	b.must(FactorRefused, hers(b.byPasskey(next, "alice's", 0)))
	b.must(FactorUsed, hers(b.byMessage(next, 11)))
	b.must(FactorUsed, hers(b.byMessage(last, 12)))
	b.must(NotAllowed, hers(b.consent(open, 1)))
	b.must(Done, hers(b.consent(next, 1)))
	b.must(Attached, hers(b.consent(next, 1)))
	if page := b.m.PaymentsOf(nil, 1, PaymentID{}, 10); len(page) != 1 || page[0].ID != next {
		t.Errorf("her payments are %+v", page)
	}
	if page := b.m.PaymentsOf(nil, 1, open, 10); len(page) != 0 {
		t.Errorf("her older payments are %+v", page)
	}
	settle(open)
	if p := b.state(open, StateSettled); p.DebtorAccount != account(1) {
		t.Errorf("alice's payment was made from %s", p.DebtorAccount)
	}
}

func TestAnotherPerson_KeepsEverythingWhenTheLineIsImportedAgain(t *testing.T) {
	for _, accounts := range []int{0, 2} {
		b := newBank(t, DefaultLimits())
		line := carol(command.Person_PERSON_OTHER)
		line.Accounts = line.Accounts[:accounts]
		b.must(Done, line)
		passkey := enrolment("carol's", 0, 1)
		passkey.SessionEpoch = uint64(b.must(Done, &command.SignIn{Customer: 1}).Access.Epoch)
		b.must(Done, passkey)
		session := b.must(Done, changePassword(1, passkey.SessionEpoch, "carol's", "chosen")).Access.Epoch
		access := b.must(Done, line).Access
		if c, _ := b.m.CustomerByID(1); len(c.Passkeys) != 1 || string(c.PasswordSealed) != "chosen" || !access.InForce(session, b.now) {
			t.Errorf("with %d accounts, the record is %+v, the access %+v", accounts, c, access)
		}
	}
}
