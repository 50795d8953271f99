package ops

import (
	"strings"
	"testing"

	"netbank/cluster/phrase"
)

// "core said 14" told nobody anything.
func TestSupportLearnsWhyTheCoreDeclined(t *testing.T) {
	f := func(code, response, want string) {
		t.Helper()
		e := Explained{Code: code, State: "rejected", ResponseCode: response}
		if got := meaningOf(&Case{Explained: e}).String(); !strings.Contains(got, want) || !strings.Contains(got, "Nothing was charged.") {
			t.Errorf("%s with response code %q: %s", code, response, got)
		}
	}
	f("declined", "14", "It does not know the customer's account (14).")
	f("rejected", "51", "There is too little money in the customer's account (51).") // by the reference of a page
	f("declined", "57", "The core declined the payment.")
	f("rejected", "", "The payment was not made.")
}

func TestARefusedSignInIsExplainedByItsCause(t *testing.T) {
	c := &Case{Explained: Explained{Code: "provider-refused", State: "received", Cause: phrase.New("oidc.no-claim", "claim", "customer_id")}}
	if got := meaningOf(c).String(); !strings.Contains(got, "no claim customer_id") {
		t.Error(got)
	}
	c.Cause = nil // as at another node
	if got := meaningOf(c).String(); !strings.Contains(got, "The node that showed the page") {
		t.Error(got)
	}
}
