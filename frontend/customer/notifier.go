package customer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/message"
	"netbank/frontend/web"
	"netbank/session"
)

// Bounds of the Notifier.
const (
	// NoticesMax is how many notices may wait in each of the Notifier's two queues in memory. Further ones are dropped.
	NoticesMax = 65_536
	// NoticesPerSecond is the pace of those queues, and of the notices of debits while payments need the leader's processors.
	NoticesPerSecond = 200
)

// NotifierBank is the part of a node that the Notifier uses. It should be a PartnerBank too.
type NotifierBank interface {
	// Leading reports whether this node leads, and has applied the entries of all earlier leaders.
	Leading() bool
	Payment(id journal.PaymentID) (journal.Payment, bool, error)
	Mandate(id journal.MandateID) (journal.Mandate, bool, error)
	TimeOf(journal.Millis) time.Time
}

// NoticeGateway sends a message that nobody is waiting for. *message.Gateway implements it.
type NoticeGateway interface {
	Notify(ctx context.Context, m message.Message) error
}

// NotifierConfig configures a Notifier.
type NotifierConfig struct {
	Bank       NotifierBank
	Sessions   *session.Store
	Gateway    NoticeGateway
	BankName   string
	Brand      web.Brand
	Location   *time.Location // nil means UTC
	Registerer prometheus.Registerer
	Logger     *slog.Logger
}

// Notifier makes the messages that tell customers of changed access, mandates, debits and refunds, for a sender that reads the
// feed of events. A message's id follows from what it is about, so the gateway recognises one that two leaders send.
//
// Applied and Replaced send from memory instead, for programs without a feed and during an upgrade.
type Notifier struct {
	config NotifierConfig
	site   *web.Site
	// Mandates have a queue of their own, which goes first, so that a rush of debits cannot hide a consent.
	mandates, debits chan notice
	results          *prometheus.CounterVec
	dropped          prometheus.Counter
	waiting          atomic.Int64 // see AddWaiting
	warnings         *edge.Rates
	stop             context.CancelFunc
	senders          sync.WaitGroup
}

// notice is something to tell a customer: a mandate's new status or, if that is zero, a settled debit or refund; or a message as it is.
type notice struct {
	id     journal.PaymentID
	status journal.MandateStatus
	ready  *message.Message // instead of both
}

// NewNotifier returns a Notifier and starts its senders. Call Close when it is not needed any more.
func NewNotifier(c NotifierConfig) (*Notifier, error) {
	site, err := web.NewBranded(c.Brand)
	if err != nil {
		return nil, err
	}
	c.Location = cmp.Or(c.Location, time.UTC)
	n := &Notifier{
		config: c, site: site, mandates: make(chan notice, NoticesMax), debits: make(chan notice, NoticesMax), warnings: edge.NewRates(time.Minute, 1, 1),
		results: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "netbank_customer_notices_total",
			Help: "Notices of changed access, consents, revocations, debits, refunds and unpaid payments by result: taken (by the gateway), no-phone, failed, dropped (the queue was full).",
		}, []string{"result"}),
	}
	for _, result := range []string{"taken", "no-phone", "failed"} {
		n.results.WithLabelValues(result)
	}
	n.dropped = n.results.WithLabelValues("dropped")
	waiting := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "netbank_customer_notices_waiting", Help: "Notices that wait to be sent to customers."},
		func() float64 { return float64(len(n.mandates) + len(n.debits) + int(n.waiting.Load())) })
	if c.Registerer != nil {
		if err := errors.Join(c.Registerer.Register(n.results), c.Registerer.Register(waiting)); err != nil {
			return nil, fmt.Errorf("customer: register the metrics of notices: %w", err)
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	n.stop = stop
	for range message.NoticeSenders {
		n.senders.Go(func() { n.work(ctx) })
	}
	return n, nil
}

// Close stops the senders. Notices that still wait are not sent.
func (n *Notifier) Close() {
	n.stop()
	n.senders.Wait()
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
		return n.compose(notice{id: e.Mandate, status: journal.MandateInForce})
	case journal.MandateRevoked.String():
		return n.compose(notice{id: e.Mandate, status: journal.MandateRevoked})
	}
	return n.compose(notice{id: e.Payment})
}

// Count counts a notice that the caller has sent or given up. result is "taken", "no-phone" or "failed".
func (n *Notifier) Count(result string) { n.results.WithLabelValues(result).Inc() }

// AddWaiting adds to the number of the caller's notices that wait, for the metric.
func (n *Notifier) AddWaiting(notices int) { n.waiting.Add(int64(notices)) }

// Applied queues the notices for the changes of one entry of the log. It never waits, so it may be called from
// replica.Config.OnApplied. A node that follows or replays its log does not lead, and queues nothing.
// It is for programs that keep no feed of events: notices that wait when the leader stops are lost.
func (n *Notifier) Applied(changes []journal.Change) {
	if !n.config.Bank.Leading() {
		return
	}
	for i := range changes {
		c, queue := &changes[i], n.mandates
		switch {
		case c.Kind == journal.KindDebit && c.To == journal.StateSettled && c.From != c.To:
			queue = n.debits
		case c.Mandate == journal.MandateInForce:
		case c.Mandate == journal.MandateRevoked && c.From == journal.StateSettled: // otherwise no customer has given it
		default:
			continue
		}
		n.offer(queue, notice{id: c.Payment, status: c.Mandate})
	}
}

func (n *Notifier) offer(queue chan<- notice, what notice) {
	select {
	case queue <- what:
	default:
		n.dropped.Inc()
	}
}

// Replaced tells a phone that the bank has replaced credentials, in an import or a recovery. It never waits. An import may
// change a million records, so its notices share the queue of debits, and cannot hide a consent.
func (n *Notifier) Replaced(phone, locale string, which journal.Credentials, recovered bool) {
	queue, language := n.debits, n.site.Match([]byte(locale), []byte(locale))
	tell := func(when bool, key string) {
		if when {
			text := textMessage(n.site, language, n.config.Brand.Name(language, n.config.BankName), key, nil)
			n.offer(queue, notice{ready: new(text.For("replaced-"+strings.ToLower(rand.Text()), phone))})
		}
	}
	if recovered {
		queue = n.mandates
	}
	tell(recovered, "text-recovered")
	tell(which&journal.CredentialPassword != 0 && !recovered, "text-replaced-password")
	tell(which&journal.CredentialTOTP != 0, "text-replaced-authenticator")
	tell(which&journal.CredentialPhone != 0, "text-replaced-phone")
}

func (n *Notifier) work(ctx context.Context) {
	for {
		var next notice
		select {
		case next = <-n.mandates:
		default:
			select {
			case <-ctx.Done():
				return
			case next = <-n.mandates:
			case next = <-n.debits:
			}
		}
		pause := time.After(time.Second * message.NoticeSenders / NoticesPerSecond)
		n.results.WithLabelValues(n.send(ctx, next)).Inc()
		select {
		case <-ctx.Done():
			return
		case <-pause:
		}
	}
}

// send sends a notice, and returns the value of the metric's label result.
func (n *Notifier) send(ctx context.Context, what notice) (result string) {
	m, err := n.compose(what)
	if err == nil && m.To == "" {
		return "no-phone"
	}
	if err == nil {
		err = n.config.Gateway.Notify(ctx, m)
	}
	if err == nil {
		return "taken"
	}
	if ctx.Err() == nil && n.warnings.Take([]byte("all")) == 0 {
		n.config.Logger.Warn("customer: a customer could not be told of a mandate, a debit or a change; this is logged once a minute at most",
			"id", cmp.Or(m.ID, what.id.String()), "error", err)
	}
	return "failed"
}

// ErrNoticeGone means that a payment or mandate was removed before its notice was sent.
var ErrNoticeGone = errors.New("customer: the journal no longer has what the notice is about")

// compose returns the message for a notice, in the language of the customer's record.
func (n *Notifier) compose(what notice) (message.Message, error) {
	if what.ready != nil {
		return *what.ready, nil
	}
	bank := n.config.Bank
	partners, _ := bank.(PartnerBank)
	if what.status == 0 {
		p, ok, err := bank.Payment(what.id)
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
	m, ok, err := bank.Mandate(what.id)
	if !ok {
		return message.Message{}, cmp.Or(err, ErrNoticeGone)
	}
	key := "text-linked"
	if what.status == journal.MandateRevoked {
		key = "text-revoked-" + m.EndedBy.String()
	}
	terms := func(l web.Locale) []string {
		return termsInShort(l, &m, partnerName(partners, m.Partner), m.DebtorAccount)
	}
	return n.messageTo(m.Customer, m.SessionEpoch, what.status.String()+"-"+m.ID.String(), key, terms)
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

func (n *Notifier) messageTo(customer journal.CustomerID, epoch journal.Epoch, id, key string, args func(web.Locale) []string) (message.Message, error) {
	phone, locale, err := n.config.Sessions.Contact(customer, epoch)
	language := n.site.Match([]byte(locale), []byte(locale))
	return textMessage(n.site, language, n.config.Brand.Name(language, n.config.BankName), key, args(language)).For(id, phone), err
}
