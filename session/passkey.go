package session

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/go-webauthn/webauthn/protocol/webauthncose"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Bounds for passkeys and for what browsers send about them.
const (
	// AssertionMax and AttestationMax bound the JSON in bytes, apart from the room for a long id. The bank does not ask for
	// attestations that state the authenticator's model, but if one is sent, it may contain certificates.
	AssertionMax   = 4 << 10
	AttestationMax = 10 << 10

	assertionBytesMax   = AssertionMax + longIDBytes   // a passkey's assertion, as JSON
	attestationBytesMax = AttestationMax + longIDBytes // a new passkey, as JSON
	longIDBytes         = 2 << 10                      // what an id of 1,023 bytes adds
	// PasskeyWait is how long the browser gives the customer to use the authenticator.
	PasskeyWait = 3 * time.Minute
	// passkeyDepth bounds the nesting of the JSON.
	passkeyDepth = 8
)

// PasskeySite is the site whose passkeys are accepted. The zero value accepts none.
type PasskeySite struct {
	Domain string // WebAuthn's relying party id, to which the passkeys belong
	Origin string // scheme, host and port of the pages, in the form that browsers use
	Name   string // the bank's name in authenticators
}

// NewPasskeySite returns the site for pages at a public address. domain is the pages' host or a parent of it; empty
// means the host. Passkeys need a host name, and https unless that is localhost. If domain is empty and these do not
// hold, NewPasskeySite returns the zero site.
func NewPasskeySite(public, domain, name string) (PasskeySite, error) {
	u, err := url.Parse(public)
	if err != nil || u.Host == "" {
		return PasskeySite{}, fmt.Errorf("session: %q is no public address; write scheme and host, such as https://pay.bank.example", public)
	}
	host := strings.ToLower(u.Hostname())
	_, digits := netip.ParseAddr(host)
	if domain == "" {
		if digits == nil || u.Scheme != "https" && host != "localhost" {
			return PasskeySite{}, nil
		}
		domain = host
	}
	if domain != host && !strings.HasSuffix(host, "."+domain) || digits == nil {
		return PasskeySite{}, fmt.Errorf("session: passkeys of %q cannot be used at %s; name its host, or a domain that it is in", domain, public)
	}
	origin := u.Scheme + "://" + host
	if port := u.Port(); port != "" && !(u.Scheme == "https" && port == "443") && !(u.Scheme == "http" && port == "80") {
		origin += ":" + port
	}
	return PasskeySite{Domain: domain, Origin: origin, Name: name}, nil
}

// On reports whether passkeys are accepted.
func (p *PasskeySite) On() bool { return p.Domain != "" }

// algorithms are the accepted kinds of keys, the preferred one first: ECDSA on P-256, Ed25519, and RSA, which Windows'
// authenticators use.
var algorithms = [...]webauthncose.COSEAlgorithmIdentifier{webauthncose.AlgES256, webauthncose.AlgEdDSA, webauthncose.AlgRS256}

type descriptor struct {
	Type string                    `json:"type"`
	ID   protocol.URLEncodedBase64 `json:"id"`
}

func descriptors(keys []journal.Passkey) []descriptor {
	all := make([]descriptor, 0, len(keys))
	for i := range keys {
		all = append(all, descriptor{"public-key", keys[i].ID})
	}
	return all
}

// AssertionOptions returns the options for using a passkey, which the page's script passes to the browser:
// PublicKeyCredentialRequestOptionsJSON (WebAuthn level 3).
func (p *PasskeySite) AssertionOptions(challenge [sha256.Size]byte, keys []journal.Passkey) string {
	return optionsJSON(map[string]any{
		"challenge": protocol.URLEncodedBase64(challenge[:]), "rpId": p.Domain, "timeout": PasskeyWait.Milliseconds(),
		"userVerification": protocol.VerificationRequired, "allowCredentials": descriptors(keys),
	})
}

// CreationOptions returns the options for making a passkey: PublicKeyCredentialCreationOptionsJSON. The browser refuses
// to make one that the customer already has. The passkey is discoverable, unless the authenticator cannot store it; it
// then signs in only on a known device. bank is the bank's name in the authenticator.
func (s *Store) CreationOptions(session *Session, bank string, challenge [sha256.Size]byte, keys []journal.Passkey) string {
	site := s.site
	site.Name = bank
	return site.creationOptions(session, s.userHandle(session.Customer), challenge, keys)
}

func (p *PasskeySite) creationOptions(session *Session, handle []byte, challenge [sha256.Size]byte, keys []journal.Passkey) string {
	parameters := make([]map[string]any, len(algorithms))
	for i, algorithm := range algorithms {
		parameters[i] = map[string]any{"type": "public-key", "alg": algorithm}
	}
	return optionsJSON(map[string]any{
		"challenge": protocol.URLEncodedBase64(challenge[:]), "rp": map[string]string{"id": p.Domain, "name": p.Name},
		"user":             map[string]any{"id": protocol.URLEncodedBase64(handle), "name": session.Username, "displayName": session.Name},
		"pubKeyCredParams": parameters, "timeout": PasskeyWait.Milliseconds(), "attestation": protocol.PreferNoAttestation,
		"excludeCredentials":     descriptors(keys),
		"authenticatorSelection": map[string]any{"userVerification": protocol.VerificationRequired, "residentKey": protocol.ResidentKeyRequirementPreferred, "requireResidentKey": false},
	})
}

// optionsJSON encodes strings, numbers and lists of them, which cannot fail.
func optionsJSON(options map[string]any) string {
	text, err := json.Marshal(options)
	if err != nil {
		return "{}"
	}
	return string(text)
}

// CheckPasskey checks an assertion for a challenge. assertion is the browser's JSON. The attempt is committed first
// (rule 9). Nobody guesses signatures, but a customer who fails five times at any factor has to wait. The signature
// counter must have increased, unless the passkey is synced.
//
// Errors: ErrMalformed, ErrReplaced and ErrEnded (no attempt was counted), ErrPasskey, ErrWrong (after the last attempt
// also ErrLocked), ErrLocked, ErrUnavailable.
func (s *Store) CheckPasskey(session *Session, subject journal.Subject, challenge [sha256.Size]byte, assertion []byte, deadline time.Time) (proof journal.Proof, err error) {
	proof, err = s.checkPasskey(session, subject, challenge, assertion, deadline)
	s.factorTried(s.metrics.passkeys, "passkey", session.Customer, err)
	return proof, err
}

func (s *Store) checkPasskey(session *Session, subject journal.Subject, challenge [sha256.Size]byte, assertion []byte, deadline time.Time) (journal.Proof, error) {
	given, err := parseAssertion(assertion)
	if err != nil || !s.site.On() {
		return journal.Proof{}, ErrMalformed
	}
	sum := sha256.Sum256(assertion)
	tried := verifiedCode{sessionKey{session.Customer, session.Epoch}, string(sum[:])}
	access, err := s.try(session, subject, tried, command.Factor_FACTOR_PASSKEY, deadline)
	if err != nil {
		return journal.Proof{}, err
	}
	c, err := s.customer(session.Customer)
	if err != nil {
		return journal.Proof{}, err
	}
	key := passkeyOf(&c, given.RawID)
	if key == nil {
		return journal.Proof{}, ErrPasskey
	}
	if err := s.site.verify(given, challenge, key.PublicKey); err != nil {
		return journal.Proof{}, fmt.Errorf("%w: %w", wrongFactor(&access), err)
	}
	s.verified.add(tried, s.wall())
	proof := s.passkeyProof(c.ID, key, given)
	if !proof.Synced && !key.CounterAdvanced(proof.SignCount) { // after a wait, the journal cannot tell which use came first
		return journal.Proof{}, ErrPasskey
	}
	return proof, nil
}

// passkeyProof returns the proof of a verified assertion.
func (s *Store) passkeyProof(customer journal.CustomerID, key *journal.Passkey, a *protocol.ParsedCredentialAssertionData) journal.Proof {
	data := &a.Response.AuthenticatorData
	synced := data.Flags.HasBackupEligible()
	if synced && !key.CounterAdvanced(data.Counter) {
		s.failures.log(time.Now(), "session: the counter of a synced passkey has not advanced, which is usual on another device",
			"customer", customer, "counter", data.Counter, "last", key.SignCount)
	}
	return journal.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: a.RawID, SignCount: data.Counter, Synced: synced}
}

// passkeyOf returns the customer's passkey with that id, or nil.
func passkeyOf(c *journal.Customer, id []byte) *journal.Passkey {
	if at := slices.IndexFunc(c.Passkeys, func(k journal.Passkey) bool { return bytes.Equal(k.ID, id) }); at >= 0 {
		return &c.Passkeys[at]
	}
	return nil
}

func encodedChallenge(challenge [sha256.Size]byte) string {
	return protocol.URLEncodedBase64(challenge[:]).String()
}

// verify does the checks of WebAuthn level 3, 7.2: type, challenge, origin, relying party, the user's presence and
// verification, signature.
func (p *PasskeySite) verify(a *protocol.ParsedCredentialAssertionData, challenge [sha256.Size]byte, key []byte) error {
	return a.Verify(encodedChallenge(challenge), p.Domain, "", []string{p.Origin}, nil, nil, protocol.TopOriginExplicitVerificationMode,
		false, true, true, key, protocol.SignaturePolicy{})
}

// anyKeyOrder admits the authenticators in use that do not sort the keys of their CBOR maps.
var anyKeyOrder = protocol.WithResponsePolicy(protocol.ResponsePolicy{AllowNonCanonicalKeyOrder: true})

// parseAssertion parses what a browser sent. It never panics, whatever an attacker sends as CBOR and JSON: size and
// nesting are bounded before the library parses them.
func parseAssertion(text []byte) (*protocol.ParsedCredentialAssertionData, error) {
	if len(text) == 0 || len(text) > assertionBytesMax || depth(text) > passkeyDepth {
		return nil, ErrMalformed
	}
	return protocol.ParseCredentialRequestResponseBytes(text, anyKeyOrder)
}

// depth returns the deepest nesting of a JSON text. Brackets within strings count as well.
func depth(text []byte) (deepest int) {
	now := 0
	for _, c := range text {
		switch c {
		case '{', '[':
			now++
			deepest = max(deepest, now)
		case '}', ']':
			now--
		}
	}
	return deepest
}

// ErrPasskeyMade means that what the browser made is not a passkey for this customer, page and moment, or not of an
// accepted kind.
var ErrPasskeyMade = errors.New("session: no passkey for this page: its key is of a kind that is not taken, or it was made elsewhere, without the user's verification, or too long ago")

// MadePasskey checks a new passkey that a browser made for a challenge (WebAuthn level 3, 7.1). The bank does not ask
// for the authenticator's model and would not trust the answer, so the attestation statement is ignored. The result has
// no name yet.
func (s *Store) MadePasskey(challenge [sha256.Size]byte, attestation []byte) (journal.Passkey, error) {
	if !s.site.On() || len(attestation) == 0 || len(attestation) > attestationBytesMax || depth(attestation) > passkeyDepth {
		return journal.Passkey{}, ErrMalformed
	}
	made, err := protocol.ParseCredentialCreationResponseBytes(attestation, anyKeyOrder)
	if err != nil {
		return journal.Passkey{}, ErrMalformed
	}
	data := &made.Response.AttestationObject.AuthData
	err = made.Response.CollectedClientData.Verify(encodedChallenge(challenge), protocol.CreateCeremony, []string{s.site.Origin}, nil, nil, protocol.TopOriginExplicitVerificationMode, false)
	if err == nil {
		domain := sha256.Sum256([]byte(s.site.Domain))
		err = data.Verify(domain[:], nil, true, true)
	}
	if err == nil && !data.Flags.HasAttestedCredentialData() {
		err = errors.New("it holds no credential")
	}
	id, key := data.AttData.CredentialID, data.AttData.CredentialPublicKey
	limits := journal.DefaultLimits()
	switch {
	case err != nil:
	case !bytes.Equal(id, made.RawID) || len(id) == 0 || len(id) > limits.CredentialBytes:
		err = fmt.Errorf("an id of %d bytes; 1 to %d", len(id), limits.CredentialBytes)
	case len(key) == 0 || len(key) > limits.PublicKeyBytes:
		err = fmt.Errorf("a key of %d bytes; 1 to %d", len(key), limits.PublicKeyBytes)
	default:
		err = checkKeyAlgorithm(key)
	}
	if err != nil {
		return journal.Passkey{}, fmt.Errorf("%w: %w", ErrPasskeyMade, err)
	}
	return journal.Passkey{ID: id, PublicKey: key, SignCount: data.Counter}, nil
}

// checkKeyAlgorithm returns an error if the key is not of an accepted kind.
func checkKeyAlgorithm(key []byte) error {
	parsed, err := webauthncose.ParsePublicKey(key)
	if err != nil {
		return err
	}
	var algorithm int64
	switch k := parsed.(type) {
	case webauthncose.EC2PublicKeyData:
		algorithm = k.Algorithm
	case webauthncose.OKPPublicKeyData:
		algorithm = k.Algorithm
	case webauthncose.RSAPublicKeyData:
		algorithm = k.Algorithm
	}
	if !slices.Contains(algorithms[:], webauthncose.COSEAlgorithmIdentifier(algorithm)) {
		return fmt.Errorf("algorithm %d", algorithm)
	}
	return nil
}
