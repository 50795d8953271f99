package shop

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"net/http"
	"strings"
)

const (
	visitorCookie  = "shop-visitor"
	languageCookie = "shop-language"
	cookieSeconds  = 365 * 24 * 60 * 60
	visitorIDBytes = 64 // the longest that is accepted
)

// request is a browser's request. Its visitor is locked until it is answered.
type request struct {
	*http.Request
	w       http.ResponseWriter
	lang    language
	visitor *visitor
}

func (q *request) redirect(to string) { http.Redirect(q.w, q.Request, to, http.StatusSeeOther) }

// page returns the handler of a request that orders nothing. A visitor who has sent no form takes no memory.
func (s *Shop) page(handle func(*request)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := cookie(r, visitorCookie)
		if id == "" || len(id) > visitorIDBytes {
			id = rand.Text()
			if r.Method == http.MethodGet { // another site's form comes without the cookie, and must not replace it
				setCookie(w, visitorCookie, id)
			}
		}
		serve(w, r, cmp.Or(s.visitors.find(id), &visitor{id: id}), handle)
	})
}

// form returns the handler of a form, which must come from a page that the shop has made for this browser.
func (s *Shop) form(handle func(*request)) http.Handler {
	refuse := s.page(func(q *request) { s.showNotice(q, http.StatusForbidden, "bad-form") })
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := cookie(r, visitorCookie)
		nonce, mac, _ := strings.Cut(r.PostFormValue("token"), ".")
		if !hmac.Equal([]byte(mac), []byte(s.sign("form", id, nonce))) {
			refuse.ServeHTTP(w, r)
			return
		}
		serve(w, r, s.visitors.add(id), handle)
	})
}

func serve(w http.ResponseWriter, r *http.Request, v *visitor, handle func(*request)) {
	v.lock.Lock()
	defer v.lock.Unlock()
	handle(&request{Request: r, w: w, lang: languageOf(w, r), visitor: v})
}

// newToken returns the token for the forms of one page.
func (s *Shop) newToken(v *visitor) string {
	nonce := rand.Text()
	return nonce + "." + s.sign("form", v.id, nonce)
}

// keyOf returns the idempotency key of a form: the same whenever that form of that page is sent with the same value.
func (s *Shop) keyOf(q *request, value string) string {
	return s.sign("key", q.PostFormValue("token"), q.URL.Path, value)[:12]
}

func (s *Shop) sign(parts ...string) string {
	mac := hmac.New(sha256.New, s.secret)
	mac.Write([]byte(strings.Join(parts, "\n")))
	return base32.StdEncoding.EncodeToString(mac.Sum(nil)[:20])
}

// languageOf returns the language that the visitor chooses now, has chosen before, or has set in the browser.
func languageOf(w http.ResponseWriter, r *http.Request) language {
	chosen, lang := r.URL.Query().Get("lang"), english
	if strings.HasPrefix(cmp.Or(chosen, cookie(r, languageCookie), r.Header.Get("Accept-Language")), "zh") {
		lang = chinese
	}
	if chosen != "" {
		setCookie(w, languageCookie, string(lang))
	}
	return lang
}

func cookie(r *http.Request, name string) string {
	c, err := r.Cookie(name)
	if err != nil {
		return ""
	}
	return c.Value
}

// setCookie sets a cookie that is also sent on the way back from the bank. It is not Secure, because the demo has no HTTPS.
func setCookie(w http.ResponseWriter, name, value string) {
	http.SetCookie(w, &http.Cookie{Name: name, Value: value, Path: "/", MaxAge: cookieSeconds, HttpOnly: true, SameSite: http.SameSiteLaxMode})
}
