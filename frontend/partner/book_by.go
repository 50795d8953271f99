package partner

import (
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// lateBooker is a Bank that can book a payment later.
type lateBooker interface{ BookLater() time.Duration }

var _ lateBooker = (*cluster.Node)(nil)

// bookLater returns how far away a bookBy may be, or 0 if it is ignored.
func (a *API) bookLater() time.Duration {
	if bank, ok := a.bank.(lateBooker); ok {
		return bank.BookLater()
	}
	return 0
}

func (o *order) readBookBy(s *scanner, name []byte) error {
	if o.bookLater == 0 {
		return s.unknown(name)
	}
	if s.peek() == 'n' {
		return s.skip()
	}
	return o.text(s, fieldBookBy, "bookBy", timeMax, &o.bookByText)
}

// checkBookBy cuts bookBy to the bank's limit, and the expiry to bookBy. Its error is for order.unlessRepeated: the bank may have
// ignored the field at the first call.
func (o *order) checkBookBy(now journal.Millis) error {
	if o.seen&fieldBookBy == 0 {
		return nil
	}
	at, err := parseTime(o.bookByText)
	if err != nil {
		return badField("bookBy", "%q is not an RFC 3339 time such as 2026-11-11T10:00:00Z", o.bookByText)
	}
	if journal.MillisOf(at) <= now {
		return bookByPassed(now)
	}
	o.bookBy = min(journal.MillisOf(at), now+journal.Millis(o.bookLater.Milliseconds()))
	o.expires = min(o.expires, o.bookBy)
	return nil
}

func bookByPassed(now journal.Millis) error {
	return badField("bookBy", "must be in the future; by the bank's clock it is %s", appendTime(nil, now))
}
