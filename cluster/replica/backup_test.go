package replica

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// backedUp returns a replica with some history, and a backup of it.
func backedUp(t testing.TB) (*Replica, []byte) {
	t.Helper()
	cfg, _ := testConfig(t, t.TempDir())
	r := start(t, cfg)
	propose(t, r, partner(), customer(1), create(1), create(2), cancel(2))
	return r, take(t, r)
}

func take(t testing.TB, r *Replica) []byte {
	t.Helper()
	b, err := r.Backup("netbank test", "0123456789abcdef")
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	n, err := b.WriteTo(&out)
	if err != nil || n != int64(out.Len()) || n != b.Size() {
		t.Fatalf("%d bytes were written, WriteTo returned %d, Size %d: %v", out.Len(), n, b.Size(), err)
	}
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// later returns the time of the restore, which must be after the journal's time in the backup.
func later() time.Time { return time.Now().Add(time.Hour) }

func restoring(t testing.TB, backup []byte) RestoreConfig {
	t.Helper()
	return RestoreConfig{From: bytes.NewReader(backup), Name: "the backup of Monday", Dir: filepath.Join(t.TempDir(), "new"), Now: later, Logger: testLogger()}
}

func payment(t testing.TB, r *Replica, n uint64) (p journal.Payment) {
	t.Helper()
	r.View(func(m *journal.Machine) {
		var ok bool
		if p, ok = m.Payment(journal.PaymentID(paymentID(n))); !ok {
			t.Fatalf("payment %d was not found", n)
		}
	})
	return p
}

func TestRestoredBackupIsComplete_AndRaisesTheEpochFirst(t *testing.T) {
	t.Parallel()
	r, backup := backedUp(t)
	var before [64]byte
	r.View(func(m *journal.Machine) { before = digestOfMachine(t, m) })
	propose(t, r, customer(2), create(3)) // after the backup
	cfg := restoring(t, backup)
	restored, err := Restore(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if restored.Header.KEK != "0123456789abcdef" || restored.Header.Writer != "netbank test" || restored.Header.Node != 1 || restored.NodesAbove != 0 {
		t.Errorf("%+v", restored)
	}
	if restored.Stamp != epoch || restored.Customers != 1 || restored.Partners != 1 || restored.Cancelled != 1 || restored.Finished != 1 || restored.Epoch != 1 {
		t.Errorf("%+v", restored)
	}
	config, _ := testConfig(t, cfg.Dir)
	var order []string
	config.OnApplied = func(a Applied) {
		for _, c := range a.Batch.Commands {
			order = append(order, typeName(c))
		}
	}
	again := start(t, config)
	if want := "bumpepoch putwish cancelpayment"; strings.Join(order, " ") != want {
		t.Errorf("the first entries were %v, want %s", order, want)
	}
	again.View(func(m *journal.Machine) {
		c := m.Counts()
		if c.ReferenceEpoch != 1 || c.References != restored.ReferencesAbove || c.References < uint64(time.Now().UnixMilli())*ReferencesPerMilli {
			t.Errorf("epoch %d, references above %d", c.ReferenceEpoch, c.References)
		}
		if _, ok := m.Payment(journal.PaymentID(paymentID(3))); ok {
			t.Error("a payment from after the backup was restored")
		}
	})
	// The payment was received at the time of the backup, and may have been paid since.
	if p := payment(t, again, 1); p.State != journal.StateCancelled || p.Reason != journal.ReasonRestored {
		t.Errorf("payment 1 is %v, %v", p.State, p.Reason)
	}
	if p, was := payment(t, again, 2), payment(t, r, 2); p != was {
		t.Errorf("payment 2 is %+v, was %+v", p, was)
	}
	// Everything else is unchanged.
	dir, files := t.TempDir(), []file(nil)
	if _, files, err = readBackup(bytes.NewReader(backup), func(f file) (target, error) {
		if err := os.MkdirAll(filepath.Join(dir, pebbleName), 0o700); err != nil {
			return nil, err
		}
		return newTargetFile(dir, f, notDurable)
	}); err != nil || len(files) == 0 {
		t.Fatal(err)
	}
	store, err := openStore(filepath.Join(dir, pebbleName), Config{}.storeSize(), testLogger(), newFatalOnce(func(err error) { t.Error(err) }))
	if err != nil {
		t.Fatal(err)
	}
	defer store.close()
	machine := journal.New(store, journal.DefaultLimits())
	if err := readLive(filepath.Join(dir, liveName), machine); err != nil {
		t.Fatal(err)
	}
	if digestOfMachine(t, machine) != before {
		t.Error("the backup has a different state")
	}
	// The node continues to work, restarts, and takes its own snapshots and backups.
	propose(t, again, customer(3))
	second := take(t, again)
	if err := again.Close(); err != nil {
		t.Fatal(err)
	}
	config.OnApplied = nil
	third := start(t, config)
	third.View(func(m *journal.Machine) {
		if c := m.Counts(); c.ReferenceEpoch != 1 || c.Customers != 2 {
			t.Errorf("after another start, the counts are %+v", c)
		}
	})
	cfg = restoring(t, second)
	cfg.Now = func() time.Time { return later().Add(time.Hour) }
	if restored, err = Restore(cfg); err != nil || restored.Epoch != 2 {
		t.Errorf("restored a second time: epoch %d, %v", restored.Epoch, err)
	}
}

// Workers that were wanted at the time of the backup would open the restored bank to customers and partners by themselves.
func TestRestoredBankWantsNoWorkers(t *testing.T) {
	t.Parallel()
	r, _ := backedUp(t)
	propose(t, r, &command.Command{Id: commandID('w', 1), Body: &command.Command_PutWish{PutWish: &command.PutWish{Lever: command.Lever_LEVER_WORKERS, Value: 3, Reason: "sale", Operator: "ann"}}})
	cfg := restoring(t, take(t, r))
	if _, err := Restore(cfg); err != nil {
		t.Fatal(err)
	}
	config, _ := testConfig(t, cfg.Dir)
	start(t, config).View(func(m *journal.Machine) {
		if w := m.Wishes().Workers; w.Now.Value != 0 || w.Base != 0 || w.Now.Operator != "netbank restore" {
			t.Errorf("the restored bank wants %+v", w)
		}
	})
}

func typeName(c *command.Command) string {
	switch c.Body.(type) {
	case *command.Command_BumpEpoch:
		return "bumpepoch"
	case *command.Command_PutWish:
		return "putwish"
	case *command.Command_CancelPayment:
		return "cancelpayment"
	}
	return "another"
}

func digestOfMachine(t testing.TB, m *journal.Machine) (sum [64]byte) {
	t.Helper()
	live := m.Digest()
	stored, err := m.StoreDigest()
	if err != nil {
		t.Fatal(err)
	}
	copy(sum[:32], live[:])
	copy(sum[32:], stored[:])
	return sum
}

// However often the first start is interrupted, the epoch is raised exactly once, and nothing is applied before that.
func TestRule5_EpochIsRaisedOnceHoweverOftenTheFirstStartFails(t *testing.T) {
	t.Parallel()
	_, backup := backedUp(t)
	cfg := restoring(t, backup)
	if _, err := Restore(cfg); err != nil {
		t.Fatal(err)
	}
	config, _ := testConfig(t, cfg.Dir)
	crashed := filepath.Join(t.TempDir(), "crashed")
	for range 4 {
		r, err := Open(config) // without waiting: it may or may not become the leader and commit
		if err != nil {
			t.Fatal(err)
		}
		os.RemoveAll(crashed)
		copyTree(t, config.Dir, crashed)
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		again, _ := testConfig(t, crashed)
		c := start(t, again)
		c.View(func(m *journal.Machine) {
			if c := m.Counts(); c.ReferenceEpoch != 1 || c.Open != 0 {
				t.Errorf("epoch %d, %d open", c.ReferenceEpoch, c.Open)
			}
		})
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRule5_ADrillHasARangeOfItsOwn_AlsoWhenItIsRestored(t *testing.T) {
	_, backup := backedUp(t)
	for _, want := range []uint16{360, 361} {
		cfg := restoring(t, backup)
		cfg.Drill, cfg.AcceptClock = true, true
		restored, err := Restore(cfg)
		if err != nil || restored.Epoch != want || restored.Range != journal.ReferenceRanges {
			t.Fatalf("%+v: %v", restored, err)
		}
		config, _ := testConfig(t, cfg.Dir)
		drill := start(t, config)
		drill.View(func(m *journal.Machine) {
			if c := m.Counts(); c.ReferenceEpoch != want || c.References != restored.ReferencesAbove {
				t.Errorf("epoch %d, references above %d", c.ReferenceEpoch, c.References)
			}
		})
		backup = take(t, drill)
	}
}

// If a backup is restored twice, both nodes have the same epoch, but the second one's reference numbers are above those
// of the first.
func TestRule5_TwoRestoresOfABackupShareNoReference(t *testing.T) {
	_, backup := backedUp(t)
	at := later()
	var above []uint64
	for range 2 {
		cfg := restoring(t, backup)
		cfg.Now = func() time.Time { return at }
		restored, err := Restore(cfg)
		if err != nil || restored.Epoch != 1 {
			t.Fatal(restored.Epoch, err)
		}
		above = append(above, restored.ReferencesAbove)
		at = at.Add(time.Minute)
	}
	if given := uint64(100 * 60_000); above[1] < above[0]+given {
		t.Errorf("the references of the second restore begin at %d, only %d above the first", above[1], above[1]-above[0])
	}
	cfg := restoring(t, backup)
	cfg.Now = func() time.Time { return time.UnixMilli(int64(epoch) - 1) }
	if _, err := Restore(cfg); err == nil || !strings.Contains(err.Error(), "clock") {
		t.Errorf("a clock behind the backup was accepted: %v", err)
	}
}

// Clocks that were ahead when all nodes were started put the journal ahead for good. Such a bank could be restored only
// once the time of day had caught up with the backup.
func TestBackupOfAJournalThatIsAheadIsRestoredIfTheClockIsAccepted(t *testing.T) {
	r, _ := backedUp(t)
	ahead, err := (&journal.Batch{Version: journal.Version, StampMs: later().Add(8 * time.Hour).UnixMilli(), Commands: []*command.Command{customer(2)}}).MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Propose(ahead).Wait(); err != nil {
		t.Fatal(err)
	}
	cfg := restoring(t, take(t, r))
	if _, err := Restore(cfg); err == nil || !strings.Contains(err.Error(), "--accept-clock") {
		t.Errorf("a journal that is ahead was restored, or nothing says how: %v", err)
	}
	cfg.AcceptClock = true
	if _, err := Restore(cfg); err != nil {
		t.Error(err)
	}
}

// member returns a backup of node 2, which has a cluster with two others.
func member(t testing.TB) []byte {
	t.Helper()
	config, _ := testConfig(t, t.TempDir())
	config.Node, config.Cluster = 2, "bank-2"
	r := start(t, config)
	for node := range uint32(3) {
		propose(t, r, &command.Command{Id: commandID('m', uint64(node)), Body: &command.Command_PutNode{PutNode: &command.PutNode{
			Node: node + 1, Role: command.Role_ROLE_COORDINATOR, Address: addressOf(journal.NodeID(node + 1)),
		}}})
	}
	return take(t, r)
}

func TestRestoredClusterNodeIsTheOnlyMemberAndHasANewDiskID(t *testing.T) {
	cfg := restoring(t, member(t))
	restored, err := Restore(cfg)
	if err != nil {
		t.Fatal(err)
	}
	config, _ := testConfig(t, cfg.Dir)
	if _, err := Open(config); !errors.Is(err, ErrOtherNode) {
		t.Fatalf("opened as another node: %v", err)
	}
	config.Node, config.Cluster = 2, "bank-2"
	r := start(t, config)
	propose(t, r, customer(9))
	members := r.Members()
	if len(members) != 1 || members[0].Node != 2 || !members[0].Voter || members[0].Disk == "" || members[0].Disk != r.directory.identity.disk {
		t.Errorf("the members are %+v", members)
	}
	if r.Waiting() != nil {
		t.Errorf("the node still waits: %v", r.Waiting())
	}
	r.View(func(m *journal.Machine) {
		for _, n := range m.Membership().Nodes {
			if n.Member() != (n.ID == 2) {
				t.Errorf("node %d is a member: %v", n.ID, n.Member())
			}
		}
		if next := m.Membership().NextNode; next != restored.NodesAbove+1 || next <= 4+NodesSkipped {
			t.Errorf("the next node gets number %d, above %d", next, restored.NodesAbove)
		}
	})
}

// After the backup, the token may have been used up, or somebody who should not have it may have copied it.
func TestJoinTokensOfABackupAdmitNobodyAfterItsRestore(t *testing.T) {
	config, _ := testConfig(t, t.TempDir())
	config.Cluster = "bank"
	r := start(t, config)
	token := []byte("12345678")
	var now journal.Millis
	r.View(func(m *journal.Machine) { now = m.Now() })
	enrol := func(r *Replica, key byte) journal.Verdict {
		t.Helper()
		lead(t, r)
		outcome, err := r.Propose(encode(t, &command.Command{Id: commandID('e', uint64(key)), Body: &command.Command_Enrol{Enrol: &command.Enrol{
			Token: token, Key: bytes.Repeat([]byte{key}, 32), Address: addressOf(9),
		}}})).Wait()
		if err != nil {
			t.Fatal(err)
		}
		return outcome.Results[0].Verdict
	}
	propose(t, r, &command.Command{Id: commandID('t', 1), Body: &command.Command_PutToken{PutToken: &command.PutToken{
		Id: token, Hash: make([]byte, 32), Role: command.Role_ROLE_COORDINATOR, ExpiresMs: int64(max(now, epoch)) + 3_600_000, Uses: 2,
	}}})
	if got := enrol(r, 1); got != journal.Done {
		t.Fatal(got)
	}
	cfg := restoring(t, take(t, r))
	if _, err := Restore(cfg); err != nil {
		t.Fatal(err)
	}
	config.Dir = cfg.Dir
	if got := enrol(start(t, config), 2); got != journal.NotFound {
		t.Errorf("a token from before the restore: %v", got)
	}
}

// A removed node's number is never used again, not even by the node itself: nobody would let it in.
func TestRestoredBackupOfARemovedNodeIsANewMember(t *testing.T) {
	config, _ := testConfig(t, t.TempDir())
	config.Node, config.Cluster = 2, "bank-2"
	r := start(t, config)
	for node := range uint32(2) {
		propose(t, r, &command.Command{Id: commandID('m', uint64(node)), Body: &command.Command_PutNode{PutNode: &command.PutNode{
			Node: node + 1, Role: command.Role_ROLE_COORDINATOR, Address: addressOf(journal.NodeID(node + 1)),
		}}})
	}
	propose(t, r, &command.Command{Id: commandID('r', 2), Body: &command.Command_RemoveNode{RemoveNode: &command.RemoveNode{Node: 2}}})
	cfg := restoring(t, take(t, r))
	restored, err := Restore(cfg)
	if err != nil {
		t.Fatal(err)
	}
	config.Dir, config.Node = cfg.Dir, restored.Node
	again := start(t, config)
	propose(t, again, customer(9))
	if members := again.Members(); len(members) != 1 || members[0].Node != restored.Node || !members[0].Voter {
		t.Errorf("the members are %+v", members)
	}
	again.View(func(m *journal.Machine) {
		if next := m.Membership().NextNode; next != restored.Node {
			t.Errorf("the first leader cannot record node %d: the next node gets number %d", restored.Node, next)
		}
	})
}

// A node that joined after the backup, or after it was restored for the first time, may still run.
func TestTwoRestoresOfABackupShareNoNodeNumber(t *testing.T) {
	backup, at := member(t), later()
	var above []journal.NodeID
	for range 2 {
		cfg := restoring(t, backup)
		cfg.Now, cfg.DryRun = func() time.Time { return at }, true
		restored, err := Restore(cfg)
		if err != nil {
			t.Fatal(err)
		}
		above = append(above, restored.NodesAbove)
		at = at.Add(time.Minute)
	}
	if above[1] < above[0]+60 {
		t.Errorf("the numbers begin above %d, and above %d a minute later", above[0], above[1])
	}
}

func TestDamagedBackupIsRefusedAndNothingIsWritten(t *testing.T) {
	_, backup := backedUp(t)
	refused := func(what string, damaged []byte, want error, words ...string) {
		t.Helper()
		if _, err := CheckBackup(bytes.NewReader(damaged)); !errors.Is(err, want) {
			t.Errorf("%s: checking gave %v, want %v", what, err, want)
		}
		cfg := restoring(t, damaged)
		_, err := Restore(cfg)
		if !errors.Is(err, want) {
			t.Errorf("%s: restoring gave %v, want %v", what, err, want)
			return
		}
		for _, word := range append(words, cfg.Name) {
			if !strings.Contains(err.Error(), word) {
				t.Errorf("%s: the error does not say %q: %v", what, word, err)
			}
		}
		if _, err := os.Lstat(cfg.Dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the directory was created (%v)", what, err)
		}
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for range 60 {
		flipped := bytes.Clone(backup)
		at := rng.IntN(len(flipped))
		if at == len(backupMagic)+1 || at == len(backupMagic) {
			continue // the version could become a newer one
		}
		flipped[at] ^= 1 << rng.IntN(8)
		refused("one bit", flipped, ErrBackup, "byte")
		cut := rng.IntN(len(backup))
		refused("cut off", backup[:cut], ErrBackup, "it ends at byte")
	}
	refused("cut off by one byte", backup[:len(backup)-1], ErrBackup, "it ends at byte")
	refused("extra bytes after its end", append(bytes.Clone(backup), 0), ErrBackup, "follows its end")
	refused("empty", nil, ErrBackup, "byte 0")
	refused("another file", []byte("#!/bin/sh\necho this is no backup at all"), ErrBackup, "netbank backup")
	newer := bytes.Clone(backup)
	newer[len(backupMagic)+1] = BackupVersion + 1
	refused("a newer format", newer, ErrBackupNewer, "format 2", "later one")
}

// sealBackup returns a backup with the given header and stream, and correct checksums.
func sealBackup(header string, stream []byte) []byte {
	b := binary.BigEndian.AppendUint16([]byte(backupMagic), BackupVersion)
	b = binary.BigEndian.AppendUint32(b, uint32(len(header)))
	b = append(b, header...)
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	b = append(b, stream...)
	sum := sha256.Sum256(b)
	return append(b, sum[:]...)
}

func TestBackupWithInvalidContentsIsRefusedDespiteValidChecksums(t *testing.T) {
	stream := streamOf(t, sample)
	f := func(header, word string) {
		t.Helper()
		backup := sealBackup(header, stream)
		if _, err := CheckBackup(bytes.NewReader(backup)); word == "" && err != nil || word != "" && (!errors.Is(err, ErrBackup) || !strings.Contains(err.Error(), word)) {
			t.Errorf("%s: %v, want %q", header, err, word)
		}
	}
	size := len(stream)
	good := `{"node":1,"index":5,"term":2,"stampMs":1,"takenMs":2,"streamBytes":` + itoa(size) + `}`
	f(good, "")
	f(strings.Replace(good, `"node":1`, `"node":0`, 1), "counted from 1")
	f(strings.Replace(good, `"term":2`, `"term":0`, 1), "counted from 1")
	f(strings.Replace(good, `"stampMs":1`, `"stampMs":-1`, 1), "1970")
	f(strings.Replace(good, itoa(size), itoa(size-1), 1), "ends at byte")
	f(strings.Replace(good, itoa(size), itoa(size+1), 1), "follows its end")
	f(strings.Replace(good, itoa(size), "-1", 1), "limits")
	f(strings.Replace(good, `{`, `{"cluster":"a b",`, 1), "cluster id")
	f(strings.Replace(good, `{`, `{"kekId":"`+strings.Repeat("x", BackupTextBytesMax+1)+`",`, 1), "longer than")
	f(strings.Replace(good, `{`, `{"more":1,`, 1), "more")
	f(good+"{}", "follows it")
	f(`[]`, "header")

	// The frames are complete, but contain no live set.
	cfg := restoring(t, sealBackup(good, stream))
	if _, err := Restore(cfg); !errors.Is(err, ErrBackup) || !strings.Contains(err.Error(), "live set") {
		t.Errorf("no live set: %v", err)
	}

	// Operators who go back to an older version would look for another backup if this one were called damaged.
	stream = streamOf(t, map[string]string{liveName: "NBJRNL\xff\xff"})
	cfg = restoring(t, sealBackup(`{"writer":"netbank 2.0","node":1,"index":5,"term":2,"stampMs":1,"takenMs":2,"streamBytes":`+itoa(len(stream))+`}`, stream))
	if _, err := Restore(cfg); !errors.Is(err, ErrBackupNewer) || !strings.Contains(err.Error(), "(netbank 2.0); run that version") {
		t.Errorf("a live set of a newer version: %v", err)
	}
}

func itoa(n int) string { return strconv.Itoa(n) }

func TestBackupIsRestoredOnlyIntoAnEmptyDirectory(t *testing.T) {
	t.Parallel()
	_, backup := backedUp(t)
	f := func(want error, make func(dir string)) {
		t.Helper()
		cfg := restoring(t, backup)
		if err := os.Mkdir(cfg.Dir, 0o700); err != nil {
			t.Fatal(err)
		}
		make(cfg.Dir)
		before := listing(t, cfg.Dir)
		cfg.DryRun = true
		if _, err := Restore(cfg); !errors.Is(err, want) {
			t.Errorf("a dry run gave %v, want %v", err, want)
		}
		if after := listing(t, cfg.Dir); after != before {
			t.Errorf("a dry run left %s, there was %s", after, before)
		}
		cfg.DryRun = false
		if _, err := Restore(cfg); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
		if want != nil {
			if after := listing(t, cfg.Dir); after != before {
				t.Errorf("the refusal left %s, there was %s", after, before)
			}
			return
		}
		config, _ := testConfig(t, cfg.Dir)
		start(t, config)
		if _, err := Restore(cfg); !errors.Is(err, ErrNotEmpty) {
			t.Errorf("restored over an existing journal: %v", err)
		}
	}
	write := func(name string) func(string) {
		return func(dir string) {
			if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	f(nil, func(string) {})
	f(nil, write(lockName))
	f(nil, func(dir string) { _ = os.Mkdir(filepath.Join(dir, lostAndFound), 0o700) })
	f(ErrNotEmpty, write("a file"))
	f(ErrNotEmpty, write(versionName))
	f(ErrNotEmpty, func(dir string) { _ = os.Mkdir(filepath.Join(dir, logName), 0o700) })
	f(nil, func(dir string) { // the remains of a restore that was killed
		write(restoringName)(dir)
		_ = os.MkdirAll(filepath.Join(dir, snapshotsName, "x", pebbleName), 0o700)
		_ = os.MkdirAll(filepath.Join(dir, logName), 0o700)
		write(filepath.Join(logName, "00000000000000000001-0000000000000001.wal"))(dir)
	})
	f(ErrNotEmpty, func(dir string) { write(restoringName)(dir); write(versionName)(dir) })
	f(ErrUnwritable, func(dir string) { os.Remove(dir); write("")(dir) })
}

// Operators restore as root into the state directory of a service that does not run as root.
func TestWhatRootRestoresBelongsToTheOwnerOfTheDirectory(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	_, backup := backedUp(t)
	const user, group = 54321, 54322
	for name, prepare := range map[string]func(dir string) string{
		"in the state directory":     func(dir string) string { return filepath.Dir(dir) },
		"into an existing directory": func(dir string) string { _ = os.Mkdir(dir, 0o700); return dir },
	} {
		cfg := restoring(t, backup)
		if err := os.Chown(prepare(cfg.Dir), user, group); err != nil {
			t.Fatal(err)
		}
		if _, err := Restore(cfg); err != nil {
			t.Fatal(err)
		}
		_ = filepath.WalkDir(cfg.Dir, func(path string, _ fs.DirEntry, err error) error {
			if owner := ownerOf(path); err != nil || owner.Uid != user || owner.Gid != group {
				t.Errorf("%s: %s belongs to %d:%d: %v", name, strings.TrimPrefix(path, cfg.Dir), owner.Uid, owner.Gid, err)
			}
			return nil
		})
	}
}

func listing(t testing.TB, dir string) string {
	t.Helper()
	var all []string
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		all = append(all, strings.TrimPrefix(path, dir))
		return err
	})
	return strings.Join(all, " ")
}

// A directory with an incomplete restore, running or killed, is not accepted as a data directory.
func TestInterruptedRestoreIsNotAcceptedAsADataDirectory(t *testing.T) {
	_, backup := backedUp(t)
	cfg := restoring(t, backup)
	if _, err := Restore(cfg); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(cfg.Dir, versionName)); err != nil {
		t.Fatal(err)
	}
	config, _ := testConfig(t, cfg.Dir)
	if _, err := Open(config); !errors.Is(err, ErrDamaged) {
		t.Errorf("Open returned %v", err)
	}
}

func TestOnlyOneBackupRunsAtATime_AndItSurvivesLaterSnapshots(t *testing.T) {
	r, first := backedUp(t)
	b, err := r.Backup("", "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Backup("", ""); !errors.Is(err, ErrBackupRuns) {
		t.Errorf("a second backup: %v", err)
	}
	rng, n := rand.New(rand.NewPCG(3, 3)), uint64(10)
	for range SnapshotsKept + 1 { // so that the backup's snapshot is replaced
		steps(t, r, rng, &n, 3)
		if err := r.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	var out bytes.Buffer
	if _, err := b.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	if header, err := CheckBackup(&out); err != nil || header != b.Header() {
		t.Errorf("%+v, %v", header, err)
	}
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	left, _ := filepath.Glob(filepath.Join(r.snapshots.path, "*"+unfinished))
	if len(left) > 0 {
		t.Errorf("unfinished files were left: %v", left)
	}
	if next := take(t, r); len(next) <= len(first) {
		t.Errorf("the next backup has %d bytes, the first had %d", len(next), len(first))
	}
}

// tooSmall is a disk with room for a number of bytes.
type tooSmall struct{ room int }

func (w *tooSmall) Write(p []byte) (int, error) {
	if len(p) > w.room {
		n := w.room
		w.room = 0
		return n, io.ErrShortWrite
	}
	w.room -= len(p)
	return len(p), nil
}

func TestFailedBackupReturnsAnErrorAndDoesNotHarmTheNode(t *testing.T) {
	r, whole := backedUp(t)
	for _, room := range []int{0, 10, 200, len(whole) / 2, len(whole) - 1} {
		b, err := r.Backup("netbank test", "0123456789abcdef")
		if err != nil {
			t.Fatal(err)
		}
		if n, err := b.WriteTo(&tooSmall{room}); err == nil || n > int64(room) {
			t.Errorf("with room for %d of %d bytes: %d were written, %v", room, len(whole), n, err)
		}
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
	}
	propose(t, r, customer(50))
	if _, err := CheckBackup(bytes.NewReader(take(t, r))); err != nil {
		t.Error(err)
	}
}

func TestEmptyJournalCannotBeBackedUp(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	if _, err := start(t, cfg).Backup("", ""); !errors.Is(err, ErrNoJournal) {
		t.Error(err)
	}
}

// EverythingIsBounded: whatever a file contains, reading it takes bounded memory and does not panic.
func FuzzBackup(f *testing.F) {
	dir, files := writeSnapshot(f, sample)
	r := newStreamReader(dir, files)
	defer r.Close()
	stream, err := io.ReadAll(r)
	if err != nil {
		f.Fatal(err)
	}
	header := `{"cluster":"c","node":1,"index":5,"term":2,"stampMs":1,"takenMs":2,"streamBytes":` + itoa(len(stream)) + `,"kekId":"00","writer":"w"}`
	whole := sealBackup(header, stream)
	f.Add(whole)
	f.Add(whole[:len(whole)-1])
	f.Add(append(bytes.Clone(whole), 1))
	f.Add(sealBackup("{}", stream))
	f.Add(sealBackup(header, nil))
	f.Add([]byte(backupMagic))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, text []byte) {
		h, err := CheckBackup(bytes.NewReader(text))
		switch {
		case err == nil && int64(len(text)) < h.StreamBytes:
			t.Errorf("accepted, although it is shorter than its header says: %+v", h)
		case err == nil && h.check() != nil:
			t.Errorf("accepted with the invalid header %+v", h)
		case err != nil && !errors.Is(err, ErrBackup) && !errors.Is(err, ErrBackupNewer):
			t.Errorf("the error is neither ErrBackup nor ErrBackupNewer: %v", err)
		}
	})
}

func BenchmarkCheckBackup(b *testing.B) {
	_, backup := backedUp(b)
	b.SetBytes(int64(len(backup)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := CheckBackup(bytes.NewReader(backup)); err != nil {
			b.Fatal(err)
		}
	}
}
