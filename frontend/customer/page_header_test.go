package customer

import (
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/banktest/nodetest"
	"netbank/internal/waiting/pacing"
	"netbank/session"
)

// names is a set of steps or of codes.
type names map[string]bool

// documented returns the steps and the codes in the tables of the reference. There, a-{b,c} stands for a-b and a-c.
var documented = sync.OnceValues(func() (steps, codes names) {
	text, err := os.ReadFile("../../docs/reference/pages.md")
	if err != nil {
		panic(err)
	}
	read := func(section string) names {
		all := names{}
		for _, cell := range regexp.MustCompile(`(?m)\|([^|\n]*)\|$`).FindAllStringSubmatch(section, -1) {
			for _, m := range regexp.MustCompile("`([a-z-]+)(?:{(.*?)})?`").FindAllStringSubmatch(cell[1], -1) {
				for end := range strings.SplitSeq(m[2], ",") {
					all[m[1]+end] = true
				}
			}
		}
		return all
	}
	before, after, _ := strings.Cut(string(text), "## Codes")
	return read(before), read(after)
})

func (p page) name() string { return string(p.header.Peek("Netbank-Page")) }

func (p page) wantName(t testing.TB, want string) page {
	t.Helper()
	if p.name() != want {
		t.Fatalf("%s is named %q, want %q", p.address, p.name(), want)
	}
	return p
}

// refusalAtFoot finds the code that follows a page's reference.
var refusalAtFoot = regexp.MustCompile(`class="ref"[^>]*>[^< ]+ [a-z-]+<`)

// checkName checks the header of every page that any test sees.
func (v *browser) checkName(p page) {
	t := v.h.t
	t.Helper()
	steps, codes := documented()
	step, why, refused := strings.Cut(p.name(), "; why=")
	if !steps[step] || refused && !codes[why] {
		t.Errorf("%s is named %q, which the reference does not list", p.address, p.name())
	}
	alerts := strings.Contains(p.body, `id="alert"`) || refusalAtFoot.MatchString(p.body)
	if alerts && !refused {
		t.Errorf("%s shows an alert or a refusal, but is named %q", p.address, p.name())
	}
	toldInText := slices.Contains([]string{"refused", "rejected", "locked", "blocked", "signed-out", "queued"}, step)
	if refused && !alerts && !toldInText && !strings.HasPrefix(p.body, "{") {
		t.Errorf("%s shows no alert and no refusal, but is named %q", p.address, p.name())
	}
}

// sentencesOf returns the sentences of a language by their keys.
func sentencesOf(t *testing.T, language string) (all map[string]string) {
	t.Helper()
	text, err := os.ReadFile("../web/locales/" + language + ".json")
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// The values are released. If this fails after a key was renamed, keep its value by an entry in pageNames or whyOf.
func TestPageHeader_HasExactlyTheValuesOfTheReference(t *testing.T) {
	steps := names{"unopened": true, "scan": true}
	codes := names{"not-found": true, "error": true} // of JSON answers
	for _, code := range RefusalCodes() {
		codes[code] = true
	}
	delete(codes, CodeAddress) // its alert must bring it
	add := func(n pageName) {
		steps[n.step] = true
		codes[n.why] = true
	}
	subheadings := strings.Fields("scan why-received password reset-code ways factors-lost passkeys limit bank-limits")
	furtherSentences := strings.Fields("rejected-title rejected-next locked-title locked-out locked-until locked-expires locked-usual")
	for key := range sentencesOf(t, "en") {
		if strings.Contains(key, "/") { // other words for the same key
			continue
		}
		if heading, is := strings.CutSuffix(key, "-title"); is && !slices.Contains(subheadings, heading) {
			for _, kind := range []journal.Kind{journal.KindRedirect, journal.KindDebit, journal.KindMandate, journal.KindRefund} {
				add(nameOfPage(heading, kind))
			}
		}
		if !slices.Contains(furtherSentences, key) {
			codes[whyOf(key)] = true
		}
	}
	for _, status := range []string{"431", "502", "503"} {
		text, err := os.ReadFile("../../deploy/haproxy/" + status + ".http")
		m := regexp.MustCompile(`\nNetbank-Page: (\S+); why=(\S+)`).FindStringSubmatch(string(text))
		if m == nil {
			t.Fatalf("HAProxy's page for %s has no name: %v", status, err)
		}
		add(pageName{step: m[1], why: m[2]})
	}
	delete(codes, "")
	f := func(what string, got, want names) {
		t.Helper()
		both := maps.Clone(got)
		maps.Copy(both, want)
		for name := range both {
			if got[name] != want[name] {
				t.Errorf("the %s %q: in the pages %v, in the reference %v", what, name, got[name], want[name])
			}
		}
	}
	wantSteps, wantCodes := documented()
	f("step", steps, wantSteps)
	f("code", codes, wantCodes)
}

func TestPageHeader_TheSameWordsHaveTheSameCode(t *testing.T) {
	for _, language := range []string{"en", "zh-CN"} {
		codeOf := map[string]string{}
		for key, text := range sentencesOf(t, language) {
			code := whyOf(key[strings.Index(key, "/")+1:])
			if code == "" || strings.HasSuffix(key, "-title") {
				continue
			}
			if other, seen := codeOf[text]; seen && other != code {
				t.Errorf("%q has the codes %s and %s", text, code, other)
			}
			codeOf[text] = code
		}
	}
}

func TestPageHeader_NamesEachStepOfAPaymentThroughTheLine(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		h.bank.line.Pace = pacing.Pace{PerSecond: 2}
		h.close(true)
		_, link := h.pay()
		p := v.open(link).wantName(t, "line")
		program := h.browser()
		program.header["Accept"] = "application/json"
		program.get(p.address).wantName(t, "line")
		h.call(1)
		p = v.refreshed(p).wantName(t, "sign-in")
		p = v.follow(v.submit(p, "sign-in", "username", "anna", "password", password)).wantName(t, "confirm")
		p = v.choose(p).wantName(t, "code")
		h.takeSeat()
		p = v.follow(v.submit(p, "code", "code", h.code(0))).wantName(t, "queued")
		answer := h.holdDebit()
		h.freeSeat()
		p = v.refreshed(p).wantName(t, "processing")
		answer(nodetest.Approve)
		v.refreshed(p).wantName(t, "settled")
	})
}

func TestPageHeader_TellsRefusalsWithStatus200Apart(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		f := func(p page, want string) page {
			t.Helper()
			p.want(t, 200)
			return p.wantName(t, want)
		}
		_, first := h.pay()
		_, link := h.pay()
		right := h.code(0)
		code := v.toCode(first)
		f(v.follow(v.submit(code, "code", "code", h.wrongCode())), "code; why=code-wrong")
		f(v.follow(v.submit(code, "code", "code", right)), "settled")
		code = f(v.follow(v.submit(v.choose(v.open(link)), "code", "code", right)), "code; why=code-used")

		other := h.browser()
		confirm := other.signIn(link, "anna")
		f(v.open(code.address), "sign-in; why=replaced")
		f(v.open("/payments"), "sign-in; why=replaced")
		h.bank.Skip(session.IdleLimit + time.Second)
		f(other.open(confirm.address), "sign-in; why=idle")

		stale := h.browser()
		form := stale.open(link)
		for n := range session.AddressFailuresMax {
			stale.submit(form, "sign-in", "username", strings.Repeat("x", 1+n%50), "password", "stale password")
		}
		f(stale.signIn(link, "bert"), "sign-in; why=address")
	})
}

func TestPageHeader_AnUnknownNameIsNamedLikeAWrongPassword(t *testing.T) {
	for _, username := range []string{"anna", "nobody"} {
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			_, link := h.pay()
			try := func() page {
				return v.follow(v.submit(v.open(link), "sign-in", "username", username, "password", "not the password"))
			}
			for range journal.LockAfter - 1 {
				try().wantName(t, "sign-in; why=wrong")
			}
			try()
			try().wantName(t, "locked; why=sign-in")
		})
	}
}

func TestPageHeader_TellsTheMerchantNoReasonOfARejection(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		h.debits(nodetest.Decline("51"))
		p := v.follow(v.submit(v.toCode(link), "code", "code", h.code(0))).wantName(t, "rejected; why=funds")
		h.browser().get(p.address).wantName(t, "rejected; why=declined")
	})
}

func TestPageHeader_RepeatsNothingOfTheRequest(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.open(link+"&why=mine").wantName(t, "sign-in")
		v.open(link+"&why=code-wrong").wantName(t, "sign-in") // an alert of another page
		v.open(stepOf(link, "busy")+"&reason=mine").wantName(t, "busy")
		v.open(stepOf(link, "busy")+"&reason=queue-full").wantName(t, "busy; why=queue-full")
		v.open("/sign-in?why=away&reason=mine").wantName(t, "sign-in; why=away")
	})
}

func TestPageHeader_NamesALineThatIsTooLong(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.bank.line.Pace = pacing.Pace{PerSecond: 0.01}
		h.crowd(2)
		_, link := h.pay(func(c *command.CreatePayment) { c.ExpiresMs = int64(h.bank.Now()) + time.Minute.Milliseconds() })
		v.open(link).wantName(t, "refused; why=line-too-long")
		v.header["Accept"] = "application/json"
		v.get(stepOf(link, "wait")).wantName(t, "line; why=line-too-long")
	})
}

func TestPageHeader_AConsentIsNotNamedLikeAPayment(t *testing.T) {
	withMandates(t, func(t *testing.T, _ *fixture, v *browser) {
		_, link := v.links()
		v.open(link).wantName(t, "linked")
	})
}

func TestPageHeader_NamesAnswersOfNoHandler(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.fail("GET", link, fasthttp.StatusServiceUnavailable).wantName(t, "unavailable; why=capacity")
		v.fail("GET", link, fasthttp.StatusRequestHeaderFieldsTooLarge).wantName(t, "refused; why=bad-request")
		v.fail("GET", link, fasthttp.StatusInternalServerError).wantName(t, "error")
		for address, want := range map[string]string{link: "unopened", link + "x": "not-found"} {
			ctx := v.request("HEAD", address, "")
			h.handler(ctx)
			pageOf(ctx, address).wantName(t, want)
		}
	})
}
