package main

import (
	"bytes"
	"encoding/hex"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTheHostImportsNothingOfNetbank(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	packages := strings.Fields(string(out))
	if !slices.Contains(packages, "github.com/moov-io/iso8583") {
		t.Error("the host does not use moov-io/iso8583")
	}
	for _, p := range packages {
		if strings.HasPrefix(p, "netbank/") && p != "netbank/tests/testhost" {
			t.Errorf("the host imports %s", p)
		}
	}
}

func mustWire(t testing.TB, name string) *wire {
	t.Helper()
	w, err := newWire(name)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func fromHex(t testing.TB, text string) string {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// documentDebit is the example of docs/core-wire.md.
const documentDebit = "\x00\xdc0200\x72\x38\x00\x01\x08\xc1\x80\x00196222021234567890123000000000000019900111102000000004210000011110310201000000001A" +
	"NETBANK1NETBANK        09701036019ab0c4-5b7e-7c3a-9d2f-0123456789ab02019622848000000000001703012Example Shop04010ORDER-4711156"

func readDocumentDebit(t *testing.T) message {
	t.Helper()
	w := mustWire(t, "netbank")
	body, _, err := w.readFrame(strings.NewReader(documentDebit))
	if err != nil {
		t.Fatal(err)
	}
	m, err := w.unpack(body)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestTheDocumentsDebitIsRead(t *testing.T) {
	got, err := mustWire(t, "netbank").entryOf(readDocumentDebit(t))
	want := entry{
		Reference: "01000000001A", PaymentID: "019ab0c4-5b7e-7c3a-9d2f-0123456789ab", Account: "6222021234567890123", Minor: 19900, Currency: "CNY",
		PayeeAccount: "6228480000000000017", PayeeName: "Example Shop",
	}
	if err != nil || got != want {
		t.Errorf("got %+v (%v), want %+v", got, err, want)
	}
}

func TestBytesOfEachWire(t *testing.T) {
	f := func(name string, m message, want string) {
		t.Helper()
		w := mustWire(t, name)
		body, err := w.pack(m)
		if got := string(w.frame(body, "102")); err != nil || got != want {
			t.Errorf("%s: got %q (%v), want %q", name, got, err, want)
		}
		if again, err := w.unpack(body); err != nil || !maps.Equal(again, m) {
			t.Errorf("%s: read back as %v (%v)", name, again, err)
		}
		if _, err := w.unpack(append(body, '0')); err == nil {
			t.Errorf("%s: a trailing byte is accepted", name)
		}
	}
	m := message{0: "0210", 32: "102", 39: "00", 48: "AB", 49: "156", 64: "\x01\x02\x03\x04\x05\x06\x07\xff"}
	f("iso1987-ascii", m, "0051"+"0210"+"0000000102018001"+"03102"+"00"+"002AB"+"156"+"01020304050607FF")
	f("iso1987-bcd", m, fromHex(t, "0022 6000000003 0210 0000000102018001 031020 3030 00024142 0156 01020304050607ff"))
	f("unionpay", message{0: "0830", 39: "00"},
		"0060\x2e\x010060102        00010000   \x00\x00\x00"+"\x00"+"00000000"+"\x00"+"00000"+"0830"+fromHex(t, "0000000002000000")+"00")
	f("iso1993-ascii", message{0: "1814", 24: "801", 39: "800"}, "0026"+"1814"+"0000010002000000"+"801"+"800")
}

// script sends debits (d), reversals (r) and inquiries (i) about one payment, and returns the codes of the answers.
func script(t *testing.T, h *host, steps string) string {
	t.Helper()
	debit := readDocumentDebit(t)
	debit[7] = h.wire.transmissionTime(time.Now())
	var codes []string
	for _, step := range steps {
		op := map[rune]*operation{'d': &h.wire.debit, 'r': &h.wire.reversal, 'i': &h.wire.inquiry}[step]
		m := message{0: op.types[0]}
		for _, n := range op.fields {
			m[n] = debit[n]
		}
		if step == 'r' {
			m[90] = "0200000042" + debit[7] + "00000000102" + "00000000000"
		}
		answer, err := h.transact(op, m)
		if err != nil {
			t.Fatal(err)
		}
		codes = append(codes, (answer[39] + "--")[:2])
	}
	return strings.Join(codes, " ")
}

func hostWithBook(t *testing.T, path string) *host {
	t.Helper()
	b, err := openBook(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.file.Close() })
	return newHost(mustWire(t, "netbank"), b)
}

func TestSwitchesChangeAnswersAndMoney(t *testing.T) {
	f := func(switches, steps, wantCodes string, wantTaken int64) {
		t.Helper()
		h := hostWithBook(t, filepath.Join(t.TempDir(), "book"))
		if err := h.behave(strings.NewReader(switches)); err != nil {
			t.Fatal(err)
		}
		codes := script(t, h, steps)
		if taken := h.book.spent["6222021234567890123"]; codes != wantCodes || taken != wantTaken {
			t.Errorf("%s %s: answered %s and took %d, want %s and %d", switches, steps, codes, taken, wantCodes, wantTaken)
		}
	}
	f(`{}`, "iddi", "25 00 00 00", 19900)
	f(`{}`, "drrid", "00 00 00 21 21", 0)
	f(`{}`, "rd", "00 21", 0)
	f(`{"loseDebits":1}`, "di", "-- 25", 0)
	f(`{"loseAnswers":1}`, "di", "-- 00", 19900)
	f(`{"delayDebits":1}`, "dri", "-- 00 21", 0)
	f(`{"delayDebits":1,"forgetEarlyReversals":true}`, "dri", "-- 00 00", 19900)
	f(`{"ignorePayments":1}`, "dir", "-- -- --", 0)
	f(`{"declineCode":"54"}`, "di", "54 54", 0)
	f(`{"approvePart":true}`, "d", "10", 9950)
	f(`{"approvePart":true}`, "dr", "10 00", 0)
	f(`{"inquiryCode":"21","reversalCode":"21"}`, "dir", "00 21 21", 19900)
	f(`{"repeatDebits":true}`, "dd", "00 00", 39800)
	f(`{"repeatCredits":true}`, "drr", "00 00 00", -19900)
}

func TestAtMostOneDebit_RefundsStayWithinTheirDebitOverARestart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "book")
	h := hostWithBook(t, path)
	script(t, h, "d")
	debit := h.book.entries["01000000001A"]
	f := func(mti, reference, minor, wantCode string, wantTaken int64) {
		t.Helper()
		m := readDocumentDebit(t)
		m[0], m[3], m[4], m[7], m[37], m[90] = mti, "200000", minor, debit.Original[10:20], reference, debit.Original+"00000000000"
		m[48] += "05012" + debit.Reference + "06036" + debit.PaymentID
		if mti == "0420" {
			maps.DeleteFunc(m, func(n int, _ string) bool { return n != 0 && !slices.Contains(h.wire.reversal.fields, n) })
		}
		answer, err := h.transact(h.operationOf(m), m)
		if taken := h.book.spent[debit.Account]; err != nil || answer[39] != wantCode || taken != wantTaken || !h.book.sums().Balanced {
			t.Errorf("answered %s (%v) and took %d, want %s and %d", answer[39], err, taken, wantCode, wantTaken)
		}
	}
	f("0200", "01000000002A", "000000010000", "00", 9900)
	h = hostWithBook(t, path)
	f("0200", "01000000002A", "000000010000", "00", 9900)
	f("0200", "01000000003A", "000000009901", "13", 9900)
	f("0200", "01000000004A", "000000009900", "00", 0)
	f("0420", "01000000004A", "000000009900", "00", 9900)
	f("0420", "01000000004A", "000000009900", "00", 9900)
	f("0200", "01000000004A", "000000009900", "21", 9900)
	var file bytes.Buffer
	if err := h.book.writeEndOfDay(&file); err != nil || !strings.Contains(file.String(), "199.00,CNY,debited\n01000000002A,100.00,CNY,refunded\n") {
		t.Errorf("the end-of-day file is\n%s(%v)", &file, err)
	}
}

func TestTheBookSurvivesAKillInTheMiddleOfALine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "book")
	h := hostWithBook(t, path)
	script(t, h, "d")
	if _, err := h.book.file.WriteString(`{"entry":{"refer`); err != nil {
		t.Fatal(err)
	}
	if got := script(t, hostWithBook(t, path), "ir"); got != "00 00" {
		t.Errorf("after the restart the host answered %s", got)
	}
	var got bytes.Buffer
	if err := hostWithBook(t, path).book.writeEndOfDay(&got); err != nil {
		t.Fatal(err)
	}
	if want := "reference,amount,currency,state\n01000000001A,199.00,CNY,reversed\n"; got.String() != want {
		text, _ := os.ReadFile(path)
		t.Errorf("the end-of-day file is\n%s\nfrom\n%s", &got, text)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add(documentDebit)
	wires := []*wire{mustWire(f, "netbank"), mustWire(f, "unionpay")}
	f.Fuzz(func(t *testing.T, data string) {
		for _, w := range wires {
			if body, _, err := w.readFrame(strings.NewReader(data)); err == nil && !strings.Contains(data, string(body)) {
				t.Errorf("the body %q is not in the input", body)
			}
		}
		tags, _ := subfields(data)
		for tag, value := range tags {
			if !strings.Contains(data, value) {
				t.Errorf("the value of tag %q is not in the input", tag)
			}
		}
	})
}
