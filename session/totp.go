package session

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Parameters of one-time codes (RFC 6238 with HMAC-SHA-1, as authenticator apps use).
const (
	CodeDigits = 6
	CodeStep   = 30 * time.Second
	// codeWindow is by how many steps the customer's clock may be off, either way.
	codeWindow = 1
	// SeedMin and SeedMax bound a seed in bytes. RFC 4226 requires at least 16 and recommends 20.
	SeedMin = 16
	SeedMax = 64
)

// TOTPPurpose is the purpose under which a customer's raw seed is sealed with the key-encryption key.
func TOTPPurpose(id journal.CustomerID) string { return "totp/" + strconv.FormatUint(uint64(id), 10) }

// CheckCode checks a one-time code and returns its time step. The attempt is committed before the code is looked at
// (rule 9), and names the subject, which is what the code is to confirm. The Authorise command that names the step uses it up
// and clears the attempt. If there is no such command, because the gate has refused, call ForgiveCode. For one subject, a
// correct code is counted once, however often the session sends it while it is valid. The factors are those that the journal
// has now: whoever asks first whether a code may confirm this already holds them, and another node would have to be asked
// again.
//
// Errors: ErrMalformed, ErrReplaced and ErrEnded (no attempt was counted), ErrWrong (after the last attempt also
// ErrLocked), ErrLocked, ErrUsed, ErrUnavailable.
func (s *Store) CheckCode(session *Session, subject journal.Subject, have *Factors, code string, deadline time.Time) (step int64, err error) {
	step, err = s.checkCode(session, subject, have, code, deadline)
	s.factorTried(s.metrics.codes, "totp", session.Customer, err)
	return step, err
}

// ForgiveCode clears the customer's attempts at one-time codes, if a factor was accepted but its subject was refused before
// anything was granted. A correct code must not count as a failure, however often the core has no room. The
// customer can send the code again. After ErrUnavailable the attempt stays counted, which costs the customer one of five
// tries.
func (s *Store) ForgiveCode(session *Session, subject journal.Subject, factor command.Factor, deadline time.Time) error {
	if err := s.passed(session, subject[:], factor, deadline); err != nil {
		return err
	}
	s.verified.forget(sessionKey{session.Customer, session.Epoch})
	return nil
}

// passed clears the attempts at passwords or at one-time codes, depending on the factor that was right.
func (s *Store) passed(session *Session, subject []byte, factor command.Factor, deadline time.Time) error {
	result, err := s.submit(&journal.Command{Id: commandID(), Body: &command.Command_FactorPassed{FactorPassed: &command.FactorPassed{
		Customer: uint64(session.Customer), SessionEpoch: uint64(session.Epoch), Factor: factor, KnownDevice: session.KnownDevice, Subject: subject,
	}}}, deadline)
	switch {
	case err != nil:
		return err
	case result.Verdict == journal.NoSession:
		return ErrReplaced
	case result.Verdict != journal.Done && result.Verdict != journal.Repeated:
		return fmt.Errorf("%w: factor passed: %s", ErrUnavailable, result.Verdict)
	}
	return nil
}

func (s *Store) checkCode(session *Session, subject journal.Subject, have *Factors, code string, deadline time.Time) (int64, error) {
	// Only a session in force may use up the customer's attempts.
	if err := s.stillInForce(session); err != nil {
		return 0, err
	}
	code, ok := normalCode(code)
	if !ok {
		return 0, ErrMalformed
	}
	seed, err := s.seed(session.Customer, have.totp)
	if err != nil {
		return 0, err
	}
	at := s.wall()
	tried := verifiedCode{sessionKey{session.Customer, session.Epoch}, string(subject[:]) + code}
	if s.verified.has(tried, at) {
		// An impatient customer's second click is not a second guess.
		access, _, err := s.directory.Access(session.Customer)
		if err != nil {
			return 0, fmt.Errorf("%w: code: %w", ErrUnavailable, err)
		}
		return compareCode(seed, code, at, access.TOTPStep)
	}
	access, err := s.attempt(session, subject, command.Factor_FACTOR_TOTP, deadline)
	if err != nil {
		return 0, err
	}
	step, err := compareCode(seed, code, at, access.TOTPStep)
	switch {
	case err == nil:
		s.verified.add(tried, at)
	case errors.Is(err, ErrWrong):
		err = wrongFactor(&access)
	}
	return step, err
}

// compareCode compares a code. It refuses all steps up to the last one that was used.
func compareCode(seed []byte, code string, at time.Time, spent int64) (int64, error) {
	step, ok := matchCode(seed, code, at)
	switch {
	case !ok:
		return 0, ErrWrong
	case step <= spent:
		return 0, ErrUsed
	}
	return step, nil
}

func (s *Store) seed(id journal.CustomerID, sealed []byte) ([]byte, error) {
	if len(sealed) == 0 {
		return nil, ErrWrong // the customer has no authenticator, so no code is correct
	}
	seed, err := s.opener.Open(TOTPPurpose(id), sealed)
	if err == nil && (len(seed) < SeedMin || len(seed) > SeedMax) {
		err = fmt.Errorf("session: a TOTP seed of %d bytes; %d to %d", len(seed), SeedMin, SeedMax)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w: customer %d: %w", ErrWrong, ErrCredential, id, err)
	}
	return seed, nil
}

// matchCode looks for a code in the window around now and returns the latest step that has it. It takes the same time
// for every step.
func matchCode(seed []byte, code string, now time.Time) (step int64, ok bool) {
	typed, err := strconv.ParseUint(code, 10, 31)
	if err != nil || len(code) != CodeDigits {
		return 0, false
	}
	// RFC 4226, 5.3. One keyed hash serves all steps: this is the dearest part of a confirmation's checks.
	mac, memory := hmac.New(sha1.New, seed), make([]byte, 0, sha1.Size)
	current := now.Unix() / int64(CodeStep/time.Second)
	found := 0
	for i := int64(-codeWindow); i <= codeWindow; i++ {
		mac.Reset()
		mac.Write(binary.BigEndian.AppendUint64(memory, uint64(current+i)))
		sum := mac.Sum(memory)
		want := (binary.BigEndian.Uint32(sum[sum[sha1.Size-1]&0xf:]) & math.MaxInt32) % 1_000_000
		same := subtle.ConstantTimeEq(int32(want), int32(typed))
		step = int64(subtle.ConstantTimeSelect(same, int(current+i), int(step)))
		found |= same
	}
	return step, found == 1
}
