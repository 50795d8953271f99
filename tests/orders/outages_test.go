//go:build !race

package orders

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/bench/flow"
)

// outageActs befall all sequences of a bank.
var outageActs = map[string]func(*bank){
	"outage:begin":      (*bank).confirmInOutage,
	"outage:expiry":     (*bank).outlastPayments,
	"outage:new-leader": (*bank).crashInOutage,
	"outage:end":        (*bank).endOutage,
	"slow-core:debit":   (*bank).debitInSlowCore,
}

// outageLifetime lets the payments of an outage expire within confirm-wait.
const outageLifetime = 45 * time.Second

// queuedOrder is a payment that was confirmed in an outage.
type queuedOrder struct {
	order
	browser *browser // nil: there is none
	rights  []right  // on which it relies at its turn
}

// drawOutage returns the steps of an outage. Its acts take little time, so that confirmations are still waiting at the end.
func drawOutage(random *rand.Rand, number int) []string {
	quick := strings.Fields("cancel:customer cancel:partner block:phone-lost unblock:newest freeze:session " +
		"lock-partner:contract unlock-partner:newest lock-and-unlock file:unchanged order:new")
	steps := []string{"outage:begin", quick[random.IntN(len(quick))], quick[random.IntN(len(quick))]}
	others := [][]string{nil, {"outage:expiry"}, nil, {"outage:new-leader"}}
	steps = append(steps, others[number%len(others)]...)
	return append(steps, "outage:end", "come-back:look", "come-back:confirm", "slow-core:debit", "debit:again")
}

// confirmInOutage takes the core away from customers who are about to confirm.
func (b *bank) confirmInOutage() {
	b.each((*sequence).reachSecondFactor)
	b.Faults(`{"refuseConnections":true}`)
	b.Send(http.MethodDelete, b.Demo.Core.Admin+"/connections", "")
	time.Sleep(2 * time.Second)
	var clicks sync.WaitGroup
	b.each(func(s *sequence) {
		if visit := s.queued.browser; visit != nil {
			clicks.Go(func() { visit.confirmAnyhow() })
		}
	})
	clicks.Wait()
}

func (s *sequence) reachSecondFactor() {
	o := s.newOrder(small)
	if slices.Contains(s.steps, "outage:expiry") {
		o.expires = time.Now().Add(outageLifetime)
	}
	if b, ok := s.signIn(s.firstFactor()); ok && s.create(&o, s.certificate(), firstURI) && b.follow(o.link) {
		s.queued = queuedOrder{o, b, []right{customerAccess, partnerAccess, s.newest(session), s.add(openPayment, o.id), s.add(confirmation, "")}}
	}
}

func (s *sequence) cancel(who string) (cancelled bool) {
	b := s.queued.browser
	switch {
	case b == nil:
	case who == "partner":
		cancelled, _ = s.client(s.certificate(), firstURI).Cancel(s.queued.id)
	default:
		cancelled = b.submit(b.form("cancel")) && b.client.Told(b.page) == flow.ToldCancelled
	}
	if cancelled {
		s.revoke(s.newest(openPayment))
	}
	return cancelled
}

func (s *sequence) lockAndUnlock(string) bool {
	return s.lockPartner("error") && s.unlockPartner("newest")
}

func (b *bank) outlastPayments() {
	time.Sleep(outageLifetime)
	b.each(func(s *sequence) { s.revokeAll(openPayment) })
}

func (b *bank) crashInOutage() {
	b.Node.Kill()
	b.Start()
	b.closeConnections()
}

// endOutage gives the waiting confirmations their turns.
func (b *bank) endOutage() {
	b.Faults(`{}`)
	time.Sleep(10 * time.Second)
	b.each(func(s *sequence) {
		if q := &s.queued; q.browser != nil {
			s.attempt(q.key, q.rights...)
			status, _ := s.client(s.certificate(), firstURI).Status(q.id)
			s.note(fmt.Sprint(status))
			s.answered(q.key, status)
		}
	})
}

// debitInSlowCore sends a debit for every sequence while the core's answers are late. Some are refused, and some wait for seconds.
func (b *bank) debitInSlowCore() {
	b.Faults(`{"extraLatencyMillis":4000}`)
	var debits sync.WaitGroup
	b.each(func(s *sequence) {
		s.lastDebit = debit{s.newKey(small), s.newest(mandate)}
		debits.Go(func() { s.sendDebit(s.lastDebit, s.certificate()) })
		time.Sleep(250 * time.Millisecond)
	})
	debits.Wait()
	b.Faults(`{}`)
}

// comeBack reports whether the payment of the outage is paid: without the customer, or by confirming it again.
func (s *sequence) comeBack(way string) bool {
	if s.queued.browser == nil || way == "look" {
		return s.final[s.queued.key] == "ACSC"
	}
	return s.payOrder(s.queued.order, s.current[authenticator], s.newest(openPayment))
}
