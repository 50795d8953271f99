package banktest

import (
	"strings"
	"testing"
)

func TestPolicy_AChangeStoresOnlyWhatItNames(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1)
		b.SetSeats(64)
		b.Open()
		set := func(code int, flags string, words ...string) {
			t.Helper()
			b.Operate(code, strings.Fields("policy set "+flags+" --reason=needed --yes"), words...)
		}
		restart := func(seats int, want string) {
			t.Helper()
			b.SetSeats(seats)
			b.Restart()
			b.Operate(0, []string{"policy", "show"}, want)
		}
		set(0, "--close inquiry")
		restart(16, "a ceiling of 16 ")
		set(0, "--share express=0.2")
		restart(96, "a ceiling of 96 ")

		set(0, "--seats 48")
		restart(16, "a ceiling of 48 ")
		set(0, "--open inquiry")
		set(0, "--core-capacity 100")
		b.Operate(0, []string{"policy", "show"}, "a ceiling of 48 ")
		set(64, "--seats 47", "choose 1 to 16")
		set(0, "--seats 16")
	})
}
