package customer

import (
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/frontend/web"
)

func TestBrand_IsOnThePagesAndInTheMessages(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		c := h.pages.Config
		c.Registerer, c.Brand.ChineseName = prometheus.NewRegistry(), "示范<银行>"
		c.Brand.Hotline, _ = web.ParseHotline("010-95588")
		c.Brand.Colour, _ = web.ParseColour("#c00")
		c.Brand.Logo, _ = web.ReadLogo(strings.NewReader(`<svg xmlns="http://www.w3.org/2000/svg"/>`))
		if c.Brand.Legal.SetPrivacy("https://bank.example/privacy?a=1&b=2") != nil || c.Brand.Legal.SetICP("京 ＩＣＰ备 12345678号-1") != nil {
			t.Fatal("the footer's settings are refused")
		}
		if c.Brand.Legal.SetPrivacy("javascript:alert(1)") == nil || c.Brand.Legal.SetICP("<b>12345678") == nil {
			t.Fatal("wrong settings of the footer are taken")
		}
		pages, err := New(c)
		if err != nil {
			t.Fatal(err)
		}
		handler, err := pages.Handler()
		if err != nil {
			t.Fatal(err)
		}
		has := func(text string, parts ...string) {
			t.Helper()
			for _, part := range parts {
				if !strings.Contains(text, part) {
					t.Errorf("%q is not in %s", part, text)
				}
			}
		}
		get := func(address string) string {
			ctx := h.browser().request("GET", address, "")
			handler(ctx)
			return ctx.Response.String()
		}
		english := get("/sign-in?lang=en")
		has(english, "· Example Bank</title>", `href="tel:01095588">010-95588</a>`, "call us on 010-95588.")
		has(english, `href="https://bank.example/privacy?a=1&amp;b=2"`, "Privacy policy", `href="https://beian.miit.gov.cn/"`, ">京ICP备12345678号-1</a>")
		has(get("/sign-in?lang=zh-CN"), "· 示范&lt;银行&gt;</title>", "致电客服（010-95588）")
		has(get(regexp.MustCompile(`/static/logo[^"]*`).FindString(english)), "200 OK", "image/svg+xml", "default-src 'none'", "; sandbox", "nosniff")
		has(get(regexp.MustCompile(`/static/style[^"]*`).FindString(english)), "--brand: #cc0000")
		has(pages.composeMessage(web.Chinese, "text-added").Text, "（010-95588）。【示范<银行>】")
		has(pages.composeMessage(web.English, "text-added").Text, "at Example Bank", "call us on 010-95588 at once")
	})
}

func TestBanksWords_AreTextOnTheirOwnPagesInTheReadersLanguage(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		words := func(tag string) web.Words {
			return web.Words{
				Footer:    []web.Link{{Href: "https://bank.example/terms?a=1&b=2", Text: "<Terms> " + tag}},
				Agreement: web.Link{Href: "https://bank.example/agreement", Text: "<Agreement> " + tag},
				Waiting:   "<Waiting> " + tag,
			}
		}
		var err error
		if h.pages.site, err = web.New(web.Brand{Words: map[web.Locale]web.Words{web.English: words("en"), web.Chinese: words("zh-CN")}}); err != nil {
			t.Fatal(err)
		}
		f := func(address, shown string) {
			t.Helper()
			for _, tag := range []string{"zh-CN", "en"} {
				p := v.open(with(address, "lang", tag))
				p.want(t, 200, `href="https://bank.example/terms?a=1&b=2"`)
				for _, part := range []string{"Terms", "Agreement", "Waiting"} {
					if strings.Contains(p.body, "&lt;"+part+"&gt; "+tag) != strings.Contains(shown, part) {
						t.Errorf("%s should show only %s:\n%s", p.address, shown, p.body)
					}
				}
			}
		}
		mandate, _ := v.links()
		f(mandatePath(mandate), "Terms Agreement")
		_, link := h.mandate()
		f(link, "Terms Agreement")
		_, link = h.pay()
		f(link, "Terms")
		h.pages.Line = true
		h.close(true)
		clear(v.cookies)
		_, link = h.pay()
		f(link, "Terms Waiting")
	})
}
