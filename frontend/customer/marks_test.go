package customer

import (
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func (b *fakeBank) Disputed(id journal.PaymentID) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.machine.Disputed(id)
}

func (b *fakeBank) LostIDs() journal.Span {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.machine.LostIDs()
}

func TestUnknownIsNotFailed_WhileTheCoreContradictsAPayment(t *testing.T) {
	h := newFixture(t)
	id, link := h.pay()
	h.bank.must(t, &journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: id[:]}}})
	said := &command.Contradiction{PaymentId: id[:], Outcome: command.Outcome_OUTCOME_APPROVED}
	h.bank.must(t, &journal.Command{Body: &command.Command_Contradiction{Contradiction: said}})
	p := h.browser().open(link)
	p.want(t, 200, h.says("disputed-text"), "error=pending")
	p.wantNot(t, h.says("cancelled-text"), h.says("follow-merchant"))
	if e := h.why(id.String()); e.Code != "disputed" || !e.Uncertain || e.Tell["en"][1] != h.says("disputed-text") {
		t.Errorf("support is told %+v", e)
	}
	closing := &command.CloseContradictions{PaymentId: id[:], Reason: "refunded", Operator: "ann"}
	h.bank.must(t, &journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}})
	p = h.browser().open(link)
	p.want(t, 200, h.says("contradicted-text"))
	p.wantNot(t, h.says("cancelled-text"))
	if e := h.why(id.String()); e.Code != "contradicted" || !e.Uncertain || e.Tell["en"][1] != h.says("contradicted-text") {
		t.Errorf("support is told %+v", e)
	}
	closing.StateStands = true
	h.bank.must(t, &journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}})
	h.browser().open(link).want(t, 200, h.says("cancelled-text"))
}

func TestMyPayments_MarkWhatIsDisputedAndSayThatSomeMayBeLost(t *testing.T) {
	h, phone := withMandates(t)
	v := h.browser()
	mandate, _ := v.links(phone)
	debit := h.express(mandate, 12_800, false)
	h.bank.must(t, &journal.Command{Body: &command.Command_Contradiction{Contradiction: &command.Contradiction{
		PaymentId: debit.ID[:], Outcome: command.Outcome_OUTCOME_DECLINED,
	}}})
	h.bank.must(t, &journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{Restored: true}}})
	list := v.open("/payments")
	list.want(t, 200, h.says("state-unknown"), "may be missing here")
	list.wantNot(t, ">Charged<")
	v.open("/payments/"+debit.ID.String()).want(t, 200, h.says("disputed-text"))
	closing := &command.CloseContradictions{PaymentId: debit.ID[:], Reason: "not booked", Operator: "ann"}
	h.bank.must(t, &journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}})
	list = v.open("/payments")
	list.want(t, 200, h.says("state-contradicted"))
	list.wantNot(t, ">Charged<")
}

func TestUnknownIsNotFailed_APaymentThatARestoreHasLost(t *testing.T) {
	h := newFixture(t)
	known, link := h.pay()
	lost := journal.NewPaymentID(h.bank.Now(), journal.Key16{1}, 0).String()
	link = strings.Replace(link, known.String(), lost, 1)
	h.browser().open(link).want(t, 404)
	h.bank.must(t, &journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{Restored: true}}})
	h.browser().open(link).want(t, 200, h.says("restored-title"), h.says("cancelled-restored"), lost)
	if e := h.why(lost); e.Code != "restored" || e.Status != "PDNG" || !e.Uncertain {
		t.Errorf("support is told %+v", e)
	}
}
