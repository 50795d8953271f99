package customer

import (
	"time"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/frontend/web"
	"netbank/internal/waiting/pacing"
)

// waitCause is why customers wait in line. Apps get the value, and pages show the sentence line-cause-VALUE.
type waitCause string

const (
	causeBusy   waitCause = "busy"   // More customers come than the bank can serve.
	causeOutage waitCause = "outage" // The core is silent or cannot be reached, or the cluster cannot grant payments.
	causePaused waitCause = "paused" // Operators or a plan have closed confirmations or sign-ins.
)

func (w waitCause) sentenceKey() string { return "line-cause-" + string(w) }

// waitCause costs two atomic reads.
func (c *Pages) waitCause() waitCause {
	confirm, _ := c.Bank.Refused(gate.Confirm)
	signIn, _ := c.Bank.Refused(gate.SignIn)
	switch {
	case confirm.Reason == gate.Plan || signIn.Reason == gate.Plan:
		return causePaused
	case closed(confirm.Reason.String()):
		return causeOutage
	}
	return causeBusy
}

// waitRange returns the range in which a customer's turn is expected. While nobody can pay, the line's pace is that from
// before, and says nothing.
func (w waitCause) waitRange(pace *pacing.Pace, ahead int) (from, to time.Duration, known bool) {
	if w != causeBusy {
		return 0, 0, false
	}
	return pace.Wait(ahead)
}

// capacityReporter is a Bank that has the leader's report in memory.
type capacityReporter interface {
	Capacity() capacity.Report
}

var _ capacityReporter = (*cluster.Node)(nil)

// waitingNotice returns the notice of operators or of a plan in the request's language, or "".
func (c *Pages) waitingNotice(q *request) string {
	bank, ok := c.Bank.(capacityReporter)
	if !ok {
		return ""
	}
	switch notice := bank.Capacity().Notice; {
	case notice == nil:
		return ""
	case q.locale == web.Chinese:
		return notice.Chinese
	default:
		return notice.English
	}
}
