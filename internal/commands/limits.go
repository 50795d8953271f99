package commands

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"netbank/frontend/money"
	"netbank/frontend/ops"
)

type limitsCommand struct {
	Show limitsShow `cmd:"" default:"withargs" help:"Show the limits of each tier, and how many customers it has (the default)."`
	Set  limitsSet  `cmd:"" help:"Set, change or remove limits."`
}

// Help is what `netbank limits --help` says first.
func (*limitsCommand) Help() string {
	return `Examples:
  netbank limits show
  netbank limits set --payment CNY=20000 --day CNY=50000 --mandate-day CNY=5000 --reason "going live"
  netbank limits set --tier 0 --payment CNY=200000 --day CNY=500000 --reason "professional edition" --dry-run

The bank's limits hold for each customer, beside the limits of mandates and the customer's own. A currency without limits is not limited.
They are kept in the journal and apply on every node at once. Days begin at midnight in the bank's time zone. Refunds are not limited.`
}

type limitsShow struct{ reading }

// Run prints the limits.
func (c *limitsShow) Run(t *terminal) error {
	var v ops.BankLimits
	return c.read(t, c.JSON, "/api/v1/limits", &v, func() { t.printLimits(&v) })
}

func (t *terminal) printLimits(v *ops.BankLimits) {
	table, some := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0), false
	fmt.Fprintln(table, "TIER\tCUSTOMERS\tLIMIT\tAMOUNT\tSET FOR")
	for _, tier := range v.Tiers {
		whom := fmt.Sprintf("%d\t%s", tier.Tier, money.Grouped(int64(tier.Customers)))
		if len(tier.Limits) == 0 {
			fmt.Fprintf(table, "%s\tnone\t-\t-\n", whom)
		}
		for _, l := range tier.Limits {
			setFor := "all tiers"
			if l.Own {
				setFor = "this tier"
			}
			fmt.Fprintf(table, "%s\t%s\t%s %s\t%s\n", whom, l.Kind, l.Currency, l.Amount, setFor)
			whom, some = "\t", true
		}
	}
	table.Flush()
	if v.Partial {
		t.say("there are more customers than could be counted in time")
	}
	if !some {
		t.say("the bank's limits: none, so a passkey pays any amount; to set some, see `netbank limits set --help`")
	}
}

type limitsSet struct {
	changeCommand
	Payment    []string `help:"The most that one payment or debit may be." placeholder:"CURRENCY=AMOUNT"`
	Day        []string `help:"The most that a customer may pay in a day, payments and debits together." placeholder:"CURRENCY=AMOUNT"`
	MandateDay []string `help:"The most that may be debited from a customer in a day, under all mandates together." placeholder:"CURRENCY=AMOUNT"`
	Tier       *int     `help:"Set them for this tier alone, 0 to 3. Default: for all tiers that have no such limit of their own." placeholder:"N"`
}

// Help is what `netbank limits set --help` says first.
func (*limitsSet) Help() string {
	return `Examples:
  netbank limits set --payment CNY=20000,HKD=20000 --day CNY=50000 --mandate-day CNY=5000 --reason "going live"
  netbank limits set --tier 0 --payment CNY=200000 --day CNY=500000 --reason "professional edition" --dry-run
  netbank limits set --tier 0 --day CNY=none --reason "the same as for all"

What is not named stays as it is. An amount of 0 allows nothing, and "none" removes the limit. A customer whose record has no tier is in tier 0.
While approval is on, a change that allows more needs a second operator.`
}

// Run changes the limits.
func (c *limitsSet) Run(t *terminal) (err error) {
	if len(c.Payment)+len(c.Day)+len(c.MandateDay) == 0 {
		return usage("nothing would change; give --payment, --day or --mandate-day")
	}
	in := ops.BankLimitsRequest{Tier: c.Tier, Reason: c.Reason}
	if in.Payment, err = amounts("--payment", c.Payment); err != nil {
		return err
	}
	if in.Day, err = amounts("--day", c.Day); err != nil {
		return err
	}
	if in.MandateDay, err = amounts("--mandate-day", c.MandateDay); err != nil {
		return err
	}
	return c.change(t, "/api/v1/limits", in, nil)
}

// amounts splits the values of a flag. The node checks currencies and amounts.
func amounts(flag string, all []string) (map[string]string, error) {
	byCurrency := make(map[string]string)
	for _, one := range all {
		currency, amount, ok := strings.Cut(one, "=")
		if !ok {
			return nil, usage("%s has %.40q; write CURRENCY=AMOUNT without commas in the amount, such as CNY=5000.00 or CNY=none", flag, one)
		}
		currency = strings.ToUpper(strings.TrimSpace(currency))
		if _, twice := byCurrency[currency]; twice {
			return nil, usage("%s names %.40q twice; give one amount for each currency", flag, currency)
		}
		byCurrency[currency] = strings.ToLower(strings.TrimSpace(amount))
	}
	return byCurrency, nil
}
