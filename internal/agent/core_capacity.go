package agent

import (
	"context"
	"fmt"
	"math"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/ticks"
)

// capacityEvery is the time between two attempts to put --core-capacity into the journal.
const capacityEvery = 100 * time.Millisecond

// commitCapacityFlag makes --core-capacity the bank's first policy. With the fence 0, it never replaces an operator's.
func (a *Agent) commitCapacityFlag(ctx context.Context) {
	if a.config.CoreCapacity == 0 || a.node.Worker() {
		return
	}
	for range ticks.Every(ctx.Done(), capacityEvery) {
		policy := a.node.Policy()
		if policy.Version > 0 {
			return
		}
		if !a.node.Leading() {
			continue
		}
		put := &command.PutPolicy{
			CoreCapacity: new(uint32(a.config.CoreCapacity)), Operator: "netbank", Reason: "a coordinator was started with --core-capacity",
			Detail: fmt.Sprintf("the core's capacity is stated as %d payments a second", a.config.CoreCapacity),
		}
		for _, share := range policy.Shares {
			put.Shares = append(put.Shares, uint32(math.Round(share*journal.ShareWhole)))
		}
		_, _ = a.node.Submit(&journal.Command{Body: &command.Command_PutPolicy{PutPolicy: put}}, time.Now().Add(time.Second)) // the version tells
	}
}
