package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/alecthomas/kong"

	"netbank/bench/sim"
)

const (
	tablesAt = "../../results/peers.md"
	tunedAt  = "tuned.json"
)

type command struct {
	Scenario string   `help:"A scenario, several scenarios separated by commas, or all." default:"all"`
	Seed     uint64   `help:"The first seed; 1 to 1000 are for tuning, from 1001 on for judging." default:"1001"`
	Seeds    int      `help:"Number of seeds; the tables show the mean." default:"1"`
	JSON     bool     `name:"json" help:"Print one JSON object per run instead of the tables."`
	Tune     bool     `help:"Try every setting of every limiter on tuning scenarios and seeds, and write tuned.json."`
	From     []string `help:"Print the tables from the output of earlier runs with --json, without new runs. If a run occurs twice, the later one counts." type:"existingfile"`
	Only     []string `help:"Only limiters whose name and arrangement contain this text, such as \"Vegas, bare\"; can be repeated." sep:"none"`
	Tuned    bool     `help:"Only the settings of tuned.json that are not defaults."`
	Write    bool     `help:"Also save the tables as results/peers.md at the top of the repository." negatable:""`
}

func main() {
	quiet()
	var commands struct {
		Play command `cmd:"" default:"withargs" help:"Run the limiters in front of the simulated core, in virtual time. The default."`
		Live live    `cmd:"" help:"Run a proxy with one limiter in front of a real bank, for netbank-lab bench --front."`
	}
	chosen := kong.Parse(&commands, kong.Name("peers"), kong.Description("Others' limiters before netbank's simulated core, in virtual time, and before a real bank."),
		kong.Vars{"limiters": strings.Join(liveLimiters(), ", ")})
	if err := chosen.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

// Run runs, tunes or reports, as the flags say.
func (c *command) Run() error {
	out := os.Stdout // package testing, which runs the simulations, redirects os.Stdout
	switch {
	case c.Seeds < 1 || c.Seeds > sim.SeedsApart:
		return fmt.Errorf("--seeds is %d; it may be 1 to %d", c.Seeds, sim.SeedsApart)
	case c.Tune:
		return tune(out, c.chosen)
	case len(c.From) > 0:
		records, err := read(c.From)
		if err != nil {
			return err
		}
		return c.report(out, records)
	}
	return c.play(out)
}

// chosen reports whether a limiter takes part.
func (c *command) chosen(peer string) bool {
	return len(c.Only) == 0 || slices.ContainsFunc(c.Only, func(part string) bool { return strings.Contains(peer, part) })
}

// play runs the selected scenarios.
func (c *command) play(out io.Writer) error {
	chosen := scenarios()
	if c.Scenario != "all" {
		names := strings.Split(c.Scenario, ",")
		for _, name := range names {
			if _, err := sim.Find(name); err != nil {
				return err
			}
		}
		chosen = slices.DeleteFunc(chosen, func(s sim.Scenario) bool { return !slices.Contains(names, s.Name) })
	}
	who, err := entrants()
	if err != nil {
		return err
	}
	who = slices.DeleteFunc(who, func(e entrant) bool {
		return !c.chosen(e.as.Peer+", "+string(e.as.Kind)) || c.Tuned && !e.as.Tuned
	})
	if len(who) == 0 {
		return fmt.Errorf("nothing is left to be played with --only %q and --tuned=%v", c.Only, c.Tuned)
	}
	var (
		mu      sync.Mutex
		records []record
		failed  error
		jobs    []func(*world)
		done    int
	)
	for n := range c.Seeds {
		for _, s := range chosen {
			seed := c.Seed + uint64(n)
			jobs = append(jobs, func(w *world) {
				rs, err := match(w, s, seed, who)
				mu.Lock()
				defer mu.Unlock()
				done++
				fmt.Fprintf(os.Stderr, "%d of %d: %s, seed %d\n", done, len(jobs), s.Name, seed)
				failed = errors.Join(failed, err)
				records = append(records, rs...)
				if c.JSON {
					for _, r := range rs {
						failed = errors.Join(failed, json.NewEncoder(out).Encode(r))
					}
				}
			})
		}
	}
	inBubbles(jobs, func() error {
		if failed != nil || c.JSON {
			return failed
		}
		return c.report(out, records)
	})
	return nil
}

// match runs one scenario with one seed for all entrants.
func match(w *world, s sim.Scenario, seed uint64, who []entrant) ([]record, error) {
	policies := make([]sim.Policy, len(who))
	for i := range who {
		policies[i] = who[i].policy(w)
	}
	results, err := sim.Play(s, seed, policies...)
	if err != nil {
		return nil, fmt.Errorf("%s, seed %d: %w", s.Name, seed, err)
	}
	records := make([]record, len(results))
	for i := range results {
		r := who[i].as
		r.Scenario, r.Seed = s.Name, seed
		r.Percent, r.Finished, r.Wasted = results[i].Percent(), results[i].Finished(), results[i].Wasted()+results[i].Late()
		records[i] = r
	}
	return records, nil
}

// read returns the runs in files that --json has written.
func read(files []string) ([]record, error) {
	var all []record
	for _, name := range files {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		for d := json.NewDecoder(f); ; {
			var r record
			if err := d.Decode(&r); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			same := func(o record) bool {
				return o.Scenario == r.Scenario && o.Seed == r.Seed && o.Peer == r.Peer && o.Kind == r.Kind && o.Tuned == r.Tuned
			}
			if i := slices.IndexFunc(all, same); i >= 0 {
				all[i] = r
				continue
			}
			all = append(all, r)
		}
	}
	return all, nil
}
