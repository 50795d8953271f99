package ops

import (
	"net/http"
	"path"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/imports"
)

// ImportActsMax is how many customers of one import get an event in the journal's audit log, which a large file would otherwise
// empty of all others. The node's log has them all.
const ImportActsMax = imports.ActsMax

// PhoneOpener is implemented by Credentials that can read what is stored. Without it, an import does not notice which
// credentials it replaces.
type PhoneOpener = imports.PhoneOpener

// importAudit audits what the lines of one import have widened and replaced.
type importAudit struct {
	*port
	request *http.Request
	reason  string

	replaced atomic.Int64
	lock     sync.Mutex
	rest     []uint64 // widened records without an event of their own
}

func (a *importAudit) add(e *imports.Effect) {
	if len(e.Widens) > 0 {
		a.audit(a.request, journal.VerbImportWidened, "done", "record", e.Name, "widens", e.Widens.String(), "reason", a.reason)
		a.lock.Lock()
		if !e.Audited && len(a.rest) < ImportErrorsMax {
			a.rest = append(a.rest, e.ID)
		}
		a.lock.Unlock()
	}
	verb, attributes := "import-credentials", []any{"customer", e.Old.ID, "replaced", e.Replaced.String()}
	if e.OtherPerson {
		verb, attributes = "import-other-person", []any{"customer", e.Old.ID, "revoked-mandates", e.Mandates, "removed-passkeys", e.Passkeys}
	} else if e.Replaced == 0 {
		return
	}
	a.audit(a.request, verb, "done", append(attributes, "reason", a.reason)...)
	if a.replaced.Add(1) <= ImportActsMax {
		a.commitAuditEvent(a.request, verb, a.reason, attributes)
	}
}

// listRest names the other widened records, as far as ImportActsMax events have room. The feed has an event for each.
func (a *importAudit) listRest() {
	const room = ReasonRunesMax - len("customers 18446744073709551615")
	slices.Sort(a.rest)
	for n := 0; n < ImportActsMax && len(a.rest) > 0; n++ {
		var ids []byte
		for ; len(a.rest) > 0 && len(ids) < room; a.rest = a.rest[1:] {
			ids = strconv.AppendUint(append(ids, ' '), a.rest[0], 10)
		}
		a.commitAuditEvent(a.request, journal.VerbImportWidened, a.reason, []any{path.Base(a.request.URL.Path), string(ids[1:])})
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
