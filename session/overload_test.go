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
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"netbank/cluster/journal"
	"netbank/session/derive"
)

// overloadResult is the result of an overload of sign-ins.
type overloadResult struct {
	answered, refused int
	slowest           time.Duration // the longest time until an answer
	late              int           // refused, but not at once
	longest           time.Duration // the longest time until a refusal
	least, most       time.Duration // shortest and longest RetryAfter
}

// overload sends sign-ins at regular intervals to a pool of two workers. hash returns how long a hash takes that begins at
// a time since the start. A commit takes 5 ms.
func overload(t *testing.T, every, lasts time.Duration, hash func(since time.Duration) time.Duration) (overloadResult, *bank, *Store) {
	t.Helper()
	b := newBank(t)
	b.before = func(*journal.Command) { time.Sleep(5 * time.Millisecond) }
	b.answer["attempt"] = journal.NotFound // as for any unknown name, without the cost of thousands of commits
	s := newStore(t, b, dropped{})
	s.hasher = newHasher(2, 256, Limits{}.withDefaults(true).SignInWait)
	began := time.Now()
	s.hasher.matches = func(Hash, string) bool {
		time.Sleep(hash(time.Since(began)))
		return false
	}
	var (
		all sync.WaitGroup
		mu  sync.Mutex
		sum overloadResult
	)
	for time.Since(began) < lasts {
		all.Go(func() {
			came := time.Now()
			_, err := s.SignIn(nowhere, "nobody", secret, came.Add(5*time.Second))
			took := time.Since(came)
			mu.Lock()
			defer mu.Unlock()
			var busy *BusyError
			if errors.As(err, &busy) {
				if sum.refused == 0 || busy.RetryAfter < sum.least {
					sum.least = busy.RetryAfter
				}
				sum.refused++
				sum.most = max(sum.most, busy.RetryAfter)
				sum.longest = max(sum.longest, took)
				if took > 0 {
					sum.late++
				}
				return
			}
			sum.answered++
			sum.slowest = max(sum.slowest, took)
		})
		time.Sleep(every)
	}
	all.Wait()
	return sum, b, s
}

func TestStorm_AdmittedSignInsMeetTheObjectiveAndOthersAreRefusedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// A hash takes 20 ms, so two workers do 100 a second. Two thousand customers a second come, for a minute.
		sum, b, s := overload(t, time.Second/2000, time.Minute, func(time.Duration) time.Duration { return 20 * time.Millisecond })
		if sum.slowest > SignInObjective {
			t.Errorf("an admitted sign-in took %s, the objective is %s", sum.slowest, SignInObjective)
		}
		if sum.late != 0 {
			t.Errorf("%d were refused after up to %s, want at once", sum.late, sum.longest)
		}
		// Sign-ins that are in the queue at the end are answered as well.
		if atLeast, atMost := 60*100, 60*100+2*100; sum.answered < atLeast || sum.answered > atMost {
			t.Errorf("%d were answered, the workers could do %d to %d", sum.answered, atLeast, atMost)
		}
		if sum.answered+sum.refused != 120_000 {
			t.Errorf("%d answered and %d refused of 120,000", sum.answered, sum.refused)
		}
		if n := b.count("attempt"); n != sum.answered {
			t.Errorf("%d attempts were counted of %d that were answered", n, sum.answered)
		}
		// Measured times say that the queue is worked off within its bound.
		if sum.least < time.Second || sum.most > 2*time.Second {
			t.Errorf("refused sign-ins got a retry time of %s to %s", sum.least, sum.most)
		}
		if got := testutil.ToFloat64(s.hasher.refused.WithLabelValues("too-late")); int(got) != sum.refused {
			t.Errorf("the metric counts %v refusals of %d", got, sum.refused)
		}
		if s.hasher.reserved.Load() != 0 || s.hasher.turns.Taken() != 0 || s.hasher.busy.Taken() != 0 {
			t.Error("a place, a turn or a worker was not released")
		}
	})
}

func TestStorm_SlowerHashesCostNoAttemptsAndMeetTheObjective(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// Ten seconds into the overload other work needs the processors, and a hash takes five times as long. Ten seconds
		// later everything is normal again.
		sum, b, s := overload(t, time.Millisecond, 30*time.Second, func(since time.Duration) time.Duration {
			if since > 10*time.Second && since < 20*time.Second {
				return 200 * time.Millisecond
			}
			return 40 * time.Millisecond
		})
		if sum.slowest > SignInObjective {
			t.Errorf("an admitted sign-in took %s, the objective is %s", sum.slowest, SignInObjective)
		}
		if sum.late == 0 || sum.late > 100 || sum.longest > 2*time.Second {
			t.Errorf("%d were refused late, after up to %s; want those who were waiting when it began, after 2 s", sum.late, sum.longest)
		}
		if n := b.count("attempt"); n != sum.answered {
			t.Errorf("%d attempts were counted of %d that were answered", n, sum.answered)
		}
		if got := testutil.ToFloat64(s.hasher.refused.WithLabelValues("waited")); int(got) != sum.late {
			t.Errorf("the metric counts %v late refusals of %d", got, sum.late)
		}
		if want := 20*50 + 10*10; sum.answered < want-10 || sum.answered > want+110 {
			t.Errorf("%d were answered, the workers could do %d", sum.answered, want)
		}
	})
}

// An attacker with a list of leaked passwords and ten thousand addresses sends more guesses than the pool can check, and no
// address has too many. Customers could not sign in either.
func TestStorm_OfGuessesFromManyAddressesKeepsNoCustomerOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		s.hasher = newHasher(2, 256, Limits{}.withDefaults(true).SignInWait)
		own := Client{Device: []byte(s.RememberDevice(signedIn(t, s).Session, nil))}
		s.hasher.matches = func(_ Hash, password string) bool {
			time.Sleep(20 * time.Millisecond)
			return password == secret
		}
		var all sync.WaitGroup
		over := make(chan struct{})
		all.Go(func() { // a thousand a second
			for n := 0; ; n++ {
				select {
				case <-over:
					return
				case <-time.After(time.Millisecond):
					from := Client{Address: netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)})}
					all.Go(func() { _, _ = s.SignIn(from, fmt.Sprint("customer-", n), "Summer2026", soon()) })
				}
			}
		})
		time.Sleep(5 * time.Second)
		for range 20 {
			came := time.Now()
			if _, err := s.SignIn(own, "anna", secret, soon()); err != nil || time.Since(came) > SignInObjective {
				t.Errorf("SignIn = %v, after %v", err, time.Since(came))
			}
		}
		close(over)
		all.Wait()
	})
}

func TestPoolThatWasSlowStillAdmitsIfAWorkerIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHasher(1, 10, 2*time.Second)
		h.mean.Store(int64(time.Hour))
		h.matches = func(Hash, string) bool { time.Sleep(20 * time.Millisecond); return true }
		for range 300 {
			p, err := h.reserve(time.Now().Add(time.Second), unknownDevice)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := h.reserve(time.Now().Add(time.Second), unknownDevice); err == nil && h.mean.Load() > int64(time.Second) {
				t.Fatal("a second sign-in was admitted, to wait for an hour")
			} else if err == nil {
				return // as fast as ever
			}
			hashOnce(p)
		}
		t.Fatalf("the pool's estimate for a hash is %s after 300 of 20 ms", time.Duration(h.mean.Load()))
	})
}

func TestSuspendedMachineIsNotMistakenForASlowOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHasher(1, 10, 2*time.Second)
		h.matches = func(Hash, string) bool { time.Sleep(time.Hour); return true }
		p, err := h.reserve(time.Now().Add(time.Second), unknownDevice)
		if err != nil {
			t.Fatal(err)
		}
		hashOnce(p)
		if mean := time.Duration(h.mean.Load()); mean > 100*time.Millisecond {
			t.Fatalf("mean %s", mean)
		}
	})
}

// elsewhere computes hashes like another process, or fails.
type elsewhere struct {
	asked atomic.Int64
	err   error
}

func (e *elsewhere) Key(r *derive.Request) ([]byte, error) {
	e.asked.Add(1)
	if e.err != nil {
		return nil, e.err
	}
	return r.Key(), nil
}

func TestHashesAreComputedElsewhereOrHereIfThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		d := &elsewhere{}
		s, err := New(Config{Directory: b, Opener: b.kek, Sealer: b.kek, Params: Cheap, AllowCheapHash: true, Deriver: d})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		f := func(password string, want error, fallbacks float64) {
			t.Helper()
			before := d.asked.Load()
			if _, err := s.SignIn(nowhere, "anna", password, soon()); !errors.Is(err, want) {
				t.Fatalf("SignIn = %v, want %v", err, want)
			}
			if d.asked.Load() != before+1 {
				t.Fatal("the other process was not asked for the hash")
			}
			if got := testutil.ToFloat64(s.hasher.fallback); got != fallbacks {
				t.Fatalf("%v hashes were computed in this process, want %v", got, fallbacks)
			}
		}
		f(secret, nil, 0)
		f("wrong password", ErrWrong, 0)
		d.err = derive.ErrGone
		f(secret, nil, 1)
		f("wrong password", ErrWrong, 2)
	})
}

func TestImportsAreHashedElsewhereOrHereIfThatFails(t *testing.T) {
	f := func(d *elsewhere) {
		t.Helper()
		phc, err := HashPasswordBy(d, secret, Cheap)
		if err != nil {
			t.Fatal(err)
		}
		h, err := ParseHash(phc)
		if err != nil || !h.matches(secret) || h.matches("wrong password") || d.asked.Load() != 1 {
			t.Fatalf("%v; asked %d times", err, d.asked.Load())
		}
	}
	f(&elsewhere{})
	f(&elsewhere{err: derive.ErrGone})
}

func TestEverythingIsBounded_WhatCanBeStoredCanBeHashedElsewhere(t *testing.T) {
	if utf8.UTFMax*PasswordMax > derive.PasswordMax || saltMax > derive.SaltMax || digestMax > derive.KeyMax ||
		MemoryMaxKiB > derive.MemoryMaxKiB || PassesMax > derive.PassesMax || LanesMax > derive.LanesMax {
		t.Fatal("a limit for stored hashes is above that of the hashing process")
	}
}
