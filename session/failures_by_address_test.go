package session

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"

	"netbank/cluster/journal"
)

func TestAddressIsLimitedByItsWrongSignIns(t *testing.T) {
	s := newFailuresByAddress(10)
	a, b := netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("2001:db8::ffff:1")
	other := netip.MustParseAddr("2001:db8:0:1::1")
	now := journal.Millis(1e12)
	for n := range AddressFailuresMax {
		if s.full(a, now) != 0 {
			t.Fatalf("full after %d", n)
		}
		s.count(b, 1, now) // the same /64
	}
	if wait := s.full(a, now); wait != AddressForgivenEvery {
		t.Fatalf("wait %v", wait)
	}
	if s.full(other, now) != 0 || s.full(netip.Addr{}, now) != 0 {
		t.Fatal("other addresses are refused too")
	}
	if s.count(a, -1, now); s.full(a, now) != 0 {
		t.Fatal("a right sign-in does not cancel a wrong one")
	}
	if s.count(a, 1, now); s.full(a, now+journal.Millis(AddressForgivenEvery.Milliseconds())) != 0 {
		t.Fatal("nothing is forgotten")
	}
}

// Thousands of customers sign in from behind a carrier's address, and one in three mistypes once. None of them may be
// refused.
func TestSharedAddressesLockNobodyOut(t *testing.T) {
	s := newFailuresByAddress(10)
	carrier := netip.MustParseAddr("192.0.2.1")
	now := journal.Millis(1e12)
	for n := range 100_000 {
		now += 10
		if s.full(carrier, now) != 0 {
			t.Fatalf("customer %d is refused", n)
		}
		if n%3 == 0 {
			s.count(carrier, 1, now)
		}
		s.count(carrier, -1, now)
	}
}

func TestEverythingIsBounded_AddressesAreForgottenFromTheLeast(t *testing.T) {
	s := newFailuresByAddress(20)
	worst := netip.MustParseAddr("192.0.2.1")
	for range AddressFailuresMax {
		s.count(worst, 1, 1e12)
	}
	address := netip.MustParseAddr("10.0.0.1")
	for range 1000 {
		s.count(address, 1, 1e12)
		if address = address.Next(); len(s.by) > 20 {
			t.Fatalf("%d addresses", len(s.by))
		}
	}
	if s.full(worst, 1e12) == 0 {
		t.Error("the address with the most wrong sign-ins was forgotten")
	}
}

// A correct sign-in takes a wrong one off the count. When the count is full, even correct sign-ins are refused.
func TestRightSignInCancelsAWrongOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		from := netip.MustParseAddr("192.0.2.1")
		now := journal.Millis(s.clock().UnixMilli())
		s.byAddress.count(from, AddressFailuresMax-1, now)
		if _, err := s.SignIn(Client{Address: from}, "anna", secret, soon()); err != nil {
			t.Fatal(err)
		}
		s.byAddress.count(from, 1, now)
		if _, err := s.SignIn(Client{Address: from}, "anna", secret, soon()); err != nil {
			t.Fatal(err)
		}
		s.byAddress.count(from, 10, now)
		if _, err := s.SignIn(Client{Address: from}, "anna", secret, soon()); !errors.Is(err, ErrAddress) {
			t.Fatalf("a full address: %v", err)
		}
	})
}

// Neighbours behind the same address may be attackers. Nothing that a customer does at her own device tells attackers
// that she is one.
func TestDeviceThatHasPaid_IsNeitherRefusedNorCountedWithItsNeighbours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t, newBank(t), dropped{})
		from := Client{Address: netip.MustParseAddr("192.0.2.1")}
		own := Client{Address: from.Address, Device: []byte(s.RememberDevice(signedIn(t, s).Session, nil))}
		f := func(from Client, password string, want error) {
			t.Helper()
			if _, err := s.SignIn(from, "anna", password, soon()); !errors.Is(err, want) || errors.Is(err, ErrLocked) {
				t.Errorf("SignIn = %v, want %v", err, want)
			}
		}
		s.byAddress.count(from.Address, AddressFailuresMax-1, journal.MillisOf(s.clock()))
		for range journal.LockAfter - 1 {
			f(own, "wrong password", ErrWrong)
		}
		f(from, "wrong password", ErrWrong)
		f(from, secret, ErrAddress)
		f(own, secret, nil)
	})
}

// The refusal costs an attacker no attempt, and comes without a commit and a hash in whose time a look-up would be lost.
func TestFullAddress_IsRefusedWithoutLookingUpWhoIsACustomer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		from := Client{Address: netip.MustParseAddr("192.0.2.1"), Device: []byte(s.RememberDevice(signedIn(t, s).Session, nil))}
		b.put(t, 8, "ben", secret)
		s.byAddress.count(from.Address, AddressFailuresMax, journal.MillisOf(s.clock()))
		b.named = nil
		for _, device := range [][]byte{nil, from.Device} { // an attacker may be a customer as well
			for _, name := range []string{"ben", "nobody"} {
				if _, err := s.SignIn(Client{Address: from.Address, Device: device}, name, secret, soon()); !errors.Is(err, ErrAddress) {
					t.Errorf("SignIn(%s) = %v", name, err)
				}
			}
		}
		if len(b.named) > 0 {
			t.Errorf("%q were looked up, and the time tells which of them are customers", b.named)
		}
	})
}

// An attacker who has an account signs in to it between guesses at other customers' passwords.
func TestRightSignInsOfOneCustomerDoNotCancelManyWrongOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		from := Client{Address: netip.MustParseAddr("192.0.2.1")}
		for n := range 2 * AddressFailuresMax {
			_, err := s.SignIn(from, fmt.Sprintf("customer-%d", n), "Summer2026", soon())
			if errors.Is(err, ErrAddress) {
				return
			}
			if _, err := s.SignIn(from, "anna", secret, soon()); err != nil && !errors.Is(err, ErrAddress) {
				t.Fatal(err)
			}
		}
		t.Errorf("%d guesses were taken", 2*AddressFailuresMax)
	})
}
