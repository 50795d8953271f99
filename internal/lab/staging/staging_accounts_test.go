package staging

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"netbank/frontend/record"
	"netbank/internal/textfile"
)

func TestReadAccounts_RefusesWhatMayBeAnotherAccount(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "accounts.csv")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(readAccounts(path, textfile.Encoding{}, record.Column{"account"}, true)); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
	f("account\n6222 0000 0000 0000 001\n", "[6222000000000000001]")
	f("account\n００１２\n", "[0012]")
	f("name,account\nWang,1234\n,1\n", "line 3 has 1 digits")
	f("name,account\nWang,1234\nTotal,1234\n", "[1234]")
	f("name,account\nWang,622200000001\n合计,622200000001\n", "[622200000001]")
	f("name,account\nTotal,0\n", "no accounts")
	f(" account\n---------\n 1234\n(1 row)\n", "[1234]")
	f("account\n10000011\n2026-12-30\n", "line 3: an account number has 1 to 19 digits and no hyphens")
	f("Name;Account\r\nWang;12 34\r\n", "[1234]")
	f("account\n1\n6.222E+18\n", "line 3")
	f("account\n6222000000000010000\n", "rounded")
	f("account\n", "no accounts")
	f("account\n6222000000000010000\n6222000000000010001\n", "[6222000000000010001]")

	workbook := func(change func(*excelize.File) error) string {
		w, saved := excelize.NewFile(), new(strings.Builder)
		if err := errors.Join(w.SetSheetCol("Sheet1", "A1", &[]string{"account", "01", "02"}), change(w), w.Write(saved)); err != nil {
			t.Fatal(err)
		}
		return saved.String()
	}
	f(workbook(func(*excelize.File) error { return nil }), "[01 02]")
	f(workbook(func(w *excelize.File) error { return w.SetRowVisible("Sheet1", 3, false) }), "line 3: the row is hidden")
	f(workbook(func(w *excelize.File) error { return w.SetCellInt("Sheet1", "A2", 1) }), "line 2: a cell is a number")
}

func TestAccountsInGBKNeedTheFlag(t *testing.T) {
	s := &staging{flags: new(stagingFlags), need: stagingNeed{customers: 1}}
	s.flags.Accounts = filepath.Join(t.TempDir(), "accounts.csv")
	if err := os.WriteFile(s.flags.Accounts, []byte("\xd5\xcb\xba\xc5\r\n0012\r\n"), 0o600); err != nil { // 账号
		t.Fatal(err)
	}
	if _, err := s.testAccounts(); !strings.Contains(fmt.Sprint(err), "line 1: the text is not UTF-8") || !strings.Contains(fmt.Sprint(err), "--encoding gbk") {
		t.Errorf("without the flag: %v", err)
	}
	if err := s.flags.Encoding.UnmarshalText([]byte("gbk")); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(s.testAccounts()); got != "[0012] <nil>" {
		t.Errorf("with the flag: %s", got)
	}
}
