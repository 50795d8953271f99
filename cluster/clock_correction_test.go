package cluster

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// slewMax is the most by which chrony changes a clock's speed.
const slewMax = 1.0 / 12

// setClocks gives the wall clocks of the first nodes these errors.
func (r *testCluster) setClocks(offs ...time.Duration) {
	r.clockWasWrong.Store(true)
	for i, off := range offs {
		r.walls[i].set(off)
	}
}

// isOpenAt checks that all nodes tell a time of day with this error, that payments settle, and that just the clocks with another
// error are blamed.
func (r *testCluster) isOpenAt(off time.Duration) {
	r.t.Helper()
	for i, n := range r.nodes {
		if got := time.Until(n.RealTime()) - n.TimeAhead(); (got - off).Abs() > ClockYieldAt {
			r.t.Errorf("node %d's corrected time is %v off, want %v", i+1, got, off)
		}
		wrong := (time.Until(r.walls[i].now()) - off).Abs() > ClockYieldAt
		if s := n.Status().Clock; wrong != (s.Remedy != "") {
			r.t.Errorf("node %d says of its clock: %+v", i+1, s)
		}
	}
	if !r.pays(r.leads()) {
		r.t.Error("a payment has failed")
	}
}

func TestRule7_FollowerThatWasPausedAndSlewedLeadsWithTheRightTime(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		r.clockWasWrong.Store(true)
		r.walls[1].slewFor(-1, 7*time.Second)
		r.walls[1].slewFor(slewMax, 12*7*time.Second)
		if off := time.Until(r.nodes[1].RealTime()); off.Abs() > 20*time.Millisecond {
			t.Errorf("the follower's time is %v off", off)
		}
		r.lead(1)
		r.isOpenAt(0)
	})
}

func TestRule7_WorkerWhoseClocksGainGoesByTheLeader(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.walls[firstWorker].slewFor(9, 10*time.Second)
		time.Sleep(time.Second)
		r.isOpenAt(0)
	})
}

func TestRule7_StampsThatWereHeldUpDoNotSetAFollowerBack(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		time.Sleep(time.Second)
		r.each(1, func(l *testLink) { l.slow(300 * time.Millisecond) })
		r.nodes[2].inbox.do(func(*leader) { time.Sleep(3 * time.Second) })
		for range 500 {
			time.Sleep(10 * time.Millisecond)
			for i, n := range r.nodes {
				if off := time.Until(n.RealTime()); off.Abs() > 5*time.Millisecond {
					t.Fatalf("node %d's time is %v off", i+1, off)
				}
			}
		}
	})
}

func TestRule7_MostClocksCorrectTheJournalsTimeByThirtySeconds(t *testing.T) {
	f := func(want time.Duration, clocks ...time.Duration) {
		t.Helper()
		withCluster(t, func(t *testing.T, r *testCluster) {
			r.setClocks(clocks...)
			time.Sleep(3 * time.Second)
			r.isOpenAt(want)
			r.lead((r.leads() + 1) % 3)
			time.Sleep(transferPause)
			r.isOpenAt(want)
		})
	}
	for _, by := range []time.Duration{time.Second, correctionMax, -7 * time.Second, -correctionMax} {
		f(by, by, by, by)
		f(by, by, by, time.Hour)
		f(by, 0, by, by)
	}
	// No majority agrees, or it is too far away.
	f(0, 7*time.Second, 0, 0)
	f(0, 0, -7*time.Second, 0)
	f(0, 0, 7*time.Second, 9*time.Second)
	f(0, 0, correctionMax+time.Second, correctionMax+time.Second)
	f(0, 0, -correctionMax-time.Second, -correctionMax-time.Second)
}

func TestRule7_WorkersClocksCorrectNothing(t *testing.T) {
	withWorkers(t, func(_ *testing.T, r *testCluster) {
		r.setClocks(0, 0, 7*time.Second, 7*time.Second, 7*time.Second)
		time.Sleep(3 * time.Second)
		r.isOpenAt(0)
	})
}

func TestRule7_SingleNodeStaysOpenWhenItsClockIsSteppedRightAfterAPause(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		r.cfg.Wall = wall.now
		r.cfg.Drift = wall.drift
		r.boot()
		wall.slewFor(-1, 7*time.Second)
		wall.set(7 * time.Second)
		for range 100 {
			if _, refused := r.node.Refused(gate.Confirm); refused {
				t.Fatalf("refused: %+v", r.node.Status().Clock)
			}
			time.Sleep(10 * time.Millisecond)
		}
		if off := time.Until(r.node.RealTime()); off.Abs() > 5*time.Millisecond || !r.granted() {
			t.Errorf("the time is %v off: %+v", off, r.node.Status().Clock)
		}
	})
}

func TestRule7_CorrectionsAddUpAcrossLeaders(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		step := func(to time.Duration) {
			r.setClocks(to, to, to)
			time.Sleep(3 * time.Second)
		}
		step(20 * time.Second)
		r.isOpenAt(20 * time.Second)
		r.lead(1)
		step(40 * time.Second)
		if s := r.nodes[1].Status().Clock; !s.Stopped {
			t.Errorf("40 s were corrected within a minute: %+v", s)
		}
		step(0) // the clocks were wrong, and are set right
		r.isOpenAt(0)
	})
}

func TestRule7_AllowanceForCorrectionsReturnsWithinAnHour(t *testing.T) {
	f := func(first, after, second time.Duration, want bool) {
		t.Helper()
		s, _ := clockSetting{}.corrected(0, first.Milliseconds())
		if _, got := s.corrected(after.Milliseconds(), second.Milliseconds()); got != want {
			t.Errorf("%v, and after %v %v: allowed: %v", first, after, second, got)
		}
	}
	for _, most := range []time.Duration{correctionMax, -correctionMax} {
		f(most, time.Hour, most, true)
		f(most, 50*time.Minute, most, false)
		f(most, 30*time.Minute, most/2, true)
		f(most, time.Second, -most, true)
		f(most, 10*time.Minute, -most*3/2, false)
		f(most, 24*time.Hour, 2*most, false)
	}
}

func TestRule7_NoCorrectionTakesTheJournalsTimeBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s clockSetting
		var reading int64
		for range 50 {
			before := s.stamp(reading)
			reading += rapid.Int64Range(0, 1<<rapid.IntRange(0, 20).Draw(t, "scale")).Draw(t, "wait")
			waited := s.stamp(reading)
			by := rapid.Int64Range(-40_000, 40_000).Draw(t, "by")
			next, allowed := s.corrected(reading, by)
			if waited < before || next.stamp(reading) != max(waited, journal.Millis(s.base+by+reading)) {
				t.Fatalf("%+v at %d, moved by %d: %d, %d, %d", s, reading, by, before, waited, next.stamp(reading))
			}
			if allowed {
				s = next
			}
		}
	})
}

func TestRule7_CertainAbsenceHoldsWhenTheClocksAreSetBack(t *testing.T) {
	withMandate(t, 2, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		late, q := expiring(r.nodes[3], mandate, "late", time.Second)
		time.Sleep(1100 * time.Millisecond)
		r.searched(q, journal.AbsenceCertain)
		const back = -20 * time.Second
		r.setClocks(back, back, back, back, back)
		for leader := range 3 {
			time.Sleep(time.Second)
			r.lead(leader)
			expect(t, r.nodes[3], late, journal.NotAllowed, journal.StateNone)
		}
		timely, _ := expiring(r.nodes[3], mandate, "timely", time.Second)
		expect(t, r.nodes[3], timely, journal.Done, journal.StateSettled)
		time.Sleep(-back * slowdownFactor)
		for i, n := range r.nodes {
			if s := n.Status().Clock; s.Deviation.Abs() > 20*time.Millisecond || n.TimeAhead() != 0 {
				t.Errorf("node %d's time has not met its clock: %+v", i+1, s)
			}
		}
	})
}

func TestRule7_TimeOfDayDoesNotGoBackAtARestartWhileItRunsSlower(t *testing.T) {
	f := func(accepted time.Duration, acceptAgain bool) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			var wall fakeWallClock
			var kept atomic.Int64
			r.cfg.Wall = wall.now
			r.cfg.KeepExcused = func(d time.Duration) { kept.Store(int64(d)) }
			r.boot()
			wall.set(accepted)
			acceptClock(r.node)
			time.Sleep(time.Second)
			wall.set(accepted - 20*time.Second)
			time.Sleep(time.Second)
			before := r.node.RealTime()
			r.node.advanceJournal()
			r.cfg.Excused = time.Duration(kept.Load())
			r.cfg.AcceptClock = acceptAgain
			r.restartAfter(time.Second)
			time.Sleep(time.Second)
			if back := before.Sub(r.node.RealTime()); back > 0 {
				t.Errorf("with %v accepted, the time of day went back by %v", accepted, back)
			}
			if _, refused := r.node.Refused(gate.Confirm); refused {
				t.Errorf("with %v accepted: %+v", accepted, r.node.Status().Clock)
			}
		})
	}
	for _, accepted := range []time.Duration{0, time.Hour, -time.Hour} {
		f(accepted, false)
		f(accepted, true)
	}
}

func TestRule7_RestartWhileTheJournalRunsSlowerNeitherLiftsNorUsesUpTheLimit(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		r.cfg.Wall = wall.now
		step := func(to time.Duration) bool {
			wall.set(to)
			time.Sleep(3 * time.Second)
			return r.granted()
		}
		r.boot()
		step(25 * time.Second)
		step(0)
		r.restartAfter(time.Second)
		if !step(0) || r.node.TimeUnconfirmed() {
			t.Errorf("after the restart: %+v", r.node.Status().Clock)
		}
		if step(time.Hour) || !step(20*time.Second) || !step(0) {
			t.Errorf("the journal's time is %v off: %+v", time.Until(r.node.RealTime()), r.node.Status().Clock)
		}
	})
}

func TestRule7_StatusNamesTheWholeDifferenceThatAnOperatorWouldAccept(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		r.cfg.Wall = wall.now
		r.boot()
		for _, off := range []time.Duration{-20 * time.Second, -45 * time.Second} {
			wall.set(off)
			time.Sleep(time.Second)
		}
		if s := r.node.Status().Clock; !s.Stopped || !strings.Contains(s.Remedy, "44.8s behind") {
			t.Errorf("%+v", s)
		}
	})
}

func TestRule7_SkippedTimeIsNoUptime(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		r.cfg.Wall = wall.now
		r.boot()
		x := r.cancelled()
		r.idleFor(PaymentsKept - 14*time.Second)
		pruned := func() {
			r.node.inbox.do((*leader).prune)
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(8 * time.Second)
		wall.set(7 * time.Second)
		time.Sleep(3 * time.Second)
		pruned()
		r.is(x, journal.StateCancelled, 0)
		time.Sleep(5 * time.Second) // the time before the correction counts
		pruned()
		r.is(x, journal.StateNone, 0)
	})
}

func TestRule2_CorrectionDoesNotShortenTheWait(t *testing.T) {
	withCluster(t, func(_ *testing.T, r *testCluster) {
		x := r.order()
		granted := r.loseDebit(x)
		r.lead(1)
		r.setClocks(correctionMax, correctionMax, correctionMax)
		r.reversedOnTime(x, granted)
	})
}

// The cluster's harness checks that no reversal comes before the debit's last moment.
func TestRule2_WaitCoversClocksThatAreSlewedApart(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		r.clockWasWrong.Store(true)
		x := r.order()
		granted := r.loseDebit(x)
		r.walls[1].slew(slewMax)
		r.walls[2].slew(slewMax)
		r.lead(1)
		const bySlowClock = silenceDefault * 12 / 11
		time.Sleep(time.Until(granted.Add(bySlowClock)))
		r.is(x, journal.StateInDoubt, 0)
		time.Sleep(time.Second)
		r.is(x, journal.StateRejected, 0)
	})
}

func TestRule2_SendByHoldsAfterALongWaitWithSlewedClocks(t *testing.T) {
	f := func(leaders, workers float64) {
		t.Helper()
		withQueue(t, func(t *testing.T, r *queueRig) {
			r.clockWasWrong.Store(true)
			for i := range r.members {
				r.walls[i].slew(leaders)
			}
			r.walls[firstWorker].slew(workers)
			r.core.script = func(d Debit) script {
				r.mu.Lock()
				defer r.mu.Unlock()
				if left := time.Until(r.arrivesBy[d.Payment]) - CoreLimitDefault; left > SendByDefault || left < SendByDefault*3/4 {
					t.Errorf("a debit could be sent for another %v", left)
				}
				return script{work: time.Second}
			}
			for _, c := range r.fill(40, firstWorker) {
				if <-c.done; c.got.Payment.State != journal.StateSettled {
					t.Errorf("%+v, %v", c.got, c.err)
				}
			}
		})
	}
	f(slewMax, -slewMax)
	f(-slewMax, slewMax)
}

func TestSeatsAreExact_NewLeaderCountsAPaymentInDoubtAcrossACorrection(t *testing.T) {
	f := func(age time.Duration, want int) {
		t.Helper()
		withCluster(t, func(t *testing.T, r *testCluster) {
			r.core.script = func(Debit) script { return script{doubt: "96"} }
			r.core.inquire = func(Reference) (Answer, bool) { return Answer{Word: NotSent, Err: errBroken}, true }
			x := r.order()
			x.Budget = time.Second
			r.confirmAt(0, x)
			r.setClocks(20*time.Second, 20*time.Second, 20*time.Second)
			time.Sleep(age)
			r.nodes[0].advanceJournal()
			r.lead(1)
			seats := make(chan int)
			r.nodes[1].inbox.do(func(l *leader) { seats <- len(l.detached) })
			if got := <-seats; got != want {
				t.Errorf("after %v, the new leader counts %d seats", age, got)
			}
		})
	}
	f(time.Second, 1)
	f(16*time.Second, 0)
}
