package shop

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

// newKey makes the bank take a new key.
func (b *browser) newKey() ed25519.PrivateKey {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		b.t.Fatal(err)
	}
	b.bank.keys = []ed25519.PublicKey{public}
	return private
}

func (b *browser) webhook(stamp, signature, body string) int {
	r := httptest.NewRequest("POST", "/webhook", strings.NewReader(body))
	r.Header.Set("webhook-id", "m1")
	r.Header.Set("webhook-timestamp", stamp)
	r.Header.Set("webhook-signature", signature)
	return b.other().do(r).Code
}

// tell sends a body with the signature of another, or the same, and checks the answer.
func (b *browser) tell(key ed25519.PrivateKey, age time.Duration, signed, body string, want int) {
	b.t.Helper()
	stamp := strconv.FormatInt(b.now.Add(-age).Unix(), 10)
	if code := b.webhook(stamp, "v1a,"+base64.StdEncoding.EncodeToString(ed25519.Sign(key, []byte("m1."+stamp+"."+signed))), body); code != want {
		b.t.Errorf("%s was answered %d, want %d", body, code, want)
	}
}

func TestOnlySignedWebhooksCount_InTheOrderOfTheirVersions(t *testing.T) {
	b := linked(t)
	key := b.newKey()
	b.bank.outcome = flow.Status{Status: "PDNG", Version: 2}
	order := b.oneClick()
	about := func(status string, version int) string {
		return fmt.Sprintf(`{"data":{"paymentId":"id-%s","mandateId":"mandate-0","transactionStatus":%q,"version":%d}}`, b.bank.sent[0], status, version)
	}
	paid, older := about(settled, 3), about("PDNG", 2)
	b.tell(key, 0, older, paid, http.StatusUnauthorized)
	*b.now = b.now.Add(keysEvery)
	b.tell(key, time.Hour, paid, paid, http.StatusUnauthorized)
	b.shows(b.get(order), "Waiting for the bank")
	b.tell(key, 0, paid, paid, http.StatusNoContent)
	b.tell(key, 0, older, older, http.StatusNoContent)
	b.shows(b.get(order), "your payment has arrived", "signed notification")
	b.shows(b.get("/"), "Your account is linked")

	ended := `{"data":{"mandateId":"mandate-0","status":"CANC","version":3}}`
	b.tell(key, 0, ended, ended, http.StatusNoContent)
	b.shows(b.get("/"), "has been revoked")
}

func TestNewKeysAreFetched_ButNotForEveryWebhook(t *testing.T) {
	const body = `{"data":{"paymentId":"unknown"}}`
	b := newBrowser(t)
	b.tell(b.newKey(), 0, body, body, http.StatusNoContent)
	next := b.newKey()
	b.tell(next, 0, body, body, http.StatusServiceUnavailable)
	*b.now = b.now.Add(keysEvery)
	b.tell(next, 0, body, body, http.StatusNoContent)
}

func FuzzWebhook(f *testing.F) {
	f.Add("1800000000", "v1a,AAAA", `{"data":{"paymentId":"p1"}}`)
	f.Add("", "", "")
	f.Fuzz(func(t *testing.T, stamp, signature, body string) {
		b := newBrowser(t)
		b.newKey()
		if code := b.webhook(stamp, signature, body); code != http.StatusUnauthorized && len(body) <= bodyMax {
			t.Fatalf("an unsigned webhook was answered %d", code)
		}
	})
}
