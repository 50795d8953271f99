package console

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"netbank/frontend/ops/internal/api"
)

var (
	campaignField = field{name: "campaign", kind: fieldHidden}
	grantFields   = []field{campaignField, {name: "tps", kind: fieldText, optional: true}}
)

// planOnCampaign reads the form's campaign, and begins the plan of a change to it.
func planOnCampaign(in *actionInput, verb string) (*api.Campaign, *actionPlan, *api.Problem) {
	c := new(api.Campaign)
	if wrong := in.get("/api/v1/campaigns/"+url.PathEscape(in.Get("campaign")), c); wrong != nil {
		return nil, nil, wrong
	}
	if !c.Open() {
		return nil, nil, in.cannot("calendar.gone")
	}
	return c, &actionPlan{
		path: "/api/v1/campaigns/" + c.ID + "/" + verb, command: []string{"campaign", verb, c.ID},
		subject: func(l locale) string {
			return l.text("calendar.subject", "name", c.Name, "partner", c.PartnerName, "start", l.time(c.Start), "end", l.time(c.End))
		},
	}, nil
}

func planGrant(in *actionInput) (*actionPlan, *api.Problem) {
	c, plan, wrong := planOnCampaign(in, "grant")
	if wrong != nil {
		return nil, wrong
	}
	// Spaces do not separate rates: 1 000 must not become 1 and 0.
	rates := strings.FieldsFunc(in.Get("tps"), func(r rune) bool { return r == ',' || r == '，' })
	request := api.GrantRequest{Anew: !in.Has("tps")}
	for i := range rates {
		rates[i] = strings.TrimFunc(rates[i], unicode.IsSpace)
		rate, err := strconv.ParseInt(rates[i], 10, 64)
		if err != nil || strconv.FormatInt(rate, 10) != rates[i] { // nor 1,000
			rate = -1
		}
		request.TPS = append(request.TPS, rate)
	}
	grants, err := api.GrantsOf(&request, len(c.Steps))
	switch {
	case err != nil:
		return nil, in.cannot("calendar.bad-rates", "value", in.Get("tps"), "steps", len(c.Steps))
	case request.Anew && c.Steps[0].Room == nil:
		return nil, in.cannot("calendar.cannot-compute")
	case request.Anew:
		plan.command = append(plan.command, "--anew")
		for _, s := range c.Steps {
			grants = append(grants, min(s.Asked, *s.Room))
		}
	default:
		plan.command = append(plan.command, "--tps", strings.Join(rates, ","))
	}
	plan.body = func(reason string) any { sent := request; sent.Reason = reason; return sent }
	for i, s := range c.Steps {
		from := localized(func(l locale) string { return l.time(s.From) })
		plan.changes = append(plan.changes,
			beforeAfter{localize("calendar.step", "time", from, "asked", s.Asked), verbatim(fmt.Sprint(s.Granted)), verbatim(fmt.Sprint(grants[i]))})
		if s.Room != nil && grants[i] > *s.Room {
			plan.warnings = append(plan.warnings, localize("calendar.overbooks", "time", from, "room", *s.Room))
		}
	}
	if c.Steps[0].Room == nil {
		plan.warnings = append(plan.warnings, localize("calendar.may-overbook"))
	}
	return plan, nil
}

func planCancelCampaign(in *actionInput) (*actionPlan, *api.Problem) {
	c, plan, wrong := planOnCampaign(in, "cancel")
	if wrong != nil {
		return nil, wrong
	}
	plan.body = func(reason string) any { return api.ReasonRequest{Reason: reason} }
	plan.changes = []beforeAfter{
		{localize("calendar.status"), localize("calendar.status." + c.Status), localize("calendar.status.CANCELLED")},
		{localize("calendar.granted-peak"), verbatim(fmt.Sprint(c.Peak().Granted)), verbatim("0")},
	}
	return plan, nil
}
