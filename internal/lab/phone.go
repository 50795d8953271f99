package lab

import (
	"context"
	_ "embed"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/pquerna/otp/totp"

	"netbank/bench/demo"
	"netbank/internal/agent/config"
	"netbank/internal/lab/harness"
)

//go:embed phone.html
var phoneText string

var phoneTemplate = template.Must(template.New("phone").Parse(phoneText))

// Phone returns the demo phone for the customers in a demo.json. gateway is the URL of the demo's message gateway, and
// tokenFile has its token; without them the phone shows no messages.
func Phone(file, gateway, tokenFile string) (http.Handler, error) {
	d, err := demo.Load(file)
	if err != nil {
		return nil, err
	}
	token := ""
	if gateway != "" {
		if token, err = config.ReadToken(tokenFile); err != nil {
			return nil, err
		}
	}
	return phone(d.Customers, func(to string) ([]received, error) { return fetchMessages(gateway, token, to) }), nil
}

// fetchMessages gets the messages to a number from the gateway.
func fetchMessages(gateway, token, to string) (all []received, err error) {
	if gateway == "" || to == "" {
		return nil, nil
	}
	err = harness.Client{URL: gateway, Token: token, Timeout: 2 * time.Second}.Get(context.Background(), "?to="+url.QueryEscape(to), &all)
	return all, err
}

// phone shows the one-time code of a demo customer's authenticator, and the messages from the gateway. It stands for
// the customer's own phone; the bank itself never shows a code.
func phone(people []demo.Identity, messages func(to string) ([]received, error)) http.Handler {
	owners := make(map[string]demo.Identity, len(people))
	for _, p := range people {
		owners[p.Username] = p
	}
	type held struct {
		Username, Code, Error string
		Number, Silent        string
		Messages              []received
	}
	type view struct {
		Username string
		Left     int
		First    []string
		Phones   []held
	}
	hold := func(username string, now time.Time) held {
		owner, ok := owners[username]
		if !ok {
			return held{Error: fmt.Sprintf("There is no demo customer %.64q.", username)}
		}
		code, err := totp.GenerateCode(owner.TOTP, now)
		if err != nil {
			return held{Error: err.Error()}
		}
		h := held{Username: username, Code: code[:3] + " " + code[3:], Number: owner.Phone}
		if h.Messages, err = messages(owner.Phone); err != nil {
			h.Silent = "The message gateway does not answer: " + err.Error()
		}
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := view{Username: strings.TrimSpace(r.URL.Query().Get("username"))}
		for _, p := range people[:min(2, len(people))] {
			v.First = append(v.First, p.Username)
		}
		now := time.Now()
		shown := []string{v.Username}
		if v.Username == "" {
			shown = v.First // nobody here knows which of them has signed in
		}
		for _, username := range shown {
			v.Phones = append(v.Phones, hold(username, now))
		}
		v.Left = min(30-int(now.Unix()%30), 10) // messages come at any time
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_ = phoneTemplate.Execute(w, v)
	})
}
