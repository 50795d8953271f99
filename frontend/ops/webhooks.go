package ops

import (
	"cmp"
	"context"
	"net/http"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/partner/webhook"
)

func (p *port) partnerRoutes() []route {
	return append([]route{
		{pattern: "POST /api/v1/partners", handle: p.importPartners, token: true, long: true},
		{pattern: "GET /api/v1/partners", handle: p.listPartners, token: true},
		{pattern: "GET /api/v1/partners/{partner}", handle: p.showPartner, token: true},
		{pattern: "GET /api/v1/partners/{partner}/webhooks", handle: p.webhookLog, token: true},
		{pattern: "POST /api/v1/partners/{partner}/webhooks/resend", handle: p.resendWebhook, token: true},
		{pattern: "POST /api/v1/partners/{partner}/webhooks/resume", handle: p.resumeWebhooks, token: true},
	}, p.partnerLockRoutes()...)
}

// subjectOfNotice returns what a notice is about, and the status that it tells of.
func subjectOfNotice(n *journal.Notice) (kind, status string) {
	if n.Mandate != 0 {
		return "mandate", n.Mandate.Code()
	}
	return "payment", n.State.CodeWith(n.Reason)
}

func noticeID(text string) (journal.PaymentID, error) {
	id, err := journal.ParsePaymentID(text)
	if err != nil {
		return id, api.Invalid("problem.notice-id", "value", api.Quote(text))
	}
	return id, nil
}

func (p *port) webhookLog(w http.ResponseWriter, r *http.Request) {
	partner, err := p.partnerIn(r)
	var only journal.PaymentID
	if text := r.URL.Query().Get("id"); err == nil && text != "" {
		only, err = noticeID(text)
	}
	failed, err2 := boolParameter(r, "failed")
	if err = cmp.Or(err, err2); err != nil {
		failWith(w, err)
		return
	}
	out := WebhookLog{Since: p.opened.UTC(), Attempts: []WebhookAttempt{}}
	for _, a := range p.Webhooks.Attempts(partner.ID) {
		if cmp.Or(only, a.Notice.Payment) != a.Notice.Payment || failed && a.Result == webhook.ResultAccepted {
			continue
		}
		kind, status := subjectOfNotice(&a.Notice)
		out.Attempts = append(out.Attempts, WebhookAttempt{
			At: a.At.UTC(), Kind: kind, ID: a.Notice.Payment.String(), Version: a.Notice.Version, Status: status, Server: a.Server,
			Result: string(a.Result), Answer: a.Answer, Error: a.Error, DurationMs: a.Took.Milliseconds(),
		})
	}
	answer(w, http.StatusOK, out)
}

var resendRefusals = refusals{
	journal.NotFound:   api.NotFound("problem.no-notice"),
	journal.Held:       api.Refuse("problem.webhooks-off"),
	journal.NotAllowed: api.Refuse("problem.no-webhook"),
	journal.TooMany:    api.Refuse("problem.outbox-full"),
}

// resendWebhook has the partner told once more how a payment or a mandate stands.
func (p *port) resendWebhook(w http.ResponseWriter, r *http.Request) {
	var in ResendRequest
	if !body(w, r, &in) {
		return
	}
	partner, err := p.partnerIn(r)
	id, err2 := noticeID(in.ID)
	if err = cmp.Or(err, err2); err != nil {
		failWith(w, err)
		return
	}
	resend := &command.ResendNotice{Partner: uint32(partner.ID), PaymentId: id[:], Reason: in.Reason, Operator: caller(r)}
	p.perform(w, r, action{
		name: journal.VerbResend, reason: in.Reason, attributes: []any{"partner", partner.ID, "payment", id.String()}, selfAudited: true, concurrent: true,
		preview: func(*Members) (sentences, error) { return p.previewResend(partner.ID, id) },
		do: func(context.Context, *Change) error {
			p.Webhooks.Resume(partner.ID) // first, or the delivery could come before it
			_, err := p.submit(&journal.Command{Body: &command.Command_ResendNotice{ResendNotice: resend}}, resendRefusals)
			return err
		},
	})
}

func (p *port) previewResend(partner journal.PartnerID, id journal.PaymentID) (sentences, error) {
	n, verdict, err := p.Partners.PresentNotice(partner, id)
	if err != nil {
		return nil, p.noJournal("subject.payment")
	} else if verdict != journal.Done {
		return nil, resendRefusals[verdict]
	}
	kind, status := subjectOfNotice(&n)
	return append(sentences{
		phrase.New("effect.resend", "partner", partner, "kind", phrase.Word("word.kind", kind), "id", id, "status", status, "version", n.Version),
		phrase.New("effect.same-webhook-id"),
	}, p.previewSuppressed(partner)...), nil
}

func (p *port) previewSuppressed(partner journal.PartnerID) sentences {
	if n := p.Webhooks.Suppressed(partner); n > 0 {
		return sentences{phrase.New("effect.addresses-resumed", "n", n)}
	}
	return nil
}

// resumeWebhooks ends what an answer 410 has caused.
func (p *port) resumeWebhooks(w http.ResponseWriter, r *http.Request) {
	var in ResumeRequest
	if !body(w, r, &in) {
		return
	}
	partner, err := p.partnerIn(r)
	if err != nil {
		failWith(w, err)
		return
	}
	effect := p.previewSuppressed(partner.ID)
	if partner.WebhooksDisabled {
		effect = append(effect, phrase.New("effect.webhooks-on", "partner", partner.ID))
	}
	if effect == nil {
		effect = sentences{phrase.New("effect.webhooks-on-already", "partner", partner.ID)}
	} else {
		effect = append(effect, phrase.New("effect.not-resent"))
	}
	resume := &command.ResumeWebhooks{Partner: uint32(partner.ID), Reason: in.Reason, Operator: caller(r)}
	p.perform(w, r, action{
		name: journal.VerbResume, reason: in.Reason, attributes: []any{"partner", partner.ID}, selfAudited: true, concurrent: true, preview: says(effect...),
		do: func(context.Context, *Change) error {
			_, err := p.submit(&journal.Command{Body: &command.Command_ResumeWebhooks{ResumeWebhooks: resume}}, refusals{journal.NotFound: errNoPartner})
			if err == nil {
				p.Webhooks.Resume(partner.ID)
			}
			return err
		},
	})
}
