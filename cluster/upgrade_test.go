package cluster

import (
	"errors"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// signsIn lets a customer sign in at the leader, with a field that only newer versions understand, and returns the
// version of the batch that records it.
func (r *testCluster) signsIn() uint32 {
	r.t.Helper()
	c := &journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: 1, Checked: []byte("of another password")}}}
	if _, err := r.nodes[0].Submit(c, time.Now().Add(time.Second)); err != nil {
		r.t.Fatal(err)
	}
	r.group.mu.Lock()
	defer r.group.mu.Unlock()
	var b journal.Batch
	if err := b.UnmarshalVT(r.group.entries[len(r.group.entries)-1].bytes); err != nil {
		r.t.Fatal(err)
	}
	return b.Version
}

// While a cluster is upgraded, a coordinator with the new version may become the leader at any time. If it wrote batches
// that the old version does not understand, the others would stop, and payments with them.
func TestUpgrade_ANewLeaderWritesWhatOldCoordinatorsUnderstand(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		near, far := net.Pipe()
		r.served.Go(func() { _ = r.nodes[0].Serve(far, 50) })
		var traffic stream.Traffic
		link, _, err := stream.Knock(near, stream.Identity{Node: 50, Incarnation: 1, Role: stream.Coordinator}, &traffic)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.signsIn(); got != journal.Version {
			t.Errorf("with an old coordinator the leader wrote a batch of version %d", got)
		}
		closes := func() journal.Verdict {
			t.Helper()
			c := &journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: &command.CloseContradictions{Reason: "settled", Operator: "test"}}}
			result, err := r.nodes[1].Submit(c, time.Now().Add(time.Second))
			if err != nil {
				t.Fatal(err)
			}
			return result.Verdict
		}
		if got := closes(); got != journal.BadCommand {
			t.Errorf("a command that an old coordinator does not know got the verdict %v", got)
		}
		link.Close(nil)
		link.Wait()
		if got := r.signsIn(); got != journal.Version {
			t.Errorf("while an old coordinator was away for a moment, the leader wrote a batch of version %d", got)
		}
		time.Sleep(15 * time.Second)
		if got := r.signsIn(); got != journal.VersionPassword {
			t.Errorf("when all coordinators were new, the leader wrote a batch of version %d", got)
		}
		if got := closes(); got != journal.NotFound {
			t.Errorf("when all coordinators were new, the command got the verdict %v", got)
		}
	})
}

// A new leader does not know at once which version an absent coordinator has. But one that is disconnected for good
// must not switch off what the newer versions are for.
func TestUpgrade_AnAbsentCoordinatorIsWaitedForButNotForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, func(r *testNode) {
			for node := range uint32(4) { // the fourth never comes
				r.put(&journal.Command{Body: &command.Command_PutNode{PutNode: &command.PutNode{Node: node + 1, Role: command.Role_ROLE_COORDINATOR, Address: "10.0.0.1:7000"}}})
			}
		})
		defer r.close()
		r.lead(0)
		if got := r.signsIn(); got != journal.Version {
			t.Errorf("the leader wrote a batch of version %d before it knew all coordinators", got)
		}
		time.Sleep(15 * time.Second)
		if got := r.signsIn(); got != journal.VersionPassword {
			t.Errorf("later it wrote a batch of version %d", got)
		}
		r.lead(1)
		r.lead(0)
		if got := r.signsIn(); got != journal.VersionPassword {
			t.Errorf("after a change of the leader, version %d followed on a newer one", got)
		}
	})
}

// If the new version does not start on the last coordinator, or turns out to be bad once it leads, operators go back to
// the old one there. That took longer than a quarter of a minute, and the others had written what the old version did
// not understand.
func TestUpgrade_AnOldCoordinatorCanComeBackAtAnyTime(t *testing.T) {
	withFakeLeader(t, func(t *testing.T, p *fakeLeader) {
		for _, node := range []uint32{1, 9} {
			p.r.put(&journal.Command{Body: &command.Command_PutNode{PutNode: &command.PutNode{Node: node, Role: command.Role_ROLE_COORDINATOR, Address: "10.0.0.1:7000"}}})
		}
		writes := func(want uint64) {
			t.Helper()
			time.Sleep(time.Minute)
			c := &journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: 1, Checked: []byte("of another password")}}}
			if _, err := p.node.Submit(c, time.Now().Add(time.Second)); err != nil {
				t.Fatal(err)
			}
			if got := p.node.appliedVersion.Load(); got != want {
				t.Errorf("the leader wrote a batch of version %d, want %d", got, want)
			}
		}
		link := <-p.links // of the old leader, node 9
		time.Sleep(time.Second)
		link.Close(nil)
		p.r.disk.term = p.term
		p.log.elect()
		writes(journal.Version)
		p.r.put(&journal.Command{Body: &command.Command_RemoveNode{RemoveNode: &command.RemoveNode{Node: 9}}})
		writes(journal.VersionPassword)
	})
}

// Banks import all customers every night. This must not keep operators from going back to the previous version, unless
// that could not hold the customers.
func TestUpgrade_ImportsAreWrittenForOldVersionsAsLongAsTheseHaveRoom(t *testing.T) {
	for room, want := range map[int]uint64{customersV5Margin: journal.Version, customersV5Margin - 1: journal.VersionCustomers} {
		synctest.Test(t, func(t *testing.T) {
			r := newTestNode(t)
			r.cfg.Replica.Limits = journal.DefaultLimits()
			r.cfg.Replica.Limits.CustomersV5 = riggedCustomers + room
			defer r.boot().close()
			c := &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{Id: 1, Username: "li"}}}
			if result, err := r.node.Submit(c, time.Now().Add(time.Second)); err != nil || result.Verdict != journal.Done {
				t.Fatal(result.Verdict, err)
			}
			if got := r.node.appliedVersion.Load(); got != want {
				t.Errorf("with room for %d more customers, an import was written in a batch of version %d, want %d", room, got, want)
			}
		})
	}
}

// An old node took an answer that it did not know for success: the command seemed to be done.
func TestUpgrade_AnErrorThatOnlyANewLeaderKnowsLeavesTheOutcomeOpen(t *testing.T) {
	withFakeLeader(t, func(t *testing.T, p *fakeLeader) {
		link := <-p.links
		answer := func(err *error) {
			link.Send(&wire.Message{Body: &wire.Message_Result{Result: &wire.Result{Id: (<-p.calls).Id, Error: 99}}})
			p.asks.Wait()
			if !errors.Is(*err, ErrUnknown) {
				t.Errorf("got %v, want ErrUnknown", *err)
			}
		}
		var err error
		p.asks.Go(func() { _, err = p.node.Submit(attempt(), time.Now().Add(time.Second)) })
		answer(&err)
		x := p.r.create()
		x.Budget = time.Second
		p.asks.Go(func() { _, err = p.node.Confirm(x) })
		answer(&err)
	})
}

// A refusal is a refusal, whatever its reason. An old node ended its stream to the leader at each reason that it did
// not know, and asked again over the next one. If the leader refused a whole class, requests for a balance panicked.
func TestUpgrade_ARefusalForAReasonThatOnlyANewLeaderKnowsIsARefusal(t *testing.T) {
	withFakeLeader(t, func(t *testing.T, p *fakeLeader) {
		link := <-p.links
		shedding := make([]uint64, gate.Classes)
		shedding[gate.Inquiry] = packRefusal(99, 3*time.Second)
		link.Send(&wire.Message{Body: &wire.Message_Levels{Levels: &wire.Levels{Words: shedding}}})
		time.Sleep(time.Second)
		known := func(refusal *Refusal, err error) {
			t.Helper()
			if err != nil || refusal == nil || refusal.Reason >= gate.Reasons || refusal.RetryAfter != 3*time.Second {
				t.Errorf("got %+v, %v", refusal, err)
			}
		}
		_, refusal, err := p.node.Balance(gate.Inquiry, "1", "CNY", time.Second)
		known(refusal, err)
		x := p.r.create()
		p.asks.Go(func() {
			got, err := p.node.Confirm(x)
			known(got.Refusal, err)
		})
		link.Send(&wire.Message{Body: &wire.Message_Result{Result: &wire.Result{Id: (<-p.calls).Id, Refusal: 99, RetryAfterUs: 3e6}}})
		p.asks.Wait()
	})
}

// A leader with the old version would take the record, and leave the first person's passkeys to the second one.
func TestUpgrade_AnOldLeaderIsNotSentWhatItWouldMisread(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		f := func(newest uint32, want journal.Verdict) {
			t.Helper()
			r.nodes[1].inbox.do(func(l *leader) { l.forwarder.batchVersion = newest })
			synctest.Wait()
			put := &command.PutCustomer{Id: 1, Username: "carol", Person: command.Person_PERSON_OTHER}
			result, err := r.nodes[1].Submit(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}}, time.Now().Add(time.Second))
			if _, imported, _ := r.nodes[0].Customer("carol"); err != nil || result.Verdict != want || imported != (want == journal.Done) {
				t.Errorf("a leader of version %d: %v, %v; imported: %v", newest, result.Verdict, err, imported)
			}
		}
		f(journal.VersionDiffers, journal.BadCommand)
		f(journal.VersionCores, journal.Done)
	})
}

// Workers reach a new leader a moment after the coordinators. Mandates that began in that moment would lock old ones out.
func TestUpgrade_ANewLeaderWaitsForItsWorkersButNotForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, func(r *testNode) {
			r.put(&journal.Command{Body: &command.Command_PutNode{PutNode: &command.PutNode{Node: 50, Role: command.Role_ROLE_WORKER}}})
		})
		defer r.close()
		r.lead(0)
		for _, want := range []journal.Verdict{journal.NotUpgraded, journal.NotFound} {
			if got, err := r.nodes[0].Submit(revocation(journal.MandateID{1}), time.Now().Add(time.Second)); err != nil || got.Verdict != want {
				t.Errorf("a revocation got %v, %v; want %v", got.Verdict, err, want)
			}
			time.Sleep(15 * time.Second)
		}
	})
}

// Such a worker would answer the sign-out of a replaced session without stopping its queued payment. One that knows no
// lanes keeps them off in the same way.
func TestUpgrade_AnOldWorkerKeepsConfirmationsBoundToTheNewestSession(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		for i, version := range []uint32{journal.VersionArchive, journal.VersionLanes - 1, journal.VersionNewest} {
			near, far := net.Pipe()
			go func() { _ = r.node.Serve(far, 50) }()
			link, _, err := stream.Knock(near, stream.Identity{Node: 50, Incarnation: uint64(i + 1), Role: stream.Worker, Journal: version}, new(stream.Traffic))
			if err != nil {
				t.Fatal(err)
			}
			agreed := make(chan uint32)
			r.node.inbox.do(func(l *leader) { agreed <- l.version })
			if got := <-agreed; got != version {
				t.Errorf("with a worker of version %d, the cluster has version %d", version, got)
			}
			link.Close(nil)
			link.Wait()
		}
	})
}

func TestUpgrade_ARefusedWorkerIsListedWhileItTries(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.allowMandates(0)
		r.boot()
		f := func(node journal.NodeID, version uint32, want ...journal.NodeID) {
			t.Helper()
			err := r.node.refusesWorker(stream.Identity{Node: node, Role: stream.Worker, Journal: version})
			if got := r.node.Upgrade().Refused; !slices.Equal(got, want) || (err == nil) != (version == journal.VersionMandates) {
				t.Errorf("after worker %d with version %d (%v), refused are %v; want %v", node, version, err, got, want)
			}
		}
		f(51, journal.VersionDiffers, 51)
		f(50, journal.VersionDiffers, 50, 51)
		f(51, journal.VersionMandates, 50)
		time.Sleep(refusedWorkerShown + time.Second)
		f(52, journal.VersionDiffers, 52)
	})
}

// The session of the worker's earlier, newer process is still there.
func TestUpgrade_AWorkerThatGoesBackStaysListed(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.allowMandates(0)
		r.boot()
		for i, version := range []uint32{journal.VersionMandates, journal.VersionDiffers} {
			near, far := net.Pipe()
			go func() { _ = r.node.Serve(far, 50) }()
			if link, _, err := stream.Knock(near, stream.Identity{Node: 50, Incarnation: uint64(i + 1), Role: stream.Worker, Journal: version}, new(stream.Traffic)); err == nil {
				link.Close(nil)
				link.Wait()
			}
			time.Sleep(time.Second)
		}
		if got := r.node.Upgrade().Refused; !slices.Equal(got, []journal.NodeID{50}) {
			t.Errorf("refused are %v", got)
		}
	})
}

func providerCustomer() *journal.Command {
	put := &command.PutCustomer{Id: 900, Username: "carol", SignIn: command.SignInWay_SIGN_IN_WAY_PROVIDER}
	return &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}}
}

func TestUpgrade_TheProvidersFirstCustomerWaitsForOldWorkersAndThenKeepsThemOut(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		old := stream.Identity{Node: 50, Incarnation: 1, Role: stream.Worker, Journal: journal.VersionProvider - 1}
		imports := func(want journal.Verdict) {
			t.Helper()
			if got, err := r.node.Submit(providerCustomer(), time.Now().Add(time.Second)); err != nil || got.Verdict != want {
				t.Fatalf("the import got %v, %v; want %v", got.Verdict, err, want)
			}
		}
		near, far := net.Pipe()
		go func() { _ = r.node.Serve(far, 50) }()
		link, _, err := stream.Knock(near, old, new(stream.Traffic))
		if err != nil {
			t.Fatal(err)
		}
		imports(journal.BadCommand)
		link.Close(nil)
		link.Wait()
		time.Sleep(15 * time.Second)

		// The version alone refuses no worker.
		freeze := &journal.Command{Body: &command.Command_Freeze{Freeze: &command.Freeze{Customer: 1, ByProvider: true}}}
		if got, err := r.node.Submit(freeze, time.Now().Add(time.Second)); err != nil || got.Verdict != journal.NotAllowed {
			t.Fatal(got.Verdict, err)
		}
		if err := r.node.refusesWorker(old); err != nil {
			t.Error(err)
		}

		imports(journal.Done)
		if r.node.refusesWorker(old) == nil {
			t.Error("the old worker is not refused")
		}
		old.Journal = journal.VersionProvider
		if err := r.node.refusesWorker(old); err != nil {
			t.Error(err)
		}
	})
}
