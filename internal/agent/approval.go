package agent

import (
	"context"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/health"
	"netbank/internal/ticks"
)

// approvalEvery is the time between two attempts to put --scale-approval into the journal.
const approvalEvery = 200 * time.Millisecond

// commitApprovalFlag puts the rule of --scale-approval into the journal, unless that has one. It waits for a leader.
func (a *Agent) commitApprovalFlag(ctx context.Context) {
	for range ticks.Every(ctx.Done(), approvalEvery) {
		if a.node.Operators().Rule != journal.ApprovalUnset {
			return
		}
		on := &command.SetApprovalRule{On: true, Reason: "a coordinator was started with --scale-approval"}
		_, _ = a.node.Submit(&journal.Command{Body: &command.Command_SetApprovalRule{SetApprovalRule: on}}, time.Now().Add(time.Second)) // the rule tells
	}
}

// approvalConditions says that the flag has no effect, which its operator would not expect.
func (a *Agent) approvalConditions() []health.Condition {
	if a.config.ScaleApproval && !a.node.Worker() && a.node.Operators().Rule == journal.ApprovalOff {
		return []health.Condition{health.New("advice.approval-flag")}
	}
	return nil
}
