package partner

import (
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

const (
	activationByCode = "code" // the only value of a mandate's field activation
	codeMax          = 128    // length of an activation code
)

// readCode returns the code in the body of an activation.
func readCode(ctx *fasthttp.RequestCtx) (code string, err error) {
	if err := checkMediaType(ctx); err != nil {
		return "", err
	}
	var o order
	_, err = readBody(ctx.PostBody(), nil, func(s *scanner, name []byte) error {
		if string(name) == "code" {
			return o.text(s, fieldCode, "code", codeMax, &code)
		}
		return s.skip()
	})
	if err == nil && code == "" {
		err = missingField("code")
	}
	return code, err
}

// activate puts a mandate into force. Only the journal judges the code, so a node that has not seen the consent yet answers
// as any other. The code makes a repeat safe without an idempotency key.
func (a *API) activate(ctx *fasthttp.RequestCtx, p *partner) {
	code, err := readCode(ctx)
	if err != nil {
		a.badRequest(ctx, err)
		return
	}
	m, ok := a.mandate(ctx, p, a.mandates.Mandate)
	if !ok {
		return
	}
	res, err := a.submitNew(&journal.Command{Body: &command.Command_ActivateMandate{ActivateMandate: &command.ActivateMandate{
		MandateId: m.ID[:], Partner: uint32(p.id), CodeDigest: journal.ActivationDigest(code),
	}}})
	switch {
	case errors.Is(err, cluster.ErrUnknown):
		// Without a status: AUTH might pass for the success of this call, whose code nobody has checked.
		ctx.SetStatusCode(fasthttp.StatusAccepted)
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryInDoubt)
		a.writeMandateStatus(ctx, &journal.Mandate{ID: m.ID})
	case err != nil:
		a.capacity(ctx, capacityWait)
	case res.Verdict == journal.Done, res.Verdict == journal.Repeated:
		a.writeActivated(ctx, &m)
	case res.Verdict == journal.ConsentDiffers:
		a.problem(ctx, problemWrongCode)
	case res.Verdict == journal.NotAllowed && !m.Activation:
		a.problemDetail(ctx, problemState, `the mandate takes no code, so nothing shows who has consented; revoke it, and create one with "activation":"code"`)
	case res.Verdict == journal.NotAllowed:
		a.problemDetail(ctx, problemState, fmt.Sprintf("the mandate has ended, or was not activated within %d minutes of the consent; create a new one",
			journal.ActivateWithin/60_000))
	case res.Verdict == journal.NotFound:
		a.problem(ctx, problemNoMandate)
	case res.Verdict == journal.PartnerLocked:
		a.problem(ctx, problemLocked)
	case res.Verdict == journal.NotUpgraded:
		a.refuseBusy(ctx, problemUpgrading, operatorWait)
	default:
		a.logger.Warn("partner: the journal has refused an activation", "mandate", m.ID.String(), "verdict", res.Verdict.String())
		a.capacity(ctx, capacityWait)
	}
}

// writeActivated answers with the present status, which is at least that of the activation.
func (a *API) writeActivated(ctx *fasthttp.RequestCtx, before *journal.Mandate) {
	m := journal.Mandate{ID: before.ID, Status: journal.MandateInForce, Version: 2}
	if before.Status == journal.MandateAwaiting { // a restore may have raised its version
		m.Version = before.Version + 1
	}
	present, _, err := a.mandates.CurrentMandate(m.ID)
	if present.Activated != 0 {
		m = a.presentMandate(present)
	}
	if err != nil {
		ctx.Response.Header.Set(headerWarning, warningStale)
	}
	a.writeMandateStatus(ctx, &m)
}
