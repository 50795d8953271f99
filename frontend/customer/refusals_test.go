package customer

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/frontend/partner"
)

// Every refusal has one word that says why: in the metric, in the log, at the foot of the page, for the bank's support
// and in the operator's handbook.
func TestRefusedMeansNotCharged_EachRefusalHasOneWordEverywhere(t *testing.T) {
	f := func(code string, counted bool, refused func(h *fixture) page) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, _ *browser) {
			p := refused(h)
			shown := shownReference.FindStringSubmatch(p.body)
			if len(shown) != 2 || !strings.HasSuffix(shown[1], " "+code) {
				t.Errorf("%s: the foot of the page says %q", code, shown)
				return
			}
			if e := h.why(shown[1]); e.Code != code || len(e.Told["en"]) == 0 {
				t.Errorf("support says %+v", e)
			}
			if !counted {
				return
			}
			if got := h.refused(code); got != 1 {
				t.Errorf("%s: the metric says %v", code, got)
			}
			logged := regexp.MustCompile(`"msg":"customer: refused","code":"` + code + `",.*"reference":"([^"]+)"`).FindStringSubmatch(h.logs.String())
			if logged == nil {
				t.Errorf("%s: the log says %s", code, h.logs.String())
			} else if e := h.why(logged[1]); e.Code != code {
				t.Errorf("%s: of the reference in the log support says %+v", code, e)
			}
		})
	}
	for r := gate.Reason(1); r < gate.Reasons; r++ {
		f(r.String(), true, func(h *fixture) page {
			v := h.browser()
			_, link := h.pay()
			form := v.open(link)
			h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: r, RetryAfter: time.Second}
			return v.follow(v.submit(form, "sign-in", "username", "anna", "password", password))
		})
		f(r.String(), true, func(h *fixture) page { // without a payment
			h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: r, RetryAfter: time.Second}
			v := h.browser()
			return v.follow(v.submit(v.open("/sign-in"), "sign-in", "username", "anna", "password", password))
		})
	}
	f(CodeRate, true, func(h *fixture) page {
		_, link := h.pay()
		v := h.browser()
		h.pages.initRateLimits()
		p := v.get(link)
		for n := 0; p.status != fasthttp.StatusTooManyRequests && n < 100*LinkBurstMax; n++ {
			p = v.get(link)
		}
		return p
	})
	f(CodeUnseen, true, func(h *fixture) page {
		_, link := h.pay()
		h.bank.blind = cluster.ErrUnavailable
		return h.browser().get(link)
	})
	f(CodeCapacity, true, func(h *fixture) page {
		_, link := h.pay()
		return h.browser().fail("GET", link, fasthttp.StatusServiceUnavailable)
	})
	for code, why := range map[string]string{CodeBusy: "sign-in-busy", CodeAddress: "address"} { // package session tests when a sign-in leads here
		f(code, false, func(h *fixture) page {
			_, link := h.pay()
			return h.browser().open(link + "&why=" + why)
		})
	}
}

// Nobody types a password only to read that the bank cannot take payments. Whoever merely comes with many others, or
// during a short fault, may be served by the time that it is typed.
func TestWhoeverCannotSignInIsToldBeforeTypingAPassword(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay()
		for r := gate.Reason(1); r < gate.Reasons; r++ {
			h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: r, RetryAfter: 2 * time.Second}
			h.browser().open(link).want(t, 200, `type="password"`)
			h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: r, RetryAfter: time.Minute}
			p := h.browser().open(link)
			switch r {
			case gate.Stalled, gate.Breaker, gate.Plan, gate.NoLeader:
				p.want(t, 503, h.says("unavailable-title"), h.says("follow-look"), " "+r.String()+"<")
				p.wantNot(t, `type="password"`)
			default:
				p.want(t, 200, `type="password"`)
			}
		}
		h.bank.refusals[gate.SignIn] = cluster.Refusal{}
		h.browser().open(link).want(t, 200, `type="password"`)
	})
}

func TestEachRefusalsWordStandsInTheHandbook(t *testing.T) {
	text, err := os.ReadFile("../../docs/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Refusal codes\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|").FindAllStringSubmatch(section, -1) {
		listed = append(listed, row[1])
	}
	codes := append(RefusalCodes(), partner.RefusalCodes()...)
	slices.Sort(codes)
	if slices.Sort(listed); !slices.Equal(slices.Compact(codes), listed) {
		t.Errorf("the code has %v, docs/runbook.md %v", codes, listed)
	}
	api, err := os.ReadFile("../../docs/reference/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var words []string
	for r := gate.Reason(1); r < gate.Reasons; r++ {
		words = append(words, r.String())
	}
	if want := "enum: [" + strings.Join(words, ", ") + "]"; !strings.Contains(string(api), want) {
		t.Errorf("docs/reference/openapi.yaml lacks %s", want)
	}
}

// Refused customers do not all come back at the same moment, and none comes before there is a chance.
func TestRetryAfterIsSpreadAndNotBeforeTheMeasuredTime(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: gate.TooLate, RetryAfter: 20 * time.Second}
		seen := map[string]bool{}
		for range 30 {
			v := h.browser()
			_, link := h.pay()
			p := v.follow(v.submit(v.open(link), "sign-in", "username", "anna", "password", password))
			wait := string(p.header.Peek("Retry-After"))
			seen[wait] = true
			if len(wait) != 2 || wait < "20" || wait > "41" {
				t.Errorf("Retry-After is %s", wait)
			}
		}
		if len(seen) < 5 {
			t.Errorf("all come again within %v", seen)
		}
	})
}
