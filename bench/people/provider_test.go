package people

import (
	"errors"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/load/loadtest"
)

type noProvider struct{ t *testing.T }

func (n noProvider) RoundTrip(r *http.Request) (*http.Response, error) {
	n.t.Errorf("a customer with a password went to %s", r.URL)
	return nil, errors.New("there is no provider")
}

// foreignForm is a provider whose fields have other names than the bank's. It never answers the first passwords.
type foreignForm struct {
	t       *testing.T
	ignores int
}

func (f *foreignForm) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.Method == http.MethodGet {
		http.SetCookie(w, &http.Cookie{Name: "login", Value: "1"})
		w.WriteString(`<form method=post action="/login"><input type=hidden name=to value="` + html.EscapeString(r.FormValue("to")) + `">` +
			`<input name=who autocomplete=username><input name=secret type=password autocomplete=current-password></form>`)
		return w.Result(), nil
	}
	if r.Header.Get("Cookie") != "login=1" || r.FormValue("who") != "user0" || r.FormValue("secret") != "lotus&river=42 ü" {
		f.t.Errorf("the provider got %v with the cookies %q", r.Form, r.Header.Get("Cookie"))
	}
	if f.ignores--; f.ignores >= 0 {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	http.Redirect(w, r, r.FormValue("to"), http.StatusFound)
	return w.Result(), nil
}

// bankWithProvider holds departures back with the named pages, one after the other.
func bankWithProvider(provider *foreignForm, held ...string) *bank {
	b := newBank(provider.t)
	b.provider = provider
	b.script = func(name string, o *scripted, times int) *event {
		switch {
		case name == "GET":
			form := b.form(o, "sign-in", `<input autocomplete="current-password">`)
			return &event{answer: b.page(200, "", `<a class="go" id="provider" href="`+b.hand(o, "provider", "")+`">go</a>`+form)}
		case name == "GET provider" && times <= len(held):
			again := html.UnescapeString(b.hand(o, "provider", ""))
			return &event{answer: b.page(503, "Netbank-Page: "+held[times-1]+"\r\nRefresh: 20; url="+again+"\r\n", `<div class="state bad"></div>`)}
		case name == "GET provider":
			to := url.QueryEscape("http://bank.example/pay/" + o.id + "/return")
			return &event{answer: loadtest.Reply(303, "Location: http://provider.example/auth?to="+to+"\r\n", "")}
		case name == "GET return":
			return &event{answer: b.signIn(o, url.Values{"username": {"user0"}, "password": {"lotus&river=42 ü"}})}
		}
		return nil
	}
	return b
}

func TestWaitingForTheProviderIsNotActingAgainButRetypingIs(t *testing.T) {
	f := func(want string, b *bank) {
		t.Helper()
		o := visits(t, b, 2, Job{Kind: Flow, Habits: Habits{Patience: 30 * time.Second, Tries: 3}, Trace: true})
		slices.SortFunc(o.Admissions, func(x, y Admission) int { return x.At.Compare(y.At) })
		if o.Load.Completed != 2 || len(o.SignIns) != 2 || o.Admissions[0].Again != want || o.Admissions[1].Again != "" {
			t.Errorf("%d of both kinds paid (%v); %+v, want first %q", o.Load.Completed, o.Load.Reasons, o.Admissions, want)
		}
	}
	f("", bankWithProvider(&foreignForm{t: t}, "provider-busy", "provider-down", "provider-busy", "provider-busy"))
	f("retyped the password", bankWithProvider(&foreignForm{t: t, ignores: 1}))
}

func TestOnlyCustomersWithAPasswordTakeTheirWayPastTheLine(t *testing.T) {
	f := func(b *bank, want time.Duration) {
		t.Helper()
		others, passed := b.script, false
		b.script = func(name string, o *scripted, times int) *event {
			switch {
			case name == "GET way":
				passed = true
				return &event{answer: b.lead(o, "", "")}
			case name == "GET" && times == 1:
				return &event{answer: b.lead(o, "wait", "")}
			case name == "GET wait" && times == 1:
				again := html.UnescapeString(b.hand(o, "wait", ""))
				return &event{answer: b.page(200, "Refresh: 60; url="+again+"\r\n", `<a href="`+b.hand(o, "way", "way=password")+`">go</a>`)}
			case name == "GET wait":
				return &event{answer: b.lead(o, "", "")}
			case others != nil:
				return others(name, o, times)
			}
			return nil
		}
		w := visits(t, b, 1, Job{Kind: Flow, Trace: true}).Waits[0]
		if !w.Paid || w.Took.Round(time.Second) != want || passed != (want == 0) {
			t.Errorf("%+v, by the link: %v; want a wait of %v", w, passed, want)
		}
	}
	f(newBank(t), 0)
	f(bankWithProvider(&foreignForm{t: t}), time.Minute)
}

func TestJobsThatSignInBeforehandRefuseTheProvidersCustomers(t *testing.T) {
	d := demoOf(2)
	d.Customers[1].ByProvider = true
	if _, err := newRoster(d, &Job{Kind: Confirm, Customers: Range{To: 2}}); err == nil || !strings.Contains(err.Error(), "user1") {
		t.Errorf("the job was not refused: %v", err)
	}
	if _, err := newRoster(d, &Job{Kind: Confirm, Customers: Range{To: 1}}); err != nil {
		t.Error(err)
	}
}
