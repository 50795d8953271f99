package banktest

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

// twoOperators turns approval on. Each function makes a change with a personal token, and wants an exit code and some words.
func twoOperators(b *Bank) (ann, bob func(code int, line string, words ...string)) {
	add := func(name string) func(int, string, ...string) {
		token := filepath.Join(b.T.TempDir(), name)
		b.Operate(0, []string{"operators", "add", name, "--role=operator", "--out", token, "--reason=joins", "--yes"})
		return func(code int, line string, words ...string) {
			b.T.Helper()
			b.OperateAt(b.Dev.OperatorAddr, token, code, strings.Fields(line+" --reason=needed --yes"), words...)
		}
	}
	ann, bob = add("ann"), add("bob")
	ann(0, "approvals on")
	return ann, bob
}

func TestApprovals_ListRejectAndApproveAllFourKinds(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, bob := twoOperators(b)
		b.Faults(`{"dropAnswers":1}`)
		payment := b.Pay(b.Customer(0), "1", flow.ToldInDoubt).PaymentID
		b.Core.Kill()
		time.Sleep(5 * time.Minute)
		ask := func() {
			for _, line := range []string{
				"scale level reserve", "plan activate maintenance --for 1h", "payments resolve --paid " + payment, "customers recover --id 2",
			} {
				ann(0, line, "netbank approvals approve ", "Nothing has changed yet")
			}
		}
		ask()
		for _, number := range []string{"1", "2", "3", "4"} {
			ann(1, "approvals approve "+number, "your own request")
			bob(0, "approvals reject "+number)
		}
		b.Operate(0, []string{"approvals"}, "No request waits")
		ask()
		b.Operate(0, []string{"approvals"}, "level (reserve", "plan (maintenance", "resolve (payment "+payment, "recover (customer 2")
		b.Operate(0, []string{"scale", "status"}, "netbank approvals approve 5 ")
		ann(0, "scale level emergency", "It is request 9")
		bob(1, "approvals approve 5", "a newer command has replaced it", "ask again")
		for _, number := range []string{"6", "7", "8", "9"} {
			bob(0, "approvals approve "+number, "Done.")
		}
		b.Operate(0, []string{"audit"}, "level-dropped (request 5", "level normal → emergency", "plan (maintenance)")
		b.Operate(0, []string{"why", payment}, "settled")
	})
}

func TestApprovals_OnlyAnImportThatChangesTheCustomerDropsARecovery(t *testing.T) {
	Run(t, func(b *Bank) {
		const file = "id,username,password,phone\n77,lin,six-herons-by-the-lake,+8613800001234\n"
		b.Import("customers", file)
		ann, bob := twoOperators(b)
		ann(0, "customers recover lin")
		b.Import("customers", file)
		bob(0, "approvals approve 1 --dry-run")
		b.Import("customers", strings.Replace(file, "1234", "5678", 1))
		bob(1, "approvals approve 1", "an import has changed the customer")
	})
}

func TestApprovals_ALateApproverIsToldWhatHasChanged(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, bob := twoOperators(b)
		ann(0, "customers recover --id 1")
		ann(0, "customers block --id 1")
		ann(0, "customers unblock --id 1")
		b.Restart()
		bob(1, "approvals approve 1", "a later act of ann: unblock", "ask again")
		b.Restore(b.Backup())
		b.Operate(0, []string{"approvals"}, "No request waits") // the restore removes the workers by itself
		ann(0, "hold release")
		bob(1, "approvals approve 2") // that number may have been used after the backup
		number := regexp.MustCompile(`\b1\d{3}\b`).FindString(b.Operate(0, []string{"approvals"}))
		bob(0, "approvals approve "+number, "Warning: ")
	})
}
