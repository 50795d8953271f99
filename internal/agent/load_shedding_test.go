package agent

import (
	"os"
	"strings"
	"testing"
	"time"

	"netbank/frontend/edge"
)

func TestProcessorTimeOfAProcessIsThatOfItsThreads(t *testing.T) {
	if got, want := parseSchedStat("1500 2500 3\n"), (schedStat{1500, 2500}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	for _, text := range []string{"", "1500", "a b c", "1 -"} {
		if got := parseSchedStat(text); got != (schedStat{}) {
			t.Errorf("%q: %+v", text, got)
		}
	}
	before := schedStatOf(os.Getpid())
	for began := time.Now(); time.Since(began) < 50*time.Millisecond; { // computes
	}
	if after := schedStatOf(os.Getpid()); after.ran <= before.ran || after.waited < before.waited {
		t.Errorf("%+v after %+v", after, before)
	}
	if got := schedStatOf(0); got != (schedStat{}) {
		t.Errorf("without a process: %+v", got)
	}
}

func TestOperatorIsToldWhenNewPaymentsAreRefused(t *testing.T) {
	a := new(Agent)
	if got := a.sheddingConditions(); got != nil {
		t.Errorf("%q", got)
	}
	a.shedder.Observe(edge.Used{Own: edge.ShedEvery, Waits: edge.ShedEvery})
	if got := a.sheddingConditions(); len(got) != 1 || !strings.Contains(got[0].Text, "refuses 50 % of new payments") {
		t.Errorf("%q", got)
	}
}
