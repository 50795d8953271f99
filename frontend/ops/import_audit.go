package ops

import (
	"net/http"
	"sync/atomic"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/imports"
)

// ImportActsMax is how many customers of one import get an event in the journal's audit log, which a large file would otherwise
// empty of all others. The node's log has them all.
const ImportActsMax = 100

// PhoneOpener is implemented by Credentials that can read what is stored. Without it, an import does not notice which
// credentials it replaces, and no phone is told.
type PhoneOpener = imports.PhoneOpener

// auditEffects returns the function that audits what the lines of one import have replaced, and tells the customers.
func (p *port) auditEffects(r *http.Request, reason string) func(*imports.Effect) {
	var events atomic.Int64
	return func(e *imports.Effect) {
		verb, attributes := "import-credentials", []any{"customer", e.Old.ID, "replaced", e.Replaced.String()}
		if e.OtherPerson {
			verb, attributes = "import-other-person", []any{"customer", e.Old.ID, "revoked-mandates", e.Mandates, "removed-passkeys", e.Passkeys}
		}
		p.audit(r, verb, "done", append(attributes, "reason", reason)...)
		p.tellPhone(&e.Old, e.Replaced, false)
		if events.Add(1) <= ImportActsMax {
			p.commitAuditEvent(r, verb, reason, attributes)
		}
	}
}

// tellPhone reports replaced credentials to the phone that the customer had before.
func (p *port) tellPhone(old *journal.Customer, replaced journal.Credentials, recovered bool) {
	if phone := p.phoneOf(old.ID, old.PhoneSealed); phone != "" && p.Notify != nil {
		p.Notify(phone, old.Locale, replaced, recovered)
	}
}

// phoneOf returns a sealed number, or "" if there is none or it cannot be read.
func (p *port) phoneOf(id journal.CustomerID, sealed []byte) string {
	opener, ok := p.Credentials.(PhoneOpener)
	if !ok || len(sealed) == 0 {
		return ""
	}
	phone, err := opener.OpenPhone(id, sealed)
	if err != nil {
		p.Logger.Error("ops: a customer's phone number cannot be read", "customer", id, "error", err)
	}
	return phone
}
