package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"netbank/frontend/record"
)

func TestReadAccounts_RefusesWhatMayBeAnotherAccount(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "accounts.csv")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(readAccounts(path, record.Column{"account"})); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
	f("account\n6222 0000 0000 0000 001\n００１２\n", "[6222000000000000001 0012]")
	f("Name;Account\r\nWang;12-34\r\n", "[1234]")
	f("account\n1\n6.222E+18\n", "line 3")
	f("account\n6222000000000010000\n", "rounded")
	f("account\n", "no accounts")
}
