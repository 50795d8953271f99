package certs

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/expiry"
	"netbank/cluster/journal"
)

func TestExpiry_ACertificateIsListedWhileAnyHolderOfItsNameUsesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c callers
		c.watch(expiry.Client, nil)
		start := time.Now()
		f := func(want int, days ...byte) {
			t.Helper()
			time.Sleep(2 * replacedAfter)
			for _, n := range days {
				cert := &x509.Certificate{Raw: []byte{n}, Subject: pkix.Name{CommonName: "haproxy"}, NotAfter: start.AddDate(0, 0, int(n))}
				c.note(expiry.Client, &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{cert}}})
				time.Sleep(time.Second)
			}
			if got := c.review(nil, nil); len(got) != want {
				t.Errorf("listed: %v", got)
			}
		}
		f(0, 31)
		f(1, 29)
		f(1) // the longer one was only tried
		f(1, 29, 200)
		f(0, 200)
		f(1, 29) // a nightly job
		time.Sleep(24 * time.Hour)
		f(1, 200)
		time.Sleep(24 * time.Hour)
		f(0, 200)
		f(1, 0)
		time.Sleep(expiredListedFor)
		f(0)
	})
}

func TestExpiry_OrdinaryTurnoverOfMandatesIsNoWave(t *testing.T) {
	f := func(daily, peak, want int) {
		t.Helper()
		at := journal.DayOf(journal.MillisOf(time.Now()), 0) + 10
		got := mandateWaves(func(d journal.Day) int { return daily + map[journal.Day]int{at: peak}[d] })
		if len(got) != want {
			t.Errorf("%d a day and %d more: %v", daily, peak, got)
		}
	}
	f(0, 99, 0)
	f(0, 100, 1)
	f(15_000, 30_000, 0)
	f(15_000, 500_000, 1)
}

func TestExpiry_OnlyAStandingJoinTokenIsListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var listed []expiry.Item
		token := func(hours time.Duration, used uint32) journal.Token {
			return journal.Token{Role: journal.RoleWorker, Expires: journal.MillisOf(time.Now().Add(hours * time.Hour)), Uses: 2, Used: used}
		}
		f := func(want int, tokens ...journal.Token) {
			t.Helper()
			if listed = standingTokens(&journal.Membership{Tokens: tokens}, listed); len(listed) != want {
				t.Errorf("listed: %v", listed)
			}
		}
		week := token(168, 1)
		f(0, token(12, 0), token(168, 2))
		f(1, token(48, 0), week)
		time.Sleep(167 * time.Hour)
		f(1, week)
		time.Sleep(time.Hour)
		f(0, week)
	})
}
