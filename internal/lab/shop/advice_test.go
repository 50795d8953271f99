package shop

import (
	"testing"
	"time"

	"netbank/bench/flow"
)

func (b *fakeBank) Capacity() (flow.Capacity, error) {
	b.feedReads++
	return b.capacity, b.feedErr
}

func TestTheFrontPageFollowsTheBanksAdvice(t *testing.T) {
	now := time.Date(2026, 11, 11, 9, 0, 0, 0, time.Local)
	const offered, closed = "! disabled", " disabled"
	f := func(b *browser, c flow.Capacity, wait float64, texts ...string) {
		t.Helper()
		c.AsOf, c.WaitSeconds.Redirect = now, &wait
		b.bank.capacity, *b.now = c, b.now.Add(feedFresh)
		b.shows(b.get("/?lang=en"), texts...)
	}
	guest, customer := newBrowser(t), linked(t)
	outage := func(in time.Duration) *flow.Outage {
		return &flow.Outage{Start: now.Add(in), End: now.Add(in + time.Hour)}
	}
	allFull := flow.Channels{Redirect: flow.AdviceFull, BookLater: flow.AdviceFull, Express: flow.AdviceFull}
	f(guest, flow.Capacity{Advice: flow.AdviceOpen}, 0, `!id="advice"`, offered)
	f(guest, flow.Capacity{Advice: flow.AdviceBusy}, 0, "The bank is busy", "may have to wait", offered)
	f(guest, flow.Capacity{Advice: flow.AdviceBusy}, 42, "about 45 seconds")
	f(guest, flow.Capacity{Advice: flow.AdvicePreferMandate}, 200, "about 4 minutes", "Link your account", `class="quiet" aria-describedby="lamp-name"`, offered)
	f(customer, flow.Capacity{Advice: flow.AdvicePreferMandate}, 0, "With one click you need not wait", "/buy/one-click", offered)
	f(customer, flow.Capacity{Advice: flow.AdviceFull, Channels: allFull}, 0, "The bank is full", "in a few minutes", closed)
	f(guest, flow.Capacity{Advice: flow.AdviceFull, Channels: allFull, AdviceUntil: now.Add(time.Hour), Outage: outage(20 * time.Hour)}, 0, "The bank is full", "until 10:00", "2026-11-12 05:00", closed)
	f(guest, flow.Capacity{Advice: flow.AdviceFull, Channels: allFull, Outage: outage(-time.Minute)}, 0, "The bank is closed", "back at 09:59", closed)
	guest.shows(guest.get("/?lang=zh-CN"), "预计 09:59 恢复")
	f(guest, flow.Capacity{Advice: flow.AdviceOpen, Outage: outage(time.Hour)}, 0, "from 10:00 to 11:00", offered)
	f(guest, flow.Capacity{Advice: flow.AdviceOpen, Outage: outage(25 * time.Hour)}, 0, `!id="advice"`)

	onlyDebits := flow.Capacity{Advice: flow.AdvicePreferMandate, Channels: allFull}
	onlyDebits.Channels.Express = flow.AdviceOpen
	f(guest, onlyDebits, 0, "The bank is full", closed)
	f(customer, onlyDebits, 0, "With one click you need not wait", "!disabled>Pay with one click", "disabled>Pay by net-banking")

	const later = "can still confirm"
	passes := flow.Channels{Redirect: flow.AdviceBusy, BookLater: flow.AdviceOpen, Express: flow.AdviceOpen}
	f(guest, flow.Capacity{Advice: flow.AdviceBusy, Channels: passes}, 42, later, "!45 seconds")
	onlyLater := flow.Capacity{Advice: flow.AdviceFull, Channels: allFull}
	onlyLater.Channels.BookLater = flow.AdviceOpen
	f(guest, onlyLater, 0, later, offered)
	f(customer, onlyLater, 0, later, "disabled>Pay with one click", "!disabled>Pay by net-banking")

	guest.bank.feedErr = errBusy
	f(guest, flow.Capacity{Advice: flow.AdviceFull, Channels: allFull}, 0, `!id="advice"`, offered)
	reads := guest.bank.feedReads
	if guest.get("/"); guest.bank.feedReads != reads {
		t.Error("the feed is read twice within a second")
	}
}
