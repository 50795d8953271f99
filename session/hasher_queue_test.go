package session

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
)

// withLongQueue runs a test on one worker whose hash takes 100 ms, with the wait of a bank that has a line.
func withLongQueue(t *testing.T, test func(*testing.T, *bank, *Store)) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		s.hasher = newHasher(1, 4096, 28*time.Second)
		s.hasher.matches = func(_ Hash, password string) bool {
			time.Sleep(100 * time.Millisecond)
			return password == secret
		}
		s.hasher.calibrate(s.dummy)
		test(t, b, s)
	})
}

func halfAMinute() time.Time { return time.Now().Add(30 * time.Second) }

func TestLongQueue_TwentySecondsOfPasswordsAreAllChecked(t *testing.T) {
	withLongQueue(t, func(t *testing.T, b *bank, s *Store) {
		if got := s.SignInsPerSecond(); got != 10 {
			t.Errorf("a cold pool expects %v a second", got)
		}
		for i := range 200 {
			b.put(t, journal.CustomerID(100+i), fmt.Sprint("customer-", i), secret)
		}
		var all sync.WaitGroup
		for i := range 200 {
			all.Go(func() {
				if _, err := s.SignIn(nowhere, fmt.Sprint("customer-", i), secret, halfAMinute()); err != nil {
					t.Error(err)
				}
			})
		}
		if synctest.Wait(); s.Pool().Waiting != 199 {
			t.Errorf("%+v", s.Pool())
		}
		all.Wait()
	})
}

func TestLongQueue_IsShortDuringAFlood(t *testing.T) {
	for name, password := range map[string]string{"nobody": "Summer2026", "mallory": secret} {
		withLongQueue(t, func(t *testing.T, b *bank, s *Store) {
			b.put(t, 8, "mallory", secret)
			own := Client{Device: []byte(s.RememberDevice(signedIn(t, s).Session, nil))}
			var all sync.WaitGroup
			for range 800 {
				all.Go(func() { _, _ = s.SignIn(nowhere, name, password, halfAMinute()) })
				time.Sleep(10 * time.Millisecond)
			}
			came := time.Now()
			if _, err := s.SignIn(own, "anna", secret, halfAMinute()); err != nil || time.Since(came) > SignInObjective {
				t.Errorf("beside %s: SignIn = %v, after %v", name, err, time.Since(came))
			}
			all.Wait()
		})
	}
}

func TestLongQueue_GivesAnAddressNoMoreGuesses(t *testing.T) {
	withLongQueue(t, func(t *testing.T, b *bank, s *Store) {
		from := Client{Address: netip.MustParseAddr("192.0.2.1")}
		s.byAddress.count(from.Address, AddressFailuresMax-1, b.Now())
		var all sync.WaitGroup
		var stopped atomic.Int64
		for range 100 {
			all.Go(func() {
				if _, err := s.SignIn(from, "nobody", "Summer2026", halfAMinute()); errors.Is(err, ErrAddress) {
					stopped.Add(1)
				}
			})
		}
		if all.Wait(); stopped.Load() < 100-20-turnsPerWorker { // those of shortWait are checked
			t.Errorf("%d of 100 were stopped", stopped.Load())
		}
	})
}

func TestLongQueue_CodeThatFreezesCountsAsOfItsArrival(t *testing.T) {
	withLongQueue(t, func(t *testing.T, b *bank, s *Store) {
		time.Sleep(time.Until(time.Now().Truncate(CodeStep).Add(2*CodeStep - time.Second)))
		var all sync.WaitGroup
		defer all.Wait()
		for range 20 {
			all.Go(func() { _, _ = s.SignIn(nowhere, "nobody", secret, halfAMinute()) })
		}
		synctest.Wait()
		if _, err := s.FreezeByPasswordOrCode(nowhere, "anna", "", codeAt(t, time.Now().Add(-CodeStep)), halfAMinute()); err != nil {
			t.Error(err)
		}
	})
}
