package partner

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
)

// expressRoute describes the payments that need no confirmation: debits under a mandate, or refunds of a payment.
type expressRoute struct {
	kind          journal.Kind
	before, after string       // the path of the payments, around their parent's id
	idName        string       // of the path parameter with the payment's id
	parent        string       // what the parent is called
	unknown       *problemKind // the parent is not known
	fields        fieldRules
}

var (
	debits  = &expressRoute{journal.KindDebit, pathMandates + "/", "/debits/", "paymentId", "mandate", problemNoMandate, debitFields}
	refunds = &expressRoute{
		journal.KindRefund, "/v1/payments/", "/refunds/", "refundId", "original payment",
		problemUnknown.withDetail("this partner has no such payment to refund; a refund cannot be refunded, and a finished payment is kept for a limited time"),
		refundFields,
	}
)

// readExpress decodes and checks the body of a debit or refund, by the rules of readOrder. It refuses the fields that the
// parent fixes: a partner that sends them expects something that would not happen.
//
// It refuses nothing that may be a repeat: not a currency that the bank no longer lists, and not a requestedExecutionDate of
// the last days, which is due. Unknown fields only set unlessRepeated. The caller checks expiresAt.
func readExpress(body []byte, route *expressRoute, now journal.Millis, offset journal.UTCOffset) (order, error) {
	today := journal.DayOf(now, offset)
	var o order
	unknown, err := readBody(body, route.fields, func(s *scanner, name []byte) error {
		switch string(name) {
		case "endToEndIdentification":
			if route == debits {
				break
			}
			fallthrough
		case "creditorAccount", "creditorName", "debtorAccount":
			return &fieldError{problemParameter, string(name) + ": is taken from the " + route.parent + "; leave this field out"}
		}
		return o.member(s, name)
	})
	if err != nil {
		return o, err
	}
	if route == debits {
		o.endToEndID = cmp.Or(o.endToEndID, notProvided)
	}
	err = cmp.Or(o.checkAmount(&instructedAmount, nil), o.joinRemittance(), o.checkExecutionDate(today))
	o.unlessRepeated = o.checkUnknown(unknown, body, now, offset) // in place of that for a day that is due
	if err != nil {
		return o, cmp.Or(o.unlessRepeated, err)
	}
	return o, nil
}

// express returns the handler that makes a debit or refund. It looks nothing up, and refuses no sound request by itself:
// it may be the repeat of one that was charged, which only the leader knows.
func (a *API) express(route *expressRoute) partnerHandler {
	return func(ctx *fasthttp.RequestCtx, p *partner) {
		x, o, ok := a.expressRequest(ctx, p, route)
		if !ok {
			return
		}
		if o.unlessRepeated == nil {
			x.Check = a.riskCheck(&x)
		} else {
			x.Expires = longExpired // so the journal answers a repeat, and creates nothing
		}
		res, err := a.mandates.Express(x)
		// The journal compares the joined remittance text, and the first call may have had its fields in another order.
		for _, text := range o.reorderedRemittances() {
			if err == nil && res.Verdict == journal.KeyConflict {
				x.Remittance = text
				res, err = a.mandates.Express(x)
			}
		}
		keyIsFree := res.Refusal != nil || res.Verdict == journal.NotAllowed
		switch {
		case errors.Is(err, cluster.ErrNoRefunds):
			a.problem(ctx, problemNoRefunds)
		case cluster.NothingDone(err):
			a.refuseUnseen(ctx)
		case err != nil:
			a.metrics.expressUncertain.Inc()
			writeExpressCreated(ctx, route, x.Parent, res.ID, journal.Standing{State: journal.StateInDoubt})
		case keyIsFree && o.unlessRepeated != nil:
			a.badRequest(ctx, o.unlessRepeated)
		case res.Refusal != nil:
			a.refuseAtGate(ctx, p, res.Refusal)
		case res.Unchecked:
			a.refuseBusy(ctx, problemUnchecked, capacityWait)
		case res.Verdict == journal.Exists:
			ctx.Response.Header.Set(headerReplayed, "true")
			fallthrough
		case res.Verdict == journal.Done:
			writeExpressCreated(ctx, route, x.Parent, res.Payment.ID, res.Payment.Standing())
		case res.Verdict == journal.NotAllowed && x.Expires != 0 && x.Expires <= a.timeOfDay():
			a.problemDetail(ctx, problemFormat, fmt.Sprintf(expiredDetail, appendTime(nil, a.timeOfDay())))
		case res.Verdict == journal.NotFound && x.Refund && a.lacksGrant(p, x.Parent):
			a.problemDetail(ctx, problemState, "the bank has gone back to a backup, and may have lost the original payment; nothing was refunded: repeat that payment's request, or ask the bank")
		default:
			a.refuseByVerdict(ctx, p, route, x.Amount.Currency, res.Verdict)
		}
	}
}

// longExpired is the earliest expiry of a request; 0 would mean never.
const longExpired journal.Millis = 1

// expiredDetail does not speak for earlier calls, whose keys may have been dropped or lost.
const expiredDetail = "expiresAt: has passed; by the bank's clock it is %s. This call did nothing; " +
	"GET " + pathSearch + " with its idempotency key tells whether an earlier one did"

// expressRequest reads a request. If something is wrong with it, it answers and reports false.
func (a *API) expressRequest(ctx *fasthttp.RequestCtx, p *partner, route *expressRoute) (x cluster.ExpressRequest, o order, ok bool) {
	x.Parent, ok = a.pathID(ctx, "id", route.unknown)
	if !ok {
		return x, o, false
	}
	x.Key, ok = a.idempotencyKey(ctx)
	if !ok {
		return x, o, false
	}
	now := a.timeOfDay()
	o, err := readExpress(ctx.PostBody(), route, now, a.offset(now))
	if err == nil && o.seen&fieldExpiresAt != 0 {
		err = o.checkExpiry(now)
		x.Expires = max(o.expires, longExpired)
	}
	if err != nil {
		a.badRequest(ctx, err)
		return x, o, false
	}
	x.NotificationURI, err = readAddress(&ctx.Request.Header, headerNotificationURI, p.notifications)
	o.unlessRepeated = cmp.Or(o.unlessRepeated, err) // the address may have been registered at the first call
	x.Partner = p.id
	x.Refund = route == refunds
	x.Amount = journal.Money{Minor: o.minor, Currency: o.currency}
	x.EndToEndID = o.endToEndID
	x.Remittance = o.remittance
	return x, o, true
}

// isExpress reports whether a request that was not routed asks for a debit or refund.
func isExpress(ctx *fasthttp.RequestCtx) bool {
	return ctx.IsPost() && (bytes.HasSuffix(ctx.Path(), []byte("/debits")) || bytes.HasSuffix(ctx.Path(), []byte("/refunds")))
}

// refuseUnseen answers a call that did nothing, and whose key nobody has looked up.
func (a *API) refuseUnseen(ctx *fasthttp.RequestCtx) {
	a.refuseWith(ctx, unseenDetail)
}

func (a *API) refuseAtGate(ctx *fasthttp.RequestCtx, p *partner, r *cluster.Refusal) {
	grant, _ := a.grantOf(p)
	switch wait := max(r.RetryAfter, time.Second); {
	case r.Reason == gate.Quota && grant.Rate > p.debitQuota:
		a.refuse(ctx, problemGrant, grantPolicy(grant), grantName, wait)
	case r.Reason == gate.Quota:
		a.refuse(ctx, problemQuota, p.debitsPolicy, "debits", wait)
	case r.Reason < gate.Reasons:
		a.refuseBusy(ctx, problemGate[r.Reason], wait)
	default: // a reason of a newer leader
		a.capacity(ctx, wait)
	}
}

// refuseByVerdict answers a call for which the journal has stored nothing.
func (a *API) refuseByVerdict(ctx *fasthttp.RequestCtx, p *partner, route *expressRoute, currency string, verdict journal.Verdict) {
	switch verdict {
	case journal.KeyConflict:
		a.problem(ctx, problemKeyReused)
	case journal.NotFound:
		a.problem(ctx, route.unknown)
	case journal.ConsentDiffers:
		a.problemDetail(ctx, problemFormat, fmt.Sprintf("%s: %s is not the currency of the %s; use that", instructedAmount.currency, currency, route.parent))
	case journal.TooMany:
		a.refuse(ctx, problemOpenPayment.withDetail("too many payments are open"+repeatWithKey), p.openPolicy, CodeOpenPayments, edge.Spread(capacityWait))
	case journal.Full:
		a.refuse(ctx, problemBankFull.withDetail("the bank can hold no more payments now"+repeatWithKey), bankPolicy, CodeBankFull, edge.Spread(capacityWait))
	case journal.PartnerLocked:
		a.problemDetail(ctx, problemLocked, lockedDetail+repeatWithKey+" once the lock has ended")
	case journal.Held:
		a.refuseBusy(ctx, problemHeld, operatorWait)
	case journal.NotUpgraded:
		a.refuseBusy(ctx, problemUpgrading, operatorWait)
	case journal.BadCommand:
		a.logger.Error("partner: the journal does not take an express payment that was found sound", "kind", route.kind.String())
		a.problem(ctx, problemInternal)
	default: // it came too late, or a newer leader has a reason that this version does not know
		a.refuseUnseen(ctx)
	}
}

// expressDetails returns the handler that reads a debit or refund. The id of an answer PDNG leads to the payment that
// has the request's key, which may have another id.
func (a *API) expressDetails(route *expressRoute) partnerHandler {
	return func(ctx *fasthttp.RequestCtx, p *partner) {
		parent, ok := a.pathID(ctx, "id", route.unknown)
		if !ok {
			return
		}
		id, ok := a.pathID(ctx, route.idName, problemUnknown)
		if !ok {
			return
		}
		switch payment, ok, err := a.mandates.ExpressPayment(parent, id); {
		case ok && payment.Lost():
			writeExpressStatus(ctx, route, parent, payment.ID, payment.Standing())
		case !ok && a.mayBeLost(id) && (err == nil || errors.Is(err, cluster.ErrUnknown)):
			writeExpressStatus(ctx, route, parent, id, lost)
		case ok && payment.Partner == p.id && payment.Kind == route.kind:
			if err != nil {
				ctx.Response.Header.Set(headerWarning, warningStale)
			}
			setRetryHint(ctx, payment.State)
			writeJSON(ctx, route.appendLinks(a.appendPayment(make([]byte, 0, 1536), &payment), parent, payment.ID))
		case ok || err == nil:
			a.problem(ctx, problemUnknown)
		case errors.Is(err, cluster.ErrUnknown):
			writeExpressStatus(ctx, route, parent, id, journal.Standing{State: journal.StateInDoubt})
		default:
			a.refuseWith(ctx, "the bank cannot look the payment up now; ask again")
		}
	}
}

func writeExpressCreated(ctx *fasthttp.RequestCtx, route *expressRoute, parent, id journal.PaymentID, s journal.Standing) {
	ctx.SetStatusCode(fasthttp.StatusCreated)
	ctx.Response.Header.SetBytesV(fasthttp.HeaderLocation, route.appendSelf(make([]byte, 0, 96), parent, id))
	writeExpressStatus(ctx, route, parent, id, s)
}

func writeExpressStatus(ctx *fasthttp.RequestCtx, route *expressRoute, parent, id journal.PaymentID, s journal.Standing) {
	setRetryHint(ctx, s.State)
	writeJSON(ctx, route.appendStatus(make([]byte, 0, 448), parent, id, s))
}

// appendStatus appends an object without the payment's details.
func (r *expressRoute) appendStatus(b []byte, parent, id journal.PaymentID, s journal.Standing) []byte {
	b = appendID(append(b, `{"paymentId":"`...), id)
	b = appendStatus(append(b, `",`...), s)
	return r.appendLinks(append(b, ','), parent, id)
}

func (r *expressRoute) appendSelf(b []byte, parent, id journal.PaymentID) []byte {
	return appendID(append(appendID(append(b, r.before...), parent), r.after...), id)
}

// appendLinks appends the last member of an answer, and ends it.
func (r *expressRoute) appendLinks(b []byte, parent, id journal.PaymentID) []byte {
	b = r.appendSelf(append(b, `"_links":{"self":{"href":"`...), parent, id)
	b = r.appendSelf(append(b, `"},"status":{"href":"`...), parent, id)
	return append(b, `"}}}`...)
}
