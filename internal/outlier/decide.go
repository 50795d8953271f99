package outlier

import (
	"cmp"
	"slices"
	"time"

	"netbank/cluster/journal"
)

const (
	// A node returns when it has reported no fault for its backoff. That doubles whenever the fault comes back within trialFor.
	backoffMin = 10 * time.Second
	backoffMax = 5 * time.Minute
	trialFor   = 10 * time.Minute
	// reportDelay covers the rounding of an age, and its way to the leader.
	reportDelay = 2 * time.Second
	// confirmations is how often a node must fail again once others do better. After an outage for all, one node is the last to
	// notice the end, and one of its attempts may still be under way.
	confirmations = 2
)

// Node is a member that is up, and neither drained nor being stopped.
type Node struct {
	ID      journal.NodeID
	Ready   bool
	Idle    bool // a standby worker that is not needed now
	Reports map[Cause]Report
}

// Decision is the result of Decide. The zero value passes nobody over.
type Decision struct {
	PassedOver map[journal.NodeID]Cause
	faults     []fault // those that were reported within trialFor
}

// fault is what the leader remembers of one cause at one node.
type fault struct {
	node        journal.NodeID
	cause       Cause
	state       State
	began, seen time.Time // when it began, and when it was last reported
	failures    int
	confirmedAt int           // the count of failures from which the node is passed over; 0: there is no reason
	backoff     time.Duration // 0: the node has never been passed over for it
	out         bool          // the node has been passed over for it, and its trial has not begun
}

// Decide returns the nodes that are to be passed over. It changes none of its arguments.
//
// A node is passed over if another one that stays ready has succeeded, since the fault began, in what this one goes on failing in.
// If fewer than half of the serving nodes would stay ready, all of them stay. Idle standby workers serve nobody, and do not count.
func Decide(now time.Time, nodes []Node, previous Decision) Decision {
	next := Decision{PassedOver: map[journal.NodeID]Cause{}, faults: updateFaults(now, nodes, previous.faults)}
	var remaining []Node
	idle := map[journal.NodeID]bool{}
	for _, n := range nodes {
		// A fault that all nodes share makes no outlier.
		outlier := slices.ContainsFunc(next.faults, func(f fault) bool { return f.node == n.ID && f.othersDoBetter(now, nodes) })
		switch {
		case n.Idle:
			idle[n.ID] = true
		case n.Ready && !outlier:
			remaining = append(remaining, n)
		}
	}
	halfRemain := 2*len(remaining) >= len(nodes)-len(idle)
	for i := range next.faults {
		f := &next.faults[i]
		dispensable := halfRemain || idle[f.node]
		if !dispensable || !f.othersDoBetter(now, remaining) {
			f.confirmedAt = 0
			continue
		}
		f.confirmedAt = cmp.Or(f.confirmedAt, f.failures+confirmations)
		if !f.out && f.failures >= f.confirmedAt {
			f.out = true
			f.backoff = min(max(2*f.backoff, backoffMin), backoffMax)
		}
		// A starved node's calls time out too.
		if named := next.PassedOver[f.node] == Processor; f.out && !named {
			next.PassedOver[f.node] = f.cause
		}
	}
	return next
}

// updateFaults applies the nodes' reports. It remembers the faults of absent nodes too, because a starved one may lose its stream.
func updateFaults(now time.Time, nodes []Node, previous []fault) []fault {
	faults := slices.Clone(previous)
	for _, n := range nodes {
		for _, cause := range []Cause{Processor, Gateway, Risk} {
			r := n.Reports[cause]
			if r.State != Unreachable && r.State != Failing {
				continue
			}
			i := slices.IndexFunc(faults, func(f fault) bool { return f.node == n.ID && f.cause == cause })
			if i < 0 {
				i = len(faults)
				faults = append(faults, fault{node: n.ID, cause: cause})
			}
			faults[i].observe(now, r)
		}
	}
	for i := range faults {
		if f := &faults[i]; now.Sub(f.seen) >= f.backoff {
			f.out = false
		}
	}
	return slices.DeleteFunc(faults, func(f fault) bool { return now.Sub(f.seen) >= trialFor })
}

func (f *fault) observe(now time.Time, r Report) {
	if countsAnew := r.State != f.state || r.Failures < f.failures; countsAnew {
		f.confirmedAt = 0
	}
	f.state = r.State
	f.failures = r.Failures
	f.began = now.Add(-time.Duration(r.Seconds) * time.Second)
	f.seen = now
}

// othersDoBetter reports whether the fault still counts, and another of the nodes is ready and has succeeded since it began. A
// connection proves that only against a node that cannot connect.
func (f *fault) othersDoBetter(now time.Time, nodes []Node) bool {
	if reported := f.seen.Equal(now); !reported && !f.out {
		return false
	}
	sinceFault := func(seconds int) bool { return time.Duration(seconds)*time.Second+reportDelay <= now.Sub(f.began) }
	return slices.ContainsFunc(nodes, func(n Node) bool {
		switch r := n.Reports[f.cause]; {
		case n.ID == f.node, !n.Ready:
			return false
		case f.state == Unreachable:
			connects := r.State == Connects || r.State == Succeeds
			return connects && sinceFault(r.ConnectedSeconds)
		default:
			return r.State == Succeeds && sinceFault(r.Seconds)
		}
	})
}
