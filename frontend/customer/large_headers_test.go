package customer

import (
	"regexp"
	"testing"

	"github.com/valyala/fasthttp"
)

func TestTooManyCookiesGetAPageInBothLanguagesThatLeadsBack(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		refuse := func(address, language string) page {
			v.header["Accept-Language"] = language
			return v.fail("GET", address, fasthttp.StatusRequestHeaderFieldsTooLarge)
		}
		refuse(link, "en").want(t, 431, "Delete the cookies", `<section lang="zh-CN">`, "清除本站的 Cookie", `class="go" href="https://shop.example/`, " · 返回商户")
		p := refuse(link, "zh-CN")
		p.want(t, 431, "Delete the cookies", `<section lang="en">`, "清除本站的 Cookie", "返回商户 · ")
		refuse(regexp.MustCompile(`/static/[^"]*css`).FindString(p.body), "").want(t, 200, ".sheet")
	})
}
