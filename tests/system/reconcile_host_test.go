//go:build system

package system

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"netbank/tests/programs"
)

func TestReconcile_AHostWithItsOwnReferencesInAnotherTimeZone(t *testing.T) {
	t.Parallel()
	r := newHostRig(t, hostSetup{behaviour: `{"rewriteFields":[37]}`, dialect: "extends: netbank\ncheck: [2, 3, 4, 41, 48, 49]\n"})
	const number = "C00000000000" // which the host gives every payment
	day := time.Now().In(time.FixedZone("", 8*3600)).Format(time.DateOnly)
	first, second := r.pay(), r.pay()
	r.isPaid(first)
	r.isPaid(second)
	r.operates(0, []string{"why", "--rrn", number}, first.PaymentID, second.PaymentID, "host's rrn  "+number)

	file := r.saved("参考号,交易类型,交易金额,交易币种,交易状态,备注\n" + strings.Repeat(number+",消费,000000001234,156,交易成功,\n", 2) + "#交易合计：2笔\n")
	r.operates(64, []string{"reconcile", file}, "the amounts are 100 times the journal's")
	r.operates(0, []string{"reconcile", file, "--amounts=minor"}, "agrees on 2 payments", `ignored   the columns "备注"`, "skipped   line 4")

	f := func(tz, want string) {
		t.Helper()
		cmd := exec.Command(programs.Bank, "reconcile", file, "--amounts=minor", "--dry-run", "--date", day,
			"--operator", r.demo.Operator.URL, "--operator-token-file", r.demo.Path(r.demo.Operator.TokenFile))
		cmd.Env = append(os.Environ(), "TZ="+tz)
		if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), want) { // the exit code depends on the time of day
			t.Errorf("with TZ=%s, it does not say %q:\n%s", tz, want, out)
		}
	}
	f("", fmt.Sprintf("from %sT00:00:00+08:00", day))
	f("Asia/Tokyo", "but the bank's is +08:00")
	f("Asia/Beijing", "which is no time zone")
}
