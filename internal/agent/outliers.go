package agent

import (
	"context"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/egress"
	"netbank/internal/outlier"
	"netbank/internal/ticks"
	"netbank/session"
	"netbank/session/derive"
)

// outlierCheck is the line of /readyz that fails while the leader passes this node over.
const outlierCheck = "outlier"

const (
	// probeEvery is the time between two connections to the gateway or the risk engine, and the limit for each.
	probeEvery = 1500 * time.Millisecond
	// starvationEvery is the time between two looks whether password checks are starved.
	starvationEvery = 500 * time.Millisecond
	// quickHash is the time within which a password check is a success: a quarter of the time after which one is starved.
	quickHash = 250 * time.Millisecond
	// decisionLasts is how long a node follows a leader's decision without a stream to any leader. A starved node may lose it.
	decisionLasts = 3 * time.Second
)

// outliers is this node's part in package outlier.
type outliers struct {
	gateway, risk, processor outlier.Tracker

	cause atomic.Pointer[outlier.Cause] // why this node is passed over; nil: it is not

	// These belong to the loop that calls localStatus.
	decision outlier.Decision // while this node leads
	heard    time.Time        // when it last had a leader's decision
}

// reports returns membership.LocalStatus.Outlier.
func (o *outliers) reports() map[outlier.Cause]outlier.Report {
	now := time.Now()
	return map[outlier.Cause]outlier.Report{outlier.Gateway: o.gateway.Report(now), outlier.Risk: o.risk.Report(now), outlier.Processor: o.processor.Report(now)}
}

func (o *outliers) passedOver() bool { return o.cause.Load() != nil }

// check returns why the leader passes this node over; nil: it does not.
func (o *outliers) check() error {
	switch cause := o.cause.Load(); {
	case cause == nil:
		return nil
	case *cause == outlier.Gateway:
		return onlyHere(phrase.New("check.no-gateway"), phrase.New("check.do.gateway"))
	case *cause == outlier.Risk:
		return onlyHere(phrase.New("check.no-risk-engine"), phrase.New("check.do.risk-engine"))
	}
	return onlyHere(phrase.New("check.starved"), phrase.New("check.do.processors"))
}

// updateOutliers makes the leader's decision, or follows it, and returns it.
func (a *Agent) updateOutliers() (passedOver map[journal.NodeID]outlier.Cause) {
	o := &a.outliers
	leading := a.node.Leading()
	if leading || a.node.LeaderSays() != nil {
		o.heard = time.Now()
	} else if time.Since(o.heard) < decisionLasts {
		return nil
	}
	if leading {
		o.decision = outlier.Decide(time.Now(), a.outlierNodes(), o.decision)
		passedOver = o.decision.PassedOver
	} else {
		o.decision = outlier.Decision{}
		passedOver = a.member.LeaderReport().PassedOver
	}
	if cause, named := passedOver[a.member.ID()]; named {
		if o.cause.Swap(&cause) == nil {
			a.logger.Warn("the leader passes this node over, because other nodes succeed where it fails", "cause", cause)
		}
	} else if o.cause.Swap(nil) != nil {
		a.logger.Info("this node is no longer passed over")
	}
	return passedOver
}

func (a *Agent) outlierNodes() (nodes []outlier.Node) {
	members, _ := a.member.Nodes() // the list is valid with an error too
	for i := range members {
		if n := &members[i]; n.Up && !n.Stopping && n.Draining.IsZero() {
			nodes = append(nodes, outlier.Node{ID: n.Node, Ready: n.Ready, Idle: n.Idle, Reports: n.Outlier})
		}
	}
	return nodes
}

// trackOutlier gathers what real work does not show, until ctx is done.
func (a *Agent) trackOutlier(ctx context.Context) {
	if a.member == nil {
		return // no other node could serve instead
	}
	if g := a.messages.Gateway(); g != nil {
		a.background.Go(func() { a.probe(ctx, outlier.Gateway, &a.outliers.gateway, g.Connect) })
	}
	if e := a.risk.Load(); e != nil {
		a.background.Go(func() { a.probe(ctx, outlier.Risk, &a.outliers.risk, e.Connect) })
	}
	for range ticks.Every(ctx.Done(), starvationEvery) {
		if a.contention().Starved && a.signingIn() {
			a.outliers.processor.RecordWork(time.Now(), true)
		}
	}
}

// probe connects to a service whenever no call has just succeeded, until ctx is done.
func (a *Agent) probe(ctx context.Context, cause outlier.Cause, t *outlier.Tracker, connect func(context.Context) error) {
	for range ticks.NowAndEvery(ctx.Done(), probeEvery) {
		before := t.Report(time.Now())
		if before.State == outlier.Succeeds && before.Seconds == 0 {
			continue
		}
		limit, cancel := context.WithTimeout(ctx, probeEvery)
		err := connect(limit)
		cancel()
		t.RecordProbe(time.Now(), err != nil)
		if before.State != outlier.Unreachable && t.Report(time.Now()).State == outlier.Unreachable {
			a.logger.Warn("this node cannot connect to a service that customers need", "service", cause, "error", egress.Failure(err))
		}
	}
}

// timedDeriver tells a tracker of quick password checks. A slow one is no failure: the node may only be busy.
type timedDeriver struct {
	session.Deriver
	tracker *outlier.Tracker
}

// Key implements session.Deriver.
func (d timedDeriver) Key(r *derive.Request) ([]byte, error) {
	began := time.Now()
	key, err := d.Deriver.Key(r)
	if err == nil && time.Since(began) < quickHash {
		d.tracker.RecordWork(time.Now(), false)
	}
	return key, err
}
