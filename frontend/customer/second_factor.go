package customer

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/message"
	"netbank/frontend/web"
	"netbank/session"
)

// method is a way to confirm something. It appears in addresses.
type method string

const (
	byDefault method = "" // the best way that the customer has
	byPasskey method = "passkey"
	byTOTP    method = "totp"
	byMessage method = "message"
)

// Messenger sends messages to customers. *message.Gateway implements it.
type Messenger interface {
	Ready() error
	Send(message.Message) error
	Again(id string) bool
}

// challenge is what a second factor is asked for: a payment as the customer has seen it, or a change of the customer's
// factors, password or daily limit.
type challenge struct {
	consent *session.Consent // nil if it is a change
	change  *session.Change
	token   string // the consent or the change, sealed
	method  method // the way that the customer chose
	stepUp  bool   // the risk check has found an authenticator too weak
}

func (a *challenge) bond() *session.Bond {
	if a.consent != nil {
		return &a.consent.Bond
	}
	return &a.change.Bond
}

func (a *challenge) confirmable() session.Confirmable {
	if a.consent != nil {
		return a.consent
	}
	return a.change
}

func (a *challenge) bytes() [32]byte {
	if a.consent != nil {
		return a.consent.Challenge()
	}
	return a.change.Challenge()
}

func (a *challenge) subject() journal.Subject {
	if a.consent != nil {
		return a.consent.Subject()
	}
	return a.change.Subject()
}

// at returns the address of a step for what is asked: code or message.
func (q *request) at(a *challenge, step string, w method, why string) string {
	more := ""
	if w != byDefault {
		more = "&f=" + string(w)
	}
	if why != "" {
		more += "&why=" + why
	}
	if a.consent != nil {
		return q.step(step) + "&c=" + a.token + more
	}
	return "/factors/" + step + "?c=" + a.token + more
}

// requestedMethod returns the way that the address names.
func (q *request) requestedMethod() method {
	switch w := method(q.QueryArgs().Peek("f")); w {
	case byPasskey, byTOTP, byMessage:
		return w
	}
	return byDefault
}

// withinTOTP reports whether the code of an authenticator is enough, considering what such codes have confirmed
// recently. These codes are not bound to what they confirm. So they are enough only for small amounts, and for a change
// only if the customer has no better factor.
func (c *Pages) withinTOTP(amount journal.Money, before []journal.Money) bool {
	return c.TOTPMax == nil || amount.Minor <= c.leftByTOTP(amount.Currency, before)
}

// leftByTOTP returns how much the codes of an authenticator can still confirm.
func (c *Pages) leftByTOTP(currency string, before []journal.Money) int64 {
	left := c.TOTPMax[currency]
	for _, sum := range before {
		if sum.Currency == currency {
			left = max(left-sum.Minor, 0)
		}
	}
	return left
}

// methods returns the ways in which the customer can confirm, best first.
func (c *Pages) methods(a *challenge, have *session.Factors) []method {
	var all []method
	if len(have.Passkeys) > 0 && c.Sessions.PasskeySite().On() {
		all = append(all, byPasskey)
	}
	sends := have.Phone != "" && c.Messages != nil
	if a.change != nil {
		if sends {
			all = append(all, byMessage)
		}
		if have.TOTP && !a.stepUp && len(all) == 0 {
			all = append(all, byTOTP)
		}
		return all
	}
	// The customer has this code at hand, and it costs no message. But a mandate's debits would bypass its limit.
	if have.TOTP && !a.stepUp && !a.consent.ToMandate() && c.withinTOTP(a.consent.Amount, have.ByTOTP) {
		all = append(all, byTOTP)
	}
	if sends {
		all = append(all, byMessage)
	}
	return all
}

// factorAlerts are the alerts that the page for a second factor may show.
var factorAlerts = []string{
	"code-wrong", "code-used", "code-malformed", "code-old", "code-spent", "message-wrong", "message-soon", "message-down", "passkey-wrong", "passkey-gone", "way", "totp-max", "later",
	"over-limit", "cancel-unknown",
	whyUnsent, whyStepUp, CodeUnchecked,
}

// requireUnlocked reports whether the customer's second factors are accepted. If not, it leads to the page that says until when.
func (c *Pages) requireUnlocked(q *request) bool {
	switch until := q.session.LockedUntil; {
	case until.IsZero():
		return true
	case c.paying.any(q.payment.ID): // the last attempt may be the right one, and be paying now
		c.redirectOutcomeUnknown(q)
	default:
		c.redirect(q, q.lockedAt("code", until))
	}
	return false
}

// showChallenge shows the page that asks for a second factor, or says that none is accepted for now.
func (c *Pages) showChallenge(q *request, a *challenge) {
	a.stepUp = string(q.QueryArgs().Peek("why")) == whyStepUp
	if !c.requireUnlocked(q) {
		return
	}
	have, err := c.Sessions.Factors(q.session)
	if err != nil {
		c.answerFactorsUnknown(q, a, err)
		return
	}
	if a.consent != nil && !c.checkLimits(q, &have) {
		return
	}
	sent := c.Sessions.CodeState(q.session, &have, a.confirmable())
	if q.returnsToEndedCode(a, &sent) && c.redirectToSentCode(q, q.session, &have) {
		return
	}
	if sent.Code.Number != a.bond().Sent.Number {
		a.bond().Sent = sent.Code
		if !c.reseal(q, a) {
			return
		}
	}
	ways := c.usableMethods(q, a, &have)
	w := a.method
	if w == byDefault && sent.Valid {
		w = byMessage
	}
	if !slices.Contains(ways, w) {
		w = byDefault
	}
	if w == byDefault && len(ways) > 0 {
		w = ways[0]
	}
	if w == byDefault {
		c.showNoMethod(q, a, &have)
		return
	}
	csrf := q.csrf()
	text := func(key string, args ...string) string { return c.text(q, key, args...) }
	view := web.Code{Way: string(w), CSRF: csrf, Action: q.at(a, "code", w, ""), Phone: have.Phone, Button: text("confirm-change")}
	title := "code-title"
	switch w {
	case byPasskey:
		title, view.Button = "passkey-title", text("passkey-confirm")
		view.Options = c.Sessions.PasskeySite().AssertionOptions(a.bytes(), have.Passkeys)
	case byMessage:
		title = "message-title"
		c.noteRejection(q, sent.MessageID)
	}
	view.Heading = text(title)
	view.Frame = c.frame(q, title)
	c.alert(q, &view.Frame, factorAlerts...)
	for _, other := range ways {
		if other != w {
			view.Others = append(view.Others, web.Link{Href: q.at(a, "code", other, ""), Text: text("way-" + string(other))})
		}
	}
	if a.consent != nil {
		c.addChallengePayment(q, a, &view)
		c.offerOtherAccount(q, &view, &sent)
	} else {
		view.What = text(changeText(a.change), changeArgs(q.locale, a.change)...)
		view.Leave = c.backLink(q, a)
	}
	switch w {
	case byPasskey:
		c.allowScript(q, &view.Frame)
	case byMessage:
		c.addCodeState(q, &view, &sent, &web.Form{Action: q.at(a, "message", byMessage, ""), CSRF: csrf})
	}
	c.render(q, fasthttp.StatusOK, &view)
}

// addChallengePayment adds the payment to the page, as it was sealed and as it will be authorised.
func (c *Pages) addChallengePayment(q *request, a *challenge, view *web.Code) {
	consent := a.consent
	order := c.order(q)
	order.CreditorName, order.Amount = consent.CreditorName, show(q.locale, consent.Amount)
	order.Account = q.accountOf(consent.DebtorAccount, consent.Amount.Currency)
	view.Order, view.Step = &order, c.text(q, "step-three")
	button := "pay-now"
	if view.Way == string(byPasskey) {
		button = "passkey-pay"
	}
	view.Button = c.payButton(q, button, &order)
	view.Cancel = &web.Form{Action: q.step("cancel"), CSRF: view.CSRF}
}

// payButton returns the text of a button with the amount. Where it is too narrow, the line breaks after the currency, and not
// within the number.
func (c *Pages) payButton(q *request, key string, order *web.Order) string {
	return c.text(q, key, "Amount", strings.ReplaceAll(order.Amount, "\u00a0", " "))
}

// backLink returns a link back to the page where the change was begun. The change is then not made.
func (c *Pages) backLink(q *request, a *challenge) *web.Link {
	to := home(a.change)
	return &web.Link{Href: to, Text: c.text(q, strings.TrimPrefix(to, "/")+"-back")}
}

func changeText(change *session.Change) string {
	switch change.Kind {
	case session.DropPasskey:
		return "change-drop"
	case session.PutPassword:
		return "change-password"
	case session.PutDailyLimit:
		return limitKey("change-limit", change)
	}
	return "change-add"
}

// changeArgs returns the arguments of the sentences about a change.
func changeArgs(l web.Locale, change *session.Change) []string {
	if change.Kind == session.PutDailyLimit {
		return []string{"Limit", show(l, change.Limit.Money), "Currency", change.Limit.Currency}
	}
	return []string{"Name", change.Passkey.Name}
}

// showNoMethod tells a customer who has no sufficient factor what to do.
func (c *Pages) showNoMethod(q *request, a *challenge, have *session.Factors) {
	t := messagePage{tone: "bad", page: "no-way", text: "no-way-none", order: true, cancel: true, still: true}
	elsewhere := len(c.methods(a, have)) > 0 // a passkey, which this browser cannot use
	if elsewhere {
		t.tone, t.text, t.more = "info", "no-way-browser", []string{"open-in-browser"}
	}
	if a.consent == nil {
		t.primary = c.backLink(q, a)
	} else if have.TOTP && !elsewhere {
		currency := a.consent.Amount.Currency
		most, left := c.TOTPMax[currency], c.leftByTOTP(currency, have.ByTOTP)
		t.text, t.args = "no-way-text", []string{"Limit", show(q.locale, journal.Money{Minor: most, Currency: currency})}
		if left < most && !q.linking() {
			t.text, t.args = "no-way-left", append(t.args, "Left", show(q.locale, journal.Money{Minor: left, Currency: currency}))
		}
		t.more = []string{"no-way-call"}
		if c.Sessions.PasskeySite().On() && !c.lacksWebAuthn(q) {
			t.more = []string{"no-way-passkey"}
			t.primary = &web.Link{Href: "/factors", Text: c.text(q, "way-factors")}
		}
	}
	if a.stepUp && len(c.methods(a, have)) == 0 { // a thief who has the authenticator must not be advised to add a passkey
		if t.text, t.args, t.more = "no-way-step-up", nil, nil; a.consent != nil {
			t.primary = nil
		}
	}
	c.showMessage(q, fasthttp.StatusOK, t)
}

// allowScript lets this page run our one script, identified by a nonce.
func (c *Pages) allowScript(q *request, f *web.Frame) {
	var nonce [16]byte
	rand.Read(nonce[:])
	f.Script = base64.RawURLEncoding.EncodeToString(nonce[:])
	q.Response.Header.Set("Content-Security-Policy", scriptPolicy(f.Script))
}

func scriptPolicy(nonce string) string {
	return policy + "; script-src 'nonce-" + nonce + "'; require-trusted-types-for 'script'; trusted-types 'none'"
}

// proofMethod returns the way that a form uses: the one in its address or, if there is none, the one that it must mean.
func (q *request) proofMethod(a *challenge) method {
	switch {
	case a.method != byDefault:
		return a.method
	case a.bond().Sent.Number > 0:
		return byMessage
	}
	return byTOTP
}

var (
	errWay     = errors.New("customer: this cannot be confirmed in that way")
	errTOTPMax = errors.New("customer: together with earlier payments, this is more than an authenticator may confirm")
)

// verifyFactor checks the second factor in a form.
func (c *Pages) verifyFactor(q *request, a *challenge, deadline time.Time) (journal.Proof, error) {
	a.method = q.proofMethod(a)
	if a.method == byPasskey {
		return c.Sessions.CheckPasskey(q.session, a.subject(), a.bytes(), q.PostArgs().Peek("credential"), deadline)
	}
	// This is known before the code is looked at, so it need not cost an attempt.
	have, err := c.Sessions.Factors(q.session)
	switch {
	case err != nil:
		return journal.Proof{}, err
	case a.method == byMessage:
		a.bond().Sent = c.Sessions.CodeState(q.session, &have, a.confirmable()).Code
		return c.Sessions.CheckSentCode(q.session, a.subject(), a.bond(), trimmed(q.RequestCtx, "code"), deadline)
	case slices.Contains(c.methods(a, &have), byTOTP):
	case have.TOTP && a.consent != nil && !a.consent.ToMandate() && c.withinTOTP(a.consent.Amount, nil):
		return journal.Proof{}, errTOTPMax
	default:
		return journal.Proof{}, errWay
	}
	step, err := c.Sessions.CheckCode(q.session, a.subject(), &have, trimmed(q.RequestCtx, "code"), deadline)
	return journal.TOTP(step), err
}

// refusedWhy returns the alert for a factor that was not accepted, or "" if the error has another cause.
func refusedWhy(w method, err error) string {
	switch {
	case errors.Is(err, errWay):
		return "way"
	case errors.Is(err, errTOTPMax):
		return "totp-max"
	case errors.Is(err, session.ErrMalformed) && w == byPasskey:
		return "passkey-wrong"
	case errors.Is(err, session.ErrMalformed):
		return "code-malformed"
	case errors.Is(err, session.ErrCodeOld):
		return "code-old"
	case errors.Is(err, session.ErrUsed) && w == byMessage:
		return "code-spent"
	case errors.Is(err, session.ErrUsed):
		return "code-used"
	case errors.Is(err, session.ErrPasskey):
		return "passkey-gone"
	case errors.Is(err, session.ErrWrong):
		return map[method]string{byPasskey: "passkey-wrong", byTOTP: "code-wrong", byMessage: "message-wrong"}[w]
	}
	return ""
}

// messageLocale returns the language of messages, which is that of the bank's record. Whoever has the session may have
// chosen another one for the pages, in which the customer cannot read a warning.
func (c *Pages) messageLocale(q *request) web.Locale {
	return c.site.Match([]byte(q.session.Locale), []byte(q.locale))
}

func (c *Pages) composeMessage(locale web.Locale, key string, args ...string) message.Message {
	return textMessage(c.site, locale, c.Brand.Name(locale, c.BankName), key, args)
}

// messageText returns the message with a code. It says what the code is for, because it is the only information about
// this that does not come through the browser. It does not name a new passkey: whoever adds it may be a thief, and write
// there what the customer is to do with the code.
func (c *Pages) messageText(q *request, a *challenge, code string) message.Message {
	l := c.messageLocale(q)
	if q.linking() {
		terms := termsInShort(l, q.mandate, partnerName(c.partners, q.payment.Partner), a.consent.DebtorAccount)
		return c.composeMessage(l, "text-mandate", append(terms, "Code", code)...)
	}
	if a.consent != nil {
		return c.composeMessage(l, "text-payment", "Code", code, "Amount", show(l, a.consent.Amount), "Payee", a.consent.CreditorName,
			"Partner", partnerName(c.partners, q.payment.Partner), "Account", mask(l, a.consent.DebtorAccount))
	}
	key := "text-add"
	switch a.change.Kind {
	case session.DropPasskey:
		key = "text-drop"
	case session.PutPassword:
		key = "text-password"
	case session.PutDailyLimit:
		key = limitKey("text-limit", a.change)
	}
	return c.composeMessage(l, key, append(changeArgs(l, a.change), "Code", code)...)
}

// answerFactorsUnknown answers a request whose factors could not be looked up or recorded.
func (c *Pages) answerFactorsUnknown(q *request, a *challenge, err error) {
	switch {
	case errors.Is(err, session.ErrReplaced), errors.Is(err, session.ErrEnded):
		c.redirectToStep(q, "", "session")
		return
	case !errors.Is(err, session.ErrUnavailable):
		c.Logger.Error("customer: a second factor cannot be used", "reference", edge.Reference(q.RequestCtx), "error", err)
	}
	if a.consent != nil {
		c.refuse(q, noLeader(), a.token)
		return
	}
	c.redirectChangeUnavailable(q, a.change)
}
