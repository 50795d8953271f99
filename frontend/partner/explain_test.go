package partner

import (
	"testing"

	"netbank/cluster/phrase"
	"netbank/frontend/edge"
)

func TestWhy_ExplainsAPartnersWrongRequest(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	f := func(r reply, code string) {
		t.Helper()
		answer, ok := h.api.Why(r.text(t, "reference"))
		if !ok || answer.Code != code || answer.Partner == 0 {
			t.Errorf("%s is explained as %+v (%v), want %s", r.body, answer, ok, code)
		}
		if phrase.Word("meaning", code).Key == "" {
			t.Errorf("nobody is told what %s means", code)
		}
	}
	f(h.call("POST", pathPayments, "{", "Idempotency-Key", "a"), "http-400")
	f(h.call("GET", pathPayments+"/"+someUUID, ""), "http-404")
	f(h.call("PUT", pathPayments, ""), "http-405")
	f(h.call("POST", pathPayments, "{}", "Idempotency-Key", "b", "Content-Type", "text/plain"), "http-415")

	stranger := h.call("POST", pathPayments, orderJSON, "X-Test-Partner", "stranger")
	if answer, ok := h.api.Why(stranger.text(t, "reference")); ok {
		t.Errorf("a stranger's request takes a place: %+v", answer)
	}
}
