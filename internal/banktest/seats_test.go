package banktest

import "testing"

func TestApprovals_MoreSeatsOrCapacityAreARequest(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, bob := twoOperators(b)
		shows := func(words ...string) { b.Operate(0, []string{"policy", "show"}, words...) }
		ann(0, "policy set --core-capacity 2900", "approve 1", "Nothing has changed yet")
		ann(0, "policy set --core-capacity 3000", "approve 2")
		bob(1, "approvals approve 1", "a newer command has replaced it")
		ann(1, "approvals approve 2")
		b.Restart()
		bob(0, "approvals approve 2", "raise the seats", "stated as 3")
		b.Operate(0, []string{"audit"}, "bob")

		ann(0, "policy set --seats 40", "Done.")
		ann(0, "policy set --seats 80", "approve 3")
		bob(0, "policy set --close inquiry", "Done.")
		bob(1, "approvals approve 3", "outdated by a later act of bob") // it would open the class again
		ann(0, "policy set --seats 80 --weight 2=3 --share express=0.2 --redirect-share 0.3 --open inquiry", "approve 4")
		shows("a ceiling of 40 ")
		bob(0, "approvals approve 4", "is 80 seats", "weight 3")
		shows("a ceiling of 80 ")

		ann(0, "policy set --seats 0", "approve 5")
		b.Restore(b.Backup())
		bob(1, "approvals approve 5")
		shows("a ceiling of 80 ")
	})
}
