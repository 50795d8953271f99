//go:build slow

package system

import (
	"strings"
	"testing"
	"time"
)

func TestStandby_ReadyOnlyWhileWanted(t *testing.T) {
	withStandbys(t, func(b standbyBank) {
		b.ready(0)
		if out := b.says(0, "cluster status", "standby"); strings.Count(out, "!") > strings.Count(out, "Less than a tenth") { // the host's disk may be that full
			b.T.Errorf("a warning about idle workers:\n%s", out)
		}
		b.says(64, "scale out 3 --reason sale --yes", "available standby workers is 2", "init --standby")

		time.AfterFunc(2*time.Second, func() { b.Answers("http://" + b.four.Customer + "/") })
		b.change("scale out 1 --for 1h", "serving customers: node 4", "done: 1 worker")
		b.ready(0, b.four)
		b.change("scale in --wait 0s")
		time.AfterFunc(2*time.Second, func() { b.Answers("http://" + b.four.Customer + "/") })
		b.change("scale out 1 --for 1h", "done: 1 worker") // before node 4 has become idle
		b.change("scale in", "done: 0 workers")
		b.ready(0)

		b.change("plan activate sign-in-storm --for 1h") // asks for four
		b.ready(time.Second, b.four, b.five)
		b.change("plan deactivate")
		b.ready(time.Second)

		time.AfterFunc(2*time.Second, func() { b.Answers("http://" + b.five.Customer + "/") })
		b.says(75, "scale out 2 --reason sale --yes", "not reached all of them") // node 4's earlier customer does not count
	})
}
