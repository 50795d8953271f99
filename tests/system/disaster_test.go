//go:build system

package system

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/cluster/journal"
	"netbank/frontend/ops"
	"netbank/internal/agent"
	"netbank/internal/lab/harness"
)

// disaster is a cluster with an archive that loses all its disks under load.
type disaster struct {
	*expressRig
	archive  string
	mandates []string // of customers 1 and up

	lock         sync.Mutex
	sent         []sentDebit
	restrictions []restriction
}

type sentDebit struct {
	mandate, key string
	answer       flow.Express
}

// restriction is a revocation or a block that the bank has acknowledged.
type restriction struct {
	mandate, reason string // with which the mandate's debits are rejected since
	at              time.Time
}

// restoredBank is what `netbank restore --json` prints.
type restoredBank struct {
	Stamp   journal.Millis `json:"stampMs"`
	Archive struct{ Reaches time.Time }
}

// NETBANK_DISASTERS=10 runs ten rounds at 500 debits a second, of which none may lose more than two seconds.
func TestAtMostOneDebit_EveryDiskIsLost(t *testing.T) {
	t.Parallel()
	full := os.Getenv("NETBANK_DISASTERS") != ""
	for round := range times(t, "NETBANK_DISASTERS", 1) {
		t.Run(fmt.Sprint("round ", round+1), func(t *testing.T) {
			customers, rate, pause := 6, 50, 100*time.Millisecond
			if full {
				customers, rate, pause = 30, 500, 400*time.Millisecond+time.Duration(round)*7*time.Millisecond
			}
			d := newDisaster(t, customers)
			began := time.Now()
			killed := d.strike(rate, pause)
			if !full {
				d.oneDiskGivesABackup()
			}
			for _, n := range d.nodes {
				if err := os.RemoveAll(n.Dir); err != nil {
					t.Fatal(err)
				}
			}
			d.withoutPaymentIDsTheHoldStays(began)
			restored := d.restore("restored", "--archive", d.archive)
			if !full {
				d.secondRestore(restored.Stamp)
			}
			lost := d.reconciliationListsWhatIsLost(began)
			repeated := d.partnersRepeat(lost)
			kept := d.restrictionsAreBack(restored.Stamp.Time())
			lacks := killed.Sub(restored.Stamp.Time())
			t.Logf("%d debits in %v; the restore lacks %v, with %d debits and %d of %d revocations and blocks; %d keys were repeated",
				len(d.sent), killed.Sub(began).Round(time.Millisecond), lacks.Round(time.Millisecond),
				len(lost), len(d.restrictions)-kept, len(d.restrictions), repeated)
			if full && lacks > 2*time.Second {
				t.Errorf("the restore lacks %v", lacks)
			}
			if !full {
				d.damageIsNamed()
			}
		})
	}
}

func newDisaster(t *testing.T, customers int) *disaster {
	d := &disaster{expressRig: &expressRig{testCluster: prepareCluster(t, customers+1)}, archive: t.TempDir()}
	var err error
	if d.inboxes, err = d.dev.OpenInboxes(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.inboxes.Close() })
	d.open(d.addFounders("--archive", d.archive)...)
	for range customers {
		d.mandates = append(d.mandates, d.link(1000_00))
	}
	return d
}

func (d *disaster) debit(mandate, key string) (flow.Express, error) {
	return d.partner.Debit(mandate, &flow.Debit{EndToEndID: key, Amount: "0.01", Currency: "CNY"}, key)
}

// strike debits all mandates, ends two thirds of them one after the other, and kills every node at the time that it returns.
func (d *disaster) strike(rate int, pause time.Duration) time.Time {
	ctx, stop := context.WithCancel(d.t.Context())
	var calls sync.WaitGroup
	defer calls.Wait()
	defer stop()
	busy := make(chan struct{}, connsPerNode)
	calls.Go(func() {
		for i, began := 0, time.Now(); ; i++ {
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(rate)))):
			}
			select {
			case busy <- struct{}{}:
				calls.Go(func() {
					d.send(d.mandates[i%len(d.mandates)], fmt.Sprint("debit-", i))
					<-busy
				})
			default: // the machine is too slow for this rate, and the log shows fewer debits
			}
		}
	})
	for i := range len(d.mandates) * 2 / 3 {
		<-time.After(pause)
		d.restrict(i)
		if i == 1 { // so that a revocation and a block are certainly in the archive
			d.await("the archive", func() bool { return d.archived().After(d.restrictions[i].at) })
		}
	}
	d.await("a last debit", func() bool {
		return d.send(d.mandates[len(d.mandates)-1], fmt.Sprint("last-", d.random.Uint32())).Status.Status == "ACSC"
	})
	killed := time.Now()
	var all sync.WaitGroup
	for _, n := range d.nodes {
		all.Go(n.Kill)
	}
	all.Wait()
	return killed
}

func (d *disaster) send(mandate, key string) flow.Express {
	answer, _ := d.debit(mandate, key)
	d.lock.Lock()
	defer d.lock.Unlock()
	d.sent = append(d.sent, sentDebit{mandate, key, answer})
	return answer
}

// restrict revokes a mandate or blocks its customer.
func (d *disaster) restrict(i int) {
	one := restriction{mandate: d.mandates[i], reason: [...]string{"mandate-not-in-force", journal.ReasonBlocked.String()}[i%2]}
	d.await("a revocation or a block", func() bool {
		if i%2 == 0 {
			certain, err := d.partner.Revoke(one.mandate)
			return certain && err == nil
		}
		path := "/api/v1/customers/" + d.demo.Customers[i+1].Username + "/block"
		return d.call(d.nodes[0], "POST", path, ops.CustomerRequest{Reason: "theft"}, nil) == nil
	})
	one.at = time.Now()
	d.restrictions = append(d.restrictions, one)
}

func (d *disaster) restoreArgs(dir string, more ...string) []string {
	return append([]string{"restore", "--from", d.archive, "--kek-file", d.demo.Path("kek"), "--data-dir", filepath.Join(d.dev.DataDir, dir)}, more...)
}

func (d *disaster) decode(said string, into any) {
	d.t.Helper()
	if err := json.NewDecoder(strings.NewReader(said)).Decode(into); err != nil {
		d.t.Fatalf("%v\n%s", err, said)
	}
}

// archived returns the time of the last entry in the archive.
func (d *disaster) archived() time.Time {
	var r restoredBank
	d.decode(d.command(0, d.restoreArgs("unused", "--dry-run", "--json")...), &r)
	return r.Stamp.Time()
}

// restore starts a bank of one node from the archive, and waits until nothing is in doubt.
func (d *disaster) restore(name string, flags ...string) (r restoredBank) {
	d.t.Helper()
	d.decode(d.command(0, d.restoreArgs(name, "--yes", "--json")...), &r)
	n := d.nodes[0]
	n.Dir, n.args = filepath.Join(d.dev.DataDir, name), flags
	d.launch(n)
	d.awaitReady(n)
	d.bank = n.process
	d.partner.Close() // connections to the earlier nodes
	d.await("the end of all doubt", func() bool {
		return !slices.ContainsFunc(d.listing(), func(p ops.Payment) bool { return p.Status == "ACSP" || p.Status == "PDNG" })
	}, n.process)
	return r
}

// lost returns the references of the debits that only the core knows, by their payments' ids.
func (d *disaster) lost() map[string]string {
	_, entries := d.books()
	lost := make(map[string]string)
	for id, e := range entries {
		lost[id] = e.Reference
	}
	return lost
}

// reconcile compares a file that covers the gap.
func (d *disaster) reconcile(file string, from time.Time, differences int) string {
	d.t.Helper()
	period := []string{"--from", from.Format(time.RFC3339Nano), "--to", time.Now().Format(time.RFC3339Nano)}
	return d.operates(min(differences, 1), append([]string{"reconcile", d.saved(file), "--reason", "after the restore"}, period...))
}

// closeAll closes the open disagreements, and returns their references.
func (d *disaster) closeAll() (references []string) {
	var open ops.Disagreements
	d.decode(d.operates(0, []string{"disagreements", "--json"}), &open)
	for _, one := range open.Disagreements {
		references = append(references, one.Reference)
	}
	if len(references) > 0 {
		d.operates(0, []string{"disagreements", "close", "--lost", "--reason", "the orders were delivered", "--yes"})
	}
	return slices.Sorted(slices.Values(references))
}

func (d *disaster) held() bool {
	var h ops.Hold
	d.decode(d.operates(0, []string{"hold", "show", "--json"}), &h)
	return h.Held
}

// withoutPaymentIDsTheHoldStays is a drill, which leaves the archive as it is.
func (d *disaster) withoutPaymentIDsTheHoldStays(from time.Time) {
	d.restore("drill")
	defer d.bank.Kill()
	file, lost := "reference,amount,currency,state\n", d.lost()
	for _, e := range d.standing() {
		file += e.Reference + ",0.01,CNY,debited\n"
	}
	d.reconcile(file, from, len(lost))
	d.closeAll()
	d.reconcile(file, from, len(lost))
	if !d.held() {
		d.t.Errorf("with %d lost debits and no payment IDs, the hold has ended", len(lost))
	}
}

// secondRestore restores again while the restored bank runs and is held.
func (d *disaster) secondRestore(gap journal.Millis) {
	d.await("the new generation's snapshot", func() bool {
		all, _ := filepath.Glob(filepath.Join(d.archive, "[1-9]*", "snapshots", "*"))
		return len(all) > 0
	})
	says := func(code int, text string, flags ...string) {
		d.t.Helper()
		if said := d.command(code, d.restoreArgs("second", flags...)...); !strings.Contains(said, text) {
			d.t.Errorf("%v does not say %q:\n%s", flags, text, said)
		}
	}
	says(agent.ExitUsage, "still being written", "--yes")
	says(0, "lost is whatever happened after "+gap.Time().UTC().Format(time.RFC3339Nano), "--dry-run")
	says(0, "--until is 2100-01-01T08:00:00+08:00, which is 2100-01-01T00:00:00Z", "--dry-run", "--until", "2100-01-01T08:00:00+08:00")
	says(0, "simulated core", "--yes", "--drill")
}

// standing returns the debits that the core has booked and not reversed.
func (d *disaster) standing() []entry {
	return slices.DeleteFunc(readLines[entry](d.rig, d.demo.Core.Admin+"/ledger/references"), func(e entry) bool { return e.Debits == 0 || e.Reversed })
}

func (d *disaster) reconciliationListsWhatIsLost(from time.Time) map[string]string {
	file, lost := "reference,payment id,amount,currency,state\n", d.lost()
	for _, e := range d.standing() {
		file += e.Reference + "," + e.Payment + ",0.01,CNY,debited\n"
	}
	d.refusesFor("held", debitOf(d.partner, d.mandates[len(d.mandates)-1], "0.01", "during-the-hold"))
	d.reconcile(file, from, len(lost))
	if !d.held() {
		d.t.Errorf("with %d open disagreements, the hold has ended", len(lost))
	}
	if listed, want := d.closeAll(), slices.Sorted(maps.Values(lost)); !slices.Equal(listed, want) {
		d.t.Errorf("reconciliation lists %v, but lost are %v", listed, want)
	}
	if len(lost) == 0 { // the file looks like one from before the gap
		d.operates(0, []string{"hold", "release", "--reason", "nothing was lost", "--yes"})
	}
	if said := d.reconcile(file, from, len(lost)); d.held() {
		d.t.Fatalf("the hold has not ended:\n%s", said)
	}
	return lost
}

// requestOf returns what the ids of all debits with one key have in common.
func (d *disaster) requestOf(payment string) journal.PaymentID {
	id, err := journal.ParsePaymentID(payment)
	if err != nil {
		d.t.Fatal(err)
	}
	return id.Request()
}

// partnersRepeat repeats every key that had no final answer, and even those of lost debits that had one.
func (d *disaster) partnersRepeat(lost map[string]string) (repeated int) {
	for _, x := range d.sent {
		_, wasLost := lost[x.answer.PaymentID]
		if x.answer.Final() && !wasLost {
			continue
		}
		repeated++
		d.await("an answer to "+x.key, func() bool {
			again, _ := d.debit(x.mandate, x.key)
			if wasLost && again.Final() {
				d.t.Errorf("%s was debited before the restore, and is now answered %+v", x.key, again)
			}
			return again.Final() || again.Reason == "restored"
		})
	}
	d.mustEnd(transfer{parent: d.mandates[len(d.mandates)-1], key: "after-the-hold", minor: 1}, "")
	debited := make(map[journal.PaymentID]entry)
	for _, e := range d.standing() {
		if first, twice := debited[d.requestOf(e.Payment)]; twice || e.Debits > 1 {
			d.t.Errorf("one key was debited twice: %+v and %+v", first, e)
		}
		debited[d.requestOf(e.Payment)] = e
	}
	return repeated
}

// restrictionsAreBack checks and counts those that were acknowledged before the last restored entry.
func (d *disaster) restrictionsAreBack(restored time.Time) (kept int) {
	for _, one := range d.restrictions {
		if one.at.Before(restored) {
			d.mustEnd(transfer{parent: one.mandate, key: "restricted", minor: 1}, one.reason)
			kept++
		}
	}
	if kept < 2 {
		d.t.Errorf("the restore ends at %v, before the revocation and the block that were in the archive", restored)
	}
	return kept
}

// oneDiskGivesABackup restarts a node without its quorum, and follows its advice.
func (d *disaster) oneDiskGivesABackup() {
	n, file := d.nodes[1], filepath.Join(d.t.TempDir(), "last.backup")
	d.launch(n)
	d.await("the end of its start", func() bool {
		refusal, ok := errors.AsType[*harness.StatusError](d.call(n, "GET", "/api/v1/backup", nil, nil))
		return ok && refusal.Code != "starting"
	}, n.process)
	refused := d.command(1, "backup", "--out", file, "--operator", "http://"+n.Operator, "--operator-token-file", d.demo.Path(d.demo.Operator.TokenFile))
	running := d.command(agent.ExitDirectory, "backup", "--out", file, "--from-data-dir", n.Dir)
	n.Kill()
	said := d.command(0, "backup", "--out", file, "--from-data-dir", n.Dir)
	d.t.Log(refused, running, said)
	if !strings.Contains(refused, "--from-data-dir") || !strings.Contains(running, "stop it") || !strings.Contains(said, "behind or cut off") {
		d.t.Error("the messages do not lead to the backup")
	}
	restore := []string{"restore", "--from", file, "--data-dir", file + ".restored", "--dry-run", "--json", "--kek-file"}
	var r restoredBank
	if d.decode(d.command(0, append(restore, d.demo.Path("kek"))...), &r); r.Stamp.Time().Before(d.restrictions[0].at) {
		d.t.Errorf("the backup ends at %v, before the first revocation", r.Stamp.Time())
	}
	d.command(0, "keygen", "--kek-file", file+".kek")
	d.command(agent.ExitUsage, append(restore, file+".kek")...)
}

// damageIsNamed damages and then removes the last part of the first generation's log, and follows the advice.
func (d *disaster) damageIsNamed() {
	parts, _ := filepath.Glob(filepath.Join(d.archive, "*", "log", "*", "*"))
	generation := filepath.Dir(filepath.Dir(filepath.Dir(parts[0])))
	parts = slices.DeleteFunc(parts, func(part string) bool {
		return !strings.HasPrefix(part, generation) || strings.Contains(filepath.Base(part), ".")
	})
	args, part := d.restoreArgs("damaged", "--yes", "--drill", "--generation", filepath.Base(generation)), parts[len(parts)-2]
	f := func(err error, names string) {
		d.t.Helper()
		if err != nil {
			d.t.Fatal(err)
		}
		said := d.command(agent.ExitUsage, args...)
		_, until, _ := strings.Cut(said, "--until ")
		until, _, _ = strings.Cut(until, ". ")
		if _, err := os.Stat(filepath.Join(d.dev.DataDir, "damaged")); err == nil || !strings.Contains(said, names) {
			d.t.Errorf("it has made a directory, or does not name %s:\n%s", names, said)
		}
		d.t.Log(said, d.command(0, append(args, "--until", until, "--dry-run")...))
	}
	f(os.WriteFile(part, []byte("damaged"), 0o600), part)
	f(os.Remove(part), "missing")
	if left, _ := filepath.Glob(filepath.Join(d.dev.DataDir, "netbank-re*")); len(left) > 0 {
		d.t.Errorf("left behind: %v", left)
	}
}
