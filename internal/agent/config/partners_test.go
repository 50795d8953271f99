package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"netbank/core-adapter/iso8583"
	"netbank/frontend/money"
)

// If the two lists differed, the core would debit ten or a hundred times what the customer has seen.
func TestPagesAndTheCoreAgreeOnEveryCurrency(t *testing.T) {
	for n := range rune(26 * 26 * 26) {
		code := string([]rune{'A' + n/676, 'A' + n/26%26, 'A' + n%26})
		wire, listed := iso8583.CurrencyByAlpha(code)
		if shown, ok := money.Exponent(code); ok != (listed && wire.Exponent >= 0) || ok && shown != wire.Exponent {
			t.Errorf("%s has %d decimal places (%t), and %d (%t) on the wire", code, shown, ok, wire.Exponent, listed)
		}
	}
}

func TestCurrenciesAreCodesOfISO4217(t *testing.T) {
	if got, err := (&Config{Currencies: []string{"kwd", " HKD", "KWD"}}).CurrencyCodes(); err != nil || !slices.Equal(got, []string{"HKD", "KWD"}) {
		t.Errorf("%q, %v", got, err)
	}
	if err := (&Config{Currencies: []string{"RMB"}}).checkPartners(); err == nil || !strings.Contains(err.Error(), "write CNY") {
		t.Error(err)
	}
}

func TestOutboundProxyFlagsAreCheckedWithoutShowingThePassword(t *testing.T) {
	file := filepath.Join(t.TempDir(), "proxy")
	if err := os.WriteFile(file, []byte("bank:hunter2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := func(address, credentials, want string) {
		t.Helper()
		p, err := (&OutboundProxyFlags{OutboundProxy: address, OutboundProxyCredentialsFile: credentials}).Proxy()
		if got := fmt.Sprint(p, err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s, want %s", got, want)
		}
	}
	f("proxy.example:3128", file, "http://proxy.example:3128 <nil>")
	f("", file, "need --outbound-proxy")
	f("proxy.example:3128", file+".missing", "--outbound-proxy-credentials-file: ")
	f("socks5://bank:hunter2@proxy.example", "", "--outbound-proxy: ")
}
