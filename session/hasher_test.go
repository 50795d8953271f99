package session

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"netbank/cluster/journal"
)

// unknownDevice is somebody on a device that has never paid.
func unknownDevice() journal.CustomerID { return 0 }

func TestPoolHashesABoundedNumberAtOnceAndRefusesBeyondItsQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHasher(2, 3, time.Minute)
		var atOnce, most int
		var mu sync.Mutex
		h.matches = func(Hash, string) bool {
			mu.Lock()
			atOnce++
			most = max(most, atOnce)
			mu.Unlock()
			time.Sleep(20 * time.Millisecond)
			mu.Lock()
			atOnce--
			mu.Unlock()
			return true
		}
		var all sync.WaitGroup
		busy := 0
		for range 20 {
			p, err := h.reserve(time.Now().Add(time.Minute), unknownDevice)
			if err != nil {
				if !errors.Is(err, ErrBusy) {
					t.Fatal(err)
				}
				busy++
				continue
			}
			all.Go(func() {
				if err := p.await(time.Now().Add(time.Minute)); err != nil {
					t.Error(err)
				}
				hashOnce(p)
				p.release()
			})
		}
		synctest.Wait()
		if h.queued() != 3 || h.running.Load() != 2 {
			t.Fatalf("%d wait, %d run", h.queued(), h.running.Load())
		}
		all.Wait()
		if busy != 15 || most != 2 {
			t.Fatalf("%d refused, %d at once; want 15 and 2", busy, most)
		}
		if h.running.Load() != 0 || h.reserved.Load() != 0 {
			t.Fatal("a place was not released")
		}
		if got := testutil.ToFloat64(h.refused.WithLabelValues("queue-full")); got != 15 {
			t.Fatalf("the metric counts %v refusals", got)
		}
	})
}

func TestPoolRefusesWhatWouldBeTooLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHasher(1, 100, time.Minute)
		now := time.Now()
		f := func(budget time.Duration, want error) {
			t.Helper()
			if _, err := h.reserve(now.Add(budget), unknownDevice); !errors.Is(err, want) {
				t.Fatalf("reserve for %s = %v, want %v", budget, err, want)
			}
		}
		f(0, ErrBusy)
		f(meanAtFirst, nil)
		f(meanAtFirst, ErrBusy)
		f(2*meanAtFirst, nil)
		f(-time.Second, ErrBusy)
		if h.rate() != 100 {
			t.Fatalf("rate %v, want 100 a second", h.rate())
		}
	})
}

// A bank that has just started on a busy machine waits for its hashing process with the first passwords, while many
// customers wait.
func TestTwoSlowHashesDoNotMakeThePoolRefuse(t *testing.T) {
	h := newHasher(2, 256, 2*time.Second)
	h.recordDuration(time.Second)
	h.recordDuration(time.Second)
	for n := range 24 {
		if _, err := h.reserve(time.Now().Add(5*time.Second), unknownDevice); err != nil {
			t.Fatalf("with %d before him: %v", n, err)
		}
	}
	for range 40 { // now it really is slow
		h.recordDuration(time.Second)
	}
	if _, err := h.reserve(time.Now().Add(5*time.Second), unknownDevice); !errors.Is(err, ErrBusy) {
		t.Fatalf("hashes take a second, but the 25th sign-in was admitted: %v", err)
	}
}

func TestOverloadDoesNotUseUpAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		s.hasher.matches = func(h Hash, password string) bool {
			time.Sleep(20 * time.Millisecond)
			return h.matches(password)
		}
		var all sync.WaitGroup
		var mu sync.Mutex
		outcome := map[string]int{}
		for range 200 {
			all.Go(func() {
				_, err := s.SignIn(nowhere, "anna", secret, time.Now().Add(time.Second))
				mu.Lock()
				defer mu.Unlock()
				outcome[outcomeOf(err)]++
			})
		}
		all.Wait()
		if outcome["busy"] == 0 || outcome["busy"]+outcome["ok"]+outcome["wrong"]+outcome["locked"] != 200 {
			t.Fatalf("outcomes %v", outcome)
		}
		if b.count("attempt") != 200-outcome["busy"] {
			t.Fatalf("%d attempts were counted, with outcomes %v", b.count("attempt"), outcome)
		}
	})
}

func TestOverload_ChangingThePasswordIsRefusedWithoutAnAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		session := signedIn(t, s).Session
		f := func(what string) {
			t.Helper()
			attempts, places := b.count("attempt"), s.hasher.reserved.Load()
			if _, err := s.PreparePassword(session, secret, chosen, soon()); !errors.Is(err, ErrBusy) {
				t.Errorf("%s: PreparePassword = %v", what, err)
			}
			if b.count("attempt") != attempts || s.hasher.reserved.Load() != places {
				t.Errorf("%s: %d attempts were counted, %d places are taken; want %d and %d", what, b.count("attempt"), s.hasher.reserved.Load(), attempts, places)
			}
		}
		for range turnsPerWorker * s.hasher.workers.Load() {
			s.hasher.turns.Take() <- struct{}{}
		}
		f("no turn in time")
		s.hasher.reserved.Store(s.hasher.places.Load())
		f("no place")
	})
}

// While there is no leader, every sign-in fails after it has taken a place. Nobody could sign in afterwards if they kept it.
func TestEverythingIsBounded_WhoeverFailsGivesThePlaceBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		session := signedIn(t, s).Session
		b.fail = errors.New("no leader")
		if _, err := s.SignIn(nowhere, "anna", secret, soon()); !errors.Is(err, ErrUnavailable) {
			t.Errorf("SignIn = %v", err)
		}
		if _, err := s.PreparePassword(session, secret, "a new password, longer", soon()); !errors.Is(err, ErrUnavailable) {
			t.Errorf("PreparePassword = %v", err)
		}
		if places, turns := s.hasher.reserved.Load(), s.hasher.turns.Taken(); places != 0 || turns != 0 {
			t.Errorf("%d places and %d turns are still taken", places, turns)
		}
	})
}

func TestMeanFollowsTheMeasuredTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHasher(1, 1, time.Minute)
		h.matches = func(Hash, string) bool { time.Sleep(100 * time.Millisecond); return true }
		for range 100 {
			p, err := h.reserve(time.Now().Add(time.Minute), unknownDevice)
			if err != nil {
				t.Fatal(err)
			}
			hashOnce(p)
		}
		if mean := time.Duration(h.mean.Load()); mean < 99*time.Millisecond || mean > 100*time.Millisecond {
			t.Fatalf("mean %s", mean)
		}
	})
}

func TestMetricsAreLintedAndCountByResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		registry := prometheus.NewPedanticRegistry()
		s, err := New(Config{Directory: b, Opener: b.kek, Sealer: b.kek, Params: Cheap, AllowCheapHash: true, Registerer: registry})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		s.hasher.matches = func(h Hash, password string) bool { time.Sleep(time.Millisecond); return h.matches(password) }
		in := signedIn(t, s)
		opened(t, s, in.Cookie)
		refused(t, s, "", ErrNoSession)
		if _, err := s.SignIn(nowhere, "anna", "wrong password", soon()); !errors.Is(err, ErrWrong) {
			t.Fatal(err)
		}
		if _, err := checkCode(s, in.Session, codeAt(t, time.Now()), soon()); err != nil {
			t.Fatal(err)
		}
		if s.SignInsPerSecond() <= 0 {
			t.Fatal("no sign-in succeeds")
		}
		if p := s.Pool(); p.Workers < 1 || p.Worked <= 0 || p.Wait != 0 {
			t.Fatalf("after two sign-ins the pool is %+v", p)
		}
		problems, err := testutil.GatherAndLint(registry)
		if err != nil || len(problems) != 0 {
			t.Fatalf("lint: %v, %v", problems, err)
		}
		want := `
# HELP netbank_signin_total Sign-ins by result: ok, wrong, locked, blocked, malformed, busy, address, unavailable, credential, no-key.
# TYPE netbank_signin_total counter
netbank_signin_total{result="ok"} 1
netbank_signin_total{result="wrong"} 1
# HELP netbank_signin_codes_total Authenticator codes checked, by result: ok, wrong, locked, used, replaced, ended, blocked, unavailable, credential.
# TYPE netbank_signin_codes_total counter
netbank_signin_codes_total{result="ok"} 1
# HELP netbank_session_opened_total Session cookies checked, by result: ok, none, idle, expired, replaced, ended, blocked.
# TYPE netbank_session_opened_total counter
netbank_session_opened_total{result="none"} 1
netbank_session_opened_total{result="ok"} 1
`
		if err := testutil.GatherAndCompare(registry, strings.NewReader(want), "netbank_signin_total", "netbank_signin_codes_total", "netbank_session_opened_total"); err != nil {
			t.Fatal(err)
		}
		if _, err := New(Config{Directory: b, Opener: b.kek, Sealer: b.kek, Params: Cheap, AllowCheapHash: true, Registerer: registry}); err == nil {
			t.Fatal("metrics were registered twice")
		}
		if outcomeOf(errors.New("x")) != "error" {
			t.Fatal("an error without a name")
		}
	})
}

// The waiting room calls no more customers than can sign in. A hash that had to wait for a processor must not stop it.
func TestPoolsRateIsSteady(t *testing.T) {
	h := newHasher(2, 3, time.Minute)
	f := func(hashes int, each time.Duration, least, most float64) {
		t.Helper()
		for range hashes {
			h.recordDuration(each)
		}
		if r := h.rate(); r < least || r > most {
			t.Errorf("after %d hashes of %v: %.0f a second, want %.0f to %.0f", hashes, each, r, least, most)
		}
	}
	f(0, 0, 200, 200)
	f(2000, 200*time.Microsecond, 8000, 10_500)
	f(1, time.Second, 7500, 10_500)
	f(200, 200*time.Microsecond, 7500, 10_500)
	f(1000, 20*time.Millisecond, 100, 110) // another machine, or other parameters
	f(1, 20*time.Second, 95, 110)
}

func TestPoolWithoutAProcessorStillAnnouncesASignInPerSecondAndWorker(t *testing.T) {
	const workers = 2
	h := newHasher(workers, 1, time.Second)
	for range 10 * lastingOver {
		h.recordDuration(10 * time.Second)
	}
	if got := h.rate(); got < workers {
		t.Errorf("after hashes of 10 s, %v sign-ins a second are announced", got)
	}
}

// hashOnce computes one hash in a place, and leaves it.
func hashOnce(p *reservation) {
	defer p.release()
	p.work(func() { p.pool.matches(Hash{}, "") })
}

func TestHasher_OnlyALastingSlowdownShortensALongQueue(t *testing.T) {
	f := func(slowHashes int, wantRefused bool) {
		t.Helper()
		h := newHasher(2, 4096, 28*time.Second)
		for range 4 * lastingOver {
			h.recordDuration(15 * time.Millisecond)
		}
		for range slowHashes {
			h.recordDuration(100 * time.Millisecond)
		}
		h.reserved.Store(1500)
		if _, err := h.reserve(time.Now().Add(time.Minute), func() journal.CustomerID { return 0 }); (err != nil) != wantRefused {
			t.Errorf("after %d slow hashes: %v", slowHashes, err)
		}
	}
	f(meanOver, false)
	f(lastingOver, true)
}
