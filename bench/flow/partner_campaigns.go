package flow

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"
)

const campaigns = "/v1/campaigns"

// Notice announces a sale.
type Notice struct {
	Name         string    `json:"name"`
	Start        time.Time `json:"start"`
	End          time.Time `json:"end"`
	Expected     []Step    `json:"expectedTps"`
	MandateShare float64   `json:"expectedMandateShare"`
}

// Step is a rate that lasts until the next step. From may be zero in the first step of a notice.
type Step struct {
	From time.Time `json:"from,omitzero"`
	TPS  int       `json:"tps"`
}

// Campaign is a notice with the bank's answer.
type Campaign struct {
	Notice
	CampaignID string `json:"campaignId"`
	Status     string `json:"status"` // PROPOSED ACCEPTED PARTIAL REJECTED CANCELLED
	Granted    []Step `json:"grantedTps"`
	Offered    int    `json:"offered"`
	Settled    int    `json:"settled"`
	Replayed   bool   `json:"-"` // an earlier call with the same idempotency key has announced it
}

// Announce gives notice of a sale. After any failure, it may be called again with the same key and notice.
func (p *Partner) Announce(n *Notice, key string) (Campaign, error) {
	body, err := json.Marshal(n)
	if err != nil {
		return Campaign{}, fmt.Errorf("flow: %w", err)
	}
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	if err := p.call("POST", campaigns, key, nil, body, resp); err != nil {
		return Campaign{}, err
	}
	c := Campaign{Replayed: replayed(resp)}
	if err := json.Unmarshal(resp.Body(), &c); err != nil {
		return Campaign{}, fmt.Errorf("flow: the answer to a notice: %w", err)
	}
	return c, nil
}

// Campaign returns a campaign as it stands.
func (p *Partner) Campaign(id string) (c Campaign, err error) {
	err = p.get(campaigns+"/"+id, &c)
	return c, err
}

// Campaigns returns the campaigns that have not ended, and those that have ended lately.
func (p *Partner) Campaigns() ([]Campaign, error) {
	var j struct {
		Campaigns []Campaign `json:"campaigns"`
	}
	err := p.get(campaigns, &j)
	return j.Campaigns, err
}

// CancelCampaign ends a campaign at once.
func (p *Partner) CancelCampaign(id string) error {
	_, err := p.delete(campaigns + "/" + id)
	return err
}

// The values of Capacity.Advice.
const (
	AdviceOpen          = "open"
	AdviceBusy          = "busy"
	AdvicePreferMandate = "prefer-mandate"
	AdviceFull          = "full"
)

// Capacity is the bank's capacity feed.
type Capacity struct {
	Advice      string    `json:"advice"`
	AdviceUntil time.Time `json:"adviceUntil"` // zero unless a contingency plan gives the advice
	GrantedTPS  int       `json:"grantedTps"`
	RecentTPS   float64   `json:"recentTps"`
	// WaitSeconds has nil for a channel that is closed, or whose wait is not known.
	WaitSeconds struct {
		Redirect *float64 `json:"redirect"`
		Express  *float64 `json:"express"`
	} `json:"expectedWaitSeconds"`
	Channels   Channels `json:"channels"`
	NextChange *struct {
		At         time.Time `json:"at"`
		GrantedTPS int       `json:"grantedTps"`
	} `json:"nextChange"`
	Outage *Outage   `json:"outage"` // in progress, or the next one
	Stale  bool      `json:"stale"`
	AgeMs  int       `json:"ageMs"`
	AsOf   time.Time `json:"asOf"`

	BookLater BookLater `json:"bookLater"` // zero if the bank does not offer it
}

// Channels has the state of each way of paying: AdviceOpen, AdviceBusy or AdviceFull.
type Channels struct {
	Redirect  string `json:"redirect"`
	BookLater string `json:"bookLater"` // redirect payments that have a BookBy
	Express   string `json:"express"`
}

// BookLater says whether, and how much later, the bank books payments that have a BookBy.
type BookLater struct {
	MaxSeconds      int  `json:"maxSeconds"`
	Accepts         bool `json:"accepts"`
	ForecastSeconds int  `json:"forecastSeconds"`
}

// Outage is a time in which the bank takes no payments.
type Outage struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

// Capacity reads the capacity feed.
func (p *Partner) Capacity() (c Capacity, err error) {
	err = p.get("/v1/capacity", &c)
	return c, err
}
