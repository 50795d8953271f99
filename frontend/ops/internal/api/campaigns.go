package api

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// The phases of a campaign.
const (
	PhaseAhead   = "ahead"
	PhaseRunning = "running"
	PhaseEnded   = "ended"
)

// Campaigns is the answer of GET /api/v1/campaigns. Rates are payments a second.
type Campaigns struct {
	Now          time.Time  `json:"now"`
	CoreCapacity uint32     `json:"coreCapacity"` // stated or measured; 0 if it is not known
	Bookable     uint32     `json:"bookable"`     // the part of it for grants and the usual traffic
	Campaigns    []Campaign `json:"campaigns"`    // by their start
	Omitted      int        `json:"omitted,omitempty"`
	// SeatsCarry is what the seats of the normal level can carry, if that is less than CoreCapacity. Bookable is then a part of it.
	SeatsCarry uint32 `json:"seatsCarry,omitempty"`
}

// Campaign is a partner's notice of a sale, with its grants.
type Campaign struct {
	ID           string         `json:"id"`
	Partner      uint32         `json:"partner"`
	PartnerName  string         `json:"partnerName"`
	Name         string         `json:"name"`
	Status       string         `json:"status"`
	Phase        string         `json:"phase"`
	Start        time.Time      `json:"start"`
	End          time.Time      `json:"end"`
	Noticed      time.Time      `json:"noticed"`
	Cancelled    *time.Time     `json:"cancelled,omitempty"`
	MandateShare float64        `json:"mandateShare"`
	Operator     string         `json:"operator,omitempty"` // who has last decided or cancelled it
	Reason       string         `json:"reason,omitempty"`
	Steps        []CampaignStep `json:"steps"`
	// Shortfalls say why it is granted less than it asks for. Only one open campaign that is asked for has them.
	Shortfalls []Shortfall `json:"shortfalls,omitempty"`
}

// Shortfall is something that the bank lacks today to grant a campaign in full.
type Shortfall struct {
	What      string `json:"what"` // core (in payments a second), seats, workers, identity-provider (in sign-ins a second); or without figures: outage, decision
	Needed    int64  `json:"needed"`
	Available int64  `json:"available"`
	Text      string `json:"text"` // with the remedy

	Phrase *phrase.Phrase `json:"phrase,omitempty"` // of Text
}

// CampaignStep is a period of a campaign.
type CampaignStep struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Asked   uint32    `json:"asked"`
	Granted uint32    `json:"granted"`
	// Room is the most that could be granted now. Only one open campaign that is asked for has it, if the capacity is known.
	Room    *uint32 `json:"room,omitempty"`
	Workers uint32  `json:"workers"`
	Offered uint64  `json:"offered"` // payments, not a rate
	Settled uint64  `json:"settled"`
	Outage  bool    `json:"outage,omitempty"` // a plan stops all payments during some of it
}

// Peak returns the highest rates and workers of all steps, and the sums of their payments.
func (c *Campaign) Peak() (all CampaignStep) {
	for _, s := range c.Steps {
		all.Asked, all.Granted, all.Workers = max(all.Asked, s.Asked), max(all.Granted, s.Granted), max(all.Workers, s.Workers)
		all.Offered, all.Settled = all.Offered+s.Offered, all.Settled+s.Settled
	}
	return all
}

// Open reports whether the campaign has not ended.
func (c *Campaign) Open() bool { return c.Phase != PhaseEnded }

// GrantRequest is the body of POST /api/v1/campaigns/{campaign}/grant. It has either rates or Anew.
type GrantRequest struct {
	TPS    []int64 `json:"tps,omitempty"`  // one rate for all steps, or one for each
	Anew   bool    `json:"anew,omitempty"` // compute the grants from today's figures
	Reason string  `json:"reason"`
}

// GrantsOf returns the grant of each of so many steps; nil: they are computed anew.
func GrantsOf(in *GrantRequest, steps int) (grants []uint32, _ error) {
	switch n := len(in.TPS); {
	case in.Anew == (n > 0):
		return nil, Invalid("problem.tps-or-anew")
	case in.Anew:
		return nil, nil
	case n != 1 && n != steps:
		return nil, Invalid("problem.tps-count", "n", n, "steps", steps)
	}
	for i := range steps {
		rate := in.TPS[i%len(in.TPS)]
		if rate < 0 || rate > journal.RateMax {
			return nil, Invalid("problem.tps-range", "rate", rate, "max", journal.RateMax)
		}
		grants = append(grants, uint32(rate))
	}
	return grants, nil
}
