package commands

import (
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/frontend/ops"
)

type policyCommand struct {
	Show policyShow `cmd:"" help:"Show the admission policy."`
	Set  policySet  `cmd:"" help:"Change the admission policy, without a restart."`
}

// Help is what `netbank policy --help` says first.
func (*policyCommand) Help() string {
	return `Examples:
  netbank policy show
  netbank policy set --close inquiry --reason "the core is slow"       # show no balances
  netbank policy set --open inquiry --reason "the core has recovered"
  netbank policy set --weight 7=3 --reason "their campaign"            # partner 7 gets three times the turns of others
  netbank policy set --share express=0.2 --reason "sale on 11 November" --dry-run
  netbank policy set --redirect-share 0.3 --reason "most pay by mandate"
  netbank policy set --line-wait-max 5m --reason "sale on 11 November"
  netbank policy set --core-capacity 800 --reason "load test of 3 November"
  netbank policy set --provider-rate 40 --reason "load test of the identity provider"

The policy decides which calls get to the core first when not all can. It is kept in the journal: it applies on every node at once, and stays in force
after a restart or a change of leader.

Commands that change something show the effect and ask first. --yes skips the question; --dry-run changes nothing. Exit code 75 means that the
outcome is not known yet: look with "netbank policy show". All exit codes: "netbank --help-all".`
}

type policyShow struct{ reading }

// fetchPolicy fetches the policy.
func (o *operator) fetchPolicy() (p ops.Policy, text []byte, err error) {
	if text, err = o.call(http.MethodGet, "/api/v1/policy", nil); err == nil {
		err = decodeAnswer(text, &p)
	}
	return p, text, err
}

// Run prints the policy.
func (c *policyShow) Run(t *terminal) error {
	p, text, err := c.fetchPolicy()
	if err != nil {
		return err
	}
	return t.print(c.JSON, text, func() { t.printPolicy(&p) })
}

// classOrder lists the classes by priority, highest first.
var classOrder = []string{"resolve", "confirm", "express", "sign-in", "inquiry"}

func (t *terminal) printPolicy(p *ops.Policy) {
	if p.At == nil {
		t.say("policy    never changed: the values that the coordinators were started with")
	} else {
		t.say("policy    version %d, set at %s by %s: %s", p.Version, local(*p.At), p.Operator, p.Reason)
	}
	t.say("seats     a ceiling of %d at level normal; can be set to 1 to %d", max(p.Seats, p.SeatsDerived), p.SeatsMax)
	if p.SeatsDerived > 0 {
		t.say("          it follows from the stated capacity and the core's unloaded latency, and may be passed while its answers are delayed")
	}
	if p.CoreCapacity > 0 {
		t.say("capacity  the core can do %d payments a second, as stated by an operator", p.CoreCapacity)
	} else {
		t.say("capacity  not stated: the waiting room measures what the core can do")
	}
	for _, class := range classOrder {
		state := ""
		if slices.Contains(p.Closed, class) {
			state = ", closed"
		}
		t.say("class     %-8s %5.1f %% of the seats guaranteed%s", class, 100*p.Shares[class], state)
	}
	if p.RedirectShare > 0 {
		t.say("redirect  customers get %.3g %% of the core in a rush of debits; what either leaves is lent", 100*p.RedirectShare)
	}
	if p.LineWaitMaxSeconds > 0 {
		t.say("line      newcomers get no place if they would wait for more than %d s", p.LineWaitMaxSeconds)
	}
	if p.ProviderRate > 0 {
		t.say("sign-in   the identity provider can spare %d sign-ins a second, as stated by an operator", p.ProviderRate)
	}
	if len(p.Weights) == 0 {
		t.say("partners  all have weight 1")
	}
	for _, partner := range slices.Sorted(maps.Keys(p.Weights)) {
		t.say("partner   %-8s weight %.4g", partner, p.Weights[partner])
	}
}

type policySet struct {
	changeCommand
	Share         []string `help:"CLASS=SHARE: guarantee the class this share of the seats, 0 to 1; all shares together at most 0.9. Can be repeated." placeholder:"CLASS=SHARE"`
	Weight        []string `help:"PARTNER=WEIGHT: the partner's share of the seats, and of the line's turns, relative to other partners, 0.01 to 100; the default is 1. Can be repeated." placeholder:"PARTNER=WEIGHT"`
	Seats         *int     `help:"Ceiling on seats while the level is normal. A seat is one call to the core at a time. Unless the nodes have --core-seats or --core-fixed, 0 lets the ceiling follow from the capacity again."`
	RedirectShare *float64 `help:"Share of the core that customers who come by redirect get during a rush of debits, 0.05 to 0.95; 0.5 until it is set."`
	CoreCapacity  *int     `help:"Payments a second that the core can do. The waiting room and campaigns plan with it; 0 clears it, and the capacity is measured."`
	Close         []string `help:"Refuse this class: confirm, express, sign-in or inquiry. Can be repeated." placeholder:"CLASS"`
	Open          []string `help:"Accept this class again. Can be repeated." placeholder:"CLASS"`

	LineWaitMax  *time.Duration `help:"Give newcomers no place in the line if they would wait for longer than this, 1m to 24h; 0 clears it. Whoever waits already keeps the place."`
	ProviderRate *int           `help:"Sign-ins a second that the identity provider can spare. The waiting room sends no more, and campaigns plan with it; 0 clears it."`
}

// Help is what `netbank policy set --help` says first.
func (*policySet) Help() string {
	return `Examples:
  netbank policy set --close inquiry --reason "the core is slow"
  netbank policy set --seats 48 --weight 7=3 --reason "their campaign" --dry-run

Classes, highest priority first: resolve (finding out about payments in doubt), confirm, express, sign-in, inquiry (balances). What is not named stays
as it is.`
}

// Run changes what the flags name, and keeps the rest of the policy.
func (c *policySet) Run(t *terminal) error {
	noNumber := c.Seats == nil && c.RedirectShare == nil && c.CoreCapacity == nil && c.LineWaitMax == nil && c.ProviderRate == nil
	if noNumber && len(c.Share)+len(c.Weight)+len(c.Close)+len(c.Open) == 0 {
		return usage("nothing to change; give --share, --weight, --seats, --redirect-share, --core-capacity, --line-wait-max, --provider-rate, --close or --open")
	}
	if share := c.RedirectShare; share != nil && (math.IsNaN(*share) || math.IsInf(*share, 0)) {
		return usage("--redirect-share is %v; choose 0.05 to 0.95", *share)
	}
	if wait := c.LineWaitMax; wait != nil && *wait%time.Second != 0 {
		return usage("--line-wait-max is %v; choose whole seconds from 1m to 24h, or 0", *wait)
	}
	now, _, err := c.fetchPolicy()
	if err != nil {
		return err
	}
	next := ops.PolicyRequest{Fence: now.Version, Shares: now.Shares, Weights: now.Weights, Seats: now.Seats, Closed: now.Closed, Reason: c.Reason, RedirectShare: c.RedirectShare}
	next.CoreCapacity = c.CoreCapacity
	next.ProviderRate = c.ProviderRate
	if c.LineWaitMax != nil {
		next.LineWaitMaxSeconds = new(int(c.LineWaitMax.Seconds()))
	}
	if c.Seats != nil {
		next.Seats = *c.Seats
	}
	if err := pairs("--share", c.Share, next.Shares); err != nil {
		return err
	}
	if err := pairs("--weight", c.Weight, next.Weights); err != nil {
		return err
	}
	for _, class := range c.Close {
		if slices.Contains(c.Open, class) {
			return usage("--close and --open both name %s; give one of them", class)
		}
		if !slices.Contains(next.Closed, class) {
			next.Closed = append(next.Closed, class)
		}
	}
	for _, class := range c.Open {
		if !slices.Contains(classOrder, class) {
			return usage("--open is %.40q; the classes are %s", class, strings.Join(classOrder, ", "))
		}
	}
	next.Closed = slices.DeleteFunc(next.Closed, func(class string) bool { return slices.Contains(c.Open, class) })
	return c.change(t, "/api/v1/policy", next, nil)
}

// pairs parses NAME=NUMBER flags into a map.
func pairs(flag string, all []string, into map[string]float64) error {
	for _, pair := range all {
		name, number, ok := strings.Cut(pair, "=")
		v, err := strconv.ParseFloat(number, 64)
		if !ok || err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
			return usage("%s is %.60q; write NAME=NUMBER", flag, pair)
		}
		into[name] = v
	}
	return nil
}
