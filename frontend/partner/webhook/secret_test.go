package webhook

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
)

var testKEK, _ = kek.New(make([]byte, kek.Size))

func secretOf(fill string, bytes int) string {
	return "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat(fill, bytes)))
}

func TestSecret_WebhooksVerifyWithThePublishedLibrary(t *testing.T) {
	type received struct {
		header http.Header
		body   []byte
	}
	came := make(chan received, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		came <- received{r.Header, body}
	}))
	defer server.Close()
	o := newOutbox(t, server.URL)
	stop, _ := run(t, o, NewTransport(nil, nil))
	defer stop()
	secrets := []string{secretOf("a", secretBytesMin), secretOf("b", secretBytesMax)}
	for _, present := range append(secrets, "") {
		put := &command.PutPartner{Id: 1, Name: "Shop", Fingerprints: [][]byte{make([]byte, 32)}, NotificationUris: []string{server.URL}}
		if key, err := ParseSecret(present); err == nil {
			put.WebhookSecretSealed = testKEK.Seal(SecretPurpose(1), key)
		}
		o.do(t, &command.Command_PutPartner{PutPartner: put})
		o.change(t, 1, server.URL)
		r := <-came
		for _, secret := range secrets {
			library, err := standardwebhooks.NewWebhook(secret)
			if err != nil {
				t.Fatal(err)
			}
			if err := library.Verify(r.body, r.header); (err == nil) != (secret == present) {
				t.Errorf("signed with %q, verified with %q: %v", present, secret, err)
			}
		}
		if all := strings.Split(r.header.Get("webhook-signature"), " "); !strings.HasPrefix(all[len(all)-1], "v1a,") || all[0] == "" {
			t.Errorf("the signatures are %q", all)
		}
	}
}

func TestParseSecret_RefusesWithoutQuoting(t *testing.T) {
	for _, text := range []string{secretOf("a", secretBytesMin-1), secretOf("a", secretBytesMax+1), "whsec_correct horse battery staple, and more", "whpk_" + secretOf("a", 32)[6:]} {
		if _, err := ParseSecret(text); err == nil || strings.Contains(err.Error(), text[6:16]) {
			t.Errorf("%q: %v", text, err)
		}
	}
	if key, err := ParseSecret(secretOf("a", 32)[6:] + "\n"); err != nil || len(key) != 32 {
		t.Errorf("without the prefix: %v", err)
	}
}

func TestSecret_APartnerCanChooseItsSignatureAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		library, _ := standardwebhooks.NewWebhook(secretOf("a", 32))
		key, _ := ParseSecret(secretOf("a", 32))
		o, came := newOutbox(t, hook), make(chan *http.Request, 1)
		stop, _ := run(t, o, &fakeEndpoint{answer: func(r *http.Request) *http.Response { came <- r; return status(204) }})
		defer stop()
		f := func(symmetric bool, sealed []byte, want string) {
			t.Helper()
			o.do(t, &command.Command_PutPartner{PutPartner: &command.PutPartner{
				Id: 1, Name: "Shop", Fingerprints: [][]byte{fingerprint(0)}, NotificationUris: []string{hook},
				WebhookSecretSealed: sealed, SymmetricWebhooks: symmetric,
			}})
			o.change(t, 1, hook)
			r, header := <-came, http.Header{}
			for name, values := range r.Header {
				header[http.CanonicalHeaderKey(name)] = values
			}
			if got := regexp.MustCompile(`,\S+`).ReplaceAllString(header.Get("webhook-signature"), ""); got != want {
				t.Errorf("the signatures are %q, want %q", got, want)
			}
			again, _ := r.GetBody()
			body, _ := io.ReadAll(again)
			if err := library.Verify(body, header); (err == nil) != (want != "v1a") {
				t.Errorf("verifying %q: %v", want, err)
			}
		}
		sealed := testKEK.Seal(SecretPurpose(1), key)
		f(true, sealed, "v1")
		f(false, sealed, "v1 v1a")
		f(true, []byte("damaged"), "v1a") // never unsigned
	})
}
