package customer

import (
	"html"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/internal/banktest/nodetest"
)

func TestWrongPassword_KeepsTheUserNameOutsideTheAddress(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay()
		f := func(address, name, kept string) {
			t.Helper()
			v := h.browser()
			p := v.follow(v.submit(v.open(address), "sign-in", "username", name, "password", "not this one"))
			_, value, _ := strings.Cut(regexp.MustCompile(`<input id="username"[^>]*`).FindString(p.body), ` value="`)
			if value, _, _ = strings.Cut(value, `"`); html.UnescapeString(value) != kept || strings.Contains(p.address, "anna") {
				t.Errorf("%q comes back as %q at %s", name, value, p.address)
			}
			p.wantNot(t, "not this one")
			v.open(address).wantNot(t, `value="anna"`) // the next person at this screen
			if v.submit(p, "sign-in", "username", "bert", "password", password); v.cookies[h.pages.nameCookie] != "" {
				t.Errorf("%q is kept after a sign-in", name)
			}
		}
		f(link, "anna", "anna")
		f("/sign-in", "anna", "anna")
		f(link, `王 "; <b>`, `王 "; <b>`)
		f(link, strings.Repeat("𠮷", 64), strings.Repeat("𠮷", 64))
		f(link, strings.Repeat("a", 3000), "")
		f(link, "\xff", "")
	})
}

func TestConfirmPage_PreselectsTheAccountThatHasPaidLast(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		checked := regexp.MustCompile(`name="account" value="(\d)-[^>]* checked`)
		next := func(want string) page {
			t.Helper()
			_, link := h.pay()
			p := v.open(link)
			if found := checked.FindAllStringSubmatch(p.body, -1); len(found) != 1 || found[0][1] != want {
				t.Fatalf("%q is checked, want account %s", found, want)
			}
			return p
		}
		pay := func(confirm page, place string, step int) {
			t.Helper()
			choice := regexp.MustCompile(`name="account" value="(` + place + `-\w+)"`).FindStringSubmatch(confirm.body)[1]
			v.follow(v.submit(v.follow(v.submit(confirm, "confirm", "account", choice)), "code", "code", h.code(step)))
		}
		_, link := h.pay()
		v.signIn(link, "anna")
		pay(next("0"), "1", -1)
		h.debits(nodetest.Decline("51"))
		pay(next("1"), "0", 0)
		v.submit(next("1"), "sign-out") // an account that could not pay is not the last one
		h.put(anna, "anna", "6222020000004321", account, second)
		_, link = h.pay()
		v.signIn(link, "anna")
		next("2")
	})
}

func TestLockedSignIn_OffersNoPaymentThatWillHaveExpired(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay()
		locked := func(link string, lasts time.Duration) page {
			return h.browser().open(stepOf(link, "locked") + "&what=sign-in&until=" + unix(h.bank.Now().Time().Add(lasts)))
		}
		h.bank.Skip(2 * time.Minute)
		locked(link, 12*time.Minute).want(t, 403, h.says("pay-open"))
		locked(link, 0).want(t, 403, h.says("pay-open")) // the journal's lock lasts for a part of this second
		late := locked(link, 14*time.Minute)
		late.want(t, 403, h.says("locked-expires"), `class="go" href="`+nokURI)
		late.wantNot(t, h.says("pay-open"))
		locked(link+"&scan=1", 14*time.Minute).wantNot(t, h.says("pay-open"))
	})
}
