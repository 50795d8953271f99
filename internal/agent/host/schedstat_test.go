package host

import (
	"os"
	"testing"
	"time"
)

func TestProcessorTimeOfAProcessIsThatOfItsThreads(t *testing.T) {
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
