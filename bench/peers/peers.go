package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"netbank/bench/sim"
)

// arrangement is how a limiter is used in front of the core.
type arrangement string

// The arrangements.
const (
	asBare   arrangement = "bare"
	asQueued arrangement = "own queue"
	asBehind arrangement = "behind our queue"
	ours     arrangement = "netbank"
)

// settingsMax is the maximum number of settings to try per limiter.
const settingsMax = 20

// peer is a limiter in an arrangement, with the settings to try. The first setting is the default.
type peer struct {
	name        string
	arrangement arrangement
	settings    []setting
}

type setting struct {
	text  string
	begin func() admission
}

func (p *peer) add(text string, begin func() admission) {
	p.settings = append(p.settings, setting{text, begin})
}

func (p *peer) String() string { return p.name + ", " + string(p.arrangement) }

// peers returns all limiters in the order of the tables.
func peers() []peer {
	all := fixedPeers()
	all = append(all, failsafePeers()...)
	all = append(all, concurrencyPeers()...)
	all = append(all, passPeers()...)
	return append(all, sentinelPeers()...)
}

// tunedFile has the best setting of each limiter on tuning seeds. --tune writes it.
//
//go:embed tuned.json
var tunedFile []byte

// tuned returns the best setting, or the default if there is no other.
func (p *peer) tuned() (setting, error) {
	var best map[string]string
	if err := json.Unmarshal(tunedFile, &best); err != nil {
		return setting{}, fmt.Errorf("peers: tuned.json: %w; write it anew with --tune", err)
	}
	text, known := best[p.String()]
	i := slices.IndexFunc(p.settings, func(s setting) bool { return s.text == text })
	switch {
	case !known:
		return p.settings[0], nil // there is nothing to tune
	case i < 0:
		return setting{}, fmt.Errorf("peers: tuned.json has %q for %s, which is none of its settings; write it anew with --tune", text, p)
	}
	return p.settings[i], nil
}

// record is the result of one run.
type record struct {
	Scenario string
	Seed     uint64
	Peer     string
	Kind     arrangement
	Tuned    bool
	Setting  string
	Percent  float64 // of the clairvoyant's value
	Finished float64 // percentage of the admitted flows that were finished
	Wasted   float64 // percentage of the core's work that was for nobody, or late
}

// entrant is a policy to run, with the record to which its result belongs.
type entrant struct {
	as     record
	policy func(w *world) sim.Policy
}

// entrants returns netbank and all limiters, each with its default and, if different, its best setting.
func entrants() ([]entrant, error) {
	all := []entrant{{as: record{Peer: "netbank", Kind: ours}, policy: func(*world) sim.Policy { return sim.Seek(0) }}}
	for _, p := range peers() {
		best, err := p.tuned()
		if err != nil {
			return nil, err
		}
		played := []setting{p.settings[0]}
		if best.text != p.settings[0].text {
			played = append(played, best)
		}
		for i, s := range played {
			all = append(all, entrant{
				as:     record{Peer: p.name, Kind: p.arrangement, Tuned: i > 0, Setting: s.text},
				policy: func(w *world) sim.Policy { return w.policy(p.String(), s.begin) },
			})
		}
	}
	return all, nil
}

// scenarios returns the scenarios of the simulator. Those with at least five times the load that the core can handle
// are shortened, because the simulator also has to process every refused customer.
func scenarios() []sim.Scenario {
	all := sim.Scenarios()
	for i := range all {
		switch {
		case all[i].Times >= 50:
			all[i].Length = min(all[i].Length, 10*time.Second)
		case all[i].Times >= 5:
			all[i].Length = min(all[i].Length, 60*time.Second)
		}
	}
	return all
}
