package pacing

import (
	"testing"
	"time"
)

// deferrableRush runs a room for a minute, to which 100 deferrable customers come each second. Those who cannot pass leave. It
// returns how many passed in a second.
func deferrableRush(steps Steps, load Load) (room *Room, perSecond float64) {
	room = NewRoom(FlowCost{Confirm: 1})
	room.SetStatedCapacity(10)
	room.SetSteps(steps)
	for now := Time(0); now < time.Minute; now += 10 * time.Millisecond {
		room.Pass(now, load, 1000, 0)
		if s := room.Snapshot(); !s.Closed || s.Bypass {
			room.EnteredDeferrable(1)
			perSecond += 1.0 / 60
		}
	}
	return room, perSecond
}

func TestFairLine_DeferrableCustomersAreLimitedOnlyByTheSteps(t *testing.T) {
	f := func(name string, steps Steps, want float64, blamesPasswords bool) {
		t.Helper()
		for _, halted := range []bool{false, true} {
			room, got := deferrableRush(steps, Load{Seats: 10, Halted: halted})
			s := room.Snapshot()
			if got < 0.9*want || got > 1.2*want || s.DeferrableSignIns != blamesPasswords {
				t.Errorf("%s, halted %v: %.1f pass in a second, want %v; passwords are blamed: %v", name, halted, got, want, s.DeferrableSignIns)
			}
			if want == 100 && s.Closed {
				t.Errorf("%s, halted %v: they have closed the room", name, halted)
			}
		}
	}
	f("no limit", Steps{}, 100, false)
	f("enough checks", Steps{Passwords: Step{PerSecond: 200}}, 100, false)
	f("few checks", Steps{Passwords: Step{PerSecond: 40}}, 40, true)
	f("fewer messages", Steps{Passwords: Step{PerSecond: 40}, Messages: Step{PerSecond: 20}}, 20, false)
}

func TestFairLine_PasswordsAreNotBlamedForDeferrableCustomersWhoDoNotCome(t *testing.T) {
	room := NewRoom(FlowCost{Confirm: 1})
	room.SetStatedCapacity(100)
	room.SetSteps(Steps{Passwords: Step{PerSecond: 5}})
	for now := Time(0); now < 5*time.Second; now += 10 * time.Millisecond {
		room.Entered(1)
		room.Pass(now, Load{Seats: 10}, 1000, 0)
	}
	if s := room.Snapshot(); !s.Closed || s.Bypass || s.DeferrableSignIns {
		t.Errorf("%+v", s)
	}
}

func TestBacklog_ClaimsUpToHalfOfTheCore(t *testing.T) {
	f := func(b Backlog, flows float64, forecast time.Duration) {
		t.Helper()
		room := NewRoom(FlowCost{Confirm: 1})
		room.SetStatedCapacity(90) // 100 flows, of which nine in ten confirm
		room.SetBacklog(b)
		room.Pass(0, Load{Seats: 10, FlowQueue: float64(b.Offered)}, 0, 0)
		s := room.Snapshot()
		if s.Carries < flows-1 || s.Carries > flows+1 || room.Forecast().Wait != forecast || s.Closed {
			t.Errorf("%+v: %.1f flows a second, forecast %v, closed %v", b, s.Carries, room.Forecast().Wait, s.Closed)
		}
	}
	f(Backlog{}, 100, 0)
	f(Backlog{Length: 270, Ready: 270, Offered: 128}, 90, 6*time.Second)
	f(Backlog{Length: 9000, Ready: 9000, Offered: 512}, 50, 200*time.Second)
	f(Backlog{Length: 9000, Stopped: time.Minute}, 100, 260*time.Second)
}
