package chaos

import (
	"net/http"
	"sync"
	"time"

	"netbank/bench/flow"
	"netbank/internal/lab/harness"
)

// signInTwice confirms a payment in a session that ends before or meanwhile, because the customer signs in elsewhere.
// From then on the session must confirm nothing new: the judge of the history checks that.
func (e *visit) signInTwice() {
	if !e.create() {
		return
	}
	var p *person
	select {
	case p = <-e.load.twice:
	default:
		return
	}
	defer func() { e.load.twice <- p }()
	spent := *p.codes
	if _, wait, ok := spent.Next(time.Now()); !ok && !harness.Sleep(e.ctx, wait) {
		return
	}
	session := int(e.load.session.Add(1))
	p.browser.Forget()
	form, page, err := e.reachCode(p)
	if err != nil {
		return
	}
	e.confirmWhileReplaced(p, session, func() bool {
		code, _, ok := p.codes.Next(time.Now())
		if ok {
			fill(form, "one-time-code", code)
			_, _ = p.browser.Submit(page, form)
		}
		return ok
	})
}

// confirmWhileReplaced sends a confirmation that belongs to a session, while or after the customer signs in elsewhere. send
// reports whether it has sent it.
func (e *visit) confirmWhileReplaced(p *person, session int, send func() bool) {
	elsewhere := e.anyEndpoint()
	end := func() {
		o := e.begin(SignInAgain, elsewhere)
		o.Key, o.Session = "", session
		other, err := e.load.endpoints[elsewhere].site.NewCustomer(p.who)
		if err != nil {
			return
		}
		if _, err := e.signIn(p, other, elsewhere); err == nil {
			e.load.note(o)
			e.load.replaced.Add(1)
		}
	}
	var both sync.WaitGroup
	if e.load.rng.IntN(2) == 0 {
		both.Go(end)
	} else {
		end()
	}
	o := e.begin(Confirm, p.home)
	o.Session, o.Return = session, Never // what it is told, any session may be told
	if send() {
		e.load.note(o)
	}
	both.Wait()
	e.read()
	e.cancel()
	e.read()
}

// signIn opens the link at a node in a browser without a session, waits in the line if there is one, and signs in.
func (e *visit) signIn(p *person, browser *flow.Customer, via int) (*flow.Page, error) {
	page, err := browser.Open(e.at(via))
	for err == nil && leadsTo(page.Again, "wait") && harness.Sleep(e.ctx, page.In) {
		page, err = browser.Open(e.load.endpoints[via].address(page.Again))
	}
	if err != nil {
		return nil, err
	}
	form := page.Asks("current-password")
	if form == nil {
		return nil, flow.ErrSignIn
	}
	fill(form, "username", p.who.Username)
	fill(form, "current-password", p.who.Password)
	if page, err = browser.Submit(page, form); err != nil {
		return nil, err
	}
	if page.Status != http.StatusOK || page.Asks("current-password") != nil {
		return nil, flow.ErrSignIn
	}
	return page, nil
}

// reachCode signs in and continues to the form that asks for the code.
func (e *visit) reachCode(p *person) (*flow.Form, *flow.Page, error) {
	page, err := e.signIn(p, p.browser, p.home)
	if err != nil {
		return nil, nil, err
	}
	if form := page.Offers(); form != nil {
		choose(form)
		if page, err = p.browser.Submit(page, form); err != nil {
			return nil, nil, err
		}
	}
	form := page.Asks("one-time-code")
	if form == nil {
		return nil, nil, flow.ErrLost
	}
	return form, page, nil
}

// fill fills the field with an autocomplete token.
func fill(f *flow.Form, token, text string) {
	for i := range f.Fields {
		if f.Fields[i].Autocomplete == token {
			f.Fields[i].Value = text
		}
	}
}

// choose selects the first option of a form if none is selected.
func choose(f *flow.Form) {
	first := -1
	for i := range f.Fields {
		switch {
		case f.Fields[i].Type != "radio":
		case f.Fields[i].Checked:
			return
		case first < 0:
			first = i
		}
	}
	if first >= 0 {
		f.Fields[first].Checked = true
	}
}
