package chaos

import "netbank/session/passkeytest"

// ownersMax is how many customers pay by passkey.
const ownersMax = 60

// enrol has a customer add a passkey, once. If the bank's answer is lost, the customer tries it all the same, and uses the
// password if it is refused. Half of the authenticators keep no counter.
func (e *visit) enrol(p *person) {
	if p.browser.Passkey != nil {
		return
	}
	key := passkeytest.New(e.load.endpoints[p.home].node.demo.Customer.URL)
	key.Counts = e.load.rng.IntN(2) == 0
	p.enrolled = p.browser.AddPasskey(key) == nil
	p.browser.Passkey = key
}

// withholdAssertion signs the page of a known device, and sends the assertion while or after the customer signs in elsewhere.
// In the history its challenge is a session, which that sign-in ends: from then on it must not move money.
func (e *visit) withholdAssertion() {
	if !e.create() {
		return
	}
	var p *person
	select {
	case p = <-e.load.owners:
	default:
		return
	}
	defer func() { e.load.owners <- p }()
	e.enrol(p)
	page, err := p.browser.Open(e.at(p.home))
	if err != nil || page.Asks("current-password") != nil {
		return
	}
	form, err := page.SignedBy(p.browser.Passkey.Get)
	if err != nil {
		return
	}
	e.confirmWhileReplaced(p, int(e.load.session.Add(1)), func() bool {
		e.load.withheld.Add(1)
		_, _ = p.browser.Submit(page, form)
		return true
	})
}
