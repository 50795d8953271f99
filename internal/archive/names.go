package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// The files and folders of a generation.
const (
	headsName      = "heads"
	legacyHeadName = "head" // the only head of version 0.3.0, which replaced it
	snapshotsName  = "snapshots"
	logName        = "log"
	eventsName     = "events"
)

// Each kind of name is parsed loosely and then written again. A name that comes out differently is somebody else's file.

// generation is one history of a journal.
type generation struct {
	began   journal.Millis // journal.Machine.Generation
	journal uint64
}

func (g generation) String() string          { return fmt.Sprintf("%d-%016x", g.began, g.journal) }
func (g generation) file(name string) string { return g.String() + "/" + name }

func generationAt(at cluster.LogPosition) generation { return generation{at.Generation, at.Journal} }

// generationOf returns the generation with which a name begins.
func generationOf(name string) (g generation) {
	_, _ = fmt.Sscanf(name, "%d-%x", &g.began, &g.journal)
	return g
}

// generations lists the generations, oldest first.
func (a *Archive) generations(ctx context.Context) (all []generation, err error) {
	names, err := a.list(ctx, "")
	for _, name := range names {
		if g := generationOf(name); g.String() == name {
			all = append(all, g)
		}
	}
	slices.SortFunc(all, func(a, b generation) int {
		return cmp.Or(cmp.Compare(a.began, b.began), cmp.Compare(a.journal, b.journal))
	})
	return all, err
}

// rightful leaves out strays: the generations of a journal that has no snapshot here, although another journal has one.
func (a *Archive) rightful(ctx context.Context, all []generation) ([]generation, error) {
	if !slices.ContainsFunc(all, func(g generation) bool { return g.journal != all[0].journal }) {
		return all, nil
	}
	owners := make(map[uint64]bool)
	for _, g := range all {
		snapshots, err := a.snapshots(ctx, g)
		if err != nil {
			return nil, err
		}
		if len(snapshots) > 0 {
			owners[g.journal] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(g generation) bool { return len(owners) > 0 && !owners[g.journal] }), nil
}

var errForeign = errors.New("belongs to another journal")

// admit returns the rightful generations, or errForeign if none of them is a journal's. It precedes every part and
// snapshot, because other storage may be mounted at any time.
func (a *Archive) admit(ctx context.Context, journal uint64) ([]generation, error) {
	all, err := a.generations(ctx)
	if err == nil {
		all, err = a.rightful(ctx, all)
	}
	if err == nil && len(all) > 0 && !slices.ContainsFunc(all, func(g generation) bool { return g.journal == journal }) {
		err = fmt.Errorf("%s %w; if this bank has lost its disks, stop it and restore it from there, or else name another place in --archive", a, errForeign)
	}
	return all, err
}

// snapshot is the name of a backup.
type snapshot struct {
	generation generation
	index      uint64
	from, to   journal.Millis // the journal's time in it is between them
	keys       []string       // the first encrypts it; secrets in it may be sealed under the others
	bytes      int64
}

func (s snapshot) name() string {
	return s.generation.file(fmt.Sprintf("%s/%012d-%d-%d-%s", snapshotsName, s.index, s.from, s.to, strings.Join(s.keys, "-")))
}

// snapshots lists the snapshots of a generation, oldest first.
func (a *Archive) snapshots(ctx context.Context, g generation) ([]snapshot, error) {
	objects, err := a.objects(ctx, g.file(snapshotsName), listRange{})
	return snapshotsAmong(objects, g), err
}

func snapshotsAmong(objects []object, g generation) (all []snapshot) {
	for _, o := range objects {
		s, keys := snapshot{generation: g, bytes: o.bytes}, ""
		_, err := fmt.Sscanf(o.name, "%d-%d-%d-%s", &s.index, &s.from, &s.to, &keys)
		if s.keys = strings.Split(keys, "-"); err == nil && areKeyIDs(s.keys...) && s.name() == g.file(snapshotsName+"/"+o.name) {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b snapshot) int { return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.to, b.to)) })
	return all
}

func areKeyIDs(ids ...string) bool {
	return !slices.ContainsFunc(ids, func(id string) bool { return len(id) != keyIDBytes || strings.Trim(id, "0123456789abcdef") != "" })
}

// newestUntil returns the position of the newest snapshot that has nothing after a time, or -1.
func newestUntil(all []snapshot, until journal.Millis) int {
	for i, s := range slices.Backward(all) {
		if s.to <= until {
			return i
		}
	}
	return -1
}

// folder holds the parts of the log, or of the events, that end in one hour and are encrypted under one key. So no list is long.
type folder struct {
	stream string // the generation's folder of the log or of the events
	hour   journal.Millis
	key    string
}

const (
	hourLayout = "2006-01-02T15Z"
	hour       = journal.Millis(time.Hour / time.Millisecond)
)

func (f folder) name() string {
	return f.stream + "/" + f.hour.Time().UTC().Format(hourLayout) + "-" + f.key
}

// folders lists the folders of a stream, oldest first.
func (a *Archive) folders(ctx context.Context, stream string) (all []folder, err error) {
	names, err := a.list(ctx, stream)
	slices.Sort(names)
	for _, name := range names {
		text, key, _ := strings.Cut(name, "Z-")
		at, err := time.Parse(hourLayout, text+"Z")
		if f := (folder{stream, journal.MillisOf(at), key}); err == nil && areKeyIDs(key) && f.name() == stream+"/"+name {
			all = append(all, f)
		}
	}
	return all, err
}

// part is the name of a part of the log or of the events, which has those of the entries first to last.
type part struct {
	folder
	first, last uint64
	stamp       journal.Millis
	bytes       int64 // as listed
}

func (a *Archive) newPart(stream string, first, last uint64, stamp journal.Millis) part {
	return part{folder: folder{stream, stamp - stamp%hour, a.key.Seals()}, first: first, last: last, stamp: stamp}
}

func (p part) name() string {
	return fmt.Sprintf("%s/%012d-%012d-%d", p.folder.name(), p.first, p.last, p.stamp)
}

// parts lists the parts in folders, by their first entry.
func (a *Archive) parts(ctx context.Context, folders ...folder) (all []part, err error) {
	for _, f := range folders {
		objects, err := a.objects(ctx, f.name(), listRange{})
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			p := part{folder: f, bytes: o.bytes}
			if _, err := fmt.Sscanf(o.name, "%d-%d-%d", &p.first, &p.last, &p.stamp); err == nil && p.name() == f.name()+"/"+o.name {
				all = append(all, p)
			}
		}
	}
	slices.SortFunc(all, func(a, b part) int {
		return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(b.last, a.last), cmp.Compare(a.stamp, b.stamp), cmp.Compare(a.key, b.key))
	})
	return slices.CompactFunc(all, func(a, b part) bool { return a.last == b.last && a.name() == b.name() }), nil
}

func (p part) contains(other part) bool { return p.first <= other.first && other.last <= p.last }

// outermost returns those of the listed parts that no other one contains.
func outermost(parts []part) (outer []part) {
	for _, p := range parts {
		if len(outer) == 0 || !outer[len(outer)-1].contains(p) {
			outer = append(outer, p)
		}
	}
	return outer
}

// keys returns the ids of the key-encryption keys that a generation needs, in order.
func (a *Archive) keys(ctx context.Context, g generation) (ids []string, err error) {
	snapshots, err := a.snapshots(ctx, g)
	if err != nil {
		return nil, err
	}
	h, err := a.getHead(ctx, g)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrDamaged) {
		return nil, err
	}
	ids = h.Keys
	for _, s := range snapshots {
		ids = append(ids, s.keys...)
	}
	for _, stream := range []string{logName, eventsName} {
		folders, err := a.folders(ctx, g.file(stream))
		if err != nil {
			return nil, err
		}
		for _, f := range folders {
			ids = append(ids, f.key)
		}
	}
	return union(ids), nil
}

// presentKeys returns the key that seals now, and those that are to replace it. The log has a secret under the next one
// before any part is encrypted under it.
func (a *Archive) presentKeys() []string {
	ids := a.key.IDs()
	return ids[max(slices.Index(ids, a.key.Seals()), 0):]
}

func union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// moment shows a time as --until takes it.
func moment(at journal.Millis) string { return at.Time().UTC().Format("2006-01-02T15:04:05.000Z") }
