package host

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMoreThreadsThanProcessorsUnlessGOMAXPROCSIsSet(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	n := int(processors.Load())
	f := func(environment string, want int) {
		t.Helper()
		t.Setenv("GOMAXPROCS", environment)
		runtime.GOMAXPROCS(n)
		raiseGOMAXPROCS()
		if got := runtime.GOMAXPROCS(0); got != want || int(processors.Load()) != n {
			t.Errorf("with GOMAXPROCS=%q Go runs %d threads, want %d; %d processors, want %d", environment, got, want, processors.Load(), n)
		}
	}
	f("", n+inSystemCalls)
	f("", n+inSystemCalls) // once more, when the bank has other processors than before
	f(strconv.Itoa(n), n)
}

func TestTheShareOfProcessorsChangesWithTheLimitOfTheControlGroup(t *testing.T) {
	group := t.TempDir()
	share := shareOfProcessors(group)
	limit := func(most string) string {
		t.Helper()
		if err := os.WriteFile(filepath.Join(group, "cpu.max"), []byte(most), 0o600); err != nil {
			t.Fatal(err)
		}
		return share()
	}
	two, eight := limit("200000 100000"), limit("800000 100000")
	if two == eight || eight != share() {
		t.Errorf("with two processors it is %q, with eight %q, and then %q", two, eight, share())
	}
}

func TestABankAdaptsWhenItMayUseOtherProcessors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var share, adapted atomic.Int64 // share stands for all that the number of processors depends on
		go onChange(ctx, func() string { return strconv.FormatInt(share.Load(), 10) }, func() { adapted.Add(1) })
		f := func(processors, want int64) {
			t.Helper()
			share.Store(processors)
			time.Sleep(3 * processorsPollEvery)
			if synctest.Wait(); adapted.Load() != want {
				t.Errorf("with %d processors it has adapted %d times, want %d", processors, adapted.Load(), want)
			}
		}
		f(0, 1)
		f(8, 2)
		f(2, 3)
		cancel()
	})
}
