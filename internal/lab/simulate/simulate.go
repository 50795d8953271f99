// Package simulate is the command `netbank-lab sim`, which runs the scenarios of bench/sim.
package simulate

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"netbank/bench/sim"
	"netbank/cluster/gate"
)

// Command runs scenarios in virtual time.
type Command struct {
	Scenario string   `arg:"" optional:"" default:"all" help:"Scenarios to run, separated by commas; all runs every one but the rushes, rushes runs those, list only names them."`
	Policy   []string `help:"Limits to compare: installed (as by netbank init), knee, knee/4, knee*4, fixed-N, seek, seek-N, off; with -line for a waiting line." default:"knee,knee/4,knee*4,off"`
	Seed     uint64   `help:"First random seed. Use 1 to 1000 for tuning, and 1001 or higher for final results." default:"1"`
	Seeds    int      `help:"Number of seeds to run; the table shows the mean." default:"1"`
	Seconds  int      `help:"Simulated time per run; 0: as defined by the scenario."`
	JSON     bool     `name:"json" help:"Print one JSON object per run, with all figures, instead of the table."`
}

// Run runs them and prints the results.
func (c *Command) Run() error { return c.play(os.Stdout) }

func (c *Command) play(out io.Writer) error {
	if c.Scenario == "list" {
		for _, s := range append(sim.Scenarios(), sim.Rushes()...) {
			fmt.Fprintf(out, "%-20s %s\n", s.Name, s.About)
		}
		return nil
	}
	if c.Seeds < 1 || c.Seeds > sim.SeedsApart {
		return fmt.Errorf("--seeds is %d; it must be 1 to %d", c.Seeds, sim.SeedsApart)
	}
	scenarios := sim.Scenarios()
	if c.Scenario == "rushes" {
		scenarios = sim.Rushes()
	} else if c.Scenario != "all" {
		scenarios = nil
		for _, name := range strings.Split(c.Scenario, ",") {
			s, err := sim.Find(name)
			if err != nil {
				return err
			}
			scenarios = append(scenarios, s)
		}
	}
	if !c.JSON && !strings.HasPrefix(c.Scenario, "rush") {
		fmt.Fprintf(out, "value in %% of a clairvoyant's, which knows the future (mean limit in the second half; wasted or late work in %%; admitted customers who finished in %%; calls that started before more important ones without a guaranteed share, all runs)\n%-20s", "")
		for _, p := range c.Policy {
			fmt.Fprintf(out, " %31s", p)
		}
		fmt.Fprintln(out)
	}
	for _, s := range scenarios {
		if c.Seconds != 0 {
			s.Length = time.Duration(c.Seconds) * time.Second
		}
		if err := c.row(out, s); err != nil {
			return err
		}
	}
	return nil
}

func (c *Command) row(out io.Writer, s sim.Scenario) error {
	policies := make([]sim.Policy, len(c.Policy))
	for i, name := range c.Policy {
		var err error
		if policies[i], err = policy(name, &s); err != nil {
			return err
		}
	}
	type mean struct {
		percent, limit, wasted, finished float64
		inversions                       uint64
	}
	means, table := make([]mean, len(policies)), !c.JSON
	for n := range c.Seeds {
		results, err := sim.Play(s, c.Seed+uint64(n), policies...)
		if err != nil {
			return err
		}
		for i, r := range results {
			if c.JSON {
				if err := json.NewEncoder(out).Encode(r); err != nil {
					return err
				}
			} else if f := r.Rush; f != nil {
				table = false
				fmt.Fprintf(out, "%-14s %s, seed %d: %.1f %% settled, %.2f %% acted again; wait %.1f s, p95 %.1f s; %d got no place, %d no turn; up to %d in line, %d polls a second\n",
					s.Name, r.Policy, r.Seed, f.Settled, f.ActedAgain, f.MedianWait.Seconds(), f.P95Wait.Seconds(), f.NoPlace, f.NoTurn, f.LineMax, f.PollsMax)
			}
			limit, _, _ := r.Limits()
			m, of := &means[i], float64(c.Seeds)
			m.percent += r.Percent() / of
			m.limit += limit / of
			m.wasted += (r.Wasted() + r.Late()) / of
			m.finished += r.Finished() / of
			m.inversions += r.Inversions
		}
	}
	if !table {
		return nil
	}
	fmt.Fprintf(out, "%-20s", s.Name)
	for i, m := range means {
		limit := "-"
		if c.Policy[i] != "off" {
			limit = strconv.Itoa(int(m.limit + 0.5))
		}
		fmt.Fprintf(out, " %7.1f (%4s %5.1f %5.1f %4d)", m.percent, limit, m.wasted, m.finished, m.inversions)
	}
	fmt.Fprintln(out)
	return nil
}

func policy(name string, s *sim.Scenario) (sim.Policy, error) {
	if bare, ok := strings.CutSuffix(name, "-line"); ok {
		p, err := policy(bare, s)
		return sim.Lined(p), err
	}
	knee := s.Knee()
	named := func(p sim.Policy) (sim.Policy, error) {
		p.Name = name
		return p, nil
	}
	switch name {
	case "installed":
		return sim.Installed(), nil
	case "off":
		return sim.Off(), nil
	case "knee":
		return named(sim.Fixed(knee))
	case "knee/4":
		return named(sim.Fixed(max(1, knee/4)))
	case "knee*4":
		return named(sim.Fixed(4 * knee))
	}
	if name == "seek" {
		return sim.Seek(0), nil
	}
	kind, n, _ := strings.Cut(name, "-")
	if limit, err := strconv.Atoi(n); err == nil && limit >= 1 && limit <= gate.CeilingMax {
		switch kind {
		case "fixed":
			return sim.Fixed(limit), nil
		case "seek":
			return sim.Seek(limit), nil
		}
	}
	return sim.Policy{}, fmt.Errorf("policy %q does not exist; choose installed, or one of knee, knee/4, knee*4, fixed-N, seek, seek-N or off, each optionally followed by -line for a waiting line", name)
}
