//go:build benchmarks && strict

package benchmark

import (
	"testing"
)

// An operator asks for more workers under load, behind a real HAProxy, and for fewer. (The name is short because the
// socket's path has it.) What is looked at is what was counted, never how fast it was.
func TestScaleOutBehindHAProxy(t *testing.T) {
	// The load lasts as long as the commands may take together, of which --settle is a part: on a busy machine each
	// takes seconds.
	r := measured(t, "scale-out", "--workers", "1", "--workers-after", "2", "--seconds", "0.5", "--settle", "4", "--rate", "20", "--customers", "1500", "--connections", "256", "--balancer", "haproxy")
	p := r.Phase("scale-out")
	if p == nil || p.Completed == 0 || p.Failed > 0 || p.Abandoned > 0 {
		t.Errorf("%+v", p)
	}
	if len(r.Scalings) != 2 || r.Scalings[0].Most != 2 || len(r.Scalings[0].Nodes) != 1 || r.Scalings[0].Nodes[0].PaidMs <= 0 {
		t.Errorf("%+v", r.Scalings)
	}
	if a := r.Audit; a == nil || a.Settled == 0 || a.Debited != a.Settled || a.FindingsCount != 0 {
		t.Errorf("audit %+v", a)
	}
}
