package session

import (
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFailuresAreLoggedWithCustomerAndAddressButWithoutWhatWasTyped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		b := newBank(t)
		s := newStore(t, b, nil)
		s.failures = newFailureLog(slog.New(slog.NewTextHandler(&log, nil)))
		from := Client{Address: netip.MustParseAddr("203.0.113.5")}
		for _, name := range []string{"anna", "swordfish-in-the-wrong-field"} {
			if _, err := s.SignIn(from, name, "a wrong password", soon()); !errors.Is(err, ErrWrong) {
				t.Fatal(err)
			}
		}
		in := signedIn(t, s)
		if _, err := checkCode(s, in.Session, "000000", soon()); !errors.Is(err, ErrWrong) {
			t.Fatal(err)
		}
		text := log.String()
		for _, want := range []string{"result=wrong customer=7 from=203.0.113.5", "result=wrong customer=0 from=203.0.113.5", "customer=7 factor=totp"} {
			if !strings.Contains(text, want) {
				t.Errorf("%q is not in the log", want)
			}
		}
		if strings.Count(text, "\n") != 3 || strings.Contains(text, "password") || strings.Contains(text, "swordfish") || strings.Contains(text, "000000") {
			t.Errorf("the log says:\n%s", text)
		}
	})
}

func TestEverythingIsBounded_FailuresInTheLog(t *testing.T) {
	var log strings.Builder
	f := newFailureLog(slog.New(slog.NewTextHandler(&log, nil)))
	now := time.Unix(1e9, 0)
	for range FailuresLoggedMax + 7 {
		f.log(now, "failed")
	}
	f.log(now.Add(time.Second), "failed")
	if n := strings.Count(log.String(), "\n"); n != FailuresLoggedMax+1 || !strings.HasSuffix(log.String(), "notLogged=7\n") {
		t.Errorf("%d lines, the last of them %q", n, log.String()[strings.LastIndex(log.String()[:log.Len()-1], "\n")+1:])
	}
}
