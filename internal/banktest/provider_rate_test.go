package banktest

import "testing"

func TestProviderRate_IsStatedKeptAndCleared(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, bob := twoOperators(b)
		ann(0, "policy set --provider-rate 40", "at most 40 customers a second")
		ann(0, "policy set --weight 1=2")
		for _, wrong := range []string{"-1", "100001"} {
			ann(64, "policy set --provider-rate="+wrong, "1 to 100000 sign-ins a second")
		}
		b.Restart()
		b.Operate(0, []string{"policy", "show"}, "can spare 40 sign-ins a second")

		ann(0, "policy set --provider-rate 0 --core-capacity 3000", "approve 1")
		bob(0, "approvals approve 1", "40 sign-ins a second no longer applies")
	})
}
