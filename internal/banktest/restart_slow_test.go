//go:build slow

package banktest

import (
	"testing"
	"time"
)

func TestRestart_ACoordinatorWhosePeersAreDownWasNotRemoved(t *testing.T) {
	withThirdStopped(t, func(b *Bank, nodes []*movableNode) {
		nodes[0].Kill()
		nodes[1].Kill()
		alone := startAt(b, "node3", nodes[2].peer)
		time.Sleep(10 * time.Second)
		alone.says("status", "Start nodes 1, 2 again", "removed")
	})
}
