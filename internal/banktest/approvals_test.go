package banktest

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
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
