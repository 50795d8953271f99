package shop

import (
	"net/http"
	"slices"
	"strings"

	"netbank/bench/flow"
	"netbank/frontend/money"
)

// refundable returns how much of an order can still be refunded. A refund whose outcome is not known counts.
func (o *order) refundable() int64 {
	if o.state.Status != settled {
		return 0
	}
	left := o.minor
	for _, r := range o.refunds {
		if !r.failed() {
			left -= r.minor
		}
	}
	return left
}

// refunded returns how much of an order the bank has paid back.
func (o *order) refunded() (minor int64) {
	for _, r := range o.refunds {
		if r.state.Status == settled {
			minor += r.minor
		}
	}
	return minor
}

// refund pays back all or part of an order. A real shop would have its staff decide that.
func (s *Shop) refund(q *request) {
	o := s.findOrder(q, q.PathValue("number"))
	if o == nil {
		return
	}
	typed := strings.TrimSpace(q.PostFormValue("amount"))
	key := s.keyOf(q, typed)
	if i := slices.IndexFunc(o.refunds, func(r *payment) bool { return r.key == key }); i >= 0 {
		s.advance(q.visitor, o.refunds[i])
		q.redirect(o.path())
		return
	}
	minor, err := money.Parse(typed, currency)
	switch left := o.refundable(); {
	case left == 0:
		s.renderOrder(q, http.StatusConflict, o, q.lang.say("refund-nothing"))
	case err != nil || minor > left:
		s.renderOrder(q, http.StatusBadRequest, o, q.lang.say("refund-amount-wrong", q.lang.show(left)))
	case !o.roomForRefund():
		s.renderOrder(q, http.StatusConflict, o, q.lang.say("refund-too-many", money.Grouped(refundsMax)))
	default:
		r := &payment{key: key, minor: minor, clicked: s.now()}
		r.route = s.refundRoute(o.id, r, q.lang.say(o.item.id))
		o.refunds = append(o.refunds, r)
		s.advance(q.visitor, r)
		q.redirect(o.path())
	}
}

// roomForRefund reports whether one more refund can be kept. It forgets a failed one if necessary.
func (o *order) roomForRefund() bool {
	if i := slices.IndexFunc(o.refunds, (*payment).failed); i >= 0 && len(o.refunds) == refundsMax {
		o.refunds = slices.Delete(o.refunds, i, i+1)
	}
	return len(o.refunds) < refundsMax
}

func (s *Shop) refundRoute(original string, r *payment, description string) route {
	body := &flow.Refund{Amount: r.amount(), Currency: currency, Remittance: description}
	return route{
		send:   func() (flow.Express, error) { return s.bank.Refund(original, body, r.key) },
		status: func(id string) (flow.Express, error) { return s.bank.RefundStatus(original, id) },
	}
}
