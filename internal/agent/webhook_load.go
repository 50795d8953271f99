package agent

import (
	"runtime/metrics"
	"time"

	"netbank/cluster"
	"netbank/internal/agent/host"
)

// nodeLoad implements webhook.Load.
type nodeLoad struct{ node *cluster.Node }

// IdleProcessors asks Go's scheduler, which knows it for this very moment; the kernel's figures are averages over longer
// than a confirmation takes. Go's own idle threads say nothing, because there are more than processors (see package host).
func (nodeLoad) IdleProcessors() int {
	goroutines := [...]metrics.Sample{{Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(goroutines[:])
	others := int64(goroutines[0].Value.Uint64()+goroutines[1].Value.Uint64()) - 1
	return max(0, host.Processors()-int(others))
}

// Undelivered implements webhook.Load.
func (l nodeLoad) Undelivered() int { return l.node.Status().Counts.Outbox }

// outboxLag returns how far webhooks have fallen behind, if this node leads.
func (a *Agent) outboxLag() time.Duration {
	if hooks := a.hooks.Load(); hooks != nil {
		return hooks.Lag()
	}
	return 0
}
