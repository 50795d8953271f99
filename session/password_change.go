package session

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// ChosenMin is the least number of characters in a password that a customer chooses. NIST SP 800-63B requires 8 if
// there is a second factor, and every payment here needs one. It also requires that passwords of at least 64 characters
// are accepted (PasswordMax).
const ChosenMin = 8

// ownWordMin is the least length of a word in the customer's or the bank's name that does not count in a password.
const ownWordMin = 3

// Sealer seals secrets under the key-encryption key. *kek.Key is one.
type Sealer interface {
	Seal(purpose string, secret []byte) []byte
}

// Breached is a list of known passwords. An error means that it cannot be asked at the moment.
type Breached interface {
	Listed(password string) (bool, error)
}

// Unfit is a violation of the password policy.
type Unfit string

// The reasons. Pages use these words to choose their texts.
const (
	UnfitShort      Unfit = "short"      // fewer than ChosenMin characters
	UnfitLong       Unfit = "long"       // more than PasswordMax characters
	UnfitCharacters Unfit = "characters" // control characters, or not valid UTF-8
	UnfitOwn        Unfit = "own"        // too short without the customer's and the bank's names
	UnfitBreached   Unfit = "breached"   // on a list of known passwords
	UnfitSame       Unfit = "same"       // the same as the present one
)

// UnfitError says why nobody may have the chosen password. It matches ErrUnfit.
type UnfitError struct {
	Why Unfit
}

func (e *UnfitError) Error() string { return ErrUnfit.Error() + " (" + string(e.Why) + ")" }

// Is makes errors.Is find ErrUnfit in the error.
func (e *UnfitError) Is(target error) bool { return target == ErrUnfit }

// NewPassword is a password that the customer has chosen, hashed and sealed under the key-encryption key, and a
// reference to the one that it replaces.
type NewPassword struct {
	Replaces [sha256.Size]byte // SHA-256 of the sealed password that was checked
	Sealed   []byte
}

// PreparePassword checks the present password, and returns a change that replaces it with one that the customer has
// chosen. The change has to be confirmed by a second factor, and EnactPassword makes it. The attempt is counted
// together with sign-ins, and committed before the password is looked at (rule 9).
//
// Lists of known passwords are asked before anything is counted. If a list cannot be asked, the customer may change the
// password all the same, since there may be an urgent reason. The list is then skipped, and counted in
// netbank_password_breached_unasked_total.
//
// Errors: ErrUnfit (a *UnfitError), ErrBusy, ErrReplaced and ErrEnded (no attempt was counted), ErrWrong, ErrLocked,
// ErrUnavailable, ErrNoKey.
func (s *Store) PreparePassword(session *Session, present, chosen string, deadline time.Time) (Change, error) {
	change, err := s.preparePassword(session, present, chosen, deadline)
	if err != nil {
		s.metrics.changed(err)
	}
	return change, err
}

func (s *Store) preparePassword(session *Session, present, chosen string, deadline time.Time) (Change, error) {
	if err := s.stillInForce(session); err != nil {
		return Change{}, err
	}
	if _, err := s.sealing(s.clock()); err != nil {
		return Change{}, err
	}
	chosen, err := s.checkPolicy(session.Profile, chosen)
	if err != nil {
		return Change{}, err
	}
	passwords := passwordForms(present)
	if passwords == nil {
		return Change{}, ErrWrong // nobody can have that password, so there is nothing to count
	}
	if passwords[0] == chosen {
		return Change{}, &UnfitError{UnfitSame}
	}
	place, err := s.hasher.reserve(deadline, func() journal.CustomerID {
		if !session.KnownDevice {
			return 0
		}
		return session.Customer
	})
	if err != nil {
		return Change{}, err
	}
	defer place.release()
	stored, against, err := s.passwordOf(session.Customer)
	if err != nil {
		return Change{}, err
	}
	if err := place.await(deadline); err != nil {
		return Change{}, err
	}
	if err := s.countPassword(session, deadline); err != nil {
		return Change{}, err
	}
	place.work(func() { present = s.match(against, passwords) })
	if present == "" {
		return Change{}, ErrWrong
	}
	// The customer may begin several times, for example because no code arrives. These are no failures.
	if err := s.passed(session, nil, command.Factor_FACTOR_PASSWORD, deadline); err != nil {
		return Change{}, err
	}
	if present == chosen {
		return Change{}, &UnfitError{UnfitSame}
	}
	var phc string
	place.work(func() { phc, err = HashPasswordBy(s.deriver, chosen, s.params) })
	if err != nil {
		return Change{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return Change{Kind: PutPassword, Password: NewPassword{Replaces: sha256.Sum256(stored), Sealed: s.sealer.Seal(PasswordPurpose(session.Customer), []byte(phc))}}, nil
}

// passwordOf returns a customer's sealed password and the hash in it.
func (s *Store) passwordOf(id journal.CustomerID) ([]byte, Hash, error) {
	customer, err := s.customer(id)
	if err != nil {
		return nil, Hash{}, err
	}
	against, err := s.hashOf(&customer)
	return customer.PasswordSealed, against, err
}

// countPassword commits the attempt at the present password.
func (s *Store) countPassword(session *Session, deadline time.Time) error {
	result, err := s.submit(attemptPassword(session.Customer, session.KnownDevice), deadline)
	if err != nil {
		return err
	}
	switch result.Verdict {
	case journal.Done, journal.Repeated:
		return nil
	case journal.Locked:
		lane := journal.LaneUnknownDevice
		if session.KnownDevice {
			lane = journal.LaneKnownDevice
		}
		return lockedUntil(&result.Access, lane)
	}
	return fmt.Errorf("%w: attempt: %s", ErrUnavailable, result.Verdict)
}

// EnactPassword commits a new password, with the proof that confirms it, and returns the new session that begins with
// it. All copies of the old session's cookie, and the old password, stop working at every node. A nil proof is accepted
// only for customers without a second factor.
//
// Errors: ErrUsed and ErrPasskey (of the proof), ErrReplaced, ErrWrong (the password was changed in the meantime),
// ErrUnavailable, ErrNoKey. After ErrUnavailable the password may have been changed.
func (s *Store) EnactPassword(session *Session, c *Change, proof *journal.Proof, deadline time.Time) (SignedIn, error) {
	changed, err := s.applyPassword(session, c, proof, deadline)
	s.metrics.changed(err)
	return changed, err
}

func (s *Store) applyPassword(session *Session, c *Change, proof *journal.Proof, deadline time.Time) (SignedIn, error) {
	if c.Kind != PutPassword {
		return SignedIn{}, ErrConsent
	}
	deadline = withGrace(deadline)
	subject := c.Subject()
	body := &command.ReplacePassword{
		Customer: uint64(session.Customer), SessionEpoch: uint64(session.Epoch), Replaces: c.Password.Replaces[:], PasswordSealed: c.Password.Sealed,
		KnownDevice: session.KnownDevice, Subject: subject[:],
	}
	if proof != nil {
		body.Proof = proof.Command()
	}
	result, err := s.submit(&journal.Command{Id: commandID(), Body: &command.Command_ReplacePassword{ReplacePassword: body}}, deadline)
	if err != nil {
		return SignedIn{}, err
	}
	switch result.Verdict {
	case journal.Done, journal.Repeated:
		// If the first answer was lost, this one shows the customer's newest session, which may be a later sign-in.
		result.Access.Epoch = session.Epoch + 1
		s.directory.CatchUp(catchUpMax) // or this node would keep the old record for the pages
		return s.enter(session.Customer, session.KnownDevice, false, &result.Access)
	case journal.NoSession:
		return SignedIn{}, ErrReplaced
	case journal.NotAllowed: // it was changed in the meantime, so the one that was checked is no longer valid
		return SignedIn{}, ErrWrong
	case journal.FactorUsed:
		return SignedIn{}, ErrUsed
	case journal.FactorRefused:
		return SignedIn{}, ErrPasskey
	}
	return SignedIn{}, fmt.Errorf("%w: change of password: %s", ErrUnavailable, result.Verdict)
}

// HasEnactedPassword reports whether the customer's present password comes from this sealed change. The change was
// sealed for an earlier session, so OpenChange refuses it.
func (s *Store) HasEnactedPassword(session *Session, token []byte) bool {
	c, ok := s.openChange(token, s.clock())
	if !ok || c.Kind != PutPassword || c.customer != session.Customer {
		return false
	}
	customer, err := s.customer(session.Customer)
	return err == nil && bytes.Equal(customer.PasswordSealed, c.Password.Sealed)
}

// checkPolicy returns the normal form of a password that the customer may choose, or an *UnfitError.
func (s *Store) checkPolicy(of *Profile, chosen string) (string, error) {
	switch {
	case len(chosen) > passwordBytesMax:
		return "", &UnfitError{UnfitLong}
	case !plain(chosen):
		return "", &UnfitError{UnfitCharacters}
	}
	chosen = norm.NFC.String(chosen)
	switch n := utf8.RuneCountInString(chosen); {
	case n < ChosenMin:
		return "", &UnfitError{UnfitShort}
	case n > PasswordMax:
		return "", &UnfitError{UnfitLong}
	case utf8.RuneCountInString(without(chosen, of.Username, of.Name, s.bank)) < ChosenMin:
		return "", &UnfitError{UnfitOwn}
	}
	for _, list := range s.breached {
		switch listed, err := list.Listed(chosen); {
		case err != nil:
			s.metrics.unasked.Inc()
		case listed:
			return "", &UnfitError{UnfitBreached}
		}
	}
	return chosen, nil
}

// without removes the words of the names from a password, in upper or lower case, since attackers try them first.
func without(password string, names ...string) string {
	rest := strings.ToLower(password)
	for _, name := range names {
		for _, word := range strings.Fields(strings.ToLower(name)) {
			if utf8.RuneCountInString(word) >= ownWordMin {
				rest = strings.ReplaceAll(rest, word, "")
			}
		}
	}
	return rest
}
