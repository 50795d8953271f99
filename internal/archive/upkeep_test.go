package archive

import (
	"crypto/rand"
	"fmt"
	"os"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// putCustomers gives the first customers new passwords, or adds them.
func (b *bank) putCustomers(t *testing.T, count uint64) {
	for id := uint64(1); id <= count; {
		batch := &journal.Batch{Version: journal.Version, StampMs: int64(b.Now())}
		for ; id <= count && len(batch.Commands) < 200; id++ {
			put := &command.PutCustomer{
				Id: id, Username: fmt.Sprint("customer", id), Name: "Wang Fang", Locale: "zh-CN", PasswordSealed: make([]byte, 100),
				Accounts: []*command.Account{{Number: fmt.Sprintf("62%014d", id), Currency: "CNY", Label: "Savings"}},
			}
			rand.Read(put.PasswordSealed)
			batch.Commands = append(batch.Commands, &journal.Command{Id: []byte(rand.Text()[:16]), Body: &command.Command_PutCustomer{PutCustomer: put}})
		}
		if verdict := must(b.Propose(must(batch.MarshalVT())).Wait()).Results[0].Verdict; verdict != journal.Done {
			t.Fatal(verdict)
		}
	}
}

// growthInADay returns the bytes and the snapshots that a day adds, with so many changes every six hours.
func growthInADay(t *testing.T, customers, changes uint64, percent int) (bytes int64, snapshots int) {
	a, b := inDirectory(t), atFullHour(t)
	b.putCustomers(t, customers)
	c := b.start(t, a, true, func(c *Config) { c.SnapshotChange = percent })
	c.caughtUp(t)
	c.stop()
	size := func() (sum int64) {
		for _, name := range append(files(a, "*/*/*"), files(a, "snapshots/*")...) {
			sum += must(os.Stat(name)).Size()
		}
		return sum
	}
	before, term := size(), must(c.writer.resume(t.Context()))
	for range 4 {
		b.pass(6 * time.Hour)
		b.putCustomers(t, changes)
		var newest snapshotAge
		for _, err := range []error{term.flush(t.Context()), (&eventsCopy{term: term}).flush(t.Context()), term.survey(t.Context(), &newest)} {
			if err != nil {
				t.Fatal(err)
			}
		}
		if term.snapshotDue(newest) {
			must(term.putSnapshot(t.Context()))
		}
	}
	bytes, snapshots = size()-before, len(files(a, "snapshots/*"))-1
	t.Logf("%d customers, %d changes, due at %d%%: %d bytes with %d snapshots", customers, 4*changes, percent, bytes, snapshots)
	return bytes, snapshots
}

func TestSnapshotIsDueAfterTheRetentionHoweverLittleHasChanged(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	b.putCustomers(t, 1000)
	c := b.start(t, a, true, func(c *Config) { c.SnapshotChange, c.Keep = 10, 24*time.Hour })
	c.caughtUp(t)
	c.age(t, a)
}
