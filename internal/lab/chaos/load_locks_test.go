package chaos

import "testing"

func TestPartnerLock_NothingIsTakenBetweenALockAndTheNextUnlock(t *testing.T) {
	f := func(fine bool, all ...Operation) {
		t.Helper()
		if v := Check(all, Rules{}); v.OK() != fine {
			t.Errorf("fine is %t, want %t:\n%s", v.OK(), fine, v)
		}
	}
	do := func(kind Kind, call, ret int64) Operation { return Operation{Kind: kind, Call: call, Return: ret} }
	ask := func(call int64, status string) Operation {
		return Operation{Kind: Ask, Call: call, Return: call + 5, Status: status}
	}
	lock, unlock := do(Lock, 10, 20), do(Unlock, 50, 60)
	f(true, lock, unlock, ask(19, taken), ask(30, lockedAway), ask(46, taken), ask(59, lockedAway), ask(70, taken))
	f(false, lock, unlock, ask(21, taken))
	f(false, lock, unlock, ask(61, lockedAway))
	f(true, do(Lock, 10, Never), ask(30, taken), ask(40, lockedAway))
	f(true, do(Unlock, 1, Never), lock, ask(30, taken), ask(40, taken))
	f(false, do(Unlock, 1, Never), lock, ask(30, taken), unlock, do(Lock, 70, 80), ask(90, taken))
}
