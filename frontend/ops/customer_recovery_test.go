package ops

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// clearCredentials seals nothing, so that the same secret has the same bytes.
type clearCredentials struct{ plainCredentials }

func (clearCredentials) Password(_ journal.CustomerID, plain string) ([]byte, error) {
	return []byte(plain), nil
}
func (clearCredentials) TOTP(_ journal.CustomerID, seed []byte) []byte    { return seed }
func (clearCredentials) Phone(_ journal.CustomerID, number string) []byte { return []byte(number) }
func (clearCredentials) OpenPhone(_ journal.CustomerID, sealed []byte) (string, error) {
	return string(sealed), nil
}

func withResetCodes(c *Config) {
	c.ResetCode = func(journal.CustomerID) (string, []byte, error) {
		return "1234 5678 9012", make([]byte, journal.ResetDigestSize), nil
	}
}

// customerBank has its customers in a real journal.
type customerBank struct {
	*journalBank
	applying sync.Mutex
	log      bytes.Buffer
	h        http.Handler
}

func newCustomerBank(t *testing.T) *customerBank {
	b := &customerBank{journalBank: newJournalBank(t)}
	b.h = changedPort(t, &b.log, nil, nil, func(c *Config) {
		withResetCodes(c)
		c.Bank, c.Credentials = b, clearCredentials{}
		c.HasMessageGateway = true
	})
	return b
}

func (b *customerBank) Submit(c *journal.Command, deadline time.Time) (journal.Result, error) {
	b.applying.Lock()
	defer b.applying.Unlock()
	return b.journalBank.Submit(c, deadline)
}

func (b *customerBank) Customer(username string) (journal.Customer, bool, error) {
	b.applying.Lock()
	defer b.applying.Unlock()
	c, ok := b.m.Customer(username)
	return c, ok, nil
}

func (b *customerBank) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	b.applying.Lock()
	defer b.applying.Unlock()
	c, ok := b.m.CustomerByID(id)
	return c, ok, nil
}

func (b *customerBank) Block(id journal.CustomerID) (journal.Block, error) { return b.m.Block(id), nil }

func lineWithPhone(id int, phone string) string {
	return fmt.Sprintf(`{"id":%d,"username":"u%[1]d","password":"lotus-river-42","phone":%q,"accounts":[{"number":"%[1]d","currency":"CNY"}]}`+"\n", id, phone)
}

func (b *customerBank) posts(path, body string, status int, words ...string) string {
	b.t.Helper()
	w := send(b.h, "POST", "/api/v1/customers"+path, token, body)
	if w.Code != status || slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(w.Body.String(), word) }) {
		b.t.Errorf("%s %.80s: %d %s, want %d and %q", path, body, w.Code, w.Body, status, words)
	}
	return w.Body.String()
}

func checkRecoveryContract(c *contract) {
	checkCodeContract(c, "/api/v1/customers/{name}/recover", `{"reason":"x","phone":"+8613800001234","authenticator":"new","unblock":true}`)
	checkCodeContract(c, "/api/v1/customers/{name}/reset-code", `{"reason":"x"}`)
}

func checkCodeContract(c *contract, path, set string) {
	port := func(b *fakeBank) http.Handler { return changedPort(c.t, io.Discard, b, nil, withResetCodes) }
	h := port(&fakeBank{})
	c.check(h, "POST", path, "?dryRun=1", set, 200)
	c.check(h, "POST", path, "", set, 200)
	c.check(h, "POST", path, "", `{"reason":"x","phone":"1"}`, 400)
	c.check(h, "POST", path, "", set, 401, "Authorization", "Bearer x")
	c.check(h, "POST", path, "", set, 403, "Sec-Fetch-Site", "same-site")
	c.check(h, "POST", path, "", set, 404)
	c.check(port(&fakeBank{verdict: journal.NotUpgraded}), "POST", path, "", set, 409)
	c.check(port(&fakeBank{err: cluster.ErrNoLeader}), "POST", path, "", set, 503)
}

func TestRecovery_ShowsItsSecretsOnlyWhenItIsMade(t *testing.T) {
	b := newCustomerBank(t)
	b.posts("", lineWithPhone(2, "+8613800001234"), 200)
	b.posts("/u2/block", `{"reason":"called"}`, 200)
	b.posts("/u2/recover", `{"reason":"x","phone":"13900005678"}`, 400, "country code")
	b.posts("/u2/recover", `{"reason":"x","authenticator":"JBSWY3DP"}`, 400, "new or none")
	b.posts("/u2/recover", `{"reason":"x","keepMandates":["`+disputed+`"]}`, 400, "not a mandate of customer 2")
	b.posts("/id%203/recover", `{"reason":"x"}`, 404, "no customer with the id")
	b.posts("/2/recover", `{"reason":"x"}`, 404, "user name")
	b.posts("/u2/recover?dryRun=1", `{"reason":"x","phone":"none"}`, 200, "without a second factor", "stays blocked")
	const request = `{"reason":"x","phone":"+8613900005678","authenticator":"new","unblock":true}`
	if said := b.posts("/id%202/recover?dryRun=1", request, 200, "ending in 5678", "ending in 1234 is told"); strings.Contains(said, `"recovery"`) {
		t.Errorf("a dry run has secrets: %s", said)
	}
	if c, _ := b.m.CustomerByID(2); c.Protected != 0 {
		t.Fatalf("a refusal or a dry run has changed %+v", c)
	}
	b.posts("/id%202/recover", request, 200, `"code":"1234 5678 9012"`, `"validMinutes":30`, `"totp":"`)
	if block := b.m.Block(2); block.At != 0 {
		t.Errorf("the block is %+v", block)
	}
	for _, secret := range []string{"5678 9012", "13900005678", "JBSWY3DP"} {
		if strings.Contains(b.log.String(), secret) {
			t.Errorf("the log has %s:\n%s", secret, &b.log)
		}
	}
}

func TestRecovery_IsNotForSupportStaff(t *testing.T) {
	b := &fakeBank{}
	h := changedPort(t, io.Discard, b, nil, func(c *Config) {
		withResetCodes(c)
		c.Tokens = func() Tokens { return Tokens{Operator: token, Support: supportToken} }
	})
	staff := newTab(t, h, "").signIn(supportToken)
	for _, verb := range []string{"recover", "unlock", "reset-code"} {
		if staff.open("/support").hasLink("/actions/"+verb) || strings.Contains(staff.preview(verb+"?username=wang").page, `id="confirm"`) {
			t.Errorf("the console offers %s", verb)
		}
		if w := send(h, "POST", "/api/v1/customers/wang/"+verb, supportToken, `{"reason":"x"}`); w.Code == http.StatusOK || len(b.commands) > 0 {
			t.Errorf("%s: %d %s", verb, w.Code, w.Body)
		}
	}
}

func TestImport_LogsEveryReplacedPhoneAndLeavesRoomInTheAuditLog(t *testing.T) {
	const customers = ImportActsMax + 5
	b := newCustomerBank(t)
	file := func(phone string) (lines string) {
		for id := range customers {
			lines += lineWithPhone(id+2, phone)
		}
		return lines
	}
	for range 2 {
		if said := b.posts("", file("+8613800001234"), 200); strings.Contains(said, "replaced") {
			t.Errorf("new or unchanged customers: %s", said)
		}
	}
	counted := fmt.Sprintf(`{"imported":%d,"failed":0,"replacedPhones":%[1]d,"widened":%[1]d,`, customers)
	b.posts("?dryRun=1", file("+8613900005678"), 200, counted)
	b.posts("", file("+8613900005678"), 200, counted)
	events := slices.DeleteFunc(slices.Clone(b.m.Acts(1000)), func(a journal.Act) bool { return a.Verb != "import-credentials" })
	logged := strings.Count(b.log.String(), "import-credentials")
	if len(events) != ImportActsMax || logged != customers {
		t.Errorf("%d events, %d lines in the log", len(events), logged)
	}
}
