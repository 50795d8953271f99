package commands

import "netbank/frontend/ops"

type customerRemove struct {
	changeCommand
	customerArg
}

// Help is what `netbank customers remove --help` says first.
func (*customerRemove) Help() string {
	return `Examples:
  netbank customers remove wang --reason "account closed, ticket 4711" --dry-run
  netbank customers remove --id 17 --reason "account closed, ticket 4711"

Ends the customer's session and mandates, and erases the customer's record. This cannot be undone. Payments at the core go on, and partners can
still refund. The command says how long receipts, the archive and events keep what. Imports of the id are rejected until "netbank customers
readmit". Where approval is on, nothing happens until a second operator approves.`
}

// Run removes the customer.
func (c *customerRemove) Run(t *terminal) error {
	return c.change(t, c.path("/remove"), ops.CustomerRequest{Reason: c.Reason}, nil)
}

type customerReadmit struct {
	changeCommand
	ID uint64 `help:"The id of the removed customer." placeholder:"N" required:""`
}

// Help is what `netbank customers readmit --help` says first.
func (*customerReadmit) Help() string {
	return `Examples:
  netbank customers readmit --id 17 --reason "has opened a new account, ticket 4711"

The next import may use the id again. The customer then starts anew, without the old passkeys, mandates or payments.`
}

// Run readmits the customer.
func (c *customerReadmit) Run(t *terminal) error {
	return c.change(t, (&customerArg{ID: c.ID}).path("/readmit"), ops.CustomerRequest{Reason: c.Reason}, nil)
}
