//go:build slow

package system

import (
	"testing"
	"time"

	"netbank/internal/health"
)

func TestOneSickNodeClosesNothing_AFollowerIsNotReady(t *testing.T) {
	t.Parallel()
	f := func(name string, code health.Code, inflict func(r *sickRig, n *testNode)) {
		withSickRig(t, name, func(r *sickRig) {
			sick := r.followers[0]
			inflict(r, sick)
			r.passesOver(sick, code)
			r.wantReady(false, sick)
			r.wantElections(0)
		})
	}
	f("syncs of 1.5 s", "node-behind", func(r *sickRig, n *testNode) { r.slowDisks(1500*time.Millisecond, n) })
	f("no connections come in", "node-unreachable", func(r *sickRig, n *testNode) { r.impairInbound(n, closedPort) })
}
