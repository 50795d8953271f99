package textfile

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

// read returns the text of a file, or what a command would say about it.
func read(file, label string) (string, error) {
	var e Encoding
	if err := e.UnmarshalText([]byte(label)); err != nil {
		return "", err
	}
	if err := Check(iotest.OneByteReader(strings.NewReader(file)), e); err != nil {
		return "", WithFlagRemedy(err)
	}
	text, err := io.ReadAll(NewReader(strings.NewReader(file), e))
	return string(text), err
}

func TestTextIsUTF8OrMarkedOrNamed(t *testing.T) {
	f := func(file, label, want string) {
		t.Helper()
		if got, err := read(file, label); err != nil || got != want {
			t.Errorf("%q as %s gives %q, %v; want %q", file, label, got, err, want)
		}
	}
	for _, label := range []string{"utf-8", "gbk"} { // a mark wins
		f("", label, "")
		f("a", label, "a")
		f("a\x00\x00,b\x00\n", label, "a\x00\x00,b\x00\n")
		f("\ufeff王a", label, "王a")
		f("\xff\xfe\x8b\x73a\x00", label, "王a")
		f("\xfe\xff\x73\x8b\x00a", label, "王a")
	}
	f("王 Zoë\r\n", "UTF8", "王 Zoë\r\n")
	f("Gr\ufffde", "utf-8", "Gr\ufffde") // it is UTF-8, and may be in a column that nobody reads
	f("\xcd\xf5", "GBK", "王")
	f("\x95\x34\xb2\x35\x80", "gbk", "𠮷€") // the first is only in GB18030, the second only in Windows's GBK
	f("\xc3\xa9\xcc\xa8", "gbk", "茅台")
	f("\xc3\xa9\xcc\xa8", "utf-8", "é\u0328") // the same bytes: only a reader of the names can tell
	f("\xa4\xfd", "big5", "王")
	f("M\xfcller", "windows-1252", "Müller")
	f("a\x00b\x00", "utf-16le", "ab")
}

func TestAnyOtherFileIsRefusedWithItsLine(t *testing.T) {
	const namesFlag, noFlag = true, false
	f := func(file, label, want string, flag bool) {
		t.Helper()
		_, err := read(file, label)
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "--encoding gbk") != flag {
			t.Errorf("%q as %s gives %v, want %q", file, label, err, want)
		}
	}
	for _, ending := range []string{"\n", "\r\n", "\r"} {
		f("王"+ending+ending+"\xcd\xf5", "utf-8", "line 3: the text is not UTF-8; save", namesFlag)
	}
	f("a\x00b\x00", "utf-8", "line 1: the text is not UTF-8", namesFlag)
	f("a\n\xe7\x8e", "utf-8", "line 2: the text is not UTF-8", namesFlag)
	// Here the flag is given already, or would change nothing.
	f("\xff\xfea\x00\n\x00b", "utf-8", "line 2: the text is damaged, or not in the encoding", noFlag)
	f("a\n王,b", "gbk", "line 2: the text is damaged, or not in the encoding", noFlag)
	f("a\x00b\x00", "gbk", "line 1: the text is damaged, or not in the encoding", noFlag)
	f("\ufeffa\n\xcd\xf5", "gbk", "line 2: the text is damaged, or not in the encoding", noFlag)
	f("a", "chinese-excel", `"chinese-excel" is not known; name an encoding such as gbk`, noFlag)
}

func TestCheck_ReturnsTheErrorOfItsReader(t *testing.T) {
	failure := errors.New("the disk has failed")
	file := io.MultiReader(strings.NewReader("abc\n"), iotest.ErrReader(failure))
	if err := Check(file, Encoding{}); err != failure {
		t.Errorf("%v, want %v", err, failure)
	}
}

func FuzzRead(f *testing.F) {
	f.Add("\xff\xfea\x00", "utf-8")
	f.Add("a\r\n\xcd\xf5", "gbk")
	f.Fuzz(func(t *testing.T, file, label string) {
		if text, err := read(file, label); err == nil && !utf8.ValidString(text) {
			t.Errorf("%q as %s is accepted as %q", file, label, text)
		}
	})
}
