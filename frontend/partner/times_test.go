package partner

import (
	"net/url"
	"testing"
)

func TestAnOffsetNeedsNoColonWhereverAPartnerSendsATime(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		h := newPatientFixture(t)
		status := 201
		if want == "" {
			status = 400
		}
		expiry := `"expiresAt":"` + text + `"`
		routes := h.paymentRoutes()
		routes[pathMandates] = termsJSON
		for path, body := range routes {
			h.expectPost(path, with(body, expiry), status, "")
		}
		notice := noticeWith("2027-11-12T12:00:00+08:00", text, `{"tps"`, `{"from":"`+text+`","tps"`)
		campaign := h.expectPost(pathCampaigns, notice, status, "")
		if want != "" {
			has(t, campaign, 201, `"start":"`+want)
			has(t, h.call("GET", h.post(pathPayments, with(orderJSON, expiry)).Header.Get("Location"), ""), 200, `"expiresAt":"`+want)
		}
		for _, value := range []string{text, url.QueryEscape(text)} {
			s := searchRequest{location: bankZone}
			var got []byte
			if s.read("from="+value) == nil {
				got = appendTime(nil, s.query.From)
			}
			if string(got) != want {
				t.Errorf("from=%s is read as %q, want %q", value, got, want)
			}
		}
	}
	f("2027-11-11T05:00:00+0000", "2027-11-11T05:00:00.000Z")
	f("2027-11-11T13:00:00.250+0800", "2027-11-11T05:00:00.250Z")
	f("2027-11-11T13:00:00+08", "2027-11-11T05:00:00.000Z")
	f("2027-11-11T01:30:00-0330", "2027-11-11T05:00:00.000Z")
	f("2027-11-11T13:00:00", "")
	f("2027-11-11T13:00:00+800", "")
	f("2027-11-11T13:00:00+8", "")
}
