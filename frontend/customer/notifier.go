package customer

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/frontend/message"
	"netbank/frontend/web"
	"netbank/session"
)

// NotifierBank is the part of a node that the Notifier uses. It should be a PartnerBank too.
type NotifierBank interface {
	Payment(id journal.PaymentID) (journal.Payment, bool, error)
	Mandate(id journal.MandateID) (journal.Mandate, bool, error)
	TimeOf(journal.Millis) time.Time
}

// NotifierConfig configures a Notifier.
type NotifierConfig struct {
	Bank       NotifierBank
	Sessions   *session.Store
	BankName   string
	Brand      web.Brand
	Location   *time.Location // nil means UTC
	Registerer prometheus.Registerer
}

// Notifier makes the messages that tell customers of changed access, mandates, debits and refunds, for a sender that reads the
// feed of events. A message's id follows from what it is about, so the gateway recognises one that two leaders send.
type Notifier struct {
	config  NotifierConfig
	site    *web.Site
	results *prometheus.CounterVec
	waiting prometheus.Gauge
}

// NewNotifier returns a Notifier, and registers its metrics.
func NewNotifier(c NotifierConfig) (*Notifier, error) {
	site, err := web.New(c.Brand)
	if err != nil {
		return nil, err
	}
	c.Location = cmp.Or(c.Location, time.UTC)
	n := &Notifier{
		config: c, site: site,
		results: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "netbank_customer_notices_total",
			Help: "Notices of changed access, consents, revocations, debits, refunds and unpaid payments by result: taken (by the gateway), no-phone, failed.",
		}, []string{"result"}),
		waiting: prometheus.NewGauge(prometheus.GaugeOpts{Name: "netbank_customer_notices_waiting", Help: "Notices that wait to be sent to customers."}),
	}
	for _, result := range []string{"taken", "no-phone", "failed"} {
		n.results.WithLabelValues(result)
	}
	if c.Registerer != nil {
		if err := errors.Join(c.Registerer.Register(n.results), c.Registerer.Register(n.waiting)); err != nil {
			return nil, fmt.Errorf("customer: register the metrics of notices: %w", err)
		}
	}
	return n, nil
}

// Compose returns the message for an event with a security notice, which includes an accepted payment that has ended unpaid,
// of a mandate that has come into force or was revoked, or of
// a debit or refund that has settled. Its To is empty if the customer has no phone. After any error but ErrNoticeGone, another
// try may succeed.
func (n *Notifier) Compose(e *journal.Event) (message.Message, error) {
	if notice, ok := e.SecurityNotice(); ok && e.Subject == "payment" {
		return n.composeUnpaid(e.Payment)
	} else if ok {
		return n.composeSecurity(e, &notice)
	}
	switch e.Action {
	case journal.MandateInForce.String():
		return n.composeMandate(e.Mandate, journal.MandateInForce)
	case journal.MandateRevoked.String():
		return n.composeMandate(e.Mandate, journal.MandateRevoked)
	}
	return n.composeSettled(e.Payment)
}

// Count counts a notice that the caller has sent or given up. result is "taken", "no-phone" or "failed".
func (n *Notifier) Count(result string) { n.results.WithLabelValues(result).Inc() }

// AddWaiting adds to the number of the caller's notices that wait, for the metric.
func (n *Notifier) AddWaiting(notices int) { n.waiting.Add(float64(notices)) }

// ErrNoticeGone means that a payment or mandate was removed before its notice was sent.
var ErrNoticeGone = errors.New("customer: the journal no longer has what the notice is about")

// composeSettled returns the message for a debit or a refund.
func (n *Notifier) composeSettled(id journal.PaymentID) (message.Message, error) {
	bank := n.config.Bank
	partners, _ := bank.(PartnerBank)
	p, ok, err := bank.Payment(id)
	if !ok {
		return message.Message{}, cmp.Or(err, ErrNoticeGone)
	}
	key := "text-debited"
	if p.Kind == journal.KindRefund {
		key = "text-refunded"
	}
	return n.messageTo(p.Customer, p.SessionEpoch, p.Kind.String()+"-"+p.ID.String(), key, func(l web.Locale) []string {
		return []string{
			"Partner", partnerName(partners, p.Partner), "Payee", p.CreditorName, "Account", mask(l, p.DebtorAccount), "Amount", show(l, p.Amount),
			"Time", showTime(l, bank.TimeOf(p.Granted).In(n.config.Location), clockLayout),
		}
	})
}

// composeMandate returns the message for a mandate that has got a status.
func (n *Notifier) composeMandate(id journal.MandateID, status journal.MandateStatus) (message.Message, error) {
	bank := n.config.Bank
	partners, _ := bank.(PartnerBank)
	m, ok, err := bank.Mandate(id)
	if !ok {
		return message.Message{}, cmp.Or(err, ErrNoticeGone)
	}
	key := "text-linked"
	if status == journal.MandateRevoked {
		key = "text-revoked-" + m.EndedBy.String()
	}
	terms := func(l web.Locale) []string {
		return termsInShort(l, &m, partnerName(partners, m.Partner), m.DebtorAccount)
	}
	return n.messageTo(m.Customer, m.SessionEpoch, status.String()+"-"+m.ID.String(), key, terms)
}

// composeUnpaid returns the message for an accepted payment that has ended unpaid. It gives no reason: the phone may be a thief's.
func (n *Notifier) composeUnpaid(id journal.PaymentID) (message.Message, error) {
	bank := n.config.Bank
	p, ok, err := bank.Payment(id)
	if !ok {
		return message.Message{}, cmp.Or(err, ErrNoticeGone)
	}
	partners, _ := bank.(PartnerBank)
	a := &p.Acceptance
	return n.messageTo(a.Customer, a.SessionEpoch, "unpaid-"+id.String(), "text-unpaid", func(l web.Locale) []string {
		return []string{
			"Partner", partnerName(partners, p.Partner), "Payee", p.CreditorName, "Amount", show(l, p.Amount),
			"Time", showTime(l, bank.TimeOf(a.At).In(n.config.Location), clockLayout),
		}
	})
}

// messageTo writes in the language of the customer's record.
func (n *Notifier) messageTo(customer journal.CustomerID, epoch journal.Epoch, id, key string, args func(web.Locale) []string) (message.Message, error) {
	phone, locale, err := n.config.Sessions.Contact(customer, epoch)
	language := n.site.Match([]byte(locale), []byte(locale))
	return textMessage(n.site, language, n.config.Brand.Name(language, n.config.BankName), key, args(language)).For(id, phone), err
}
