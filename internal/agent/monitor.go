package agent

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/capacity"
	"netbank/cluster/monitor"
	"netbank/cluster/peer"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
	"netbank/frontend/edge"
	"netbank/frontend/ops"
)

// signInsWaitFrom is the wait for a password check that is reported to the monitor.
const signInsWaitFrom = time.Second

// arrivals counts what comes to this node.
type arrivals struct {
	visits, checks atomic.Int64
	listeners      []*edge.Listener // set before the monitor runs
}

// countVisits wraps the handler of the customer pages. Only pages of payments count: monitoring may ask for others.
func (t *arrivals) countVisits(next fasthttp.RequestHandler) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		if bytes.HasPrefix(ctx.Path(), []byte("/pay/")) && !ctx.IsHead() {
			t.visits.Add(1)
		}
		next(ctx)
	}
}

// openMonitor starts this node's monitor. levers is nil on a worker, which never leads.
func (a *Agent) openMonitor(levers ops.Levers) (err error) {
	c := monitor.Config{
		ID: 1, Node: a.node, Members: a.monitoredMembers, Leader: func() *verdict.Report { return nil },
		Bottleneck: func() verdict.Bottleneck { _, found := levers.Watch(); return bottleneckOf(found) },
		Registerer: a.registry, Logger: a.logger,
	}
	if a.config.HasLine() {
		c.ConfirmWait = a.config.ConfirmWait
	}
	if a.member != nil {
		c.ID, c.Leader = uint32(a.member.ID()), func() *verdict.Report { return a.member.LeaderReport().Verdict }
	}
	if a.monitor, err = monitor.New(c); err != nil {
		return err
	}
	a.capacity = &monitor.Capacity{Node: a.node, Monitor: a.monitor, Leader: func() *capacity.Report { return nil }}
	if a.member != nil {
		a.capacity.Leader = func() *capacity.Report { return a.member.LeaderReport().Capacity }
	}
	a.background.Go(func() { a.monitor.Run(a.backgroundCtx) })
	a.background.Go(func() { a.capacity.Run(a.backgroundCtx) })
	return nil
}

func bottleneckOf(found *expansion.Finding) verdict.Bottleneck {
	switch {
	case found == nil:
	case found.Limit == expansion.LimitCore:
		return verdict.BottleneckCore
	case found.Limit == expansion.LimitSignIn:
		return verdict.BottleneckSignIn
	case found.Limit == expansion.LimitMessages:
		return verdict.BottleneckMessages
	case found.Limit == expansion.LimitIdentityProvider:
		return verdict.BottleneckProvider
	case found.Limit.Helps():
		return verdict.BottleneckNodes
	}
	return ""
}

func (a *Agent) monitoredMembers() []monitor.Member {
	if a.member == nil {
		return []monitor.Member{{ID: 1, Up: true, Activity: a.ownActivity()}}
	}
	nodes, _ := a.member.Nodes() // the list is valid with an error too
	members := make([]monitor.Member, len(nodes))
	for i := range nodes {
		n := &nodes[i]
		worker := n.Role == peer.Worker
		members[i] = monitor.Member{
			ID: uint32(n.Node), Worker: worker, Up: n.Up, Down: !n.Up && !n.Since.IsZero(), Activity: n.Activity,
			Excused: !n.Draining.IsZero() || worker && n.Stopping || n.Up && n.Idle || !worker && !n.Voter,
		}
	}
	return members
}

// ownActivity returns what this node tells the leader's monitor.
func (a *Agent) ownActivity() *verdict.NodeReport {
	r := &verdict.NodeReport{
		Counters:       verdict.Counters{Visits: int(a.arrivals.visits.Load()), Checks: int(a.arrivals.checks.Load())},
		Shedding:       a.shedder.Part() > 0,
		SignInsStarved: a.contention().Starved,
		Risk:           a.riskCalls.Sum(),
		RefusedSecret:  a.refusedCoreSecret(),
	}
	r.Codes, r.Notices = a.messages.Calls()
	if pages := a.pages.Load(); pages != nil {
		r.SignInsRefused = int(pages.SignInsRefused())
	}
	if p := a.pressure.Load(); p != nil {
		r.SignInsWait = int64(p.WaitMillis) >= signInsWaitFrom.Milliseconds()
	}
	var last time.Time
	for _, l := range a.arrivals.listeners {
		m := l.Mismatches()
		r.Untrusted, r.Unannounced = r.Untrusted+int(m.Untrusted), r.Unannounced+int(m.Unannounced)
		if m.At.After(last) {
			last, r.Balancer = m.At, m.From.String()
		}
	}
	return r
}
