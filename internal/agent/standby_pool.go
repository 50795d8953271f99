package agent

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/health"
)

const (
	// standbyReportsWait is how long a new leader waits before it passes a standby worker over. It learns a worker's report
	// and liveness separately, and the first report may date from the election.
	standbyReportsWait = 2 * time.Second
	// standbyLostAfter is how long a standby worker that is down or drained still counts, so that a restart changes no grant.
	standbyLostAfter = time.Minute
)

// standbyPool is the provider of --scale standby. It starts nothing: the leader's status report tells the running standby
// workers which of them are to be ready.
type standbyPool struct {
	nodes   func() []ops.ClusterNode
	leading func() bool
	target  func(most int) int

	lock     sync.Mutex
	led      time.Time               // since when this node leads; zero: it does not
	active   map[journal.NodeID]bool // replaced, never changed
	standing scaling.Standing
	most     int
}

func (a *Agent) newStandbyPool() *standbyPool {
	return &standbyPool{
		leading: a.node.Leading,
		target:  func(most int) int { return int(scaling.WantedWorkers(a.node, most).Now.Value) },
		nodes: func() []ops.ClusterNode {
			nodes, _ := a.opsCluster().Nodes() // the error is about this node's place in the cluster
			return nodes
		},
	}
}

// Name implements scaling.Provider.
func (p *standbyPool) Name() string { return config.ScaleStandby }

// Scale implements scaling.Provider. The pool reads the target from the journal itself, so no order can be out of date.
func (p *standbyPool) Scale(context.Context, scaling.Order) error {
	p.assign()
	return nil
}

// Status implements scaling.Provider.
func (p *standbyPool) Status(context.Context) (scaling.Standing, error) {
	p.lock.Lock()
	defer p.lock.Unlock()
	return p.standing, nil
}

// Most implements scaling.Bounded.
func (p *standbyPool) Most() int {
	p.lock.Lock()
	defer p.lock.Unlock()
	return p.most
}

// assign returns which standby workers are to be active. One that is not listed stays as it is.
func (p *standbyPool) assign() map[journal.NodeID]bool {
	p.lock.Lock()
	defer p.lock.Unlock()
	nodes, now := p.nodes(), time.Now()
	pool := slices.DeleteFunc(slices.Clone(nodes), func(n ops.ClusterNode) bool { return n.Standby == "" && !unreportedWorker(n) })
	p.most = len(pool)
	for _, n := range pool {
		if n.Standby == ops.StandbyDown && now.Sub(n.Since) > standbyLostAfter || !n.Draining.IsZero() && now.Sub(n.Draining) > standbyLostAfter {
			p.most--
		}
	}
	p.standing = scaling.Standing{Wanted: p.target(p.most)}
	if !p.leading() {
		p.led, p.active = time.Time{}, nil
		return nil
	}
	if p.led = cmp.Or(p.led, now); now.Sub(p.led) < standbyReportsWait && slices.ContainsFunc(pool, cannotServe) {
		return p.active
	}
	if n := readyIn(pool); p.standing.Wanted == 0 && onlyWorkers(nodes, n) {
		p.standing.Wanted = n // see scaling.Seen.Alone
	}
	p.choose(pool)
	return p.active
}

// choose activates as many healthy workers as are wanted: first those that are active already, then the lowest numbers.
func (p *standbyPool) choose(pool []ops.ClusterNode) {
	rank := func(n ops.ClusterNode) int {
		// The last choice counts before a report, which may be older.
		if active, chosen := p.active[n.Node]; active || !chosen && n.Standby == ops.StandbyActive {
			return 0
		}
		return 1
	}
	slices.SortFunc(pool, func(a, b ops.ClusterNode) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Node, b.Node)) })
	p.active = make(map[journal.NodeID]bool)
	s, chosen := &p.standing, 0
	var unusable []*phrase.Phrase
	for _, n := range pool {
		p.active[n.Node] = false
		switch {
		case cannotServe(n):
			unusable = append(unusable, nameUnusable(n))
		case chosen < s.Wanted:
			p.active[n.Node] = true
			if chosen++; n.Ready {
				s.Running++
			}
		case n.Left == nil || *n.Left > 0:
			s.Leaving++
		}
	}
	what := phrase.New("scaling.standby.too-few", "n", s.Wanted, "usable", chosen)
	if len(unusable) > 0 {
		s.ConditionPhrase = phrase.New("scaling.standby.unusable", "nodes", phrase.Join("join.items", unusable...))
		s.Condition, what = s.ConditionPhrase.Text, phrase.Join("join.clauses", what, s.ConditionPhrase)
	}
	if chosen < s.Wanted {
		remedy := phrase.New("scaling.do.standby")
		s.Stuck = &scaling.Fault{What: what.Text, WhatPhrase: what, Remedy: remedy.Text, RemedyPhrase: remedy}
	}
}

// nameUnusable names a worker that is passed over, and the settings that are the cause. Such a worker looks healthy otherwise.
func nameUnusable(n ops.ClusterNode) *phrase.Phrase {
	name := phrase.New("node", "n", uint32(n.Node))
	for _, why := range n.NotReadyPhrases {
		if n.Up && health.OfCheck(why).Code == health.SettingsDiffer {
			return phrase.New("scaling.standby.because", "node", name, "why", why)
		}
	}
	return name
}

// cannotServe reports whether a worker of the pool is not known to be healthy.
func cannotServe(n ops.ClusterNode) bool { return !n.Up || n.Standby == "" || len(n.NotReady) > 0 }

// unreportedWorker reports whether this node has no status report of a worker, which may therefore be a standby worker.
func unreportedWorker(n ops.ClusterNode) bool { return n.Role == ops.RoleWorker && n.Core == nil }

func readyIn(nodes []ops.ClusterNode) (ready int) {
	for _, n := range nodes {
		if n.Ready {
			ready++
		}
	}
	return ready
}
