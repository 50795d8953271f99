package banktest

import "testing"

func TestRecovery_EndsTheBlockThatItNames(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, bob := twoOperators(b)
		shows := func(words ...string) { b.Operate(0, []string{"customers", "show", "--id", "1"}, words...) }
		bob(0, "customers block --id 1")
		shows("(block 1)")
		ann(0, "customers recover --id 1 --unblock --dry-run", "Warning: The recovery ends another operator's block: number 1 by bob (needed)")
		ann(1, "customers recover --id 1 --unblock --block 2", "number 1 by bob")
		ann(1, "customers recover --id 1 --block 0", "number 1 by bob")
		ann(0, "customers block --id 1")
		ann(0, "customers recover --id 1 --unblock --block 2", "This block ends", "stays blocked")
		bob(0, "approvals approve 1")
		shows("(block 1)")
		ann(1, "customers recover --id 1 --unblock --block 2", "number 1 by bob") // a repeat ends no other
		ann(0, "customers recover --id 1 --block 1")
		bob(0, "approvals approve 2", "another operator's block")
		bob(0, "customers unblock --id 1", "is not blocked")
	})
}
