package chaos

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
)

// victimsMax is how many customers have their accounts stolen, again and again.
const victimsMax = 200

// steal has a thief link an account, add a passkey and pay, while and after an operator recovers the customer. In the history,
// a recovery revokes the mandate, and ends one session, to which everything belongs that the thief confirms.
func (e *visit) steal() {
	var p *person
	select {
	case p = <-e.load.victims:
	default:
		return
	}
	racing, late := e.load.newVisit(e.ctx, e.key+"-racing-payment"), e.load.newVisit(e.ctx, e.key+"-late-payment")
	awaits := e.load.rng.IntN(3) == 0 // its activation
	if !racing.create() || !late.create() || !e.createMandate(awaits) || !e.consent(p) {
		e.load.victims <- p
		return
	}
	activation := p.browser.ActivationCode
	e.enrol(p)
	session := int(e.load.session.Add(1))
	var thief sync.WaitGroup
	thief.Go(func() { e.burst("racing", e.smallDebit) })
	thief.Go(func() { racing.payAsThief(p, session) })
	code := e.recoverCustomer(p, session)
	if awaits && code != "" {
		if m, _ := e.load.endpoints[e.anyEndpoint()].partner.Activate(e.id, activation); m.Status == inForce {
			e.load.complain(fmt.Errorf("%w: the mandate %s was activated after its customer was recovered", ErrFound, e.id))
		}
	}
	e.smallDebit("late")
	thief.Wait()
	late.payAsThief(p, session)
	e.readMandate()
	if code != "" && e.setPassword(p, code) {
		e.load.victims <- p
	}
}

func (e *visit) payAsThief(p *person, session int) {
	o := e.begin(Confirm, p.home)
	o.Session, o.Return = session, Never
	_, _ = p.browser.Pay(e.at(p.home), false)
	e.load.note(o)
	e.read()
}

// recoverCustomer returns the code for a new password. It returns "" after any try without an answer, which may still take effect.
func (e *visit) recoverCustomer(p *person, session int) string {
	for try := range patience {
		via := e.anyEndpoint()
		revoke, end := e.beginOnMandate(Revoke, via), e.begin(SignOut, via)
		var done ops.Change
		path := "/api/v1/customers/" + url.PathEscape(p.who.Username) + "/recover"
		if e.load.rig.operate(e.load.endpoints[via].node, http.MethodPost, path, ops.RecoverRequest{Reason: "chaos"}, &done) != nil {
			if e.load.note(revoke); !harness.Sleep(e.ctx, retryPause) {
				break
			}
			continue
		}
		revoke.Return, end.Key, end.Session = 0, "", session
		e.load.note(revoke)
		e.load.note(end)
		if e.load.recovered.Add(1); try == 0 {
			return done.Recovery.Code
		}
		break
	}
	return ""
}

// setPassword gives the customer a new password and a new browser, and reports whether the bank has confirmed it.
func (e *visit) setPassword(p *person, code string) bool {
	home := &e.load.endpoints[p.home]
	p.who.Password = fmt.Sprintf("lantern-%d-harbour", e.client)
	browser, err := home.site.NewCustomer(p.who)
	if err != nil {
		return false
	}
	browser.Inbox = p.browser.Inbox
	p.browser, p.enrolled = browser, false
	page, err := browser.Open(home.address("/reset"))
	for _, values := range []map[string]string{{"username": p.who.Username, "code": code}, {"chosen": p.who.Password, "again": p.who.Password}} {
		if err != nil {
			return false
		}
		page, err = submitFilled(browser, page, values)
	}
	return err == nil && strings.Contains(page.URL, "/password-set")
}

// submitFilled sends the page's form that has fields with all these names.
func submitFilled(browser *flow.Customer, page *flow.Page, values map[string]string) (*flow.Page, error) {
	for i := range page.Forms {
		form, found := &page.Forms[i], 0
		for k := range form.Fields {
			if value, ok := values[form.Fields[k].Name]; ok {
				form.Fields[k].Value = value
				found++
			}
		}
		if found == len(values) {
			return browser.Submit(page, form)
		}
	}
	return nil, flow.ErrLost
}
