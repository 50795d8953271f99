package banktest

import (
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestHold_TheLastOperatorEndsItAlone(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, _ := twoOperators(b)
		b.Restore(b.Backup())
		ann(0, "hold release", "--alone", "Nothing has changed yet")
		ann(1, "hold release --alone", "netbank operators remove")
		ann(0, "operators remove bob")
		ann(0, "hold release --alone", "taken again")
		b.Operate(0, []string{"hold"}, "not held")
		b.Operate(0, []string{"audit"}, "without a second operator")
		ann(0, "approvals off", "Nothing has changed yet")
	})
}

func TestHold_TwoOperatorsEndALostPaymentAndAReversalEndsAnother(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, bob := twoOperators(b)
		backup := b.Backup()
		decided, reversed := b.Pay(b.Customer(0), "1", flow.ToldSettled).PaymentID, b.Pay(b.Customer(1), "2", flow.ToldSettled).PaymentID
		b.Restore(backup)
		is := func(id, want string) {
			t.Helper()
			if s, err := b.Partner.Status(id); err != nil || s.Status != want {
				t.Errorf("%s is %+v (%v), want %s", id, s, err, want)
			}
		}
		file := "reference,amount,currency,state\n" + decided + ",12.34,CNY,debited\n" + reversed + ",12.34,CNY,debited\n"
		for _, text := range []string{file, file + reversed + ",12.34,CNY,reversed\n"} {
			is(reversed, "PDNG")
			b.Operate(1, []string{"reconcile", b.File("core.csv", text), "--date", time.Now().Format(time.DateOnly)})
		}
		is(reversed, "RJCT")
		ann(0, "payments resolve --paid "+decided, "Nothing has changed yet")
		is(decided, "PDNG")
		_, rows, _ := strings.Cut(b.Operate(0, []string{"approvals"}), "WHY\n")
		bob(0, "approvals approve "+strings.Fields(rows)[0], "debited, CNY 12.34")
		is(decided, "ACSC")
	})
}

func TestHold_AnIdleBankIsDegradedForOperators_AndOpenForPartners(t *testing.T) {
	Run(t, func(b *Bank) {
		b.Restore(b.Backup())
		time.Sleep(3 * time.Second)
		b.Operate(1, []string{"status", "--check"}, "degraded (held)", "[held]")
		if c, err := b.Partner.Capacity(); err != nil || c.Advice != flow.AdviceOpen {
			t.Errorf("partners are told %+v: %v", c, err)
		}
		b.Operate(0, []string{"hold", "release", "--yes", "--reason", "nothing was lost"})
		time.Sleep(time.Second)
		b.Operate(0, []string{"status", "--check"}, "note: The bank has no limits")
	})
}
