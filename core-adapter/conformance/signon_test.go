package conformance

import (
	"encoding/hex"
	"strings"
	"testing"

	"netbank/core-adapter/dialect"
)

var identity = dialect.Identity{Acquirer: "1", Terminal: "T", Acceptor: "A"}

func TestEveryCandidateIsADialect(t *testing.T) {
	files := candidates(dialect.DefaultName, dialect.DefaultName)
	if len(files)+len(networkTypes) > GuessesMax {
		t.Errorf("%d candidates are more than is tried", len(files))
	}
	for _, file := range files {
		d, err := dialect.Parse("guess", []byte(file))
		if err == nil {
			_, err = d.Bind(identity)
		}
		if err != nil {
			t.Fatalf("%v\n%s", err, file)
		}
	}
}

func TestADumpHidesAccountNumbersAndShowsTheFraming(t *testing.T) {
	f := func(frame, want string) {
		t.Helper()
		var got string
		for line := range strings.Lines(dump([]byte(frame))) {
			got += strings.ReplaceAll(line[6:54], " ", "")
		}
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	stars := func(bytes int) string { return strings.Repeat("**", bytes) }
	const ascii, bcd = "\x00\x1e0210\x40\x00\x00\x00\x00\x00\x00\x00", "\x00\x1a\x60\x00\x00\x00\x03\x02\x10\x40\x00\x00\x00\x00\x00\x00\x00"
	f(ascii+"166222020000000001", hex.EncodeToString([]byte(ascii))+stars(18))
	f(bcd+"\x19\x62\x22\x02\x00\x00\x00\x00\x00\x12\x3f", hex.EncodeToString([]byte(bcd))+stars(11))
	f("no 6222020000000001", "6e6f20"+stars(16))
	f("\xf6\xf2\xf2\xf2\xf0\xf2\xf0\xf1\xab", stars(8)+"ab")
}

func FuzzDump(f *testing.F) {
	f.Add([]byte("0025ISO08100000000002000000"+"30"), uint8(9))
	f.Add([]byte("\x00\x0f\x60\x00\x00\x00\x03\x08\x10\x00\x00\x00\x00\x02\x00\x00\x00"), uint8(200))
	f.Fuzz(func(t *testing.T, b []byte, at uint8) {
		if h, ok := analyse(b); ok && (h.end > len(b) || h.length.bytes+len(h.header) >= h.end) {
			t.Fatalf("%+v does not lie within %d bytes", h, len(b))
		}
		dump(b)
		cut := min(int(at), len(b))
		if hidden := masked([]byte(string(b[:cut]) + "62220200" + string(b[cut:]))); !hidden[cut] || !hidden[cut+7] {
			t.Fatal("an account number is not hidden")
		}
	})
}
