package shop

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"netbank/bench/flow"
)

type item struct {
	id    string // also the name of its text and of its picture
	minor int64
}

// The prices let a visitor run into both limits of a link: the coat costs more than one debit may, and a third lamp more
// than a day allows.
var catalogue = []item{{"lamp", 128_00}, {"tea", 66_50}, {"coat", 899_00}}

// bookWithin is how long the shop keeps an item for a payment that is confirmed, but not paid. It is longer than repeatFor, because
// a repeat has the first call's body.
const bookWithin = 2 * time.Hour

// order is the purchase of one item. Its number is its payment's key.
type order struct {
	payment
	item    item
	link    *link  // under which it is debited; nil for a redirect payment
	confirm string // the bank's page for a redirect payment
	refunds []*payment
}

func (o *order) path() string { return "/orders/" + o.key }

// buy takes an order, or finds the one that the same form has made before.
func (s *Shop) buy(q *request, oneClick bool) {
	i := slices.IndexFunc(catalogue, func(it item) bool { return it.id == q.PostFormValue("item") })
	if i < 0 {
		s.showNotice(q, http.StatusBadRequest, "no-item")
		return
	}
	v, it := q.visitor, catalogue[i]
	number := s.keyOf(q, it.id)
	o := v.order(number)
	if o == nil {
		o = &order{payment: payment{key: number, minor: it.minor, clicked: s.now()}, item: it}
		switch description := q.lang.say(it.id); {
		case !oneClick:
			o.route = s.redirectRoute(o, description)
		case v.link == nil:
			s.showNotice(q, http.StatusConflict, "no-link")
			return
		default: // whether the mandate covers it is for the bank to say
			o.link = v.link
			o.route = s.debitRoute(o, description)
		}
		v.addOrder(o)
	}
	s.pay(q, o)
}

// retry repeats a payment that the bank has refused.
func (s *Shop) retry(q *request) {
	if o := s.findOrder(q, q.PathValue("number")); o != nil {
		s.pay(q, o)
	}
}

func (s *Shop) pay(q *request, o *order) {
	s.attempt(q.visitor, &o.payment)
	if o.state.Status == received && o.confirm != "" {
		q.redirect(q.lang.at(o.confirm))
	} else {
		q.redirect(o.path())
	}
}

// cancel withdraws a payment that waits at the bank. The order's page offers another way to pay once the bank says CANC.
func (s *Shop) cancel(q *request) {
	o := s.findOrder(q, q.PathValue("number"))
	if o == nil {
		return
	}
	if o.state.Status != accepted {
		q.redirect(o.path())
		return
	}
	certain, err := s.bank.Cancel(o.id)
	if err != nil {
		s.logger.Warn("shop: the bank has not cancelled a payment", "key", o.key, "error", err)
	}
	if certain {
		q.redirect(o.path())
		return
	}
	s.showNotice(q, http.StatusConflict, "cancel-failed")
}

// findOrder returns an order of this browser. Otherwise it answers the request and returns nil.
func (s *Shop) findOrder(q *request, number string) *order {
	o := q.visitor.order(number)
	if o == nil {
		s.showNotice(q, http.StatusNotFound, "no-order")
	}
	return o
}

// errNoLink means that the bank does not know yet whether it has created a payment. The same call gives the link when it does.
var errNoLink = errors.New("shop: the bank has given no link yet")

func (s *Shop) redirectRoute(o *order, description string) route {
	body := &flow.Order{
		EndToEndID: o.key, Amount: o.amount(), Currency: currency, CreditorAccount: account, CreditorName: Name, Remittance: description, State: o.key,
		BookBy: o.clicked.Add(bookWithin),
	}
	return route{
		send: func() (flow.Express, error) {
			created, err := s.bank.Create(body, o.key)
			if o.confirm = created.Link; err == nil && o.confirm == "" {
				err = errNoLink
			}
			return flow.Express{PaymentID: created.PaymentID, Status: created.Status}, err
		},
		status: func(id string) (flow.Express, error) {
			state, err := s.bank.Status(id)
			return flow.Express{Status: state}, err
		},
	}
}

func (s *Shop) debitRoute(o *order, description string) route {
	mandate, body := o.link.MandateID, &flow.Debit{EndToEndID: o.key, Amount: o.amount(), Currency: currency, Remittance: description}
	return route{
		send:   func() (flow.Express, error) { return s.bank.Debit(mandate, body, o.key) },
		status: func(id string) (flow.Express, error) { return s.bank.DebitStatus(mandate, id) },
	}
}
