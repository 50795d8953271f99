package webhook

import (
	"crypto/ed25519"
	"encoding/base64"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
)

type ringSigner struct{ *KeyRing }

func (r ringSigner) AppendPartnerSignature(dst []byte, partner journal.PartnerID, content []byte) []byte {
	return r.For(partner).AppendSignature(dst, content)
}

func newRing(t *testing.T, perPartner bool) *KeyRing {
	t.Helper()
	ring, err := NewKeyRing(Generation{Root: []byte("0123456789abcdef0123456789abcdef"), PerPartner: perPartner})
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

// Nodes with different programs must derive the same keys. These were computed with OpenSSL.
func TestKeyRing_DerivesTheSameKeysInEveryVersion(t *testing.T) {
	f := func(perPartner bool, partner journal.PartnerID, want string) {
		t.Helper()
		if got := newRing(t, perPartner).For(partner).PublicKeys(); len(got) != 1 || got[0] != want {
			t.Errorf("the keys are %q, want %s", got, want)
		}
	}
	f(false, 1, "whpk_nh1aZfS+GG1w3mMr097/TWWbboA+jfteyf1UaL8cKWA=")
	f(false, 2, "whpk_nh1aZfS+GG1w3mMr097/TWWbboA+jfteyf1UaL8cKWA=")
	f(true, 1, "whpk_mouOcT47me/QwzMFphNXO6npEY84hm6G6YG1RbojfvA=")
	f(true, 2, "whpk_Itw8YpVUA8Crx4zQ84AKlKFj17bACm80s3zC5Qfnwgk=")
}

func TestEverythingIsBounded_PartnersKeysAreDerivedOnceAndKeptForAllPartners(t *testing.T) {
	ring := newRing(t, true)
	ring.partnersMax = 3
	first := ring.For(1)
	for partner := journal.PartnerID(2); partner < 10; partner++ {
		if ring.For(partner); len(ring.partners) > 3 || partner <= 3 && ring.For(1) != first {
			t.Fatalf("after partner %d, the keys of %d are kept, or the first one's were derived again", partner, len(ring.partners))
		}
	}
}

func TestWebhook_VerifiesOnlyAtItsOwnPartner(t *testing.T) {
	type received struct{ content, signature string }
	came := make(chan received, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		came <- received{r.Header.Get("webhook-id") + "." + r.Header.Get("webhook-timestamp") + "." + string(body), r.Header.Get("webhook-signature")}
	}))
	defer server.Close()
	o, ring := newOutbox(t, server.URL+"/one", server.URL+"/two"), newRing(t, true)
	d, err := New(Config{Outbox: o, PartnerSigner: ringSigner{ring}, Transport: NewTransport(nil, nil), Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() { d.Run(t.Context()); close(done) }()
	t.Cleanup(func() { <-done })
	o.change(t, 2, server.URL+"/two")
	r := <-came
	signature, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(r.signature, "v1a,"))
	for partner, want := range map[journal.PartnerID]bool{1: false, 2: true} {
		public, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(ring.For(partner).PublicKeys()[0], "whpk_"))
		if got := ed25519.Verify(public, []byte(r.content), signature); got != want {
			t.Errorf("partner 2's webhook verifies at partner %d: %v", partner, got)
		}
	}
}
