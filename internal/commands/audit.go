package commands

import (
	"fmt"
	"text/tabwriter"

	"netbank/frontend/ops"
)

type auditCommand struct{ reading }

// Help is what `netbank audit --help` says first.
func (*auditCommand) Help() string {
	return `Examples:
  netbank audit
  netbank audit --json | jq '.acts[] | select(.verb == "unlock")'

Lists the newest 1,000 changes that operators made, with time, operator and reason. The list is kept in the journal, so every coordinator and every
backup has it. 'netbank events' has older ones too, without their reasons. Refused attempts are only in the nodes' logs.`
}

// Run lists the audit.
func (c *auditCommand) Run(t *terminal) error {
	var all struct{ Acts []ops.Act }
	return c.read(t, c.JSON, "/api/v1/audit", &all, func() {
		table := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "TIME\tWHAT\tWHO\tWHY")
		for _, a := range all.Acts {
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", local(a.At), auditEventText(a), operatorText(a), a.Reason)
		}
		_ = table.Flush()
	})
}

func auditEventText(a ops.Act) string {
	switch {
	case a.Node > 0:
		return fmt.Sprintf("%s node %d", a.Verb, a.Node)
	case a.Detail != "":
		return a.Verb + " (" + a.Detail + ")"
	case a.From == a.To && a.Until == nil: // it changed no setting
		return a.Verb
	}
	text := fmt.Sprintf("%s %d → %d", a.Verb, a.From, a.To)
	if a.Verb == "level" {
		text = fmt.Sprintf("%s %s → %s", a.Verb, ops.LevelName(a.From), ops.LevelName(a.To))
	}
	if a.Until != nil {
		text += " until " + local(*a.Until)
	}
	return text
}

func operatorText(a ops.Act) string {
	switch {
	case a.Operator == "":
		return "automatic"
	case a.Approver != "":
		return a.Operator + ", and " + a.Approver
	}
	return a.Operator
}
