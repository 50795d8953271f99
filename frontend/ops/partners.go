package ops

import (
	"cmp"
	"encoding/hex"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
)

// PartnerReader is what the routes for partners need of a node. The errors are cluster.ErrWorker.
type PartnerReader interface {
	Partners() []journal.Partner
	PartnerLoad(id journal.PartnerID) (journal.PartnerLoad, error)
	PresentNotice(partner journal.PartnerID, id journal.PaymentID) (journal.Notice, journal.Verdict, error)
	Statistics(f func(journal.Statistics)) error
}

// lastDayOf adds up the hours that began within the last 24.
func lastDayOf(s journal.Statistics, partner journal.PartnerID, now journal.Millis) Outcomes {
	const hour = journal.Millis(time.Hour / time.Millisecond)
	if s.Since() == 0 {
		return Outcomes{}
	}
	from := now - (now+journal.Millis(s.Offset())*1000)%hour - 23*hour
	var all journal.ByChannel
	hours := s.Hours(partner, from, now+hour)
	for i := range hours {
		all.Add(&hours[i].Channels)
	}
	t := all.Sum()
	out := Outcomes{
		Since: timeOf(max(from, s.Since())), Created: t.Created, Settled: t.Of(journal.GroupSettled), Technical: t.Of(journal.GroupTechnical),
		HeldUp: t.Of(journal.GroupHeldUp), Business: t.Of(journal.GroupBusiness), Abandoned: t.Of(journal.GroupAbandoned), Refusals: t.Refusals(),
	}
	if share, ok := t.BankSuccess(); ok {
		out.BankSuccess = &share
	}
	return out
}

func withoutSecrets(uris []string) []string {
	shown := []string{}
	for _, uri := range uris {
		if u, err := url.Parse(uri); err == nil {
			shown = append(shown, (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path, RawPath: u.RawPath}).String())
		}
	}
	return shown
}

func (p *port) partnerState(in *journal.Partner) (PartnerState, error) {
	load, err := p.Partners.PartnerLoad(in.ID)
	if err != nil {
		return PartnerState{}, p.noJournal("subject.partners")
	}
	out := PartnerState{
		ID: uint32(in.ID), Name: in.Name, Fingerprints: []string{}, RedirectURIs: withoutSecrets(in.RedirectURIs), NotificationURIs: withoutSecrets(in.NotificationURIs),
		OpenPaymentsMax: cmp.Or(in.OpenPaymentsMax, uint32(journal.DefaultLimits().PartnerOpen)), CreatesPerSecond: in.CreatesPerSecond, PollsPerSecond: in.PollsPerSecond,
		DebitsPerSecond: cmp.Or(in.DebitsPerSecond, cluster.DebitsPerSecondDefault), OpenPayments: load.Open, RequireActivation: in.RequireActivation,
		Webhooks: WebhookState{Waiting: load.Notices, Disabled: in.WebhooksDisabled, Suppressed: p.Webhooks.Suppressed(in.ID), HasSecret: len(in.WebhookSecretSealed) > 0},
	}
	if in.FinalWebhooks {
		out.WebhookEvents = "final"
	}
	if in.SymmetricWebhooks {
		out.WebhookSignatures = "symmetric"
	}
	if lock := &in.Lock; lock.At != 0 {
		out.Lock = &PartnerLock{Since: timeOf(lock.At), Operator: lock.Operator, Reason: lock.Reason}
	}
	for _, lock := range p.locksOf(in).Blocks {
		out.Locks = append(out.Locks, PartnerLock{Since: timeOf(journal.Millis(lock.AtMs)), Operator: lock.Operator, Reason: lock.Reason, Number: lock.Number})
	}
	for _, sum := range in.Fingerprints {
		out.Fingerprints = append(out.Fingerprints, hex.EncodeToString(sum[:]))
	}
	for _, most := range in.DebitMax {
		out.DebitMax = append(out.DebitMax, Amount{Currency: most.Currency, Amount: money.Format(most.Minor, most.Currency)})
	}
	if load.Oldest != 0 {
		out.Webhooks.Oldest = timeOf(load.Oldest)
	}
	now := p.Bank.Now()
	return out, p.Partners.Statistics(func(s journal.Statistics) { out.LastDay = lastDayOf(s, in.ID, now) })
}

func (p *port) listPartners(w http.ResponseWriter, _ *http.Request) {
	if p.Partners == nil {
		fail(w, p.noJournal("subject.partners"))
		return
	}
	all, out := p.Partners.Partners(), PartnerList{Partners: []PartnerState{}}
	for i := range all {
		state, err := p.partnerState(&all[i])
		if err != nil {
			failWith(w, err)
			return
		}
		out.Partners = append(out.Partners, state)
	}
	answer(w, http.StatusOK, out)
}

var errNoPartner = api.NotFound("problem.no-partner")

// partnerIn returns the partner in the path.
func (p *port) partnerIn(r *http.Request) (journal.Partner, error) {
	id, err := strconv.ParseUint(r.PathValue("partner"), 10, 32)
	if err != nil {
		return journal.Partner{}, api.Invalid("problem.partner-number", "value", api.Quote(r.PathValue("partner")))
	}
	if p.Partners == nil {
		return journal.Partner{}, p.noJournal("subject.partners")
	}
	partner, ok := p.Bank.Partner(journal.PartnerID(id))
	if !ok {
		return partner, errNoPartner
	}
	return partner, nil
}

func (p *port) showPartner(w http.ResponseWriter, r *http.Request) {
	partner, err := p.partnerIn(r)
	var state PartnerState
	if err == nil {
		state, err = p.partnerState(&partner)
	}
	if err != nil {
		failWith(w, err)
		return
	}
	answer(w, http.StatusOK, state)
}
