package commands

import (
	"os"
	"strings"
	"testing"

	"netbank/core-adapter/dialect"
)

func runCore(t *testing.T, typed string, code int, want string, args ...string) string {
	t.Helper()
	var out, failure strings.Builder
	got := run(append([]string{"core"}, args...), &terminal{in: strings.NewReader(typed), out: &out, err: &failure, person: typed != ""})
	if got != code || !strings.Contains(out.String()+failure.String(), want) {
		t.Errorf("%q: exit code %d, want %d and %q\n%s%s", args, got, code, want, &out, &failure)
	}
	return out.String()
}

func TestCoreDialectListsPrintsAndChecks(t *testing.T) {
	t.Chdir(t.TempDir())
	save := func(text string) string {
		if err := os.WriteFile("core.yaml", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return "core.yaml"
	}
	lines := strings.Split(runCore(t, "", 0, "not certified", "dialect"), "\n")
	for i, name := range dialect.Presets() {
		if !strings.HasPrefix(lines[i], name+" ") {
			t.Errorf("line %d is %q, want %s", i+1, lines[i], name)
		}
		runCore(t, "", 0, "is a good dialect file", "dialect", save(runCore(t, "", 0, "extends:", "dialect", name)))
	}
	runCore(t, "", 64, "core.yaml, line 2: recovery", "dialect", save("extends: netbank\nrecovery: pray\n"))
	runCore(t, "", 64, "the presets are", "dialect", "visa")
}

func TestCoreCheckSendsNothingWithoutConsentOrWithWrongFlags(t *testing.T) {
	f := func(typed string, code int, want string, args ...string) {
		t.Helper()
		// The address is none, so a check that began would end with another message.
		all := append([]string{"check", "--core-addr", "none", "--account", "6222020000000001", "--creditor-account", "6222020000000002"}, args...)
		runCore(t, typed, code, want, all...)
	}
	f("", 64, "add --yes")
	f("n\n", 1, "not confirmed")
	f("n\n", 1, "up to nine debits of JPY 5 from account …0001 to account …0002", "--currency", "jpy", "--amount", "5")
	f("n\n", 1, "its whole balance plus CNY 1.00, which the core should decline.\nIf no inquiry finds that debit declined, it is reversed too")
	f("n\n", 1, "CNY 1.00 from account …0005, which the core should decline.\nThat debit is reversed too", "--decline-account", "6222020000000005")
	f("y\n", 64, "is not host:port")
	f("y\n", 64, "--creditor-account", "--creditor-account=")
	f("y\n", 64, "must differ", "--creditor-account", "6222020000000001")
	f("y\n", 64, "without blanks", "--account", "6222 0200")
	f("y\n", 64, "--amount", "--amount", "0.001")
	f("y\n", 64, "--currency", "--currency", "RMB")
}
