package replica

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"
)

const (
	manifestName  = "manifest"
	manifestBytes = 32 << 20 // 65,536 files with names of 100 characters, and some reserve
	unfinished    = ".tmp"
	damagedPrefix = "damaged-"
)

// snapshots is the directory of finished snapshots. It implements raft.SnapshotStore with plain files instead of an
// archive, so that a snapshot can link tables instead of copying them.
type snapshots struct {
	path string
	sync func(*os.File) error // (*os.File).Sync, or a faulty one in tests
	// failed is called when the disk could not store a snapshot from another node. Without this, Raft would have it
	// sent again and again.
	failed func(error)
	// stop abandons a snapshot that is being written. Raft's shutdown would wait for it.
	stop <-chan struct{}
	// backingUp is true while a backup holds links to a snapshot's files.
	backingUp atomic.Bool
	damage    atomic.Pointer[snapshotDamage] // nil: none is known
	repairDue chan struct{}                  // receives a token when damage is set

	mu       sync.Mutex
	kept     []manifest     // newest first
	readers  map[string]int // open readers of each snapshot; it is not removed before they are closed
	verified string         // the snapshot that Open has verified and that Raft restores next
}

// manifest describes a finished snapshot. It is written last.
type manifest struct {
	Format int               `json:"format"`
	Meta   raft.SnapshotMeta `json:"meta"`
	// Streamed says that the snapshot came from another node or from a backup, so this node's log need not lead up to
	// it.
	Streamed bool   `json:"streamed"`
	Files    []file `json:"files"`
}

var _ raft.SnapshotStore = (*snapshots)(nil)

// openSnapshots removes unfinished snapshots and reads the manifests of the others. A snapshot with an unreadable
// manifest is returned with its index only, so that Open knows what it covered.
func openSnapshots(path string, logger *slog.Logger) (s *snapshots, unreadable []manifest, err error) {
	s = &snapshots{path: path, sync: (*os.File).Sync, failed: func(error) {}, readers: make(map[string]int), repairDue: make(chan struct{}, 1)}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, nil, fmt.Errorf("replica: read the snapshots: %w", err)
	}
	for _, entry := range entries {
		name := entry.Name()
		if strings.HasSuffix(name, unfinished) {
			if err := os.RemoveAll(filepath.Join(path, name)); err != nil {
				return nil, nil, fmt.Errorf("replica: remove an unfinished snapshot: %w", err)
			}
			continue
		}
		id, ok := parseSnapshotName(name)
		if !ok {
			continue
		}
		m, err := s.readManifest(name)
		if err != nil {
			logger.Error("a snapshot cannot be read", "snapshot", name, "error", err)
			unreadable = append(unreadable, manifest{Meta: id})
			continue
		}
		s.kept = append(s.kept, m)
	}
	slices.SortFunc(s.kept, newestFirst)
	return s, unreadable, nil
}

func newestFirst(a, b manifest) int { return strings.Compare(b.Meta.ID, a.Meta.ID) }

// snapshotName returns a name that sorts by index, then term, then time.
func snapshotName(index, term uint64, at time.Time) string {
	return fmt.Sprintf("%020d-%020d-%014d", index, term, at.UnixMilli())
}

func parseSnapshotName(name string) (raft.SnapshotMeta, bool) {
	meta := raft.SnapshotMeta{ID: name}
	var at int64
	n, err := fmt.Sscanf(name, "%020d-%020d-%014d", &meta.Index, &meta.Term, &at)
	return meta, err == nil && n == 3 && name == snapshotName(meta.Index, meta.Term, time.UnixMilli(at))
}

func (s *snapshots) readManifest(name string) (manifest, error) {
	var m manifest
	text, err := readSmall(filepath.Join(s.path, name, manifestName), manifestBytes)
	if err != nil {
		return m, err
	}
	return parseManifest(name, text)
}

// parseManifest parses "crc32c\n{json}\n".
func parseManifest(name string, text []byte) (manifest, error) {
	var m manifest
	sum, body, _ := bytes.Cut(text, []byte("\n"))
	if string(sum) != fmt.Sprintf("%08x", crc32.Checksum(body, castagnoli)) {
		return m, errors.New("the manifest's checksum does not match")
	}
	if err := json.Unmarshal(body, &m); err != nil {
		return m, err
	}
	if m.Format != Format {
		return m, fmt.Errorf("the manifest has format %d, this program knows only %d", m.Format, Format)
	}
	if m.Meta.ID != name {
		return m, fmt.Errorf("the manifest belongs to snapshot %q", m.Meta.ID)
	}
	if len(m.Files) == 0 || len(m.Files) > SnapshotFilesMax || m.Files[0].Name != liveName {
		return m, fmt.Errorf("the manifest names %d files", len(m.Files))
	}
	for _, f := range m.Files {
		if err := checkName(f.Name); err != nil {
			return m, err
		}
	}
	return m, nil
}

func (m manifest) encode() ([]byte, error) {
	body, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	return append(fmt.Appendf(nil, "%08x\n", crc32.Checksum(body, castagnoli)), body...), nil
}

// verify reads every file of a snapshot and checks its checksum.
func (s *snapshots) verify(m manifest) error {
	dir := filepath.Join(s.path, m.Meta.ID)
	var readers errgroup.Group
	readers.SetLimit(runtime.GOMAXPROCS(0))
	for _, f := range m.Files {
		readers.Go(func() error { return verifyFile(dir, f) })
	}
	if err := readers.Wait(); err != nil {
		return err
	}
	entries, err := os.ReadDir(filepath.Join(dir, pebbleName))
	if err != nil {
		return err
	}
	if len(entries) != len(m.Files)-1 {
		return fmt.Errorf("there are %d files, but the manifest names %d", len(entries)+1, len(m.Files))
	}
	return nil
}

func verifyFile(dir string, f file) error {
	crc, err := sumFile(dir, f)
	if err == nil && crc != f.CRC {
		err = fmt.Errorf("the checksum of %s does not match", f.Name)
	}
	return err
}

// takeVerified reports whether Open has just verified the snapshot. It does so only once.
func (s *snapshots) takeVerified(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.verified != id {
		return false
	}
	s.verified = ""
	return true
}

// setAside renames a damaged snapshot, so that Raft does not find it but a person can. Only one is kept.
func (s *snapshots) setAside(id string) error {
	old, err := filepath.Glob(filepath.Join(s.path, damagedPrefix+"*"))
	if err != nil {
		return err
	}
	for _, path := range old {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	if err := os.Rename(filepath.Join(s.path, id), filepath.Join(s.path, damagedPrefix+id)); err != nil {
		return err
	}
	s.mu.Lock()
	s.kept = slices.DeleteFunc(s.kept, func(m manifest) bool { return m.Meta.ID == id })
	s.mu.Unlock()
	return syncDirectory(s.path)
}

// floor returns up to which entries the log may be deleted: those covered by the older of the two snapshots. local is
// false if the newest snapshot came from elsewhere.
func (s *snapshots) floor() (newest, older uint64, local bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.kept) == 0 {
		return 0, 0, true
	}
	newest, local = s.kept[0].Meta.Index, !s.kept[0].Streamed
	if len(s.kept) > 1 {
		older = s.kept[1].Meta.Index
	}
	return newest, older, local
}

// liveBytes returns the size of the live set in the newest snapshot, or 0 if there is none.
func (s *snapshots) liveBytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.kept) == 0 {
		return 0
	}
	return s.kept[0].Files[0].Size
}

// bytes returns the size of the newest snapshot, as it is sent to other nodes, or 0 if there is none.
func (s *snapshots) bytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.kept) == 0 {
		return 0
	}
	return s.kept[0].Meta.Size
}

func (s *snapshots) newest() uint64 {
	newest, _, _ := s.floor()
	return newest
}

// List implements raft.SnapshotStore.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []*raft.SnapshotMeta
	for _, m := range s.kept {
		list = append(list, &m.Meta)
	}
	return list, nil
}

// openedSnapshot is a finished snapshot, as a stream for Raft and as files for this node's state machine. The files
// stay until it is closed: sending a large snapshot to another node takes longer than it takes until newer ones replace
// it.
type openedSnapshot struct {
	*streamReader
	manifest manifest
	from     *snapshots
	closing  sync.Once
}

// Close implements io.Closer.
func (o *openedSnapshot) Close() (err error) {
	o.closing.Do(func() { err = errors.Join(o.streamReader.Close(), o.from.closed(o.manifest.Meta.ID)) })
	return err
}

// Open implements raft.SnapshotStore.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if d := s.damage.Load(); d != nil && d.id == id {
		return nil, nil, d.err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.kept {
		if m.Meta.ID == id {
			s.readers[id]++
			stream := newStreamReader(filepath.Join(s.path, id), m.Files)
			stream.checks = true
			return &m.Meta, &openedSnapshot{streamReader: stream, manifest: m, from: s}, nil
		}
	}
	return nil, nil, fmt.Errorf("replica: there is no snapshot %s", id)
}

// Create implements raft.SnapshotStore.
func (s *snapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	if version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("replica: Raft's snapshot version %d is not known, only %d", version, raft.SnapshotVersionMax)
	}
	name := snapshotName(index, term, time.Now())
	dir := filepath.Join(s.path, name+unfinished)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, fmt.Errorf("replica: make a snapshot: %w", err)
	}
	return &sink{to: s, dir: dir, manifest: manifest{Format: Format, Meta: raft.SnapshotMeta{
		Version: version, ID: name, Index: index, Term: term,
		Configuration: configuration, ConfigurationIndex: configurationIndex,
	}}}, nil
}

// known returns the CRC of a table if the newest snapshot contains the same file on disk. Tables never change, so only
// new ones must be read. One that has changed nevertheless, even in size, must not get a checksum that hides the damage.
func (s *snapshots) known(f file, info os.FileInfo) (uint32, bool) {
	s.mu.Lock()
	kept := s.kept
	s.mu.Unlock()
	if len(kept) == 0 || !immutable(f.Name) {
		return 0, false
	}
	newest := kept[0]
	at, ok := slices.BinarySearchFunc(newest.Files[1:], f.Name, func(g file, name string) int { return strings.Compare(g.Name, name) })
	if !ok {
		return 0, false
	}
	other, err := os.Stat(filepath.Join(s.path, newest.Meta.ID, filepath.FromSlash(f.Name)))
	if err != nil || !os.SameFile(info, other) {
		return 0, false
	}
	return newest.Files[1+at].CRC, true
}

// add lists a finished snapshot and removes surplus ones beyond SnapshotsKept.
func (s *snapshots) add(m manifest) error {
	s.mu.Lock()
	s.kept = append(slices.Clone(s.kept), m) // cloned, because known reads the old list
	slices.SortFunc(s.kept, newestFirst)
	var surplus []string
	for len(s.kept) > SnapshotsKept {
		last := len(s.kept) - 1
		if id := s.kept[last].Meta.ID; s.readers[id] == 0 {
			surplus = append(surplus, id)
		}
		s.kept = s.kept[:last]
	}
	s.mu.Unlock()
	for _, id := range surplus {
		if err := s.remove(id); err != nil {
			return err
		}
	}
	return syncDirectory(s.path)
}

// closed removes a snapshot that has been replaced while it was read, when its last reader is closed.
func (s *snapshots) closed(id string) error {
	s.mu.Lock()
	s.readers[id]--
	surplus := s.readers[id] == 0 && !slices.ContainsFunc(s.kept, func(m manifest) bool { return m.Meta.ID == id })
	if s.readers[id] == 0 {
		delete(s.readers, id)
	}
	s.mu.Unlock()
	if !surplus {
		return nil
	}
	return s.remove(id)
}

func (s *snapshots) remove(id string) error {
	path := filepath.Join(s.path, id)
	// Rename it first. A crash during the removal then leaves an unfinished snapshot, not a damaged one.
	if err := os.Rename(path, path+unfinished); err != nil {
		return fmt.Errorf("replica: remove an old snapshot: %w", err)
	}
	if err := os.RemoveAll(path + unfinished); err != nil {
		return fmt.Errorf("replica: remove an old snapshot: %w", err)
	}
	return nil
}
