package customer

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
	"netbank/frontend/internal/showable"
	"netbank/frontend/web"
	"netbank/session"
)

// factors shows the customer's second factors and what can be done with them.
func (c *Pages) factors(q *request) {
	if !c.requireSession(q) {
		return
	}
	have, err := c.Sessions.Factors(q.session)
	if err != nil {
		c.showUnavailable(q, "factors-unseen", "/factors")
		return
	}
	text := func(key string, args ...string) string { return c.text(q, key, args...) }
	view := web.Factors{Frame: c.frame(q, "factors-title"), None: text("passkeys-none")}
	c.alert(q, &view.Frame, "passkey-made", "passkey-known", "passkey-full", "passkey-last", "passkey-none", "passkey-gone", "change-old", "later")
	switch string(q.QueryArgs().Peek("done")) {
	case "added":
		view.Done = text("factors-added")
	case "removed":
		view.Done = text("factors-removed")
	}
	for i := range have.Passkeys {
		k := &have.Passkeys[i]
		row := web.Passkey{
			Name: k.Name, When: text("passkey-when", "Added", c.clock(q, k.Added)), Value: keyValue(k.ID),
			CSRF: view.SignOut.CSRF, Remove: text("passkey-remove-name", "Name", k.Name),
		}
		if k.Used != 0 {
			row.When = text("passkey-used", "Added", c.clock(q, k.Added), "Used", c.clock(q, k.Used))
		}
		view.Passkeys = append(view.Passkeys, row)
	}
	switch {
	case !c.Sessions.PasskeySite().On():
		view.None = text("passkeys-off")
	case c.lacksWebAuthn(q):
		view.Note = text("passkeys-elsewhere")
	case len(have.Passkeys) < journal.DefaultLimits().Passkeys:
		view.Add = &web.Link{Href: "/factors/new", Text: text("passkey-add")}
	}
	view.Rows = []web.Row{{Term: text("phone-term"), Text: text("phone-has-not")}, {Term: text("totp-term"), Text: c.totpText(q, &have)}}
	if have.Phone != "" && c.Messages != nil {
		view.Rows[0].Text = text("phone-has", "Phone", have.Phone)
	}
	c.render(q, fasthttp.StatusOK, &view)
}

func (c *Pages) totpText(q *request, have *session.Factors) string {
	switch {
	case !have.TOTP:
		return c.text(q, "totp-has-not")
	case c.TOTPMax == nil:
		return c.text(q, "totp-has-all")
	}
	currency := "CNY"
	if len(q.session.Accounts) > 0 {
		currency = q.session.Accounts[0].Currency
	}
	return c.text(q, "totp-has", "Limit", show(q.locale, journal.Money{Minor: c.TOTPMax[currency], Currency: currency}))
}

// keyValue returns the value that stands for a passkey in a form. The id is not secret, but nobody else needs it
// either.
func keyValue(id []byte) string {
	sum := sha256.Sum256(id)
	return hex.EncodeToString(sum[:8])
}

// removePasskey leads to the page that asks for a second factor, after which the passkey is removed.
func (c *Pages) removePasskey(q *request) {
	if !c.requireSession(q) || !c.checkCSRF(q) {
		return
	}
	have, err := c.Sessions.Factors(q.session)
	if err != nil {
		c.redirect(q, "/factors?why=later")
		return
	}
	given := string(q.PostArgs().Peek("key"))
	for i := range have.Passkeys {
		if k := &have.Passkeys[i]; keyValue(k.ID) == given {
			c.begin(q, session.Change{Kind: session.DropPasskey, Passkey: journal.Passkey{ID: k.ID, Name: k.Name}})
			return
		}
	}
	c.redirect(q, "/factors?why=passkey-none")
}

// sealChange returns a change as it is sealed: with its bond, on which its challenge and its codes depend.
func (c *Pages) sealChange(q *request, change session.Change) (challenge, error) {
	token, err := c.Sessions.SealChange(q.session, change)
	if err == nil {
		change, err = c.Sessions.OpenChange(q.session, []byte(token))
	}
	return challenge{change: &change, token: token}, err
}

// begin seals a change, and leads to the page that asks for a second factor. If the form's address asks for a code by message,
// it is sent at once.
func (c *Pages) begin(q *request, change session.Change) {
	switch a, err := c.sealChange(q, change); {
	case err != nil:
		c.redirectChangeUnavailable(q, &change)
	case q.requestedMethod() == byMessage:
		c.sendCode(q, &a)
	default:
		c.redirect(q, q.at(&a, "code", byDefault, ""))
	}
}

// creationForm returns the address and the options of a form in which the browser makes a passkey.
func (c *Pages) creationForm(q *request, have *session.Factors) (action, options string, err error) {
	a, err := c.sealChange(q, session.Change{Kind: session.NewPasskey})
	if err != nil {
		return "", "", err
	}
	bank := c.Brand.Name(q.locale, c.Sessions.PasskeySite().Name)
	return "/factors/new?c=" + a.token, c.Sessions.CreationOptions(q.session, bank, a.bytes(), have.Passkeys), nil
}

// newPasskey shows the page on which the browser makes a passkey.
func (c *Pages) newPasskey(q *request) {
	if !c.requireSession(q) {
		return
	}
	have, err := c.Sessions.Factors(q.session)
	switch {
	case err != nil:
		c.redirect(q, "/factors?why=later")
		return
	case c.lacksWebAuthn(q):
		c.redirect(q, "/factors")
		return
	case !c.Sessions.PasskeySite().On() || len(have.Passkeys) >= journal.DefaultLimits().Passkeys:
		c.redirect(q, "/factors?why=passkey-full")
		return
	}
	action, options, err := c.creationForm(q, &have)
	if err != nil {
		c.redirect(q, "/factors?why=later")
		return
	}
	view := web.NewPasskey{Frame: c.frame(q, "passkey-new-title"), Action: action, CSRF: q.csrf(), Options: options, Name: c.text(q, "passkey-name-first")}
	c.alert(q, &view.Frame, "passkey-made", "passkey-name")
	c.allowScript(q, &view.Frame)
	c.render(q, fasthttp.StatusOK, &view)
}

// acceptPasskey accepts the passkey that the browser has made. It can be used only after another factor has confirmed it.
func (c *Pages) acceptPasskey(q *request) {
	if !c.requireSession(q) || !c.checkCSRF(q) {
		return
	}
	if id, err := journal.ParsePaymentID(string(q.QueryArgs().Peek("paid"))); err == nil {
		c.rememberPaid(q, id)
	}
	asked, err := c.Sessions.OpenChange(q.session, q.QueryArgs().Peek("c"))
	if err != nil || asked.Kind != session.NewPasskey {
		c.redirect(q, "/factors?why=change-old")
		return
	}
	name, ok := passkeyName(trimmed(q.RequestCtx, "name"))
	if !ok {
		c.redirect(q, "/factors/new?why=passkey-name")
		return
	}
	key, err := c.Sessions.MadePasskey(asked.Challenge(), q.PostArgs().Peek("credential"))
	if err != nil {
		c.redirect(q, "/factors/new?why=passkey-made")
		return
	}
	key.Name = name
	c.begin(q, session.Change{Kind: session.AddPasskey, Passkey: key})
}

// passkeyName reports whether a name is acceptable. It must fit into the journal and contain only visible characters
// and none that change the direction of text, because messages to the customer contain it.
func passkeyName(name string) (string, bool) {
	n := utf8.RuneCountInString(name)
	_, hidden := showable.FirstHidden(name) // also for a byte that is not UTF-8
	return name, n <= journal.DefaultLimits().LabelRunes && !hidden && !showable.Blank(name)
}

// home returns the page on which a change was begun.
func home(change *session.Change) string {
	if change.Kind == session.PutPassword || change.Kind == session.PutDailyLimit {
		return "/security"
	}
	return "/factors"
}

// redirectChangeUnavailable leads back to that page, which says that nothing can be changed at the moment.
func (c *Pages) redirectChangeUnavailable(q *request, change *session.Change) {
	switch change.Kind {
	case session.PutPassword:
		c.answerPasswordBusy(q, noLeader().Reason.String())
	case session.PutDailyLimit:
		c.redirect(q, limitPage("limit-later", change.Limit.Currency))
	default:
		c.redirect(q, "/factors?why=later")
	}
}

// requireChange opens the sealed change in the address. If it is not valid, it leads back to the list of factors. A new
// password begins a new session, so the second half of a double click comes with a change that is no longer valid, but
// was made.
func (c *Pages) requireChange(q *request) (challenge, bool) {
	if !c.requireSession(q) {
		return challenge{}, false
	}
	token := q.QueryArgs().Peek("c")
	change, err := c.Sessions.OpenChange(q.session, token)
	switch {
	case err != nil && c.Sessions.HasEnactedPassword(q.session, token):
		c.redirect(q, passwordChanged)
		return challenge{}, false
	case err != nil || change.Kind == session.NewPasskey:
		c.redirect(q, "/factors?why=change-old")
		return challenge{}, false
	}
	return challenge{change: &change, token: string(token), method: q.requestedMethod()}, true
}

func (c *Pages) changeCode(q *request) {
	if a, ok := c.requireChange(q); ok {
		c.showChallenge(q, &a)
	}
}

func (c *Pages) changeMessage(q *request) {
	if a, ok := c.requireChange(q); ok && c.checkCSRF(q) {
		c.sendCode(q, &a)
	}
}

// applyChange checks the second factor and makes the change.
func (c *Pages) applyChange(q *request) {
	a, ok := c.requireChange(q)
	if !ok || !c.checkCSRF(q) {
		return
	}
	deadline := time.Now().Add(SubmitBudget)
	proof, err := c.verifyFactor(q, &a, deadline)
	if err == nil && a.change.Kind == session.AddPasskey && !c.passesRisk(q, &a, proof.Factor) {
		return
	}
	if err == nil && a.change.Kind == session.PutPassword {
		c.applyPasswordChange(q, &a, &proof, deadline)
		return
	}
	if err == nil {
		err = c.Sessions.Enact(q.session, a.change, proof, deadline)
	}
	why := refusedWhy(a.method, err)
	var locked *session.LockedError
	switch {
	case err == nil:
		if a.change.Kind == session.AddPasskey {
			c.rememberPasskey(q, a.change.Passkey.ID, "")
		}
		c.redirectChanged(q, a.change)
	case isSpent(err) && c.isMade(q, a.change): // by the other half of a double click
		c.redirectChanged(q, a.change)
	case errors.As(err, &locked):
		c.redirectLocked(q, "code", locked.Until)
	case errors.Is(err, session.ErrKnown):
		c.redirect(q, "/factors?why=passkey-known")
	case errors.Is(err, session.ErrFull):
		c.redirect(q, "/factors?why=passkey-full")
	case errors.Is(err, session.ErrLast):
		c.redirect(q, "/factors?why=passkey-last")
	case errors.Is(err, session.ErrGone):
		c.redirect(q, "/factors?why=passkey-none")
	case errors.Is(err, session.ErrCredential), why == "":
		c.answerFactorsUnknown(q, &a, err)
	default:
		c.redirect(q, q.at(&a, "code", a.method, why))
	}
}

// isSpent reports whether a change may have been refused because it, or its factor, has taken effect before.
func isSpent(err error) bool {
	return errors.Is(err, session.ErrUsed) || errors.Is(err, session.ErrPasskey) || errors.Is(err, session.ErrKnown) || errors.Is(err, session.ErrGone)
}

// isMade reports whether the customer's passkeys or limits are already as a change of them would make them.
func (c *Pages) isMade(q *request, change *session.Change) bool {
	if change.Kind == session.PutPassword {
		return false
	}
	have, err := c.Sessions.Factors(q.session)
	if change.Kind == session.PutDailyLimit {
		return err == nil && isInForce(&change.Limit, have.DailyLimits)
	}
	has := slices.ContainsFunc(have.Passkeys, func(k journal.Passkey) bool { return bytes.Equal(k.ID, change.Passkey.ID) })
	return err == nil && has == (change.Kind == session.AddPasskey)
}

// listOf returns the address of the page that says that the change was made.
func listOf(change *session.Change) string {
	if change.Kind == session.PutDailyLimit {
		return limitPage("limit-changed", change.Limit.Currency)
	}
	if change.Kind == session.DropPasskey {
		return "/factors?done=removed"
	}
	return "/factors?done=added"
}
