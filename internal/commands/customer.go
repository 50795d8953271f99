package commands

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"netbank/cluster/journal"
	"netbank/frontend/ops"
)

type customerBlocked struct {
	operator
	After uint64 `help:"Begin after the customer with this number. The list shows up to 1,000 customers at once, and says how to see the next."`
	JSON  bool   `name:"json" help:"Print JSON."`
}

// Help is what `netbank customers blocked --help` says first.
func (*customerBlocked) Help() string {
	return `Examples:
  netbank customers blocked
  netbank customers blocked --json | jq -r '.blocks[].username'

Lists every block with time, operator and reason, in the order of the customers' numbers. Ask a coordinator. Customers who are locked for a while after
too many wrong attempts are not on the list; "netbank customers show" tells of them.`
}

// Run lists the blocked customers.
func (c *customerBlocked) Run(t *terminal) error {
	var v ops.Blocks
	return c.read(t, c.JSON, fmt.Sprintf("/api/v1/blocks?after=%d", c.After), &v, func() {
		if v.All == 0 {
			t.say("No customer is blocked.")
			return
		}
		table := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "CUSTOMER\tUSER NAME\tSINCE\tBY\tWHY")
		for _, b := range v.Blocks {
			fmt.Fprintf(table, "%d\t%s\t%s\t%s\t%s\n", b.Customer, b.Username, local(b.Since), b.Operator, b.Reason+numbered("block", b.Number))
		}
		_ = table.Flush()
		if v.Next > 0 {
			t.say("%d customers are blocked. To see the next:", v.All)
			c.command(t, fmt.Sprintf("netbank customers blocked --after %d", v.Next))
		}
	})
}

type customerShow struct {
	operator
	customerArg
	JSON bool `name:"json" help:"Print JSON."`
}

// Help is what `netbank customers show --help` says first.
func (*customerShow) Help() string {
	return `Examples:
  netbank customers show wang
  netbank customers show wang --json | jq .locks

Shows whether operators have blocked the customer, what is locked after too many wrong attempts and until when, the last sign-in, the customer's own
daily limits, the passkeys and the mandates. Any node can be asked, and logs the look-up.`
}

// lockText says in words what is locked after wrong attempts.
var lockText = map[string]string{
	"password-new-device":   "signing in on a device that the customer has not used before",
	"password-known-device": "signing in on the customer's own devices",
	"code":                  "confirming with codes or passkeys",
}

// signInText says in words where a customer signs in.
var signInText = map[string]string{"password": "with a password", "provider": "at the identity provider"}

// Run shows the customer's state.
func (c *customerShow) Run(t *terminal) error {
	var v ops.CustomerState
	return c.read(t, c.JSON, c.path(""), &v, func() {
		t.say("%-9s %d", "customer", v.Customer)
		if where, known := signInText[v.SignIn]; known {
			t.say("%-9s %s", "signs in", where)
		}
		for _, b := range v.EachBlock() {
			t.say("%-9s since %s by %s: %s%s", "blocked", local(b.Since), b.Operator, b.Reason, numbered("block", b.Number))
		}
		if v.Block == nil {
			t.say("%-9s no", "blocked")
		}
		if len(v.Locks) == 0 {
			t.say("%-9s no", "locked")
		}
		for _, l := range v.Locks {
			t.say("%-9s until %s, after too many wrong attempts: %s", "locked", local(l.Until), lockText[l.What])
		}
		switch {
		case v.SignedIn.IsZero():
			t.say("%-9s never", "signed in")
		case v.Session:
			t.say("%-9s %s", "signed in", local(v.SignedIn))
		default:
			t.say("%-9s %s; the session has ended", "signed in", local(v.SignedIn))
		}
		if v.OldHash {
			t.say("%-9s has the hash of another system, which the next sign-in replaces", "password")
		}
		for _, l := range v.BankLimits {
			t.say("%-9s %s (%s), set by the bank; %s possible now", "limit", amountText(l.Minor, l.Currency), l.Kind, amountText(l.LeftMinor, l.Currency))
		}
		for _, l := range v.DailyLimits {
			t.say("%-9s %s a day, set by the customer; %s left today", "limit", amountText(l.Minor, l.Currency), amountText(l.LeftMinor, l.Currency))
		}
		t.printRemaining(&v)
		if len(v.Locks) > 0 {
			t.say("To unlock the customer, once the identity is verified:")
			c.command(t, fmt.Sprintf(`netbank customers unlock %s --reason "identity verified by call-back"`, c.words()))
		}
	})
}

// printRemaining lists what a new password would leave in place.
func (t *terminal) printRemaining(v *ops.CustomerState) {
	if len(v.Protected) > 0 {
		t.say("%-9s %s; set by a reset or a recovery, which no import undoes", "protected", strings.Join(v.Protected, ", "))
	}
	for _, k := range v.Passkeys {
		used := "never used"
		if k.Used != nil {
			used = "last used " + local(*k.Used)
		}
		t.say("%-9s %q, added %s, %s", "passkey", k.Name, local(k.Added), used)
	}
	if len(v.Mandates) == 0 {
		return
	}
	inForce := len(slices.DeleteFunc(slices.Clone(v.Mandates), func(m ops.Mandate) bool { return m.State != journal.MandateInForce.String() }))
	if inForce == len(v.Mandates) {
		t.say("%-9s %d in force", "mandates", inForce)
	} else {
		t.say("%-9s %d in force, %d awaiting activation", "mandates", inForce, len(v.Mandates)-inForce)
	}
	t.printMandates(v.Mandates)
}

// numbered follows the reason of a block or lock. A summary has no number.
func numbered(noun string, number uint64) string {
	if number == 0 {
		return ""
	}
	return fmt.Sprintf(" (%s %d)", noun, number)
}

// withNumber returns the path that ends the block or lock with this number, if one is given.
func withNumber(path string, number *uint64) string {
	if number == nil {
		return path
	}
	return fmt.Sprint(path, "/", *number)
}
