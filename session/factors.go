package session

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// PhonePurpose is the purpose under which the telephone number for a customer's codes is sealed with the key-encryption
// key.
func PhonePurpose(id journal.CustomerID) string { return "phone/" + strconv.FormatUint(uint64(id), 10) }

// PhoneMax bounds a telephone number (ITU-T E.164: a plus sign and 15 digits).
const PhoneMax = 16

// NormalPhone returns a telephone number in the form in which it is stored: a plus sign and 7 to 15 digits, without
// spaces, hyphens and brackets. It returns false if the number is not valid.
func NormalPhone(number string) (string, bool) {
	digits, ok := strings.CutPrefix(strings.Map(func(r rune) rune {
		if strings.ContainsRune(" -()", r) {
			return -1
		}
		return r
	}, number), "+")
	if !ok || len(digits) < 7 || len(digits) > PhoneMax-1 || strings.Trim(digits, "0123456789") != "" || digits[0] == '0' {
		return "", false
	}
	return "+" + digits, true
}

// Factors are a customer's second factors.
type Factors struct {
	TOTP     bool
	totp     []byte            // the authenticator's seed, sealed
	Phone    string            // last digits of the number for codes; empty if there is none
	phone    string            // the whole number
	sentTo   [sha256.Size]byte // of the sealed number
	Passkeys []journal.Passkey
	// For each currency, how much the authenticator's codes alone have confirmed within journal.TOTPMaxFor.
	ByTOTP []journal.Money
	// DailyLimits are the customer's own limits, which are in the same record.
	DailyLimits []journal.DailyLimit
	Headroom    []journal.Headroom // under the bank's limits
	codes       journal.Codes
}

func (s *Store) factorsOf(c *journal.Customer) (Factors, error) {
	f := Factors{TOTP: len(c.TOTPSealed) > 0, totp: c.TOTPSealed, Passkeys: c.Passkeys, ByTOTP: c.ByTOTP, DailyLimits: c.DailyLimits, Headroom: c.Headroom}
	f.codes = c.Codes
	if len(c.PhoneSealed) > 0 {
		number, err := s.phone(c)
		if err != nil {
			return Factors{}, err
		}
		f.Phone, f.phone, f.sentTo = number[len(number)-phoneShown:], number, sha256.Sum256(c.PhoneSealed)
	}
	return f, nil
}

// Received reports whether the code for a consent or change was sent to the number that the customer has now. If the bank
// has changed it since, somebody else may have the telephone, and the code is no longer valid.
func (f *Factors) Received(b *Bond) bool {
	if b.Sent.to != "" {
		return b.Sent.to == f.phone
	}
	return f.Phone != "" && uint32(b.Sent.Number) == b.phoneTag(f.phone)
}

// namesPhone is set in the number of every code, which is therefore never 0. Its last 32 bits are a phoneTag.
const namesPhone = 1 << 62

// phoneTag recognises a telephone number. There are few enough numbers to try them all, and the journal holds the tag in
// clear, so it depends on the nonce.
func (b *Bond) phoneTag(phone string) uint32 {
	sum := sha256.Sum256(append(append([]byte("netbank telephone v1"), b.nonce[:]...), phone...))
	return binary.BigEndian.Uint32(sum[:])
}

// Phone returns the telephone number for messages to the customer, or "" if there is none.
func (s *Store) Phone(session *Session) (string, error) {
	c, err := s.customer(session.Customer)
	if err != nil || len(c.PhoneSealed) == 0 {
		return "", err
	}
	return s.phone(&c)
}

// Contact returns the telephone number and the language for a message about something that a customer has confirmed in
// a session of that epoch. The number is empty if there is none, or if the id has gone to another person since.
func (s *Store) Contact(customer journal.CustomerID, epoch journal.Epoch) (phone, locale string, err error) {
	c, err := s.customer(customer)
	if errors.Is(err, ErrEnded) { // removed
		return "", "", nil
	}
	if err != nil || len(c.PhoneSealed) == 0 {
		return "", "", err
	}
	access, _, err := s.directory.Access(customer)
	if err != nil || !access.Epoch.SamePerson(epoch) {
		return "", "", err
	}
	phone, err = s.phone(&c)
	return phone, c.Locale, err
}

// OpenPhone returns a number that a customer has or had.
func (s *Store) OpenPhone(customer journal.CustomerID, sealed []byte) (string, error) {
	return s.phone(&journal.Customer{ID: customer, PhoneSealed: sealed})
}

// phoneShown is how many digits of a telephone number pages show.
const phoneShown = 4

func (s *Store) customer(id journal.CustomerID) (journal.Customer, error) {
	c, ok, err := s.directory.CustomerByID(id)
	if err != nil {
		return journal.Customer{}, fmt.Errorf("%w: customer: %w", ErrUnavailable, err)
	}
	if !ok {
		return journal.Customer{}, ErrEnded
	}
	return c, nil
}

func (s *Store) phone(c *journal.Customer) (string, error) {
	number, err := s.opener.Open(PhonePurpose(c.ID), c.PhoneSealed)
	if err == nil && (len(number) <= phoneShown || len(number) > PhoneMax) {
		err = fmt.Errorf("session: a telephone number of %d characters", len(number))
	}
	if err != nil {
		return "", fmt.Errorf("%w: %w: customer %d: %w", ErrWrong, ErrCredential, c.ID, err)
	}
	return string(number), nil
}

// CheckSentCode compares what a customer typed with the code that was sent. The attempt is committed first (rule 9).
// When the journal accepts the proof, it checks that the code is the newest, is for this subject and is used once.
//
// Errors: ErrMalformed, ErrCodeOld, ErrUsed (the customer has another telephone number now), ErrReplaced and ErrEnded (no
// attempt was counted), ErrWrong (after the last attempt also ErrLocked), ErrLocked, ErrUnavailable.
func (s *Store) CheckSentCode(session *Session, subject journal.Subject, bond *Bond, typed string, deadline time.Time) (proof journal.Proof, err error) {
	proof, err = s.checkSentCode(session, subject, bond, typed, deadline)
	s.factorTried(s.metrics.messages, "message", session.Customer, err)
	return proof, err
}

func (s *Store) checkSentCode(session *Session, subject journal.Subject, bond *Bond, typed string, deadline time.Time) (journal.Proof, error) {
	sent := &bond.Sent
	typed, ok := normalCode(typed)
	if !ok || sent.Number < 1 {
		return journal.Proof{}, ErrMalformed
	}
	if journal.MillisOf(s.clock()) >= sent.Expires() {
		return journal.Proof{}, ErrCodeOld
	}
	have, err := s.Factors(session)
	if err != nil {
		return journal.Proof{}, err
	}
	if !have.Received(bond) {
		return journal.Proof{}, ErrUsed
	}
	tried := verifiedCode{sessionKey{session.Customer, session.Epoch}, typed + strconv.FormatInt(sent.Number, 10)}
	access, err := s.try(session, subject, tried, command.Factor_FACTOR_MESSAGE, deadline)
	if err != nil {
		return journal.Proof{}, err
	}
	if subtle.ConstantTimeCompare([]byte(typed), sent.digits[:]) != 1 {
		return journal.Proof{}, wrongFactor(&access)
	}
	s.verified.add(tried, s.wall())
	return journal.Proof{Factor: command.Factor_FACTOR_MESSAGE, Step: sent.Number, SentTo: have.sentTo[:]}, nil
}

// try commits an attempt at a factor before it is checked, and returns the customer's sign-in state after it. It counts
// nothing if the same session was lately told that the same code is right, because an impatient customer's second click
// is not a second guess. Only a session in force may use up the customer's attempts.
func (s *Store) try(session *Session, subject journal.Subject, tried verifiedCode, factor command.Factor, deadline time.Time) (journal.Access, error) {
	if err := s.stillInForce(session); err != nil {
		return journal.Access{}, err
	}
	if s.verified.has(tried, s.wall()) {
		return journal.Access{}, nil
	}
	return s.attempt(session, subject, factor, deadline)
}

// wrongFactor returns ErrWrong. If this was the last attempt that the customer had, it is a *LockedError as well: this
// node's copy of the journal may not show the lock yet.
func wrongFactor(access *journal.Access) error {
	if access.Lanes[journal.LaneOneTimeCode].Failures < journal.LockAfter {
		return ErrWrong
	}
	return fmt.Errorf("%w: %w", ErrWrong, lockedUntil(access, journal.LaneOneTimeCode))
}

// attempt commits an attempt at a second factor, which is to confirm the subject.
func (s *Store) attempt(session *Session, subject journal.Subject, factor command.Factor, deadline time.Time) (journal.Access, error) {
	result, err := s.submit(attemptFactor(session, subject, factor), deadline)
	if err != nil {
		return journal.Access{}, err
	}
	switch result.Verdict {
	case journal.Done, journal.Repeated: // Repeated: the node needed two tries to commit it; it is counted once
		if result.Access.Epoch > session.Epoch { // this node lags; at the grant, a newer sign-in may no longer matter
			return journal.Access{}, ErrReplaced
		}
		return result.Access, nil
	case journal.Locked:
		return journal.Access{}, lockedUntil(&result.Access, journal.LaneOneTimeCode)
	case journal.NoSession:
		return journal.Access{}, ErrEnded
	}
	return journal.Access{}, fmt.Errorf("%w: attempt: %s", ErrUnavailable, result.Verdict)
}

// Enact commits a change of the customer's factors or daily limit, with the proof that confirms it.
//
// Errors: ErrUsed and ErrPasskey (of the proof), ErrKnown, ErrFull, ErrLast, ErrGone, ErrEnded, ErrUnavailable.
func (s *Store) Enact(session *Session, c *Change, proof journal.Proof, deadline time.Time) error {
	subject := c.Subject()
	p := proof.Command()
	cmd := &journal.Command{Id: commandID()}
	switch c.Kind {
	case AddPasskey:
		cmd.Body = &command.Command_PutPasskey{PutPasskey: &command.PutPasskey{
			Customer: uint64(session.Customer), SessionEpoch: uint64(session.Epoch), Subject: subject[:], Proof: p,
			Credential: c.Passkey.ID, PublicKey: c.Passkey.PublicKey, SignCount: c.Passkey.SignCount, Name: c.Passkey.Name,
		}}
	case DropPasskey:
		cmd.Body = &command.Command_DropPasskey{DropPasskey: &command.DropPasskey{
			Customer: uint64(session.Customer), SessionEpoch: uint64(session.Epoch), Subject: subject[:], Proof: p, Credential: c.Passkey.ID,
		}}
	case PutDailyLimit:
		set := c.Limit.command(session)
		set.Subject, set.Proof = subject[:], p
		cmd.Body = &command.Command_SetDailyLimit{SetDailyLimit: set}
	default:
		return ErrConsent
	}
	result, err := s.submit(cmd, deadline)
	if err != nil {
		return err
	}
	s.directory.CatchUp(catchUpMax) // the pages look next which factors the customer has
	switch result.Verdict {
	case journal.Exists, journal.TooMany, journal.NotAllowed, journal.NotFound:
		// The factor was right, so this is no failure. If it cannot be taken back, it costs the customer one of five tries.
		_ = s.ForgiveCode(session, subject, proof.Factor, deadline)
	}
	switch result.Verdict {
	case journal.Done, journal.Repeated:
		return nil
	case journal.FactorUsed:
		return ErrUsed
	case journal.FactorRefused:
		return ErrPasskey
	case journal.Exists:
		return ErrKnown
	case journal.TooMany:
		return ErrFull
	case journal.NotAllowed:
		return ErrLast
	case journal.NotFound:
		return ErrGone
	case journal.NoSession:
		return ErrEnded
	}
	return fmt.Errorf("%w: change of factors: %s", ErrUnavailable, result.Verdict)
}

// Reasons why factors were not changed or a code was not sent.
var (
	// ErrNoPhone means that the bank has no telephone number for this customer.
	ErrNoPhone = errors.New("session: the customer has no telephone number for codes; import the customer with one")
	// ErrTooSoon means that the customer was sent a code a moment ago, or too many of them.
	ErrTooSoon = errors.New("session: codes were sent a moment ago, or too many of them; wait, or use another factor")
	// ErrCodeOld means that the code is older than journal.CodeFor. Send another one.
	ErrCodeOld = errors.New("session: the code is older than 5 minutes; send another one")
	// ErrPasskey means that the passkey no longer belongs to the customer, or that its signature counter has not
	// increased, so that there may be a copy of it.
	ErrPasskey = errors.New("session: the passkey was removed, or its counter has not gone on; use another factor, and remove the passkey if it may have been copied")
	// ErrKnown means that the customer already has this passkey.
	ErrKnown = errors.New("session: the passkey is enrolled already")
	// ErrFull means that the customer already has the largest number of passkeys.
	ErrFull = errors.New("session: the customer has as many passkeys as one may have; remove one first")
	// ErrLast means that the customer could no longer confirm anything without this factor.
	ErrLast = errors.New("session: the last factor is not removed here; who supports customers can (netbank customers reset-factors)")
	// ErrGone means that the passkey has already been removed.
	ErrGone = errors.New("session: there is no such passkey any more")
)
