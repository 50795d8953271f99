package host

import (
	"os"
	"testing"
	"time"
)

func TestProcessorTimeOfAProcessIsThatOfItsThreads(t *testing.T) {
	if got, want := parseSchedStat("1500 2500 3\n"), (SchedStat{1500, 2500}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	for _, text := range []string{"", "1500", "a b c", "1 -"} {
		if got := parseSchedStat(text); got != (SchedStat{}) {
			t.Errorf("%q: %+v", text, got)
		}
	}
	before := SchedStatOf(os.Getpid())
	for began := time.Now(); time.Since(began) < 50*time.Millisecond; { // computes
	}
	if after := SchedStatOf(os.Getpid()); after.Ran <= before.Ran || after.Waited < before.Waited {
		t.Errorf("%+v after %+v", after, before)
	}
	if got := SchedStatOf(0); got != (SchedStat{}) {
		t.Errorf("without a process: %+v", got)
	}
}
