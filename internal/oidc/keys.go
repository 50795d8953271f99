package oidc

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"
)

const (
	// keysLifetime is how long fetched keys are trusted, and so how long a withdrawn one still works. Probes fetch them after half of it.
	keysLifetime = 10 * time.Minute
	// keysPause is the least time between two fetches.
	keysPause = time.Second
)

// algorithms are asymmetric, because whoever knows the client's secret could sign with the others.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

func isAccepted(algorithm string) bool {
	return slices.Contains(algorithms, jose.SignatureAlgorithm(algorithm))
}

// keySet is the result of one fetch. go-oidc's RemoteKeySet would trust a withdrawn key for ever, and wait for ever for a fetch.
type keySet struct {
	keys  []jose.JSONWebKey
	asked time.Time
}

// hasSigned reports whether one of the keys has made the signature.
func (s *keySet) hasSigned(signed *jose.JSONWebSignature) bool {
	if time.Since(s.asked) >= keysLifetime {
		return false
	}
	id := signed.Signatures[0].Header.KeyID
	return slices.ContainsFunc(s.keys, func(key jose.JSONWebKey) bool {
		if id != "" && id != key.KeyID {
			return false
		}
		_, err := signed.Verify(key)
		return err == nil
	})
}

// refreshKeys returns newer keys than old. Callers who come together share one fetch.
func (c *Client) refreshKeys(ctx context.Context, m *metadata, old *keySet) (*keySet, *fault) {
	select {
	case c.keysTurn <- struct{}{}:
		defer func() { <-c.keysTurn }()
	case <-ctx.Done():
		return nil, c.noAnswer(m.KeysURL, ctx.Err())
	}
	if present := c.keys.Load(); present != old {
		return present, nil
	}
	select {
	case <-time.After(time.Until(c.keysAsked.Add(keysPause))):
	case <-ctx.Done():
		return nil, c.noAnswer(m.KeysURL, ctx.Err())
	}
	c.keysAsked = time.Now()
	body, f := c.get(ctx, m.KeysURL)
	if f != nil {
		return nil, f
	}
	keys, err := parseKeys(body)
	if err != nil {
		return nil, badAnswer(m.KeysURL)
	}
	fresh := &keySet{keys: keys, asked: c.keysAsked}
	c.keys.Store(fresh)
	return fresh, nil
}

// parseKeys returns the public signing keys of a JWK set, and skips all that it does not understand (RFC 7517, section 5).
func parseKeys(body []byte) (keys []jose.JSONWebKey, _ error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(body, &set); err != nil {
		return nil, err
	}
	for _, text := range set.Keys {
		key, err := parseKey(text)
		if err != nil {
			continue
		}
		signs := key.Use == "" || key.Use == "sig"
		known := key.Algorithm == "" || isAccepted(key.Algorithm)
		if signs && known && key.IsPublic() {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

// parseKey ignores a key's certificate. The key is trusted because the provider publishes it, and the library would drop it for
// any flaw in the certificate, such as a negative serial number.
func parseKey(text json.RawMessage) (key jose.JSONWebKey, _ error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return key, err
	}
	for _, name := range []string{"x5c", "x5t", "x5t#S256", "x5u"} {
		delete(members, name)
	}
	bare, _ := json.Marshal(members) // they are valid JSON
	err := key.UnmarshalJSON(bare)
	return key, err
}
