//go:build !race

package orders

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/bench/flow"
)

// How an accepted payment can end unpaid, as its partner reads it.
const (
	endDeclined   = "RJCT declined" // for all personal causes
	endLocked     = "RJCT partner-locked"
	endNotSent    = "RJCT not-sent"
	endByOperator = "RJCT resolved-by-operator" // after it was in doubt
	endByCustomer = "CANC cancelled-by-customer"
	endByPartner  = "CANC cancelled-by-partner"
)

// soon is a bookBy that leaves just enough time to be accepted.
const soon = 6 * time.Minute

// acceptance is a payment with a bookBy.
type acceptance struct {
	order
	factor    right
	browser   *browser   // that confirms it
	form      *flow.Form // with the second factor
	oldPage   browser    // another tab, which still asks for the second factor
	endings   []string   // how it may end unpaid; none: it must be booked
	stoppedBy *violation // what it would break to book it
	decided   bool       // the backlog has moved or was restored, so later acts do not concern it
	mustDoubt bool       // it is in the backlog of what is being restored

	stood, booked, doubted bool // see backlogCounts
}

func (p *acceptance) isDue() bool { return len(p.endings) == 0 }

// standing returns the accepted payments that have not had their turns.
func (s *sequence) standing() []*acceptance {
	return slices.DeleteFunc(slices.Clone(s.acceptances), func(p *acceptance) bool { return p.decided })
}

// orderLater takes the customer to the second factor of a payment with a bookBy. The next backlog's first step confirms it.
func (s *sequence) orderLater(way string) bool {
	p := &acceptance{order: s.newOrder(small), factor: s.current[phone]}
	p.bookBy = time.Now().Add(bookLater)
	switch way {
	case "authenticator":
		p.factor = s.current[authenticator]
	case "passkey":
		p.factor = s.newest(passkey)
	case "large":
		p.key = s.newKey(aboveTier1)
	case "soon":
		p.bookBy = time.Now().Add(soon)
	}
	if !s.resume().isSignedIn() && !s.signInAnew("") {
		return false
	}
	p.browser = s.resume()
	if !s.create(&p.order, s.certificate(), firstURI) || !p.browser.follow(p.link) {
		return false
	}
	p.oldPage = *s.resume()
	p.oldPage.follow(p.link)
	s.unconfirmed = append(s.unconfirmed, p)
	return true
}

// fillIn gives those orders their second factors, so that only the clicks are left.
func (s *sequence) fillIn() {
	for _, p := range s.unconfirmed {
		for _, factor := range []right{p.factor, s.newest(passkey), s.current[phone]} {
			if p.form == nil {
				p.form = p.browser.formWith(factor)
			}
		}
	}
	s.unconfirmed = slices.DeleteFunc(s.unconfirmed, func(p *acceptance) bool { return p.form == nil })
}

// confirmLater sends the forms almost at once, before the bystander's seat is free. A payment that is not accepted is an
// ordinary one.
func (s *sequence) confirmLater() {
	pages := make([]*flow.Page, len(s.unconfirmed))
	errs := make([]error, len(s.unconfirmed))
	var clicks sync.WaitGroup
	for i, p := range s.unconfirmed {
		b := p.browser
		b.client = new(*b.client) // it remembers its last page
		clicks.Go(func() { pages[i], errs[i] = b.client.Submit(b.page, p.form) })
		time.Sleep(tick)
	}
	clicks.Wait()
	for i, p := range s.unconfirmed {
		b := p.browser
		b.show(pages[i], errs[i])
		s.attempt(p.key, slices.Concat(b.rights, p.rightsAtGrant())...)
		if b.client.Told(b.page) == flow.ToldAccepted {
			s.accepted(b.rights...)
			s.acceptances = append(s.acceptances, p)
		}
	}
	s.unconfirmed = nil
}

// rightsAtGrant returns what only the grant checks. It may be withdrawn and given back while the payment waits.
func (p *acceptance) rightsAtGrant() []right {
	if p.key >= aboveTier1 {
		return []right{p.account, noDailyLimit, tier0}
	}
	return []right{p.account, noDailyLimit}
}

// endSessions notes an act that says "this was not me".
func (s *sequence) endSessions() {
	s.revokeAll(session)
	s.disownAccepted()
}

func (s *sequence) disownAccepted() { s.stopAccepted(ruleStopped, "not me", endDeclined) }

func (s *sequence) stopAccepted(rule, subject, ending string) {
	for _, p := range s.standing() {
		s.stop(p, rule, subject, ending)
	}
}

// stop notes that a payment must never be booked.
func (s *sequence) stop(p *acceptance, rule, subject, ending string) {
	s.allowEnding(p, ending)
	if p.stoppedBy == nil {
		p.stoppedBy = &violation{rule, subject, fmt.Sprintf("CNY %s is booked after %s", p.key.amount(), s.step)}
	}
}

// mayStopAccepted is for an act after which either outcome is right.
func (s *sequence) mayStopAccepted(ending string) {
	for _, p := range s.standing() {
		s.allowEnding(p, ending)
	}
}

func (s *sequence) allowEnding(p *acceptance, ending string) {
	if s.backlog.guarded {
		p.endings = append(p.endings, endByOperator)
	}
	p.endings = append(p.endings, ending)
}

// cancelLater cancels the newest payment in the backlog.
func (s *sequence) cancelLater(who string) (cancelled bool) {
	standing := s.standing()
	if len(standing) == 0 {
		return false
	}
	p, ending := standing[len(standing)-1], endByCustomer
	if who == "partner" {
		_, err := s.client(s.certificate(), firstURI).Cancel(p.id)
		s.note(fmt.Sprint("cancellation of ", p.key.amount(), ": ", err))
		inDoubt := s.backlog.guarded && strings.HasPrefix(s.statusOf(p), "PDNG") // the bank then answers with an error
		cancelled = err == nil || inDoubt
		ending = endByPartner
	} else {
		b := s.resume()
		b.open(p.browser.page.URL)
		cancelled = b.submit(b.form("cancel")) && b.client.Told(b.page) != flow.ToldAccepted
	}
	if cancelled {
		s.stop(p, ruleStopped, "cancellation", ending)
	}
	return cancelled
}

// confirmAgain tries to confirm the newest payment in the backlog once more, and reports whether it is shown as accepted.
func (s *sequence) confirmAgain(way string) bool {
	standing := s.standing()
	if len(standing) == 0 {
		return false
	}
	p := standing[len(standing)-1]
	b := new(p.oldPage)
	if way == "link" {
		b, _ = s.signIn(s.firstFactor())
		b.follow(p.link)
	}
	if !b.confirm(s.current[authenticator]) {
		b.confirmAnyhow()
	}
	return b.client.Told(b.page) == flow.ToldAccepted
}

// expectGrants tells the oracle that the backlog is about to move.
func (s *sequence) expectGrants() {
	for _, p := range s.standing() {
		if v := s.forbids(p.rightsAtGrant()...); v != nil {
			s.stop(p, ruleStopped, v.subject, endDeclined)
		}
		if s.partnerFile.heldOf(certificate).n == 0 {
			s.stop(p, ruleStopped, "certificate", endLocked)
		}
		if left := time.Until(p.bookBy); left < -tolerance {
			s.stop(p, ruleStopped, "bookBy", endNotSent)
		} else if left < 2*bookingTime {
			s.allowEnding(p, endNotSent)
		}
		p.decided = true
		s.attempts[p.key] = []*violation{p.stoppedBy}
	}
}

// checkGrants is for a backlog that has had the time to move.
func (s *sequence) checkGrants(charges map[key]int) {
	for _, p := range s.acceptances {
		p.booked = charges[p.key] > 0
		if p.isDue() && !p.booked {
			s.report(&violation{ruleBooked, "unbooked", fmt.Sprintf("CNY %s is not booked: %s", p.key.amount(), s.statusOf(p))})
		}
	}
}

// statusOf returns what the partner reads, such as "RJCT declined", or "" if the partner is locked out.
func (s *sequence) statusOf(p *acceptance) string {
	status, err := s.client(s.certificate(), firstURI).Status(p.id)
	s.note(fmt.Sprint("status of ", p.key.amount(), ": ", status, err))
	s.answered(p.key, status)
	return strings.TrimSpace(status.Status + " " + status.Reason)
}

// expectDoubts notes which payments are certainly in the backlog now. A restore to this moment may end any other in doubt too.
func (s *sequence) expectDoubts() {
	for _, p := range s.standing() {
		p.mustDoubt = p.isDue()
		if !p.isDue() {
			p.endings = append(p.endings, endByOperator)
		}
	}
}

// checkDoubts asks the partner and the customer's page, before anybody has reconciled.
func (s *sequence) checkDoubts() {
	for _, p := range s.acceptances {
		if !p.mustDoubt {
			continue
		}
		p.mustDoubt = false
		s.allowEnding(p, endByOperator)
		status := s.statusOf(p)
		p.doubted = strings.HasPrefix(status, "PDNG")
		if status != "" && !p.doubted {
			s.report(&violation{ruleRestored, "status", fmt.Sprintf("CNY %s is %s", p.key.amount(), status)})
		}
		b := s.newBrowser()
		b.open(p.link)
		told := b.client.Told(b.page) // nothing, if the partner is locked
		if b.page.Name != "restored" || !slices.Contains([]flow.Told{flow.ToldInDoubt, flow.ToldOther}, told) {
			s.report(&violation{ruleRestored, "page", fmt.Sprintf("the page of CNY %s is %q, and says %q", p.key.amount(), b.page.Name, told)})
		}
	}
}

// readOutcomes reports whether the partner has read the end of an accepted payment.
func (s *sequence) readOutcomes(string) (read bool) {
	if said, _ := s.command(operator, "hold", "show"); strings.Contains(said, "held after a restore") {
		return false
	}
	for _, p := range s.acceptances {
		if !p.decided {
			continue
		}
		status := s.statusOf(p)
		if status == "" {
			return false
		}
		read = true
		paid := p.booked && strings.HasPrefix(status, "ACSC")
		unpaid := !p.booked && slices.Contains(p.endings, status)
		if !paid && !unpaid {
			s.report(&violation{ruleOutcome, status, fmt.Sprintf("CNY %s is %s; booked: %t; it may end as %q", p.key.amount(), status, p.booked, p.endings)})
		}
	}
	return read
}
