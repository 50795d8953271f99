package replica

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestEmptyDirectoryBecomesAClusterOfOneNode(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	r := start(t, cfg)
	propose(t, r, partner(), create(1))
	outcome := propose(t, r, cancel(1))
	if len(outcome.Changes) != 1 || outcome.Changes[0].To != journal.StateCancelled {
		t.Fatalf("changes %+v", outcome.Changes)
	}
	stats := r.Stats()
	if !stats.Leading || stats.AppliedIndex != outcome.Index || stats.Term != outcome.Term || stats.CommitIndex < outcome.Index || stats.LogBytes == 0 {
		t.Fatalf("the statistics %+v do not match entry %d of term %d", stats, outcome.Index, outcome.Term)
	}
}

func TestOnAppliedReportsEveryEntryInOrderWithItsResults(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	var mu sync.Mutex
	var seen []uint64
	cfg.OnApplied = func(a Applied) {
		if len(a.Batch.Commands) == 0 {
			return // a barrier
		}
		mu.Lock()
		defer mu.Unlock()
		seen = append(seen, a.Index)
		if a.Stamp != epoch || len(a.Results) != len(a.Batch.Commands) {
			t.Errorf("stamp %d, %d results of %d commands", a.Stamp, len(a.Results), len(a.Batch.Commands))
		}
	}
	r := start(t, cfg)
	var want []uint64
	var futures []Future
	for n := range uint64(20) {
		futures = append(futures, r.Propose(encode(t, customer(2*n+1), customer(2*n+2))))
	}
	for _, f := range futures {
		outcome, err := f.Wait()
		if err != nil || len(outcome.Results) != 2 {
			t.Fatal(outcome, err)
		}
		want = append(want, outcome.Index)
	}
	mu.Lock()
	defer mu.Unlock()
	if !slices.Equal(seen, want) || !slices.IsSorted(want) {
		t.Fatalf("applied %v, answered %v", seen, want)
	}
}

func TestRefusedProposalIsNeverAppended(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	r := start(t, cfg)
	f := func(entry []byte, want error) {
		t.Helper()
		before := r.Stats().LastIndex
		if _, err := r.Propose(entry).Wait(); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
		if after := r.Stats().LastIndex; after != before {
			t.Errorf("the log grew from %d to %d", before, after)
		}
	}
	f(nil, ErrEntry)
	f(make([]byte, EntryBytesMax+1), ErrEntry)
	f([]byte("no batch"), ErrEntry)
	newer, err := (&journal.Batch{Version: journal.VersionNewest + 1}).MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	f(newer, ErrEntry)
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	f(encode(t, partner()), ErrClosed)
}

func TestFollowerRefusesProposalsAndBarriers(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	cfg.Cluster, cfg.Beginning = "test", Joining
	_, cfg.Transport = raft.NewInmemTransport("node-1")
	r, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if _, err := r.Propose(encode(t, partner())).Wait(); !errors.Is(err, ErrNotLeader) {
		t.Errorf("propose: %v", err)
	}
	if _, err := r.Barrier(time.Second); !errors.Is(err, ErrNotLeader) {
		t.Errorf("barrier: %v", err)
	}
	if _, leading := r.Leadership(); leading {
		t.Error("the node claims to lead")
	}
}

// steps applies random commands. n numbers them throughout the test.
func steps(t *testing.T, r *Replica, rng *rand.Rand, n *uint64, count int) {
	t.Helper()
	for range count {
		batch := make([]*command.Command, 0, 8)
		for range 1 + rng.IntN(4) {
			*n++
			batch = append(batch, customer(*n), create(*n))
			if rng.IntN(2) == 0 {
				batch = append(batch, cancel(*n))
			}
		}
		propose(t, r, batch...)
	}
}

func TestRestartIsSnapshotPlusReplay(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		rng := rand.New(rand.NewPCG(seed, 2))
		cfg, log := testConfig(t, t.TempDir())
		r := start(t, cfg)
		propose(t, r, partner())
		var n uint64
		for range 8 {
			steps(t, r, rng, &n, 1+rng.IntN(6))
			if rng.IntN(2) == 0 {
				if err := r.Snapshot(); err != nil {
					t.Fatal(err)
				}
				steps(t, r, rng, &n, rng.IntN(3))
			}
			want := digest(t, r)
			if rng.IntN(2) == 0 {
				if err := r.Close(); err != nil {
					t.Fatal(err)
				}
			} else { // killed: nothing is closed, and the next process finds what is on disk
				crashed := t.TempDir()
				copyTree(t, cfg.Dir, crashed)
				cfg.Dir = crashed
			}
			litter(t, cfg.Dir)
			r = start(t, cfg)
			if digest(t, r) != want {
				t.Fatalf("seed %d: the state is different after a restart\n%s", seed, log)
			}
		}
	}
}

// With the race detector, this proves that readers, snapshots and entries do not interfere with each other.
func TestReadersSeeOnlyCompleteEntriesDuringSnapshots(t *testing.T) {
	t.Parallel()
	cfg, _ := testConfig(t, t.TempDir())
	r := start(t, cfg)
	propose(t, r, partner())
	stop := make(chan struct{})
	var others sync.WaitGroup
	beside := func(f func()) {
		others.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
					f()
				}
			}
		})
	}
	beside(func() {
		r.View(func(m *journal.Machine) {
			// Each entry adds one customer and one payment.
			counts := m.Counts()
			if counts.Customers != counts.Open {
				t.Errorf("%d customers and %d payments, so an entry was visible in part", counts.Customers, counts.Open)
			}
			m.Customer("customer000001")
		})
	})
	beside(func() { r.Stats() })
	beside(func() {
		if err := r.Snapshot(); err != nil {
			t.Error(err)
		}
	})
	for n := range uint64(40) {
		propose(t, r, customer(n+1), create(n+1))
	}
	close(stop)
	others.Wait()
	if r.Stats().Snapshots == 0 {
		t.Error("no snapshot was taken, so this test checks less than it should")
	}
}

// litter creates the files that a killed process may leave behind.
func litter(t *testing.T, dir string) {
	t.Helper()
	for _, name := range []string{"state/7/000004.sst", "snapshots/checkpoint-1.tmp/000004.sst", "snapshots/00000000000000000009-00000000000000000001-00000000000001.tmp/live"} {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("unfinished"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// openTestLog opens the log of a closed replica.
func openTestLog(t *testing.T, dir string) *wal.WAL {
	t.Helper()
	log, err := openLog(filepath.Join(dir, logName), smallSegment, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// Disks change what they hold, and most file systems do not notice. The damaged entry can still be decoded, and was
// applied.
func TestDamagedEntryOfTheLogIsNotApplied(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	r := start(t, cfg)
	propose(t, r, customer(1))
	propose(t, r, customer(2))
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cfg.Dir, logName)
	path := filepath.Join(dir, newestSegment(t, dir))
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if damaged := bytes.Replace(text, []byte("customer000001"), []byte("customer000003"), 1); bytes.Equal(damaged, text) {
		t.Fatal("the entry is not in the newest segment")
	} else if err := os.WriteFile(path, damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	again, err := Open(cfg)
	if err == nil {
		again.Close()
	}
	wantError(t, err, ErrDamaged, "checksum", "restore a backup")
}

// A follower deletes entries that another leader has replaced. After that, raft-wal v0.4.0 could not open its log.
func TestRestartAfterTheEndOfTheLogWasTruncated(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	r := start(t, cfg)
	propose(t, r, partner())
	for n := range uint64(50) {
		propose(t, r, customer(n+1))
	}
	want := digest(t, r)
	last := r.Stats().LastIndex
	for n := range uint64(50) {
		propose(t, r, customer(n+51))
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	log := openTestLog(t, cfg.Dir)
	end, err := log.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	if err := log.DeleteRange(last+1, end); err != nil {
		t.Fatal(err)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		r = start(t, cfg)
		if digest(t, r) != want {
			t.Fatal("the state does not match the remaining entries")
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLogIsEmptiedIfTheSnapshotIsNewer(t *testing.T) {
	cfg, log := testConfig(t, t.TempDir())
	r := start(t, cfg)
	propose(t, r, partner(), customer(1))
	cut := r.Stats().LastIndex
	propose(t, r, customer(2), customer(3))
	if err := r.Snapshot(); err != nil {
		t.Fatal(err)
	}
	want := digest(t, r)
	snapshot := r.Stats().SnapshotIndex
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	// A crash between receiving a snapshot and emptying the log leaves a log that ends before the snapshot. After a snapshot
	// of the node's own state, it has lost entries.
	onDisk := openTestLog(t, cfg.Dir)
	end, err := onDisk.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	if err := onDisk.DeleteRange(cut+1, end); err != nil {
		t.Fatal(err)
	}
	if err := onDisk.Close(); err != nil {
		t.Fatal(err)
	}
	lost, err := Open(cfg)
	if err == nil {
		lost.Close()
	}
	wantError(t, err, ErrDamaged, "what followed is lost")
	markStreamed(t, cfg.Dir)
	r = start(t, cfg)
	if digest(t, r) != want {
		t.Fatal("the state is not that of the snapshot")
	}
	if outcome := propose(t, r, customer(4)); outcome.Index <= snapshot {
		t.Fatalf("entry number %d was used again; the snapshot ends at %d", outcome.Index, snapshot)
	}
	if !contains(log, "past the log's end") {
		t.Error("the log output does not mention it")
	}
	want = digest(t, r)
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	r = start(t, cfg)
	if digest(t, r) != want {
		t.Fatal("the state is different after one more restart")
	}
}

// markStreamed makes the newest snapshot one that came from another node.
func markStreamed(t *testing.T, dir string) {
	t.Helper()
	s, _, err := openSnapshots(filepath.Join(dir, snapshotsName), testLogger())
	if err != nil {
		t.Fatal(err)
	}
	m := s.kept[0]
	m.Streamed = true
	text, err := m.encode()
	if err := errors.Join(err, writeWhole(filepath.Join(s.path, m.Meta.ID), manifestName, text)); err != nil {
		t.Fatal(err)
	}
}

func TestBootstrapIsFinishedAfterACrashBetweenTermAndFirstEntry(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	if err := start(t, cfg).Close(); err != nil {
		t.Fatal(err)
	}
	f := func(term uint64, want error) {
		t.Helper()
		if err := os.RemoveAll(filepath.Join(cfg.Dir, logName)); err != nil {
			t.Fatal(err)
		}
		if err := os.Mkdir(filepath.Join(cfg.Dir, logName), 0o700); err != nil {
			t.Fatal(err)
		}
		log := openTestLog(t, cfg.Dir)
		if err := log.SetUint64(keyCurrentTerm, term); err != nil {
			t.Fatal(err)
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
		r, err := Open(cfg)
		if !errors.Is(err, want) {
			t.Fatalf("%v, want %v", err, want)
		}
		if err == nil {
			lead(t, r)
			propose(t, r, partner())
			if err := r.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	f(1, nil)
	f(2, ErrDamaged) // there was a log here before
}

// join makes node 2 a voter of node 1's cluster.
func join(t *testing.T, one *Replica) (two *Replica, cfg Config) {
	t.Helper()
	cfg, _ = testConfig(t, t.TempDir())
	cfg.Node, cfg.Cluster, cfg.Beginning = 2, one.cfg.Cluster, Joining
	_, transport := raft.NewInmemTransport("node-2")
	cfg.Transport = transport
	two, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { two.Close() })
	first := one.cfg.Transport.(*raft.InmemTransport)
	first.Connect("node-2", transport)
	transport.Connect("node-1", first)
	if err := one.AddNonvoter(t.Context(), 2, "node-2"); err != nil {
		t.Fatal("add:", err)
	}
	if err := one.Promote(t.Context(), 2); err != nil {
		t.Fatal("promote:", err)
	}
	return two, cfg
}

// caughtUp waits until both replicas have applied the same entries.
func caughtUp(t *testing.T, one, two *Replica) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	for two.Stats().AppliedIndex != one.Stats().AppliedIndex {
		select {
		case <-deadline:
			t.Fatalf("node 2 is at %+v, node 1 at %+v", two.Stats(), one.Stats())
		case <-time.After(5 * time.Millisecond):
		}
	}
}

func TestSnapshotReachesAnotherNodeAsAStream(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	cfg.Cluster = "test"
	// Use many small segments, because raft-wal continues to serve deleted entries that are in its newest one.
	cfg.SegmentBytes = 4 << 10
	r := start(t, cfg)
	rng := rand.New(rand.NewPCG(1, 1))
	var n uint64
	propose(t, r, partner())
	for range 2 {
		steps(t, r, rng, &n, 5)
		if err := r.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.raft.ReloadConfig(withoutTrailingLogs(r)); err != nil {
		t.Fatal(err)
	}
	steps(t, r, rng, &n, 2)
	if err := r.Snapshot(); err != nil {
		t.Fatal(err)
	}
	two, twoCfg := join(t, r)
	steps(t, r, rng, &n, 2)
	caughtUp(t, r, two)
	if digest(t, two) != digest(t, r) {
		t.Fatal("node 2 has a different state")
	}
	if newest, _, local := two.snapshots.floor(); newest == 0 || local {
		t.Fatalf("node 2 received no snapshot: its newest ends at %d", newest)
	}
	crashed := t.TempDir()
	copyTree(t, twoCfg.Dir, crashed)
	twoCfg.Dir = crashed
	_, twoCfg.Transport = raft.NewInmemTransport("node-2")
	again, err := Open(twoCfg)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	// Alone, the node cannot lead, so it applies only what is in the snapshot.
	if got := again.Stats().AppliedIndex; got != again.snapshots.newest() {
		t.Fatalf("applied %d, the snapshot ends at %d", got, again.snapshots.newest())
	}
}

func withoutTrailingLogs(r *Replica) raft.ReloadableConfig {
	conf := r.raft.ReloadableConfig()
	conf.TrailingLogs = 0
	return conf
}

func TestTerms_EveryStartLeadsInAHigherTermAndBarriersReportIt(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	var before uint64
	for range 3 {
		r := start(t, cfg)
		barrier := lead(t, r)
		term, leading := r.Leadership()
		if !leading || term != barrier || term <= before {
			t.Fatalf("leading %t in term %d; the barrier is of term %d, and the earlier process led in term %d", leading, term, barrier, before)
		}
		if outcome, err := r.Propose(encode(t, partner())).Wait(); err != nil || outcome.Term != term {
			t.Fatalf("an entry of term %d in term %d: %v", outcome.Term, term, err)
		}
		before = term
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := r.Barrier(time.Second); err == nil {
			t.Fatal("Barrier succeeded after Close")
		}
	}
}

// A leader that hands over, and gets the leadership back, sees one or two signals. Only the term shows what happened.
func TestTerms_ShowALeadershipLostAndWonAgain(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	cfg.Cluster = "test"
	r := start(t, cfg)
	propose(t, r, partner())
	two, _ := join(t, r)
	caughtUp(t, r, two)
	first := lead(t, r)
	if err := r.TransferLeadership(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	if second := lead(t, two); second <= first {
		t.Fatalf("node 2 leads in term %d after %d", second, first)
	}
	if err := two.TransferLeadership(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	if third := lead(t, r); third <= first+1 {
		t.Fatalf("node 1 leads in term %d after %d", third, first)
	}
}

func TestProposalsAtALostLeaderEndAsUnknownOrNotLeader(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	cfg.Cluster = "test"
	r := start(t, cfg)
	propose(t, r, partner())
	two, _ := join(t, r)
	caughtUp(t, r, two)
	term, _ := r.Leadership()
	r.cfg.Transport.(*raft.InmemTransport).DisconnectAll()
	two.cfg.Transport.(*raft.InmemTransport).DisconnectAll()
	last := r.Stats().LastIndex
	_, err := r.Propose(encode(t, customer(1))).Wait()
	if appended := r.Stats().LastIndex > last; appended && !errors.Is(err, ErrUnknown) {
		t.Fatalf("the entry was appended, but its fate was not reported as unknown: %v", err)
	}
	if err == nil {
		t.Fatal("an entry was acknowledged without a majority")
	}
	if _, err := r.Barrier(time.Second); !errors.Is(err, ErrNotLeader) {
		t.Fatalf("barrier: %v", err)
	}
	if now, leading := r.Leadership(); leading && now == term {
		t.Fatal("the node still leads")
	}
	if _, err := r.Propose(encode(t, customer(2))).Wait(); !errors.Is(err, ErrNotLeader) {
		t.Fatalf("%v, want %v", err, ErrNotLeader)
	}
}

func TestUnknownEntryStopsTheNodeBeforeAnyOfItIsApplied(t *testing.T) {
	cfg, log := testConfig(t, t.TempDir())
	r := start(t, cfg)
	propose(t, r, partner())
	before := digest(t, r)
	newer, err := (&journal.Batch{Version: journal.VersionNewest + 1, StampMs: int64(epoch), Commands: []*command.Command{customer(1)}}).MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	// Propose would reject this entry, but a newer leader would not.
	f := r.raft.Apply(newer, time.Second)
	fatal := log.told(t)
	for _, want := range []string{"cannot be applied", "newer", "start the version"} {
		if !containsText(fatal.Error(), want) {
			t.Errorf("%q does not say %q", fatal, want)
		}
	}
	if digest(t, r) != before {
		t.Error("a part of the entry was applied")
	}
	waiting := r.Propose(encode(t, customer(2)))
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if f.Response() != nil {
		t.Error("the unknown entry was answered")
	}
	if _, err := waiting.Wait(); !errors.Is(err, ErrUnknown) && !errors.Is(err, ErrClosed) {
		t.Errorf("the entry after it: %v", err)
	}
	// The next start must not skip the entry either.
	again, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	fatal = log.told(t)
	if !errors.Is(fatal, journal.ErrVersion) {
		t.Error(fatal)
	}
	if code := exitCode(fatal); code != ExitNewer { // or its supervisor would start it again and again
		t.Errorf("the process ends with %d", code)
	}
}
