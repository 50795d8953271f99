package ops

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/money"
)

// PartnerReader is what the routes for partners need of a node. The errors are cluster.ErrWorker.
type PartnerReader interface {
	Partners() []journal.Partner
	PartnerLoad(id journal.PartnerID) (journal.PartnerLoad, error)
	PresentNotice(partner journal.PartnerID, id journal.PaymentID) (journal.Notice, journal.Verdict, error)
	Statistics(f func(journal.Statistics)) error
}

// PartnerList is the answer of GET /api/v1/partners.
type PartnerList struct {
	Partners []PartnerState `json:"partners"` // by id
}

// PartnerState is a partner's settings and how it is doing: the answer of GET /api/v1/partners/{partner}.
type PartnerState struct {
	ID           uint32   `json:"id"`
	Name         string   `json:"name"`
	Fingerprints []string `json:"fingerprints"` // none: the partner is locked out
	// The addresses lack their queries, which may be secret.
	RedirectURIs     []string `json:"redirectURIs"`
	NotificationURIs []string `json:"notificationURIs"`
	OpenPaymentsMax  uint32   `json:"openPaymentsMax"`  // the default, if none is set
	CreatesPerSecond uint32   `json:"createsPerSecond"` // 0: the node's default
	PollsPerSecond   uint32   `json:"pollsPerSecond"`   // 0: the node's default
	DebitsPerSecond  uint32   `json:"debitsPerSecond"`  // the default, if none is set
	DebitMax         []Amount `json:"debitMax,omitempty"`

	OpenPayments int          `json:"openPayments"`
	Webhooks     WebhookState `json:"webhooks"`
	LastDay      Outcomes     `json:"lastDay"`
}

// WebhookState says whether a partner's webhooks get through.
type WebhookState struct {
	Waiting    int       `json:"waiting"`
	Oldest     time.Time `json:"oldest,omitzero"`      // since when one waits
	Disabled   bool      `json:"disabled,omitempty"`   // none is sent until an operator resumes them
	Suppressed int       `json:"suppressed,omitempty"` // addresses that get none for an hour, after a 410
	HasSecret  bool      `json:"hasSecret,omitempty"`  // they also have the signature v1
}

// Outcomes counts a partner's payments, debits and refunds since a moment.
type Outcomes struct {
	Since     time.Time `json:"since,omitzero"` // missing: nothing is counted yet
	Created   uint64    `json:"created"`
	Settled   uint64    `json:"settled"`
	Technical uint64    `json:"technical"`
	HeldUp    uint64    `json:"heldUp"`
	Business  uint64    `json:"business"`
	Abandoned uint64    `json:"abandoned"`
	Refusals  uint64    `json:"refusals"`
	// BankSuccess is the share of the settled among settled, technical and held up; missing: there are none.
	BankSuccess *float64 `json:"bankSuccess,omitempty"`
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
		return PartnerState{}, new(p.noJournal("the partners"))
	}
	out := PartnerState{
		ID: uint32(in.ID), Name: in.Name, Fingerprints: []string{}, RedirectURIs: withoutSecrets(in.RedirectURIs), NotificationURIs: withoutSecrets(in.NotificationURIs),
		OpenPaymentsMax: cmp.Or(in.OpenPaymentsMax, uint32(journal.DefaultLimits().PartnerOpen)), CreatesPerSecond: in.CreatesPerSecond, PollsPerSecond: in.PollsPerSecond,
		DebitsPerSecond: cmp.Or(in.DebitsPerSecond, cluster.DebitsPerSecondDefault), OpenPayments: load.Open,
		Webhooks: WebhookState{Waiting: load.Notices, Disabled: in.WebhooksDisabled, Suppressed: p.Webhooks.Suppressed(in.ID), HasSecret: len(in.WebhookSecretSealed) > 0},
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
		fail(w, p.noJournal("the partners"))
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

var errNoPartner = &problem{Status: http.StatusNotFound, Code: "not-found", Detail: "there is no partner with that number", Remedy: "`netbank partners list` shows the numbers"}

// partnerIn returns the partner in the path.
func (p *port) partnerIn(r *http.Request) (journal.Partner, error) {
	id, err := strconv.ParseUint(r.PathValue("partner"), 10, 32)
	if err != nil {
		return journal.Partner{}, &invalidRequest{fmt.Sprintf("the partner is %.40q", r.PathValue("partner")), "give its number, as `netbank partners list` shows it"}
	}
	if p.Partners == nil {
		return journal.Partner{}, new(p.noJournal("the partners"))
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
