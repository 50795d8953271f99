package config

import (
	"fmt"
	"testing"
)

// All customers of such a bank seem to have one address. A hundred wrong passwords of a stranger locked out everybody who had not
// paid with the same browser before.
func TestABalancerHidesCustomersUnlessItTellsTheirAddresses(t *testing.T) {
	f := func(want bool, c Config) {
		t.Helper()
		if got := c.HidesCustomers(); got != want {
			t.Errorf("hidesCustomers = %v", got)
		}
	}
	f(true, Config{CustomerURL: "https://pay.bank.example"})
	f(false, Config{CustomerURL: "https://pay.bank.example", ProxyFrom: []string{"127.0.0.1"}})
	f(false, Config{CustomerURL: "https://pay.bank.example", CustomerCert: "cert.pem"}) // customers may come here directly
	f(false, Config{CustomerURL: "http://localhost:8080"})
}

// Without a port, or without any address, the system would choose one that nobody knows.
func TestEveryPortHasAnAddress(t *testing.T) {
	for _, addr := range []string{"", "8443", "localhost", "localhost:"} {
		c := Config{CustomerAddr: "127.0.0.1:8080", PartnerAddr: addr, OperatorAddr: "127.0.0.1:9090"}
		if got, want := errorText(c.CheckFlags()), fmt.Sprintf("--partner-addr is %q; write host:port", addr); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
