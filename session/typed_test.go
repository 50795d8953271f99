package session

import (
	"errors"
	"testing"
	"testing/synctest"

	"netbank/cluster/journal"
)

func TestSignIn_ForgivesWhatInputMethodsAndCopyingAdd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		b.put(t, 8, "wang.li", "Lotus river-42!")
		b.put(t, 9, "ｗａｎｇ", " ｐａｓｓ。word")
		b.put(t, 10, "wang", secret)
		s := newStore(t, b, dropped{})
		f := func(username, password string, want journal.CustomerID) {
			t.Helper()
			before := b.count("attempt")
			in, err := s.SignIn(nowhere, username, password, soon())
			if want == 0 && !errors.Is(err, ErrWrong) || want != 0 && (err != nil || in.Session.Customer != want) || b.count("attempt") != before+1 {
				t.Errorf("%+q, %+q: %+v, %v, %d attempts", username, password, in.Session, err, b.count("attempt")-before)
			}
		}
		for _, name := range []string{"ｗａｎｇ．ｌｉ", "wang。li", "\u3000wang.li\u3000", "wang.li\t", "\ufeffwang\u200b.li", "\u202awang.li\u202c", "wa ng.li", "wang.li\u3164"} {
			f(name, "Lotus river-42!", 8)
		}
		for _, password := range []string{"Ｌｏｔｕｓ\u3000ｒｉｖｅｒ－４２！", "Lotus river-42！", " Lotus river-42! ", "Lotus\u00a0river–42!\t", "Lotus river-42!\u200b"} {
			f("wang.li", password, 8)
		}
		f("wang.li", "ｌｏｔｕｓ river-42!", 0)
		f("wang.li", "Lotusriver-42!", 0)
		f("wang.li", "123456", 0)
		f("ｗａｎｇ", " ｐａｓｓ。word", 9)
		f("ｗａｎｇ", secret, 0)
		f("wang", secret, 10)
		f("ｗang", secret, 10)
	})
}

func TestCode_MayHaveAnySeparators(t *testing.T) {
	for _, typed := range []string{
		"123456", "123 456", "123-456", "123–456", "123‑456", "123.456", "123,456", "123·456", "123_456", "12/34/56", "１２３\u3000４５６", "１２３－４５６。", "123ー456",
		"123\u00a0456", "123\u202f456", "\u202d123456\u202c", "\ufeff123\u200b456\n", "【123456】", "“123456”", "1 - 2 - 3 - 4 - 5 - 6", "123\u3164456",
	} {
		if code, ok := normalCode(typed); !ok || code != "123456" {
			t.Errorf("%+q became %q", typed, code)
		}
	}
	for _, typed := range []string{"", "------", "12345", "123-4567", "12O456", "123456a", "123456²", "１２３４５"} {
		if _, ok := normalCode(typed); ok {
			t.Errorf("%+q is a code", typed)
		}
	}
}
