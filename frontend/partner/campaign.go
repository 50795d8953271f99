package partner

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Campaigns is the part of the cluster that campaigns, their grants and the capacity feed use. *cluster.Node implements it,
// and describes the methods. They are safe for concurrent use.
type Campaigns interface {
	Campaigns(q journal.CampaignQuery) ([]journal.Campaign, error)
	Capacity() capacity.Report
}

const (
	pathCampaigns = "/v1/campaigns"
	pathCampaign  = pathCampaigns + "/{id}"
)

// Bounds of the calls about campaigns.
const (
	// CampaignCallsPerSecond is how many notices, cancellations and lists one node takes from a partner in a second.
	CampaignCallsPerSecond = 5
	// CampaignsListed is the most campaigns in a list, and CampaignListedFor how long one that has ended stays in it.
	CampaignsListed   = 100
	CampaignListedFor = 31 * 24 * time.Hour
)

// The problems of campaigns.
var (
	problemNoCampaign    = problemUnknown.withDetail("this partner has no such campaign; one that has ended is kept for a limited time")
	problemCampaignKey   = problemKeyReused.withDetail("this idempotency key was used for another notice; use a new key for a new campaign")
	problemCampaignEnded = problemState.withDetail("the campaign has ended, so it cannot be cancelled")
	problemCampaignsOpen = problemState.withDetail(fmt.Sprintf(
		"a partner may have %d campaigns that have not ended, and all partners together %d; cancel one, or wait until one ends", journal.CampaignsOfPartner, journal.CampaignsMax))
)

// Details of a 503.
const (
	campaignUncertain = "it is not known whether the call took effect; repeat it, a notice with the same idempotency key"
	campaignUnread    = "the bank cannot look campaigns up now; ask again"
)

// campaignID returns the UUID, of version 8, of the campaign that a partner announces with an idempotency key.
func campaignID(by journal.PartnerID, key []byte) journal.CampaignID {
	id := journal.CampaignID(withOperation(hashKey(by, key), pathCampaigns))
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80
	return id
}

func (a *API) noticeCampaign(ctx *fasthttp.RequestCtx, p *partner) {
	key, ok := a.idempotencyKey(ctx)
	if !ok {
		return
	}
	notice, err := readNotice(ctx.PostBody())
	if err == nil && notice.MandateShare > 0 && len(p.debitMax) == 0 {
		err = badField("expectedMandateShare", "must be 0, because this partner may not use mandates; ask the bank to register a largest debit")
	}
	if err != nil {
		a.badRequest(ctx, err)
		return
	}
	id, hash, now := campaignID(p.id, key), hashRequest(ctx.PostBody(), addresses{}), a.bank.Now()
	notice.CampaignId, notice.RequestHash, notice.Partner = id[:], hash[:], uint32(p.id)
	canonical := hashRequest(canonicalJSON(ctx.PostBody(), jsontext.CanonicalizeRawFloats(true)), addresses{}) // its numbers are quantities
	notice.CanonicalHash = canonical[:]
	ahead := int64(now - journal.MillisOf(a.bank.TimeOf(now))) // of the journal's time
	notice.EndMs += ahead
	for _, step := range notice.Steps {
		step.FromMs += ahead
	}
	verdict, ok := a.submitCampaign(ctx, &journal.Command{Body: &command.Command_NoticeCampaign{NoticeCampaign: notice}})
	if !ok {
		return
	}
	switch verdict {
	case journal.Done, journal.Repeated, journal.Exists:
		c, ok := a.campaign(ctx, p, id, campaignUncertain)
		if !ok {
			return
		}
		if verdict == journal.Exists {
			ctx.Response.Header.Set(headerReplayed, "true")
		}
		ctx.SetStatusCode(fasthttp.StatusCreated)
		ctx.Response.Header.Set(fasthttp.HeaderLocation, pathCampaigns+"/"+id.String())
		writeJSON(ctx, a.appendCampaign(nil, &c))
	case journal.KeyConflict:
		a.problem(ctx, problemCampaignKey)
	case journal.PartnerLocked:
		a.problem(ctx, problemLocked)
	case journal.TooMany:
		a.problem(ctx, problemCampaignsOpen)
	case journal.NotFound:
		a.problem(ctx, problemBadCert) // the partner was removed a moment ago
	default:
		limits := journal.DefaultLimits()
		if err := cmp.Or(journal.CheckNotice(notice, a.bank.Now(), &limits), journal.CheckNotice(notice, now, &limits)); err != nil {
			a.problemDetail(ctx, problemFormat, fmt.Sprintf("%v; by the bank's clock it is %s", err, a.appendTime(nil, now)))
			return
		}
		a.logger.Warn("partner: the journal has refused a notice", "verdict", verdict.String())
		a.capacity(ctx, capacityWait)
	}
}

// submitCampaign commits a command about a campaign. If the caller cannot go on, it answers the request and reports false.
func (a *API) submitCampaign(ctx *fasthttp.RequestCtx, cmd *journal.Command) (journal.Verdict, bool) {
	res, err := a.submitNew(cmd)
	switch {
	case errors.Is(err, cluster.ErrUnknown):
		a.refuseWith(ctx, campaignUncertain)
	case err != nil:
		a.capacity(ctx, capacityWait)
	case res.Verdict == journal.NotUpgraded:
		a.refuseBusy(ctx, problemUpgrading, operatorWait)
	default:
		return res.Verdict, true
	}
	return 0, false
}

// refuseWith is capacity with another detail.
func (a *API) refuseWith(ctx *fasthttp.RequestCtx, detail string) {
	kind, wait := a.shortage(capacityWait)
	a.refuseBusy(ctx, kind.withDetail(detail), wait)
}

// findCampaigns returns what a query selects. Otherwise it answers the request and reports false. Only a leader may say
// that a campaign does not exist.
func (a *API) findCampaigns(ctx *fasthttp.RequestCtx, q journal.CampaignQuery, unread string) ([]journal.Campaign, bool) {
	switch all, err := a.campaigns.Campaigns(q); {
	case err == nil:
		return all, true
	case errors.Is(err, cluster.ErrStale) && len(all) > 0:
		ctx.Response.Header.Set(headerWarning, warningStale)
		return all, true
	default:
		a.refuseWith(ctx, unread)
	}
	return nil, false
}

// campaign is findCampaigns for one campaign of the caller.
func (a *API) campaign(ctx *fasthttp.RequestCtx, p *partner, id journal.CampaignID, unread string) (journal.Campaign, bool) {
	var all []journal.Campaign
	ok := true
	if id != (journal.CampaignID{}) { // which would select all
		all, ok = a.findCampaigns(ctx, journal.CampaignQuery{Partner: p.id, ID: id}, unread)
	}
	if len(all) > 0 {
		return all[0], true
	}
	if ok {
		a.problem(ctx, problemNoCampaign)
	}
	return journal.Campaign{}, false
}

func (a *API) campaignDetails(ctx *fasthttp.RequestCtx, p *partner) {
	id, ok := a.pathID(ctx, "id", problemNoCampaign)
	if !ok {
		return
	}
	if c, ok := a.campaign(ctx, p, id, campaignUnread); ok {
		writeJSON(ctx, a.appendCampaign(nil, &c))
	}
}

func (a *API) listCampaigns(ctx *fasthttp.RequestCtx, p *partner) {
	all, ok := a.findCampaigns(ctx, journal.CampaignQuery{Partner: p.id, From: a.bank.Now() - journal.Millis(CampaignListedFor.Milliseconds())}, campaignUnread)
	if !ok {
		return
	}
	slices.SortStableFunc(all, func(x, y journal.Campaign) int { return cmp.Compare(y.Ended(), x.Ended()) })
	b := []byte(`{"campaigns":[`)
	for i := range all[:min(len(all), CampaignsListed)] {
		if i > 0 {
			b = append(b, ',')
		}
		b = a.appendCampaign(b, &all[i])
	}
	writeJSON(ctx, append(b, "]}"...))
}

// cancelCampaign succeeds again if it is repeated.
func (a *API) cancelCampaign(ctx *fasthttp.RequestCtx, p *partner) {
	id, ok := a.pathID(ctx, "id", problemNoCampaign)
	if !ok {
		return
	}
	verdict, ok := a.submitCampaign(ctx, &journal.Command{Body: &command.Command_CancelCampaign{CancelCampaign: &command.CancelCampaign{CampaignId: id[:], Partner: uint32(p.id)}}})
	if !ok {
		return
	}
	if verdict != journal.Done && verdict != journal.Repeated {
		c, ok := a.campaign(ctx, p, id, campaignUnread)
		switch {
		case !ok:
			return
		case c.Status == journal.CampaignCancelled:
		case verdict == journal.NotFound && c.End <= a.bank.Now():
			a.problem(ctx, problemCampaignEnded)
			return
		default: // its notice came in between, or a newer leader has a reason that this version does not know
			a.capacity(ctx, capacityWait)
			return
		}
	}
	ctx.SetStatusCode(fasthttp.StatusNoContent)
}

// appendCampaign appends a campaign. It shows neither the bank's capacity nor an operator's name or reason.
func (a *API) appendCampaign(b []byte, c *journal.Campaign) []byte {
	b = appendJSON(fmt.Appendf(b, `{"campaignId":"%v","status":"%v","name":`, c.ID, c.Status), c.Name)
	b = a.appendInstant(a.appendInstant(b, "start", c.Start()), "end", c.End)
	b = fmt.Appendf(b, `,"expectedMandateShare":%g`, float64(c.MandateShare)/journal.ShareWhole)
	steps := func(name string, tps func(*journal.Step) uint32) {
		b = append(append(append(b, `,"`...), name...), `":[`...)
		for i := range c.Steps {
			b = fmt.Appendf(a.appendTime(append(b, `{"from":"`...), c.Steps[i].From), `","tps":%d},`, tps(&c.Steps[i]))
		}
		b[len(b)-1] = ']' // there is always a step
	}
	steps("expectedTps", func(s *journal.Step) uint32 { return s.Asked })
	steps("grantedTps", func(s *journal.Step) uint32 { return s.Granted })
	b = a.appendOutages(b, c)
	offered, settled := c.Counted()
	b = a.appendInstant(fmt.Appendf(b, `,"offered":%d,"settled":%d`, offered, settled), "createdAt", c.Noticed)
	if c.Cancelled != 0 {
		b = a.appendInstant(b, "cancelledAt", c.Cancelled)
	}
	return fmt.Appendf(b, `,"_links":{"self":{"href":"%s/%v"}}}`, pathCampaigns, c.ID)
}

// appendOutages appends the outages under plans that a campaign meets, and names them as the reason for a grant that is missing.
func (a *API) appendOutages(b []byte, c *journal.Campaign) []byte {
	r := a.campaigns.Capacity()
	plans := r.Scheduled
	if r.Plan != nil {
		plans = append([]capacity.Plan{*r.Plan}, plans...)
	}
	var periods [][]byte
	denied := false
	for _, p := range plans {
		if p.Outage && p.Start < c.Ended() && c.Start() < p.End {
			periods = append(periods, fmt.Appendf(nil, `{"start":"%s","end":"%s"}`, a.appendTime(nil, p.Start), a.appendTime(nil, p.End)))
			for i, step := range c.Steps {
				denied = denied || step.Granted == 0 && step.Asked > 0 && p.Start < c.StepEnd(i) && step.From < p.End
			}
		}
	}
	if len(periods) == 0 {
		return b
	}
	if denied {
		b = append(b, `,"reason":"nothing is granted for the time of a planned outage; see outages"`...)
	}
	return fmt.Appendf(b, `,"outages":[%s]`, bytes.Join(periods, []byte(",")))
}

// appendInstant appends a comma and a member with the time of day of a stamp.
func (a *API) appendInstant(b []byte, name string, at journal.Millis) []byte {
	return append(a.appendTime(append(append(append(b, `,"`...), name...), `":"`...), at), '"')
}
