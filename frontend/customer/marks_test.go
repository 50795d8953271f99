package customer

import (
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestUnknownIsNotFailed_WhileTheCoreContradictsAPayment(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		id, link := h.pay()
		h.bank.Must(&journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: id[:]}}})
		said := &command.Contradiction{PaymentId: id[:], Outcome: command.Outcome_OUTCOME_APPROVED}
		h.bank.Must(&journal.Command{Body: &command.Command_Contradiction{Contradiction: said}})
		p := h.browser().open(link)
		p.want(t, 200, h.says("disputed-text"), "error=pending")
		p.wantNot(t, h.says("cancelled-text"), h.says("follow-merchant"))
		if e := h.why(id.String()); e.Code != "disputed" || !e.Uncertain || e.Tell["en"][1] != h.says("disputed-text") {
			t.Errorf("support is told %+v", e)
		}
		closing := &command.CloseContradictions{PaymentId: id[:], Reason: "refunded", Operator: "ann"}
		h.bank.Must(&journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}})
		p = h.browser().open(link)
		p.want(t, 200, h.says("contradicted-text"))
		p.wantNot(t, h.says("cancelled-text"))
		if e := h.why(id.String()); e.Code != "contradicted" || !e.Uncertain || e.Tell["en"][1] != h.says("contradicted-text") {
			t.Errorf("support is told %+v", e)
		}
		closing.StateStands = true
		h.bank.Must(&journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}})
		h.browser().open(link).want(t, 200, h.says("cancelled-text"))
	})
}

func TestMyPayments_MarkWhatIsDisputedAndSayThatSomeMayBeLost(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		mandate, _ := v.links()
		debit := h.express(mandate, 12_800, false)
		h.bank.Must(&journal.Command{Body: &command.Command_Contradiction{Contradiction: &command.Contradiction{
			PaymentId: debit.ID[:], Outcome: command.Outcome_OUTCOME_DECLINED,
		}}})
		h.bank.Must(&journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{Restored: true}}})
		list := v.open("/payments")
		list.want(t, 200, h.says("state-unknown"), "may be missing here")
		list.wantNot(t, ">Charged<")
		v.open("/payments/"+debit.ID.String()).want(t, 200, h.says("disputed-text"))
		closing := &command.CloseContradictions{PaymentId: debit.ID[:], Reason: "not booked", Operator: "ann"}
		h.bank.Must(&journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}})
		list = v.open("/payments")
		list.want(t, 200, h.says("state-contradicted"))
		list.wantNot(t, ">Charged<")
	})
}

func TestUnknownIsNotFailed_APaymentThatARestoreHasLost(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		known, link := h.pay()
		lost := journal.NewPaymentID(h.bank.Now(), journal.Key16{1}, 0).String()
		link = strings.Replace(link, known.String(), lost, 1)
		h.browser().open(link).want(t, 404)
		h.bank.Must(&journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{Restored: true}}})
		h.browser().open(link).want(t, 200, h.says("restored-title"), h.says("cancelled-restored"), lost)
		if e := h.why(lost); e.Code != "restored" || e.Status != "PDNG" || !e.Uncertain {
			t.Errorf("support is told %+v", e)
		}
	})
}
