package staging

import (
	"crypto/ecdsa"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"netbank/bench/demo"
	"netbank/bench/people"
	"netbank/internal/pki"
)

// partnerFiles returns the PEM files of a partner whose certificate comes with its authority's.
func partnerFiles(t *testing.T) map[string]string {
	t.Helper()
	authority, err := pki.NewAuthority("partners", 1)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := authority.Issue(stagingName, 1)
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{programCert: string(pair.Cert) + string(authority.Cert), programKey: string(pair.Key)}
}

func TestScriptFolder_HasTheBankInTheFormatsOfJMeter(t *testing.T) {
	s := &staging{
		bank: &demo.Demo{
			Customer:  demo.Customer{URL: "https://pay.bank.example"},
			Partner:   demo.Partner{URL: "https://pay.bank.example:8443", RedirectURI: "https://shop.example/返回?a=b"},
			Entrances: []demo.Entrance{{Customer: "127.0.0.2:8000", Partner: "127.0.0.2:9443"}},
			Customers: []demo.Identity{{Username: "one", Password: "secret", TOTP: "SEED"}},
			Files:     partnerFiles(t),
		},
		mandates: []string{"first", "second"},
		terms:    people.Terms{Amount: "0.01", Currency: "CNY", Payee: "42", PayeeName: stagingName},
		need:     stagingNeed{paymentsMax: 60},
	}
	dir := t.TempDir()
	if err := writeScriptFolder(dir, s); err != nil {
		t.Fatal(err)
	}
	read := func(name string) string {
		t.Helper()
		path := filepath.Join(dir, name)
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if info, _ := os.Stat(path); info.Mode().Perm() != 0o600 {
			t.Errorf("%s has the mode %v", name, info.Mode())
		}
		return string(content)
	}
	if got := read("customers.csv") + read("mandates.csv"); got != "username,password,totp\none,secret,SEED\nmandate\nfirst\nsecond\n" {
		t.Errorf("the tables are %q", got)
	}
	properties := read("drive.properties")
	for _, line := range []string{
		"customerAddr=127.0.0.2:8000", "partnerAddr=127.0.0.2:9443", "partnerURL=https://pay.bank.example:8443", "amount=0.01", "paymentsMax=60",
		`redirectURI=https://shop.example/\u8fd4\u56de?a=b`, "keyStorePassword=" + keyStorePassword,
	} {
		if !strings.Contains(properties, "netbank."+line+"\n") {
			t.Errorf("the properties lack %s:\n%s", line, properties)
		}
	}
	key, cert, chain, err := pkcs12.DecodeChain([]byte(read("partner.p12")), keyStorePassword)
	if err != nil {
		t.Fatal(err)
	}
	if !key.(*ecdsa.PrivateKey).PublicKey.Equal(cert.PublicKey) || cert.Subject.CommonName != stagingName || len(chain) != 1 {
		t.Errorf("the key store has %v, and a chain of %d", cert.Subject, len(chain))
	}
}

func TestScriptFolder_PropertiesAreEscapedForJava(t *testing.T) {
	f := func(value, want string) {
		t.Helper()
		if got := escapeProperty(value); got != want {
			t.Errorf("%q is written as %s, not %s", value, got, want)
		}
	}
	f("a b=c:d#e", "a b=c:d#e")
	f(" a", `\u0020a`)
	f("a\\b\nc", `a\u005cb\u000ac`)
	f("𠮷", `\ud842\udfb7`)
}
