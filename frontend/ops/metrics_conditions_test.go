package ops

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"netbank/internal/health"
)

func TestANodeThatHangsKeepsItsLastConditions_AndASlowOneDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers := make(chan []Condition, 1)
		defer close(answers)
		c := conditionCollector{read: func() []Condition { return <-answers }}
		f := func(want ...health.Code) {
			t.Helper()
			began := time.Now()
			got := c.current()
			same := slices.EqualFunc(got, want, func(c Condition, code health.Code) bool { return c.Code == code })
			if took := time.Since(began); !same || took > GlanceTimeout {
				t.Errorf("after %v: %+v, want %v", took, got, want)
			}
		}
		answers <- []Condition{health.New("node.gateway")}
		f("gateway-failing")
		f("gateway-failing", "unresponsive")
		time.AfterFunc(ReadDialTimeout+MissingAfter, func() { answers <- nil })
		f()
	})
}
