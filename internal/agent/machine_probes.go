package agent

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/internal/dialer"
	"netbank/internal/health"
	"netbank/internal/ticks"
)

const logProbeEvery = 5 * time.Second

// watchLog exports the number of dropped lines, and finds out when a failed log works again.
func (a *Agent) watchLog() {
	log := a.config.Log
	a.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "netbank_log_lines_dropped_total", Help: "Log lines that were lost because standard error was slow, blocked or closed.",
	}, func() float64 { return float64(log.Dropped()) }))
	if log == nil {
		return
	}
	a.background.Go(func() {
		for range ticks.Every(a.backgroundCtx.Done(), logProbeEvery) {
			log.Probe()
		}
	})
}

// refreshNames looks up the names in this node's settings, some of which may not be dialled for hours.
func (a *Agent) refreshNames() {
	if !a.config.Lab.OwnsProcess() {
		return
	}
	for range ticks.NowAndEvery(a.backgroundCtx.Done(), dialer.RefreshEvery) {
		for _, flag := range addressFlags(&a.config) {
			dialer.Default.Refresh(dialer.Host(flag[1]))
		}
	}
}

func (a *Agent) nameServerConditions() []health.Condition {
	if slow := dialer.Default.Slow(); len(slow) > 0 && a.config.Lab.OwnsProcess() {
		return []health.Condition{health.New("node.name-server", "name", slow[0])}
	}
	return nil
}
