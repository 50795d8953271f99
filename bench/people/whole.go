package people

import (
	"netbank/bench/audit"
	"netbank/bench/load"
)

// FlowSteps are the requests of the full flow, as a browser and the shop make them. Style sheet and icon are not
// included, because a browser caches them for a year.
var FlowSteps = []string{"create", "sign-in page", "sign in", "confirm page", "choose account", "code page", "send code", "result page"}

// Whole makes flow n of a run: one customer's whole way from the shop and back. The shop's requests use a separate
// connection. The status on the result page is recorded for the audit. seen is called after each of FlowSteps.
func (w Browser) Whole(shop *load.Client, n int64, who Person, said Words, seen func(step int)) load.Verdict {
	o, verdict := w.place(shop, n, said)
	if verdict.Outcome != load.Completed {
		return verdict
	}
	seen(0)
	v := Checkout{Order: o, Who: who}
	if _, bad := w.Open(o.Link, &v.Cookie); bad != nil {
		return *bad
	}
	seen(1)
	if verdict = w.Arrive(&v, func(step int) { seen(2 + step) }); verdict.Outcome != load.Completed {
		return verdict
	}
	if _, bad := w.Open(v.Code, &v.Cookie); bad != nil {
		return *bad
	}
	seen(5)
	if verdict = w.Pay(&v); verdict.Outcome != load.Completed {
		return verdict
	}
	seen(6)
	verdict = w.readResult("", &o, &v.Cookie, said)
	seen(7)
	return verdict
}

// place creates payment n, and records that for the audit.
func (w Browser) place(shop *load.Client, n int64, said Words) (Order, load.Verdict) {
	o, verdict := w.Maker.Place(shop, n)
	if verdict.Outcome == load.Completed {
		said.Add(w.Client.Index, audit.Told{Payment: o.ID, Source: audit.ByAPI, Status: "RCVD", Version: 1})
	}
	return o, verdict
}

// readResult opens the result page, which must say that the payment is settled, and records that for the audit.
func (w Browser) readResult(device string, o *Order, cookie *string, said Words) load.Verdict {
	page, bad := w.openOn(device, withStep(o.Link, "result"), cookie)
	if bad != nil {
		return *bad
	}
	if between(page.Body, `class="state good"`, ">") == nil {
		return failed("a result page that does not say settled")
	}
	said.Add(w.Client.Index, audit.Told{Payment: o.ID, Source: audit.ByPage, Status: "ACSC"})
	return load.Verdict{}
}
