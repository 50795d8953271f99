package console

import (
	"strings"
	"unicode"

	"netbank/frontend/ops/internal/api"
)

var recoverFields = []field{
	{name: "username", kind: fieldText},
	{name: "phone", kind: fieldText, optional: true},
	{name: "authenticator", kind: fieldRadio, choices: []string{factorKept, api.FactorNew, api.FactorNone}, initial: factorKept},
	{name: "keep", kind: fieldText, optional: true},
	{name: "end-block", kind: fieldNumber, optional: true},
}

const factorKept = "keep"

// planRecover has changes, so that the operator agrees to the form and not to the dry run: a thief who keeps adding passkeys
// must not be able to put the confirmation off.
func planRecover(in *actionInput) (*actionPlan, *api.Problem) {
	name := in.Get("username")
	request := api.RecoverRequest{
		Phone:        in.Get("phone"),
		KeepMandates: strings.FieldsFunc(in.Get("keep"), func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;，；、", r) }),
	}
	command := []string{"customers", "recover"}
	if request.Phone != "" {
		command = append(command, "--phone="+request.Phone)
	}
	if choice := in.Get("authenticator"); choice != factorKept {
		request.Authenticator, command = choice, append(command, "--authenticator", choice)
	}
	for _, id := range request.KeepMandates {
		command = append(command, "--keep-mandate", id)
	}
	if in.Has("end-block") {
		request.Block = new(uint64(in.number("end-block")))
		command = append(command, "--block", in.Get("end-block"))
	}
	change := beforeAfter{localize("recover.password"), localize("recover.password.before"), localize("recover.password.after")}
	var customer api.CustomerState
	_ = in.get("/api/v1/customers/"+segment(name), &customer) // the dry run says what is wrong
	if customer.SignIn == api.SignInProvider {
		change = beforeAfter{localize("recover.password"), localize("recover.password.before"), localize("recover.password.provider")}
	}
	return &actionPlan{
		path: "/api/v1/customers/" + segment(name) + "/recover", command: withArguments(command, name), subject: verbatim(name),
		body:    func(reason string) any { request.Reason = reason; return request },
		changes: []beforeAfter{change},
	}, nil
}
