package commands

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"netbank/frontend/ops"
)

type planCommand struct {
	List       planList       `cmd:"" help:"List the plans, and which are active or scheduled."`
	Show       planShow       `cmd:"" help:"Print a plan as YAML."`
	Put        planPut        `cmd:"" help:"Store a plan from a YAML file."`
	Delete     planDelete     `cmd:"" help:"Delete a stored plan."`
	Preview    planPreview    `cmd:"" help:"Show what a plan would change."`
	Activate   planActivate   `cmd:"" help:"Put a plan in force, at once or at a given time."`
	Deactivate planDeactivate `cmd:"" help:"End the active plan, or call off a scheduled one, with its prolongations."`
}

// Help is what `netbank plan --help` says first.
func (*planCommand) Help() string {
	return `Examples:
  netbank plan list
  netbank plan preview sign-in-storm
  netbank plan activate sign-in-storm --for 2h --reason "sale on 11 November"
  netbank plan activate maintenance --at 2027-01-10T02:00:00+08:00 --for 90m --reason "core upgrade"
  netbank plan deactivate --reason "the sale is over"
  netbank plan show spare-core                    # a file to start from
  netbank plan put night.yaml --reason "agreed with the platform"

A contingency plan is a named set of changes that is agreed beforehand: shares, weights, closed classes, level, workers, the advice to partners, and a
notice to customers. One is active at a time, for at most 24 hours. When it ends, the policy and the targets apply again as they are by then. To prolong
the active plan without a gap, activate it again.`
}

func (o *operator) fetchPlans() (all ops.Plans, text []byte, err error) {
	if text, err = o.call(http.MethodGet, "/api/v1/plans", nil); err == nil {
		err = decodeAnswer(text, &all)
	}
	return all, text, err
}

// fetchPlan fetches the plans, and finds one by its name.
func (o *operator) fetchPlan(name string) (*ops.Plans, *ops.ListedPlan, error) {
	all, _, err := o.fetchPlans()
	if err != nil {
		return nil, nil, err
	}
	if plan := all.Named(name); plan != nil {
		return &all, plan, nil
	}
	var names []string
	for i := range all.Plans {
		names = append(names, all.Plans[i].Plan.Name)
	}
	return nil, nil, usage("there is no plan %.40q; the plans are %s", name, strings.Join(names, ", "))
}

type planList struct{ reading }

// Run prints the plans and their activations.
func (c *planList) Run(t *terminal) error {
	all, text, err := c.fetchPlans()
	if err != nil {
		return err
	}
	return t.print(c.JSON, text, func() {
		table := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "PLAN\tORIGIN\tDESCRIPTION")
		for _, p := range all.Plans {
			fmt.Fprintf(table, "%s\t%s\t%s\n", p.Plan.Name, map[bool]string{true: "shipped", false: "stored"}[p.Shipped], dash(p.Plan.Description))
		}
		_ = table.Flush()
		if t.say(""); len(all.Activations()) == 0 {
			t.say("No plan is active or scheduled.")
			return
		}
		fmt.Fprintln(table, "NUMBER\tPLAN\tSTATE\tSTART\tEND\tOPERATOR\tREASON")
		for _, a := range all.Activations() {
			fmt.Fprintf(table, "%d\t%s\t%s\t%s\t%s\t%s\t%s\n", a.Number, a.Plan.Name, all.StateOf(&a), local(a.Start), local(a.End), a.Operator, a.Reason)
		}
		_ = table.Flush()
	})
}

type planShow struct {
	operator
	Name string `arg:"" help:"Name of the plan."`
}

// Run prints the plan as a file that `plan put` reads.
func (c *planShow) Run(t *terminal) error {
	_, plan, err := c.fetchPlan(c.Name)
	if err == nil {
		_, err = t.out.Write(plan.Plan.YAML())
	}
	return err
}

type planPreview struct {
	reading
	Name string `arg:"" help:"Name of the plan."`
}

// Run prints the differences between the plan and what is in force without one.
func (c *planPreview) Run(t *terminal) error {
	_, plan, err := c.fetchPlan(c.Name)
	if err != nil {
		return err
	}
	return t.printChange(c.JSON, &ops.Change{Verb: "plan-activate", DryRun: true, Effect: plan.Effect}, "Nothing was changed.")
}

type planPut struct {
	changeCommand
	File string `arg:"" type:"path" help:"File of the plan, in YAML, JSON or a table of one row; - is standard input. docs/sale.md describes it."`
}

// Run stores the plan.
func (c *planPut) Run(t *terminal) error {
	file, err := t.open(c.File)
	if err != nil {
		return err
	}
	defer file.Close()
	plan, err := ops.ReadPlanFile(file)
	if err != nil {
		return usage("%s: %w", c.File, err)
	}
	return c.change(t, "/api/v1/plans", ops.PlanRequest{Plan: plan, Reason: c.Reason}, nil)
}

type planDelete struct {
	changeCommand
	Name string `arg:"" help:"Name of the plan."`
}

// Run deletes the plan.
func (c *planDelete) Run(t *terminal) error {
	return c.change(t, "/api/v1/plans/"+url.PathEscape(c.Name)+"/delete", ops.ReasonRequest{Reason: c.Reason}, nil)
}

type planActivate struct {
	changeCommand
	Name     string        `arg:"" help:"Name of the plan."`
	For      time.Duration `help:"How long it is in force, up to 24h." required:""`
	At       string        `help:"When it starts, such as 2027-01-10T02:00:00+08:00, up to 120 days ahead. Default: at once." placeholder:"TIME"`
	Approval bool          `help:"Wait until a second operator approves."`
}

// Run activates or schedules the plan.
func (c *planActivate) Run(t *terminal) error {
	if c.For < time.Second || c.For > 24*time.Hour || c.For%time.Second != 0 {
		return usage("--for is %v; use whole seconds, up to 24h", c.For)
	}
	request := ops.ActivateRequest{ForSeconds: int64(c.For / time.Second), Reason: c.Reason, Approval: c.Approval}
	if c.At != "" {
		at, err := timeFlag("--at", c.At)
		if err != nil || !hasOffset(c.At) { // a guessed zone could close the bank by day
			return usage("--at is %.40q; write a time with its offset from UTC, such as 2027-01-10T02:00:00+08:00", c.At)
		}
		request.Start = &at
	}
	all, _, err := c.fetchPlan(c.Name)
	if err != nil {
		return err
	}
	request.Fence = all.Fence
	return c.change(t, "/api/v1/plans/"+url.PathEscape(c.Name)+"/activate", request, nil)
}

type planDeactivate struct {
	changeCommand
	Which string `arg:"" optional:"" help:"Number of the activation, or name of its plan. Default: the active one."`
}

// Run ends or calls off an activation.
func (c *planDeactivate) Run(t *terminal) error {
	all, _, err := c.fetchPlans()
	if err != nil {
		return err
	}
	found := slices.DeleteFunc(all.Activations(), func(a ops.Activation) bool {
		if c.Which == "" {
			return all.Active == nil || a.Number != all.Active.Number
		}
		return c.Which != a.Plan.Name && c.Which != fmt.Sprint(a.Number)
	})
	for len(found) > 1 && found[len(found)-1].Start.Equal(found[len(found)-2].End) {
		found = found[:len(found)-1] // a prolongation ends with what it prolongs
	}
	switch {
	case len(found) == 0 && c.Which == "":
		return errors.New("no plan is active; to call off a scheduled one, give its number from `netbank plan list`")
	case len(found) == 0:
		return usage("%.40q is neither active nor scheduled; `netbank plan list` shows what is", c.Which)
	case len(found) > 1:
		return usage("%.40q has %d activations; give the number of one from `netbank plan list`", c.Which, len(found))
	}
	return c.change(t, fmt.Sprintf("/api/v1/activations/%d/deactivate", found[0].Number), ops.ReasonRequest{Reason: c.Reason}, nil)
}
