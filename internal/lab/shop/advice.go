package shop

import (
	"math"
	"strconv"
	"sync"
	"time"

	"netbank/bench/flow"
)

const (
	// feedFresh is how long an answer of the bank's capacity feed is used.
	feedFresh = time.Second
	// outageShown is how long before an outage visitors are told of it.
	outageShown = 24 * time.Hour
)

// feedCache asks the bank once for all visitors.
type feedCache struct {
	lock   sync.Mutex
	last   flow.Capacity // zero if the bank did not answer
	read   time.Time
	asking bool
}

// capacity returns how the bank stands. While one visitor waits for the bank, the others get its last answer.
func (s *Shop) capacity() flow.Capacity {
	c := &s.feed
	c.lock.Lock()
	defer c.lock.Unlock()
	if c.asking || s.now().Sub(c.read) < feedFresh {
		return c.last
	}
	c.asking = true
	c.lock.Unlock()
	now, err := s.bank.Capacity()
	if err != nil {
		s.logger.Warn("shop: the bank's capacity feed cannot be read", "error", err)
		now = flow.Capacity{}
	}
	c.lock.Lock()
	c.last, c.read, c.asking = now, s.now(), false
	return now
}

// adviceView is what the front page makes of the bank's advice.
type adviceView struct {
	Advice string // the bank's
	Tone   tone
	Title  string // empty: there is nothing to say
	Texts  []string
	Closed bool // no way of paying is offered
	Prefer bool // paying with one click comes first

	// The ways of paying that are not offered, because their channels are full.
	NoNetBanking, NoOneClick bool
}

func viewAdvice(lang language, c flow.Capacity, linked bool) adviceView {
	v := adviceView{Advice: c.Advice, Tone: wait}
	v.NoNetBanking = c.Channels.BookLater == flow.AdviceFull // all of the shop's orders have a bookBy
	v.NoOneClick = c.Channels.Express == flow.AdviceFull
	passesLine := c.Channels.BookLater == flow.AdviceOpen && c.Channels.Redirect != flow.AdviceOpen
	say := func(name string, args ...string) { v.Texts = append(v.Texts, lang.say(name, args...)) }
	sayWait := func() {
		switch seconds := c.WaitSeconds.Redirect; {
		case passesLine: // the wait is that of customers without bookBy
			say("advice-later")
		case seconds == nil || *seconds < 5:
			say("advice-wait")
		case *seconds <= 90:
			say("advice-wait-seconds", strconv.Itoa(5*int(math.Ceil(*seconds/5))))
		default:
			say("advice-wait-minutes", strconv.Itoa(int(math.Ceil(*seconds/60))))
		}
	}
	oneClick := linked && !v.NoOneClick
	v.Closed = v.NoNetBanking && !oneClick
	switch o := c.Outage; {
	case v.Closed && o != nil && !o.Start.After(c.AsOf):
		v.Title = lang.say("advice-closed")
		v.Tone = bad
		say("advice-closed-text", showTime(o.End, c.AsOf))
		return v
	case v.Closed:
		v.Title = lang.say("advice-full")
		v.Tone = bad
		if c.Advice == flow.AdviceFull && !c.AdviceUntil.IsZero() {
			say("advice-full-until", showTime(c.AdviceUntil, c.AsOf))
		} else {
			say("advice-full-text")
		}
	case v.NoNetBanking:
		v.Title = lang.say("advice-mandate")
		v.Prefer = true
		say("advice-mandate-linked")
	case c.Advice == flow.AdvicePreferMandate:
		v.Title, v.Prefer = lang.say("advice-mandate"), true
		if sayWait(); linked {
			say("advice-mandate-linked")
		} else {
			say("advice-mandate-link")
		}
	case c.Advice == flow.AdviceBusy || c.Advice == flow.AdviceFull:
		v.Title = lang.say("advice-busy")
		sayWait()
	}
	if o := c.Outage; o != nil && o.Start.Sub(c.AsOf) <= outageShown {
		if say("advice-outage-text", showTime(o.Start, c.AsOf), showTime(o.End, c.AsOf)); v.Title == "" {
			v.Title, v.Tone = lang.say("advice-outage"), info
		}
	}
	return v
}

// showTime writes a time of the shop's zone, with its date unless that is today's.
func showTime(at, now time.Time) string {
	if at = at.Local(); at.Format(time.DateOnly) == now.Local().Format(time.DateOnly) {
		return at.Format("15:04")
	}
	return at.Format("2006-01-02\u00a015:04")
}
