package customer

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"

	"netbank/cluster/journal"
	"netbank/session"
)

// The provider accepts a code once, but a browser may load a return again. While the first request is under way, a reload shares
// its outcome. Later, a cookie tells a reload from a new sign-in at the provider.

// notedReturnsMax is how many returns a browser remembers. A reload of an older one is refused.
const notedReturnsMax = 4

// tripOutcome is what an accepted return has brought about.
type tripOutcome struct {
	signedIn    *session.SignedIn // nil if the customer has a session in this browser already
	freezeOffer string
}

// sharedOutcome is what a request passes on to those of the same trip that have waited for it.
type sharedOutcome struct {
	tripOutcome
	code     string
	customer journal.CustomerID // 0 if it has failed
}

// actForIdentified exchanges a return's code, and calls act for the customer whom the provider names. If a request of the same trip
// is under way, its outcome is taken for a reload, and for a second code of the same customer, as after a double click.
func (c *Pages) actForIdentified(q *request, trip *session.Trip, answer *providerAnswer, act func(journal.CustomerID) (tripOutcome, error)) (tripOutcome, error) {
	var earlier sharedOutcome
	end := func() (any, error) {
		own := sharedOutcome{code: answer.code}
		customer, err := c.identify(q, trip, answer)
		if err != nil {
			return own, err
		}
		if customer == earlier.customer {
			return earlier, nil
		}
		own.tripOutcome, err = act(customer)
		if err == nil {
			own.customer = customer
		}
		return own, err
	}
	shared, err, _ := c.returns.Do(answer.state, end)
	earlier = shared.(sharedOutcome)
	if earlier.code != answer.code {
		shared, err, _ = c.returns.Do(answer.state+" "+answer.code, end)
	}
	return shared.(sharedOutcome).tripOutcome, err
}

func (c *Pages) returnsCookie() string { return c.sessionCookie + "-returns" }

// notedReturns returns the cookie's entries, newest first. Each has the digests of a state and a code. The cookie needs no
// seal, because an entry only turns a return into a link to one of our pages.
func (c *Pages) notedReturns(q *request) []string {
	entries := strings.FieldsFunc(string(q.Request.Header.Cookie(c.returnsCookie())), func(r rune) bool { return r == '.' })
	return entries[:min(len(entries), notedReturnsMax)]
}

// wasNoted reports whether this browser has noted a return of the same trip, and whether this very one was accepted.
func (c *Pages) wasNoted(q *request, answer *providerAnswer) (sameTrip, sameCode bool) {
	entries := c.notedReturns(q)
	trip := shortDigest(answer.state)
	sameTrip = slices.ContainsFunc(entries, func(entry string) bool { return strings.HasPrefix(entry, trip) })
	sameCode = answer.code != "" && slices.Contains(entries, trip+shortDigest(answer.code))
	return sameTrip, sameCode
}

// noteReturn adds a return to the cookie. The code is empty unless it was accepted.
func (c *Pages) noteReturn(q *request, state, code string) {
	entries := slices.Insert(c.notedReturns(q), 0, shortDigest(state)+shortDigest(code))
	entries = entries[:min(len(entries), notedReturnsMax)]
	c.setCookie(q.RequestCtx, c.returnsCookie(), strings.Join(entries, "."), 0)
}

func shortDigest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}
