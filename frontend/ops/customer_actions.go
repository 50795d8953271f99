package ops

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/ops/internal/console"
)

func (p *port) customerRoutes() []route {
	return []route{
		{pattern: "POST /api/v1/customers", handle: p.importCustomers, token: true, long: true},
		{pattern: "GET /api/v1/blocks", handle: p.blocks, token: true},
		{pattern: "GET /api/v1/customers/{name}", handle: p.customer, token: true, staff: true},
		{pattern: "GET /api/v1/customers/{name}/mandates", handle: p.customerMandates, token: true},
		{pattern: "POST /api/v1/customers/{name}/recover", handle: p.recoverCustomer, token: true},
		{pattern: "POST /api/v1/customers/{name}/reset-factors", handle: p.resetFactors, token: true},
		{pattern: "POST /api/v1/customers/{name}/remove", handle: p.removeCustomer, token: true},
		{pattern: "POST /api/v1/customers/{name}/readmit", handle: p.readmit, token: true},
		{
			pattern: "POST /api/v1/customers/{name}/block", handle: p.block, token: true, staff: true,
			form: &console.Form{Name: "block", Page: "/support", Fields: []string{"username"}, Command: "customers block", Danger: true},
		},
		{
			pattern: "POST /api/v1/customers/{name}/unblock", handle: p.unblock, token: true,
			form: &console.Form{Name: "unblock", Page: "/support", Fields: []string{"username"}, Command: "customers unblock"},
		},
		{
			pattern: "POST /api/v1/customers/{name}/unblock/{number}", handle: p.unblock, token: true,
			form: &console.Form{Name: "end-block", Page: "/support", Fields: []string{"username", "block"}, Command: "customers unblock", Inline: true, LastFlag: true},
		},
		{
			pattern: "POST /api/v1/customers/{name}/unlock", handle: p.unlock, token: true, staff: true,
			form: &console.Form{Name: "unlock", Page: "/support", Fields: []string{"username"}, Command: "customers unlock"},
		},
		{
			pattern: "POST /api/v1/customers/{name}/reset-code", handle: p.issueResetCode, token: true, staff: true,
			form: &console.Form{Name: "reset-code", Page: "/support", Fields: []string{"username"}, Command: "customers reset-code"},
		},
	}
}

var errNoCustomer = api.NotFound("problem.no-customer")

// ByID, followed by a customer's id, may stand wherever the API takes a user name. No user name has a space.
const ByID = "id "

// findCustomer looks a customer up by user name, or ByID.
func (p *port) findCustomer(name string) (customer journal.Customer, err error) {
	var ok bool
	missing := errNoCustomer
	if number, byID := strings.CutPrefix(name, ByID); byID {
		missing = api.NotFound("problem.no-customer-id", "value", api.Quote(number))
		id, wrong := strconv.ParseUint(number, 10, 64)
		if finder, finds := p.Bank.(CustomerFinder); finds && wrong == nil {
			customer, ok, err = finder.CustomerByID(journal.CustomerID(id))
		}
		if removed, _ := p.importer.Removed(journal.CustomerID(id)); removed {
			missing = api.NotFound("problem.customer-removed", "number", id)
		}
	} else {
		customer, ok, err = p.Bank.Customer(name)
	}
	switch {
	case err != nil:
		return customer, readFailed(err)
	case !ok:
		return customer, missing
	}
	return customer, nil
}

// customerOf looks up the customer in the path, or answers that there is none.
func (p *port) customerOf(w http.ResponseWriter, r *http.Request) (journal.Customer, bool) {
	customer, err := p.findCustomer(r.PathValue("name"))
	if err != nil {
		failWith(w, err)
	}
	return customer, err == nil
}

// subjectOf returns the customer whom an action is about. An invalid request is refused first, whether or not the
// customer exists. If it returns false, the request has been answered.
func (p *port) subjectOf(w http.ResponseWriter, r *http.Request, reason string) (journal.Customer, bool) {
	if _, err := checkRequest(r, reason); err != nil {
		failWith(w, err)
		return journal.Customer{}, false
	}
	return p.customerOf(w, r)
}

// customerRequest reads a CustomerRequest and looks up its subject. If ok is false, the request has been answered.
func (p *port) customerRequest(w http.ResponseWriter, r *http.Request) (customer journal.Customer, reason string, ok bool) {
	var in CustomerRequest
	if body(w, r, &in) {
		customer, ok = p.subjectOf(w, r, in.Reason)
	}
	return customer, in.Reason, ok
}

// resetFactors removes all passkeys of a customer who has lost a device. The operator must have verified the customer's
// identity before.
func (p *port) resetFactors(w http.ResponseWriter, r *http.Request) {
	customer, reason, ok := p.customerRequest(w, r)
	if !ok {
		return
	}
	effect := sentences{phrase.New("effect.reset-factors", "customer", customer.ID, "n", len(customer.Passkeys)), phrase.New("effect.factors-stay")}
	reset := &command.ResetFactors{Customer: uint64(customer.ID), Reason: reason, Operator: caller(r)}
	p.perform(w, r, action{
		name: journal.VerbReset, reason: reason, attributes: []any{"customer", customer.ID}, selfAudited: true, concurrent: true, idempotent: true,
		preview:  says(append(effect, p.stoppedOfCustomer(customer.ID)...)...),
		command:  &journal.Command{Body: &command.Command_ResetFactors{ResetFactors: reset}},
		refusals: refusals{journal.NotFound: errNoCustomer},
	})
}

// unlock clears a customer's failed attempts; for the role support, only those at the password. Its command carries no operator
// or reason, so it is not selfAudited.
func (p *port) unlock(w http.ResponseWriter, r *http.Request) {
	var in CustomerRequest
	_ = json.NewDecoder(http.MaxBytesReader(w, r.Body, LineBytesMax)).Decode(&in) // the body is optional
	reason := cmp.Or(in.Reason, optionalReason(r))
	customer, ok := p.subjectOf(w, r, reason)
	if !ok {
		return
	}
	block, _ := p.Bank.Block(customer.ID) // only for advice
	effect := sentences{phrase.New("effect.unlock", "customer", customer.ID)}
	name, cmd := "unlock", &journal.Command{Body: &command.Command_Unlock{Unlock: &command.Unlock{Customer: uint64(customer.ID)}}}
	var codesLocked journal.Millis
	var refusal error
	if p.identify(r).Permission == api.PermissionSupport {
		if customer.ByProvider {
			refusal = passwordAtProvider(customer.ID)
		}
		name, cmd.Body = "unlock-password", &command.Command_UnlockPassword{UnlockPassword: &command.UnlockPassword{Customer: uint64(customer.ID)}}
		effect = sentences{phrase.New("effect.unlock-password", "customer", customer.ID)}
		access, _, _ := p.Bank.Access(customer.ID) // only for advice
		if codesLocked = access.Lanes[journal.LaneOneTimeCode].LockedUntil(p.Bank.Now()); codesLocked != 0 {
			effect = append(effect, phrase.Warning(phrase.New("effect.codes-locked", "time", timeOf(codesLocked))))
		}
	}
	if block.At != 0 {
		effect = append(effect, phrase.Warning(blocked(customer.ID, &block)))
	}
	p.perform(w, r, action{
		name: name, reason: reason, attributes: []any{"customer", customer.ID}, concurrent: true, idempotent: true,
		preview:  func(*Members) (sentences, error) { return nil, refusal },
		command:  cmd,
		refusals: refusals{journal.NotFound: errNoCustomer},
		response: func(dry bool) any {
			done := Unlocked{Result: "unlocked", Blocked: block.At != 0, CodesLocked: codesLocked != 0}
			if dry {
				done = Unlocked{Result: "nothing was changed"}
			}
			return struct {
				Unlocked
				Effect        []string  `json:"effect"`
				EffectPhrases sentences `json:"effectPhrases"`
			}{done, phrase.Texts(effect), effect}
		},
	})
}
