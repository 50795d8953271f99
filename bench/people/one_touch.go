package people

import (
	"html"

	"netbank/bench/load"
	"netbank/session/passkeytest"
)

// OneTouchSteps are the requests of a payment by passkey on a known device, as FlowSteps are those of one by password.
var OneTouchSteps = []string{"create", "payment page", "send passkey", "result page"}

// Device is a browser in which a customer has enrolled a passkey.
type Device struct {
	Cookie string                               // value of PasskeyCookie
	Sign   func(options string) (string, error) // answers a page's options, in the JSON of WebAuthn
}

// OneTouch is Whole for a customer with such a device, who is not signed in. seen is called after each of OneTouchSteps.
func (w Browser) OneTouch(shop *load.Client, n int64, device Device, said Words, seen func(step int)) load.Verdict {
	o, verdict := w.place(shop, n, said)
	if verdict.Outcome != load.Completed {
		return verdict
	}
	seen(0)
	var session string
	page, bad := w.openOn(device.Cookie, o.Link, &session)
	if bad != nil {
		return *bad
	}
	seen(1)
	challenge := string(between(page.Body, `name="challenge" value="`, `"`))
	assertion, err := device.Sign(html.UnescapeString(string(between(page.Body, `data-options="`, `"`))))
	if err != nil {
		return failed("a page that does not ask for the passkey")
	}
	if _, bad := w.sendOn(device.Cookie, withStep(o.Link, "code"), &session, "result", "challenge", challenge, "credential", assertion); bad != nil {
		return *bad
	}
	seen(2)
	verdict = w.readResult(device.Cookie, &o, &session, said)
	seen(3)
	return verdict
}

// Passkey is a Device that can be sent to another process. Its authenticator must keep no counter.
type Passkey struct {
	Cookie string                     `json:"cookie"`
	Device *passkeytest.Authenticator `json:"device"`
}

// touch signs in and confirms with the customer's passkey.
func (c *customer) touch(p *sheet) (sheet, *load.Verdict) {
	if int(c.tried[toSend]) >= c.job.Habits.tries() {
		return sheet{}, verdict(failed("asked for the passkey again and again"))
	}
	assertion, err := c.who.device.Get(p.options)
	if err != nil {
		return sheet{}, verdict(failed("a page that asks for another passkey"))
	}
	if c.sending < 0 {
		if !c.think(c.job.Habits.Think.Confirm) {
			return sheet{}, verdict(c.v.Ended())
		}
		c.sending = c.v.Now() - c.v.Since()
	}
	return c.navigate(toSend, p.action, "csrf", p.csrf, "challenge", p.challenge, "credential", assertion)
}
