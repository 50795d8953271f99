package customer

import (
	"errors"
	"html"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/banktest/nodetest"
)

func TestUnknownIsNotFailed_ConfirmationOfUnknownFateIsShownAsUnknown(t *testing.T) {
	for _, unknown := range []error{cluster.ErrUnknown, errors.New("something that nobody thought of"), errors.Join(cluster.ErrUnknown, cluster.ErrClosed)} {
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			_, link := h.pay()
			code := v.toCode(link)
			h.bank.answers = answering(cluster.Confirmed{}, unknown)
			p := v.follow(v.submit(code, "code", "code", h.code(0)))
			p.want(t, 200, h.says("doubt-title"), h.says("doubt-text"), "error=pending", h.says("follow-look"))
			p.wantNot(t, "Nothing was charged", "not-completed", h.says("cancel-payment"))
			if refresh := string(p.header.Peek("Refresh")); !strings.HasPrefix(refresh, "2; url=/pay/") || !strings.Contains(refresh, "sent=") {
				t.Fatalf("follows to %q", refresh)
			}
			// It came through after all.
			answer := h.holdDebit()
			if res, err := h.bank.Node.Confirm(h.bank.confirms[0]); err != nil || res.Verdict != journal.Done {
				t.Fatal(res.Verdict, err)
			}
			v.get(p.address).want(t, 200, h.says("processing-title"))
			h.bank.blind = cluster.ErrUnavailable // the page goes on when it cannot see for a moment
			blind := v.get(p.address)
			blind.want(t, 503, h.says("unseen-title"), h.says("follow-look"))
			if refresh := string(blind.header.Peek("Refresh")); !strings.HasSuffix(refresh, "; url="+p.address) {
				t.Fatalf("%s follows to %q", p.address, refresh)
			}
			h.bank.blind = nil
			answer(nodetest.Approve)
			v.get(p.address).want(t, 200, h.says("settled-title"))
		})
	}
}

func TestUnknownIsNotFailed_ConfirmationThatWasNeverRecordedCanBeRepeated(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := v.toCode(link)
		h.bank.answers = answering(cluster.Confirmed{}, cluster.ErrUnknown)
		p := v.follow(v.submit(code, "code", "code", h.code(0)))
		h.bank.Skip(UnheardFor + time.Second)
		p = v.get(p.address)
		p.want(t, 200, h.says("unsent-title"), h.says("unsent-go"), "error=pending")
		p.wantNot(t, "Nothing was charged")
		h.bank.answers = nil
		code = v.choose(v.open(link))
		v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
	})
}

func TestUnknownIsNotFailed_InDoubtIsShownAsInDoubtUntilTheCoreHasSpoken(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		code := v.toCode(link)
		answer := h.holdDebit()
		p := v.follow(v.submit(code, "code", "code", h.code(0)))
		p.want(t, 200, h.says("processing-title"), "error=pending")
		p.wantNot(t, "Nothing was charged", h.says("rejected-title"))
		answer(doubts)
		p = v.get(p.address)
		p.want(t, 200, h.says("doubt-title"), h.says("doubt-text"), "error=pending")
		p.wantNot(t, "Nothing was charged", h.says("rejected-title"))
		if p.header.Peek("Refresh") == nil {
			t.Fatal("the page does not follow by itself")
		}
		h.bank.Must(&journal.Command{Body: &command.Command_BeginReversal{BeginReversal: &command.BeginReversal{PaymentId: id[:]}}})
		v.get(p.address).want(t, 200, h.says("doubt-title"))
		h.bank.Must(&journal.Command{Body: &command.Command_Reversed{Reversed: &command.Reversed{PaymentId: id[:], ResponseCode: "00"}}})
		v.get(p.address).want(t, 200, h.says("rejected-title"), h.says("rejected-reversed"), "error=rejected")
	})
}

func TestRejected_SaysWhyAndLeadsBack(t *testing.T) {
	f := func(code, key string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			_, link := h.pay()
			page := v.toCode(link)
			h.debits(nodetest.Decline(code))
			p := v.follow(v.submit(page, "code", "code", h.code(0)))
			p.want(t, 200, h.says("rejected-title"), h.says(key), h.says("rejected-next"), nokURI)
			if p.header.Peek("Refresh") != nil {
				t.Fatal("a rejection goes away before it can be read")
			}
			// The merchant has the link too, and must not learn how much money the customer has.
			merchant := h.browser().get(p.address)
			merchant.want(t, 200, h.says("rejected-title"), h.says("rejected-declined"), h.says("rejected-next"))
			if key != "rejected-declined" {
				merchant.wantNot(t, h.says(key))
			}
		})
	}
	f("51", "rejected-funds")
	f("61", "rejected-limit")
	f("65", "rejected-frequency")
	f("13", "rejected-amount")
	f("14", "rejected-account")
	f("54", "rejected-lapsed")
	f("62", "rejected-restricted")
	f("57", "rejected-not-permitted")
	f("30", "rejected-fault")
	f("59", "rejected-declined") // suspected fraud
	f("05", "rejected-declined")
}

func TestRefusedMeansNotCharged_EveryRefusalHasItsReasonComesBeforeTheCoreAndLeadsBack(t *testing.T) {
	for reason := gate.QueueFull; reason < gate.Reasons; reason++ {
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			id, link := h.pay()
			start := v.open(link)
			code := v.toCode(link)
			refusal := cluster.Refusal{Reason: reason, RetryAfter: 2500 * time.Millisecond}
			title := h.says("busy-title")
			if reason == gate.NoLeader || reason == gate.Breaker || reason == gate.Stalled || reason == gate.Plan { // not many people
				title = h.says("unavailable-title")
			}
			h.bank.leaderless = reason == gate.NoLeader
			check := func(p page) page {
				t.Helper()
				certain, never, back := "othing was charged", h.says("unavailable-unsure"), nokURI
				if h.bank.leaderless { // nobody can tell what happened to an earlier confirmation
					certain, never, back = never, certain, "error=pending"
				}
				if strings.Contains(p.body, never) {
					t.Fatalf("%v: the page says %q", reason, never)
				}
				wait := string(p.header.Peek("Retry-After"))
				p.want(t, 503, title, certain, wait+" seconds", back, h.says("cancel-payment"), h.says("try-again"))
				if len(wait) != 1 || wait < "3" || wait > "6" { // as measured, and up to twice as long
					t.Fatalf("Retry-After %q", wait)
				}
				return p
			}
			h.bank.refusals[gate.SignIn] = refusal
			check(v.follow(v.submit(start, "sign-in", "username", "anna", "password", password)))
			h.bank.refusals[gate.Confirm] = refusal // refused before an attempt is counted
			check(v.follow(v.submit(code, "code", "code", h.code(0))))
			if a, _, _ := h.bank.Access(anna); a.Lanes[journal.LaneOneTimeCode].Failures != 0 {
				t.Fatal("an attempt was counted for a confirmation that was refused by load shedding")
			}
			h.bank.refusals = [gate.Classes]cluster.Refusal{}
			h.bank.answers = answering(cluster.Confirmed{Refusal: &refusal}, nil)
			busy := check(v.follow(v.submit(code, "code", "code", h.code(0))))
			h.wantState(id, journal.StateReceived)
			h.bank.answers = nil
			// The next try begins with the code and not at the beginning.
			again := v.open(primary(t, busy))
			again.want(t, 200, h.says("code-title"))
			v.follow(v.submit(again, "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
			v.open(busy.address).want(t, 200, h.says("settled-title"))
		})
	}
}

// primary returns the address of a page's main link.
func primary(t *testing.T, p page) string {
	t.Helper()
	_, rest, ok := strings.Cut(p.body, `<a class="go" href="`)
	if !ok {
		t.Fatalf("%s has no main link", p.address)
	}
	address, _, _ := strings.Cut(rest, `"`)
	return html.UnescapeString(address)
}

func TestRefusedMeansNotCharged_ErrorsThatAreCertainAreTold(t *testing.T) {
	f := func(err error, verdict journal.Verdict, key string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			_, link := h.pay()
			code := v.toCode(link)
			h.bank.answers = answering(cluster.Confirmed{Verdict: verdict}, err)
			v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 503, h.says(key))
		})
	}
	f(cluster.ErrNoLeader, 0, "unavailable-title")
	f(cluster.ErrClosed, 0, "unavailable-title")
	f(cluster.ErrTooLarge, 0, "unavailable-title")
	f(cluster.ErrOverloaded, 0, "busy-title")
	f(nil, journal.StaleTerm, "unavailable-title")
	f(nil, journal.BadCommand, "unavailable-title")
	f(nil, journal.NotAllowed, "unavailable-title") // the payment can still be confirmed, but the journal accepts nothing now
}

// The first click is waiting for its seat. If the second click were refused, this would say nothing about the payment.
func TestRefusedMeansNotCharged_ASecondClickIsNotRefusedEarly(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := v.toCode(link)
		h.bank.refusals[gate.Confirm] = cluster.Refusal{Reason: gate.QueueFull, RetryAfter: time.Second}
		h.bank.confirming = true
		v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
	})
}

// The first click went to another node, which waits with it for the next leader. The refusal of the second click does
// not take this into account.
func TestRefusedMeansNotCharged_AnAttemptThatIsOpenMayStillCount(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := v.toCode(link)
		h.bank.Must(&journal.Command{Body: &command.Command_Attempt{Attempt: &command.Attempt{Customer: uint64(anna), Factor: command.Factor_FACTOR_TOTP}}})
		h.bank.refusals[gate.Confirm] = cluster.Refusal{Reason: gate.QueueFull, RetryAfter: time.Second}
		p := v.follow(v.submit(code, "code", "code", h.code(0)))
		p.want(t, 503, h.says("busy-title"), h.says("unavailable-unsure"), "error=pending")
		if strings.Contains(p.body, "othing was charged") {
			t.Fatal("the page speaks for a confirmation of which it knows nothing")
		}
	})
}

// A click is refused, and its attempt is taken back. The second click, with the same code, waits at another node for the
// next leader. If a third one is refused, its page must say nothing about the second.
func TestRefusedMeansNotCharged_ACodeThatIsSentAgainAfterARefusalMayStillCount(t *testing.T) {
	f := func(change ...func(*command.CreatePayment)) {
		t.Helper()
		withFactors(t, func(t *testing.T, h *fixture, v *browser) {
			_, link := h.pay(change...)
			form, code := v.toCode(link), h.code(0)
			if len(change) == 0 { // too much for an authenticator
				form = v.follow(v.submit(form, "message"))
				_, code = h.phone.last(t)
			}
			refusal := cluster.Refusal{Reason: gate.QueueFull, RetryAfter: time.Second}
			h.bank.answers = answering(cluster.Confirmed{Refusal: &refusal}, nil)
			v.follow(v.submit(form, "code", "code", code)).want(t, 503, "othing was charged")
			h.bank.answers = answering(cluster.Confirmed{}, cluster.ErrUnknown)
			v.submit(form, "code", "code", code)
			h.bank.refusals[gate.Confirm] = refusal
			p := v.follow(v.submit(form, "code", "code", code))
			p.want(t, 503, h.says("unavailable-unsure"), "error=pending")
			p.wantNot(t, "othing was charged")
		})
	}
	f()
	f(cheap)
}

// The first click is still being handled, and a second one that was refused has taken its attempt back. The page about
// the refusal must say nothing about the first click.
func TestRefusedMeansNotCharged_NotWhileAnEarlierClickIsAtHand(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := v.toCode(link)
		busy := stepOf(link, "busy") + "&reason=queue-full&wait=3"
		asked := false
		h.bank.beforeConfirm = func(x cluster.Confirmation) {
			h.bank.Must(&journal.Command{Body: &command.Command_FactorPassed{FactorPassed: &command.FactorPassed{
				Customer: uint64(anna), SessionEpoch: uint64(x.SessionEpoch),
			}}})
			p := v.open(busy)
			p.want(t, 503, h.says("unavailable-unsure"), "error=pending")
			if asked = true; strings.Contains(p.body, "othing was charged") {
				t.Error("the page speaks for a confirmation that is at hand")
			}
		}
		v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
		if !asked {
			t.Fatal("nobody confirmed")
		}
		if len(h.pages.paying.by) != 0 {
			t.Error("a request that pays is remembered after its end")
		}
	})
}

// Until a payment is granted, its right code counts as an attempt. If that is the fifth in a row, the customer seems to
// be locked out.
func TestRefusedMeansNotCharged_NotOfALockWhoseLastAttemptIsPaying(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := v.toCode(link)
		for range journal.LockAfter - 1 {
			v.submit(code, "code", "code", h.wrongCode())
		}
		asked := false
		h.bank.beforeConfirm = func(cluster.Confirmation) {
			asked = true
			again, locked := v.open(code.address), v.get(stepOf(link, "locked")+"&what=code&until="+unix(time.Now().Add(time.Minute)))
			if strings.Contains(again.body, h.says("locked-title")) || strings.Contains(again.body+locked.body, "othing was charged") ||
				strings.Contains(again.body+locked.body, "not-completed") {
				t.Errorf("the customer is being charged, and told:\n%s\n%s", again.body, locked.body)
			}
		}
		v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
		if !asked {
			t.Fatal("nobody confirmed")
		}
	})
}

// The first click was authorised through another node, with the same code. This node refuses the second one and does
// not know of the first yet.
func TestRefusedMeansNotCharged_ACodeThatAnotherNodeHasSpentLeadsToTheOutcome(t *testing.T) {
	f := func(leaderless bool, status int, want string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			_, link := h.pay()
			code := v.toCode(link)
			v.submit(code, "code", "code", h.code(0))
			h.bank.behind, h.bank.lies = true, func(p *journal.Payment) {
				p.State, p.Granted, p.Customer, p.DebtorAccount = journal.StateReceived, 0, 0, ""
			}
			h.bank.leaderless = leaderless
			p := v.follow(v.submit(code, "code", "code", h.code(0)))
			p.want(t, status, h.says(want))
			if strings.Contains(p.body, "othing was charged") {
				t.Fatal("the money has moved")
			}
		})
	}
	f(false, 200, "settled-title")
	f(true, 503, "unavailable-unsure")
}

func TestRefusedMeansNotCharged_WhatIsOnlyAsLastSeenIsNotCalledUncharged(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		h.bank.blind = cluster.ErrStale
		p := v.open(stepOf(link, "busy") + "&reason=queue-full&wait=3")
		p.want(t, 503, h.says("unavailable-unsure"), "error=pending")
		if strings.Contains(p.body, "othing was charged") {
			t.Fatal("nobody knows whether anything was charged")
		}
	})
}

// A shop that hears "not completed" may let its customer pay in another way.
func TestUnknownIsNotFailed_TheShopHearsNotCompletedOnlyOfWhatIsKnown(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := v.toCode(link)
		code.want(t, 200, "error=not-completed")
		f := func(who *browser, address string, want string) {
			t.Helper()
			p := who.open(address)
			p.want(t, 200, want, "error=pending")
			p.wantNot(t, "not-completed")
		}
		h.bank.blind = cluster.ErrStale // this node has lost the others, and the payment may have been confirmed there
		f(v, link, h.says("confirm-title"))
		f(h.browser(), link, h.says("sign-in-title"))
		h.bank.blind = nil
		h.bank.beforeConfirm = func(cluster.Confirmation) {
			f(v, link, h.says("confirm-title")) // in another tab
		}
		v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
	})
}

func TestRightCodeOfARefusedPaymentIsNoFailure(t *testing.T) {
	f := func(name string, answer cluster.Confirmed, err error) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			_, link := h.pay()
			code := v.toCode(link)
			h.bank.answers = answering(answer, err)
			for range 2 * journal.LockAfter {
				v.submit(code, "code", "code", h.code(0))
			}
			if a, _, _ := h.bank.Access(anna); a.Lanes[journal.LaneOneTimeCode].Failures != 0 || a.Ended {
				t.Fatalf("%s: %+v", name, a)
			}
			h.bank.answers = nil
			v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
		})
	}
	f("refused", cluster.Confirmed{Refusal: &cluster.Refusal{Reason: gate.QueueFull}}, nil)
	f("no leader", cluster.Confirmed{}, cluster.ErrNoLeader)
	f("stale term", cluster.Confirmed{Verdict: journal.StaleTerm}, nil)
	f("consent differs", cluster.Confirmed{Verdict: journal.ConsentDiffers}, nil)
	f("not taken", cluster.Confirmed{Verdict: journal.TooMany}, nil)
}

func TestRefusedMeansNotCharged_CodeThatCouldNotBeCountedWasNotLookedAt(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := v.toCode(link)
		h.bank.before = func(*journal.Command) error { return cluster.ErrUnknown }
		v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 503, h.says("unavailable-title"))
		if len(h.bank.confirms) != 0 {
			t.Fatal("confirmed with a code that was not counted")
		}
	})
}

func TestVerdictsOfTheJournalEachLeadOn(t *testing.T) {
	f := func(verdict journal.Verdict, status int, key string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			_, link := h.pay()
			code := v.toCode(link)
			h.bank.answers = func() (cluster.Confirmed, error) {
				if verdict == journal.NoSession {
					h.endSession()
				}
				c := cluster.Confirmed{Verdict: verdict}
				c.Access.Lanes[journal.LaneOneTimeCode].LastAttempt = h.bank.Now()
				return c, nil
			}
			v.follow(v.submit(code, "code", "code", h.code(0))).want(t, status, h.says(key))
		})
	}
	f(journal.NoSession, 200, "alert-ended")
	f(journal.ConsentDiffers, 200, "alert-consent-old")
	f(journal.FactorUsed, 200, "alert-code-used")
	f(journal.TooMany, 200, "alert-totp-max")
	f(journal.Locked, 403, "locked-code")
}

func TestBoundConsent_WhatIsAuthorisedIsWhatWasSeen(t *testing.T) {
	// The payment is replaced between the page and the code. The node is told what was shown, and the journal, which
	// knows the payment, refuses it.
	f := func(swap func(*journal.Payment)) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			id, link := h.pay()
			h.bank.lies = swap
			code := v.toCode(link)
			h.bank.lies = nil
			v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("alert-consent-old"))
			h.wantState(id, journal.StateReceived)
		})
	}
	f(func(p *journal.Payment) { p.Amount.Minor = 1 })
	f(func(p *journal.Payment) { p.CreditorName = "Somebody else" })
	f(func(p *journal.Payment) { p.CreditorAccount = "DE02120300000000202051" })
}

func TestBoundConsent_AConsentIsGoodForItsPaymentAndSessionOnly(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		cheap, cheapLink := h.pay(func(c *command.CreatePayment) { c.AmountMinor = 1 })
		dear, dearLink := h.pay(func(c *command.CreatePayment) { c.AmountMinor = 9_999_999 })
		code := v.toCode(cheapLink)
		action, fields := code.form(t, "code")
		fields.Set("code", h.code(0))
		consent := strings.TrimSuffix(action[strings.Index(action, "&c=")+3:], "&f=totp")
		swapped := stepOf(dearLink, "code") + "&c=" + consent
		v.follow(v.send("POST", swapped, fields)).want(t, 200, h.says("alert-consent-old"))
		v.open(swapped).want(t, 200, h.says("alert-consent-old"))
		for _, broken := range []string{"", "x", consent[:len(consent)-1], "B" + consent[1:], consent + consent} {
			v.follow(v.send("POST", stepOf(cheapLink, "code")+"&c="+broken, fields)).want(t, 200, h.says("alert-consent-old"))
		}
		thief := h.browser()
		confirm := thief.signIn(cheapLink, "bert")
		_, own := confirm.form(t, "confirm")
		fields.Set("csrf", own.Get("csrf"))
		thief.follow(thief.send("POST", action, fields)).want(t, 200, h.says("alert-consent-old"))
		if len(h.bank.confirms) != 0 || h.state(cheap) != journal.StateReceived || h.state(dear) != journal.StateReceived {
			t.Fatal("money was asked for without its consent")
		}
	})
}

func TestBoundConsent_AnAccountThatIsNotTheCustomersIsNotChosen(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		confirm := v.signIn(link, "anna")
		_, fields := confirm.form(t, "confirm")
		first := fields.Get("account")
		thief := h.browser()
		_, others := thief.signIn(link, "bert").form(t, "confirm")
		for _, given := range []string{
			"", "0", "0-", "-1" + first[1:], "1" + first[1:], first + " ", first[:len(first)-1], others.Get("account"), "6222020000009999", account,
		} {
			v.follow(v.submit(confirm, "confirm", "account", given)).want(t, 200, h.says("alert-account"))
		}
		v.choose(confirm).want(t, 200, h.says("code-title"), "Everyday ••••\u00a01234")
		// The list has changed since the page was shown: another account is in the chosen position.
		h.put(anna, "anna", second, account)
		h.bank.Skip(2 * time.Minute) // longer than a profile is cached
		v.follow(v.submit(confirm, "confirm")).want(t, 200, h.says("alert-account"))
	})
}

func TestOutMeansOut_NothingIsPaidAfterTheSessionEnded(t *testing.T) {
	f := func(name string, out func(h *fixture, v *browser, code page)) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			id, link := h.pay()
			code := v.toCode(link)
			stolen := v.at(h) // the same cookie in another browser
			out(h, v, code)
			stolen.follow(stolen.submit(code, "code", "code", h.code(0))).want(t, 200, `name="password"`)
			if h.state(id) != journal.StateReceived || len(h.bank.confirms) != 0 {
				t.Fatalf("%s: %s after %d confirmations", name, h.state(id), len(h.bank.confirms))
			}
		})
	}
	f("signed out", func(_ *fixture, v *browser, code page) { v.submit(code, "sign-out") })
	f("killed", func(h *fixture, _ *browser, _ page) { h.endSession() })
	f("locked", func(h *fixture, v *browser, code page) {
		for range journal.LockAfter + 1 {
			v.submit(code, "code", "code", h.wrongCode())
		}
	})
}

// A worker that has lost its connection can end no session, and a thief may have a copy of the cookie.
func TestOutMeansOut_WhoCannotBeSignedOutIsNotToldToBe(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		confirm := v.signIn(link, "anna")
		for _, from := range []page{confirm, v.get("/session")} {
			h.bank.alone = cluster.ErrUnavailable
			v.follow(v.submit(from, "sign-out")).want(t, 503, h.says("sign-out-failed-title"), "/session")
			h.bank.alone = nil
			v.open(confirm.address).want(t, 200, h.says("confirm-title"))
		}
		v.follow(v.submit(confirm, "sign-out")).want(t, 200, h.says("signed-out-title"))
	})
}

func TestOutMeansOut_EndedBetweenTheCodeAndTheCommit(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		code := v.toCode(link)
		h.bank.beforeConfirm = func(cluster.Confirmation) { h.endSession() }
		v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("alert-ended"))
		h.wantState(id, journal.StateReceived)
	})
}

func TestFormsOfOtherSitesAreRefused(t *testing.T) {
	f := func(want int, header ...string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			id, link := h.pay()
			code := v.toCode(link)
			for i := 0; i < len(header); i += 2 {
				v.header[header[i]] = header[i+1]
			}
			for _, step := range []string{"code", "cancel", "sign-out"} {
				p := v.submit(code, step, "code", h.wrongCode())
				if step == "sign-out" && want == 303 {
					continue // the payment was cancelled before, so its pages do not appear
				}
				if p.status != want {
					t.Fatalf("%v: %s gives %d, want %d", header, step, p.status, want)
				}
				if want == 403 {
					p.want(t, 403, h.says("forbidden-title"), nokURI)
					if hidden := v.header["Origin"] == "null" && v.header["Sec-Fetch-Site"] == ""; strings.Contains(p.body, "another browser") != hidden {
						t.Errorf("%v: the advice does not fit:\n%s", header, p.body)
					}
				}
			}
			if got := h.state(id); want == 403 && got != journal.StateReceived {
				t.Fatalf("%v: %s", header, got)
			}
			if a, _, _ := h.bank.Access(anna); want == 403 && (a.Ended || a.Lanes[journal.LaneOneTimeCode].Failures != 0) {
				t.Fatalf("%v: %+v", header, a)
			}
		})
	}
	f(403, "Sec-Fetch-Site", "cross-site")
	f(403, "Sec-Fetch-Site", "same-site")
	f(403, "Sec-Fetch-Site", "cross-site", "Origin", "https://pay.bank.example")
	f(403, "Sec-Fetch-Site", "", "Origin", "https://evil.example")
	f(403, "Sec-Fetch-Site", "", "Origin", "null")
	f(403, "Sec-Fetch-Site", "", "Origin", "http://pay.bank.example")
	f(303, "Sec-Fetch-Site", "", "Origin", "https://pay.bank.example")
	f(303, "Sec-Fetch-Site", "") // an API client that sends neither has only its own cookies, and the token
}

// Old browsers send only Origin: in lower case and without the usual port, however operators have written the address.
func TestFormsOfOldBrowsersAreTaken_HoweverTheAddressIsWritten(t *testing.T) {
	f := func(public, origin string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			h.serve(public)
			_, link := h.pay()
			start := v.open(link)
			v.header["Sec-Fetch-Site"], v.header["Origin"] = "", origin
			v.follow(v.submit(start, "sign-in", "username", "anna", "password", password)).want(t, 200, "blue heron")
		})
	}
	f("https://Pay.Bank.example", "https://pay.bank.example")
	f("https://pay.bank.example:443/", "https://pay.bank.example")
	f("https://pay.bank.example:8443", "https://pay.bank.example:8443")
	f("http://localhost:80", "http://localhost")
}

func TestFormsWithoutTheSessionsTokenAreRefused(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		confirm := v.signIn(link, "anna")
		code := v.choose(confirm)
		for _, token := range []string{"", "x", strings.Repeat("A", 43), confirm.address} {
			for _, form := range []struct {
				page page
				step string
			}{{confirm, "confirm"}, {code, "code"}, {code, "cancel"}, {code, "sign-out"}} {
				p := v.submit(form.page, form.step, "csrf", token, "code", h.code(0))
				p.want(t, 403)
			}
		}
		if a, _, _ := h.bank.Access(anna); a.Ended || len(h.bank.confirms) != 0 || h.state(id) != journal.StateReceived {
			t.Fatal("something was done without the token")
		}
	})
}

func TestCookies_AreForThisSiteOnly(t *testing.T) {
	f := func(public string, prefix string, secure bool) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			h.serve(public)
			_, link := h.pay()
			answer := v.submit(v.open(link+"&lang=en"), "sign-in", "username", "anna", "password", password)
			set := string(answer.header.PeekCookie(prefix + "netbank"))
			k := fasthttp.AcquireCookie()
			defer fasthttp.ReleaseCookie(k)
			if err := k.Parse(set); err != nil {
				t.Fatal(err)
			}
			if v.cookies[prefix+"netbank-lang"] != "en" {
				t.Fatalf("%s: the language is kept under another name: %v", public, v.cookies)
			}
			if !k.HTTPOnly() || k.SameSite() != fasthttp.CookieSameSiteLaxMode || k.Secure() != secure || string(k.Path()) != "/" ||
				len(k.Domain()) != 0 || k.MaxAge() != 0 {
				t.Fatalf("%s: %s", public, set)
			}
			paid := v.submit(v.choose(v.follow(answer)), "code", "code", h.code(0))
			device := string(paid.header.PeekCookie(prefix + "netbank-device"))
			if !strings.Contains(device, "HttpOnly") || !strings.Contains(device, "SameSite=Lax") || strings.Contains(device, "secure") != secure ||
				!strings.Contains(device, "max-age=15552000") {
				t.Fatalf("%s: %q", public, device)
			}
		})
	}
	f("https://pay.bank.example", "__Host-", true)
	f("http://localhost:8080", "", false)
}

func TestDeviceIsKnownOnlyAfterAPaymentWasAuthorised(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := v.toCode(link)
		code = v.follow(v.submit(code, "code", "code", h.wrongCode()))
		h.bank.answers = answering(cluster.Confirmed{Verdict: journal.Attached}, nil)
		v.submit(code, "code", "code", h.code(0))
		if _, known := v.cookies["__Host-netbank-device"]; known {
			t.Fatal("known without an authorised payment")
		}
		h.bank.answers = nil
		v.submit(code, "code", "code", h.code(0))
		if _, known := v.cookies["__Host-netbank-device"]; !known {
			t.Fatal("not known after an authorised payment")
		}
		h.bank.Skip(10 * time.Minute)
		_, next := h.pay()
		p := v.choose(v.signIn(next, "anna"))
		v.submit(p, "code", "code", h.code(0))
		if x := h.bank.confirms[len(h.bank.confirms)-1]; !x.KnownDevice {
			t.Fatal("the device was not recognised")
		}
	})
}

func TestRedirects_LeadToThisSiteOrAsRegistered(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		evil := "&url=https://evil.example&next=//evil.example&back=https://evil.example&state=evil.example"
		v.header["Host"] = "evil.example"
		v.header["X-Forwarded-Host"] = "evil.example"
		v.header["Referer"] = "https://evil.example/"
		for _, address := range []string{
			link, stepOf(link, "confirm"), stepOf(link, "result"), stepOf(link, "busy"), "/signed-out?x=1", "//evil.example/pay", "/%2f%2fevil.example",
		} {
			for _, p := range []page{v.get(address + evil), v.open(address + evil)} {
				if said := p.location + p.body + string(p.header.Peek("Refresh")); strings.Contains(said, "evil.example") {
					t.Fatalf("%s leads to evil.example:\n%s", address, said)
				}
			}
		}
		answer := v.submit(v.open(link), "sign-in", "username", "anna", "password", password, "next", "https://evil.example")
		if !strings.HasPrefix(answer.location, "/pay/") || strings.Contains(answer.location, "evil") {
			t.Fatal(answer.location)
		}
	})
}

func TestMerchantURL_KeepsThePartnersQueryAndLeadsNowhereElse(t *testing.T) {
	id := journal.PaymentID{1}
	f := func(state journal.State, redirect, nok, want string) {
		t.Helper()
		got := merchantURL(&journal.Payment{ID: id, State: state, RedirectURI: redirect, NokRedirectURI: nok}, false)
		if want = strings.ReplaceAll(want, "ID", "paymentId="+id.String()); got != want {
			t.Errorf("%s: %q, want %q", state, got, want)
		}
	}
	f(journal.StateSettled, "https://s.example/b", "https://s.example/n", "https://s.example/b?ID")
	f(journal.StateSettled, "https://s.example/b?a=%2F&b", "", "https://s.example/b?a=%2F&b&ID")
	f(journal.StateSettled, "https://s.example/b?", "", "https://s.example/b?ID")
	f(journal.StateSettled, "https://s.example/b?item=men's%20shoes", "",
		"https://s.example/b?item=men's%20shoes&ID") // encodeURIComponent does not escape the apostrophe
	f(journal.StateSettled, "HTTPS://s.example/b", "",
		"HTTPS://s.example/b?ID") // the partner API accepts it (RFC 3986, section 3.1)
	f(journal.StateReceived, "https://s.example/b", "https://s.example/n", "https://s.example/n?ID&error=not-completed")
	f(journal.StateCancelled, "https://s.example/b", "", "https://s.example/b?ID&error=cancelled")
	f(journal.StateExpired, "https://s.example/b", "", "https://s.example/b?ID&error=expired")
	f(journal.StateRejected, "https://s.example/b", "https://s.example/n", "https://s.example/n?ID&error=rejected")
	f(journal.StateInDoubt, "https://s.example/b", "https://s.example/n", "https://s.example/b?ID&error=pending")
	f(journal.StateAuthorised, "https://s.example/b", "https://s.example/n", "https://s.example/b?ID&error=pending")
	for _, bad := range []string{
		"", "javascript:alert(1)", "//s.example", "https", "https://s.example/\r\nSet-Cookie: x", "https://s.example/\"x", "data:text/html,x",
		"https://s.example/ b",
	} {
		f(journal.StateSettled, bad, "", "")
	}
	if _, err := url.Parse("https://s.example/b?a=%2F&b&paymentId=" + id.String()); err != nil {
		t.Fatal(err)
	}
}

// A shop that takes "pending" for a failure lets its customer pay twice.
func TestMerchantURL_EveryErrorIsInThePartnersGuide(t *testing.T) {
	guide, err := os.ReadFile("../../docs/partner-guide.md")
	if err != nil {
		t.Fatal(err)
	}
	for state := journal.StateReceived; state <= journal.StateReversing; state++ {
		_, failure, failed := strings.Cut(merchantURL(&journal.Payment{State: state, RedirectURI: "https://s.example/b"}, false), "&error=")
		if failed == (state == journal.StateSettled) || (failed && !strings.Contains(string(guide), "`"+failure+"`")) {
			t.Errorf("%s: error %q is not in docs/partner-guide.md", state, failure)
		}
	}
}

func TestFail_HasItsPageAndStillFindsTheWayBack(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay()
		f := func(address string, status int, texts ...string) {
			t.Helper()
			v := h.browser()
			v.header["Sec-Fetch-Site"] = "cross-site" // nothing is done, so nothing is checked
			v.fail("POST", address, status).want(t, status, texts...)
		}
		f(link, 503, h.says("unavailable-title"), h.says("unavailable-unsure"), "error=pending", h.says("pay-open"))
		f(stepOf(link, "code"), 500, h.says("error-title"), backURI+"&", "error=pending") // it may have been the confirmation that failed
		f(stepOf(link, "code"), 431, h.says("bad-request-title"), "error=pending")
		f("/", 431, h.says("bad-request-title"))
		f("/pay/", 400, h.says("bad-request-title"))
		for _, step := range []string{"wait", "result"} { // pages that load themselves again must go on
			address := strings.Replace(link, "?", "/"+step+"?", 1)
			f(address, 503, h.says("unavailable-title"), h.says("follow-look"), address+"&stay=1")
		}
		f("/wait", 503, h.says("follow-look"))
		h.bank.lies = func(*journal.Payment) { panic("broken") }
		f(link, 500, h.says("error-title"))
	})
}

func TestNew_RefusesAPublicAddressThatIsNone(t *testing.T) {
	for _, address := range []string{"", "pay.bank.example", "ftp://x", "https://x/path", "https://", "://"} {
		if _, err := New(Config{PublicURL: address}); err == nil {
			t.Errorf("%q was taken", address)
		}
	}
}

// While the cluster has no majority, the last known state is marked as such, and a payment that cannot be looked up is
// not reported as missing.
func TestUnknownIsNotFailed_WhatNobodyCanConfirmIsMarkedSo(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := v.toCode(link)
		p := v.follow(v.submit(code, "code", "code", h.code(0)))
		p.want(t, 200, h.says("settled-title"))
		p.wantNot(t, h.says("as-last-seen"))
		h.bank.blind = cluster.ErrStale
		v.get(p.address).want(t, 200, h.says("settled-title"), h.says("as-last-seen"))
		h.bank.blind = cluster.ErrUnavailable
		blind := v.get(p.address)
		blind.want(t, 503, h.says("unseen-title"))
		blind.wantNot(t, h.says("not-found-title"), "Nothing was charged")
	})
}
