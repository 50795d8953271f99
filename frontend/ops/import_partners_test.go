package ops

import (
	"net/http"
	"strings"
	"testing"

	"netbank/cluster/journal"
)

func TestImportOfPartnersTakesLargestDebitsAndTheirQuota(t *testing.T) {
	const line = `{"id":1,"name":"Shop","debitMax":[{"currency":"CNY","amount":"1000.00"},{"currency":"JPY","amount":"20000"}],"debitsPerSecond":50}`
	b := &fakeBank{}
	if w := send(newPort(t, b), "POST", "/api/v1/partners", token, line); w.Code != http.StatusOK {
		t.Fatalf("answered %d %s", w.Code, w.Body)
	}
	put := b.commands[0].GetPutPartner()
	if most := put.DebitMax; put.DebitsPerSecond != 50 || len(most) != 2 || most[0].Minor != 100_000 || most[1].Minor != 20_000 || most[1].Currency != "JPY" {
		t.Errorf("the command is %v", put)
	}
	f := func(b *fakeBank, from, to, want string) {
		t.Helper()
		w := send(newPort(t, b), "POST", "/api/v1/partners", token, strings.Replace(line, from, to, 1))
		if w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), "debitMax") || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: answered %d %s", to, w.Code, w.Body)
		}
	}
	f(&fakeBank{}, "20000", "0.5", "too many decimal places")
	f(&fakeBank{}, "JPY", "XXX", "currency is not accepted")
	f(&fakeBank{}, "JPY", "CNY", "CNY is there twice")
}

func TestImportTakesIBANsAndSaysWhatIsWrongWithThem(t *testing.T) {
	const line = `{"id":1,"username":"li","password":"correct horse","phone":"+8613800001234","accounts":[{"number":"1","currency":"EUR","iban":"de89 3704 0044 0532 0130 00"}]}`
	b := &fakeBank{}
	if w := send(newPort(t, b), "POST", "/api/v1/customers", token, line); w.Code != http.StatusOK || b.commands[0].GetPutCustomer().Accounts[0].Iban != "DE89370400440532013000" {
		t.Fatalf("answered %d %s", w.Code, w.Body)
	}
	f := func(b *fakeBank, line, want string) {
		t.Helper()
		if w := send(newPort(t, b), "POST", "/api/v1/customers", token, line); !strings.Contains(w.Body.String(), want) || strings.Contains(w.Body.String(), "3704") {
			t.Errorf("answered %d %s, want %s", w.Code, w.Body, want)
		}
	}
	f(&fakeBank{}, strings.Replace(line, "de89", "de88", 1), "check digits")
	f(&fakeBank{verdict: journal.KeyConflict}, line, "another customer has one of these IBANs")
	f(&fakeBank{verdict: journal.NotUpgraded}, line, "finish the upgrade")
}

func TestImportDoesNotShowAWebhookSecretThatItRefuses(t *testing.T) {
	w := send(newPort(t, &fakeBank{}), "POST", "/api/v1/partners", token, `{"id":1,"name":"Shop","webhookSecret":"whsec_hunter22"}`)
	if text := w.Body.String(); !strings.Contains(text, "24 to 64 random bytes") || strings.Contains(text, "hunter") {
		t.Errorf("answered %d %s", w.Code, text)
	}
}

type webhookCredentials struct{ plainCredentials }

func (webhookCredentials) WebhookSecret(_ journal.PartnerID, secret []byte) []byte { return secret }

func TestImportTakesTheSymmetricSignatureAloneOnlyWithASecret(t *testing.T) {
	const secret = `,"webhookSecret":"whsec_0123456789abcdef0123456789abcdef"`
	_, port := newPartnerBank(t, func(c *Config) { c.Credentials = webhookCredentials{} })
	f := func(fields, refusal string, symmetric bool) {
		t.Helper()
		w := send(port, "POST", "/api/v1/partners", token, `{"id":1,"name":"Shop"`+fields+`}`)
		if (w.Code == http.StatusOK) != (refusal == "") || !strings.Contains(w.Body.String(), refusal) {
			t.Errorf("%s: answered %d %s", fields, w.Code, w.Body)
		}
		if w = send(port, "GET", "/api/v1/partners/1", token, ""); strings.Contains(w.Body.String(), `"symmetric"`) != symmetric {
			t.Errorf("%s: the partner is %s", fields, w.Body)
		}
	}
	f(`,"webhookSignatures":"symmetric"`, "webhookSecret is missing; add the partner's secret", false)
	f(secret+`,"webhookSignatures":"v1"`, `write \"both\" or \"symmetric\"`, false)
	f(secret+`,"webhookSignatures":"symmetric"`, "", true)
	f(secret+`,"webhookSignatures":"both"`, "", false)
	f(secret+`,"webhookSignatures":"symmetric"`, "", true)
	f(secret, "", false)
}

func TestImportWarnsOfALineThatTakesASecretOrTheDebitsAway(t *testing.T) {
	const secret, debits = `,"webhookSecret":"whsec_0123456789abcdef0123456789abcdef"`, `,"debitMax":[{"currency":"CNY","amount":"1.00"}]`
	_, port := newPartnerBank(t, func(c *Config) { c.Credentials = webhookCredentials{} })
	f := func(query, fields string, losesSecret, losesDebits bool) {
		t.Helper()
		w := send(port, "POST", "/api/v1/partners"+query, token, `{"id":1,"name":"Shop"`+fields+`}`)
		said := w.Body.String()
		if w.Code != http.StatusOK || strings.Contains(said, "loses its webhookSecret") != losesSecret ||
			strings.Contains(said, "loses its debitMax") != losesDebits {
			t.Errorf("%s%s: answered %d %s", query, fields, w.Code, said)
		}
	}
	send(port, "POST", "/api/v1/partners", token, `{"id":1,"name":"Shop"`+secret+debits+`}`)
	f("", secret+debits, false, false)
	f("?dryRun=1", "", true, true)
	f("", debits, true, false)
	f("", "", false, true)
	f("", "", false, false)
}
