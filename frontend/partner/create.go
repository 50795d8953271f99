package partner

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/frontend/partner/callback"
)

// Headers that only a create uses.
const (
	headerReplayed        = "Idempotency-Replayed"
	headerRedirectURI     = "TPP-Redirect-URI"
	headerNokRedirectURI  = "TPP-Nok-Redirect-URI"
	headerNotificationURI = "TPP-Notification-URI"
)

// addresses are the partner's addresses for one payment: where the customer's browser returns to after a payment, where
// it returns to if nothing was paid, and where webhooks are sent.
type addresses struct{ redirect, nok, notification string }

// creation is a checked request for a payment that the customer confirms in the browser, or for a mandate, to which the
// customer consents there.
type creation struct {
	order
	to      addresses
	mandate *terms // nil for a payment
}

func (a *API) create(ctx *fasthttp.RequestCtx, p *partner) {
	a.createWith(ctx, p, func(body []byte, now journal.Millis) (c creation, err error) {
		c.order, err = readOrder(body, a.currencies, now, a.offset(now), a.bookLater())
		return c, err
	})
}

// createWith answers a request whose body read turns into a creation, given the time of day.
func (a *API) createWith(ctx *fasthttp.RequestCtx, p *partner, read func(body []byte, now journal.Millis) (creation, error)) {
	if a.sheds(p.id) {
		a.capacity(ctx, capacityWait)
		return
	}
	key, ok := a.idempotencyKey(ctx)
	if !ok {
		return
	}
	body := ctx.PostBody()
	now := a.bank.Now()
	day := journal.MillisOf(a.bank.TimeOf(now))
	c, err := read(body, day)
	if err == nil {
		c.to, err = readAddresses(&ctx.Request.Header)
	}
	if err != nil {
		a.badRequest(ctx, err)
		return
	}
	hash := requestHashes{exact: c.hash(body), canonical: c.hash(canonicalJSON(body))}
	if refusal := p.checkAddresses(c.to); refusal != nil { // they may have been registered at the first call
		c.unlessRepeated = cmp.Or(c.unlessRepeated, refusal)
		c.to = addresses{}
	}
	if c.unlessRepeated != nil {
		c.expires = day - journal.Millis(expiresMax/time.Millisecond) // which the journal refuses, unless it knows the key
	}
	c.expires += now - day
	if c.bookBy != 0 {
		c.bookBy += now - day
	}
	fl, first := a.creates.begin(hashKey(p.id, key), hash)
	if fl == nil {
		a.capacity(ctx, capacityWait)
		return
	}
	if !first {
		a.joinCreate(ctx, p, fl, hash)
		return
	}
	a.writeCreated(ctx, p, a.submitCreate(fl, p, &c), false)
}

func (a *API) badRequest(ctx *fasthttp.RequestCtx, err error) {
	var field *fieldError
	if errors.As(err, &field) {
		a.problemDetail(ctx, field.kind, field.detail)
		return
	}
	a.problem(ctx, problemFormat)
}

// joinCreate answers a repeated create while the first call with its key is under way, or while that call's outcome is not
// known.
func (a *API) joinCreate(ctx *fasthttp.RequestCtx, p *partner, fl *pendingCreate, hash requestHashes) {
	if fl.hash.canonical != hash.canonical {
		a.problem(ctx, problemKeyReused)
		return
	}
	answer, ok := a.creates.wait(fl)
	// Earlier versions stored only the exact hash, which may be that of this call.
	mayStillMatch := answer.problem == problemKeyReused && fl.hash.exact != hash.exact
	if !ok || mayStillMatch {
		a.problem(ctx, problemUnderWay)
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
		return
	}
	a.writeCreated(ctx, p, answer, true)
}

// submitCreate submits the payment or mandate to the journal. It always finishes the pending create.
func (a *API) submitCreate(fl *pendingCreate, p *partner, c *creation) (result answer) {
	kept := false
	result = answer{problem: problemInternal}
	// Deferred, so that the repeats that wait for this call get an answer even if the code below panics.
	defer func() {
		result.mandate = c.mandate != nil
		a.creates.finish(fl, result, kept)
	}()
	id := newPaymentID(a.bank.Now(), fl.key)
	if a.links.LinkMAC(id) == "" {
		a.logger.Error("partner: there is no root key to make customer links with; add one")
		return answer{problem: problemCapacity, capacity: true}
	}
	cmd := createCommand(id, p.id, fl, c)
	deadline := time.Now().Add(a.limits.SubmitTimeout)
	res, err := a.submit(a.uncertain, cmd, deadline, false)
	if err == nil && res.Verdict == journal.Exists && res.Payment.ID == (journal.PaymentID{}) {
		// The key belongs to an earlier payment, and this very command was submitted before. For a repeated command,
		// the journal remembers the verdict but not that payment. A command with a new id gets the payment.
		cmd = createCommand(id, p.id, fl, c)
		res, err = a.submit(a.uncertain, cmd, deadline, false)
	}
	if errors.Is(err, cluster.ErrUnknown) {
		// If the outcome is not pursued, the pending create is not kept either: a repeat then asks the journal itself.
		kept = a.resolveInDoubt(fl, id, p.id, cmd)
		a.metrics.uncertain.Inc()
		return answer{payment: id, doubt: true}
	}
	if err == nil && c.mandate != nil {
		if problem := a.mandateProblem(p, c, res.Verdict); problem != nil {
			return answer{problem: problem}
		}
	}
	if err == nil && c.mandate == nil && res.Verdict == journal.Done {
		p.quotas.lifetimes.add(res.Payment.Expires - res.Payment.Created)
		if res.Payment.BookBy != 0 {
			p.quotas.bookWithin.add(res.Payment.BookBy - res.Payment.Created)
		}
	}
	return a.answerOf(id, &c.order, res, err)
}

// answerOf turns the journal's result into an answer.
func (a *API) answerOf(id journal.PaymentID, o *order, res journal.Result, err error) answer {
	switch {
	case errors.Is(err, cluster.ErrTooLarge):
		a.logger.Error("partner: a create is too large for the journal", "error", err)
		return answer{problem: problemInternal}
	case err != nil:
		return answer{problem: problemCapacity, capacity: true}
	}
	switch res.Verdict {
	case journal.Done, journal.Repeated:
		return answer{payment: id, expires: res.Payment.Expires, bookBy: res.Payment.BookBy}
	case journal.Exists:
		if res.Payment.ID == (journal.PaymentID{}) {
			break
		}
		p := &res.Payment
		return answer{payment: p.ID, existed: true, doubt: p.Lost(), lost: p.Lost(), expires: p.Expires, bookBy: p.BookBy}
	case journal.KeyConflict:
		return answer{problem: problemKeyReused}
	case journal.TooMany:
		return answer{problem: problemOpenPayment}
	case journal.PartnerLocked:
		return answer{problem: problemLocked}
	case journal.Held:
		return answer{problem: problemHeld}
	case journal.Full:
		return answer{problem: problemBankFull}
	case journal.NotFound:
		return answer{problem: problemBadCert} // the partner was removed a moment ago
	case journal.ConsentDiffers:
		return answer{problem: problemFormat, detail: "debtorAccount: the bank knows no account in " + o.currency + " by this IBAN; give the account's number as bban, or leave the field out to let the customer choose"}
	case journal.BadCommand:
		if refusal, ok := errors.AsType[*fieldError](o.unlessRepeated); ok {
			return answer{problem: refusal.kind, detail: refusal.detail}
		}
		if o.bookBy != 0 && o.bookBy == o.expires { // it has passed on the way
			return answer{problem: problemFormat, detail: bookByPassed(a.timeOfDay()).Error()}
		}
		if o.seen&fieldExpiresAt != 0 {
			// readOrder leaves this check to the journal, which looks at the key first. So a repeat gets its answer
			// even after expiresAt.
			return answer{problem: problemFormat, detail: fmt.Sprintf("expiresAt: must be in the future and at most 24 hours away; by the bank's clock it is %s", a.appendTime(nil, a.bank.Now()))}
		}
	default:
		// During an upgrade, a newer leader may refuse for a reason that this version does not know. Nothing was done.
		a.logger.Warn("partner: the journal has refused a create", "verdict", res.Verdict.String())
		return answer{problem: problemCapacity, capacity: true}
	}
	a.logger.Error("partner: the journal does not take a create that was found sound", "verdict", res.Verdict.String())
	return answer{problem: problemInternal}
}

// submitNew gives a command an id, and submits it within the usual time.
func (a *API) submitNew(cmd *journal.Command) (journal.Result, error) {
	cmd.Id = make([]byte, 16)
	rand.Read(cmd.Id)
	return a.submit(a.uncertain, cmd, time.Now().Add(a.limits.SubmitTimeout), false)
}

// submit writes a command to the journal by the deadline. If the outcome of an attempt is not known, it submits the
// same command again, which is safe because a command id takes effect only once. From then on, only a verdict is
// certain: if a later attempt is refused, the first may still have succeeded. So submit then returns ErrUnknown instead
// of the refusal. offered says that there was such an attempt before.
func (a *API) submit(ctx context.Context, cmd *journal.Command, deadline time.Time, offered bool) (journal.Result, error) {
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		res, err := a.bank.Submit(cmd, deadline)
		if err == nil {
			return res, nil
		}
		if !cluster.NothingDone(err) {
			offered = true
		}
		if !offered {
			return journal.Result{}, err
		}
		if time.Until(deadline) <= pause {
			return journal.Result{}, cluster.ErrUnknown
		}
		select {
		case <-ctx.Done():
			return journal.Result{}, cluster.ErrUnknown
		case <-time.After(pause):
		}
	}
}

// resolveInDoubt goes on submitting a create whose outcome is not known, so that repeats and polls at this node get consistent
// answers. It reports false if too many such creates are being pursued already. No money is at risk: only the
// customer's confirmation moves money, and nobody has the customer's link yet.
func (a *API) resolveInDoubt(fl *pendingCreate, id journal.PaymentID, by journal.PartnerID, cmd *journal.Command) bool {
	if !a.creates.markInDoubt(id, by) {
		return false
	}
	go func() {
		defer a.creates.resolved(id)
		defer a.creates.forget(fl)
		res, err := a.submit(a.uncertain, cmd, time.Now().Add(a.limits.UncertainFor), true)
		if err != nil {
			a.logger.Warn("partner: whether a payment was created is still not known", "payment", id.String(), "error", err)
			return
		}
		a.logger.Info("partner: a create in doubt was decided", "payment", id.String(), "verdict", res.Verdict.String())
	}()
	return true
}

func (a *API) writeCreated(ctx *fasthttp.RequestCtx, p *partner, result answer, attached bool) {
	switch {
	case result.capacity:
		a.capacity(ctx, capacityWait)
		return
	case result.problem == problemUpgrading, result.problem == problemHeld:
		a.refuseBusy(ctx, result.problem, operatorWait)
		return
	case result.problem == problemOpenPayment:
		a.refuse(ctx, problemOpenPayment, p.openPolicy, CodeOpenPayments, edge.Spread(p.quotas.open.wait(time.Now())))
		return
	case result.problem == problemBankFull:
		a.refuse(ctx, problemBankFull, bankPolicy, CodeBankFull, edge.Spread(a.open.wait(time.Now())))
		return
	case result.problem != nil:
		detail := result.detail
		if detail == "" {
			detail = result.problem.detail
		}
		a.problemDetail(ctx, result.problem, detail)
		return
	}
	if attached || result.existed {
		ctx.Response.Header.Set(headerReplayed, "true")
	} else {
		p.quotas.open.countOpened(time.Now())
		a.open.countOpened(time.Now())
	}
	if result.doubt {
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryInDoubt)
	} else {
		ctx.Response.Header.Set("ASPSP-SCA-Approach", "REDIRECT")
	}
	ctx.SetStatusCode(fasthttp.StatusCreated)
	b := make([]byte, 0, 768)
	switch {
	case result.mandate:
		a.writeMandateCreated(ctx, result)
		return
	case result.lost:
		b = a.appendDoubtful(b, result.payment, lost)
	case result.doubt:
		b = a.appendDoubtful(b, result.payment, journal.Standing{State: journal.StateInDoubt})
	default:
		b = a.appendCreated(b, &result)
	}
	var location [len(pathPayments) + 1 + 36]byte
	ctx.Response.Header.SetBytesV(fasthttp.HeaderLocation, appendSelf(location[:0], result.payment))
	writeJSON(ctx, b)
}

// createCommand returns the command that creates a payment or mandate. Its id is random and not derived from the idempotency key,
// because the journal remembers ids and keys for different lengths of time, and a key that it has forgotten must be
// free for a new payment. The id makes it safe to repeat this one command; the key makes it safe to repeat the request.
func createCommand(id journal.PaymentID, by journal.PartnerID, fl *pendingCreate, c *creation) *journal.Command {
	o, to := &c.order, c.to
	ids := make([]byte, 64)
	rand.Read(ids[:16])
	copy(ids[16:], id[:])
	copy(ids[32:], fl.key[:])
	copy(ids[48:], fl.hash.exact[:])
	request := &command.CreatePayment{
		PaymentId: ids[16:32:32], Partner: uint32(by), IdempotencyKey: ids[32:48:48], RequestHash: ids[48:64:64],
		AmountMinor: o.minor, Currency: o.currency, CreditorAccount: o.creditorAccount, CreditorName: o.creditorName,
		DebtorAccount: o.debtorAccount, DebtorIban: isIBAN(o.debtorAccount), EndToEndId: o.endToEndID, Remittance: o.remittance, RedirectUri: to.redirect,
		NokRedirectUri: to.nok, NotificationUri: to.notification, ExpiresMs: int64(o.expires), CanonicalHash: fl.hash.canonical[:],
		BookByMs: int64(o.bookBy),
	}
	if c.mandate != nil {
		return &journal.Command{Id: ids[:16:16], Body: &command.Command_CreateMandate{CreateMandate: c.mandate.command(request)}}
	}
	return &journal.Command{Id: ids[:16:16], Body: &command.Command_CreatePayment{CreatePayment: request}}
}

// newPaymentID returns a UUID of version 7 (RFC 9562), made from the journal's time, the key and random bits.
func newPaymentID(now journal.Millis, key journal.Key16) journal.PaymentID {
	var random [2]byte
	rand.Read(random[:])
	return journal.NewPaymentID(now, key, binary.BigEndian.Uint16(random[:]))
}

func readAddresses(header *fasthttp.RequestHeader) (addresses, error) {
	redirect, redirectErr := single(header, headerRedirectURI)
	nok, nokErr := single(header, headerNokRedirectURI)
	notification, notificationErr := single(header, headerNotificationURI)
	if err := cmp.Or(redirectErr, nokErr, notificationErr); err != nil {
		return addresses{}, err
	}
	if len(redirect) == 0 {
		return addresses{}, badField(headerRedirectURI, "is required: the address to which the customer returns after the payment")
	}
	to := addresses{redirect: string(redirect), nok: string(nok), notification: string(notification)}
	to.nok = cmp.Or(to.nok, to.redirect)
	return to, nil
}

func (p *partner) checkAddresses(to addresses) error {
	return cmp.Or(
		checkAddress(headerRedirectURI, to.redirect, p.redirects),
		checkAddress(headerNokRedirectURI, to.nok, p.redirects),
		checkAddress(headerNotificationURI, to.notification, p.notifications),
	)
}

// checkAddress refuses the address in a header unless it is registered or empty.
func checkAddress(name, address string, registered callback.Registered) error {
	if address == "" {
		return nil
	}
	if err := registered.Check(address); err != nil {
		return badField(name, "%s", err)
	}
	return nil
}

// readAddress returns the address in a header, or "" if there is none or it is refused.
func readAddress(header *fasthttp.RequestHeader, name string, registered callback.Registered) (string, error) {
	value, err := single(header, name)
	address := string(value)
	if err == nil {
		err = checkAddress(name, address, registered)
	}
	if err != nil {
		return "", err
	}
	return address, nil
}

// hashKey identifies an idempotency key together with its partner.
func hashKey(by journal.PartnerID, key []byte) journal.Key16 {
	var b [4 + idempotencyKeyMax]byte
	binary.BigEndian.PutUint32(b[:4], uint32(by))
	sum := sha256.Sum256(b[:4+copy(b[4:], key)])
	return journal.Key16(sum[:16])
}

// requestHashes identify a request with its body as it was sent, and as canonicalJSON writes it.
type requestHashes struct{ exact, canonical journal.Key16 }

func (c *creation) hash(body []byte) journal.Key16 {
	hash := hashRequest(body, c.to)
	if c.mandate != nil {
		return withOperation(hash, pathMandates)
	}
	return hash
}

// hashRequest identifies the contents of a request: the body, byte for byte, and the three addresses, each preceded by
// its length.
func hashRequest(body []byte, to addresses) journal.Key16 {
	b := make([]byte, 0, 2048)
	for _, part := range [3]string{to.redirect, to.nok, to.notification} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(part)))
		b = append(b, part...)
	}
	sum := sha256.Sum256(append(b, body...))
	return journal.Key16(sum[:16])
}

// withOperation makes the hash of a request differ from that of a payment with the same body and addresses.
func withOperation(hash journal.Key16, operation string) journal.Key16 {
	sum := sha256.Sum256(append([]byte(operation), hash[:]...))
	return journal.Key16(sum[:16])
}
