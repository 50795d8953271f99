// Package passkeytest is an authenticator for tests and benchmarks. It makes passkeys and assertions in the form that a
// browser sends, and can be told to make mistakes. It is not part of the product.
package passkeytest

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
)

// Authenticator holds passkeys, like a customer's device, and acts as the browser in front of it.
type Authenticator struct {
	Origin   string // origin of the page in the browser
	Counts   bool   // whether it keeps a signature counter
	Count    uint32 // the last value of the counter
	Careless bool   // it does not verify the user
	Synced   bool   // its passkeys are backed up, and so may be on several devices
	Unsorted bool   // the keys of its CBOR maps are not in canonical order
	IDBytes  int    // size of the ids of new passkeys; 0 means 32
	// Handle replaces the user handle that the site gives to new passkeys, if it is not nil. With an empty one they are not
	// discoverable.
	Handle []byte

	keys []passkey // oldest first
}

type passkey struct {
	id, handle string // in base64url
	key        *ecdsa.PrivateKey
}

// New returns an authenticator that counts, behind a browser at this origin.
func New(origin string) *Authenticator {
	return &Authenticator{Origin: origin, Counts: true}
}

// Flags of authenticator data (WebAuthn level 3, 6.1).
const (
	present  = 1 << 0
	verified = 1 << 2
	backedUp = 1<<3 | 1<<4 // eligible, and done
	attested = 1 << 6
)

type options struct {
	Challenge string `json:"challenge"`
	RPID      string `json:"rpId"`
	RP        struct {
		ID string `json:"id"`
	} `json:"rp"`
	User             identified   `json:"user"`
	AllowCredentials []identified `json:"allowCredentials"`
}

type identified struct {
	ID string `json:"id"`
}

func read(text string) (o options, err error) {
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		return o, fmt.Errorf("passkeytest: the options: %w", err)
	}
	if o.RPID == "" {
		o.RPID = o.RP.ID
	}
	return o, nil
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

// data returns authenticator data without an attested credential.
func (a *Authenticator) data(domain string, flags byte) []byte {
	if !a.Careless {
		flags |= verified
	}
	if a.Synced {
		flags |= backedUp
	}
	if a.Counts {
		a.Count++
	}
	sum := sha256.Sum256([]byte(domain))
	return binary.BigEndian.AppendUint32(append(sum[:], flags|present), a.Count)
}

func (a *Authenticator) client(ceremony, challenge string) []byte {
	text, _ := json.Marshal(map[string]any{"type": ceremony, "challenge": challenge, "origin": a.Origin, "crossOrigin": false})
	return text
}

// Create makes a passkey for CreationOptions, and returns the browser's RegistrationResponseJSON.
func (a *Authenticator) Create(creation string) (string, error) {
	o, err := read(creation)
	if err != nil {
		return "", err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", err
	}
	point, err := key.PublicKey.Bytes() // 4, x, y
	if err != nil {
		return "", err
	}
	id := make([]byte, cmp.Or(a.IDBytes, 32))
	rand.Read(id)
	if a.Handle != nil {
		o.User.ID = encode(a.Handle)
	}
	a.keys = append(a.keys, passkey{encode(id), o.User.ID, key})
	data := append(a.data(o.RPID, attested), make([]byte, 16)...) // an empty AAGUID
	data = append(binary.BigEndian.AppendUint16(data, uint16(len(id))), id...)
	// COSE_Key (RFC 9053, 7.1.1): kty EC2, alg ES256, crv P-256, x, y.
	if a.Unsorted {
		data = append(data, 0xa5, 0x03, 0x26, 0x01, 0x02)
	} else {
		data = append(data, 0xa5, 0x01, 0x02, 0x03, 0x26)
	}
	data = append(data, 0x20, 0x01, 0x21, 0x58, 0x20)
	data = append(append(append(data, point[1:33]...), 0x22, 0x58, 0x20), point[33:]...)
	// {"fmt": "none", "attStmt": {}, "authData": bytes} in CBOR.
	object := append([]byte{0xa3, 0x63}, "fmt"...)
	object = append(append(object, 0x64), "none"...)
	object = append(append(object, 0x67), "attStmt"...)
	object = append(append(append(object, 0xa0), 0x68), "authData"...)
	if len(data) < 256 { // CTAP2 asks for the shortest form of a length
		object = append(object, 0x58, byte(len(data)))
	} else {
		object = binary.BigEndian.AppendUint16(append(object, 0x59), uint16(len(data)))
	}
	object = append(object, data...)
	text, err := json.Marshal(map[string]any{
		"id": encode(id), "rawId": encode(id), "type": "public-key", "clientExtensionResults": map[string]any{},
		"response": map[string]any{"clientDataJSON": encode(a.client("webauthn.create", o.Challenge)), "attestationObject": encode(object)},
	})
	return string(text), err
}

// Get signs the challenge of AssertionOptions with its oldest passkey that they allow, or with a discoverable one if they
// name none. It returns the browser's AuthenticationResponseJSON.
func (a *Authenticator) Get(request string) (string, error) {
	o, err := read(request)
	if err != nil {
		return "", err
	}
	at := slices.IndexFunc(a.keys, func(k passkey) bool {
		return slices.Contains(o.AllowCredentials, identified{k.id}) || len(o.AllowCredentials) == 0 && k.handle != ""
	})
	if at < 0 {
		return "", fmt.Errorf("passkeytest: none of the %d passkeys that are allowed is here", len(o.AllowCredentials))
	}
	k := a.keys[at]
	data, client := a.data(o.RPID, 0), a.client("webauthn.get", o.Challenge)
	sum := sha256.Sum256(client)
	digest := sha256.Sum256(append(append([]byte{}, data...), sum[:]...))
	signature, err := ecdsa.SignASN1(rand.Reader, k.key, digest[:])
	if err != nil {
		return "", err
	}
	response := map[string]any{"clientDataJSON": encode(client), "authenticatorData": encode(data), "signature": encode(signature)}
	if k.handle != "" {
		response["userHandle"] = k.handle
	}
	text, err := json.Marshal(map[string]any{"id": k.id, "rawId": k.id, "type": "public-key", "clientExtensionResults": map[string]any{}, "response": response})
	return string(text), err
}
