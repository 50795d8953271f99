package agent

import (
	"context"
	"time"

	"netbank/cluster/scaling/expansion"
	"netbank/internal/agent/host"
	"netbank/internal/ticks"
)

// PressureEvery is the time between two measurements of how busy a node is.
const PressureEvery = time.Second

// measurePressure keeps this node's measurement of how busy it is up to date, until ctx is done.
func (a *Agent) measurePressure(ctx context.Context, d *listeners) {
	var meter expansion.Meter
	group, began := host.OwnCgroup(), time.Now()
	for range ticks.NowAndEvery(ctx.Done(), PressureEvery) {
		pool := a.sessions.Pool()
		r := expansion.Reading{
			At: time.Since(began), Hashing: pool.Worked, Workers: pool.Workers, Wait: pool.Wait,
			Full: max(d.customer.Full(), d.partner.Full()), Quiet: a.member != nil && a.activity.quiet(),
		}
		if a.config.Lab.OwnsProcess() {
			host.ReadCPU(&r, group)
		}
		pressure := meter.Read(r)
		a.pressure.Store(&pressure)
	}
}

// ownPressure returns this node's load for the autoscaler; nil: not known, or the node has no customers.
func (a *Agent) ownPressure() *expansion.Pressure {
	if !a.open.Load() || a.member != nil && !a.activity.served.Load() {
		return nil
	}
	return a.pressure.Load()
}
