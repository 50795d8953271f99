package journal

import (
	"fmt"
	"strings"

	"netbank/cluster/journal/command"
)

// The audit events of webhooks.
const (
	VerbResend = "resend-webhook"
	VerbResume = "resume-webhooks"
)

// PartnerLoad is how much of its limits a partner uses.
type PartnerLoad struct {
	Open    int    // payments that have not ended
	Notices int    // in the outbox
	Oldest  Millis // when the oldest of those was added; 0 if there is none
}

// PartnerLoad returns the zero value for an unknown partner.
func (m *Machine) PartnerLoad(id PartnerID) (load PartnerLoad) {
	if p := m.partnerIndex[id]; p != nil {
		load.Open, load.Notices = p.open, int(p.outbox)
	}
	for _, n := range m.Notices(id, 0, 1) {
		load.Oldest = n.At
	}
	return load
}

// PresentNotice returns the notice of how a partner's payment or mandate stands. The verdict is Done; NotFound; Held if the
// partner's webhooks are disabled; NotAllowed if there has been no change to tell of, or no address is kept; or TooMany if
// the notice would take room that is reserved for those of open payments.
func (m *Machine) PresentNotice(partner PartnerID, id PaymentID) (n Notice, _ Verdict) {
	var sendable bool
	if mandate, ok := m.Mandate(id); ok {
		n = Notice{Partner: mandate.Partner, Payment: id, Version: mandate.Version, Mandate: mandate.Status}
		sendable = mandate.NotificationURI != "" && mandate.Status != MandateAwaiting
	} else if p, ok := m.Payment(id); ok && p.Kind != KindMandate {
		n = Notice{Partner: p.Partner, Payment: id, Version: p.Version, State: p.State, Reason: p.Reason.Shown(p.Kind)}
		sendable = p.NotificationURI != "" && !p.AwaitsConfirmation()
	}
	switch p := m.partnerIndex[partner]; {
	case p == nil || n.Partner != partner:
		return Notice{}, NotFound
	case p.WebhooksDisabled:
		return n, Held
	case !sendable:
		return n, NotAllowed
	case int(p.outbox)+noticesMax*p.open >= m.limits.PartnerNotices || int(m.outbox)+noticesMax*m.open.len() >= m.limits.Notices:
		return n, TooMany
	}
	return n, Done
}

func (m *Machine) resendNotice(c *command.ResendNotice, out *Result) {
	if len(c.GetPaymentId()) != len(PaymentID{}) || !m.signed(c.Reason, c.Operator) {
		out.Verdict = BadCommand
		return
	}
	var n Notice
	if n, out.Verdict = m.PresentNotice(PartnerID(c.Partner), PaymentID(c.PaymentId)); out.Verdict != Done {
		return
	}
	m.addNotice(n)
	m.audit(Act{
		Verb: VerbResend, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason),
		Detail: fmt.Sprintf("partner %d, %v, version %d", n.Partner, n.Payment, n.Version),
	})
}

func (m *Machine) resumeWebhooks(c *command.ResumeWebhooks, out *Result) {
	switch p := m.partnerIndex[PartnerID(c.GetPartner())]; {
	case !m.signed(c.GetReason(), c.GetOperator()):
		out.Verdict = BadCommand
	case p == nil:
		out.Verdict = NotFound
	default:
		p.WebhooksDisabled = false
		m.audit(Act{Verb: VerbResume, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: fmt.Sprintf("partner %d", p.ID)})
	}
}
