package commands

import (
	"fmt"
	"net/http"
	"net/url"

	"netbank/frontend/ops"
)

type customers struct {
	Import importCommand `cmd:"" help:"Add or replace customers from a file: CSV, xlsx or JSON."`
	Unlock unlock        `cmd:"" help:"Unlock a customer who is locked after too many wrong attempts."`

	ResetCode    resetCode       `cmd:"" help:"Issue a code for a forgotten password. It needs the customer's second factor, and keeps mandates and passkeys."`
	Recover      customerRecover `cmd:"" help:"Take an account back from a thief, and issue a code for a new password. Verify the customer's identity first."`
	ResetFactors resetFactors    `cmd:"" help:"Remove all passkeys of a customer who has lost a device. Verify the customer's identity first."`

	Show    customerShow    `cmd:"" help:"Show whether a customer can sign in and confirm payments, and if not, why and until when."`
	Blocked customerBlocked `cmd:"" help:"List the customers whose online access is blocked."`

	Block   block   `cmd:"" help:"Block a customer's online access at once, for example because the password was stolen."`
	Unblock unblock `cmd:"" help:"End one block of a customer's online access."`

	Remove  customerRemove  `cmd:"" help:"End a customer's session and mandates, and erase the customer's data."`
	Readmit customerReadmit `cmd:"" help:"Let an import use the id of a removed customer again."`
}

// reasonQuery returns the query string with the reason.
func reasonQuery(reason string) string { return "?" + url.Values{"reason": {reason}}.Encode() }

type unlock struct {
	operator
	customerArg
	Reason string `help:"Reason, for the audit log. Do not include customer data."`
	DryRun bool   `help:"Show what would happen; change nothing."`
}

// Help is what `netbank customers unlock --help` says first.
func (*unlock) Help() string {
	return `Examples:
  netbank customers unlock wang --reason "identity verified by call-back"

With the role support it ends only the lock after wrong passwords, not that after wrong codes. It never ends a block or a freeze.`
}

// Run unlocks the customer.
func (u *unlock) Run(t *terminal) error {
	path := u.path("/unlock") + reasonQuery(u.Reason)
	if u.DryRun {
		path += "&dryRun=1"
	}
	text, err := u.call(http.MethodPost, path, nil)
	if err != nil {
		return err
	}
	var done ops.Unlocked
	if err := decodeAnswer(text, &done); err != nil {
		return err
	}
	if u.DryRun {
		fmt.Fprintf(t.out, "would unlock %s; nothing was changed\n", u.name())
		return nil
	}
	fmt.Fprintf(t.out, "unlocked %s\n", u.name())
	if done.CodesLocked {
		t.say("The lock after wrong codes stays. It ends by itself within 15 minutes, or when an operator runs this command.")
	}
	if done.Blocked {
		t.say("The customer is also blocked, and still cannot sign in. To see why:")
		u.command(t, fmt.Sprintf("netbank customers show %s", u.words()))
	}
	return nil
}

type resetFactors struct {
	changeCommand
	customerArg
}

// Help is what `netbank customers reset-factors --help` says first.
func (*resetFactors) Help() string {
	return `Examples:
  netbank customers reset-factors wang --reason "lost the phone; identity verified by call-back" --dry-run
  netbank customers reset-factors wang --reason "lost the phone; identity verified by call-back"

Removes all passkeys, invalidates the codes sent by message, ends the customer's session and unlocks the customer. The password, the authenticator
and the phone number stay; "netbank customers import" changes them. The audit log records operator and reason.`
}

// Run resets the customer's second factors.
func (f *resetFactors) Run(t *terminal) error {
	return f.change(t, f.path("/reset-factors"), ops.CustomerRequest{Reason: f.Reason}, nil)
}

type block struct {
	changeCommand
	customerArg
}

// Help is what `netbank customers block --help` says first.
func (*block) Help() string {
	return `Examples:
  netbank customers block wang --reason "password stolen, ticket 4711" --yes
  netbank customers block wang --reason "password stolen, ticket 4711" --dry-run

The customer is signed out on all devices, cannot sign in, and cannot confirm payments. Debits under mandates are rejected. Payments that are
already with the core go on. Whoever enters the right password is told to call the bank; anybody else sees no difference. Any node can be asked.
The block lasts until "netbank customers unblock": no other block, "unlock" or import ends it. The audit log records operator and reason.`
}

// Run blocks the customer's online access.
func (b *block) Run(t *terminal) error {
	return b.change(t, b.path("/block"), ops.CustomerRequest{Reason: b.Reason}, nil)
}

type unblock struct {
	changeCommand
	customerArg
	Block *uint64 `help:"Number of the block to end, from \"netbank customers show\"." placeholder:"NUMBER"`
}

// Help is what `netbank customers unblock --help` says first.
func (*unblock) Help() string {
	return `Examples:
  netbank customers unblock wang --reason "identity verified, ticket 4711" --dry-run
  netbank customers unblock wang --reason "identity verified, ticket 4711"
  netbank customers unblock wang --block 2 --reason "order lifted, ticket 4712"

Without --block it ends the only block, or the newest if it is your only one. The blocks that stay are listed, and need --block from then on.
With --dry-run the command says who blocked the customer, when and why, and lists the passkeys and mandates that work again afterwards. If
somebody else has had the account, use "netbank customers recover".`
}

// Run ends the block.
func (u *unblock) Run(t *terminal) error {
	return u.change(t, withNumber(u.path("/unblock"), u.Block), ops.CustomerRequest{Reason: u.Reason}, nil)
}
