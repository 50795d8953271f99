package provider

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/go-jose/go-jose/v4"
	"golang.org/x/oauth2"
)

const (
	codeLifetime  = time.Minute
	tokenLifetime = time.Minute
	codesMax      = 100_000
)

// grant is what a code stands for.
type grant struct {
	customer  uint64
	nonce     string
	challenge string
	at        time.Time
}

// issueCode also forgets the codes that are used or too old, and the oldest if there are too many.
func (p *Provider) issueCode(g grant) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.codes) > 0 {
		if len(p.codes) < codesMax && time.Since(p.grants[p.codes[0]].at) < codeLifetime {
			break
		}
		delete(p.grants, p.codes[0])
		p.codes = p.codes[1:]
	}
	code := rand.Text()
	p.grants[code] = g
	p.codes = append(p.codes, code)
	return code
}

func (p *Provider) useCode(code string) (grant, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	g, ok := p.grants[code]
	delete(p.grants, code)
	return g, ok && time.Since(g.at) < codeLifetime
}

// exchange uses up the code even if the client is refused, as some real providers do.
func (p *Provider) exchange(w http.ResponseWriter, r *http.Request) {
	g, known := p.useCode(r.PostFormValue("code"))
	verified := oauth2.S256ChallengeFromVerifier(r.PostFormValue("code_verifier")) == g.challenge
	switch {
	case !p.isClient(r):
		writeJSON(w, http.StatusUnauthorized, map[string]string{"error": "invalid_client"})
	case r.PostFormValue("grant_type") != "authorization_code":
		writeJSON(w, http.StatusBadRequest, map[string]string{"error": "unsupported_grant_type"})
	case !known || !verified || r.PostFormValue("redirect_uri") != p.config.ReturnURL:
		writeJSON(w, http.StatusBadRequest, map[string]string{"error": "invalid_grant"})
	default:
		writeJSON(w, http.StatusOK, map[string]string{"token_type": "Bearer", "access_token": rand.Text(), "id_token": p.idToken(g)})
	}
}

func (p *Provider) isClient(r *http.Request) bool {
	id, secret, inHeader := r.BasicAuth()
	if p.config.SecretInBody {
		return !inHeader && r.PostFormValue("client_id") == p.config.ClientID && r.PostFormValue("client_secret") == p.config.ClientSecret
	}
	// RFC 6749, section 2.3.1, escapes both.
	return id == url.QueryEscape(p.config.ClientID) && secret == url.QueryEscape(p.config.ClientSecret) && !r.PostForm.Has("client_secret")
}

func (p *Provider) idToken(g grant) string {
	id := strconv.FormatUint(g.customer, 10)
	now := time.Now()
	claims := map[string]json.RawMessage{
		"iss": encode(p.config.Issuer), "aud": encode(p.config.ClientID), "sub": encode("user-" + id), "nonce": encode(g.nonce),
		"iat": encode(now.Unix()), "exp": encode(now.Add(tokenLifetime).Unix()), "auth_time": encode(g.at.Unix()),
	}
	claims[p.config.Claim] = encode(id)
	if p.config.EditClaims != nil {
		p.config.EditClaims(claims)
	}
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: p.key}, nil))
	return must(must(signer.Sign(encode(claims))).CompactSerialize())
}
