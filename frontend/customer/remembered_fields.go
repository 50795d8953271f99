package customer

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"netbank/cluster/journal"
	"netbank/session"
)

// What the browser keeps so that customers type and tap less. Neither cookie proves anything.
const (
	// nameKept is how long the browser keeps the user name of a failed sign-in.
	nameKept = 2 * time.Minute
	// nameBytesMax is the size of the longest user name that the browser keeps.
	nameBytesMax = 64 * utf8.UTFMax
)

// keepName lets the sign-in page show a user name again. It does not travel in the address, which reaches logs and the
// browser's history: people sometimes type their password into that field.
func (c *Pages) keepName(q *request, name string) {
	if name == "" || len(name) > nameBytesMax {
		c.dropName(q)
		return
	}
	c.setCookie(q.RequestCtx, c.nameCookie, base64.RawURLEncoding.EncodeToString([]byte(name)), nameKept)
}

func (c *Pages) dropName(q *request) {
	if len(q.Request.Header.Cookie(c.nameCookie)) > 0 {
		c.setCookie(q.RequestCtx, c.nameCookie, "", -time.Second)
	}
}

// keptName returns that name for a page that says why the sign-in has failed, and otherwise "".
func (c *Pages) keptName(q *request) string {
	if !q.QueryArgs().Has("why") {
		return ""
	}
	name, err := base64.RawURLEncoding.AppendDecode(nil, q.Request.Header.Cookie(c.nameCookie))
	if err != nil || len(name) > nameBytesMax || !utf8.Valid(name) {
		return ""
	}
	return string(name)
}

// accountTag tells a customer's few accounts apart. Its 16 bits are too few to find a number by trying.
func accountTag(customer journal.CustomerID, number string) string {
	sum := sha256.Sum256([]byte(strconv.FormatUint(uint64(customer), 10) + " " + number))
	return hex.EncodeToString(sum[:2])
}

// rememberAccount notes the account of a payment that this session has made.
func (c *Pages) rememberAccount(q *request) {
	if p, s := &q.payment, q.session; s != nil && p.Customer == s.Customer && p.SessionEpoch == s.Epoch {
		c.setCookie(q.RequestCtx, c.accountCookie, accountTag(s.Customer, p.DebtorAccount), session.DeviceLifetime)
	}
}

// lastAccount returns the position of the account that has paid last in this browser, or else of the first.
func (c *Pages) lastAccount(q *request, accounts []journal.Account) int {
	last := string(q.Request.Header.Cookie(c.accountCookie))
	return max(slices.IndexFunc(accounts, func(a journal.Account) bool { return last != "" && accountTag(q.session.Customer, a.Number) == last }), 0)
}
