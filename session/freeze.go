package session

import (
	"bytes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Frozen is a customer whose online access is blocked now.
type Frozen struct {
	Customer journal.CustomerID
	Epoch    journal.Epoch // of the newest session
	Before   bool          // it was blocked already
}

// Freeze blocks the online access of the session's customer, until an operator ends the block. The other methods of this
// name do so without a session. After ErrUnavailable it may be blocked or not.
//
// Errors: ErrEnded, ErrUnavailable.
func (s *Store) Freeze(session *Session, deadline time.Time) (Frozen, error) {
	return s.metrics.frozen(s.freeze(commandID(), &command.Freeze{Customer: uint64(session.Customer), SessionEpoch: uint64(session.Epoch)}, deadline))
}

// FreezeByPasskey takes an assertion that was made ToFreeze.
//
// Errors: ErrWrong, ErrUnavailable.
func (s *Store) FreezeByPasskey(a *Assertion, deadline time.Time) (Frozen, error) {
	c := &command.Freeze{Customer: uint64(a.Customer), Credential: a.Proof.Credential, Checked: a.key[:]}
	return s.metrics.frozen(s.freeze(a.Consent.commandID(a.Customer, ""), c, deadline))
}

// FreezeByPasswordOrCode takes a password and an authenticator's code, because a password manager may fill in both. Either
// freezes if it is right. It has the errors of SignIn except ErrBlocked.
//
// Each counts as an attempt at the password, unless it is empty or malformed. In the lane of second factors, a stranger's guesses
// would stop the customer's payments and end the session.
func (s *Store) FreezeByPasswordOrCode(from Client, username, password, code string, deadline time.Time) (Frozen, error) {
	return s.metrics.frozen(s.freezeByName(&from, usernameForms(username), passwordForms(password), code, deadline))
}

func (s *Store) freezeByName(from *Client, names, passwords forms, code string, deadline time.Time) (Frozen, error) {
	code, hasCode := normalCode(code)
	hasProof := hasCode || passwords != nil
	if names == nil || !hasProof {
		return Frozen{}, ErrMalformed
	}
	came := journal.MillisOf(s.clock())
	codeTime := s.wall() // the code must not age in the queue
	byPassword, place, err := s.claim(from, names, deadline)
	if err != nil {
		return Frozen{}, err
	}
	defer place.release()

	// Rule 9: both attempts are committed before either is checked. The last one before a lock goes to the code, because a
	// browser fills in the password unasked.
	byCode := byPassword
	byPassword.spareProvidersCustomer()
	if hasCode {
		if err := s.count(&byCode, deadline); err != nil {
			return Frozen{}, err
		}
	}
	if passwords == nil {
		return s.freezeByCode(&byCode, code, codeTime, deadline)
	}
	if err := s.count(&byPassword, deadline); err != nil {
		return Frozen{}, err
	}

	// The password is checked first, because only a right password clears the attempts.
	var frozen Frozen
	if _, _, err = s.checkPassword(&byPassword, place, passwords, came, deadline); err == nil {
		frozen, err = s.freezeByPassword(&byPassword, deadline)
	}
	refused := errors.Is(err, ErrWrong) || errors.Is(err, ErrLocked)
	if !refused || !hasCode {
		return frozen, err
	}
	frozen, codeErr := s.freezeByCode(&byCode, code, codeTime, deadline)
	if errors.Is(codeErr, ErrWrong) {
		return Frozen{}, err // the later attempt may have met a lock
	}
	return frozen, codeErr
}

// freezeByPassword commits the freeze after a right password.
func (s *Store) freezeByPassword(a *attempt, deadline time.Time) (Frozen, error) {
	s.byName.forget(a.username)
	commit := func() (Frozen, error) {
		return s.freeze(commandID(), &command.Freeze{Customer: uint64(a.customer), Checked: a.checked[:], KnownDevice: a.known}, withGrace(deadline))
	}
	frozen, err := commit()
	if errors.Is(err, ErrWrong) && s.followReseal(a) {
		return commit()
	}
	return frozen, err
}

// freezeByCode checks the code of a committed attempt, as of the given time, and commits the freeze.
func (s *Store) freezeByCode(a *attempt, code string, at, deadline time.Time) (Frozen, error) {
	seed, missing := s.seed(a.customer, a.totp)
	step, right := matchCode(seed, code, at) // without a seed too, so that it takes as long
	if missing != nil || !right || !a.open {
		return Frozen{}, s.refuse(a, nil)
	}
	commit := func(sealed []byte) (Frozen, error) {
		checked := sha256.Sum256(sealed)
		return s.freeze(commandID(), &command.Freeze{Customer: uint64(a.customer), Checked: checked[:], TotpStep: step}, withGrace(deadline))
	}
	frozen, err := commit(a.totp)
	if !errors.Is(err, ErrWrong) {
		return frozen, err
	}
	sealed := s.currentCustomer(a.customer).TOTPSealed
	present, _ := s.seed(a.customer, sealed)
	if resealed := bytes.Equal(present, seed) && !bytes.Equal(sealed, a.totp); resealed {
		return commit(sealed)
	}
	return Frozen{}, err
}

func (s *Store) freeze(id []byte, c *command.Freeze, deadline time.Time) (Frozen, error) {
	customer := journal.CustomerID(c.Customer)
	before, _, _ := s.directory.Access(customer) // without an answer, the customer is merely told twice
	result, err := s.submit(&journal.Command{Id: id, Body: &command.Command_Freeze{Freeze: c}}, deadline)
	if err != nil {
		return Frozen{}, err
	}
	switch result.Verdict {
	case journal.Done, journal.Repeated, journal.NoSession, journal.FactorUsed:
		// The first half of a double click has used up the session or the code. What counts is the state.
		if result.Access.Blocked {
			s.directory.CatchUp(catchUpMax) // so that this node refuses the session at once
			return Frozen{customer, result.Access.Epoch, before.Blocked || result.Verdict == journal.NoSession || result.Verdict == journal.FactorUsed}, nil
		}
		if result.Verdict == journal.NoSession {
			return Frozen{}, ErrEnded
		}
		return Frozen{}, ErrWrong
	case journal.FactorRefused, journal.NotFound, journal.NotAllowed:
		return Frozen{}, ErrWrong
	}
	return Frozen{}, fmt.Errorf("%w: freeze: %s", ErrUnavailable, result.Verdict)
}

var frozenKind = kind{"netbank freeze v1", AbsoluteLimit, func(g *generation) cipher.AEAD { return g.change }}

// SealFrozen returns a token for StillFrozen. The only possible error is ErrNoKey.
func (s *Store) SealFrozen(f Frozen) (string, error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	content := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(f.Customer)), uint64(f.Epoch))
	return s.seal(&frozenKind, content, memory, s.clock())
}

// StillFrozen reports whether the customer of a token is known to have a freeze now, and no session since the token was made.
// An operator's block is no freeze: it may end without a word to the customer. The token is from SealFrozen, or a session's cookie.
func (s *Store) StillFrozen(token []byte) bool {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	c, err := s.openCookie(token, s.clock())
	if err != nil {
		content, err := s.open(&frozenKind, token, memory, s.clock())
		if err != nil || len(content) != 16 {
			return false
		}
		c.customer, c.epoch = journal.CustomerID(binary.BigEndian.Uint64(content)), journal.Epoch(binary.BigEndian.Uint64(content[8:]))
	}
	s.directory.CatchUp(catchUpMax) // another node may have taken the freeze
	access, _, err := s.directory.Access(c.customer)
	if err != nil || !access.Blocked || access.Epoch != c.epoch {
		return false
	}
	blocks, ok := s.directory.(blockReader)
	if !ok {
		return true
	}
	block, _ := blocks.Block(c.customer)
	return block.Frozen()
}

// blockReader is a Directory that knows why a customer is blocked. Directory is released, and cannot gain the method.
type blockReader interface {
	Block(journal.CustomerID) (journal.Block, error)
}
