package commands

import (
	"netbank/frontend/ops"
)

type retentionCommand struct {
	Show retentionShow `cmd:"" default:"withargs" help:"Show both periods, and how many payments are stored (the default)."`
	Set  retentionSet  `cmd:"" help:"Change a period, or the bound on stored payments."`
}

// Help is what `netbank retention --help` says first.
func (*retentionCommand) Help() string {
	return `Examples:
  netbank retention show
  netbank retention set --receipt-days 400 --reason "auditors need 13 months" --dry-run
  netbank retention set --stored-max 20000000000 --reason "the disks were enlarged"

A payment is first kept in full. After that, one that was granted leaves a receipt, with which partners, customers and support can still find it, and
partners can refund it. When the journal stores as many payments, receipts and ended mandates as the bound allows, new ones are refused.
"netbank status" warns from 70 % on. The settings are kept in the journal and apply on every node. Any coordinator can be asked.`
}

type retentionShow struct{ reading }

// Run prints the retention.
func (c *retentionShow) Run(t *terminal) error {
	var v ops.Retention
	return c.read(t, c.JSON, "/api/v1/retention", &v, func() {
		t.say("payments  kept in full for %d days after their creation", v.PaymentDays)
		t.say("receipts  kept for %d days after the payment's end", v.ReceiptDays)
		t.say("stored    %s", v.Usage())
		for _, line := range v.Advice() {
			t.say("  ! %s", line)
		}
	})
}

type retentionSet struct {
	changeCommand
	PaymentDays *int64  `help:"Keep payments in full for so many days after their creation: 3 to 31." placeholder:"DAYS"`
	ReceiptDays *int64  `help:"Keep receipts and ended mandates for so many days after their end: up to 3660. Refunds need 90." placeholder:"DAYS"`
	StoredMax   *uint64 `help:"Refuse new payments when so many payments, receipts and ended mandates are stored." placeholder:"N"`
}

// Help is what `netbank retention set --help` says first.
func (*retentionSet) Help() string {
	return `Examples:
  netbank retention set --receipt-days 400 --reason "auditors need 13 months"
  netbank retention set --payment-days 7 --stored-max 20000000000 --reason "new disks" --dry-run

What is not named stays as it is. A shorter period deletes what is older, for good; a longer one brings nothing back.`
}

// Run changes the retention.
func (c *retentionSet) Run(t *terminal) error {
	if c.PaymentDays == nil && c.ReceiptDays == nil && c.StoredMax == nil {
		return usage("nothing would change; give --payment-days, --receipt-days or --stored-max")
	}
	return c.change(t, "/api/v1/retention", ops.RetentionRequest{PaymentDays: c.PaymentDays, ReceiptDays: c.ReceiptDays, StoredMax: c.StoredMax, Reason: c.Reason}, nil)
}
