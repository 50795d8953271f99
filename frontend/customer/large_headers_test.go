package customer

import (
	"regexp"
	"testing"

	"github.com/valyala/fasthttp"
)

func TestTooManyCookiesGetAPageInBothLanguagesThatLeadsBack(t *testing.T) {
	h := newFixture(t)
	_, link := h.pay()
	refuse := func(address, language string) page {
		var ctx fasthttp.RequestCtx
		ctx.Init(&fasthttp.Request{}, nil, nil)
		ctx.Request.SetRequestURI(address)
		ctx.Request.Header.Set("Accept-Language", language)
		h.pages.Fail(&ctx, fasthttp.StatusRequestHeaderFieldsTooLarge)
		return page{address: address, status: ctx.Response.StatusCode(), body: string(ctx.Response.Body())}
	}
	refuse(link, "en").want(t, 431, "Delete the cookies", `<section lang="zh-CN">`, "清除本站的 Cookie", `class="go" href="https://shop.example/`, " · 返回商户")
	p := refuse(link, "zh-CN")
	p.want(t, 431, "Delete the cookies", `<section lang="en">`, "清除本站的 Cookie", "返回商户 · ")
	refuse(regexp.MustCompile(`/static/[^"]*css`).FindString(p.body), "").want(t, 200, ".sheet")
}
