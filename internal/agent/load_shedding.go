package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/frontend/edge"
	"netbank/internal/agent/host"
	"netbank/internal/health"
	"netbank/internal/ticks"
	"netbank/session/derive"
)

// watchShedding registers the metric of load shedding.
func (a *Agent) watchShedding() error {
	err := a.registry.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_partner_shed_ratio", Help: "Part of new payments, 0 to 1, that this node refuses because its processors are needed for customers who are already there.",
	}, a.shedder.Part))
	if err != nil {
		return fmt.Errorf("bank: register the metric of refused payments: %w", err)
	}
	return nil
}

// sheddingConditions says that new payments are refused, if they are.
func (a *Agent) sheddingConditions() []health.Condition {
	if part := a.shedder.Part(); part > 0 {
		return []health.Condition{health.New("node.shedding", "percent", fmt.Sprintf("%.0f", 100*part))}
	}
	return nil
}

// contention says how other programs affect the checking of passwords.
func (a *Agent) contention() derive.Contention {
	if a.hashing == nil || a.config.Lab.AllowCheapHash {
		return derive.Contention{}
	}
	return a.hashing.Contention()
}

// contentionConditions says that other programs take this node's processors, if they do.
func (a *Agent) contentionConditions() []health.Condition {
	if a.contention().Lasting {
		return []health.Condition{health.New("node.contention")}
	}
	return nil
}

// runLoadShedding sheds new payments when admitted customers need the processors, until ctx is done.
func (a *Agent) runLoadShedding(ctx context.Context) {
	if a.hashing == nil || a.config.Lab.AllowCheapHash {
		return // it is not known how long sign-ins wait for a processor, or they need next to none
	}
	own, _ := host.OwnCPUTime()
	pid := a.hashing.PID()
	signIns := host.SchedStatOf(pid)
	for range ticks.Every(ctx.Done(), edge.ShedEvery) {
		lastOwn, last, lastPID := own, signIns, pid
		own, _ = host.OwnCPUTime()
		pid = a.hashing.PID()
		if signIns = host.SchedStatOf(pid); pid != lastPID {
			continue
		}
		// Threads that have ended take their times with them.
		u := edge.Used{All: time.Duration(host.Processors()) * edge.ShedEvery, Own: own - lastOwn, SignIns: max(signIns.Ran-last.Ran, 0), Waits: max(signIns.Waited-last.Waited, 0)}
		if !a.signingIn() { // only an import has passwords hashed
			u.Waits = 0
		}
		a.shedder.Observe(u)
		a.partnerShedder.divide(a.shedder.Part())
	}
}
