package config

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestRiskFlags_AreRefusedWithTheirRemedy(t *testing.T) {
	f := func(flags RiskFlags, want string) {
		t.Helper()
		if err := flags.checkRisk(); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("%+v: %v, want %q", flags, err, want)
		}
	}
	f(RiskFlags{}, "<nil>")
	f(RiskFlags{RiskURL: "http://[::1]:8181/v1/data/netbank/risk", RiskTimeout: time.Second, RiskSilentMax: []string{"CNY=0"}}, "<nil>")
	f(RiskFlags{RiskTokenFile: "token"}, "needs --risk-url")
	f(RiskFlags{RiskURL: "http://opa.example/risk", RiskTimeout: time.Second}, "use https")
	f(RiskFlags{RiskURL: "https://me:secret@opa.example/", RiskTimeout: time.Second}, "--risk-url: the address is not https://")
	f(RiskFlags{RiskURL: "https://opa.example/", RiskTimeout: 3 * time.Second}, "--risk-timeout is 3s; it must be 10ms to 2s")
	f(RiskFlags{RiskSilentMax: []string{"200"}}, `--risk-silent-max: "200" has no supported currency`)
	f(RiskFlags{RiskSilentMax: []string{"CNY=-1"}}, "--risk-silent-max: ")
}
