package ops

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// expectValue checks a value, or a part of the error.
func expectValue(t *testing.T, given, got string, err error, want string) {
	t.Helper()
	if err != nil && !strings.Contains(err.Error(), want) || err == nil && got != want {
		t.Errorf("%q gives %q, %v; want %q", given, got, err, want)
	}
}

func TestImport_ReadsAccountsAsTheyArePrinted(t *testing.T) {
	f := func(number, currency, want string) {
		t.Helper()
		a := Account{Number: number, Currency: currency}
		err := a.normalise()
		expectValue(t, number, a.Number+" "+a.Currency, err, want)
	}
	f("6222 0000 0000 0000 005", "CNY", "6222000000000000005 CNY")
	f("００１２-34\u00a056", "cny", "00123456 CNY")
	f("1", "RMB", "write CNY")
	f("1", "", "no currency")
	f("6.222E+18", "CNY", "format the column as text")
	f("6222****0005", "CNY", "1 to 19 digits")
}

func TestImport_ReadsTelephoneNumbersAndGuessesNoCountry(t *testing.T) {
	f := func(text, region, want string) {
		t.Helper()
		got, err := phoneOf(text, region)
		expectValue(t, text, got, err, want)
	}
	for _, text := range []string{"+86 138 0000 7001", "(+86)138-0000-7001", "0086 138.0000.7001", "8613800007001", "＋８６１３８００００７００１", "\u202a+86 138‑0000‑7001\u202c"} {
		f(text, "", "+8613800007001")
		f(text, "CN", "+8613800007001")
	}
	f("+49 (0)151 2345 6789", "", "+4915123456789")
	f("138 0234 5678", "CN", "+8613802345678")
	f("138 0234 5678", "", "--phone-region")
	f("010-12345678", "CN", "not a mobile number of CN")
	f("+86 138", "", "too few or too many digits")
	f("+8613800007001 / +8613800007002", "", "not one number")
}

func TestImport_ReadsSeedsFingerprintsAndLocalesAsProgramsPrintThem(t *testing.T) {
	seed := func(text, want string) {
		t.Helper()
		got, err := seedOf(text)
		expectValue(t, text, string(got), err, want)
	}
	const uri = "otpauth://totp/Bank:wang?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&issuer=Bank"
	seed("gezd gnbv gy3t qojq-gezd gnbv gy3t qojq", "12345678901234567890")
	seed(uri+"&algorithm=sha1&digits=6&period=30", "12345678901234567890")
	for _, other := range []string{uri + "&digits=8", uri + "&period=60", uri + "&algorithm=SHA256", strings.Replace(uri, "totp", "hotp", 1)} {
		seed(other, "would not be accepted")
	}
	for _, label := range []string{"", "sha256 Fingerprint=", "SHA256: "} {
		got, err := fingerprintOf(label + strings.Repeat("4A:", 31) + "4a")
		expectValue(t, label, string(got), err, strings.Repeat("J", 32))
	}
	for text, want := range map[string]string{"zh_CN": "zh-CN", "zh_CN.UTF-8": "zh-CN", "ZH": "zh-CN", "zh-Hans": "zh-CN", "中文": "zh-CN", "en_US": "en", "zh-TW": "zh-TW", "?": "?", "": ""} {
		expectValue(t, text, localeOf(text), nil, want)
	}
}

func TestImport_RefusesWhatCannotWorkAndWarnsOfALockOut(t *testing.T) {
	b := newJournalBank(t)
	f := func(kind, line string, status int, want string) {
		t.Helper()
		for _, query := range []string{"?dryRun=1", ""} {
			if w := send(b.port(nil), "POST", "/api/v1/"+kind+query, token, line); w.Code != status || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s%s: %d %s, want %q", line, query, w.Code, w.Body, want)
			}
		}
	}
	f("partners", `{"id":2,"name":"Shop","redirectURIs":["shop.example/return"]}`, http.StatusUnprocessableEntity, "must start with https://")
	f("partners", `{"id":2,"name":"Shop","notificationURIs":["http://shop.example"]}`, http.StatusUnprocessableEntity, "notificationURIs")
	f("partners", `{"id":2,"name":"Shop"}`, http.StatusOK, "line 1: partner 2 has no fingerprints, so it is locked out")
	f("customers", strings.Replace(customerLine, "CNY", "RMB", 1), http.StatusUnprocessableEntity, "write CNY")
	f("customers", strings.Replace(customerLine, `"id":7`, `"id":"7"`, 1), http.StatusUnprocessableEntity, "id cannot be this string; write a whole number")
	f("customers", strings.Replace(customerLine, "lotus-river-42", "$argon2id$v=19$m=19456,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAA", 1), http.StatusUnprocessableEntity, "give it as passwordHash")
	f("customers", strings.Replace(customerLine, `"wang"`, `"li","locale":"fr"`, 1), http.StatusOK, "is neither en nor zh-CN")
}

// holderBank has one customer, and one partner with a fingerprint of zeros.
type holderBank struct{ *fakeBank }

func (holderBank) CustomerByID(journal.CustomerID) (journal.Customer, bool, error) {
	return journal.Customer{}, false, nil
}

func (holderBank) Partner(id journal.PartnerID) (journal.Partner, bool) {
	return journal.Partner{ID: id, Fingerprints: make([][32]byte, 1)}, true
}

func TestImportDryRun_ComparesWithTheRecordsThatAreThere(t *testing.T) {
	p := &port{Config: Config{Bank: holderBank{&fakeBank{}}}}
	customer := func(id uint64) error {
		return p.checkUnique(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{Id: id, Username: "wang"}}})
	}
	if own, other := customer(7), customer(8); own != nil || !strings.Contains(fmt.Sprint(other), "customer 7 has this user name") {
		t.Error(own, other)
	}
	put := &command.PutPartner{Id: 1, Fingerprints: [][]byte{[]byte(strings.Repeat("x", 32))}, RedirectUris: []string{"https://shop.example"}}
	if got := fmt.Sprint(p.warningsOf(&journal.Command{Body: &command.Command_PutPartner{PutPartner: put}})); !strings.Contains(got, "keeps none of its fingerprints") {
		t.Error(got)
	}
}

func TestImport_NamesBadLinesInOrder(t *testing.T) {
	for query, listed := range map[string]int{"": 10, "?allErrors=1": 250} {
		var out Imported
		w := send(newPort(t, &fakeBank{}), "POST", "/api/v1/customers"+query, token, strings.ReplaceAll(customerLines(250), "CNY", "RMB"))
		if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil || out.Failed != 250 || len(out.Errors) != listed {
			t.Fatalf("%d of %d errors, %v", len(out.Errors), out.Failed, err)
		}
		for i, text := range out.Errors {
			if !strings.HasPrefix(text, fmt.Sprintf("line %d: ", i+1)) {
				t.Fatalf("error %d is %s", i+1, text)
			}
		}
	}
}

func TestReadPlanFile_TakesEveryForm(t *testing.T) {
	for _, text := range []string{
		"\ufeffname: calm\r\ndescription: 新\r\nclosed: [inquiry]\r\nworkers: 4\r\n",
		"{\n\t\"name\": \"calm\", \"description\": \"新\", \"closed\": [\"inquiry\"], \"workers\": 4}",
		`[{"name":"calm","description":"新","closed":["inquiry"],"workers":4}]`,
		"Name;Description;Closed;Workers\ncalm;\xd0\xc2;inquiry;4\n",
	} {
		if p, err := ReadPlanFile(strings.NewReader(text)); err != nil || p.Name != "calm" || p.Description != "新" || p.Workers != 4 || !slices.Equal(p.Closed, []string{"inquiry"}) {
			t.Errorf("%q gives %+v, %v", text, p, err)
		}
	}
	_, err := ReadPlanFile(strings.NewReader("name,workers\na,1\nb,2\n"))
	expectValue(t, "two rows", "", err, "second record")
}
