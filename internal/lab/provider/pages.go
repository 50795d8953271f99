package provider

import (
	_ "embed"
	"html/template"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// userCookie holds the customer who has signed in at this browser. It never saves anybody the password.
const userCookie = "simulated-provider-user"

//go:embed page.html
var pageHTML string

var pageTemplate = template.Must(template.New("page").Parse(pageHTML))

type page struct {
	Chinese bool
	Alert   string // a key of page.html
	Action  string // of the form; empty: there is none
	Cancel  string
}

func show(w http.ResponseWriter, r *http.Request, status int, p page) {
	p.Chinese = strings.HasPrefix(r.URL.Query().Get("ui_locales"), "zh")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_ = pageTemplate.Execute(w, p) // the browser may have left
}

func (p *Provider) signIn(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	back := func(key, value string) string {
		return p.config.ReturnURL + "?" + url.Values{key: {value}, "state": {q.Get("state")}, "iss": {p.config.Issuer}}.Encode()
	}
	form := page{Action: r.URL.RequestURI(), Cancel: back("error", "access_denied")}
	switch {
	case q.Get("client_id") != p.config.ClientID || q.Get("redirect_uri") != p.config.ReturnURL:
		show(w, r, http.StatusBadRequest, page{Alert: "unregistered"})
	case q.Get("response_type") != "code" || q.Get("code_challenge_method") != "S256" || q.Get("code_challenge") == "":
		http.Redirect(w, r, back("error", "invalid_request"), http.StatusSeeOther)
	case r.Method != http.MethodPost:
		show(w, r, http.StatusOK, form)
	default:
		if customer, ok := p.checkForm(w, r, form); ok {
			code := p.issueCode(grant{customer: customer, nonce: q.Get("nonce"), challenge: q.Get("code_challenge"), at: time.Now()})
			p.signedIn.Add(1)
			http.Redirect(w, r, back("code", code), http.StatusSeeOther)
		}
	}
}

// checkForm waits for the form's turn. If it returns false, it has answered.
func (p *Provider) checkForm(w http.ResponseWriter, r *http.Request, form page) (uint64, bool) {
	username := r.PostFormValue("username") // the server notices a closed connection only after the body is read
	turn := p.queue.join()
	if turn == nil {
		show(w, r, http.StatusServiceUnavailable, page{Alert: "down"})
		return 0, false
	}
	select {
	case <-turn:
	case <-r.Context().Done():
		return 0, false
	}
	customer, ok := p.config.Authenticate(username, r.PostFormValue("password"))
	id := strconv.FormatUint(customer, 10)
	first, err := r.Cookie(userCookie)
	switch {
	case !ok:
		form.Alert = "wrong"
	case !p.config.KeepsFirst:
		return customer, true
	case err == nil && first.Value != id:
		form.Alert = "another"
	default:
		http.SetCookie(w, &http.Cookie{Name: userCookie, Value: id, Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode})
		return customer, true
	}
	show(w, r, http.StatusOK, form)
	return 0, false
}

func (p *Provider) signOut(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("client_id") != p.config.ClientID || r.FormValue("post_logout_redirect_uri") != p.config.SignedOutURL {
		show(w, r, http.StatusBadRequest, page{Alert: "unregistered"})
		return
	}
	http.SetCookie(w, &http.Cookie{Name: userCookie, Path: "/", MaxAge: -1})
	back := p.config.SignedOutURL
	if state := r.FormValue("state"); state != "" {
		back += "?state=" + url.QueryEscape(state)
	}
	http.Redirect(w, r, back, http.StatusSeeOther)
}
