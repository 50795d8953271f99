package archive

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/cluster/replica"
)

var quiet = slog.New(slog.DiscardHandler)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for limit := time.Now().Add(30 * time.Second); !holds(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatalf("timed out: %s", what)
		}
	}
}

func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Fatalf("the error is %v, want %q in it", err, text)
		}
	}
}

func testKey() *kek.Key { return must(kek.New(bytes.Repeat([]byte{7}, kek.Size))) }

// bank is a real journal, with a clock that tests advance.
type bank struct {
	*replica.Replica
	dir       string
	ahead     atomic.Int64
	compacted atomic.Uint64 // the last entry that has left the log
	forgotten atomic.Uint64 // the last entry whose events the feed has lost
}

func openBank(t *testing.T, dir string) *bank {
	b := &bank{Replica: must(replica.Open(replica.Config{Dir: dir, Node: 1, Logger: quiet})), dir: dir}
	t.Cleanup(func() { b.Close() })
	eventually(t, "a leader", func() bool { _, err := b.Barrier(time.Second); return err == nil })
	b.commit(1)
	return b
}

func newBank(t *testing.T) *bank { return openBank(t, t.TempDir()) }

func (b *bank) Now() journal.Millis {
	return journal.MillisOf(time.Now()) + journal.Millis(b.ahead.Load())
}

func (b *bank) pass(d time.Duration) { b.ahead.Add(d.Milliseconds()) }

func (b *bank) LogPosition() (p cluster.LogPosition) {
	p.Applied = b.Stats().AppliedIndex
	b.View(func(m *journal.Machine) {
		p.ArchiveNote, p.Generation, p.Stamp = m.ArchiveNote(), m.Generation(), m.Now()
	})
	return p
}

func (b *bank) Committed(after uint64, bytesMax int) ([]replica.LogEntry, error) {
	if after < b.compacted.Load() {
		return nil, replica.ErrCompacted
	}
	return b.Replica.Committed(after, bytesMax)
}

func (b *bank) Submit(c *journal.Command, _ time.Time) (journal.Result, error) {
	c.Id = []byte(rand.Text()[:16])
	batch := &journal.Batch{Version: journal.VersionNewest, StampMs: int64(b.Now()), Commands: []*journal.Command{c}}
	outcome, err := b.Propose(must(batch.MarshalVT())).Wait()
	if err != nil {
		return journal.Result{}, err
	}
	return outcome.Results[0], nil
}

// commit adds entries, each with a time of its own.
func (b *bank) commit(n int) {
	for range n {
		b.pass(time.Millisecond)
		must(b.Submit(&journal.Command{Body: &command.Command_NoteBackup{NoteBackup: &command.NoteBackup{}}}, time.Time{}))
	}
}

// restored returns a bank that is restored from a backup of this one.
func (b *bank) restored(t *testing.T) *bank {
	var backup *replica.Backup
	eventually(t, "a backup", func() bool { backup, _ = b.Backup("test", ""); return backup != nil })
	defer backup.Close()
	var file bytes.Buffer
	must(backup.WriteTo(&file))
	dir := t.TempDir()
	b.pass(time.Second)
	must(replica.Restore(replica.RestoreConfig{From: bytes.NewReader(file.Bytes()), Dir: dir, Logger: quiet, Now: func() time.Time { return b.Now().Time() }}))
	next := openBank(t, dir)
	next.forgotten.Store(backup.Header().Index)
	next.ahead.Store(b.ahead.Load())
	return next
}

// coordinator is a Writer on a bank. Several may lead at once, as an old and a new leader do for a moment.
type coordinator struct {
	*bank
	writer *Writer
	leads  atomic.Bool
	stop   func()
}

func (c *coordinator) Leading() bool { return c.leads.Load() }

func (b *bank) start(t *testing.T, a *Archive, leads bool, adjust ...func(*Config)) *coordinator {
	c := &coordinator{bank: b}
	c.leads.Store(leads)
	config := Config{
		Node: c, Feed: b, DataDir: b.dir, Program: "test", SnapshotEvery: 6 * time.Hour, Keep: 72 * time.Hour, KeepEvents: 720 * time.Hour,
		SealedUnder: func(context.Context) ([]string, error) { return nil, nil }, Logger: quiet,
		CheckTakenOver: func(context.Context) error { return nil },
	}
	for _, f := range adjust {
		f(&config)
	}
	c.writer = NewWriter(a, config)
	c.writer.every = 20 * time.Millisecond
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.writer.Run(ctx) })
	c.stop = func() { cancel(); running.Wait() }
	t.Cleanup(c.stop)
	return c
}

// caughtUp waits until the status says that a restore reaches the present.
func (c *coordinator) caughtUp(t *testing.T) {
	t.Helper()
	now := c.Now().Time()
	eventually(t, "the archive catches up", func() bool { s := c.writer.Status(); return s.Err == nil && s.Reaches.After(now) && s.Keys != nil })
}

// parts commits entries in as many parts.
func (c *coordinator) parts(t *testing.T, n int) {
	t.Helper()
	c.caughtUp(t)
	for range n {
		c.commit(2)
		c.caughtUp(t)
	}
}

func (c *coordinator) fails(t *testing.T, text string) {
	t.Helper()
	eventually(t, "the status says "+text, func() bool { err := c.writer.Status().Err; return err != nil && strings.Contains(err.Error(), text) })
}

// replay reads a plan, and returns the snapshot's index and the entries after it.
func replay(a *Archive, generation string, until time.Time) (base uint64, entries []replica.LogEntry, err error) {
	p, err := a.Plan(context.Background(), generation, until)
	if err != nil {
		return 0, nil, err
	}
	snapshot := p.Snapshot(context.Background())
	defer snapshot.Close()
	header, err := replica.CheckBackup(snapshot)
	if err != nil {
		return 0, nil, err
	}
	for e, err := range p.Entries(context.Background()) {
		if err != nil {
			return header.Index, entries, err
		}
		entries = append(entries, e)
	}
	return header.Index, entries, nil
}

// holds checks that the archive gives exactly the bank's log.
func (b *bank) holds(t *testing.T, a *Archive, generation string) {
	t.Helper()
	base, got, err := replay(a, generation, time.Time{})
	want := must(b.Replica.Committed(base, 1<<30))
	if err != nil || len(got) != len(want) {
		t.Fatalf("the archive has %d entries after %d, the log has %d: %v", len(got), base, len(want), err)
	}
	for i := range want {
		if got[i].Index != want[i].Index || got[i].Term != want[i].Term || !bytes.Equal(got[i].Data, want[i].Data) {
			t.Fatalf("the archive has %v, the log %v", got[i], want[i])
		}
	}
}

func awaitCalls(t *testing.T, a *Archive) {
	t.Helper()
	eventually(t, "calls under way end", func() bool { return len(a.calls) == 0 })
}

func inDirectory(t *testing.T) *Archive {
	a := must(Open(filepath.Join(t.TempDir(), "archive"), S3{}, testKey()))
	// A call that was given up may still be writing when the directory is to be removed.
	t.Cleanup(func() { awaitCalls(t, a) })
	return a
}

// inS3 uses a server in this process, or the one that NETBANK_TEST_S3 names. That must have the bucket "bank", and take the keys below.
func inS3(t *testing.T) *Archive {
	endpoint := os.Getenv("NETBANK_TEST_S3")
	if endpoint == "" {
		endpoint = startS3(t).URL
	}
	return must(Open("s3://bank/a b/"+rand.Text()+"/", S3{Endpoint: endpoint, Credentials: testCredentials(t)}, testKey()))
}

func testCredentials(t *testing.T) string {
	keys := filepath.Join(t.TempDir(), "credentials")
	if err := os.WriteFile(keys, []byte("[default]\naws_access_key_id = test\naws_secret_access_key = test-secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return keys
}

func inBoth(t *testing.T, test func(t *testing.T, a *Archive)) {
	t.Parallel()
	t.Run("directory", func(t *testing.T) { test(t, inDirectory(t)) })
	t.Run("s3", func(t *testing.T) { test(t, inS3(t)) })
}

// faulty is a storage whose writes fail or hang.
type faulty struct {
	storage
	fault     atomic.Pointer[func() error]
	beforePut atomic.Pointer[func(name string)]
	afterList func(folder string, all []object) []object
}

func (f *faulty) put(ctx context.Context, name string, body io.Reader, size int64, progress func()) error {
	if fault := f.fault.Load(); fault != nil {
		return (*fault)()
	}
	if hook := f.beforePut.Load(); hook != nil {
		(*hook)(name)
	}
	return f.storage.put(ctx, name, body, size, progress)
}

func (f *faulty) list(ctx context.Context, folder string, only listRange, progress func()) ([]object, error) {
	all, err := f.storage.list(ctx, folder, only, progress)
	if f.afterList != nil {
		all = f.afterList(folder, all)
	}
	return all, err
}

// duringWrite commits entries, and calls do between the writer's checks and its next write to a folder of the generation.
func (f *faulty) duringWrite(t *testing.T, b *bank, folder string, do func()) {
	var once sync.Once
	var done atomic.Bool
	f.beforePut.Store(new(func(name string) {
		if strings.Contains(name, "/"+folder+"/") {
			once.Do(func() { do(); done.Store(true) })
		}
	}))
	b.commit(3)
	eventually(t, "a write", done.Load)
}

func withFaults(a *Archive) *faulty {
	f := &faulty{storage: a.store}
	a.store = f
	return f
}

// files returns the paths of the files of a directory's archive that match a pattern below the generations.
func files(a *Archive, pattern string) []string { return must(filepath.Glob(a.path("*-*/" + pattern))) }
