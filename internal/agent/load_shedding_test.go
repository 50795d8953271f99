package agent

import (
	"strings"
	"testing"

	"netbank/frontend/edge"
)

func TestOperatorIsToldWhenNewPaymentsAreRefused(t *testing.T) {
	a := new(Agent)
	if got := a.sheddingConditions(); got != nil {
		t.Errorf("%v", got)
	}
	a.shedder.Observe(edge.Used{Own: edge.ShedEvery, Waits: edge.ShedEvery})
	if got := a.sheddingConditions(); len(got) != 1 || !strings.Contains(got[0].Text, "refuses 50 % of new payments") {
		t.Errorf("%v", got)
	}
}
