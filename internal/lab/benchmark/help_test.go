package benchmark

import (
	"cmp"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"netbank/bench/scenario"
	"netbank/internal/cli"
)

// parseBench returns the command that `netbank-lab bench` makes of args, its grammar, and the help that it prints.
func parseBench(t *testing.T, args ...string) (*Command, *kong.Node, string) {
	t.Helper()
	var program struct {
		Bench Command `cmd:""`
	}
	var out strings.Builder
	parser := cli.Parser(&program, "netbank-lab", "", kong.Writers(&out, &out), kong.Exit(func(int) {}))
	if _, err := parser.Parse(append([]string{"bench"}, args...)); err != nil && out.Len() == 0 {
		t.Fatal(err)
	}
	return &program.Bench, parser.Model.Children[0], out.String()
}

// A scenario accepts each flag that its help shows. It uses an option if it has a default for it, and then shows the flag.
func TestHelp_ShowsTheFlagsThatAScenarioTakes(t *testing.T) {
	values := map[string]string{
		"admission": "on", "front": "a=b", "habits": "patient", "balancer": "own", "core": "flat", "bottleneck": "seats", "peers": "none", "arm": "netbank",
		"open-share": "0.5", "mandate-share": "0.5", "debits": "100", "workers-after": "8",
	}
	_, grammar, _ := parseBench(t, Everything)
	for _, flag := range grammar.Flags {
		if flag.Group == nil {
			continue
		}
		arg := "--" + flag.Name
		if !flag.IsBool() {
			arg += "=" + cmp.Or(values[flag.Name], "3")
		}
		c, _, _ := parseBench(t, Everything, arg)
		given, err := c.options()
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range scenariosOf(flag) {
			if s, err := scenario.Find(name); err != nil {
				t.Errorf("%s: %v", arg, err)
			} else if err := s.Check(new(s.With(given, true))); err != nil {
				t.Errorf("%s shows %s, but: %v", name, arg, err)
			}
		}
		given.Seed = 0 // the only option that has a value without a flag
		for _, s := range append(scenario.Scenarios(), scenario.PeerScenarios()...) {
			if shareAnOption(given, s.Defaults) && !slices.Contains(scenariosOf(flag), s.Name) {
				t.Errorf("%s has a default for %s, but is not in its group", s.Name, arg)
			}
		}
	}
}

func shareAnOption(a, b scenario.Options) bool {
	return slices.ContainsFunc(reflect.VisibleFields(reflect.TypeOf(a)), func(f reflect.StructField) bool {
		return !f.Anonymous && !reflect.ValueOf(a).FieldByIndex(f.Index).IsZero() && !reflect.ValueOf(b).FieldByIndex(f.Index).IsZero()
	})
}

func TestHelp_LeavesOutTheFlagsOfOtherScenarios(t *testing.T) {
	f := func(want string, args ...string) {
		t.Helper()
		_, _, help := parseBench(t, append(args, "--help")...)
		own, common, _ := strings.Cut(help, "Flags of all scenarios:")
		if got := strings.Join(regexp.MustCompile(`(?m)^  --[a-z-]+`).FindAllString(own, -1), ""); got != want || !strings.Contains(common, "--seconds") {
			t.Errorf("%q shows %q, want %q and the common flags:\n%s", args, got, want, help)
		}
	}
	f("")
	f("  --open-share", "single")
	f("  --nodes  --workers  --kills  --rate  --down", "failover")
}
