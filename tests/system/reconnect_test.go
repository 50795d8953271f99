//go:build system

package system

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// barrierDialer holds its first connections back until every shopper has asked for one, so that none is reused.
type barrierDialer struct {
	asked atomic.Int64
	all   chan struct{}
}

func (d *barrierDialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if d.asked.Add(1) == shoppers {
		close(d.all)
	}
	<-d.all
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// The tests that kill nodes bound the tries of a call. That bound must measure the bank, and not how many connections
// to the dead node a client has kept.
func TestACallIsRepeatedOnceHoweverManyConnectionsHaveDied(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2, "fixed:0ms")
	l := r.startLoad(0)
	toPay, err := l.tryToCreate(1)
	must(t, err)
	toCancel, err := l.tryToCreate(2)
	must(t, err)

	for name, call := range map[string]func(){
		"create": func() { l.create(3) },
		"cancel": func() { l.cancel(toCancel.PaymentID) },
		"pay":    func() { l.pay(r.Customer(0), &toPay, false) },
	} {
		r.fillPools()
		r.Node.Kill()
		r.Node = r.Launch() // Start would empty the pools
		r.Await("the bank", func() bool { return r.Answers(r.Demo.Operator.URL + "/readyz") }, r.Node)
		call()
		if repeated := l.repeated.Swap(0); repeated != 1 {
			t.Errorf("%s: %d calls failed, want 1", name, repeated)
		}
	}
	if l.settled.Load() != 1 {
		t.Errorf("the customer has not paid: %v", l.why)
	}
}

// fillPools gives the rig new clients, each with an idle connection for every shopper.
func (r *rig) fillPools() {
	r.Options.Dialer = &barrierDialer{all: make(chan struct{})}
	r.Partner = r.NewPartner(r.Demo, "")
	r.Options.Dialer = &barrierDialer{all: make(chan struct{})}
	r.Site = r.NewSite("")
	var calls sync.WaitGroup
	for range shoppers {
		visitor := r.Customer(1)
		calls.Go(func() {
			if _, err := r.Partner.Keys(); err != nil {
				r.T.Error(err)
			}
			if _, err := visitor.Open(r.Demo.Customer.URL + "/sign-in"); err != nil {
				r.T.Error(err)
			}
		})
	}
	calls.Wait()
}
