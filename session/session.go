package session

import (
	"time"

	"netbank/cluster/journal"
)

// Time limits of a session.
const (
	// IdleLimit ends a session in which the customer has done nothing. It may apply up to RenewAfter too early, since
	// the cookie is sealed anew only that often.
	IdleLimit = 5 * time.Minute
	// AbsoluteLimit ends a session however busy it is: after 30 minutes, which the journal checks as well.
	AbsoluteLimit = time.Duration(journal.SessionMax) * time.Millisecond
	// RenewAfter is the age of a cookie at which Renew makes a new one.
	RenewAfter = 15 * time.Second
	// LagMax is how long after its sign-in a session counts as in force at a node whose journal does not show it yet.
	LagMax = 5 * time.Second
	// catchUpMax is how long a request waits until this node's journal shows what it needs.
	catchUpMax = time.Second
	// skewMax is how far ahead another node's clock may have been when it sealed a cookie.
	skewMax = 10 * time.Second
)

// Session is an open session, which was in force when it was opened. It belongs to one request and does not change.
type Session struct {
	*Profile

	Customer    journal.CustomerID
	Epoch       journal.Epoch
	SignedIn    time.Time // when the session began, by the journal's time
	LastSeen    time.Time // when the cookie was sealed
	Seen        time.Time // when this request opened it
	KnownDevice bool      // the sign-in came from a known device
	Listed      bool      // the password used to sign in is on a list of known passwords on this machine
	LockedUntil time.Time // until when no second factor is accepted after too many wrong ones; zero if they are

	csrf [csrfSize]byte
}

// Profile is the part of a customer's record that pages show. Requests share it, so it must not be changed.
type Profile struct {
	Username        string
	Name            string
	ReservedMessage string
	Tier            uint8 // 0 is the best
	Accounts        []journal.Account
	Locale          string         // in which the bank writes to the customer; may be empty
	PasswordChanged journal.Millis // when the customer chose the password; 0: it is the one given by the bank
	ByProvider      bool           // the customer signs in at the bank's identity provider, and has no password here

	password   passwordTag
	origin     origin
	factors    Factors // if the origin has a revision for them
	factorsErr error
}

// BeganWithNewPassword reports whether the session began when the customer changed the password.
func (s *Session) BeganWithNewPassword() bool {
	return s.PasswordChanged == journal.MillisOf(s.SignedIn)
}

// Expires returns the earlier of the idle limit, counted from this request, and the absolute limit. Authorise takes it
// as session_expires_ms.
func (s *Session) Expires() journal.Millis {
	idle := s.Seen.Add(IdleLimit)
	if absolute := s.SignedIn.Add(AbsoluteLimit); absolute.Before(idle) {
		return journal.MillisOf(absolute)
	}
	return journal.MillisOf(idle)
}

// Account finds one of the customer's accounts by number and currency, since several accounts may share a number.
func (s *Session) Account(number, currency string) (journal.Account, bool) {
	for _, account := range s.Accounts {
		if account.Number == number && account.Currency == currency {
			return account, true
		}
	}
	return journal.Account{}, false
}
