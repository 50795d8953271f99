package session

import (
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// ResetLifetime is how long a customer has to choose the new password, after the code or the passkey was accepted.
const ResetLifetime = 10 * time.Minute

var resetKind = kind{"netbank reset of a password v1", ResetLifetime, func(g *generation) cipher.AEAD { return g.change }}

// ErrReset means that the code or the passkey with which a reset began is used up or too old.
var ErrReset = fmt.Errorf("%w: the password can no longer be reset with it; begin again", ErrUsed)

// Reset is the permission to set a password without the present one. It travels sealed, as a Bond and the command that lacks
// only the password. Its bearer can take over the account, so it belongs in a cookie and never in an address.
type Reset struct {
	Customer journal.CustomerID
	Epoch    journal.Epoch // of the newest session when it was given
	Profile  Profile
	Factors  Factors // only while it NeedsFactor
	Used     bool    // a password has been set with it, or the customer has got in otherwise

	bond    Bond
	command *command.ResetPassword
}

// BeginResetByCode checks a reset code, and returns a sealed Reset. The journal counts and compares in one entry (rule 9). A
// user name that nobody has costs the same entry, and gets the same answer as a wrong code.
//
// Errors: ErrMalformed, ErrBusy and ErrAddress (nothing was tried), ErrWrong, ErrBlocked, ErrLocked and ErrRecoveryNeeded (the
// code was right), ErrUnavailable, ErrNoKey.
func (s *Store) BeginResetByCode(from Client, username, code string, deadline time.Time) (token string, err error) {
	defer func() { s.metrics.resetRefused(err) }()
	names := usernameForms(username)
	number, ok := parseResetCode(code)
	if names == nil || !ok {
		return "", ErrMalformed
	}
	a, place, err := s.claim(&from, names, deadline)
	if err != nil {
		return "", err
	}
	defer place.release()
	token, err = s.beginReset(&command.ResetPassword{Customer: uint64(a.customer), CodeDigests: s.resetDigests(a.customer, number)}, ErrWrong, deadline)
	if errors.Is(err, ErrWrong) {
		s.byAddress.count(a.from, 1, journal.MillisOf(s.clock()))
		s.attemptFailed("session: a reset code was refused", &a, err)
	}
	return token, err
}

// BeginResetByPasskey returns a sealed Reset for an assertion that was made ToReset. ResetPassword uses it up.
//
// Errors: ErrChallenge, ErrPasskey, ErrOnlyAtProvider, ErrBlocked, ErrLocked, ErrUnavailable, ErrNoKey.
func (s *Store) BeginResetByPasskey(a *Assertion, deadline time.Time) (token string, err error) {
	token, err = s.beginReset(&command.ResetPassword{Customer: uint64(a.Customer), Passkey: a.command()}, ErrPasskey, deadline)
	if a.byProvider && errors.Is(err, ErrRecoveryNeeded) {
		err = ErrOnlyAtProvider
	}
	s.metrics.resetRefused(err)
	return token, err
}

func (s *Store) beginReset(c *command.ResetPassword, refused error, deadline time.Time) (string, error) {
	access, err := s.commitReset(commandID(), c, refused, deadline)
	if errors.Is(err, errFactorNeeded) {
		c.Proof = new(command.Proof) // CheckResetFactor fills it in
	} else if err != nil {
		return "", err
	}
	bond := Bond{Issued: s.clock(), customer: journal.CustomerID(c.Customer), epoch: access.Epoch}
	rand.Read(bond.nonce[:])
	return s.sealReset(&bond, c)
}

var errFactorNeeded = errors.New("session: the reset code needs a second factor")

func (s *Store) sealReset(bond *Bond, c *command.ResetPassword) (string, error) {
	encoded, err := c.MarshalVT()
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	return s.seal(&resetKind, append(bond.encode(memory.plain[:0]), encoded...), memory, s.clock())
}

// commitReset submits the command. refused is the error for a code or a passkey that is not the customer's.
func (s *Store) commitReset(id []byte, c *command.ResetPassword, refused error, deadline time.Time) (journal.Access, error) {
	result, err := s.submit(&journal.Command{Id: id, Body: &command.Command_ResetPassword{ResetPassword: c}}, deadline)
	if err != nil {
		return journal.Access{}, err
	}
	switch result.Verdict {
	case journal.Done, journal.Repeated:
		return result.Access, nil
	case journal.FactorNeeded:
		return result.Access, errFactorNeeded
	case journal.NotAllowed:
		err = ErrRecoveryNeeded
	case journal.TooMany:
		err = ErrTooSoon
	case journal.FactorRefused, journal.NotFound:
		err = refused
	case journal.FactorUsed:
		err = ErrChallenge
	case journal.Locked:
		if err = ErrBlocked; !result.Access.Blocked {
			err = lockedUntil(&result.Access, journal.LaneOneTimeCode)
		}
	default:
		err = fmt.Errorf("%w: reset of a password: %s", ErrUnavailable, result.Verdict)
	}
	return journal.Access{}, err
}

// OpenReset returns the Reset in a token, or ErrReset or ErrUnavailable.
func (s *Store) OpenReset(token []byte) (*Reset, error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	now, r := s.clock(), &Reset{command: new(command.ResetPassword)}
	content, err := s.KeyRing.open(&resetKind, token, memory, now)
	rest, ok := r.bond.decode(content)
	if err != nil || !ok || r.bond.expired(ResetLifetime, now) || r.command.UnmarshalVT(rest) != nil {
		return nil, ErrReset
	}
	r.Customer, r.Epoch = r.bond.customer, r.bond.epoch
	record, err := s.customer(r.Customer)
	if err != nil {
		return nil, err
	}
	access, _, err := s.directory.Access(r.Customer) // after the record: an import may give the id to another person in between
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: reset of a password: %w", ErrUnavailable, err)
	case !access.Epoch.SamePerson(r.Epoch):
		return nil, ErrReset
	}
	r.Profile, r.Used = profileOf(&record), access.Epoch > r.Epoch
	if r.NeedsFactor() {
		if r.Factors, err = s.factorsOf(&record); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		r.bond.Sent = s.ResetCodeState(r).Code // the answer with the newest token may not have reached the browser
	}
	return r, nil
}

// ResetPassword sets the password that the customer has chosen, under the rules of PreparePassword, and ends the session. It
// may be repeated with the same password, as by a double click or after ErrUnavailable, and then takes effect once.
//
// Errors: ErrUnfit (a *UnfitError), ErrBusy, ErrReset, ErrRecoveryNeeded, ErrChallenge, ErrBlocked, ErrLocked, ErrUnavailable.
func (s *Store) ResetPassword(r *Reset, chosen string, deadline time.Time) (err error) {
	defer func() { s.metrics.resets.WithLabelValues(outcomeOf(err)).Inc() }()
	if chosen, err = s.checkPolicy(&r.Profile, chosen); err != nil {
		return err
	}
	place, err := s.hasher.reserve(deadline, func() journal.CustomerID { return r.Customer })
	if err != nil {
		return err
	}
	defer place.release()
	if err := place.await(deadline); err != nil {
		return err
	}
	var phc string
	place.work(func() { phc, err = HashPasswordBy(s.deriver, chosen, s.params) })
	if place.release(); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	r.command.PasswordSealed = s.sealer.Seal(PasswordPurpose(r.Customer), []byte(phc))
	if _, err = s.commitReset(r.bond.commandID(r.Customer, chosen), r.command, ErrReset, withGrace(deadline)); err == nil {
		s.directory.CatchUp(catchUpMax) // the customer signs in next
	}
	return err
}

// commandID returns the id of a command that the journal is to carry out once for this bond and text. The nonce is never
// outside a seal, so the id tells nothing about the text.
func (b *Bond) commandID(customer journal.CustomerID, text string) []byte {
	seed := append([]byte("netbank command v1"), b.nonce[:]...)
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(seed, uint64(customer)), text...))
	return sum[:len(journal.CommandID{})]
}
