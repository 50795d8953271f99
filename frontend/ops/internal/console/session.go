package console

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"netbank/frontend/ops/internal/api"
)

// Limits of sessions in the console.
const (
	// SessionLifetime is how long a sign-in to the console lasts.
	SessionLifetime = 8 * time.Hour
	// SignOutsMax is how many sign-outs a node remembers for each token. With more, it ends the oldest sessions.
	SignOutsMax = 1024
)

// browserSession is a browser's sign-in with a token. It is a cookie that is signed with that token, so it is valid at every node
// that has the token, also after a change of leader or a restart, and ends when the token is replaced.
type browserSession struct {
	permission api.Permission
	expires    int64 // in seconds since 1970
	id         string
}

// sessions starts, checks and ends sessions.
type sessions struct {
	tokens func() (operator, support string)
	now    func() time.Time
	key    string // for the CSRF tokens of operators whose certificate is enough

	mu sync.Mutex
	// ended is by permission, so that the support token cannot end operators' sessions by filling it.
	ended map[api.Permission]*signOuts
}

// signOuts are the sessions that were ended at this node before they expired.
type signOuts struct {
	expiries map[string]int64 // by ID
	through  int64            // all sessions that expire until then have ended
}

func newSessions(tokens func() (operator, support string)) *sessions {
	return &sessions{
		tokens: tokens, now: time.Now, key: rand.Text(),
		ended: map[api.Permission]*signOuts{api.PermissionOperator: {expiries: map[string]int64{}}, api.PermissionSupport: {expiries: map[string]int64{}}},
	}
}

// token returns the token that grants a permission; empty: there is none.
func (s *sessions) token(of api.Permission) string {
	switch operator, support := s.tokens(); of {
	case api.PermissionOperator:
		return operator
	case api.PermissionSupport:
		return support
	}
	return ""
}

// signed returns a MAC of the parts and of the request's client certificate, so that it is worthless with another one.
func signed(key string, r *http.Request, parts ...string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte("netbank-console\x00" + strings.Join(parts, "\x00") + "\x00"))
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		mac.Write(r.TLS.PeerCertificates[0].Raw)
	}
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// sessionCookie returns the cookie without a value. Its name has the port, because browsers share cookies among the ports
// of a host, and tunnels to different banks are all on 127.0.0.1.
func sessionCookie(r *http.Request) *http.Cookie {
	c := &http.Cookie{Name: "netbank-console", Path: "/", HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteLaxMode}
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		c.Name += "-" + port
	}
	if c.Secure {
		c.Name = "__Host-" + c.Name
	}
	return c
}

// start signs a browser in. The cookie has no expiry of its own, so the browser also forgets it when it is closed.
func (s *sessions) start(w http.ResponseWriter, r *http.Request, as api.Permission, token string) {
	text := string(as) + "." + strconv.FormatInt(s.now().Add(SessionLifetime).Unix(), 10) + "." + rand.Text()
	c := sessionCookie(r)
	c.Value = text + "." + signed(token, r, "session", text)
	http.SetCookie(w, c)
}

// of returns the valid session of a request.
func (s *sessions) of(r *http.Request) (browserSession, bool) {
	c, err := r.Cookie(sessionCookie(r).Name)
	if err != nil {
		return browserSession{}, false
	}
	parts := strings.SplitN(c.Value, ".", 4)
	if len(parts) != 4 {
		return browserSession{}, false
	}
	found := browserSession{permission: api.Permission(parts[0]), id: parts[2]}
	token := s.token(found.permission)
	if token == "" || !hmac.Equal([]byte(parts[3]), []byte(signed(token, r, "session", strings.Join(parts[:3], ".")))) {
		return browserSession{}, false
	}
	if found.expires, err = strconv.ParseInt(parts[1], 10, 64); err != nil || found.expires <= s.now().Unix() {
		return browserSession{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	ended := s.ended[found.permission]
	if _, out := ended.expiries[found.id]; out || found.expires <= ended.through {
		return browserSession{}, false
	}
	return found, true
}

// end makes this node refuse a session from now on.
func (s *sessions) end(over browserSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ended := s.ended[over.permission]
	ended.expiries[over.id] = over.expires
	if len(ended.expiries) <= SignOutsMax {
		return
	}
	oldest := over.id
	for id, expires := range ended.expiries {
		if expires < ended.expiries[oldest] {
			oldest = id
		}
	}
	ended.through = max(ended.through, ended.expiries[oldest])
	delete(ended.expiries, oldest)
}

// csrfToken returns what the forms of a request's sender must send back. No page of another site can know it.
func (s *sessions) csrfToken(r *http.Request) string {
	if in, ok := s.of(r); ok {
		return signed(s.token(in.permission), r, "csrf", in.id)
	}
	return signed(s.key, r, "csrf")
}

// hasCSRFToken reports whether a form, which has been parsed, has the token of its sender.
func (s *sessions) hasCSRFToken(r *http.Request) bool {
	return hmac.Equal([]byte(r.PostForm.Get("csrf")), []byte(s.csrfToken(r)))
}
