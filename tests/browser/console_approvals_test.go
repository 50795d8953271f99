//go:build browser

package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"netbank/tests/programs"
)

// operators lets support block a customer, and a second operator approve a request. It leaves approval off.
func (c *consoleLab) operators(t *testing.T) {
	dir := t.TempDir()
	for name, role := range map[string]string{"ann": "operator", "李娜": "operator", "sue": "support"} {
		c.netbank(t, "operators", "add", name, "--role", role, "--out", filepath.Join(dir, name), "--reason", "joins", "--yes")
	}
	signedIn := func(name, language string) *operator {
		token, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		personal := *c
		personal.token = strings.TrimSpace(string(token))
		return personal.signedIn(t, language)
	}
	done := func(o *operator, reason string) {
		t.Helper()
		o.fill("#reason", reason)
		o.click("#confirm button")
		o.sees("#result.good")
	}
	customer := c.Customers[0].Username
	as := func(name string, args ...string) (string, error) {
		said, err := exec.Command(programs.Bank, append(args, "--operator", c.address, "--operator-token-file", filepath.Join(dir, name))...).CombinedOutput()
		return string(said), err
	}
	partners := filepath.Join(dir, "partners")
	if err := os.WriteFile(partners, []byte(`{"id":77,"name":"<b>Kiosk</b>","redirectURIs":["https://kiosk.example/"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	c.netbank(t, "approvals", "on", "--new-records", "--reason", "two operators", "--yes")
	for _, step := range []struct{ language, blocked, second, decision string }{{"en", "sue: stolen", "2", "reject"}, {"zh-CN", "已冻结", "4", "approve"}} {
		sue := signedIn("sue", step.language)
		sue.fill("#q", customer)
		sue.click("#search button")
		sue.sees("#customer")
		sue.click(`a[href^="/actions/block"]`)
		sue.previews()
		done(sue, "stolen")
		sue.goTo("/support?username=" + customer)
		sue.reads(step.blocked)
		sue.inspect("support-customer")
		c.netbank(t, "customers", "block", customer, "--reason", "court order", "--yes")
		ann := signedIn("ann", step.language)
		ann.goTo("/support?username=" + customer)
		ann.inspect("support-blocks")
		ann.click(`a[href^="/actions/end-block"]`)
		ann.reads("court order")
		ann.inspect("action-end-block")
		done(ann, "found")
		c.netbank(t, "customers", "unblock", customer, "--block", step.second, "--reason", "found", "--yes")

		if said, _ := as("ann", "partners", "import", partners, "--reason", "new contract"); !strings.Contains(said, "waiting for a second operator 1") {
			t.Fatal(said)
		}
		o := signedIn("李娜", step.language)
		o.goTo("/approvals")
		o.click(`a[href^="/actions/approve-request"]`)
		o.sees("#confirm")
		o.inspect("action-approve-import")
		done(o, "compared")
		o.goTo("/approvals")
		o.reads("<b>Kiosk</b>")
		o.inspect("approvals-unused")
		o.click(`#unused a[href^="/actions/reject-request"]`)
		o.sees("#confirm")
		o.inspect("action-withdraw-approval")
		done(o, "a mistake")

		if said, err := as("ann", "approvals", "off", "--reason", "a <b>quiet</b> week", "--yes"); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		o.goTo("/approvals")
		o.reads("a <b>quiet</b> week")
		o.inspect("approvals")
		o.click(`a[href^="/actions/` + step.decision + `-request"]`)
		o.sees("#confirm")
		o.inspect("action-" + step.decision + "-request")
		done(o, "decided")
	}
	said := c.netbank(t, "approvals") + c.netbank(t, "audit")
	if !strings.Contains(said, "Approval is off.\nNo request waits.") || !strings.Contains(said, "ann, and 李娜") {
		t.Errorf("the commands say:\n%s", said)
	}
}
