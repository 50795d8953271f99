package session

import (
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// TripLifetime is how long after its departure a trip to the bank's identity provider can sign in.
const TripLifetime = challengeLifetime

// Reasons why nobody is signed in, in a bank with an identity provider.
var (
	// ErrTrip means that the trip was not begun here, was used, is too old, or is older than the customer's last sign-in or
	// sign-out. It matches ErrUsed.
	ErrTrip = fmt.Errorf("%w: the trip to the identity provider is no longer valid; begin again", ErrUsed)
	// ErrNotAtProvider means that the provider has named nobody who signs in there.
	ErrNotAtProvider = errors.New("session: no customer with this id was imported to sign in at the identity provider")
	// ErrOnlyAtProvider means that a right passkey neither signs its customer in nor resets a password. It matches ErrPasskey.
	ErrOnlyAtProvider = fmt.Errorf("%w: its customer signs in at the identity provider", ErrPasskey)
)

// Trip is a browser's way to the identity provider and back. It travels sealed, as OAuth's state, so any node can take the return.
type Trip struct {
	From string // address of the page at which it began, of at most 1,000 bytes
	Pass Pass   // of the waiting room; only In, Deferrable and Began are kept
	// SealTrip sets the rest.
	Departed time.Time
	secrets  [tripSecretsSize]byte
}

// The content of a trip, big-endian:
//
//	departed, ms (8) | in (1) | began, ms (8) | browser (16) | nonce (16) | verifier (32) | from
const (
	tripBrowserSize = 16
	tripNonceSize   = 16
	tripSecretsSize = tripBrowserSize + tripNonceSize + 32
	tripFixedSize   = 8 + 1 + 8 + tripSecretsSize
)

// A trip opens for as long as its link is valid, so that a late return still leads to its payment.
var tripKind = kind{"netbank trip to the identity provider v1", LinkLifetime, func(g *generation) cipher.AEAD { return g.pass }}

// Nonce returns the value that the provider's ID token must repeat.
func (t *Trip) Nonce() string {
	return encoding.EncodeToString(t.secrets[tripBrowserSize:][:tripNonceSize])
}

// Verifier returns the code verifier of PKCE (RFC 7636).
func (t *Trip) Verifier() string {
	return encoding.EncodeToString(t.secrets[tripBrowserSize+tripNonceSize:])
}

// BeganIn reports whether the trip began in the browser that has this cookie. A trip that another browser has begun would sign
// its victim in as somebody else, or hand a thief the victim's session.
func (t *Trip) BeganIn(browser []byte) bool {
	sum := sha256.Sum256(browser)
	return len(browser) > 0 && subtle.ConstantTimeCompare(sum[:tripBrowserSize], t.secrets[:tripBrowserSize]) == 1
}

// SealTrip begins a trip in the browser that has this random cookie. Without one, the trip only leads back. The only possible
// error is ErrNoKey.
func (r *KeyRing) SealTrip(t *Trip, browser []byte) (string, error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	t.Departed = r.now()
	rand.Read(t.secrets[:])
	sum := sha256.Sum256(browser)
	copy(t.secrets[:tripBrowserSize], sum[:])
	in := byte(0)
	switch {
	case t.Pass.In && t.Pass.Deferrable:
		in = 2
	case t.Pass.In:
		in = 1
	}
	b := binary.BigEndian.AppendUint64(memory.plain[:0], uint64(t.Departed.UnixMilli()))
	b = append(b, in)
	b = binary.BigEndian.AppendUint64(b, uint64(t.Pass.Began.UnixMilli()))
	b = append(b, t.secrets[:]...)
	b = append(b, t.From...)
	return r.seal(&tripKind, b, memory, t.Departed)
}

// OpenTrip returns what SealTrip has sealed, even after TripLifetime, or ErrTrip.
func (r *KeyRing) OpenTrip(token []byte) (*Trip, error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	b, err := r.open(&tripKind, token, memory, r.now())
	if err != nil || len(b) < tripFixedSize {
		return nil, ErrTrip
	}
	return &Trip{
		Departed: time.UnixMilli(int64(binary.BigEndian.Uint64(b))),
		Pass:     Pass{In: b[8] > 0, Deferrable: b[8] == 2, Began: time.UnixMilli(int64(binary.BigEndian.Uint64(b[9:])))},
		secrets:  [tripSecretsSize]byte(b[17:]),
		From:     string(b[tripFixedSize:]),
	}, nil
}

// SignInByProvider uses up a trip at whose end the provider has named the customer, and begins a session, which replaces the
// customer's older one. device is the browser's device cookie, and may be empty.
//
// Errors: ErrTrip, ErrNotAtProvider, ErrBlocked, ErrUnavailable, ErrNoKey.
func (s *Store) SignInByProvider(t *Trip, customer journal.CustomerID, device []byte, deadline time.Time) (SignedIn, error) {
	before, _, _ := s.directory.Access(customer) // without an answer, only a repeat is refused
	in := &command.SignInByProvider{Customer: uint64(customer), IssuedMs: t.Departed.UnixMilli()}
	result, err := s.submit(&journal.Command{Id: commandID(), Body: &command.Command_SignInByProvider{SignInByProvider: in}}, deadline)
	if err != nil {
		return SignedIn{}, err
	}
	switch result.Verdict {
	case journal.Done:
	case journal.Repeated:
		// The first answer was lost, and this one shows the customer's newest session, which somebody else may have begun.
		if result.Access.Epoch != before.Epoch+1 {
			return SignedIn{}, ErrTrip
		}
	case journal.FactorUsed:
		return SignedIn{}, ErrTrip
	case journal.NotFound, journal.NotAllowed:
		return SignedIn{}, ErrNotAtProvider
	case journal.Locked:
		return SignedIn{}, ErrBlocked
	default:
		return SignedIn{}, fmt.Errorf("%w: sign-in at the identity provider: %s", ErrUnavailable, result.Verdict)
	}
	owner, known := s.ownerOfDevice(device)
	return s.enter(customer, known && owner.ID == customer, false, &result.Access)
}

// FreezeOffer names a customer who has returned from the provider, and may freeze with one click.
type FreezeOffer struct {
	Customer journal.CustomerID
	Name     string
}

var freezeOfferKind = kind{"netbank offer to freeze v1", TripLifetime, func(g *generation) cipher.AEAD { return g.change }}

// SealFreezeOffer returns a token for the customer whom the provider has named, which opens for TripLifetime.
//
// Errors: ErrNotAtProvider, ErrUnavailable, ErrNoKey.
func (s *Store) SealFreezeOffer(customer journal.CustomerID) (string, error) {
	s.directory.CatchUp(catchUpMax) // the customer may just have moved
	if _, err := s.freezeOfferTo(customer); err != nil {
		return "", err
	}
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	now := s.clock()
	content := binary.BigEndian.AppendUint64(nil, uint64(customer))
	content = binary.BigEndian.AppendUint64(content, uint64(now.UnixMilli()))
	return s.seal(&freezeOfferKind, content, memory, now)
}

// OpenFreezeOffer opens a token from SealFreezeOffer.
//
// Errors: ErrTrip, ErrNotAtProvider, ErrUnavailable.
func (s *Store) OpenFreezeOffer(token []byte) (FreezeOffer, error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	now := s.clock()
	content, err := s.open(&freezeOfferKind, token, memory, now)
	if err != nil || len(content) != 16 {
		return FreezeOffer{}, ErrTrip
	}
	sealed := time.UnixMilli(int64(binary.BigEndian.Uint64(content[8:])))
	if now.Sub(sealed) >= TripLifetime {
		return FreezeOffer{}, ErrTrip
	}
	return s.freezeOfferTo(journal.CustomerID(binary.BigEndian.Uint64(content)))
}

func (s *Store) freezeOfferTo(id journal.CustomerID) (FreezeOffer, error) {
	customer, err := s.customer(id)
	if errors.Is(err, ErrUnavailable) {
		return FreezeOffer{}, err
	}
	if !customer.ByProvider {
		return FreezeOffer{}, ErrNotAtProvider
	}
	return FreezeOffer{Customer: id, Name: customer.Name}, nil
}

// FreezeByProvider freezes the customer whom the provider has named at the end of a trip.
//
// Errors: ErrNotAtProvider, ErrUnavailable.
func (s *Store) FreezeByProvider(customer journal.CustomerID, deadline time.Time) (Frozen, error) {
	frozen, err := s.metrics.frozen(s.freeze(commandID(), &command.Freeze{Customer: uint64(customer), ByProvider: true}, deadline))
	if errors.Is(err, ErrWrong) {
		err = ErrNotAtProvider
	}
	return frozen, err
}

// OwnerHasPassword reports whether a browser is a known device of a customer who does not sign in at the identity provider. Like
// Recognise, it authenticates nobody.
func (s *Store) OwnerHasPassword(device []byte) bool {
	owner, known := s.ownerOfDevice(device)
	return known && !owner.ByProvider
}

// PasskeySignsIn reports whether a customer's passkeys sign in, and do not only confirm.
func (s *Store) PasskeySignsIn(p *Profile) bool { return !p.ByProvider || s.passkeysBesideProvider }
