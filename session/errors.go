package session

import "errors"

// Reasons why a cookie opens no session. Each has its own page, since the customer has to do something different.
var (
	// ErrNoSession means that there is no cookie, that this cluster has not sealed it, or that its key is gone. The
	// customer has to sign in.
	ErrNoSession = errors.New("session: no session; sign in")
	// ErrIdle means that the customer has done nothing for five minutes, and has to sign in again.
	ErrIdle = errors.New("session: idle for more than 5 minutes; sign in again")
	// ErrExpired means that the session began more than thirty minutes ago. The customer has to sign in again.
	ErrExpired = errors.New("session: older than 30 minutes; sign in again")
	// ErrReplaced means that the customer has signed in again, here or on another device. Only one session is in force
	// at a time.
	ErrReplaced = errors.New("session: replaced by a newer sign-in of the same customer")
	// ErrNewPassword means that the customer has changed the password, which begins a new session. The old one was
	// replaced, so the error matches ErrReplaced as well. The customer may be looking at the page of the other half of
	// a double click, and must be told of the change.
	ErrNewPassword error = newPasswordError{}
	// ErrEnded means that a logout, a lock or an operator has ended the session.
	ErrEnded = errors.New("session: ended by a logout, a lock or an operator; sign in again")
	// ErrBlocked means that operators have blocked the customer's online access. The session has ended, so the error
	// matches ErrEnded as well, but signing in again does not help: the customer has to call the bank. SignIn returns it
	// only to somebody who knows the password.
	ErrBlocked error = blockedError{}
)

type newPasswordError struct{}

func (newPasswordError) Error() string {
	return "session: replaced by the one that began when the customer changed the password; sign in with the new password"
}

// Is makes errors.Is find ErrReplaced in ErrNewPassword.
func (newPasswordError) Is(target error) bool { return target == ErrReplaced }

type blockedError struct{}

func (blockedError) Error() string {
	return "session: operators have blocked the customer's online access; the customer has to call the bank"
}

// Is makes errors.Is find ErrEnded in ErrBlocked.
func (blockedError) Is(target error) bool { return target == ErrEnded }

// Reasons why a factor was not accepted.
var (
	// ErrMalformed means that no customer can have what was typed. No attempt was counted.
	ErrMalformed = errors.New("session: a user name has 1 to 64 bytes, a password at most 128 characters and a new one at least 8 bytes, both of valid UTF-8 without control characters; a one-time code has 6 digits")
	// ErrWrong means that the user name, the password or the code is wrong, or that no attempts are taken. It never
	// says which.
	ErrWrong = errors.New("session: wrong, or too many wrong attempts; try again later or from the usual device")
	// ErrLocked means that there were too many wrong attempts in a row. The error is a *LockedError, which says until
	// when.
	ErrLocked = errors.New("session: locked after too many wrong attempts in a row")
	// ErrUsed means that the one-time code was right, but that it or a later one has been used already. The customer
	// has to wait for the next one.
	ErrUsed = errors.New("session: this one-time code was used before; wait for the next one")
	// ErrBusy means that the queue for checking passwords is full or too long. No attempt was counted. The error is a
	// *BusyError, which says when to try again.
	ErrBusy = errors.New("session: too many sign-ins are waiting; no attempt was counted, try again")
	// ErrAddress means that too many wrong sign-ins have come from this address. No attempt was counted. The error is
	// an *AddressError, which says when to try again.
	ErrAddress = errors.New("session: too many wrong sign-ins from this address; no attempt was counted, try again")
	// ErrUnavailable means that the journal took no decision in time. No factor was checked, or no session was begun.
	ErrUnavailable = errors.New("session: the journal could not record the attempt; try again")
	// ErrCredential means that the customer's stored password hash or TOTP seed cannot be used. It is for the log. The
	// customer is shown ErrWrong, which such an error wraps as well.
	ErrCredential = errors.New("session: the stored credential cannot be used; import the customer again")
)

// ErrUnfit means that nobody may have the password that was chosen. No attempt was counted. The error is an
// *UnfitError, which says why.
var ErrUnfit = errors.New("session: not fit to be a password; choose another")

// Reasons why a consent was not accepted.
var (
	// ErrConsent means that the form was changed, or was not made for this session. Show the confirm page anew.
	ErrConsent = errors.New("session: the consent was not made for this session, or was changed")
	// ErrConsentExpired means that the confirm page is older than ten minutes. Show it anew.
	ErrConsentExpired = errors.New("session: the confirm page is older than 10 minutes; show it again")
)

// ErrNoKey means that the ring has no key to seal with.
var ErrNoKey = errors.New("session: no root key in the journal yet; the leader commits the first one when the cluster starts")
