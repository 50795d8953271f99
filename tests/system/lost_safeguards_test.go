package system

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
)

func (r *rig) prints(line string, words ...string) {
	r.T.Helper()
	r.Operate(0, strings.Fields(line), words...)
}

func (r *rig) printsNone(line string, words ...string) {
	r.T.Helper()
	said := r.Operate(0, strings.Fields(line))
	if slices.ContainsFunc(words, func(w string) bool { return strings.Contains(said, w) }) {
		r.T.Errorf("%s prints one of %q:\n%s", line, words, said)
	}
}

func TestUnknownIsNotFailed_WhatARestoreLeavesCountsAsInDoubtUntilItEnds(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r, mandate, _ := newMandateRig(t)
		open, err := r.Partner.Create(banktest.Order("open"), "open")
		must(t, err)
		backup := r.Backup()
		debit := transfer{parent: mandate, key: "repeated", minor: 7_00}
		repeated := r.mustEnd(debit, "").PaymentID
		silent := r.mustEnd(transfer{parent: mandate, key: "silent", minor: 8_00}, "").PaymentID
		r.Restore(backup)
		file := r.text(r.Demo.Core.Admin + "/end-of-day?ids=both")
		r.reconcilesHour(1, file)
		r.prints("disagreements close --lost --reason=checked --yes")
		r.reconcilesHour(1, file, "The hold has ended")
		r.prints("status", "3 open payments, 3 of them in doubt", "[left-in-doubt]")
		r.printsNone("status", "[in-doubt]", "[unmatched-bookings]")
		r.prints("payments", repeated, silent, open.PaymentID, "3 payments")
		r.prints("payments --kind=debit", `"state":"in-doubt"`, `"minor":700`, "2 payments")
		r.prints("payments --until=1999-01-01", "0 payments")
		if list := readLines[ops.InDoubt](r, r.Demo.Operator.URL+"/api/v1/in-doubt")[0]; len(list.Payments) != 3 || list.All != 3 {
			t.Errorf("the console's list is %+v", list)
		}
		must(t, r.Auditor.Drain(t.Context(), false, time.Second))
		if report, err := r.Auditor.Collect(t.Context(), nil, false); err != nil || report.OK() {
			t.Errorf("the audit overlooks the lost debits: %v (%v)", report, err)
		}

		r.Restore(r.Backup())
		r.prints("status", "3 of them in doubt")
		r.mustEnd(debit, "")
		r.Restart()
		r.prints("status", "2 of them in doubt")
		r.resolves(0, "--paid --mandate "+mandate+" "+silent)
		r.resolves(0, "--not-charged "+open.PaymentID)
		r.prints("status", "0 open payments, 0 of them in doubt")
		r.printsNone("payments", "in-doubt")
	})
}

func TestAtMostOneDebit_ABookingWithoutAnIDIsListedWithItsRepeat(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r, mandate, _ := newMandateRig(t)
		earlier := r.mustEnd(transfer{parent: mandate, key: "earlier", minor: 7_00}, "").PaymentID
		backup := r.Backup()
		debit := transfer{parent: mandate, key: "lost", minor: 7_00}
		lost := r.mustEnd(debit, "").PaymentID
		r.Restore(backup)
		r.reconcilesHour(1, r.text(r.Demo.Core.Admin+"/end-of-day"), "netbank hold release")
		r.prints("disagreements close --lost --reason=checked --yes", "without a payment ID stay open: 1")
		r.prints("hold release --reason=checked --yes")
		repeat := r.mustEnd(debit, "").PaymentID
		other := r.mustEnd(transfer{parent: mandate, key: "other", minor: 7_01}, "").PaymentID
		refund := r.mustEnd(transfer{parent: earlier, key: "back", minor: 7_00, refund: true}, "").PaymentID
		r.Faults(`{"decline":"51"}`)
		declined := r.decided(transfer{parent: mandate, key: "declined", minor: 7_00}).PaymentID
		reference := r.openDisagreements()[0][:12]
		isListed := func() {
			r.prints("status", "[unmatched-bookings]")
			r.prints("disagreements", "may have repeated "+reference, repeat)
			r.printsNone("disagreements", earlier, other, refund, declined)
		}
		isListed()
		r.Restore(r.Backup())
		r.prints("disagreements close --lost --reason=checked --yes", "without a payment ID stay open: 1")
		isListed()
		r.prints("disagreements close --reason=returned --dry-run "+reference, "no longer listed")

		r.reconcilesHour(1, r.text(r.Demo.Core.Admin+"/end-of-day?ids=both"))
		r.printsNone("status", "[unmatched-bookings]")
		r.prints("disagreements", "may have repeated "+lost, repeat)
		r.prints("disagreements close --reason=returned --yes " + reference)
		r.resolves(0, "--not-charged "+lost)
		r.printsNone("status", "[disagreements]", "[left-in-doubt]")
	})
}

func TestAtMostOneDebit_StatusSaysThatTheCoreGetsNoPaymentID(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r, _, _ := newMandateRig(t)
		r.printsNone("status", "[no-payment-id]")
		r.Flags = append(r.Flags, "--core-dialect="+r.File("core.yaml", "debit: {fields: {48: null}}"))
		r.Restart()
		r.prints("status", "note: The dialect sends the core no payment ID", "{payment_id}", "[no-payment-id]")
	})
}

func TestAtMostOneDebit_AnOrderThatIsRepeatedAfterAReleaseIsListed(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r, _, _ := newMandateRig(t)
		backup := r.Backup()
		lost := r.Pay(r.Customer(1), "order", flow.ToldSettled).PaymentID
		r.Restore(backup)
		r.prints("hold release --reason=checked --yes")
		repeat := r.Pay(r.Customer(2), "order", flow.ToldSettled).PaymentID
		other := r.Pay(r.Customer(3), "other", flow.ToldSettled).PaymentID
		r.reconcilesHour(1, r.text(r.Demo.Core.Admin+"/end-of-day?ids=both"))
		r.prints("disagreements", "may have repeated "+lost, repeat)
		r.printsNone("disagreements", other)
	})
}
