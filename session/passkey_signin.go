package session

import (
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// challengeLifetime is how long after it was made a page can sign in by passkey.
const challengeLifetime = time.Duration(journal.ChallengeFor) * time.Millisecond

// unknownPasskeyAfter is the least time after which an unknown passkey is refused. It hides how long the look-up took,
// which would tell whether a customer has that name or number.
const unknownPasskeyAfter = 25 * time.Millisecond

// Purpose is what a passkey is asked for outside a session. An assertion for one purpose serves no other.
type Purpose uint8

// The purposes.
const (
	ToSignIn Purpose = iota
	ToReset          // a forgotten password
	ToFreeze
)

func consentKey(g *generation) cipher.AEAD { return g.consent }

var promptKinds = [...]kind{
	ToSignIn: {"netbank sign-in by passkey v1", challengeLifetime, consentKey},
	ToReset:  {"netbank reset by passkey v1", challengeLifetime, consentKey},
	ToFreeze: {"netbank freeze by passkey v1", challengeLifetime, consentKey},
}

// Reasons why a passkey has not signed in.
var (
	// ErrChallenge means that the page's challenge was used, is too old, or is older than the customer's last sign-in or
	// sign-out. It matches ErrUsed.
	ErrChallenge = fmt.Errorf("%w: the page's challenge is no longer valid; load the page again", ErrUsed)
	// ErrPasskeyName means that the passkey does not say whose it is. It signs in together with its user name, and matches
	// ErrPasskey.
	ErrPasskeyName = fmt.Errorf("%w: the passkey names no customer; give the user name with it", ErrPasskey)
)

// PasskeyPrompt is what a page needs to ask for a passkey that signs in.
type PasskeyPrompt struct {
	Token    string // the sealed challenge, for a field of the form
	Options  string // see PasskeySite.AssertionOptions
	Personal bool   // only the passkeys of one customer are accepted, whose browser this is
}

// Prompt returns a prompt for a passkey that confirms no payment. own may be nil. A browser that is known, by own or by its
// device cookie, is told its customer's passkeys, so that those work which are not discoverable. The only possible error is ErrNoKey.
func (s *Store) Prompt(to Purpose, own *PasskeyDevice, device []byte) (PasskeyPrompt, error) {
	if own != nil {
		return s.prompt(to, own, &Consent{})
	}
	own = new(PasskeyDevice)
	if c, _ := s.ownerOfDevice(device); len(c.Passkeys) > 0 {
		own.customer, own.passkeys = c.ID, c.Passkeys
	}
	return s.prompt(to, own, &Consent{})
}

// PromptPayment returns a prompt for a passkey that signs in and confirms a payment. Its challenge is a hash of the consent, as
// in Consent.Challenge, so the consent must name the account. The errors are those of SealConsent.
func (s *Store) PromptPayment(own *PasskeyDevice, c Consent) (PasskeyPrompt, error) {
	if err := c.check(); err != nil {
		return PasskeyPrompt{}, err
	}
	return s.prompt(ToSignIn, own, &c)
}

// prompt seals a consent, or only its bond if it is to no payment.
func (s *Store) prompt(to Purpose, own *PasskeyDevice, c *Consent) (PasskeyPrompt, error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	c.Bond = Bond{Issued: s.clock(), customer: own.customer, epoch: own.epoch}
	rand.Read(c.nonce[:])
	content := c.Bond.encode(memory.plain[:0])
	if c.Payment != (journal.PaymentID{}) {
		content = c.encode(memory.plain[:0])
	}
	token, err := s.seal(&promptKinds[to], content, memory, c.Issued)
	return PasskeyPrompt{token, s.site.AssertionOptions(to.challenge(content), own.passkeys), own.customer != 0}, err
}

func (to Purpose) challenge(content []byte) [sha256.Size]byte {
	return sha256.Sum256(append(append(make([]byte, 0, 1024), promptKinds[to].purpose...), content...))
}

// openPrompt returns what prompt has sealed, and its challenge.
func (s *Store) openPrompt(to Purpose, token []byte) (c Consent, challenge [sha256.Size]byte, err error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	now := s.clock()
	content, err := s.KeyRing.open(&promptKinds[to], token, memory, now)
	if err != nil {
		return c, challenge, ErrChallenge
	}
	if rest, ok := c.Bond.decode(content); !ok || len(rest) > 0 {
		c, err = decodeConsent(content)
	}
	if age := now.Sub(c.Issued); err != nil || age >= challengeLifetime || age < -skewMax {
		return c, challenge, ErrChallenge
	}
	return c, to.challenge(content), nil
}

// Assertion is a passkey's answer to a PasskeyPrompt, with a valid signature. Whether it was used before is for
// SignInByPasskey to find out.
type Assertion struct {
	Customer journal.CustomerID
	Consent  Consent       // what was signed; its Payment is zero if the passkey only signs in
	Proof    journal.Proof // confirms that payment

	key      [sha256.Size]byte // of the public key that verified it
	password passwordTag

	byProvider bool // as in the customer's record
}

// CheckAssertion verifies the browser's answer to the prompt with that token. username may be empty; it matters only if
// neither the prompt nor the passkey says who the customer is. Nothing is committed, and a failure counts towards no lock:
// signatures cannot be guessed, and anybody could send wrong ones.
//
// Errors: ErrMalformed, ErrChallenge, ErrPasskeyName, ErrPasskey, ErrWrong, ErrUnavailable.
func (s *Store) CheckAssertion(token, assertion []byte, username string) (Assertion, error) {
	return s.CheckAssertionTo(ToSignIn, token, assertion, username)
}

// CheckAssertionTo is CheckAssertion for any purpose.
func (s *Store) CheckAssertionTo(to Purpose, token, assertion []byte, username string) (Assertion, error) {
	began := time.Now()
	a, err := s.checkAssertion(to, token, assertion, username)
	if err != nil {
		s.passkeyTried(a.Customer, err)
	}
	if errors.Is(err, ErrPasskey) {
		time.Sleep(unknownPasskeyAfter - time.Since(began))
	}
	return a, err
}

func (s *Store) checkAssertion(to Purpose, token, assertion []byte, username string) (Assertion, error) {
	given, err := parseAssertion(assertion)
	if err != nil || !s.site.On() {
		return Assertion{}, ErrMalformed
	}
	consent, challenge, err := s.openPrompt(to, token)
	if err != nil {
		return Assertion{}, err
	}
	c, err := s.ownerOf(consent.customer, given.Response.UserHandle, username)
	if err != nil {
		return Assertion{}, err
	}
	key := passkeyOf(&c, given.RawID)
	if key == nil {
		return Assertion{Customer: c.ID}, ErrPasskey
	}
	if err := s.site.verify(given, challenge, key.PublicKey); err != nil {
		return Assertion{Customer: c.ID}, fmt.Errorf("%w: %w", ErrWrong, err)
	}
	return Assertion{c.ID, consent, s.passkeyProof(c.ID, key, given), sha256.Sum256(key.PublicKey), tagOfPassword(&c), c.ByProvider}, nil
}

// ownerOf returns the customer with the id of the prompt or, if that is 0, the one whom the handle or the user name stands for. If
// there is none, it returns the zero Customer.
func (s *Store) ownerOf(id journal.CustomerID, handle []byte, username string) (c journal.Customer, err error) {
	if id == 0 {
		id = s.openUserHandle(handle)
	}
	if id != 0 {
		c, _, err = s.directory.CustomerByID(id)
	} else {
		if username, err = NormalUsername(username); err != nil {
			return c, ErrPasskeyName
		}
		c, _, err = s.directory.Customer(username)
	}
	if err != nil {
		return c, fmt.Errorf("%w: customer: %w", ErrUnavailable, err)
	}
	return c, nil
}

// SignInByPasskey uses up an assertion and begins a session, which replaces the customer's older one. device is the
// browser's device cookie, and may be empty. If the assertion is about a payment, the same commit records that its
// confirmation may wait at this node, as an attempt at a second factor does. ForgiveCode takes that back.
//
// Errors: ErrChallenge, ErrPasskey, ErrOnlyAtProvider, ErrBlocked, ErrLocked, ErrUnavailable, ErrNoKey.
func (s *Store) SignInByPasskey(a *Assertion, device []byte, deadline time.Time) (SignedIn, error) {
	access, err := s.commitAssertion(a, deadline)
	s.passkeyTried(a.Customer, err)
	if err != nil {
		return SignedIn{}, err
	}
	return s.enter(a.Customer, s.openDevice(device, s.clock()).knows(a.Customer, a.password), false, &access)
}

func (a *Assertion) command() *command.SignInByPasskey {
	in := &command.SignInByPasskey{
		Customer: uint64(a.Customer), Credential: a.Proof.Credential, SignCount: a.Proof.SignCount, Synced: a.Proof.Synced, Checked: a.key[:],
		IssuedMs: a.Consent.Issued.UnixMilli(), AfterEpoch: uint64(a.Consent.epoch),
	}
	if a.Consent.Payment != (journal.PaymentID{}) {
		in.Subject = a.Consent.Payment[:]
	}
	return in
}

func (s *Store) commitAssertion(a *Assertion, deadline time.Time) (journal.Access, error) {
	in := a.command()
	in.BesideProvider = a.byProvider && s.passkeysBesideProvider
	result, err := s.submit(&journal.Command{Id: commandID(), Body: &command.Command_SignInByPasskey{SignInByPasskey: in}}, deadline)
	if err != nil {
		return journal.Access{}, err
	}
	switch access := result.Access; result.Verdict {
	case journal.Done:
		return access, nil
	case journal.Repeated:
		// The first answer was lost, and this one shows the customer's newest session. That is the one begun here only if it
		// is the first since the prompt.
		if access.Epoch == a.Consent.epoch+1 {
			return access, nil
		}
		err = ErrChallenge
	case journal.FactorUsed:
		err = ErrChallenge
	case journal.FactorRefused, journal.NotFound:
		err = ErrPasskey
	case journal.NotAllowed:
		err = ErrOnlyAtProvider
	case journal.Locked:
		if err = lockedUntil(&access, journal.LaneOneTimeCode); access.Blocked {
			err = ErrBlocked
		}
	default:
		err = fmt.Errorf("%w: sign-in by passkey: %s", ErrUnavailable, result.Verdict)
	}
	return journal.Access{}, err
}

// passkeyTried counts a sign-in by passkey, and logs it if the passkey was refused.
func (s *Store) passkeyTried(customer journal.CustomerID, err error) {
	s.factorTried(s.metrics.passkeys, "passkey", customer, err)
}
