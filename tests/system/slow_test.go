//go:build !race && slow

package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"netbank/cluster/verdict"
	"netbank/internal/agent/keys"
	"netbank/internal/banktest"
	"netbank/internal/exit"
	"netbank/internal/health"
)

func TestOneSickNodeClosesNothing_AResignedLeaderMustBeWellForAWhile(t *testing.T) {
	t.Parallel()
	withSickRig(t, "in an idle bank", func(r *sickRig) {
		r.slowDisks(300*time.Millisecond, r.first)
		r.debitFor(time.Millisecond)
		time.Sleep(5 * time.Second)
		r.wantElections(1)

		r.slowDisks(0, r.first)
		for _, n := range r.followers { // a drained leader hands over as soon as it can
			r.operatesAt(r.leader(), 0, []string{"node", "drain", fmt.Sprint(r.number(n)), "--reason", "test", "--yes"})
			time.Sleep(10 * time.Second)
		}
		r.wantReady(true, r.first)
		if r.cluster.Leads(r.T.Context(), r.first.Node) {
			r.T.Error("it leads again after 20 s")
		}
		if r.leader() != r.first {
			r.T.Error("it does not lead again")
		}
	})
}

func TestOneSickNodeClosesNothing_ALeaderResigns(t *testing.T) {
	t.Parallel()
	f := func(name string, code health.Code, logged string, inflict func(r *sickRig)) {
		withSickRig(t, name, func(r *sickRig) {
			inflict(r)
			r.passesOver(r.first, code)
			r.wantReady(false, r.first)
			r.wantReady(true, r.followers...)
			if !strings.Contains(read(r.T, r.first.Log), logged) {
				r.T.Errorf("its log does not say %q", logged)
			}
		})
	}
	f("syncs of 0.7 s", "disk-slow", "its disk is slow", func(r *sickRig) { r.slowDisks(700*time.Millisecond, r.first) })
	f("syncs of 2.5 s", "disk-slow", "its disk is slow", func(r *sickRig) { r.slowDisks(2500*time.Millisecond, r.first) })
	f("no connections come in", "node-unreachable", "cannot connect to it", func(r *sickRig) { r.impairInbound(r.first, closedPort) })
	f("no connections get out", "no-leader", "stepping down", func(r *sickRig) { r.impairOutbound(r.first, closedPort) })
	f("only heartbeats get out in time", "no-leader", "its commits are slow", func(r *sickRig) {
		r.slowElection = true
		r.impairOutbound(r.first, slowEntries)
	})
}

func TestOneSickNodeClosesNothing_NothingActsWithoutABetterNode(t *testing.T) {
	t.Parallel()
	withSickRig(t, "all disks are slow", func(r *sickRig) {
		r.slowDisks(300*time.Millisecond, r.nodes...)
		if unsettled := r.debitFor(10 * time.Second); unsettled > 0 {
			r.T.Errorf("%d debits did not settle", unsettled)
		}
		r.wantReady(true, r.nodes...)
		r.wantElections(0)
	})
	withSickRig(t, "all disks are too slow", func(r *sickRig) {
		r.slowDisks(2500*time.Millisecond, r.nodes...)
		r.debitFor(20 * time.Second)
		r.wantReady(true, r.nodes...)
		r.wantElections(0)
		r.blamesNoCore()
		if v := r.status().Health; v.Cause != verdict.OwnDelay {
			r.T.Errorf("the verdict is %+v", v)
		}
	})
	withSickRig(t, "both followers are sick", func(r *sickRig) {
		r.slowDisks(1500*time.Millisecond, r.followers...)
		r.debitFor(8 * time.Second)
		r.wantReady(true, r.nodes...)
		r.slowDisks(0, r.followers...)
		time.Sleep(10 * time.Second)
		for _, n := range r.followers { // to the leader, this looks as if its own port were closed
			r.impairOutbound(n, closedPort)
		}
		r.debitFor(10 * time.Second)
		r.wantElections(0)
		r.blamesNoCore()
	})
}

func TestStandby_WithOtherRulesIsPassedOver(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		b := standbyBank{testCluster: prepareCluster(m, 2)}
		engine := "--risk-url=" + b.Serve(http.NotFoundHandler())
		b.open(b.addFounders("--scale=standby", engine)...)
		b.four = b.addStandby("four")
		b.five = b.addStandby("five", engine, "--bank-hotline=95500")
		const why = "node 4 (this standby worker stays idle, because it has another --risk-url than the leader"
		b.says(0, "status", why)
		b.says(0, "scale out 1 --reason sale --dry-run", why)
		time.AfterFunc(2*time.Second, func() { b.Answers("http://" + b.five.Customer + "/") })
		b.change("scale out 1", why, "done: 1 worker")
		b.says(75, "scale out 1 --reason sale --yes", why)

		b.four.Kill()
		b.launch(b.four)
		b.leader().Kill()
		for range 100 {
			b.ready(50*time.Millisecond, b.five)
		}
		b.addStandby("six", engine, "--risk-silent-max=CNY=9999.00")
		b.Await("the leader to hear of its settings", func() bool { // it may try the dead coordinator first
			return strings.Contains(b.Operate(75, []string{"scale", "status"}), "another --risk-silent-max")
		})
		b.says(75, "scale status", why)
	})
}

func TestStandby_TheLastNodesThatServeStay(t *testing.T) {
	withStandbys(t, func(b standbyBank) {
		b.change("scale out 1 --for 10s --wait 0s")
		b.ready(2*time.Second, b.four)
		at := b.leader()
		maintain := func(verb string, node int) {
			b.operatesAt(at, 0, strings.Fields(fmt.Sprintf("node %s %d --reason repair --yes", verb, node)))
		}
		for node := 1; node <= 3; node++ {
			maintain("drain", node)
		}
		b.ready(10*time.Second, b.four)
		maintain("undrain", 1)
		b.ready(4 * time.Second)
	})
}

func TestStandby_FailuresOfWorkerAndLeader(t *testing.T) {
	withStandbys(t, func(b standbyBank) {
		b.change("scale out 1 --wait 0s")
		b.ready(time.Second, b.four)
		b.four.Kill()
		b.ready(time.Second, b.five)
		b.says(0, "status", "passed over: node 4")
		b.says(0, "cluster status", "Node 4 is a standby worker and has not answered")

		b.launch(b.four)
		b.ready(2*time.Second, b.five)
		b.leader().Kill()
		for range 100 {
			b.ready(50*time.Millisecond, b.five)
		}
		b.change("scale out 1 --wait 0s")
		b.ready(time.Second, b.four, b.five)

		b.five.Kill()
		time.Sleep(3 * time.Second)
		b.says(75, "scale status", "the target is 2, but only 1 of the standby workers can serve", "node 5")
	})
}

// mostInFlight returns the most calls that the core reports while load runs.
func (b distantCore) mostInFlight(load func()) (most int) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		load()
	}()
	for {
		select {
		case <-done:
			return most
		case <-time.After(100 * time.Millisecond):
		}
		var status struct{ InFlight int }
		must(b.T, json.Unmarshal(b.Send(http.MethodGet, b.Demo.Core.Admin+"/status", ""), &status))
		most = max(most, status.InFlight)
	}
}

func TestSeats_LateAnswersPassADerivedCeilingOnly(t *testing.T) {
	f := func(name, seats string, passes bool, flags ...string) {
		t.Run(name, func(t *testing.T) {
			withDistantCore(t, func(b distantCore) {
				b.change("policy set --core-capacity 60 --seats " + seats)
				b.debit(1)
				b.debitAt(39, 5*39)
				b.Faults(`{"extraLatencyMillis":1400}`)
				b.debitAt(39, 45*39)
				// They need 86 seats, and 72 carry five sixths of them. Refusals begin when the queue has filled, after some 400.
				refused := 0
				inFlight := b.mostInFlight(func() { refused = b.debitAt(39, 1500) })
				if (inFlight > 72) != passes {
					b.T.Errorf("the core had up to %d calls at once", inFlight)
				}
				if (refused < 120) != passes || refused > 375 {
					b.T.Errorf("%d of 1500 debits were refused", refused)
				}
				b.says(0, "policy show", "a ceiling of 72 ") // the stored latency is still that without load
			}, flags...)
		})
	}
	f("derived", "0", true)
	f("policy", "72", false)
	f("reserve", "0", false, "--core-seats-reserve=72")
}

func TestJoinByKey_APodThatNeverReportedIsRemovedAfterMinutes(t *testing.T) {
	withKeyCluster(t, func(c keyCluster) {
		c.worker.Kill() // it has a data directory, and stays a member
		c.joinAndCrash(1)
		time.Sleep(15*time.Minute + 5*time.Second)
		c.awaitMembers(2)
	})
}

// Invariants AtMostOneDebit, UnknownIsNotFailed: a core that loses what it is sent and what it answers, that answers
// twice, and that is slow beyond the core limit for one in a while.
func TestAtMostOneDebit_CoreLosesAndRepeatsAnswers(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r := newRig(t, 3000, "fixed:10ms", "--core-limit=2s")
		l := r.startLoad(shoppers)
		l.progress(20)
		r.storm(l, `{"dropAnswers":0.1}`, 150)
		r.storm(l, `{"dropRequests":0.1}`, 150)
		r.storm(l, `{"duplicateAnswers":1}`, 150)
		r.storm(l, `{"dropAnswers":0.1,"dropRequests":0.1,"duplicateAnswers":0.5,"extraLatencyMillis":100}`, 150)
		l.progress(20)
		l.finish()
		report := r.audit()
		r.withinAMinute(report)
		if report.Reversed == 0 || l.doubtful.Load()+l.settled.Load() == 0 {
			t.Error("the faults have not been met: nothing was reversed")
		}
	})
}

func TestSecurityNoticesArriveOnce(t *testing.T) {
	f := func(name string, refusal int64) {
		t.Run(name, func(t *testing.T) {
			banktest.Simulate(t, func(t banktest.Machine) {
				c := openSelfHelp(t)
				const phone, line = "+8613900001111", "id,username,password,phone\n77,lin,six-herons-by-the-lake,"
				c.Import("customers", line+"+8613900000000\n")
				time.Sleep(time.Second) // until the leader has reported the version of the new bank to the worker
				c.Gateway.Refusal.Store(refusal)
				c.Import("customers", line+phone+"\n")
				who, h := c.Demo.Customers[0], c.hand(c.worker)
				who.Username = "lin"
				h.posts("/reset", "/new-password", "username", "lin", "code", c.callsHotline(who))
				h.posts("/new-password", "/password-set", "chosen", chosenPassword, "again", chosenPassword)
				h.posts("/freeze", "/frozen", "username", "lin", "password", chosenPassword)
				c.Operate(0, agreed("customers", "recover", "lin", "--phone", "+8613900002222"))
				if events := c.Operate(0, []string{"events"}, "customer.frozen"); strings.Contains(events, "1390000") {
					t.Errorf("the feed shows a phone:\n%s", events)
				}
				time.Sleep(time.Second)
				c.nodes[len(c.nodes)-1].Kill() // the worker
				c.leader().Kill()
				c.Gateway.Refusal.Store(0)
				time.Sleep(30 * time.Second)
				told := func(phone, words string, want int) {
					t.Helper()
					if texts, _ := c.Gateway.Texts(phone); strings.Count(strings.Join(texts, "\n"), words) != want {
						t.Errorf("%s has got %q, want %q %d times", phone, texts, words, want)
					}
				}
				told("+8613900000000", "no longer sends", 1)
				told(phone, "signed you out", 2)
				told(phone, "was reset", 1)
				told(phone, "was frozen", 1)
				told(phone, "no longer sends", 1)
				told("+8613900002222", "call us", 0)
			})
		})
	}
	f("AtOnce", 0)
	f("AfterABusyGatewayAndANewLeader", http.StatusTooManyRequests)
}

func TestOneSickNodeClosesNothing_RecurringStallsMoveTheLeadOnce(t *testing.T) {
	t.Parallel()
	withSickRig(t, "wherever the lead is", func(r *sickRig) {
		for _, elections := range []uint64{0, 1, 1, 1} {
			leader := r.leader()
			r.slowDisks(2100*time.Millisecond, leader)
			time.AfterFunc(time.Second, func() { r.slowDisks(0, leader) })
			r.debitFor(8 * time.Second)
			r.wantElections(elections)
		}
	})
}

func TestJoinByKey_OnlyTheNewestKeyAdmits(t *testing.T) {
	withKeyCluster(t, func(c keyCluster) {
		path := c.Demo.Path("kek")
		old := c.read(path)
		c.worker.Kill() // which holds up the replacement
		c.Command(0, "keygen", "--kek-file", path, "--add")
		time.Sleep(2 * keys.RekeyEvery)
		c.start(c.newWorker("both"))
		stale := c.newWorker("stale", "--kek-file", c.File("kek", old))
		c.launch(stale)
		c.wantExit(stale, exit.CodeUsage, "lacks the last key")
		stale.args = append(stale.args, "--join", c.T.Addrs(1)[0])
		c.launch(stale)
		c.wantExit(stale, 1, "1 of 2 coordinators refuse")

		c.change("", "cluster", "remove", "2")
		time.Sleep(8 * keys.RekeyEvery)
		must(c.T, os.WriteFile(path, []byte(strings.TrimPrefix(c.read(path), old)), 0o600))
		c.wantWorkerStartsAs(4) // although its identity is sealed under the old key
	})
}

func TestStandby_AutoscalerKeepsToThoseThatExist(t *testing.T) {
	withStandbys(t, func(b standbyBank) {
		b.ready(8*time.Second, b.four, b.five)
		b.says(0, "scale status", "standby: target 2, running 2")
	}, "--scale-auto=min=4,max=8,step=4,out-pause=10s")
}
