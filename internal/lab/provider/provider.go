package provider

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/go-jose/go-jose/v4"
)

// The paths below the issuer.
const (
	DiscoveryPath = "/.well-known/openid-configuration"
	SignInPath    = "/authorize"
	TokenPath     = "/token"
	KeysPath      = "/keys"
	SignOutPath   = "/logout"
)

const formBytesMax = 16 << 10

// Config configures a Provider.
type Config struct {
	Issuer       string // the address at which it is served; it may have a path
	ClientID     string
	ClientSecret string
	SecretInBody bool // it accepts client_secret_post, and not client_secret_basic
	ReturnURL    string
	SignedOutURL string
	Claim        string // gets the customer's id, as a string
	Authenticate func(username, password string) (customer uint64, ok bool)
	Capacity     float64 // see SetCapacity
	// KeepsFirst refuses a second person in a browser until the first has signed out, as Keycloak does.
	KeepsFirst bool
	// EditClaims, if set, may change the claims of an ID token before it is signed.
	EditClaims func(claims map[string]json.RawMessage)
}

// Counts says what a Provider has done since it was made.
type Counts struct {
	Served   uint64 // forms that have used the capacity, also those whose browser had given up
	SignedIn uint64 // browsers that were sent back with a code
	Waiting  int    // forms in the queue
}

// Provider is the simulated provider. It is safe for concurrent use.
type Provider struct {
	config   Config
	base     string // the issuer without a slash at its end
	basePath string
	key      jose.JSONWebKey
	queue    queue
	down     atomic.Bool
	signedIn atomic.Uint64

	mu     sync.Mutex
	grants map[string]grant // by code
	codes  []string         // oldest first, also used ones
}

// New returns a provider with a new signing key. It panics if the issuer is not a URL.
func New(c Config) *Provider {
	base := strings.TrimSuffix(c.Issuer, "/")
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	return &Provider{
		config: c, base: base, basePath: must(url.Parse(base)).Path, queue: queue{rate: c.Capacity}, grants: make(map[string]grant),
		key: jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: string(jose.ES256), Use: "sig"},
	}
}

// SetCapacity sets how many forms are served in a second, also of those that wait already. 0 means no limit.
func (p *Provider) SetCapacity(perSecond float64) {
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	p.queue.rate = perSecond
}

// SetDown makes the provider answer every request with 503, or ends that.
func (p *Provider) SetDown(down bool) { p.down.Store(down) }

// Counts returns the present counts.
func (p *Provider) Counts() Counts {
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	return Counts{Served: p.queue.served, SignedIn: p.signedIn.Load(), Waiting: len(p.queue.waiting)}
}

// ServeHTTP implements http.Handler. It expects the whole path, with that of the issuer.
func (p *Provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	r.Body = http.MaxBytesReader(w, r.Body, formBytesMax)
	if p.down.Load() {
		show(w, r, http.StatusServiceUnavailable, page{Alert: "down"})
		return
	}
	switch r.URL.Path {
	case p.basePath + DiscoveryPath:
		p.describe(w)
	case p.basePath + KeysPath:
		writeJSON(w, http.StatusOK, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{p.key.Public()}})
	case p.basePath + SignInPath:
		p.signIn(w, r)
	case p.basePath + TokenPath:
		p.exchange(w, r)
	case p.basePath + SignOutPath:
		p.signOut(w, r)
	default:
		http.NotFound(w, r)
	}
}

func (p *Provider) describe(w http.ResponseWriter) {
	method := "client_secret_basic"
	if p.config.SecretInBody {
		method = "client_secret_post"
	}
	writeJSON(w, http.StatusOK, map[string]json.RawMessage{
		"issuer":                                encode(p.config.Issuer),
		"authorization_endpoint":                encode(p.base + SignInPath),
		"token_endpoint":                        encode(p.base + TokenPath),
		"jwks_uri":                              encode(p.base + KeysPath),
		"end_session_endpoint":                  encode(p.base + SignOutPath),
		"response_types_supported":              encode([]string{"code"}),
		"subject_types_supported":               encode([]string{"public"}),
		"code_challenge_methods_supported":      encode([]string{"S256"}),
		"id_token_signing_alg_values_supported": encode([]string{p.key.Algorithm}),
		"token_endpoint_auth_methods_supported": encode([]string{method}),

		"authorization_response_iss_parameter_supported": encode(true),
	})
}

func writeJSON[T any](w http.ResponseWriter, status int, value T) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(encode(value))
}

func encode[T any](value T) json.RawMessage { return must(json.Marshal(value)) }

// must is for calls that fail only by a mistake in the program.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
