package banktest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestRestore_ARepeatedCreateIsNotPaidDuringTheHold(t *testing.T) {
	Run(t, func(b *Bank) {
		known := b.Pay(b.Customer(0), "1", flow.ToldSettled)
		backup := b.Backup()
		b.Pay(b.Customer(1), "2", flow.ToldSettled)
		b.Restore(backup)
		b.Restart()
		if again, err := b.Partner.Create(Order("2"), "2"); err == nil || !strings.Contains(err.Error(), "gone back to a backup") {
			b.T.Errorf("the lost order is answered with %+v (%v)", again, err)
		}
		if again, err := b.Partner.Create(Order("1"), "1"); err != nil || again.PaymentID != known.PaymentID {
			b.T.Errorf("the known order is answered with %+v (%v)", again, err)
		}
		b.Operate(0, []string{"hold", "release", "--reason=checked", "--yes"})
		b.Pay(b.Customer(1), "3", flow.ToldSettled)
	})
}

func TestRestore_OnlyACountedFileEndsTheHold(t *testing.T) {
	Run(t, func(b *Bank) {
		from := "--from=" + time.Now().Add(-time.Hour).Format(time.RFC3339)
		backup := b.Backup()
		b.Pay(b.Customer(0), "1", flow.ToldSettled)
		b.Pay(b.Customer(1), "2", flow.ToldSettled)
		b.Restore(backup)
		time.Sleep(time.Minute)
		lines := strings.SplitAfter(string(b.Send(http.MethodGet, b.Demo.Core.Admin+"/end-of-day?ids=both", "")), "\n")
		f := func(bookings, code int, want string, flags ...string) {
			b.T.Helper()
			file := b.File("core.csv", strings.Join(lines[:1+bookings], ""))
			b.Operate(code, append([]string{"reconcile", file, from, "--to=" + time.Now().Format(time.RFC3339)}, flags...), want)
		}
		closing := []string{"disagreements", "close", "--lost", "--reason=checked", "--yes"}
		f(1, 64, "has 1 line with bookings, but --count is 2", "--count=2")
		f(1, 1, "--count N")
		b.Operate(0, closing)
		f(1, 1, "covered   nothing")
		f(2, 1, "blocked   2 idempotency keys", "--count=2")
		b.Operate(0, closing)
		f(2, 1, "The hold has ended", "--count=2")
	})
}

func TestRestore_EndsSessionsAndRaisesVersions(t *testing.T) {
	Run(t, func(b *Bank) {
		before, thief := b.Customer(0), b.Customer(1)
		must(b.T, before.SignIn())
		asked, err := b.Partner.CreateMandate(Terms(), "1")
		must(b.T, err)
		backup := b.Backup()
		_, err = thief.Consent(asked.Link)
		must(b.T, err)
		b.Restore(backup)
		b.Operate(0, []string{"hold", "release", "--reason=checked", "--yes"})
		must(b.T, b.Customer(1).SignIn())
		created, err := b.Partner.Create(Order("2"), "2")
		must(b.T, err)
		for _, c := range []*flow.Customer{before, thief} {
			if page, err := c.Open(created.Link); err != nil || page.Asks("current-password") == nil {
				b.T.Errorf("%s is still signed in (%v)", c.Username(), err)
			}
		}
		if m, err := b.Partner.Mandate(asked.MandateID); err != nil || m.Status != "RJCT" || m.Version <= 2 {
			b.T.Errorf("after AUTH with version 2: %+v (%v)", m, err)
		}
	})
}

func TestRestore_ReadsAPipe(t *testing.T) {
	Run(t, func(b *Bank) {
		backup, err := os.ReadFile(b.Backup())
		must(b.T, err)
		from, to, err := os.Pipe()
		must(b.T, err)
		defer from.Close()
		go func() {
			defer to.Close()
			_, _ = to.Write(backup) // the restore notices what is missing
		}()
		b.Restore(filepath.Join("/dev/fd", fmt.Sprint(from.Fd())))
	})
}
