package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/corelink"
	"netbank/core-adapter/guard"
	"netbank/internal/failover"
	"netbank/internal/health"
)

// core adapts a coreadapter.Core to the interface of package cluster. Neither package knows the other.
type core struct{ coreadapter.Core }

// outcomes maps the outcomes of one package to those of the other.
var outcomes = map[coreadapter.Word]cluster.Word{
	coreadapter.InDoubt:      cluster.InDoubt,
	coreadapter.Approved:     cluster.Approved,
	coreadapter.Declined:     cluster.Declined,
	coreadapter.NotSent:      cluster.NotSent,
	coreadapter.Reversed:     cluster.Reversed,
	coreadapter.Unknown:      cluster.Unknown,
	coreadapter.Running:      cluster.Running,
	coreadapter.Inconclusive: cluster.Inconclusive,
}

func answerOf(a coreadapter.Answer) cluster.Answer {
	return cluster.Answer{
		Word: outcomes[a.Word], ResponseCode: a.ResponseCode, CoreCode: a.CoreCode, ApprovalCode: a.ApprovalCode, Elapsed: a.Elapsed, Err: a.Err,
		HostReference: a.HostReference,
		// A full connection or an expired grant does not mean that the core is gone.
		Unreachable: a.Word == coreadapter.NotSent && errors.Is(a.Err, coreadapter.ErrNotConnected),
		Differs:     errors.Is(a.Err, coreadapter.ErrOtherDebit),
	}
}

func referenceOf(r cluster.Reference) coreadapter.Reference {
	return coreadapter.Reference{PaymentID: r.Payment.String(), Transmission: r.Wire.Transmission, STAN: r.Wire.STAN, RRN: r.Wire.RRN}
}

func debitOf(d cluster.Debit) coreadapter.Debit {
	var original coreadapter.Reference
	if d.Original != (cluster.Reference{}) {
		original = referenceOf(d.Original)
	}
	return coreadapter.Debit{
		Original:  original,
		Reference: referenceOf(d.Reference), Account: d.Account, Minor: d.Amount.Minor, Currency: d.Amount.Currency,
		CreditorAccount: d.CreditorAccount, CreditorName: d.CreditorName, EndToEndID: d.EndToEndID, Remittance: d.Remittance, Differed: d.Differed,
		Partner: uint32(d.Partner), Channel: d.Kind.String(), Factor: d.Factor,
	}
}

// lateOf converts a late answer. A payment ID that does not parse cannot be one of ours.
func lateOf(l coreadapter.LateAnswer) (cluster.LateAnswer, bool) {
	id, err := journal.ParsePaymentID(l.PaymentID)
	if err != nil {
		return cluster.LateAnswer{}, false
	}
	wire := journal.WireIdentity{Transmission: l.Transmission, STAN: l.STAN, RRN: l.RRN}
	return cluster.LateAnswer{Reference: cluster.Reference{Payment: id, Wire: wire}, Answer: answerOf(l.Answer)}, true
}

func (c core) Debit(ctx context.Context, d cluster.Debit, sendBefore time.Time) cluster.Answer {
	return answerOf(c.Core.Debit(ctx, debitOf(d), sendBefore))
}

func (c core) Refunds() bool {
	r, ok := c.Core.(coreadapter.Refunder)
	return ok && r.Refunds()
}

// Refund is called only after Refunds has returned true.
func (c core) Refund(ctx context.Context, d cluster.Debit, sendBefore time.Time) cluster.Answer {
	return answerOf(c.Core.(coreadapter.Refunder).Refund(ctx, debitOf(d), sendBefore))
}

func (c core) Inquire(ctx context.Context, d cluster.Debit) cluster.Answer {
	return answerOf(c.Core.Inquire(ctx, debitOf(d)))
}

func (c core) Reverse(ctx context.Context, d cluster.Debit, repeat bool) cluster.Answer {
	return answerOf(c.Core.Reverse(ctx, debitOf(d), repeat))
}

func (c core) Balance(ctx context.Context, account, currency string) (journal.Money, error) {
	minor, err := c.Core.Balance(ctx, account, currency)
	var code *corelink.CodeError
	if errors.As(err, &code) || errors.Is(err, coreadapter.ErrNoBalance) {
		err = fmt.Errorf("%w: %w", cluster.ErrNoBalance, err)
	}
	return journal.Money{Minor: minor, Currency: currency}, err
}

// Ping takes a refused echo for a sign of life. If it means that the session has ended, the link is down by itself.
func (c core) Ping(ctx context.Context) error {
	err := c.Core.Ping(ctx)
	if refused := new(corelink.CodeError); errors.As(err, &refused) {
		return nil
	}
	return err
}

// coreConditions tells operators what the guard has found out about the core.
func coreConditions(link *guard.Connector) (all []health.Condition) {
	if onStandby(link) {
		all = append(all, health.New("node.core-standby"))
	}
	switch cause := link.Unreadable(); {
	case cause == nil || link.Suspended(): // then a check says it
	case errors.Is(cause, guard.ErrUndecided):
		all = append(all, health.New("node.core-undecided", "error", cause))
	default:
		all = append(all, health.New("node.core-unreadable", "error", cause, "remedy", phrase.New("check.do.dialect")))
	}
	if why := link.Distrust(); why != "" {
		all = append(all, health.New("node.core-distrusted", "error", phrase.Untranslated(why)))
	}
	return all
}

func onStandby(link *guard.Connector) bool {
	both, ok := link.Connector.(*failover.Connector)
	return ok && both.OnStandby()
}

// watchCore adds the same as metrics.
func watchCore(link *guard.Connector, registry prometheus.Registerer) {
	flag := func(name, help string, set func() bool) {
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			if set() {
				return 1
			}
			return 0
		}))
	}
	flag("netbank_core_answers_unreadable",
		"1 if this node sends no debits, or only one on trial, because the core's answers cannot be read or decide nothing, else 0.",
		func() bool { return link.Unreadable() != nil })
	flag("netbank_core_standby_used", "1 if this node calls the core at its standby address, else 0.", func() bool { return onStandby(link) })
	flag("netbank_core_inquiries_distrusted", "1 if the core has failed this node's test of its inquiries, else 0.", func() bool { return link.Distrust() != "" })
}
