package cluster

import (
	"errors"
	"sync"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// takesBack answers each withdrawal just when its caller is about to stop waiting.
func (p *fakeLeader) takesBack(link *stream.Link) {
	for range p.calls {
		w := (<-p.messages).GetWithdraw()
		time.Sleep(WithdrawWait)
		link.Send(&wire.Message{Body: &wire.Message_Result{Result: &wire.Result{Id: w.GetId(), Error: wire.Error_ERROR_WITHDRAWN}}})
	}
}

// The leader confirms a withdrawal just when the caller stops waiting for the answer. In this case, a confirmation once
// waited for ever, and a command that was never executed was reported as done.
func TestWithdraw_ConfirmedAtTheLastMomentEndsTheCall(t *testing.T) {
	withFakeLeader(t, func(t *testing.T, p *fakeLeader) {
		link := <-p.links
		p.asks.Go(func() { p.takesBack(link) })
		defer close(p.calls)
		for range 200 {
			x := p.r.create()
			x.Budget = 100 * time.Millisecond
			done := make(chan struct{})
			go func() {
				defer close(done)
				if got, err := p.node.Confirm(x); err == nil && got.Refusal == nil {
					t.Errorf("a withdrawn confirmation returned %+v", got)
				}
			}()
			select {
			case <-done:
			case <-time.After(time.Minute):
				t.Fatal("a withdrawn confirmation still waits after a minute")
			}
			cancel := &journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: x.Payment[:], Partner: 1}}}
			if got, err := p.node.Submit(cancel, time.Now().Add(100*time.Millisecond)); err == nil || errors.Is(err, ErrClosed) {
				t.Fatalf("a withdrawn command returned %v, %v", got.Verdict, err)
			}
		}
	})
}

// A node that closes withdraws its calls. A call that the leader has already offered is not done yet, although Submit
// once reported it as done.
func TestWithdraw_OfferedCommandIsNotReportedAsDoneWhenTheNodeCloses(t *testing.T) {
	f := func(said wire.Error, want error) {
		t.Helper()
		withFakeLeader(t, func(t *testing.T, p *fakeLeader) {
			link := <-p.links
			x := p.r.create()
			p.asks.Go(func() {
				cancel := &journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: x.Payment[:], Partner: 1}}}
				if got, err := p.node.Submit(cancel, time.Now().Add(300*time.Millisecond)); !errors.Is(err, want) {
					t.Errorf("%v: %v, %v, want %v", said, got.Verdict, err, want)
				}
			})
			<-p.calls
			p.node.start(func() { time.Sleep(time.Second) }) // for example a payment inside the core
			p.asks.Go(func() { p.node.Close() })
			w := (<-p.messages).GetWithdraw()
			link.Send(&wire.Message{Body: &wire.Message_Result{Result: &wire.Result{Id: w.GetId(), Error: said}}})
		})
	}
	f(wire.Error_ERROR_OFFERED, ErrUnknown)
	f(wire.Error_ERROR_WITHDRAWN, ErrClosed)
}

// The caller gives up while leaders come and go, so that its call moves between this node and theirs. A page that asked
// for a balance once waited until there was a leader again, however long that took.
func TestWithdraw_CallThatMovesAtTheSameMomentIsWithdrawn(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.start() // without a leader
		for range 200 {
			c := &call{kind: kindSeat, wake: make(chan struct{}, 1)}
			c.stage.Store(forwarded)
			var moves sync.WaitGroup
			moving := make(chan struct{})
			moves.Go(func() {
				close(moving)
				for range 1 << 20 {
					if !c.stage.CompareAndSwap(forwarded, pending) || !c.stage.CompareAndSwap(pending, forwarded) {
						return
					}
				}
			})
			<-moving
			back := make(chan bool, 1)
			go func() {
				taken, _ := r.node.withdraw(c)
				back <- taken
			}()
			select {
			case taken := <-back:
				if !taken {
					t.Fatal("a call that no leader has handled was not taken back")
				}
			case <-time.After(time.Minute):
				c.fail(ErrClosed)
				t.Fatal("the caller still waits after a minute")
			}
			moves.Wait()
		}
	})
}
