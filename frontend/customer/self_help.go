package customer

import (
	"encoding/binary"
	"errors"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/session"
)

// urgentRefusal returns the code of the refusal, or "", for a customer who comes to revoke, to freeze or to reset the password.
// None of that needs the core, so a few of them go ahead while others are refused or have to wait.
func (c *Pages) urgentRefusal() string {
	switch refusal, refused := c.Bank.Refused(gate.SignIn); {
	case refused && refusal.Reason == gate.NoLeader:
		return refusal.Reason.String()
	case (refused || c.Line && c.Bank.Line().Closed) && c.revokers.Take([]byte("all")) > 0:
		return CodeBusy
	}
	return ""
}

// errRefused means that a request was not looked at, and that its refusal has been counted.
var errRefused = errors.New("customer: refused for now")

func (c *Pages) admitUrgent(q *request) error {
	if code := c.urgentRefusal(); code != "" {
		c.countRefusal(q, code)
		return errRefused
	}
	return nil
}

// paceSelfHelp bounds the commits of a customer who has no session. The pace is apart from that of the customer's pages, which a
// thief could use up.
func (c *Pages) paceSelfHelp(q *request, customer journal.CustomerID) error {
	if c.customers.Take(binary.BigEndian.AppendUint64([]byte("self-help"), uint64(customer))) > 0 {
		c.countRefusal(q, CodeRate)
		return errRefused
	}
	return nil
}

func (c *Pages) checkAssertionTo(q *request, to session.Purpose) (session.Assertion, error) {
	a, err := c.Sessions.CheckAssertionTo(to, q.PostArgs().Peek("challenge"), q.PostArgs().Peek("credential"), q.field("username"))
	if err != nil {
		return a, err
	}
	return a, c.paceSelfHelp(q, a.Customer)
}

// answerSelfHelp leads back to the page "reset" or "freeze", which says why its form was not accepted.
func (c *Pages) answerSelfHelp(q *request, page string, err error) {
	why := page + "-later"
	switch wrong := errors.Is(err, session.ErrWrong); {
	case errors.Is(err, session.ErrBlocked):
		c.redirectToStep(q, "blocked", "")
		return
	case errors.Is(err, session.ErrBusy):
		c.countRefusal(q, CodeBusy)
	case errors.Is(err, session.ErrAddress):
		c.countRefusal(q, CodeAddress)
		why = page + "-address"
	case errors.Is(err, session.ErrLocked):
		why = page + "-locked"
	case errors.Is(err, session.ErrChallenge):
		why = "passkey-old"
	case errors.Is(err, session.ErrOnlyAtProvider):
		why = "provider-only"
	case errors.Is(err, session.ErrPasskeyName):
		why = "passkey-whose"
	case q.hasAssertion() && (wrong || errors.Is(err, session.ErrPasskey) || errors.Is(err, session.ErrMalformed)):
		why = "passkey-unknown"
	case wrong:
		why = page + "-wrong"
	case errors.Is(err, session.ErrMalformed):
		why = page + "-malformed"
	}
	c.redirectToStep(q, page, why)
}
