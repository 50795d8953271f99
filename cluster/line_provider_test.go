package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// providerReports is what each node of a test says of the identity provider.
type providerReports struct {
	absent, down atomic.Bool
	departures   atomic.Uint64
}

func (p *providerReports) wire(n *testNode) {
	n.cfg.SignIns = nil
	n.cfg.Steps = func() StepLoads {
		return StepLoads{HasProvider: !p.absent.Load(), ProviderDown: p.down.Load(), Departures: p.departures.Load()}
	}
}

func (r *testCluster) stateProviderRate(rate uint32) {
	r.submit(0, &journal.Command{Body: &command.Command_PutPolicy{PutPolicy: &command.PutPolicy{
		Fence: r.nodes[0].Policy().Version, Shares: []uint32{0, 0, 100, 50, 0}, ProviderRate: &rate, Reason: "load test", Operator: "ann", Detail: "rate",
	}}})
	time.Sleep(5 * time.Second)
}

func (r *testCluster) providerIsFull(want bool) {
	r.t.Helper()
	time.Sleep(500 * time.Millisecond)
	for i, n := range r.nodes {
		if got := n.Line().ProviderFull; !r.dead[i].Load() && got != want {
			r.t.Fatalf("node %d: ProviderFull is %v, want %v", i+1, got, want)
		}
	}
}

func TestProviderFull_ReachesEveryNodeWhileTheLineIsOpen(t *testing.T) {
	var reports providerReports
	withLine(t, func(t *testing.T, r *testCluster) {
		reports.departures.Add(1000)
		r.providerIsFull(false) // no rate is stated
		r.stateProviderRate(5)
		reports.departures.Add(1)
		r.providerIsFull(false)
		reports.departures.Add(9)
		r.providerIsFull(true)
		r.stands(false)
		time.Sleep(2 * time.Minute)
		r.providerIsFull(false)

		reports.departures.Add(100)
		r.providerIsFull(true)
		r.kill(0)
		r.elect(1)
		time.Sleep(3 * time.Second)
		r.providerIsFull(false) // earlier departures do not count for a new leader
		reports.departures.Add(100)
		r.providerIsFull(true)
	}, reports.wire)
}

func TestLine_WaitsForTheProviderOnlyWhileThereIsOneThatIsUp(t *testing.T) {
	var reports providerReports
	withLine(t, func(t *testing.T, r *testCluster) {
		f := func(waits bool) {
			t.Helper()
			time.Sleep(5 * time.Second)
			r.flows(4)
			time.Sleep(500 * time.Millisecond)
			r.stands(waits)
			for i, n := range r.nodes {
				if l := n.Line(); l.Passwords != waits || l.Passkeys != waits {
					t.Errorf("node %d: Passwords is %v, and Passkeys %v", i+1, l.Passwords, l.Passkeys)
				}
			}
			if room := r.nodes[0].Status().Line.Room; room.Provider != waits {
				t.Errorf("the room is %+v", room)
			}
		}
		r.stateProviderRate(5)
		f(true)
		reports.down.Store(true)
		f(false)
		reports.down.Store(false)
		f(true)
		reports.absent.Store(true)
		f(false)
	}, reports.wire)
}

func TestLine_SlowTripsLowerTheProvidersPace(t *testing.T) {
	var reports providerReports
	withLine(t, func(t *testing.T, r *testCluster) {
		r.stateProviderRate(10)
		f := func(took time.Duration, slow bool) {
			t.Helper()
			for range 150 { // the journal knows no such customer, but the provider has done its work
				trip := &command.SignInByProvider{Customer: 404, IssuedMs: int64(r.nodes[1].Now()) - took.Milliseconds()}
				if _, err := r.nodes[1].Submit(&journal.Command{Body: &command.Command_SignInByProvider{SignInByProvider: trip}}, time.Now().Add(time.Second)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(100 * time.Millisecond)
			}
			if room := r.nodes[0].Status().Line.Room; room.ProviderSlow != slow || room.ProviderPace > 9.5 {
				t.Errorf("after trips of %v the room is %+v", took, room)
			}
		}
		f(8*time.Second, false)
		f(11*time.Second, false)
		f(25*time.Second, true)
	}, reports.wire)
}

func TestProvider_IsDownIfMostNodesSaySo(t *testing.T) {
	f := func(up, down int, want bool) {
		t.Helper()
		var sum providerSum
		sum.add(&StepLoads{}, &StepLoads{}) // a node without the settings has no say
		for i := range up + down {
			sum.add(&StepLoads{HasProvider: true, ProviderDown: i < down}, &StepLoads{})
		}
		if got := sum.provider(5).Down; got != want {
			t.Errorf("with %d up and %d down, Down is %v", up, down, got)
		}
	}
	f(2, 1, false)
	f(1, 1, false)
	f(1, 2, true)
	f(0, 1, true)
}
