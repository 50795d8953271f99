package agent

import (
	"context"
	"errors"
	"time"

	"netbank/cluster/kek"
	"netbank/cluster/membership"
	"netbank/internal/agent/keys"
	"netbank/internal/exit"
)

// Intervals of a node that waits for its cluster at the start. The wait itself has no limit, because a majority of the
// other nodes may have to be started first.
const (
	// ReadyPollEvery is the time between two checks whether the node is ready.
	ReadyPollEvery = 20 * time.Millisecond
	// ReadyCatchUpWait bounds one attempt to catch up with the leader.
	ReadyCatchUpWait = 2 * time.Second
	// RemovedWait is how long a worker that is refused as no member keeps trying. A coordinator that has just started
	// may not know yet who has joined.
	RemovedWait = 10 * time.Second
)

// becomeReady waits until this node can serve: it reaches a leader, has caught up with it, and has session keys.
func (a *Agent) becomeReady(ctx context.Context) error {
	if a.member != nil {
		return a.awaitCluster(ctx)
	}
	if err := waitForLeader(ctx, a.node.Leading, func() uint64 { return a.node.Status().Replica.AppliedIndex }); err != nil {
		return err
	}
	return keys.EnsureRoot(a.node, a.key)
}

// awaitCluster waits for the cluster, and logs what it waits for.
func (a *Agent) awaitCluster(ctx context.Context) error {
	a.background.Go(func() { a.member.Run(a.backgroundCtx, a.localStatus) })
	ticker := time.NewTicker(ReadyPollEvery)
	defer ticker.Stop()
	lastLogged, refused := "", time.Time{}
	for {
		reason := a.member.CheckJoined()
		if reason == nil {
			reason = a.checkLeader()
		}
		if reason == nil {
			if a.node.Worker() {
				return nil
			}
			if a.node.Leading() {
				// Losing the leadership meanwhile is not an error of this node.
				if err := keys.EnsureRoot(a.node, a.key); err == nil || errors.Is(err, kek.ErrSealed) {
					return err
				}
			} else if a.node.CatchUp(ReadyCatchUpWait) && len(a.node.Keys()) > 0 {
				return nil
			}
		} else if text := reason.Error(); text != lastLogged {
			lastLogged, refused = text, time.Now()
			a.logger.Info("waiting for the cluster", "reason", text)
		} else if a.node.Worker() && errors.Is(reason, membership.ErrRemoved) && time.Since(refused) > RemovedWait {
			// A provider that counts its workers must not count one that waits for ever.
			return &exit.Error{Code: exit.CodeUsage, Err: reason}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

// listenerContext returns the context of the listeners. When ctx is done, the workers that this node runs end first, while it
// still serves them and their customers. Then a leader transfers the leadership before it closes its listeners, so that
// calls under way wait for milliseconds instead of an election.
func (a *Agent) listenerContext(ctx context.Context) (listeners context.Context, release func()) {
	if a.member == nil {
		return context.WithCancel(ctx)
	}
	listeners, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if a.fence.Halted() == nil { // or webhooks must end at once
			a.localWorkerLoop.Wait()
			a.drainState.stop()
			a.member.PrepareStop()
		}
		cancel()
	})
	return listeners, func() {
		stop()
		cancel()
	}
}

// waitForLeader waits until the node leads. It does not give up while the log is being replayed, however long that
// takes: the next start would have to replay it from the beginning, and the node would never open.
func waitForLeader(ctx context.Context, leading func() bool, applied func() uint64) error {
	limit := time.NewTimer(leaderWait)
	defer limit.Stop()
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for last := applied(); !leading(); {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-limit.C:
			now := applied()
			if now == last {
				return errNoLeader
			}
			last = now
			limit.Reset(leaderWait)
		case <-poll.C:
		}
	}
	return nil
}

// awaitCore waits for the first connection to the core, but not for ever: without it payments are refused.
func (a *Agent) awaitCore(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, coreWait)
	defer cancel()
	if err := a.link.WaitUp(ctx); err != nil {
		a.logger.Warn("bank: the ports open although there is no connection to the core yet", "core", a.config.CoreAddress(), "error", err)
	}
	a.link.WaitTested(ctx)
}

var errNoLeader = errors.New("bank: the node did not become the leader in time; the log lines above say what is wrong with the disk or the clock")
