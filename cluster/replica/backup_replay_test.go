package replica

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// replayOf is the outcome of a replay.
type replayOf struct {
	Replayed
	err       error
	backup    []byte
	digest    [64]byte
	customers int
}

// replaying runs a replay, and checks that it leaves no files, and a whole backup or none.
func replaying(t *testing.T, cfg ReplayConfig, run func(ReplayConfig, io.Writer) (Replayed, error)) (got replayOf) {
	t.Helper()
	inspect := cfg.Inspect
	cfg.Scratch, cfg.Logger, cfg.Inspect = t.TempDir(), testLogger(), func(m *journal.Machine) {
		if got.digest, got.customers = digestOfMachine(t, m), m.Counts().Customers; inspect != nil {
			inspect(m)
		}
	}
	var out bytes.Buffer
	got.Replayed, got.err = run(cfg, &out)
	got.backup = out.Bytes()
	if left, err := os.ReadDir(cfg.Scratch); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v (%v)", left, err)
	}
	if got.err != nil && out.Len() > 0 {
		t.Errorf("%d bytes were written before %v", out.Len(), got.err)
	} else if h, err := CheckBackup(&out); got.err == nil && (err != nil || h != got.Header) {
		t.Errorf("the backup has the header %+v, want %+v (%v)", h, got.Header, err)
	}
	return got
}

func fromDirectory(t *testing.T, cfg ReplayConfig, dir string) replayOf {
	t.Helper()
	before := contents(t, dir)
	got := replaying(t, cfg, func(cfg ReplayConfig, out io.Writer) (Replayed, error) {
		return ReplayDirectory(t.Context(), cfg, dir, out)
	})
	if !maps.Equal(before, contents(t, dir)) {
		t.Error("the data directory was changed")
	}
	return got
}

func contents(t *testing.T, dir string) map[string][32]byte {
	t.Helper()
	all := make(map[string][32]byte)
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var text []byte
		if err == nil && !entry.IsDir() {
			text, err = os.ReadFile(path)
		}
		all[path] = sha256.Sum256(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// batchAt encodes a batch of term 2, so many milliseconds after epoch.
func batchAt(t *testing.T, after journal.Millis, commands ...*command.Command) []byte {
	t.Helper()
	entry, err := (&journal.Batch{Version: journal.VersionNewest, Term: 2, StampMs: int64(epoch + after), Commands: commands}).MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	return entry
}

func yielding(entries []LogEntry, last error) iter.Seq2[LogEntry, error] {
	return func(yield func(LogEntry, error) bool) {
		for _, e := range entries {
			if !yield(e, nil) {
				return
			}
		}
		if last != nil {
			yield(LogEntry{}, last)
		}
	}
}

func TestReplay_ReachesTheStateOfTheNode_OrStopsWhereItIsTold(t *testing.T) {
	t.Parallel()
	r, backup := backedUp(t)
	base, _ := ReadBackupHeader(bytes.NewReader(backup))
	entries := []LogEntry{{Index: base.Index, Term: base.Term, Data: encode(t, customer(99))}} // the backup has it
	digests := [][64]byte{digest(t, r)}
	for i := range journal.Millis(3) {
		data := batchAt(t, 10*(i+1), customer(uint64(2+i)), create(uint64(3+i)), cancel(uint64(3+i)))
		outcome, err := r.Propose(data).Wait()
		if err != nil {
			t.Fatal(err)
		}
		entries, digests = append(entries, LogEntry{outcome.Index, outcome.Term, data}), append(digests, digest(t, r))
	}
	f := func(until journal.Millis, last error) replayOf {
		t.Helper()
		return replaying(t, ReplayConfig{Until: until}, func(cfg ReplayConfig, out io.Writer) (Replayed, error) {
			return Replay(t.Context(), cfg, bytes.NewReader(backup), yielding(entries, last), out)
		})
	}
	reaches := func(got replayOf, n int, cut bool) {
		t.Helper()
		if got.err != nil || got.digest != digests[n] || got.Header.Index != entries[n].Index || got.Cut != cut || got.Snapshot != base.Index {
			t.Errorf("got %+v at entry %d (%v), want the state after entry %d", got.Replayed, got.Header.Index, got.err, entries[n].Index)
		}
	}
	missing := errors.New("part 7 is missing")
	reaches(f(0, nil), 3, false)
	reaches(f(epoch+99, nil), 3, false)
	reaches(f(epoch+20, nil), 2, true)
	reaches(f(epoch+19, missing), 1, true)
	reaches(f(epoch, nil), 0, true)
	reaches(f(epoch+30, missing), 3, true)
	for _, until := range []journal.Millis{0, epoch + 31} {
		if broken, ok := errors.AsType[*BrokenLogError](f(until, missing).err); !ok || *broken != (BrokenLogError{entries[3].Index, epoch + 30, missing}) {
			t.Errorf("until %d, a missing part gives %+v", until, broken)
		}
	}
	wantError(t, f(epoch-1, nil).err, ErrTooEarly)

	cfg := restoring(t, f(0, nil).backup)
	if _, err := Restore(cfg); err != nil {
		t.Fatal(err)
	}
	config, _ := testConfig(t, cfg.Dir)
	if restored := start(t, config); !has(restored, 4) || has(restored, 99) || payment(t, restored, 5) != payment(t, r, 5) {
		t.Error("the restored node does not have what was replayed")
	}

	newer, _ := (&journal.Batch{Version: journal.VersionNewest + 1}).MarshalVT()
	entries = append(entries, LogEntry{entries[3].Index + 1, base.Term, newer})
	wantError(t, f(0, nil).err, ErrBackupNewer)
	backup[len(backup)/2] ^= 1
	wantError(t, f(0, nil).err, ErrBackup)
}

func TestReplay_SaysThatItsDiskIsFull_AndCanBeInterrupted(t *testing.T) {
	_, backup := backedUp(t)
	cfg := ReplayConfig{Scratch: t.TempDir(), Logger: testLogger()}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := Replay(ctx, cfg, bytes.NewReader(backup), yielding(nil, nil), io.Discard)
	wantError(t, err, context.Canceled)
	cfg.Scratch = smallDisk(t, "8k")
	_, err = Replay(t.Context(), cfg, bytes.NewReader(backup), yielding(nil, nil), io.Discard)
	wantError(t, err, ErrScratch, cfg.Scratch)
}

// stoppedWith returns the directory of node 1 of so many voters, as every version leaves it: with the entries after the first
// configuration, and no note of what is committed.
func stoppedWith(t *testing.T, voters journal.NodeID, entries ...raft.Log) string {
	t.Helper()
	dir := t.TempDir()
	if err := errors.Join(writeWhole(dir, versionName, identity{node: 1}.encode()), os.Mkdir(filepath.Join(dir, logName), 0o700)); err != nil {
		t.Fatal(err)
	}
	var members raft.Configuration
	for node := range voters {
		members.Servers = append(members.Servers, raft.Server{Suffrage: raft.Voter, ID: serverID(node + 1)})
	}
	all := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members)}}
	for _, e := range entries {
		e.Index = uint64(len(all) + 1)
		all = append(all, &e)
	}
	log, err := openLog(filepath.Join(dir, logName), smallSegment, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(log.StoreLogs(all), log.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}

func inTerm(term uint64, data []byte) raft.Log {
	entry := withChecksum(data)
	entry.Term = term
	return entry
}

func TestReplayDirectory_AppliesOnlyWhatTheLogProvesToBeCommitted(t *testing.T) {
	t.Parallel()
	// A digit is an entry of that term with a new customer; b is a barrier, n Raft's own first entry of a term, x is damaged.
	f := func(voters journal.NodeID, log string, until journal.Millis) replayOf {
		t.Helper()
		var entries []raft.Log
		term := uint64(2)
		for i, kind := range log {
			switch kind {
			case 'b':
				entries = append(entries, inTerm(term, barrier()))
			case 'n':
				entries = append(entries, raft.Log{Type: raft.LogNoop, Term: term})
			case 'x':
				entries = append(entries, raft.Log{Term: term, Data: batchAt(t, 99, customer(99)), Extensions: []byte("1234")})
			default:
				term = uint64(kind - '0')
				entries = append(entries, inTerm(term, batchAt(t, journal.Millis(i), customer(uint64(i+1)))))
			}
		}
		return fromDirectory(t, ReplayConfig{Until: until}, stoppedWith(t, voters, entries...))
	}
	want := func(got replayOf, customers, tail int) {
		t.Helper()
		if got.err != nil || got.customers != customers || got.Tail.Entries != tail {
			t.Errorf("%d customers and the tail %+v (%v), want %d and %d entries", got.customers, got.Tail, got.err, customers, tail)
		}
	}
	want(f(3, "nb22222", 0), 3, 2)
	want(f(3, "nb222bbb", 0), 1, 5)
	want(f(3, "222334", 0), 1, 5) // no leader has packed a third entry after the first
	want(f(5, "22333", 0), 3, 2)
	want(f(1, "nb22b3", 0), 3, 0)
	wantError(t, f(3, "nb22", 0).err, ErrNoJournal)

	err := f(3, "22222x222", 0).err
	wantError(t, err, ErrDamaged, "entry 7")
	broken, _ := errors.AsType[*BrokenLogError](err)
	if got := f(3, "22222x222", broken.Reached); got.err != nil || got.customers != 3 || !got.Cut || len(got.Protections.Unread) != 1 {
		t.Errorf("until the damage: %d customers, %v", got.customers, got.err)
	}
}

// Rule 5: the references of grants in the tail may have gone to other payments, so the backup must not have those grants.
func TestRule5_TheTailIsListedAndOnlyTakesRightsAway(t *testing.T) {
	t.Parallel()
	ids := uint64(0)
	of := func(c *command.Command) *command.Command {
		ids++
		c.Id = commandID('t', ids)
		return c
	}
	block := func(customer uint64, on bool) *command.Command {
		b := &command.BlockCustomer{Customer: customer, On: on, Reason: "theft", Operator: "ann"}
		return of(&command.Command{Body: &command.Command_BlockCustomer{BlockCustomer: b}})
	}
	revoke := func(c *command.RevokeMandate) *command.Command {
		return of(&command.Command{Body: &command.Command_RevokeMandate{RevokeMandate: c}})
	}
	shop, payer, old := partner(), customer(1), block(6, true)
	shop.GetPutPartner().DebitMax, shop.GetPutPartner().Fingerprints = []*command.Money{{Minor: 50000, Currency: "CNY"}}, [][]byte{make([]byte, 32)}
	payer.GetPutCustomer().PhoneSealed = []byte("phone")
	certain := []*command.Command{shop, payer, customer(2), customer(3), customer(4), customer(5), customer(6), block(5, true), old, block(6, false)}
	password, phone := sha256.Sum256(make([]byte, 100)), sha256.Sum256([]byte("phone"))
	certain = append(certain, of(&command.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: 1, Checked: password[:]}}}))
	for n := range uint64(3) {
		certain = append(certain, of(&command.Command{Body: &command.Command_CreateMandate{CreateMandate: &command.CreateMandate{
			Request: create(n + 1).GetCreatePayment(), ValidTo: int32(journal.DayOf(epoch, 0) + 30), Limits: []*command.PeriodicLimit{{Minor: 50000}},
		}}}))
	}
	m := journal.New(journal.NewMemoryStore(), journal.DefaultLimits())
	if _, _, err := m.Apply(2, &journal.Batch{Version: journal.VersionNewest, StampMs: int64(epoch), Commands: certain}, nil, nil); err != nil {
		t.Fatal(err)
	}
	access, _ := m.Access(1)
	for n := range uint64(3) {
		id, session := paymentID(n+1), uint64(access.Epoch)
		mandate, _ := m.Mandate(journal.MandateID(id))
		terms := mandate.TermsHash()
		certain = append(certain,
			of(&command.Command{Body: &command.Command_SendCode{SendCode: &command.SendCode{Customer: 1, SessionEpoch: session, Subject: id, Number: 7}}}),
			of(&command.Command{Body: &command.Command_ConsentMandate{ConsentMandate: &command.ConsentMandate{
				MandateId: id, Customer: 1, SessionEpoch: session, SessionExpiresMs: int64(epoch) + 60_000, TermsHash: terms[:],
				DebtorAccount: "6200000000000001", Proof: &command.Proof{Factor: command.Factor_FACTOR_MESSAGE, Step: 7, SentTo: phone[:]},
			}}}))
	}
	debit := journal.NewExpressID(epoch, 1, journal.PaymentID(paymentID(3)), []byte("key"))
	dir := stoppedWith(t, 3, inTerm(2, batchAt(t, 0, certain...)), inTerm(2, batchAt(t, 1,
		of(&command.Command{Body: &command.Command_Express{Express: &command.Express{
			PaymentId: debit[:], Node: 1, Incarnation: 1, Partner: 1, Parent: paymentID(3), AmountMinor: 500, Currency: "CNY",
		}}}),
		customer(7), block(2, true), block(5, false), old,
		of(&command.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: 1}}}),
		of(&command.Command{Body: &command.Command_Freeze{Freeze: &command.Freeze{Customer: 3, Checked: password[:]}}}),
		of(&command.Command{Body: &command.Command_Freeze{Freeze: &command.Freeze{Customer: 5, Checked: password[:]}}}),
		of(&command.Command{Body: &command.Command_RecoverCustomer{RecoverCustomer: &command.RecoverCustomer{
			Customer: 4, PasswordSealed: []byte("new"), CodeDigest: make([]byte, journal.ResetDigestSize), Reason: "theft", Operator: "ann",
		}}}),
	)), inTerm(2, batchAt(t, 2,
		revoke(&command.RevokeMandate{MandateId: paymentID(1), Partner: 1}),
		revoke(&command.RevokeMandate{MandateId: paymentID(2), Customer: 1, SessionEpoch: uint64(access.Epoch) + 1}), // it began in the tail
		revoke(&command.RevokeMandate{MandateId: paymentID(3), Customer: 2, SessionEpoch: 1}),                        // not this customer's
		of(&command.Command{Body: &command.Command_LockPartner{LockPartner: &command.LockPartner{Partner: 1, On: true, Reason: "leak", Operator: "ann"}}}),
	)))
	got := fromDirectory(t, ReplayConfig{Inspect: func(m *journal.Machine) {
		var blocked []journal.CustomerID
		page, _, _ := m.Blocked(0, 10)
		for _, b := range page {
			blocked = append(blocked, b.ID)
		}
		c, left := m.Counts(), m.MandatesOf(1)
		if !slices.Equal(blocked, []journal.CustomerID{2, 3, 4, 5}) || !m.LockedOut(1) || len(left) != 1 || left[0].ID != journal.MandateID(paymentID(3)) {
			t.Errorf("blocked are %v, locked is %v, in force are %+v", blocked, m.LockedOut(1), left)
		}
		if both := m.Blocks(5); len(both) != 2 || both.Freeze() == nil {
			t.Errorf("a blocked customer who freezes has %v", both)
		}
		if c.Customers != 6 || c.References != 0 || c.Unresolved != 0 || m.Now() != epoch {
			t.Errorf("the tail was applied: %+v at %d", c, m.Now())
		}
	}}, dir)
	if got.err != nil {
		t.Fatal(got.err)
	}
	if want := []TailGrant{{debit.String(), "debit", 500, "CNY"}}; !slices.Equal(got.Tail.Grants, want) || len(got.Tail.Repeated) != 7 {
		t.Errorf("the tail is %+v", got.Tail)
	}
}

// A power cut destroys two of three disks. The third node is restarted, and then stopped.
func TestReplayDirectory_TheLastDiskHasAllThatItsNodeApplied(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		leader := c.leader()
		last := c.others(leader)[0]
		for n := range uint64(3) {
			c.acknowledge(n + 1)
			c.same()
			if n < 2 {
				if err := last.Snapshot(); err != nil {
					t.Fatal(err)
				}
			}
		}
		want, dir := digest(t, last.Replica), last.cfg.Dir
		_, err := ReplayDirectory(t.Context(), ReplayConfig{Scratch: t.TempDir()}, dir, io.Discard)
		wantError(t, err, ErrLocked)
		for node := range c.nodes {
			c.stop(node)
		}
		_, err = c.open(last.cfg.Node).Backup("", "")
		wantError(t, err, ErrNotApplied)
		c.stop(last.cfg.Node)

		whole := func() replayOf {
			t.Helper()
			got := fromDirectory(t, ReplayConfig{}, dir)
			if got.err != nil || got.digest != want || got.Header.Node != last.cfg.Node || got.Header.Cluster != "test" {
				t.Fatalf("%+v with %d customers: %v", got.Header, got.customers, got.err)
			}
			return got
		}
		first := whole()
		snapshots, _ := filepath.Glob(filepath.Join(dir, snapshotsName, "0*", liveName))
		if err := os.WriteFile(slices.Max(snapshots), []byte("damaged"), 0o600); err != nil {
			t.Fatal(err)
		}
		if second := whole(); second.Snapshot == 0 || second.Snapshot >= first.Snapshot {
			t.Errorf("with a damaged snapshot at %d, the replay began at %d", first.Snapshot, second.Snapshot)
		}
		if err := os.WriteFile(filepath.Join(dir, committedName), []byte(strings.Repeat("\x01", 12)), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := fromDirectory(t, ReplayConfig{}, dir); got.err != nil || got.customers != 2 {
			t.Errorf("with a damaged note: %d customers, %v", got.customers, got.err)
		}
		_, err = ReplayDirectory(t.Context(), ReplayConfig{}, t.TempDir(), io.Discard)
		wantError(t, err, ErrNoJournal, "coordinator")
	})
}

// A leader that is cut off has entries that the others replace.
func TestReplayDirectory_LeavesOutWhatALeaderCouldNotCommit(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.acknowledge(1)
		leader := c.leader()
		c.part(leader.cfg.Node)
		for _, f := range []Future{leader.Propose(encode(t, customer(2))), leader.Propose(encode(t, customer(3)))} {
			if _, err := f.Wait(); err == nil {
				t.Fatal("an entry was committed without a quorum")
			}
		}
		c.stop(leader.cfg.Node)
		if got := fromDirectory(t, ReplayConfig{}, leader.cfg.Dir); got.err != nil || got.customers != 1 {
			t.Errorf("%d customers, %v", got.customers, got.err)
		}
	})
}
