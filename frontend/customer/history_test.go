package customer

import (
	"html"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/web"
	"netbank/internal/banktest/nodetest"
)

// pay confirms a payment. It signs in first if nobody is signed in.
func (v *browser) pay(link, username string) page {
	v.h.t.Helper()
	confirm := v.open(link)
	if strings.Contains(confirm.body, `name="password"`) {
		confirm = v.signIn(link, username)
	}
	return v.submit(v.choose(confirm), "code", "code", v.h.code(0))
}

// The list comes from the journal alone: the core does not answer here.
func TestMyPayments_SayWhatWasChargedWhatWasNotAndWhatIsNotKnown(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, other := h.pay()
		w := h.browser()
		w.pay(other, "bert")
		var ids []journal.PaymentID
		for _, end := range []nodetest.Reply{nodetest.Approve, nodetest.Decline("51"), doubts, nodetest.Silent} {
			id, link := h.pay()
			h.debits(end)
			v.pay(link, "anna")
			h.bank.Skip(time.Minute)
			ids = append(ids, id)
		}
		h.pay() // nobody confirms it

		h.bank.Core.Set(nodetest.Script{Balance: func(string, string) (journal.Money, error) {
			t.Error("the core was asked")
			return journal.Money{}, nil
		}})
		list := v.open("/payments")
		list.want(t, 200, "Shop 店", show(web.English, journal.Money{Minor: 12800, Currency: "CNY"}))
		if p, _, _ := h.bank.Payment(ids[0]); orderText(&p) == "" || !strings.Contains(list.body, `<bdi translate="no">`+html.EscapeString(orderText(&p))+"</bdi>") {
			t.Errorf("the list lacks the order's text %q", orderText(&p))
		}
		said := list.body
		for _, line := range []string{"state-unknown", "state-unknown", "state-not-charged", "state-charged"} { // newest first
			_, rest, ok := strings.Cut(said, ">"+h.says(line)+"<")
			if !ok {
				t.Fatalf("no line says %q where it should:\n%s", h.says(line), list.body)
			}
			said = rest
		}
		if n := strings.Count(list.body, `class="sum"`); n != len(ids) {
			t.Fatalf("%d lines for %d payments", n, len(ids))
		}
		for i, page := range []string{"settled-text", "rejected-funds", "doubt-text", "processing-text"} {
			address := "/payments/" + ids[i].String()
			if !strings.Contains(list.body, `href="`+address+`"`) {
				t.Fatalf("the list does not lead to %s", address)
			}
			receipt := v.get(address)
			receipt.want(t, 200, h.says(page), "Shop 店", "CNY\u00a0128.00", "Everyday "+mask(web.English, account), `href="/payments"`)
			_, rest, _ := strings.Cut(receipt.body, `<dd translate="no" class="number">`)
			reference, _, _ := strings.Cut(rest, "<")
			if e, _, _ := h.pages.Why(reference); len(reference) != 17 || e.Payment != ids[i].String() || !strings.Contains(list.body, reference) {
				t.Errorf("the receipt of %s has the reference %q, which leads to %q, or is not in the list", ids[i], reference, e.Payment)
			}
			w.get(address).want(t, 404, h.says("not-yours-title"))
			h.browser().open(address).want(t, 200, `name="password"`)
		}
		v.header["Accept-Language"] = "zh-CN"
		v.get("/payments").want(t, 200, "我的付款", "尚未确定", "已扣款", "未扣款")
	})
}

func TestMyPayments_ComeInPagesOfBoundedLength(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		const all = cluster.HistoryMax + 3
		for range all {
			_, link := h.pay()
			v.pay(link, "anna")
			h.bank.Skip(time.Minute)
		}
		first := v.open("/payments")
		_, rest, ok := strings.Cut(first.body, `href="/payments?before=`)
		if n := strings.Count(first.body, `class="sum"`); n != cluster.HistoryMax || !ok {
			t.Fatalf("%d lines on the first page:\n%s", n, first.body)
		}
		id, _, _ := strings.Cut(rest, `"`)
		second := v.get("/payments?before=" + id)
		second.want(t, 200, h.says("payments-newest"))
		if n := strings.Count(second.body, `class="sum"`); n != all-cluster.HistoryMax {
			t.Fatalf("%d lines on the second page", n)
		}
		second.wantNot(t, h.says("payments-older"))
		v.open("/payments?before=nothing").want(t, 200, h.says("payments-older"))
	})
}

func TestUnknownIsNotFailed_MyPaymentsSayWhenTheyMayNotBeAll(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		v.pay(link, "anna")
		h.bank.blind = cluster.ErrStale
		v.open("/payments").want(t, 200, h.says("payments-as-last-seen"), h.says("state-charged"))
		v.open("/payments/"+id.String()).want(t, 200, h.says("as-last-seen"))
		h.bank.blind = cluster.ErrUnavailable
		h.bank.refusals[gate.Confirm] = cluster.Refusal{Reason: gate.NoLeader, RetryAfter: 20 * time.Second}
		for _, address := range []string{"/payments", "/payments/" + id.String()} {
			p := v.open(address)
			p.want(t, 503, h.says("payments-unseen-title"), `href="`+address+`"`)
			p.wantNot(t, h.says("state-not-charged"), h.says("payments-none"))
			if wait := string(p.header.Peek("Retry-After")); len(wait) != 2 || wait < "20" {
				t.Errorf("there has been no leader for 20 s, and Retry-After is %s", wait)
			}
		}
	})
}

func TestThePartnerIsNamedUnlessItHasThePayeesName(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		_, paid := h.pay()
		v.confirmsByMessage(v.toCode(paid))
		h.bank.Skip(time.Minute)
		v.links()
		_, link := h.pay()
		f := func(partner string, named bool) {
			t.Helper()
			h.putPartner(partner, &command.Money{Minor: 100_000, Currency: "CNY"})
			for _, address := range []string{link, paid, "/payments", "/mandates"} {
				p := v.open(address)
				if p.want(t, 200, "Shop 店"); strings.Contains(strings.ToLower(p.body), "requested by") != named {
					t.Errorf("%s with the partner %q:\n%s", address, partner, p.body)
				}
			}
		}
		f("Shop", true)
		f("Shop 店", false)
	})
}
