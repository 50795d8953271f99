package customer

import (
	"errors"
	"hash/crc32"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/internal/banktest/nodetest"
)

var shownReference = regexp.MustCompile(`class="ref">([^<]+)<`)

func (h *fixture) why(reference string) Explanation {
	h.t.Helper()
	e, ok, err := h.pages.Why(reference)
	if !ok || err != nil {
		h.t.Fatalf("%q is not explained: %v, %v", reference, ok, err)
	}
	return e
}

// The bank's support gets the same sentences and the same word as the customer's page.
func TestWhy_SaysOfAPaymentWhatItsPageSays(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		f := func(end nodetest.Reply, code, heading, text string) {
			t.Helper()
			id, link := h.pay()
			h.debits(end)
			v.pay(link, "anna")
			h.bank.Skip(time.Minute)
			page := v.open("/payments/" + id.String())
			e := h.why(id.String())
			if e.Code != code || e.Payment != id.String() || e.Granted.IsZero() || len(e.Tell) != 2 {
				t.Errorf("%+v", e)
			}
			page.want(t, 200, e.Tell["en"]...)
			page.want(t, 200, h.says(heading), h.says(text))
			if e.Tell["en"][1] != h.says(text) || e.Tell["zh-CN"][1] != h.pages.site.Text("zh-CN", text) {
				t.Errorf("support says %q", e.Tell)
			}
		}
		f(nodetest.Approve, "settled", "settled-title", "settled-text")
		f(nodetest.Decline("51"), "declined", "rejected-title", "rejected-funds")
		f(doubts, "no-answer", "doubt-title", "doubt-text")
		f(nodetest.Silent, "authorised", "processing-title", "processing-text")
		id, _ := h.pay()
		if e := h.why(id.String()); e.Code != "received" || e.Expires.IsZero() || e.Tell["en"][0] != h.says("why-received-title") {
			t.Errorf("%+v", e)
		}
		h.bank.blind = cluster.ErrUnavailable
		if _, ok, err := h.pages.Why(id.String()); ok || err == nil {
			t.Error("what nobody can look up is explained")
		}
	})
}

func TestWhy_SaysOfARefusalWhyInTheWordOfTheMetric(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		code := v.toCode(link)
		h.bank.refusals[gate.Confirm] = cluster.Refusal{Reason: gate.QueueFull, RetryAfter: 9 * time.Second}
		busy := v.follow(v.submit(code, "code", "code", h.code(0)))
		shown := shownReference.FindStringSubmatch(busy.body)[1]
		e := h.why(shown)
		if e.Code != gate.QueueFull.String() || shown != e.Reference+" "+e.Code || e.Payment != id.String() || e.State != "received" || e.Shown.IsZero() {
			t.Errorf("%q: %+v", shown, e)
		}
		busy.want(t, 503, e.Told["en"]...)
		// A reason that only the address claims does not count.
		lie := v.get(strings.Replace(busy.address, "reason=queue-full", "reason=stolen", 1))
		lie.wantNot(t, " stolen<")
		lost := v.get("/nowhere")
		if e := h.why(shownReference.FindStringSubmatch(lost.body)[1]); e.Code != "not-found" || e.Payment != "" {
			t.Errorf("%+v", e)
		}
		for _, unknown := range []string{"", " ", "AAAAA-AAAAA", "x", "019ab0c4-5b7e-7c3a-9d2f-0123456789ab"} {
			if e, ok, err := h.pages.Why(unknown); ok || err != nil {
				t.Errorf("%q is explained: %+v, %v", unknown, e, err)
			}
		}
	})
}

// A customer who cannot get further reads out the reference of the page that asks again.
func TestWhy_KnowsThePagesThatAskOnceMore(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		f := func(p page, alert, code string) {
			t.Helper()
			p.want(t, 200, h.says(alert))
			e := h.why(shownReference.FindStringSubmatch(p.body)[1])
			if e.Code != code || e.Payment != id.String() || len(e.Told["en"]) != 1 || e.Told["en"][0] != h.says(alert) {
				t.Errorf("%+v", e)
			}
		}
		f(v.follow(v.submit(v.open(link), "sign-in", "username", "anna", "password", "not hers")), "alert-wrong", "wrong")
		f(v.follow(v.submit(v.toCode(link), "code", "code", "12")), "alert-code-malformed", "code-malformed")
	})
}

// checkReference requires that a payment's page has a reference which says what the page is.
func (v *browser) checkReference(p page) {
	t := v.h.t
	t.Helper()
	shown := shownReference.FindStringSubmatch(p.body)
	if shown == nil {
		return
	}
	switch quoted, err := edge.ParseReference(shown[1]); {
	case err != nil:
		t.Errorf("%s: %v", p.address, err)
	case quoted.Payment == nil:
		if strings.Contains(p.body, `<dl class="order">`) && strings.HasPrefix(p.address, "/pay/") {
			t.Errorf("%s shows a payment, but its reference does not lead there", p.address)
		}
	case quoted.Payment.Shown>>shownCodeBits == 0:
		said, _ := v.h.pages.traces.Find(quoted.Text)
		t.Errorf("%s: add %s/%s to shownPages", p.address, said.page, said.text)
	}
}

func TestWhy_NodeThatNeverShowedThePageSaysTheSame(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		f := func(p page, code string) string {
			t.Helper()
			shown := shownReference.FindStringSubmatch(p.body)[1]
			want := h.why(shown)
			h.pages.traces, want.Shown = edge.NewRecent[trace](TracesMax), time.Time{}
			got := h.why(strings.ToLower(strings.ReplaceAll(shown, "-", "")))
			if !reflect.DeepEqual(got, want) || got.Payment != id.String() || got.Code != code {
				t.Errorf("%s is explained as\n%+v, want %s and\n%+v", shown, got, code, want)
			}
			p.want(t, p.status, got.Told["en"]...)
			return shown
		}
		first := f(v.open(link), "sign-in")
		f(v.follow(v.submit(v.open(link), "sign-in", "username", "anna", "password", "not hers")), "wrong")
		code := v.toCode(link)
		f(code, "code")
		h.bank.refusals[gate.Confirm] = cluster.Refusal{Reason: gate.QueueFull, RetryAfter: 9 * time.Second}
		f(v.follow(v.submit(code, "code", "code", h.code(0))), "queue-full")
		h.bank.blind = cluster.ErrUnavailable
		unseen := v.get(link)
		h.bank.blind = nil
		f(unseen, "unseen")

		h.bank.twins = []journal.PaymentID{{1}}
		if e := h.why(first); len(e.Matches) != 2 || e.Payment != "" || e.Code != "sign-in" {
			t.Errorf("one of two payments is chosen: %+v", e)
		}
		if _, ok, err := h.pages.Why(first[1:]); ok || !errors.As(err, new(*edge.MistypedError)) {
			t.Errorf("a missing character: %v, %v", ok, err)
		}
	})
}

func TestReferencesKeepTheirMeaning(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		for _, code := range RefusalCodes() {
			if !slices.Contains(shownCodes, code) {
				t.Errorf("add %s to shownCodes", code)
			}
		}
		if len(shownCodes) > 1<<shownCodeBits || len(shownPages) > 1<<(edge.ShownBits-shownCodeBits) || len(shownPositions) != len(shownPages) {
			t.Error("a list is too long for a reference, or has an entry twice")
		}
		if sum := crc32.ChecksumIEEE([]byte(strings.Join(slices.Concat(shownCodes[:13], shownPages[:98]), " "))); sum != 0x515abd14 {
			t.Errorf("entries have moved (%#x); add new ones at the end", sum)
		}
		for i := 1; i < len(shownPages); i++ {
			if said := traceOf(uint16(i << shownCodeBits)); said.page != "" && h.pages.site.ForMandates().Text("en", said.page+"-title") == said.page+"-title" {
				t.Errorf("there is no page %s", said.page)
			}
		}
	})
}
