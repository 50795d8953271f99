package commands

import (
	"fmt"
	"net/url"
	"strings"
	"text/tabwriter"

	"netbank/frontend/ops"
)

type campaignCommand struct {
	List   campaignList   `cmd:"" help:"List the campaigns that partners have announced."`
	Show   campaignShow   `cmd:"" help:"Show each step of a campaign: asked, granted, what there is room for, and what is lacking."`
	Grant  campaignGrant  `cmd:"" help:"Replace a campaign's grants, or have them computed anew."`
	Cancel campaignCancel `cmd:"" help:"End a campaign at once, for good."`
}

// Help is what `netbank campaign --help` says first.
func (*campaignCommand) Help() string {
	return `Examples:
  netbank campaign list
  netbank campaign show 6b3b9ae5-7c38-884e-910e-48a919f43b74
  netbank campaign grant 6b3b9ae5-7c38-884e-910e-48a919f43b74 --tps 500 --reason "agreed by telephone" --dry-run
  netbank campaign cancel 6b3b9ae5-7c38-884e-910e-48a919f43b74 --reason "the sale is called off"

A campaign is a partner's notice of a sale. netbank answers it with a granted rate for each step, adds workers ahead of it, and favours the partner while
it runs. A long or large one stays PROPOSED until an operator grants it. Rates are payments a second.`
}

func campaignPath(id string) string {
	return "/api/v1/campaigns/" + url.PathEscape(strings.TrimSpace(id))
}

type campaignList struct {
	operator
	Partner uint32 `help:"Only the campaigns of the partner with this number." placeholder:"ID"`
	Days    int    `default:"7" help:"Include campaigns that ended within so many days."`
	JSON    bool   `name:"json" help:"Print JSON."`
}

// Run prints the campaigns.
func (c *campaignList) Run(t *terminal) error {
	var all ops.Campaigns
	return c.read(t, c.JSON, fmt.Sprintf("/api/v1/campaigns?days=%d&partner=%d", c.Days, c.Partner), &all, func() {
		if len(all.Campaigns) == 0 {
			t.say("There are no campaigns.")
		} else {
			table := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
			fmt.Fprintln(table, "CAMPAIGN\tPARTNER\tSTATUS\tPHASE\tSTART\tEND\tASKED\tGRANTED\tNAME")
			for _, c := range all.Campaigns {
				peak := c.Peak()
				fmt.Fprintf(table, "%s\t%d\t%s\t%s\t%s\t%s\t%d\t%d\t%s\n", c.ID, c.Partner, c.Status, c.Phase, local(c.Start), local(c.End), peak.Asked, peak.Granted, c.Name)
			}
			_ = table.Flush()
			t.say("\nRates are payments a second, at a campaign's peak. If one is granted less, 'netbank campaign show ID' says what is lacking.")
		}
		if all.Omitted > 0 {
			t.say("Campaigns that ended earlier are left out: %d. --partner narrows the list.", all.Omitted)
		}
		if all.CoreCapacity == 0 {
			t.say("The core's capacity is not known, so new campaigns wait for an operator.")
		} else {
			t.say("The core can do %d payments a second. Grants and the usual traffic may fill %d.", all.CoreCapacity, all.Bookable)
		}
		if all.SeatsCarry > 0 {
			t.say("netbank's seats carry only %d a second; see 'netbank policy show'.", all.SeatsCarry)
		}
	})
}

type campaignShow struct {
	reading
	ID string `arg:"" help:"The campaign's ID."`
}

// Run prints the campaign.
func (c *campaignShow) Run(t *terminal) error {
	var v ops.Campaign
	return c.read(t, c.JSON, campaignPath(c.ID), &v, func() {
		t.say("name       %s\npartner    %d (%s)\nstatus     %s, %s", v.Name, v.Partner, v.PartnerName, v.Status, v.Phase)
		t.say("time       %s to %s\nnoticed    %s\nmandates   %.4g %% of the payments", local(v.Start), local(v.End), local(v.Noticed), 100*v.MandateShare)
		if v.Cancelled != nil {
			t.say("cancelled  %s", local(*v.Cancelled))
		}
		if v.Operator != "" {
			t.say("operator   %s: %s", v.Operator, v.Reason)
		}
		table := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "\nFROM\tASKED/S\tGRANTED/S\tROOM/S\tWORKERS\tOFFERED\tSETTLED")
		for _, s := range v.Steps {
			room := "-"
			if s.Room != nil {
				room = fmt.Sprint(*s.Room)
			}
			fmt.Fprintf(table, "%s\t%d\t%d\t%s\t%d\t%d\t%d\n", local(s.From), s.Asked, s.Granted, room, s.Workers, s.Offered, s.Settled)
		}
		_ = table.Flush()
		for _, s := range v.Steps {
			if s.Outage {
				t.say("The step from %s meets a planned outage, in which nobody can pay.", local(s.From))
			}
		}
		if len(v.Shortfalls) > 0 {
			t.say("\nWhat is lacking for a full grant:")
			for _, s := range v.Shortfalls {
				t.say("  - %s", s.Text)
			}
			t.say("A grant does not follow by itself. To compute it again, run:")
			c.command(t, fmt.Sprintf(`netbank campaign grant %s --anew --reason "there is room now"`, v.ID))
		}
	})
}

type campaignGrant struct {
	changeCommand
	ID   string  `arg:"" help:"The campaign's ID."`
	TPS  []int64 `name:"tps" help:"Payments a second: one rate for all steps, or one for each, with commas." placeholder:"RATE"`
	Anew bool    `help:"Compute the grants from today's capacity and the other campaigns."`
}

// Help is what `netbank campaign grant --help` says first.
func (*campaignGrant) Help() string {
	return `Examples:
  netbank campaign grant 6b3b9ae5-7c38-884e-910e-48a919f43b74 --tps 500 --reason "agreed by telephone"
  netbank campaign grant 6b3b9ae5-7c38-884e-910e-48a919f43b74 --tps 600,300,100 --reason "the core has room" --dry-run
  netbank campaign grant 6b3b9ae5-7c38-884e-910e-48a919f43b74 --anew --reason "the capacity is stated now"

A rate that overbooks the bank is granted, after a warning. The grants of other campaigns stay as they are.`
}

// Run replaces the grants.
func (c *campaignGrant) Run(t *terminal) error {
	if c.Anew == (len(c.TPS) > 0) {
		return usage("give either --tps or --anew")
	}
	return c.change(t, campaignPath(c.ID)+"/grant", ops.GrantRequest{TPS: c.TPS, Anew: c.Anew, Reason: c.Reason}, nil)
}

type campaignCancel struct {
	changeCommand
	ID string `arg:"" help:"The campaign's ID."`
}

// Run cancels the campaign.
func (c *campaignCancel) Run(t *terminal) error {
	return c.change(t, campaignPath(c.ID)+"/cancel", ops.ReasonRequest{Reason: c.Reason}, nil)
}
