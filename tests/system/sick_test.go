package system

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/internal/banktest"
)

// slowEntries delays what is larger than a heartbeat, as a link does that loses large packets.
func slowEntries(size int) bool {
	if size > 270 { // a heartbeat has about 210 bytes, and an entry 320 or more
		time.Sleep(1200 * time.Millisecond)
	}
	return false
}

func TestOneSickNodeClosesNothing_ASingleNodeOnlyWarns(t *testing.T) {
	t.Parallel()
	delay := filepath.Join(t.TempDir(), "sync")
	banktest.Run(t, func(b *banktest.Bank) {
		must(b.T, os.WriteFile(delay, []byte("300ms"), 0o600))
		b.Pay(b.Customer(0), "order-1", flow.ToldSettled)
		time.Sleep(5 * time.Second)
		b.Operate(0, []string{"status"}, "Payments are getting through", "[disk-slow]")

		must(b.T, os.Remove(delay))
		time.Sleep(20 * time.Second) // without a payment
		if out := b.Operate(0, []string{"status"}); strings.Contains(out, "[disk-slow]") {
			b.T.Error("the warning stays:\n" + out)
		}
	}, "--sync-file", delay)
}
