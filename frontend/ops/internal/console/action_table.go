package console

import (
	"netbank/cluster/gate"
	"netbank/frontend/ops/internal/api"
)

// actions lists the actions that compare before and after. Simpler ones are a Form.
// docs/internals/extending.md says how to add one.
var actions = []action{
	{name: "scale-out", page: "/scale", plan: planScaleOut, fields: []field{moreField, durationField("2h"), approvalField}},
	{name: "scale-in", page: "/scale", plan: planScaleIn, fields: []field{fewerField, durationField(noEnd), approvalField}},
	{
		name: "level", page: "/scale", plan: planLevel,
		fields: []field{{name: "level", kind: fieldRadio, choices: api.Levels[:]}, durationField("2h"), approvalField},
	},
	{name: "approve-scale", page: "/scale", plan: planApproveScale, fields: []field{{name: "setting", kind: fieldHidden, choices: []string{"workers", "level"}}}},
	{name: "capacity", page: "/scale", plan: planCapacity, fields: []field{{name: "capacity", kind: fieldNumber, zero: true}}},
	{name: "longest-wait", page: "/scale", plan: planLongestWait, fields: []field{{name: "wait", kind: fieldNumber, zero: true}}},
	{name: "close-class", page: "/scale", plan: planClass(true), fields: []field{classField}, danger: true},
	{name: "open-class", page: "/scale", plan: planClass(false), fields: []field{classField}},
	{name: "activate-plan", page: "/plans", plan: planActivate, fields: activateFields},
	{name: "approve-plan", page: "/plans", plan: planOnActivation("approve"), fields: []field{activationField}},
	{name: "end-plan", page: "/plans", plan: planOnActivation("deactivate"), fields: []field{activationField}},
	{name: "notice-publish", page: "/plans", plan: planPublishNotice, fields: noticeFields},
	{name: "grant-campaign", page: "/calendar", plan: planGrant, fields: grantFields},
	{name: "cancel-campaign", page: "/calendar", plan: planCancelCampaign, fields: []field{campaignField}, danger: true},
	{name: "drain", page: "/cluster", plan: planDrain(true), fields: []field{nodeField, {name: "force", kind: fieldCheckbox}}},
	{name: "undrain", page: "/cluster", plan: planDrain(false), fields: []field{nodeField}},
	{name: "resolve", page: "/doubts", plan: planResolve, fields: []field{paymentField, {name: "outcome", kind: fieldRadio, choices: outcomes}, approvalField}, danger: true},
	{name: "approve-resolution", page: "/doubts", plan: planApproveResolution, fields: []field{paymentField}, danger: true},
	{name: "resend-webhook", page: "/partners", plan: planResend, fields: []field{partnerField, {name: "id", kind: fieldText}}},
	{name: "resume-webhooks", page: "/partners", plan: planResume, fields: []field{partnerField}},
	{name: "recover", page: "/support", plan: planRecover, fields: recoverFields, danger: true, button: true},
	{name: "close-disagreement", page: "/doubts", plan: planCloseDisagreement, fields: []field{paymentField, {name: "state-stands", kind: fieldCheckbox}}},
}

// Fields of several actions.
var (
	approvalField = field{name: "approval", kind: fieldCheckbox}
	classField    = field{name: "class", kind: fieldHidden, choices: closableClasses}
	nodeField     = field{name: "node", kind: fieldHidden}
	paymentField  = field{name: "payment", kind: fieldHidden}
)

var (
	outcomes        = []string{api.OutcomePaid, api.OutcomeNotCharged}
	closableClasses = []string{gate.Confirm.String(), gate.Express.String(), gate.SignIn.String(), gate.Inquiry.String()}
)

// noEnd is the duration of a change that stays.
const noEnd = "no-end"

// durationField offers durations as the flag --for takes them.
func durationField(initial string) field {
	return field{name: "for", kind: fieldSelect, choices: []string{"30m", "1h", "2h", "4h", "8h", "24h", "72h", "168h", noEnd}, initial: initial}
}
