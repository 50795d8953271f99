package oidc

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"math/big"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"netbank/internal/lab/provider"
)

func newKey(id string) jose.JSONWebKey {
	_, private, _ := ed25519.GenerateKey(rand.Reader)
	return jose.JSONWebKey{Key: private, KeyID: id, Algorithm: "EdDSA"}
}

// publish replaces the provider's published keys.
func (r *rig) publish(keys ...jose.JSONWebKey) {
	r.handle(provider.KeysPath, answerWith(http.StatusOK, string(encode(jose.JSONWebKeySet{Keys: keys}))))
}

// replaceTokens gives the payloads of the provider's tokens another signature.
func (r *rig) replaceTokens(sign func(payload []byte) string) {
	r.rewrite(provider.TokenPath, func(answer claims) {
		payload, _ := base64.RawURLEncoding.DecodeString(strings.Split(string(answer["id_token"]), ".")[1])
		answer["id_token"] = encode(sign(payload))
	})
}

func (r *rig) signWith(key jose.JSONWebKey) {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key}, nil)
	r.must(err)
	r.replaceTokens(func(payload []byte) string {
		signed, _ := signer.Sign(payload)
		token, _ := signed.CompactSerialize()
		return token
	})
}

func TestANewKeyIsAcceptedAtOnce(t *testing.T) {
	private, _ := rsa.GenerateKey(rand.Reader, 2048)
	running(t, func(r *rig) {
		for _, key := range []jose.JSONWebKey{newKey("a"), newKey("a"), newKey(""), {Key: private, KeyID: "b", Algorithm: "RS256"}} {
			r.publish(key.Public())
			r.signWith(key)
			r.wantAccepted()
		}
	})
}

func TestAWithdrawnKeyIsRefusedWithinTenMinutes(t *testing.T) {
	f := func(withdraw func(*rig), want error, why string) {
		t.Helper()
		running(t, func(r *rig) {
			withdraw(r)
			time.Sleep(10 * time.Minute)
			r.wantRefused(want, why)
		})
	}
	f(func(r *rig) { r.publish(new(newKey("other")).Public()) }, ErrToken, "published keys")
	f(func(r *rig) { r.handle(provider.KeysPath, answerWith(http.StatusBadGateway, "")) }, ErrUnavailable, "status 502")
}

func TestAShortOutageOfTheKeysStopsNobody(t *testing.T) {
	running(t, func(r *rig) {
		r.handle(provider.KeysPath, hang)
		time.Sleep(keysLifetime - time.Minute)
		r.wantUp(true, "")
		r.wantAccepted()
		time.Sleep(2 * time.Minute)
		r.wantUp(false, "provider-unreachable", "/keys")
	})
}

func TestKeysOfUnknownTypeAreSkipped(t *testing.T) {
	simulate(t, nil, func(r *rig) {
		r.rewrite(provider.KeysPath, func(set claims) {
			unknown := `[{"kty":"AKP","alg":"ML-DSA-44"},{"kty":"EC","crv":"secp256k1","x":"AA","y":"AA"},{"kty":"RSA"},7,`
			set["keys"] = json.RawMessage(unknown + string(set["keys"][1:]))
		})
		r.run()
		r.wantAccepted()
	})
}

func TestAKeyIsUsedWhateverItsCertificateIs(t *testing.T) {
	f := func(edit func(key claims)) {
		t.Helper()
		simulate(t, nil, func(r *rig) {
			r.rewrite(provider.KeysPath, func(set claims) {
				var keys []claims
				r.must(json.Unmarshal(set["keys"], &keys))
				edit(keys[0])
				set["keys"] = encode(keys)
			})
			r.run()
			r.wantUp(true, "")
			r.wantAccepted()
			r.signWith(newKey(""))
			r.wantRefused(ErrToken, "published keys")
		})
	}
	f(set("x5c", `["`+certificateWithNegativeSerial(t)+`"]`))
	f(set("x5c", `["-----BEGIN CERTIFICATE-----"]`))
	f(set("x5c", `"not a list"`))
	f(set("x5t", `"cGFkZGVk=="`))
	f(set("x5t#S256", `"c2hvcnQ"`))
	f(set("x5u", `"://"`))
}

// certificateWithNegativeSerial sets the sign bit itself, because package x509 makes no such certificate.
func certificateWithNegativeSerial(t *testing.T) string {
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	serial := []byte("serial")
	template := &x509.Certificate{SerialNumber: new(big.Int).SetBytes(serial)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	der[bytes.Index(der, serial)] |= 0x80
	return base64.StdEncoding.EncodeToString(der)
}

func TestOnlyAPublishedAsymmetricSigningKeyCounts(t *testing.T) {
	running(t, func(r *rig) {
		shared := jose.JSONWebKey{Key: []byte(strings.Repeat("k", 32)), Algorithm: "HS256"}
		forEncryption := newKey("e")
		forEncryption.Use = "enc"
		r.publish(shared, forEncryption.Public(), new(newKey("a")).Public())
		r.signWith(shared)
		r.wantRefused(ErrToken, "signed with RSA")
		r.replaceTokens(func(payload []byte) string {
			return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString(payload) + "."
		})
		r.wantRefused(ErrToken, "signed with RSA")
		r.signWith(forEncryption)
		r.wantRefused(ErrToken, "published keys")
		r.signWith(newKey("a"))
		r.wantRefused(ErrToken, "published keys")
	})
}

func TestAFetchOfKeysThatHangsEndsAfterFiveSecondsAndTheNextWorks(t *testing.T) {
	running(t, func(r *rig) {
		time.Sleep(time.Minute)
		key := newKey("new")
		r.signWith(key)
		r.handle(provider.KeysPath, hang)
		start := time.Now()
		r.wantRefused(ErrUnavailable, "in time")
		if took := time.Since(start); took != 5*time.Second {
			r.Errorf("it has taken %v", took)
		}
		r.publish(key.Public())
		r.wantAccepted()
	})
}

func TestKeysAreFetchedAtMostOnceASecond(t *testing.T) {
	running(t, func(r *rig) {
		r.signWith(newKey("unknown"))
		start := time.Now()
		var all sync.WaitGroup
		for range 20 {
			all.Go(func() {
				for range 3 {
					if _, err := r.signIn(); !errors.Is(err, ErrToken) {
						r.Errorf("got %v", err)
					}
				}
			})
		}
		all.Wait()
		if got := r.count(provider.KeysPath); got > 1+int(time.Since(start).Seconds()) {
			r.Errorf("%d fetches in %v", got, time.Since(start))
		}
	})
}

func FuzzOnlyPublicKeysAreKept(f *testing.F) {
	key := newKey("a")
	f.Add([]byte(encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key, key.Public(), {Key: []byte("shared")}}})))
	f.Fuzz(func(t *testing.T, body []byte) {
		keys, _ := parseKeys(body)
		for _, key := range keys {
			if !key.IsPublic() {
				t.Errorf("%T is kept", key.Key)
			}
		}
	})
}
