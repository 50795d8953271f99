package cluster

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting/pacing"
)

// The leader checks 28 passwords a second for an endless line. After a minute, a worker gets a part of the customers.
func TestLine_FollowsTheBusiestNodeAfterAScaleOut(t *testing.T) {
	const tick = 20 * time.Millisecond
	f := func(typing time.Duration, speed, part, withSession, want float64) {
		t.Helper()
		random, worker := rand.New(rand.NewPCG(1, 2)), &followerSession{}
		loads := [2]StepLoads{{Passwords: StepLoad{PerSecond: 28, Places: 4096}}, {Passwords: StepLoad{PerSecond: speed, Places: 4096}}}
		room := pacing.NewRoom(pacing.FlowCost{Confirm: 1})
		room.SetStatedCapacity(1000)
		room.Close(pacing.Pace{})
		g := gate.New(gate.Config{})
		l := &leader{n: &Node{cfg: Config{Steps: func() StepLoads { return loads[0] }}}, gate: g, line: lineController{room: room}}
		l.sessions = map[journal.NodeID]*followerSession{2: worker}
		signIn := &journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{}}}
		calls := [2]*call{{cmd: signIn}, {cmd: signIn, remote: &remoteCall{session: worker}}}
		var typists []gate.Time
		var work [2]float64
		var longest, rate float64
		for ; l.now < 3*time.Minute; l.now += tick {
			if l.now == time.Minute {
				worker.link = new(stream.Link)
			}
			for ; len(typists) > 0 && typists[0]+typing <= l.now; typists = typists[1:] {
				if worker.link != nil && random.Float64() < part {
					loads[1].Passwords.Waiting++
				} else {
					loads[0].Passwords.Waiting++
				}
			}
			for i := range loads {
				p := &loads[i].Passwords
				longest = max(longest, float64(p.Waiting)/p.PerSecond)
				for work[i] = min(work[i], 1) + p.PerSecond*tick.Seconds(); work[i] >= 1 && p.Waiting > 0; work[i]-- {
					p.Waiting--
					l.noteStep(calls[i])
					room.Confirmed(typing)
					if l.now >= 85*time.Second && l.now < 95*time.Second {
						rate += 0.1
					}
				}
			}
			if err := worker.handleHeartbeat(&wire.Heartbeat{SignIns: speed, Steps: encodeSteps(loads[1])}, l.now); err != nil {
				t.Fatal(err)
			}
			l.passRoom(100_000)
			for range room.Due() {
				room.Called(1)
				room.Knocked(0)
				if room.Came(); random.Float64() < withSession {
					loads[0].WithSession++
					room.Confirmed(0)
				} else {
					loads[0].WithoutSession++
					typists = append(typists, l.now)
				}
			}
		}
		t.Logf("%.1f passwords a second after 30 s; the longest wait was %.1f s", rate, longest)
		if rate < want || longest > 20 {
			t.Fail()
		}
	}
	f(6*time.Second, 28, 0.5, 0, 50)
	f(15*time.Second, 28, 0.5, 0, 42)
	f(6*time.Second, 28, 0.5, 0.75, 50)
	f(15*time.Second, 100, 0.1, 0, 28) // connections stay where they are
	f(15*time.Second, 10, 0.5, 0, 15)
}

func TestHeartbeat_WithAnImpossibleStepIsRefused(t *testing.T) {
	for _, rate := range []float64{-1, math.NaN(), math.Inf(1)} {
		if new(followerSession).handleHeartbeat(&wire.Heartbeat{Steps: &wire.Steps{Messages: &wire.Step{PerSecond: rate}}}, 0) == nil {
			t.Errorf("%v a second was accepted", rate)
		}
	}
}
