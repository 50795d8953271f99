package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster"
	"netbank/cluster/atomicfile"
	"netbank/internal/agent/config"
	"netbank/internal/archive"
	"netbank/internal/exit"
)

// How a coordinator asks the archive whether its journal is the bank's newest. Without an answer it goes on.
const (
	// FenceStartWait is how long a node that is starting waits for the answer.
	FenceStartWait = 3 * time.Second
	// FenceFailoverWait is the same for a new leader that has been asking as a follower.
	FenceFailoverWait = 200 * time.Millisecond
	// FenceEvery is the time between two questions of a running node.
	FenceEvery = time.Second
)

// Files in the data directory.
const (
	// supersededName has the proof, so that the node stays stopped while the archive is away.
	supersededName = "superseded"
	// generationName has the node's generation, which its journal tells only once there is a quorum.
	generationName = "generation"
)

// fence stops a node whose journal is not the bank's newest.
type fence struct {
	archive *archive.Archive   // nil: there is none, or this is a worker
	cancel  context.CancelFunc // ends Run
	started atomic.Bool        // FenceStartWait is not needed any more, or has been used up
	once    sync.Once
	err     atomic.Pointer[exit.Error] // with which Run ends; nil: the node was not stopped
}

// supersededError has an exit code after which systemd does not restart the node.
func supersededError(c *config.Config, proof string) *exit.Error {
	return &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("%s. The node does not start while %s exists; if this journal must be the bank, "+
		"see docs/backup.md#if-the-restore-was-the-mistake", proof, filepath.Join(c.DataDir, supersededName))}
}

// checkSuperseded returns the proof that an earlier start has read.
func checkSuperseded(c *config.Config) error {
	if proof, err := os.ReadFile(filepath.Join(c.DataDir, supersededName)); err == nil && c.DataDir != "" {
		return supersededError(c, string(proof))
	}
	return nil
}

// openFence refuses an old node before it has connected to anything.
func (a *Agent) openFence() (err error) {
	c := &a.config
	if err := checkSuperseded(c); err != nil {
		return err
	}
	if a.fence.archive, err = c.LocateArchive(a.key); err != nil {
		return err
	}
	if name, err := os.ReadFile(filepath.Join(c.DataDir, generationName)); err == nil && a.fence.archive != nil {
		if proof := a.awaitProof(func(ctx context.Context) error { return a.fence.archive.CheckGeneration(ctx, string(name)) }); proof != nil {
			return a.keepProof(proof)
		}
	}
	return nil
}

// awaitProof runs a check for which the node waits, and returns nil unless it finds proof in time.
func (a *Agent) awaitProof(check func(context.Context) error) error {
	wait := FenceStartWait
	if a.fence.started.Load() {
		wait = FenceFailoverWait
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	err := check(ctx)
	if err == nil || errors.Is(err, archive.ErrSuperseded) {
		return err
	}
	if ctx.Err() != nil {
		a.fence.started.Store(true)
	}
	a.logger.Warn("archive: it has not told whether this journal is the newest; the node goes on, and keeps asking", "error", err)
	return nil
}

func (a *Agent) keepProof(proof error) *exit.Error {
	a.fence.once.Do(func() {
		if err := atomicfile.Write(a.config.DataDir, supersededName, []byte(proof.Error())); err != nil {
			a.logger.Error("bank: the reason for this stop cannot be stored; do not start this node again", "error", err)
		}
	})
	return supersededError(&a.config, proof.Error())
}

// beforeLeading is cluster.Config.BeforeLeading. Only a leader grants, resolves, and sends webhooks and notices.
func (a *Agent) beforeLeading(node *cluster.Node) {
	if err := checkDrill(&a.config, node); err != nil {
		a.halt(node, err)
	} else if a.fence.archive != nil {
		if proof := a.awaitProof(func(ctx context.Context) error { return a.fence.archive.CheckLeader(ctx, node) }); proof != nil {
			a.halt(node, a.keepProof(proof))
		}
	}
}

// watchFence keeps asking the archive. The node must have caught up with a leader.
func (a *Agent) watchFence(ctx context.Context) {
	a.fence.started.Store(true)
	stored := ""
	for range nowAndTicks(ctx, FenceEvery) {
		name := archive.GenerationName(a.node.LogPosition())
		if name != stored && atomicfile.Write(a.config.DataDir, generationName, []byte(name)) == nil {
			stored = name
		}
		var err error
		if a.node.Leading() {
			err = a.fence.archive.CheckLeader(ctx, a.node)
		} else {
			err = a.fence.archive.CheckGeneration(ctx, name)
		}
		if errors.Is(err, archive.ErrSuperseded) { // the writer reports failures of the storage
			a.halt(a.node, a.keepProof(err))
			return
		}
	}
}

// halt ends Run. Unlike an orderly stop, it does not finish what is queued.
func (a *Agent) halt(node *cluster.Node, why *exit.Error) {
	node.Resign()
	a.fence.err.Store(why)
	a.fence.cancel()
	a.link.Close()
	if g := a.gateway.Load(); g != nil {
		g.Close()
	}
}
