package customer

import (
	"html"
	"maps"
	"regexp"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/session"
)

const codeField = `name="code"`

// sendsCode presses the button of the confirm page, and returns the next page and the code.
func (v *browser) sendsCode(t *testing.T, confirm page, with ...string) (page, string) {
	t.Helper()
	confirm.want(t, 200, `name="send"`, v.h.says("message-intro", "Phone", "1234"))
	p := v.follow(v.submit(confirm, "confirm", append(with, "send", "1")...))
	p.want(t, 200, codeField)
	_, code := v.h.phone.last(t)
	return p, code
}

// stays lets time pass in a session that does not become idle.
func (v *browser) stays(d time.Duration) {
	for ; d > 0; d -= time.Minute {
		v.h.bank.Skip(min(d, time.Minute))
		v.get("/session")
	}
}

func (h *fixture) wantMessages(t *testing.T, n int) {
	t.Helper()
	ids := map[string]bool{}
	for _, m := range h.phone.got {
		ids[m.ID] = true
	}
	if len(h.phone.got) != n || len(ids) != n {
		t.Fatalf("%d messages with %d ids, want %d", len(h.phone.got), len(ids), n)
	}
}

// codeKind is something for which customers ask for a code.
type codeKind struct {
	begin       func() page // leads to the page for the second factor, each time that it is called
	send, enter string      // steps
	done        string
}

func forEachKindOfCode(t *testing.T, test func(*testing.T, *fixture, *browser, codeKind)) {
	follows := func(v *browser, link string) func() page {
		return func() page {
			p := v.open(link)
			if len(v.h.phone.got) == 0 {
				return v.choose(p)
			}
			return p
		}
	}
	for name, prepare := range map[string]func(*fixture, *browser) codeKind{
		"payment": func(h *fixture, v *browser) codeKind {
			_, link := h.pay(expiresIn(h, time.Hour))
			return codeKind{follows(v, link), "message", "code", h.says("settled-title")}
		},
		"mandate": func(h *fixture, v *browser) codeKind {
			h.addMandates()
			_, link := h.mandate(func(c *command.CreateMandate) { expiresIn(h, time.Hour)(c.Request) })
			return codeKind{follows(v, link), "message", "code", "Your account is linked"}
		},
		"limit": func(h *fixture, v *browser) codeKind {
			v.setsLimit("amount", "10")
			return codeKind{func() page { return v.setsLimit("amount", "777") }, "message", "code", h.says("limit-left")}
		},
		"password": func(h *fixture, v *browser) codeKind {
			return codeKind{func() page { return v.asks(password, newPassword, newPassword) }, "message", "code", h.says("password-changed")}
		},
		"reset": func(h *fixture, v *browser) codeKind {
			code := h.callsSupport()
			return codeKind{func() page { return v.entersReset("anna", code) }, "reset-message", "reset-factor", h.says("new-password-title")}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFactors(t, func(t *testing.T, h *fixture, v *browser) {
				v.enters("anna", password)
				test(t, h, v, prepare(h, v))
			})
		})
	}
}

func expiresIn(h *fixture, d time.Duration) func(*command.CreatePayment) {
	return func(c *command.CreatePayment) { c.ExpiresMs = int64(h.bank.Now()) + d.Milliseconds() }
}

func TestSentCode_IsSentAgainWithinTheLimits(t *testing.T) {
	forEachKindOfCode(t, func(t *testing.T, h *fixture, v *browser, k codeKind) {
		p := v.follow(v.submit(k.begin(), k.send))
		p.want(t, 200, codeField, `data-wait="30"`)
		_, first := h.phone.last(t)
		h.bank.Skip(12 * time.Second)
		v.follow(v.submit(p, k.send)).want(t, 200, codeField, h.says("alert-message-soon"), `data-wait="18"`)
		for range journal.CodesForOne {
			h.bank.Skip(32 * time.Second)
			p = v.follow(v.submit(p, k.send))
			if _, code := h.phone.last(t); code != first {
				t.Fatal("another code was sent")
			}
		}
		h.wantMessages(t, journal.CodesForOne)
		p.want(t, 200, h.says("message-exhausted"))
		p.wantNot(t, h.says("message-again"))
		v.follow(v.submit(p, k.enter, "code", first)).want(t, 200, k.done)
	})
}

func TestSentCode_HasItsFieldOnEveryWayBack(t *testing.T) {
	forEachKindOfCode(t, func(t *testing.T, h *fixture, v *browser, k codeKind) {
		before := k.begin()
		cookies := maps.Clone(v.cookies)
		v.submit(before, k.send)
		v.cookies = cookies // the answer was lost
		_, code := h.phone.last(t)
		v.follow(v.submit(before, k.send)).want(t, 200, codeField)
		for range 4 {
			h.bank.Skip(40 * time.Second)
			v.open(before.address).want(t, 200, codeField)
			k.begin().want(t, 200, codeField)
		}
		v.open(with(before.address, "why", whyUnsent)).want(t, 200, codeField)
		h.wantMessages(t, 1)
		v.follow(v.submit(k.begin(), k.enter, "code", code)).want(t, 200, k.done)
	})
}

func TestSentCode_LivesNoLongerIfItIsSentAgain(t *testing.T) {
	forEachKindOfCode(t, func(t *testing.T, h *fixture, v *browser, k codeKind) {
		first := v.follow(v.submit(k.begin(), k.send))
		v.stays(3 * time.Minute)
		p := v.follow(v.submit(first, k.send))
		_, old := h.phone.last(t)
		v.stays(2 * time.Minute)
		p = v.follow(v.submit(p, k.enter, "code", old))
		p.wantNot(t, k.done, codeField)
		v.submit(p, k.send)
		_, code := h.phone.last(t)
		v.follow(v.submit(first, k.enter, "code", code)).want(t, 200, k.done) // in a tab that asked for the old one
	})
}

// asksThrice asks for the third message 4:40 after the first, and returns the next page and the first code.
func (v *browser) asksThrice(t *testing.T, k codeKind) (page, string) {
	t.Helper()
	p := v.follow(v.submit(k.begin(), k.send))
	_, first := v.h.phone.last(t)
	for _, wait := range []time.Duration{time.Minute, 220 * time.Second} {
		v.stays(wait)
		p = v.follow(v.submit(p, k.send))
	}
	return p, first
}

func TestSentCode_IsReplacedIfItIsAskedForWithUnderTwoMinutesLeft(t *testing.T) {
	forEachKindOfCode(t, func(t *testing.T, h *fixture, v *browser, k codeKind) {
		p, first := v.asksThrice(t, k)
		_, last := h.phone.last(t)
		v.follow(v.submit(p, k.enter, "code", first)).wantNot(t, k.done)
		v.stays(4 * time.Minute)
		v.submit(p, k.send) // it is refused, and must not end the code
		h.wantMessages(t, journal.CodesForOne)
		v.follow(v.submit(p, k.enter, "code", last)).want(t, 200, k.done)
	})
}

func TestSentCode_ThatWasTheLastIsNotFollowedByAdviceToAskAgain(t *testing.T) {
	forEachKindOfCode(t, func(t *testing.T, h *fixture, v *browser, k codeKind) {
		p := k.begin()
		for range journal.CodesForOne {
			p = v.follow(v.submit(p, k.send))
			v.stays(time.Minute)
		}
		_, code := h.phone.last(t)
		v.stays(2 * time.Minute)
		v.follow(v.submit(p, k.enter, "code", code)).want(t, 200, h.says("alert-code-ended"), h.says("message-exhausted"))
	})
}

func TestSentCode_GivesNoMoreGuessesIfItIsReplaced(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		p, code := v.sendsCode(t, v.signIn(link, "anna"))
		for i := range journal.LockAfter {
			if i == journal.LockAfter-1 {
				v.stays(4 * time.Minute)
				p = v.follow(v.submit(p, "message"))
				_, code = h.phone.last(t)
			}
			v.submit(p, "code", "code", string(code[0]^1)+code[1:])
		}
		v.follow(v.submit(p, "code", "code", code)).want(t, 403, h.says("locked-title"))
		h.wantState(id, journal.StateReceived)
	})
}

func TestSentCode_OutlivesThePageThatAskedForIt(t *testing.T) {
	forEachKindOfCode(t, func(t *testing.T, h *fixture, v *browser, k codeKind) {
		p := k.begin()
		v.stays(session.ConsentLifetime - time.Minute)
		p = v.follow(v.submit(p, k.send))
		_, code := h.phone.last(t)
		v.stays(4 * time.Minute)
		v.follow(v.submit(p, k.enter, "code", code)).want(t, 200, k.done)
	})
}

func TestSentCode_GivesNoMoreGuessesIfItIsSentAgain(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		p, code := v.sendsCode(t, v.signIn(link, "anna"))
		wrong := string(code[0]^1) + code[1:]
		for range journal.LockAfter {
			h.bank.Skip(31 * time.Second)
			v.submit(p, "message")
			v.submit(p, "code", "code", wrong)
		}
		v.follow(v.submit(p, "code", "code", code)).want(t, 403, h.says("locked-title"))
		h.wantState(id, journal.StateReceived)
	})
}

func TestConfirmButton_SendsTheCodeOnceAndOnlyIfItSaysSo(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, small := h.pay(cheap)
		v.signIn(small, "anna").wantNot(t, `name="send"`) // the authenticator is enough
		_, link := h.pay()
		confirm := v.open(link)
		v.open(confirm.address + "&send=1")
		v.choose(confirm).want(t, 200, h.says("message-send")) // as a program that sends only the fields
		h.wantMessages(t, 0)
		v.sendsCode(t, confirm)
		p, code := v.sendsCode(t, confirm) // a double click
		p.wantNot(t, h.says("alert-message-soon"))
		h.wantMessages(t, 1)

		h.putKey(9)
		h.bank.Skip(time.Minute)
		other := h.another()
		other.pages.Messages = h.phone
		there := v.at(other)
		there.follow(there.submit(there.open(confirm.address), "code", "code", code)).want(t, 200, h.says("settled-title"))
	})
}

func TestSentCode_IsBoundToItsAccountAndSession(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		h.put(anna, "anna", account, "6222020200009999")
		h.reimport(t, true, true)
		id, link := h.pay()
		first, firstCode := v.sendsCode(t, v.signIn(link, "anna"))
		h.bank.Skip(30 * time.Second)
		choice := v.open(html.UnescapeString(regexp.MustCompile(`href="([^"]*instead=[^"]*)"`).FindStringSubmatch(first.body)[1]))
		second := regexp.MustCompile(`value="(1-[0-9a-f]+)"`).FindStringSubmatch(choice.body)[1]
		p, code := v.sendsCode(t, choice, "account", second)
		v.open(choice.address).want(t, 200, codeField, "9999")
		v.open(first.address).want(t, 200, codeField, "9999")
		v.submit(p, "code", "code", firstCode)
		v.submit(first, "code", "code", code)
		v.follow(v.submit(first, "code", "code", firstCode)).want(t, 200, h.says("alert-code-spent"))

		h.bank.Skip(30 * time.Second)
		thief := h.browser()
		p, _ = thief.sendsCode(t, thief.signIn(link, "anna"), "account", second)
		p.wantNot(t, h.says("other-account")) // no message is left for it
		thief.follow(thief.submit(p, "code", "code", code)).want(t, 200, h.says("alert-message-wrong"))
		h.wantState(id, journal.StateReceived)
	})
}

func TestSentCode_OfAResetOrLimitIsNoneForAnother(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		v.setsLimit("amount", "10")
		v.submit(v.setsLimit("amount", "20"), "message")
		v.setsLimit("amount", "2000").wantNot(t, codeField)

		reset := h.callsSupport()
		v.submit(v.entersReset("anna", reset), "reset-message")
		h.browser().entersReset("anna", reset).wantNot(t, codeField)
		h.wantMessages(t, 2)
	})
}

func TestHourlyLimit_CountsOnlyCodesThatWereNotEntered(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		buy := func() page {
			v.stays(30 * time.Second)
			_, link := h.pay()
			return v.open(link)
		}
		for range journal.CodesPerHour + 2 {
			p, code := v.sendsCode(t, buy())
			v.follow(v.submit(p, "code", "code", code)).want(t, 200, h.says("settled-title"))
		}
		for range journal.CodesPerHour {
			v.sendsCode(t, buy())
		}
		v.follow(v.submit(buy(), "confirm", "send", "1")).want(t, 200, h.says("alert-message-soon"), "in about 49 min")
		h.wantMessages(t, 2*journal.CodesPerHour+2)
	})
}

func TestSentCode_IsNotPromisedBeyondTheDeadline(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		for left, want := range map[time.Duration]time.Duration{100 * time.Second: 100 * time.Second, time.Hour: 5 * time.Minute} {
			_, link := h.pay(expiresIn(h, left))
			until := h.bank.Now().Time().Add(want).In(h.pages.Location)
			p, _ := v.sendsCode(t, v.open(link))
			p.want(t, 200, "Enter the code by "+until.Format(time.TimeOnly))
		}
	})
}
