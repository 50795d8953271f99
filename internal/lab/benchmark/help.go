package benchmark

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"netbank/bench/scenario"
)

// examples has arguments for the help of a scenario.
var examples = map[string][]string{
	"throughput-express": {"--nodes 3"},
	"overload": {
		"--core twenty-servers --cold --seed 2",
		"--core flat --slowdown --debit-load 0.3",
		"--fast --admission off --multiples 2 --seconds 30",
		"--fast --no-line --admission on --multiples 2,5",
	},
	"peers-overload": {"--core postgres"},
	"failover":       {"--nodes 3 --workers 2 --kills 20 --rate 100"},
	"scale-out":      {"--balancer haproxy"},
	"expansion":      {"--pace 1 --settle 45", "--nginx deploy/nginx/customers.conf"},
}

// Help lists the scenarios.
func (Command) Help() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Scenarios:\n  %-20s every scenario that needs no other product, in its short form, within ten minutes\n", Everything)
	for _, s := range append(scenario.Scenarios(), scenario.PeerScenarios()...) {
		fmt.Fprintf(&b, "  %-20s %s\n", s.Name, s.Help)
	}
	return b.String() + "\n\"netbank-lab bench SCENARIO --help\" shows a scenario's own flags."
}

// Abridge leaves in --help the common flags, and those of the scenario if one is named. The group of a flag lists the
// scenarios that take it; a flag without a group is common.
func (Command) Abridge(ctx *kong.Context) {
	command, name := ctx.Selected(), ""
	if i := slices.IndexFunc(ctx.Path, func(p *kong.Path) bool { return p.Positional != nil }); i >= 0 {
		name = ctx.Value(ctx.Path[i]).String()
	}
	for _, flag := range command.Flags {
		if flag.Group == nil {
			flag.Group = &kong.Group{Key: "common", Title: "Flags of all scenarios:"}
		} else {
			flag.Hidden, flag.Group = !slices.Contains(scenariosOf(flag), name), nil
		}
	}
	s, err := scenario.Find(name)
	if err != nil {
		return
	}
	command.Name, command.Help, command.Positional = command.Name+" "+name, name+": "+s.Help, nil
	command.Detail = "Examples:"
	for _, args := range append([]string{"--short"}, examples[name]...) {
		command.Detail += "\n  " + command.FullPath() + " " + args
	}
}

// scenariosOf returns the scenarios in the title of a flag's group.
func scenariosOf(flag *kong.Flag) []string {
	return strings.Split(strings.TrimSuffix(flag.Group.Title, ":"), ", ")
}
