package partner

import (
	"errors"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/money"
)

// partnerHandler answers a request of a known partner.
type partnerHandler func(ctx *fasthttp.RequestCtx, p *partner)

// authenticated returns a handler that identifies the partner, takes a token from its quota unless that is nil, and
// calls next.
func (a *API) authenticated(quota func(*partner) *bucket, next partnerHandler) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		c, err := a.fingerprint(ctx)
		if err != nil {
			a.problem(ctx, problemNoCert)
			return
		}
		now := a.clock()
		p := a.partners.find(c, now)
		if p == nil {
			a.problem(ctx, problemBadCert)
			return
		}
		if quota == nil || a.takeQuota(ctx, quota(p), now) {
			next(ctx, p)
		}
	}
}

// takeQuota takes a token. If there is none, it answers the request and reports false.
func (a *API) takeQuota(ctx *fasthttp.RequestCtx, bucket *bucket, now time.Time) bool {
	// The difference is monotonic, so that setting the clock back does not use up a quota.
	left, wait := bucket.take(int64(now.Sub(a.started)))
	if wait > 0 {
		a.refuse(ctx, problemQuota, bucket.policy, bucket.name, wait)
		return false
	}
	bucket.header.Set(ctx)
	var limit [64]byte
	ctx.Response.Header.SetBytesV(headerRateLimit, bucket.appendRateLimit(limit[:0], left, 1))
	return true
}

// Values of Retry-After for a status that can still change, in seconds: when it is worth asking again.
const (
	retryReceived = "2" // the customer is reading the page
	retryInside   = "1" // the core is at work
	retryInDoubt  = "5" // the resolver is at work
)

// payment returns the payment in the request's path if it belongs to this partner. Otherwise it answers the request and
// reports false.
func (a *API) payment(ctx *fasthttp.RequestCtx, p *partner) (payment journal.Payment, ok bool) {
	id, ok := a.pathID(ctx, "id", problemUnknown)
	if !ok {
		return journal.Payment{}, false
	}
	payment, ok, err := a.bank.Payment(id)
	switch a.claim(ctx, p, id, p.owns(payment.Standing()), ok, err, problemUnknown) {
	case claimed:
		return payment, true
	case claimedInDoubt:
		return journal.Payment{ID: id, Partner: p.id, State: journal.StateInDoubt}, true
	case claimedLost:
		s, _ := a.lostStanding(id)
		return journal.Payment{ID: id, Partner: p.id, State: s.State, Reason: s.Reason, Version: s.Version}, true
	}
	return journal.Payment{}, false
}

// standing is like payment, for handlers that need only the payment's state.
func (a *API) standing(ctx *fasthttp.RequestCtx, p *partner) (id journal.PaymentID, s journal.Standing, ok bool) {
	if id, ok = a.pathID(ctx, "id", problemUnknown); !ok {
		return id, s, false
	}
	s, ok, err := a.bank.Standing(id)
	switch a.claim(ctx, p, id, p.owns(s), ok, err, problemUnknown) {
	case claimed:
		return id, s, true
	case claimedInDoubt:
		return id, journal.Standing{Partner: p.id, State: journal.StateInDoubt}, true
	case claimedLost:
		s, _ = a.lostStanding(id)
		return id, s, true
	}
	return id, s, false
}

// owns reports whether a payment is this partner's. A mandate's request for consent is stored as a payment, but is none.
func (p *partner) owns(s journal.Standing) bool {
	return s.Partner == p.id && s.Kind != journal.KindMandate
}

// pathID returns an id in the request's path. If there is none, it answers the request and reports false.
func (a *API) pathID(ctx *fasthttp.RequestCtx, name string, unknown *problemKind) (journal.PaymentID, bool) {
	text, _ := ctx.UserValue(name).(string)
	id, err := journal.ParsePaymentID(text)
	if err != nil {
		a.problem(ctx, unknown)
	}
	return id, err == nil
}

// claim is a partner's relation to the payment that it asks for.
type claim uint8

const (
	unclaimed      claim = iota // not its payment, or not known; the request has been answered
	claimed                     // its payment
	claimedInDoubt              // a payment whose create was answered PDNG and is not decided yet
	claimedLost                 // a payment that a restore may have lost
)

// lost is the status of a payment that a restore may have lost.
var lost = journal.Standing{State: journal.StateInDoubt, Reason: journal.ReasonRestored}

// restoreReader is what a Bank has that knows of restores.
type restoreReader interface{ LostIDs() journal.Span }

var _ restoreReader = (*cluster.Node)(nil)

// mayBeLost reports whether a restore may have lost a payment with this id.
func (a *API) mayBeLost(id journal.PaymentID) bool {
	bank, ok := a.bank.(restoreReader)
	if ok && bank.LostIDs().Has(id) {
		return true
	}
	_, ok = a.lostStanding(id)
	return ok
}

// lostReader is what a Bank has that can end lost payments.
type lostReader interface {
	LostPayment(id journal.PaymentID) (journal.Standing, bool)
}

var _ lostReader = (*cluster.Node)(nil)

// lostStanding returns the status of a payment that may be lost, and whether reconciliation has found it.
func (a *API) lostStanding(id journal.PaymentID) (journal.Standing, bool) {
	if bank, ok := a.bank.(lostReader); ok {
		if s, found := bank.LostPayment(id); found {
			return s, true
		}
	}
	return lost, false
}

// lacksGrant reports whether a restore may have lost what a refund needs of the partner's payment.
func (a *API) lacksGrant(p *partner, id journal.PaymentID) bool {
	original, _, _ := a.bank.Payment(id)
	return a.mayBeLost(id) || p.owns(original.Standing()) && original.Kind != journal.KindRefund && original.State.Final() && !original.Immutable()
}

// claim judges the result of a lookup: own says that what was found is the partner's. It adds a warning to the answer if
// the state may be out of date, and answers the request itself if the result is unclaimed.
//
// A create that was answered PDNG is pursued by the node that gave the answer, and the partner may ask any other. So a
// node that does not know a payment says so only once it is too late for the payment to be created. Nobody but the
// partner can know its id.
func (a *API) claim(ctx *fasthttp.RequestCtx, p *partner, id journal.PaymentID, own, found bool, err error, unknown *problemKind) claim {
	doubted := journal.PartnerID(0)
	if !found {
		doubted = a.creates.inDoubtPartner(id)
	}
	switch {
	case found && own:
		if err != nil {
			ctx.Response.Header.Set(headerWarning, warningStale)
		}
		return claimed
	case doubted == p.id:
		return claimedInDoubt
	case !found && err != nil:
		a.capacity(ctx, capacityWait)
	case !found && doubted == 0 && a.mayBeLost(id):
		return claimedLost
	case !found && doubted == 0 && a.mayBePending(id):
		return claimedInDoubt
	default:
		a.problem(ctx, unknown)
	}
	return unclaimed
}

// mayBePending reports whether the create for which a payment's id was made may still be pursued.
func (a *API) mayBePending(id journal.PaymentID) bool {
	since := a.bank.Now() - id.Made()
	return max(since, -since) < journal.Millis((a.limits.SubmitTimeout + a.limits.UncertainFor).Milliseconds())
}

// If no leader can confirm a status at the moment, the answer has the warning that HTTP defines for stale answers of a
// cache (RFC 7234, section 5.5.1). A status that may be out of date is better than none, but the partner must be able
// to tell.
const (
	headerWarning = "Warning"
	warningStale  = `110 - "Response is Stale"`
)

func setRetryHint(ctx *fasthttp.RequestCtx, s journal.State) {
	switch s {
	case journal.StateReceived:
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryReceived)
	case journal.StateAuthorised:
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryInside)
	case journal.StateInDoubt, journal.StateReversing:
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryInDoubt)
	}
}

func (a *API) status(ctx *fasthttp.RequestCtx, p *partner) {
	_, now, ok := a.standing(ctx, p)
	if !ok {
		return
	}
	setRetryHint(ctx, now.State.Shown(now.Reason))
	writeJSON(ctx, append(appendStatus(append(make([]byte, 0, 128), '{'), now), '}'))
}

func (a *API) details(ctx *fasthttp.RequestCtx, p *partner) {
	payment, ok := a.payment(ctx, p)
	if !ok {
		return
	}
	setRetryHint(ctx, payment.State.Shown(payment.Reason))
	if payment.Created == 0 {
		writeJSON(ctx, a.appendDoubtful(make([]byte, 0, 512), payment.ID, payment.Standing()))
		return
	}
	writeJSON(ctx, a.appendDetails(make([]byte, 0, 1536), &payment))
}

func (a *API) scaStatus(ctx *fasthttp.RequestCtx, p *partner) {
	payment, ok := a.payment(ctx, p)
	if !ok {
		return
	}
	// Each payment has a single authorisation, whose id is the payment's.
	text, _ := ctx.UserValue("authId").(string)
	if id, err := journal.ParsePaymentID(text); err != nil || id != payment.ID {
		a.problemDetail(ctx, problemUnknown, "this payment has no such authorisation")
		return
	}
	setRetryHint(ctx, payment.State)
	b := append(make([]byte, 0, 64), `{"scaStatus":"`...)
	b = append(b, scaStatusOf(&payment)...)
	writeJSON(ctx, append(b, `"}`...))
}

// scaStatusOf returns the status of the customer's authentication, not of the money. It is finalised as soon as the
// customer's consent is committed.
func scaStatusOf(p *journal.Payment) string {
	if p.Acceptance.At != 0 {
		return "finalised"
	}
	switch p.State.Shown(p.Reason) {
	case journal.StateReceived:
		return "received"
	case journal.StateCancelled, journal.StateExpired:
		return "failed"
	}
	return "finalised"
}

func (a *API) cancel(ctx *fasthttp.RequestCtx, p *partner) {
	payment, ok := a.payment(ctx, p)
	if !ok {
		return
	}
	if payment.State != journal.StateReceived {
		a.writeCancelled(ctx, payment)
		return
	}
	cmd := &journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: payment.ID[:], Partner: uint32(p.id)}}}
	res, err := a.submitNew(cmd)
	switch {
	case errors.Is(err, cluster.ErrUnknown):
		// The payment may or may not be cancelled, so neither 204 nor 503 would be true. The status will tell.
		ctx.SetStatusCode(fasthttp.StatusAccepted)
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryInDoubt)
		b := appendStatus(append(make([]byte, 0, 384), '{'), payment.Standing())
		b = append(b, `,"_links":{`...)
		b = appendReadLinks(b, payment.ID)
		writeJSON(ctx, append(b, "}}"...))
	case err != nil:
		a.capacity(ctx, capacityWait)
	case res.Verdict == journal.NotFound:
		a.problem(ctx, problemUnknown)
	case res.Verdict == journal.BadCommand:
		a.logger.Error("partner: the journal does not take a cancel", "payment", payment.ID.String())
		a.problem(ctx, problemInternal)
	case res.Payment.State <= journal.StateReceived: // refused by a newer leader, for a reason not known here
		a.logger.Warn("partner: the journal has refused a cancel", "payment", payment.ID.String(), "verdict", res.Verdict.String())
		a.capacity(ctx, capacityWait)
	default:
		// This is the leader's answer, however old the status was that was looked up first. Whoever asks here again must
		// not read that one.
		ctx.Response.Header.Del(headerWarning)
		a.bank.CatchUp(cluster.CatchUpMax)
		a.writeCancelled(ctx, res.Payment)
	}
}

// writeCancelled answers a cancel according to the payment's state. A repeated cancel succeeds again. There is no 204,
// which promises that nothing was charged, for a payment that was cancelled in a restore: it may have been paid after
// the backup.
func (a *API) writeCancelled(ctx *fasthttp.RequestCtx, payment journal.Payment) {
	if payment.Reason == journal.ReasonRestored && payment.Acceptance.At != 0 {
		a.problemDetail(ctx, problemState, "the bank was restarted or restored while this payment waited, and may have debited it before; ask the bank")
		return
	}
	if payment.Reason == journal.ReasonRestored {
		a.problemDetail(ctx, problemState, "the bank has gone back to a backup, and may have debited this payment before; ask the bank")
		return
	}
	if payment.State == journal.StateCancelled {
		ctx.SetStatusCode(fasthttp.StatusNoContent)
		return
	}
	a.problemDetail(ctx, problemState, "the payment is "+payment.State.Code()+"; only a payment that is RCVD or ACCP can be cancelled")
}

func (a *API) notificationKeys(ctx *fasthttp.RequestCtx, p *partner) {
	b := append(make([]byte, 0, 256), `{"keys":[`...)
	for i, key := range a.keys.PartnerPublicKeys(p.id) {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, `{"algorithm":"ed25519","key":`...)
		b = append(appendJSON(b, key), '}')
	}
	writeJSON(ctx, append(b, "]}"...))
}

func writeJSON(ctx *fasthttp.RequestCtx, body []byte) {
	ctx.SetContentType("application/json")
	ctx.Response.SetBody(body)
}

func appendSelf(b []byte, id journal.PaymentID) []byte {
	b = append(b, pathPayments+"/"...)
	return appendID(b, id)
}

func appendID(b []byte, id journal.PaymentID) []byte {
	const hex = "0123456789abcdef"
	for i, c := range id {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			b = append(b, '-')
		}
		b = append(b, hex[c>>4], hex[c&15])
	}
	return b
}

func appendReadLinks(b []byte, id journal.PaymentID) []byte {
	b = append(b, `"self":{"href":"`...)
	b = appendSelf(b, id)
	b = append(b, `"},"status":{"href":"`...)
	b = appendSelf(b, id)
	b = append(b, `/status"},"scaStatus":{"href":"`...)
	b = appendSelf(b, id)
	b = append(b, `/authorisations/`...)
	b = appendID(b, id)
	return append(b, `"}`...)
}

func (a *API) appendLinks(b []byte, id journal.PaymentID, redirect bool) []byte {
	b = append(b, `"_links":{`...)
	if redirect {
		b = a.appendRedirect(b, id)
	}
	return append(appendReadLinks(b, id), '}')
}

// appendRedirect appends the customer's link and a comma, or nothing if there is no key to make it with.
func (a *API) appendRedirect(b []byte, id journal.PaymentID) []byte {
	mac := a.links.LinkMAC(id)
	if mac == "" {
		return b
	}
	b = append(b, `"scaRedirect":{"href":"`...)
	b = append(b, a.payURL...)
	b = appendID(b, id)
	b = append(b, "?s="...)
	b = append(b, mac...)
	return append(b, `"},`...)
}

// appendCreated appends the answer to a create. It does not tell how the payment has gone on, so that every repeat gets the same
// status. A payment with a bookBy also has its two times, which the bank may have cut.
func (a *API) appendCreated(b []byte, result *answer) []byte {
	id := result.payment
	b = append(b, `{"paymentId":"`...)
	b = appendID(b, id)
	b = append(b, `","transactionStatus":"RCVD","version":1,`...)
	if result.bookBy != 0 {
		b = a.appendDeadlines(b, result.expires, result.bookBy)
	}
	return append(a.appendLinks(b, id, true), '}')
}

// appendDoubtful appends the answer for a payment that is lost, or whose creation is in doubt. It has no link for the customer.
func (a *API) appendDoubtful(b []byte, id journal.PaymentID, s journal.Standing) []byte {
	b = append(b, `{"paymentId":"`...)
	b = appendID(b, id)
	b = appendStatus(append(b, `",`...), s)
	return append(a.appendLinks(append(b, ','), id, false), '}')
}

// appendStatus appends the members that describe a payment's status.
func appendStatus(b []byte, p journal.Standing) []byte {
	b = append(b, `"transactionStatus":"`...)
	b = append(b, p.State.CodeWith(p.Reason)...)
	b = append(b, '"')
	if p.Reason != journal.ReasonNone {
		b = append(b, `,"reason":"`...)
		b = append(b, p.Reason.Shown(p.Kind).String()...)
		b = append(b, '"')
	}
	b = append(b, `,"version":`...)
	return strconv.AppendUint(b, uint64(p.Version), 10)
}

func (a *API) appendDetails(b []byte, p *journal.Payment) []byte {
	b = a.appendDeadlines(a.appendPayment(b, p), p.Expires, p.BookBy)
	return append(a.appendLinks(b, p.ID, p.State == journal.StateReceived), '}')
}

// appendDeadlines appends expiresAt and, unless it is 0, bookBy, each with a comma.
func (a *API) appendDeadlines(b []byte, expires, bookBy journal.Millis) []byte {
	b = a.appendTime(append(b, `"expiresAt":"`...), expires)
	if bookBy != 0 {
		b = a.appendTime(append(b, `","bookBy":"`...), bookBy)
	}
	return append(b, `",`...)
}

// appendPayment begins an object with what all kinds of payment show, and ends with a comma. It leaves out the debtor's
// account: the customer may have chosen a different account from the one that the partner named.
func (a *API) appendPayment(b []byte, p *journal.Payment) []byte {
	b = append(b, `{"paymentId":"`...)
	b = appendID(b, p.ID)
	switch p.Kind {
	case journal.KindDebit:
		b = appendID(append(b, `","mandateId":"`...), p.Parent)
	case journal.KindRefund:
		b = appendID(append(b, `","originalPaymentId":"`...), p.Parent)
	}
	b = append(b, `",`...)
	b = appendStatus(b, p.Standing())
	b = append(b, `,"endToEndIdentification":`...)
	b = appendJSON(b, p.EndToEndID)
	b = appendAmount(append(b, `,"instructedAmount":`...), p.Amount.Minor, p.Amount.Currency)
	if p.Refunded > 0 {
		b = appendAmount(append(b, `,"refundedAmount":`...), p.Refunded, p.Amount.Currency)
	}
	b = appendCreditor(b, p.CreditorAccount, p.CreditorName)
	if p.Remittance != "" {
		b = append(b, `,"remittanceInformationUnstructured":`...)
		b = appendJSON(b, p.Remittance)
	}
	return a.appendTimes(b, p.Created, p.Changed)
}

// appendTimes appends two members between commas.
func (a *API) appendTimes(b []byte, created, changed journal.Millis) []byte {
	b = a.appendTime(append(b, `,"createdAt":"`...), created)
	b = a.appendTime(append(b, `","changedAt":"`...), changed)
	return append(b, `",`...)
}

func appendAmount(b []byte, minor int64, currency string) []byte {
	b = appendJSON(append(b, `{"currency":`...), currency)
	b = money.Append(append(b, `,"amount":"`...), minor, currency)
	return append(b, `"}`...)
}

// appendCreditor appends two members, each after a comma.
func appendCreditor(b []byte, account, name string) []byte {
	b = append(b, `,"creditorAccount":{`...)
	if isIBAN(account) {
		b = appendJSON(append(b, `"iban":`...), account)
	} else {
		b = append(appendJSON(append(b, `"other":{"identification":`...), account), '}')
	}
	return appendJSON(append(b, `},"creditorName":`...), name)
}
