package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"syscall"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
)

// inflict executes a plan. It returns when the last fault is over or ctx is done.
func (r *rig) inflict(ctx context.Context, l *load, began time.Time, plan []Step) {
	inTurn(ctx, began, plan, func(s Step) {
		say("%8.3f s  %s", time.Since(began).Seconds(), s.String()[12:])
		if s.Fault == Cut && s.Node > r.coordinators {
			r.cutWorker(ctx, l, s)
			return
		}
		undo, err := r.do(s)
		if err != nil {
			say("            %s could not be done: %v", s.Fault, err)
			return
		}
		r.undo(ctx, s, undo)
	})
}

// inTurn calls fault for each step at its time, and returns when all calls have. A fault may take longer than planned:
// filling a disk takes seconds. That delays no other, except the next one of a kind on the same subject, because the
// first to end would end both.
func inTurn(ctx context.Context, began time.Time, plan []Step, fault func(Step)) {
	var going sync.WaitGroup
	last := make(map[string]chan struct{}) // by what it is about; closed when it is over
	for _, s := range plan {
		if !harness.Sleep(ctx, time.Until(began.Add(s.At))) {
			break
		}
		before, over := last[s.about()], make(chan struct{})
		last[s.about()] = over
		going.Go(func() {
			defer close(over)
			if before != nil {
				<-before
			}
			if ctx.Err() == nil {
				fault(s)
			}
		})
	}
	going.Wait()
}

// undo ends a fault after its time.
func (r *rig) undo(ctx context.Context, s Step, undo func() error) {
	harness.Sleep(ctx, s.For)
	if err := undo(); err != nil {
		say("            %s could not be undone: %v", s.Fault, err)
	}
}

// cutWorker cuts a worker off, and checks its behaviour.
func (r *rig) cutWorker(ctx context.Context, l *load, s Step) {
	look := l.beforeCut(s)
	undo, err := r.do(s)
	if err != nil {
		say("            %s could not be done: %v", s.Fault, err)
		return
	}
	look.begin()
	var looking sync.WaitGroup
	looking.Go(func() { look.during(ctx) })
	r.undo(ctx, s, func() error {
		look.end()
		return undo()
	})
	looking.Wait()
}

// do begins a fault, and returns the function that ends it.
func (r *rig) do(s Step) (undo func() error, err error) {
	var n *node
	if s.Node > 0 {
		n = r.nodes[s.Node-1]
	}
	fine := func() error { return nil }
	switch s.Fault {
	case Kill:
		return r.kill(n), nil
	case KillCore:
		return r.kill(r.core), nil
	case Pause:
		p := n.Process()
		if p == nil {
			return fine, nil
		}
		p.Signal(syscall.SIGSTOP)
		return func() error { p.Signal(syscall.SIGCONT); return nil }, nil
	case CoreLoses:
		return r.coreIs(`{"dropAnswers":0.1,"dropRequests":0.1}`)
	case CoreTwice:
		return r.coreIs(`{"duplicateAnswers":1}`)
	case CoreSlow:
		return r.coreIs(fmt.Sprintf(`{"extraLatencyMillis":%d}`, coreLimit.Milliseconds()))
	case CoreFrozen:
		return r.coreIs(`{"freeze":true}`)
	case CoreAway:
		if err := r.coreAdmin(http.MethodDelete, "/connections", ""); err != nil {
			return nil, err
		}
		return r.coreIs(`{"refuseConnections":true}`)
	case DiskFull:
		return n.disk.free, n.disk.fill()
	case DiskStall:
		return n.disk.thaw, n.disk.freeze()
	case ClockStep:
		return func() error { return n.putClock(0) }, n.putClock(s.By)
	case ClockPause:
		return n.resumeMachine, n.pauseMachine(s.For)
	case ClockSlew:
		_, err := n.drift.slew(s.By.Seconds()/s.For.Seconds(), s.For)
		return n.drift.stepRight, err
	case Cut:
		var others []int
		for other := range len(r.nodes) + 1 { // 0: connections that nobody is known to have opened
			others = append(others, other)
		}
		return r.cut(n, others...), nil
	case CutLeader:
		return r.cutLeader(n)
	case OneWay:
		return each([]func(){r.net.stop(s.Node, s.To)}), nil
	case Delay:
		r.net.slow(n.number, s.By)
		return each([]func(){func() { r.net.slow(n.number, 0) }}), nil
	case HandOver:
		return fine, r.handOver()
	case Replace:
		return r.replace(n), nil
	}
	return nil, fmt.Errorf("%w: %s", ErrFault, s.Fault)
}

// cut stops the traffic between a node and others.
func (r *rig) cut(n *node, others ...int) func() error {
	var resume []func()
	for _, other := range others {
		if other != n.number {
			resume = append(resume, r.net.stop(n.number, other), r.net.stop(other, n.number))
		}
	}
	return each(resume)
}

// cutLeader stops the traffic between a node and the leader, unless the node leads itself.
func (r *rig) cutLeader(n *node) (func() error, error) {
	leader, err := r.leader(context.Background(), askTimeout)
	if err != nil {
		return nil, err
	}
	return r.cut(n, leader.number), nil
}

func each(all []func()) func() error {
	return func() error {
		for _, f := range all {
			f()
		}
		return nil
	}
}

// handOver asks the leader to transfer the leadership. A failure is no error of the run, because nobody may be able to
// take over.
func (r *rig) handOver() error {
	leader, err := r.leader(context.Background(), askTimeout)
	if err != nil {
		return err
	}
	return r.operate(leader, http.MethodPost, "/api/v1/cluster/lead", ops.LeadRequest{Reason: "chaos"}, nil)
}

func (r *rig) kill(n *node) func() error {
	n.Hold(true)
	n.signal(syscall.SIGKILL)
	return func() error { n.Hold(false); return nil }
}

func (r *rig) coreIs(faults string) (func() error, error) {
	if err := r.coreFaults(faults); err != nil {
		return nil, err
	}
	return func() error {
		// The core may have been killed meanwhile, which also ends its faults.
		_ = r.coreFaults("{}")
		return nil
	}, nil
}

// heal ends all faults.
func (r *rig) heal() {
	for _, n := range r.nodes {
		if n.disk != nil {
			_ = n.disk.thaw()
			_ = n.disk.free()
		}
		_ = n.putClock(0)
		_ = n.resumeMachine()
		n.Hold(false)
	}
	r.core.Hold(false)
	if r.net != nil {
		r.net.heal()
	}
	_ = r.coreFaults("{}")
}

// lockedSource makes a rand.Rand safe for concurrent use.
type lockedSource struct {
	lock   sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.lock.Lock()
	defer s.lock.Unlock()
	return s.source.Uint64()
}
