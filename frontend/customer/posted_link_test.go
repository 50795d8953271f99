package customer

import (
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"netbank/frontend/edge"
)

func TestPostedLink_LeadsToTheLinkAndOnlyThere(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		_, payment := h.pay()
		_, mandate := h.mandate()
		v.header["Sec-Fetch-Site"] = "cross-site"
		form := url.Values{"username": {"anna"}, "password": {password}, "s": {"other"}}
		for _, link := range []string{payment, mandate, payment + "&lang=zh-CN"} {
			clear(v.cookies)
			p := v.send("POST", link, form)
			if p.want(t, 303); p.location != link || len(v.cookies) > 0 {
				t.Errorf("%s leads to %s, with the cookies %v", link, p.location, v.cookies)
			}
			v.follow(p).want(t, 200, `name="password"`)
		}
		v.follow(v.send("POST", "/pay/%5Cx%0D%0A?s=%0D%0A", nil)).want(t, 404)
		for _, step := range []string{"sign-in", "confirm", "code", "cancel"} {
			v.send("POST", stepOf(payment, step), form).want(t, 403)
		}
	})
}

func TestPostedLink_MayHaveAnyBody(t *testing.T) {
	h := newFixture(t)
	_, link := h.pay()
	limits := Limits(edge.Limits{})
	logger := slog.New(slog.DiscardHandler)
	ln, err := edge.Listen("127.0.0.1:0", limits, logger)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go edge.NewServer("customer", h.handler, h.pages.Fail, limits, logger).Serve(ln)
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	defer client.CloseIdleConnections()
	f := func(address, contentType, body string, status int, location string) {
		t.Helper()
		r, err := client.Post("http://"+ln.Addr().String()+address, contentType, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		if r.StatusCode != status || r.Header.Get("Location") != location {
			t.Errorf("%d bytes of %s: %d to %q", len(body), contentType, r.StatusCode, r.Header.Get("Location"))
		}
	}
	large := strings.Repeat("a", 100_000)
	f(link, "", "", 303, link)
	f(link, "application/json", "{", 303, link)
	f(link, "multipart/form-data; boundary=x", large, 303, link)
	f(link, "application/x-www-form-urlencoded", strings.Repeat("a=1&", edge.FieldsMax), 303, link)
	f(stepOf(link, "sign-in"), "text/plain", large, 413, "")
}
