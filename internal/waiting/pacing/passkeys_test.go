package pacing

import (
	"testing"
	"time"
)

// twoWays runs a room for two minutes, and returns how many customers came in per second during the second one. The core
// carries 200 a second, and 20 passwords can be checked. Customers take three seconds, and the room's word takes 200 ms to
// reach the nodes.
func twoWays(passwords, passkeys float64) (byPassword, byPasskey, queue float64) {
	const tick, thinks, carries = 10 * time.Millisecond, 3 * time.Second, 200.0
	type flow struct {
		ready           Time
		passkey, called bool
	}
	v := newVisitors(carries)
	v.room.SetStatedCapacity(carries)
	var line, inside []flow
	var said []RoomSnapshot
	enter := func(f flow) {
		f.ready = v.now + thinks
		inside = append(inside, f)
		switch {
		case v.now <= time.Minute:
		case f.passkey:
			byPasskey += 1.0 / 60
		default:
			byPassword += 1.0 / 60
		}
	}
	for v.now < 2*time.Minute {
		v.now += tick
		confirmed := 0.0
		for ; len(inside) > 0 && inside[0].ready <= v.now; inside = inside[1:] {
			if inside[0].passkey {
				v.room.UsedPasskey(inside[0].called)
			}
			v.room.Confirmed(thinks)
			confirmed++
		}
		v.serve(confirmed)
		if v.now > time.Minute {
			queue = max(queue, v.load.FlowQueue/carries)
		}
		said = append(said, v.room.Snapshot())
		known := said[max(len(said)-20, 0)]
		for i, n := range [...]int{v.of("passwords", passwords), v.of("passkeys", passkeys)} {
			for range n {
				if f := (flow{passkey: i == 1}); !known.Closed || f.passkey && known.Passkeys {
					v.room.Entered(1)
					enter(f)
				} else {
					line = append(line, f)
				}
			}
		}
		v.room.Pass(v.now, v.load, len(line), 20/signInUtilisation)
		due := min(v.room.Due(), len(line))
		v.room.Called(due)
		for ; due > 0; due, line = due-1, line[1:] {
			v.room.Knocked(0)
			v.room.Came()
			enter(flow{passkey: line[0].passkey, called: true})
		}
	}
	return byPassword, byPasskey, queue
}

func TestFairLine_PasskeysUseWhatPasswordsLeaveOfTheCore(t *testing.T) {
	f := func(passwords, passkeys, leastPasswords, leastPasskeys float64) {
		t.Helper()
		byPassword, byPasskey, queue := twoWays(passwords, passkeys)
		t.Logf("of %v and %v a second, %.1f come in by password and %.1f by passkey; the core's queue is up to %.2f s long", passwords, passkeys, byPassword, byPasskey, queue)
		if byPassword < leastPasswords || byPassword > 21 || byPasskey < leastPasskeys || queue > 2 {
			t.Fail()
		}
	}
	f(100, 0, 19, 0)
	f(10, 120, 9.9, 119)  // nobody has to wait
	f(100, 120, 19, 119)  // only passwords wait, and no longer than without passkeys
	f(100, 1000, 15, 150) // the core is the limit, too
}
