package session

import (
	"errors"
	"testing"
	"testing/synctest"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// giveAway gives anna's id to carol, with the same password.
func (b *bank) giveAway(t *testing.T) {
	b.edit(anna, func(c *command.PutCustomer) {
		c.Username, c.Name, c.PasswordSealed, c.Person = "carol", "Carol", b.sealedPassword(t, anna, secret), command.Person_PERSON_OTHER
	})
}

// interrupted is a journal in which something happens just before a record is read.
type interrupted struct {
	*bank
	happen func()
}

func (i interrupted) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	i.happen()
	return i.bank.CustomerByID(id)
}

func TestAnotherPerson_NoSessionGetsTheOtherOnesProfile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		node := func(d Directory) *Store {
			s, err := New(Config{Directory: d, Opener: b.kek, Sealer: b.kek, Params: Cheap, AllowCheapHash: true})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(s.Close)
			return s
		}
		s := node(b)
		first := signedIn(t, s)
		device := []byte(s.RememberDevice(first.Session, nil))

		refused(t, node(interrupted{b, func() { b.giveAway(t) }}), first.Cookie, ErrReplaced)
		refused(t, s, first.Cookie, ErrReplaced)

		second, err := s.SignIn(Client{Device: device}, "carol", secret, soon())
		if err != nil || second.Session.Name != "Carol" || second.Session.KnownDevice {
			t.Fatalf("the second person's session is %+v, %v", second.Session, err)
		}
		behind := node(newBank(t))
		if got, err := behind.Open([]byte(second.Cookie)); !errors.Is(err, ErrReplaced) {
			t.Errorf("a node that has not applied the import opens %+v, %v", got, err)
		}
	})
}
