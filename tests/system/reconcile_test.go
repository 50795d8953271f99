//go:build system

package system

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/frontend/ops"
)

// operates runs an operator's command against the bank, and wants its exit code and some words in its output.
func (r *rig) operates(code int, args []string, words ...string) string {
	r.t.Helper()
	said := r.command(code, append(args, "--operator", r.demo.Operator.URL, "--operator-token-file", r.demo.Path(r.demo.Operator.TokenFile))...)
	for _, word := range words {
		if !strings.Contains(said, word) {
			r.t.Errorf("%v does not say %q:\n%s", args, word, said)
		}
	}
	return said
}

func (r *rig) text(url string) string {
	r.t.Helper()
	resp, err := r.client.Get(url)
	if err != nil {
		r.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}

func (r *rig) saved(text string) string {
	r.t.Helper()
	path := filepath.Join(r.t.TempDir(), "core.csv")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
	return path
}

// paysFor has a customer pay CNY 12.34, and wants what the page then says.
func (r *rig) paysFor(order int, want flow.Told) (flow.Created, *flow.Customer) {
	r.t.Helper()
	name := fmt.Sprint("order-", order)
	created, err := r.partner.Create(&flow.Order{EndToEndID: name, Amount: "12.34", Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "System Shop", State: name}, name)
	if err != nil {
		r.t.Fatal(err)
	}
	payer := r.people.take(r.t.Context())
	if told, err := payer.Pay(created.Link, false); err != nil || told != want {
		r.t.Fatalf("the customer is told %v (%v), want %v", told, err, want)
	}
	return created, payer
}

func (r *rig) openDisagreements() (said []string) {
	r.t.Helper()
	var all ops.Disagreements
	if err := json.Unmarshal([]byte(r.operates(0, []string{"disagreements", "--json"})), &all); err != nil {
		r.t.Fatal(err)
	}
	for _, d := range all.Disagreements {
		said = append(said, d.Reference+" "+d.Said)
	}
	return said
}

func TestReconcile_FindsPlantedDifferencesAndWhatARestoreHasLost(t *testing.T) {
	t.Parallel()
	r := newRig(t, 12, "fixed:0ms")
	const unreconciled, alert = "restored, not reconciled", "\nnetbank_journal_restored_unreconciled 1"
	restored := func(want bool) {
		t.Helper()
		if status := r.operates(0, []string{"status"}); strings.Contains(status, unreconciled) != want || strings.Contains(r.text(r.demo.Operator.URL+"/metrics"), alert) != want {
			t.Errorf("status and metric should say %q: %v\n%s", unreconciled, want, status)
		}
	}
	for n := range 4 {
		r.paysFor(n, flow.ToldSettled)
	}
	restored(false)
	whole := r.text(r.demo.Core.Admin + "/end-of-day")
	r.operates(0, []string{"reconcile", r.saved(whole)}, "4 lines; the journal agrees on 4 payments", "No differences.")
	backup := filepath.Join(t.TempDir(), "netbank.backup")
	r.backup(backup)

	lines := strings.SplitAfter(whole, "\n")
	slices.Sort(lines[1:5])
	r.operates(64, []string{"reconcile", r.saved(lines[0] + lines[1] + "1.0E+10,1,CNY,debited\n")}, `core.csv: line 3: the reference "1.0E+10"`)
	planted := r.saved(lines[0] + strings.Replace(lines[2], "12.34", "12.35", 1) + lines[3] + lines[3])
	r.operates(1, []string{"reconcile", planted, "--dry-run"}, "4 new", "Nothing was changed.")
	if open := r.openDisagreements(); len(open) > 0 {
		t.Fatalf("a bad file and a dry run have listed %q", open)
	}
	r.operates(1, []string{"reconcile", planted}, "4 new", "other-debit CNY 12.35")
	r.operates(0, []string{"disagreements", "close", lines[1][:12], "--reason", "booked by hand", "--yes"})
	r.operates(1, []string{"reconcile", planted}, "0 new, 3 listed before, 1 closed before")
	if open, want := r.openDisagreements(), []string{lines[2][:12] + " other-debit", lines[3][:12] + " debited-twice", lines[4][:12] + " missing"}; !slices.Equal(open, want) {
		t.Errorf("open are %q, want %q", open, want)
	}

	r.paysFor(4, flow.ToldSettled)
	r.bank.Kill()
	r.restoreInto(backup)
	restored(true)
	r.bank.Kill()
	r.startBank()
	restored(true)
	r.operates(1, []string{"reconcile", r.saved(r.text(r.demo.Core.Admin + "/end-of-day")), "--reason", "after the restore"}, "1 new", "debited CNY 12.34")
	open := r.openDisagreements()
	if len(open) != 1 || strings.Contains(whole, open[0][:12]) {
		t.Fatalf("lost are %q", open)
	}
	r.operates(0, []string{"disagreements", "close", open[0][:12], "--reason", "refunded", "--yes"})
	restored(true)
	r.operates(0, []string{"hold", "release", "--reason", "the partner knows", "--yes"}, "only the core's reference")
	restored(false)
	r.operates(0, []string{"audit"}, "release-hold", "after the restore", "reference "+open[0][:12])
}

func TestResolve_PartnerAndCustomerAreToldAnOperatorsDecision(t *testing.T) {
	t.Parallel()
	r := newHostRig(t, hostSetup{behaviour: `{"loseDebits":1,"loseAnswers":1,"inquiryCode":"96","reversalCode":"96"}`})
	lost, first := r.paysFor(1, flow.ToldInDoubt)
	booked, second := r.paysFor(2, flow.ToldInDoubt)
	r.await("both to be stuck in their reversals", func() bool {
		return strings.Count(r.operates(0, []string{"payments"}), `"state":"reversing"`) == 2
	}, r.bank)
	r.operates(0, []string{"status"}, "netbank payments resolve")
	r.operates(0, []string{"reconcile", r.saved(string(r.host.Get("/end-of-day")))},
		"does not show how "+lost.PaymentID+" has ended", "netbank payments resolve "+booked.PaymentID+" --paid", "No differences.")
	f := func(p flow.Created, payer *flow.Customer, flag, status string, page flow.Told) {
		t.Helper()
		resolve := []string{"payments", "resolve", p.PaymentID, flag, "--reason", "ticket 4711"}
		r.operates(0, append(resolve, "--dry-run"), "CNY 12.34", ops.Warning, "Nothing was changed.")
		r.operates(0, append(resolve, "--yes"), "Done.")
		r.operates(1, append(resolve, "--yes"), "its outcome stands")
		if s, err := r.partner.Status(p.PaymentID); err != nil || s.Status != status {
			t.Errorf("the partner reads %+v (%v), want %s", s, err, status)
		}
		if told, err := payer.Pay(p.Link, false); err != nil || told != page {
			t.Errorf("the customer is told %v (%v), want %v", told, err, page)
		}
		r.await("the webhook", func() bool {
			return slices.ContainsFunc(r.told.all(), func(one audit.Told) bool {
				return one.Source == audit.ByWebhook && one.Payment == p.PaymentID && one.Status == status
			})
		}, r.bank)
		r.operates(0, []string{"why", p.PaymentID}, "an operator decided")
	}
	f(lost, first, "--not-charged", "RJCT", flow.ToldRejected)
	f(booked, second, "--paid", "ACSC", flow.ToldSettled)
	r.operates(0, []string{"audit"}, "reversing: paid", "reversing: not charged", "ticket 4711")
	if report := r.audit(); report.ByOperator != 2 {
		t.Errorf("the audit counts %d decisions", report.ByOperator)
	}
}
