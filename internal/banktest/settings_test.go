package banktest

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"netbank/internal/cli"
)

// leftOut has the settings of `netbank init` that a Bank lacks, by the reason.
var leftOut = map[string][]string{
	"a Bank is one node; tests of clusters add them": {"peer-addr", "peer-advertise", "bootstrap-expect", "join"},
	"workers need a cluster":                         {"join-by-key", "scale", "scale-dir", "scale-port"},
	"there is no balancer":                           {"proxy-from"},
	"no other cluster uses the core":                 {"reference-range"},
	"released nodes refuse it; set Dev.BookLater":    {"book-later"},
	"only partners use TLS":                          {"core-pin", "customer-cert", "customer-key", "operator-cert", "operator-key", "operator-ca"},
}

// setting matches a key and its value in any branch of a template.
var setting = regexp.MustCompile(`(?m)(?:^|}})([a-z][a-z0-9-]*): ?(.*)`)

// differences returns the keys of a template that a prepared Bank lacks, or has with another value. Paths, and values that init
// fills in, may differ.
func differences(t *testing.T, template string) (keys []string) {
	given := make(map[string]*kong.Flag)
	Simulate(t, func(m Machine) {
		parsed, err := cli.Parser(new(nodeProgram), "bank", "").Parse(Prepare(m, 1).Dev.BankArgs()[1:])
		must(m, err)
		for _, step := range parsed.Path {
			if step.Flag != nil {
				given[step.Flag.Name] = step.Flag
			}
		}
	})
	has := func(key, value string) bool {
		flag := given[key]
		if flag == nil {
			return false
		}
		return flag.Tag.Type == "path" || strings.Contains(value, "{{") || fmt.Sprint(flag.Target) == value
	}
	for _, found := range setting.FindAllStringSubmatch(template, -1) {
		if !has(found[1], found[2]) {
			keys = append(keys, found[1])
		}
	}
	return keys
}

func TestBankHasTheSettingsThatInitInstalls(t *testing.T) {
	template, err := os.ReadFile("../setup/templates/netbank.yaml")
	must(t, err)
	differing := differences(t, string(template))
	for reason, keys := range leftOut {
		for _, key := range keys {
			if !slices.Contains(differing, key) {
				t.Errorf("%s does not differ; remove it from leftOut[%q]", key, reason)
			}
		}
		differing = slices.DeleteFunc(differing, func(key string) bool { return slices.Contains(keys, key) })
	}
	if len(differing) > 0 {
		t.Errorf("a Bank differs from an installed one in %v; set them in Prepare, or say in leftOut why not", differing)
	}
}

func TestSettingsCheckFindsANewKeyAndAChangedValue(t *testing.T) {
	got := differences(t, "bank-name: Demo Bank 示例银行\n# risk-url: x\nno-line: true\n{{if .Local}}core-fixed: true{{end}}\npassword-hash: standard\n")
	if want := []string{"no-line", "core-fixed", "password-hash"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
