package ops

import (
	"fmt"
	"net/http"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

func (p *port) campaignRoutes() []route {
	return []route{
		{pattern: "GET /api/v1/campaigns", handle: p.campaigns, token: true},
		{pattern: "GET /api/v1/campaigns/{campaign}", handle: p.campaign, token: true},
		{pattern: "POST /api/v1/campaigns/{campaign}/grant", handle: p.grantCampaign, token: true},
		{pattern: "POST /api/v1/campaigns/{campaign}/cancel", handle: p.cancelCampaign, token: true},
	}
}

var (
	errCampaignEnded = api.Refuse("problem.campaign-ended")
	errNoCapacity    = api.Refuse("problem.no-capacity")
)

func (p *port) grantCampaign(w http.ResponseWriter, r *http.Request) {
	var in GrantRequest
	if !body(w, r, &in) {
		return
	}
	c, ok := p.namedCampaign(w, r)
	if !ok {
		return
	}
	grants, err := api.GrantsOf(&in, len(c.Steps))
	if err != nil {
		failWith(w, err)
		return
	}
	p.perform(w, r, action{
		name: journal.VerbCampaignGrant, reason: in.Reason, selfAudited: true, concurrent: true, idempotent: true,
		attributes: []any{"campaign", c.ID.String(), "tps", fmt.Sprint(in.TPS), "anew", in.Anew},
		preview:    func(*Members) (sentences, error) { return p.previewGrant(&c, grants) },
		command:    &journal.Command{Body: &command.Command_DecideCampaign{DecideCampaign: &command.DecideCampaign{CampaignId: c.ID[:], Grants: grants, Reason: in.Reason, Operator: caller(r)}}},
		refusals:   refusals{journal.NotFound: errCampaignEnded},
	})
}

func (p *port) previewGrant(before *journal.Campaign, grants []uint32) (effect sentences, _ error) {
	after, open := p.Campaigns.CampaignDecided(before.ID, grants)
	switch {
	case !open:
		return nil, errCampaignEnded
	case after.Status == journal.CampaignProposed:
		return nil, errNoCapacity
	case after.Status != before.Status:
		effect = append(effect, phrase.New("effect.campaign-status", "campaign", campaignText(before),
			"after", phrase.Word("word.campaign", after.Status.String()), "before", phrase.Word("word.campaign", before.Status.String())))
	default:
		effect = append(effect,
			phrase.New("effect.campaign-stays", "campaign", campaignText(before), "status", phrase.Word("word.campaign", after.Status.String())))
	}
	room := p.Campaigns.CampaignRoom(before.ID)
	var warnings sentences
	for i, is := range after.Steps {
		was, from := before.Steps[i], timeOf(is.From)
		if is.Granted != was.Granted || is.Workers != was.Workers {
			effect = append(effect, phrase.New("effect.grant", "time", from, "after", is.Granted,
				"before", was.Granted, "asked", is.Asked, "workers", is.Workers, "old", was.Workers))
		}
		if p.meetsOutage(&after, i) {
			warnings = append(warnings, phrase.Warning(phrase.New("effect.step-outage", "time", from)))
		} else if i < len(room) && is.Granted > room[i] {
			warnings = append(warnings, phrase.Warning(phrase.New("effect.overbooks", "time", from, "room", room[i])))
		}
	}
	if len(effect) == 1 {
		effect = append(effect, phrase.New("effect.same-grants"))
	}
	if grants == nil { // an operator who names a lower rate knows why
		for _, s := range p.shortfalls(&after) {
			effect = append(effect, s.Phrase)
		}
	}
	if after.End-after.Start() > journal.AutomaticFor {
		warnings = append(warnings, phrase.Warning(phrase.New("effect.long-campaign", "end", timeOf(after.End))))
	}
	if room == nil {
		warnings = append(warnings, phrase.Warning(phrase.New("effect.may-overbook")))
	}
	return slices.Concat(effect, warnings, sentences{partnerNotTold}), nil
}

var partnerNotTold = phrase.New("effect.partner-not-told")

func campaignText(c *journal.Campaign) *phrase.Phrase {
	return phrase.New("effect.campaign", "name", fmt.Sprintf("%q", c.Name), "partner", c.Partner)
}

func (p *port) cancelCampaign(w http.ResponseWriter, r *http.Request) {
	var in ReasonRequest
	if !body(w, r, &in) {
		return
	}
	c, ok := p.namedCampaign(w, r)
	if !ok {
		return
	}
	p.perform(w, r, action{
		name: journal.VerbCampaignCancel, reason: in.Reason, attributes: []any{"campaign", c.ID.String()}, selfAudited: true, concurrent: true,
		preview: func(*Members) (sentences, error) {
			if shown := p.campaignOf(&c, nil); !shown.Open() {
				return nil, errCampaignEnded
			}
			return sentences{
				phrase.New("effect.cancel-campaign", "campaign", campaignText(&c), "start", timeOf(c.Start()), "end", timeOf(c.End)),
				phrase.New("effect.grant-returned", "rate", c.PeakGrant()),
				partnerNotTold,
			}, nil
		},
		command:  &journal.Command{Body: &command.Command_CancelCampaign{CancelCampaign: &command.CancelCampaign{CampaignId: c.ID[:], Reason: in.Reason, Operator: caller(r)}}},
		refusals: refusals{journal.NotFound: errCampaignEnded},
	})
}
