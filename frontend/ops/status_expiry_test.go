package ops

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster/expiry"
	"netbank/cluster/phrase"
)

func TestExpiry_EachKindHasItsAdvice(t *testing.T) {
	f := func(kind expiry.Kind, n int, left time.Duration, want string) {
		t.Helper()
		items := slices.Repeat([]expiry.Item{{Kind: kind, Name: "operator", File: "a.pem", Expires: time.Now().Add(left)}}, n)
		if got := strings.Join(phrase.Texts(expiryAdvice(items)), "\n"); !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, "{") {
			t.Errorf("%s: %q", kind, got)
		}
	}
	f(expiry.Certificate, 1, time.Hour, "")
	f(expiry.Authority, 1, -time.Hour, `"operator" in a.pem expired on`)
	f(expiry.NodeCertificate, 1, time.Hour, "")
	f(expiry.ClusterAuthority, 1, time.Hour, "")
	f(expiry.Client, expiriesAdvised+3, time.Hour, "And 3 more")
	f(expiry.JoinToken, 1, time.Hour, "create a new one")
	f(expiry.JoinToken, 1, 25*time.Hour, "")
	f("licence", 1, time.Hour, "licence operator expires on")
}
