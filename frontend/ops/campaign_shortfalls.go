package ops

import (
	"cmp"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// shortfalls says what the bank lacks today to grant an open campaign in full.
func (p *port) shortfalls(c *journal.Campaign) (all []Shortfall) {
	_ = p.view(func(m *journal.Machine) { all = shortfallsOf(m, c) }) // a worker does not know
	return all
}

func shortfallsOf(m *journal.Machine, c *journal.Campaign) (all []Shortfall) {
	add := func(what string, needed, available int64, said *phrase.Phrase) {
		all = append(all, Shortfall{What: what, Needed: needed, Available: available, Text: said.String(), Phrase: said})
	}
	needs, core, seats, nodes := m.CampaignNeeds(c), int64(m.CoreCapacity()), m.Seats(), m.Schedule().Nodes
	if needs.Capacity > core {
		said := phrase.New("shortfall.core", "needed", needs.Capacity, "others", needs.Others, "available", core)
		if core == 0 {
			said = phrase.New("advice.no-capacity")
		}
		add("core", needs.Capacity, core, said)
	}
	// Little's law.
	if needed, most := (needs.Capacity*int64(seats.Latency)+999)/1000, int64(cmp.Or(m.Policy().Seats, seats.Max)); needed > most {
		add("seats", needed, most, phrase.New("shortfall.seats", "needed", needed, "latency", int64(seats.Latency), "available", most))
	}
	if most := int64(nodes.WorkersMax); needs.Workers > most {
		add("workers", needs.Workers, most, phrase.New("shortfall.workers",
			"needed", needs.Workers, "available", most, "rate", needs.SignIns, "each", nodes.SignIns, "fixed", nodes.Fixed))
	}
	if stated := int64(m.Policy().ProviderRate); needs.ProviderRate > stated {
		add("identity-provider", needs.ProviderRate, stated, phrase.New("shortfall.identity-provider", "needed", needs.ProviderRate, "available", stated))
	}
	if needs.Capacity > 0 && len(all) == 0 {
		add("decision", 0, 0, phrase.New("shortfall.decision"))
	}
	if needs.Outage {
		add("outage", 0, 0, phrase.New("shortfall.outage"))
	}
	return all
}
