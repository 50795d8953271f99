package ledger

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func refundOf(t testing.TB, ref, original int, minor int64) Op {
	op := debitOf(t, ref, minor)
	op.Kind, op.Original = OpRefund, reference(original)
	return op
}

func reversalOf(op Op) Op {
	op.Kind = OpReverse
	return op
}

func TestRefund_NeedsItsDebitAndStaysWithinIt(t *testing.T) {
	p := newPureLedger(t, Account{Number: number(t, "1"), Currency: cny, Balance: 1000}, Account{Number: number(t, "2"), Currency: cny})
	f := func(op Op, code string, balance int64) {
		t.Helper()
		if got, left := p.do(op).Code, p.do(Op{Kind: OpBalance, Number: number(t, "1"), Currency: cny}).Balance; got.String() != code || left != balance {
			t.Errorf("%v with a balance of %d, want %s and %d", got, left, code, balance)
		}
	}
	elsewhere := refundOf(t, 3, 1, 1)
	elsewhere.Number = number(t, "2")
	f(refundOf(t, 2, 1, 1), "57", 1000)
	f(debitOf(t, 1, 100), "00", 900)
	f(elsewhere, "57", 900)
	f(refundOf(t, 1, 1, 100), "94", 900)
	f(refundOf(t, 4, 1, 60), "00", 960)
	f(refundOf(t, 4, 1, 60), "00", 960)
	f(debitOf(t, 4, 60), "94", 960)
	f(refundOf(t, 5, 4, 1), "57", 960)
	f(refundOf(t, 6, 1, 50), "13", 960)
	f(refundOf(t, 7, 1, 40), "00", 1000)
	f(reversalOf(debitOf(t, 1, 100)), "57", 1000)
	f(debitOf(t, 8, 1000), "00", 0)
	f(reversalOf(refundOf(t, 4, 1, 60)), "00", -60)
	f(reversalOf(refundOf(t, 4, 1, 60)), "00", -60)
	f(refundOf(t, 4, 1, 60), "21", -60)
	f(debitOf(t, 9, 1), "51", -60)
	f(refundOf(t, 10, 1, 50), "00", -10)
}

// openFixture opens a copy of a recorded file, and returns its path too.
func openFixture(t *testing.T, name string) (*Ledger, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), FileName)
	if err := os.WriteFile(path, readFile(t, filepath.Join("testdata", name)), 0o600); err != nil {
		t.Fatal(err)
	}
	return mustOpen(t, filepath.Dir(path)), path
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// ledger-v1.bin has 100 of 1000 debited under reference 1. ledger-v2.bin is the same file after these operations.
func TestTheFileGetsVersion2WithItsFirstRefund(t *testing.T) {
	l, path := openFixture(t, "ledger-v1.bin")
	mustDo(t, l, debitOf(t, 5, 10))
	if version := readFile(t, path)[fileHeader-1]; version != 1 {
		t.Errorf("version %d without any refund", version)
	}
	for _, op := range []Op{
		refundOf(t, 6, 1, 60), refundOf(t, 7, 1, 50), refundOf(t, 8, 1, 40), reversalOf(refundOf(t, 8, 1, 40)), reversalOf(refundOf(t, 9, 1, 1)),
	} {
		mustDo(t, l, op)
	}
	if got := readFile(t, path); got[fileHeader-1] != 2 || !bytes.Equal(got, readFile(t, "testdata/ledger-v2.bin")) {
		t.Errorf("the file is not ledger-v2.bin:\n%x", got)
	}
}

func TestVersion2Opens(t *testing.T) {
	l, path := openFixture(t, "ledger-v2.bin")
	if over, rest := mustDo(t, l, refundOf(t, 10, 1, 41)), mustDo(t, l, refundOf(t, 11, 1, 40)); over.Code != CodeBadAmount || rest.Code != CodeApproved {
		t.Errorf("41 is answered %v, and 40 %v", over.Code, rest.Code)
	}
	if report := mustAudit(t, filepath.Dir(path)); report.Refunds != 3 || report.Currencies["CNY"].Net != 10 {
		t.Errorf("%+v", report)
	}
}
