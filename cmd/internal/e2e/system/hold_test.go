package system

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestAtMostOneDebit_KeysThatARestoreHasLostAreRepeated(t *testing.T) {
	t.Parallel()
	r, mandate, _ := newMandateRig(t)
	kept := r.mustEnd(transfer{parent: mandate, key: "kept", minor: 1000}, "")
	backup := filepath.Join(t.TempDir(), "netbank.backup")
	r.backup(backup)
	debit, refund := transfer{parent: mandate, key: "lost", minor: 200}, transfer{parent: kept.PaymentID, key: "back", minor: 700, refund: true}
	lost := map[transfer]string{debit: r.mustEnd(debit, "").PaymentID, refund: r.mustEnd(refund, "").PaymentID}
	order, _ := r.paysFor(1, flow.ToldSettled)
	r.bank.Kill()
	r.restoreInto(backup)

	pending := func() {
		t.Helper()
		for _, id := range []string{lost[debit], lost[refund], order.PaymentID} {
			if s, err := r.partner.Status(id); err != nil || s.Status != "PDNG" || s.Reason != "restored" {
				t.Errorf("%s is %+v (%v)", id, s, err)
			}
		}
	}
	pending()
	r.operates(1, []string{"status", "--check"}, "held after a restore")
	reconcile := func(code int, file string, words ...string) {
		t.Helper()
		from, to := time.Now().Add(-time.Hour).Format(time.RFC3339), time.Now().Add(time.Hour).Format(time.RFC3339)
		t.Log(r.operates(code, []string{"reconcile", r.saved(file), "--from", from, "--to", to}, words...))
	}
	t.Log(r.operates(0, []string{"hold", "show"}, "covered   nothing", "netbank reconcile FILE --from"))
	file := r.text(r.demo.Core.Admin + "/end-of-day?ids=1")
	reconcile(1, file, "3 new", "blocked   3 idempotency keys")
	t.Log(r.operates(0, []string{"disagreements", "close", "--lost", "--reason", "delivered", "--yes"}, "Lost refunds stay open: 1"))
	r.operates(0, []string{"disagreements", "close", lost[refund], "--refund-of", kept.PaymentID, "--reason", "found", "--yes"}, "CNY 3.00")
	reconcile(1, file, "The hold has ended")

	pending()
	for x, id := range lost {
		if a, err := r.request(r.partner, x); err != nil || a.PaymentID != id || a.Status.Status != "PDNG" || a.Reason != "restored" {
			t.Errorf("the repeat of %s gets %+v (%v)", x.key, a, err)
		}
	}
	again, err := r.partner.Create(&flow.Order{
		EndToEndID: "order-1", Amount: "12.34", Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "System Shop",
	}, "order-1")
	if again.PaymentID != order.PaymentID || again.Link != "" {
		t.Errorf("the repeated order gets %+v (%v)", again, err)
	}
	if now := r.text(r.demo.Core.Admin + "/end-of-day?ids=1"); strings.Count(now, "\n") != strings.Count(file, "\n") {
		t.Errorf("the core has booked more:\n%s", now)
	}
	r.mustEnd(transfer{parent: kept.PaymentID, key: "more", minor: 301, refund: true}, "refund-limit")
	r.mustEnd(transfer{parent: mandate, key: "new", minor: 100}, "")
}
