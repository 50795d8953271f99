package benchmark

import (
	"context"
	"fmt"
	"os"

	"golang.org/x/sync/errgroup"

	"netbank/bench/scenario"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

// pinned is a cluster whose one coordinator has a processor to itself. All other processes share another one.
type pinned struct {
	scenario.Cluster
	shared int // that processor
}

// raisePinned starts everything on the shared processor, so that the coordinator sizes itself for one, and then moves it.
func (r *rig) raisePinned(ctx context.Context, d *lab.Dev, coreCapacity int) (scenario.Cluster, error) {
	if len(r.processors) < 2 {
		return nil, fmt.Errorf("benchmark: processes can be pinned to %d processors here; use Linux with two or more", len(r.processors))
	}
	own, shared := r.processors[0], r.processors[len(r.processors)-1]
	if err := pin(os.Getpid(), shared); err != nil {
		return nil, err
	}
	c, err := r.raiseCluster(ctx, d, coreCapacity)
	if err != nil {
		return nil, err
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	return pinned{c, shared}, pin(nodes[0].PID, own)
}

// Scale also moves the first worker, which inherits the coordinator's processor, as soon as it has a process.
func (p pinned) Scale(ctx context.Context, words ...string) (said string, _ error) {
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() (err error) {
		said, err = p.Cluster.Scale(ctx, words...)
		return err
	})
	both.Go(func() error {
		ctx, cancel := context.WithTimeout(ctx, clusterWait)
		defer cancel()
		return harness.Poll(ctx, func() (bool, error) {
			nodes, err := p.Nodes(ctx)
			if len(nodes) < 2 || nodes[1].PID == 0 {
				return false, err
			}
			return true, pin(nodes[1].PID, p.shared)
		})
	})
	err := both.Wait()
	return said, err
}
