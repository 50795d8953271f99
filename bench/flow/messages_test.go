package flow

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
)

// textingBank has the pages of a signed-in customer who confirms by message.
type textingBank struct {
	offers, heeds bool // the button under the accounts has the name send; it sends the code

	lock  sync.Mutex
	posts []string
	texts []string
}

func (b *textingBank) serve(w http.ResponseWriter, r *http.Request) {
	b.lock.Lock()
	defer b.lock.Unlock()
	step := strings.TrimPrefix(r.URL.Path, "/pay/7/")
	if r.Method == http.MethodPost {
		b.posts = append(b.posts, step)
	}
	if pressed := b.heeds && r.FormValue("send") == "1"; pressed || step == "message" {
		b.texts = append(b.texts, "314159 is your code")
	}
	switch {
	case r.FormValue("code") == "314159":
		http.Redirect(w, r, "/pay/7/result", http.StatusSeeOther)
	case step == "result":
		fmt.Fprint(w, `<a href="http://shop/return?paymentId=7">back</a>`)
	case len(b.posts) == 0:
		fmt.Fprint(w, `<form method=post action="/pay/7/confirm"><input type=radio name=account value=0>`)
		if b.offers {
			fmt.Fprint(w, `<button name=send value=1>`)
		}
	case step != "code":
		http.Redirect(w, r, "/pay/7/code", http.StatusSeeOther)
	default:
		if len(b.texts) > 0 {
			fmt.Fprint(w, `<form method=post action="/pay/7/code"><input name=code autocomplete=one-time-code></form>`)
		}
		fmt.Fprint(w, `<form method=post action="/pay/7/message"></form>`)
	}
}

func (b *textingBank) inbox(string) ([]string, error) {
	b.lock.Lock()
	defer b.lock.Unlock()
	return slices.Clone(b.texts), nil
}

func TestConsentEntersTheCodeOfAMessage(t *testing.T) {
	f := func(b *textingBank, before func(c *Customer, link string), posts string) {
		t.Helper()
		site, who := serving(t, b.serve)
		c, err := site.NewCustomer(who)
		if err != nil {
			t.Fatal(err)
		}
		link := site.base.String() + "/pay/7"
		before(c, link)
		c.Inbox = b.inbox
		if told, err := c.Consent(link); told != ToldSettled || strings.Join(b.posts, " ") != posts {
			t.Errorf("told %s, %v, after the forms %v; want %s", told, err, b.posts, posts)
		}
	}
	nothing := func(*Customer, string) {}
	f(&textingBank{offers: true, heeds: true}, nothing, "confirm code")
	f(&textingBank{}, nothing, "confirm message code")
	f(&textingBank{offers: true}, nothing, "confirm message code")

	// The code was asked for in another way, and comes again with the same text.
	f(&textingBank{posts: []string{"confirm"}, texts: []string{"314159 is your code"}}, nothing, "confirm message code")

	// The customer comes back to the field, into which Pay has not typed the authenticator's code.
	b := &textingBank{offers: true, heeds: true}
	f(b, func(c *Customer, link string) {
		offline := errors.New("the phone is offline")
		c.Inbox = func(phone string) ([]string, error) {
			if texts, _ := b.inbox(phone); len(texts) > 0 {
				return nil, offline
			}
			return nil, nil
		}
		if _, err := c.Consent(link); !errors.Is(err, offline) {
			t.Error(err)
		}
		if told, err := c.Pay(link, false); told != ToldOther || err != nil {
			t.Errorf("Pay is told %s, %v", told, err)
		}
	}, "confirm code")
}
