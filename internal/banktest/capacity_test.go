package banktest

import (
	"testing"
	"time"
)

func TestTheConfiguredCapacityHoldsUntilAnOperatorChangesIt(t *testing.T) {
	Run(t, func(b *Bank) {
		time.Sleep(time.Second)
		b.Operate(0, []string{"policy", "show"}, "can do 800 payments a second")
		b.Operate(0, []string{"policy", "set", "--core-capacity=500", "--reason=test", "--yes"})
		b.Restart()
		time.Sleep(time.Second)
		b.Operate(0, []string{"policy", "show"}, "can do 500 payments a second")
	}, "--core-capacity=800")
}
