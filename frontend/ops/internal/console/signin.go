package console

import (
	"net/http"
	"net/url"
	"strings"

	"netbank/frontend/ops/internal/api"
)

// FormBytesMax bounds a form that a browser sends to the console.
const FormBytesMax = 16 << 10

// visitor is who looks at a page of the console.
type visitor struct {
	api.Identity
	Session bool // has signed in, and can sign out
	// MayAct is whether pages show buttons, and whether the forms behind them open.
	MayAct bool
}

// visitor identifies the sender of a page's request by its own credentials: a certificate that is enough or a bearer token,
// a session, or a token as the password of Basic authentication. The API accepts only the first kind.
func (p *Console) visitor(r *http.Request) visitor {
	v := visitor{Identity: p.Authenticate(r)}
	if in, ok := p.sessions.of(r); ok && v.Permission == "" {
		v.Permission, v.Session = in.permission, true
	}
	v.MayAct = v.Permission == api.PermissionOperator
	// A browser keeps a password until it is closed, and there is no signing out; so it opens only what is read.
	if _, password, ok := r.BasicAuth(); ok && v.Permission == "" {
		v.Permission = p.permissionOf(r, password)
	}
	return v
}

// signedIn asks for the token of a page, unless the visitor has given it. support says that the support token is enough.
func (p *Console) signedIn(next http.HandlerFunc, support bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if who := p.visitor(r).Identity; who.Opens(support) {
			next(w, r.WithContext(api.WithIdentity(r.Context(), who)))
			return
		}
		p.Refused(r)
		p.askToSignIn(w, r)
	}
}

// permissionOf returns what the sender of a request may do with a token; empty: nothing.
func (p *Console) permissionOf(r *http.Request, token string) api.Permission {
	return p.Authenticate(&http.Request{TLS: r.TLS, Header: http.Header{"Authorization": {"Bearer " + token}}}).Permission
}

// account is what the layout shows about the visitor.
type account struct {
	visitor
	CSRF   string // for the button that signs out
	SignIn string // the address of the form; empty: it is not offered
}

func (p *Console) accountOf(r *http.Request) account {
	a := account{visitor: p.visitor(r)}
	switch {
	case a.Session:
		a.CSRF = p.sessions.csrfToken(r)
	case !a.MayAct && r.URL.Path != "/sign-in":
		a.SignIn = signInFor(r.URL.RequestURI())
	}
	return a
}

// signInFor returns the address of the sign-in form that leads on to a page.
func signInFor(page string) string { return "/sign-in?next=" + url.QueryEscape(page) }

// linkTo returns where the navigation leads for a section; empty: the visitor is not shown it.
func (v visitor) linkTo(path string) string {
	switch {
	case v.Permission == api.PermissionSupport && path != "/support":
		return ""
	case v.Permission == "" && path == "/support": // that page would open the browser's password dialog
		return signInFor(path)
	}
	return path
}

type signInView struct {
	Next    string
	Notice  string // the key of a message; empty: none
	Hours   int    // that a session lasts
	Support bool   // there is a support token
}

func (p *Console) showSignIn(w http.ResponseWriter, r *http.Request, status int, next, notice string) {
	p.render(w, r, status, "sign-in",
		&signInView{Next: localAddress(next), Notice: notice, Hours: int(SessionLifetime.Hours()), Support: p.sessions.token(api.PermissionSupport) != ""})
}

// localAddress returns address if it is a page of this port, and else the first page.
func localAddress(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "" || u.Host != "" || !strings.HasPrefix(u.Path, "/") || strings.HasPrefix(u.Path, "//") || strings.Contains(u.Path, `\`) ||
		strings.HasPrefix(u.Path, "/api/") || strings.HasPrefix(u.Path, "/sign-") {
		return "/"
	}
	return u.RequestURI()
}

// askToSignIn answers a visitor who may not see a page.
func (p *Console) askToSignIn(w http.ResponseWriter, r *http.Request) {
	challenge, notice := `Bearer realm="netbank operator"`, "sign-in.needed"
	if r.URL.Path == "/support" {
		challenge = `Basic realm="netbank support: any name, and a token as the password", charset="UTF-8"`
	}
	if _, err := r.Cookie(sessionCookie(r).Name); err == nil {
		notice = "sign-in.ended"
	}
	switch p.visitor(r).Permission {
	case api.PermissionSupport:
		notice = "sign-in.not-for-support"
	case api.PermissionOperator:
		notice = "sign-in.needed"
	}
	w.Header().Set("WWW-Authenticate", challenge)
	if r.URL.Path == "/support" && !strings.Contains(r.Header.Get("Accept"), "text/html") { // programs have always got text here
		tokens := "the operator token (--operator-token-file)"
		if p.sessions.token(api.PermissionSupport) != "" {
			tokens = "the support token (--support-token-file) or " + tokens
		}
		http.Error(w, "This page needs a token. Enter any user name, and as the password "+tokens+".", http.StatusUnauthorized)
		return
	}
	p.showSignIn(w, r, http.StatusUnauthorized, r.URL.RequestURI(), notice)
}

func (p *Console) signInPage(w http.ResponseWriter, r *http.Request) {
	next := r.URL.Query().Get("next")
	if p.sessions.token(api.PermissionOperator) == "" && p.visitor(r).MayAct { // the certificate is enough
		http.Redirect(w, r, localAddress(next), http.StatusSeeOther)
		return
	}
	p.showSignIn(w, r, http.StatusOK, next, "")
}

// signIn has no CSRF token, because there is no session to bind one to; harden refuses forms of other sites.
func (p *Console) signIn(w http.ResponseWriter, r *http.Request) {
	if !p.readForm(w, r) {
		return
	}
	token, next := strings.TrimSpace(r.PostForm.Get("token")), localAddress(r.PostForm.Get("next"))
	as := p.permissionOf(r, token)
	if as == "" || p.sessions.token(as) == "" {
		p.Refused(r)
		w.Header().Set("WWW-Authenticate", `Bearer realm="netbank operator"`)
		p.showSignIn(w, r, http.StatusUnauthorized, next, "sign-in.wrong")
		return
	}
	if before, ok := p.sessions.of(r); ok {
		p.sessions.end(before)
	}
	p.sessions.start(w, r, as, token)
	p.Logger.Info("ops: signed in to the console", "who", p.Authenticate(r).Name, "as", as, "from", r.RemoteAddr)
	if as == api.PermissionSupport && !strings.HasPrefix(next, "/support") {
		next = "/support"
	}
	http.Redirect(w, r, next, http.StatusSeeOther)
}

func (p *Console) signOut(w http.ResponseWriter, r *http.Request) {
	if in, ok := p.sessions.of(r); ok {
		if !p.readOwnForm(w, r) {
			return
		}
		p.sessions.end(in)
		p.Logger.Info("ops: signed out of the console", "who", p.Authenticate(r).Name, "as", in.permission, "from", r.RemoteAddr)
	}
	gone := sessionCookie(r)
	gone.MaxAge = -1
	http.SetCookie(w, gone)
	http.Redirect(w, r, "/sign-in", http.StatusSeeOther)
}

// readForm parses the body of a form. If it returns false, the request has been answered.
func (p *Console) readForm(w http.ResponseWriter, r *http.Request) bool {
	r.Body = http.MaxBytesReader(w, r.Body, FormBytesMax)
	if err := r.ParseForm(); err != nil {
		p.showNotice(w, r, http.StatusBadRequest, "form.unreadable", "bytes", FormBytesMax)
		return false
	}
	return true
}

// readOwnForm is readForm for a form that this console has shown to the same visitor.
func (p *Console) readOwnForm(w http.ResponseWriter, r *http.Request) bool {
	if !p.readForm(w, r) {
		return false
	}
	if !p.sessions.hasCSRFToken(r) {
		p.Logger.Warn("ops: refused a form without its CSRF token", "call", r.Pattern, "from", r.RemoteAddr)
		p.showNotice(w, r, http.StatusForbidden, "form.foreign")
		return false
	}
	return true
}

// showNotice answers with a page that has the messages KEY and KEY.remedy.
func (p *Console) showNotice(w http.ResponseWriter, r *http.Request, status int, key string, args ...any) {
	l := p.locale(r)
	p.render(w, r, status, "notice", map[string]string{"Title": l.text(key), "Remedy": l.text(key+".remedy", args...)})
}
