package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// ReadParallel is how many parts a reader fetches ahead.
const ReadParallel = 16

// WatchFor is how long a restore watches for a cluster that still writes. A leader does so every IdleHeadEvery.
const WatchFor = 3 * time.Second

// never is later than every time of the journal.
const never = journal.Millis(math.MaxInt64)

const deletedAdvice = "If objects were deleted from a bucket with versions, see docs/backup.md#with-object-lock"

var errNoSnapshot = errors.New("has no snapshot")

// Plan is what a restore reads: a snapshot, and the log after it.
type Plan struct {
	Generation string // the name that --generation takes
	// Reaches is the moment up to which a restore has everything, judged by the names of the parts.
	Reaches time.Time
	// Missing is the error with which Entries will end because parts are missing; nil: none are.
	Missing error

	archive *Archive
	head    head
	base    snapshot
	earlier []snapshot
	log     []part // without a gap
	until   journal.Millis
}

// Plan chooses the newest snapshot before until; zero: the newest of all. With an empty generation, it chooses the one that
// the bank was in at that time, and refuses if that is not certain.
func (a *Archive) Plan(ctx context.Context, generation string, until time.Time) (*Plan, error) {
	limit := never
	if !until.IsZero() {
		limit = journal.MillisOf(until)
	}
	g, err := a.choose(ctx, generation, limit)
	if err != nil {
		return nil, err
	}
	return a.plan(ctx, g, limit)
}

func (a *Archive) plan(ctx context.Context, g generation, until journal.Millis) (*Plan, error) {
	h, err := a.getHead(ctx, g) // first, because a writer may be at work
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	snapshots, err := a.snapshots(ctx, g)
	if err != nil {
		return nil, err
	}
	if len(snapshots) == 0 {
		return nil, fmt.Errorf("generation %s of %s %w; wait until its cluster has written one, or name another --generation. %s",
			g, a, errNoSnapshot, deletedAdvice)
	}
	at := newestUntil(snapshots, until)
	if at < 0 {
		return nil, fmt.Errorf("generation %s of %s reaches back to %s, not to %s; choose a later --until", g, a, moment(snapshots[0].to), moment(until))
	}
	return a.planFrom(ctx, snapshots[:at+1], h, until)
}

// Earlier returns the same plan from the snapshot before this one's, for when that is damaged.
func (p *Plan) Earlier(ctx context.Context) (*Plan, error) {
	if len(p.earlier) == 0 {
		return nil, fmt.Errorf("there is no snapshot before %s; name a lower --skip-snapshots, or restore a backup", p.archive.path(p.base.name()))
	}
	h := p.head
	h.Index = max(h.Index, p.base.index) // the log must make up for all that the snapshot had
	return p.archive.planFrom(ctx, p.earlier, h, p.until)
}

// Keys returns the keys under which the plan's parts are encrypted, and those under which secrets in them may be sealed.
func (p *Plan) Keys() (parts, secrets []string) {
	parts = []string{p.base.keys[0]}
	for _, one := range p.log {
		parts = append(parts, one.key)
	}
	return union(parts), union(p.base.keys, p.head.Keys)
}

// logBytes returns the stored size of the log after the snapshot. Of a part that begins before it, a share counts.
func (p *Plan) logBytes() (sum int64) {
	for i, one := range p.log {
		end, _ := p.base.end(p.log[:i])
		sum += int64(float64(one.bytes) * float64(one.last-end) / float64(one.last-one.first+1))
	}
	return sum
}

// history lists the generations of the plan's journal.
func (p *Plan) history(ctx context.Context) ([]generation, error) {
	all, err := p.archive.generations(ctx)
	return slices.DeleteFunc(all, func(g generation) bool { return g.journal != p.base.generation.journal }), err
}

// Running returns a generation of the plan's journal that is written within a time; empty: there is none. It trusts no clock.
func (p *Plan) Running(ctx context.Context, within time.Duration) (string, error) {
	first, firstEntry := make(map[generation]journal.Millis), make(map[generation]uint64)
	for again := false; ; again = true {
		all, err := p.history(ctx)
		if err != nil {
			return "", err
		}
		for _, g := range all {
			at, err := p.archive.lastWritten(ctx, g)
			if err != nil || again && at != first[g] {
				return g.String(), err
			}
			last, err := p.archive.lastPart(ctx, g.file(logName)) // version 0.3.0 writes no head where it cannot overwrite
			if err != nil || again && last.last != firstEntry[g] {
				return g.String(), err
			}
			first[g], firstEntry[g] = at, last.last
		}
		if again {
			return "", nil
		}
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-time.After(within):
		}
	}
}

// LeftBehind returns the older generations that went on after the moment to which an earlier restore has gone back.
func (p *Plan) LeftBehind(ctx context.Context, after journal.Millis) (names []string, err error) {
	all, err := p.history(ctx)
	for _, g := range all {
		last, err := p.archive.lastPart(ctx, g.file(logName))
		if err != nil {
			return nil, err
		}
		if g != p.base.generation && g.began <= after && last.stamp > after {
			names = append(names, g.String())
		}
	}
	return names, err
}

// planFrom begins with the last of the snapshots.
func (a *Archive) planFrom(ctx context.Context, snapshots []snapshot, h head, until journal.Millis) (*Plan, error) {
	at := len(snapshots) - 1
	g := snapshots[at].generation
	p := &Plan{Generation: g.String(), archive: a, head: h, base: snapshots[at], earlier: snapshots[:at], until: until}
	log, next, err := a.logAfter(ctx, p.base, h, until)
	if err != nil {
		return nil, err
	}
	end, reach := p.base.end(log)
	before := max(reach, p.base.to) // a time that chooses this snapshot, and needs no further part
	switch p.log = log; {
	case before >= until:
	case next != 0:
		p.Missing = a.missing(g, end, next-1, before)
	default:
		reach = max(reach, h.Reach)
	}
	p.Reaches = min(reach, until).Time().UTC()
	return p, nil
}

// end returns the last entry of the log that follows the snapshot, and the journal's time after it.
func (s snapshot) end(log []part) (uint64, journal.Millis) {
	if len(log) == 0 {
		return s.index, s.from
	}
	return log[len(log)-1].last, log[len(log)-1].stamp
}

func (a *Archive) missing(g generation, after, last uint64, reach journal.Millis) error {
	return fmt.Errorf("%w: the parts with entries %d to %d are missing under %s; put them back, or restore what came before them with --until %s",
		ErrDamaged, after+1, last, a.path(g.file(logName)), moment(reach))
}

// logAfter returns the parts that continue a snapshot without a gap, up to the first that reaches until. next is the first
// entry after a gap, which may end with the head; 0: there is none.
func (a *Archive) logAfter(ctx context.Context, s snapshot, h head, until journal.Millis) (log []part, next uint64, err error) {
	for listed := uint64(0); ; listed = next {
		folders, err := a.folders(ctx, s.generation.file(logName))
		if err != nil {
			return nil, 0, err
		}
		all, err := a.parts(ctx, slices.DeleteFunc(folders, func(f folder) bool { return f.hour+hour <= s.from })...)
		if err != nil {
			return nil, 0, err
		}
		log, next = nil, 0
		for _, p := range all {
			end, reach := s.end(log)
			if p.first > end+1 && reach < until {
				next = p.first
			}
			if p.first > end+1 || reach > until {
				break
			}
			if p.last > end {
				log = append(log, p)
			}
		}
		if end, reach := s.end(log); next == 0 && end < h.Index && reach < until {
			next = h.Index + 1
		}
		if next == 0 || next == listed { // a list may skip a file that is written or merged meanwhile, so a gap must be seen twice
			return log, next, nil
		}
	}
}

// choose returns the generation of a name, or of its number. Without one, it returns the newest that began before until, unless
// another one was written after that: then one of them is a drill or a forgotten cluster, and only an operator knows which.
func (a *Archive) choose(ctx context.Context, name string, until journal.Millis) (generation, error) {
	all, err := a.generations(ctx)
	if err != nil {
		return generation{}, err
	}
	if len(all) == 0 {
		return generation{}, a.empty()
	}
	var names []string
	for _, g := range all {
		names = append(names, g.String())
	}
	refuse := func(format string, args ...any) (generation, error) {
		return generation{}, fmt.Errorf("%s %s; name one of these with --generation: %s (`netbank archive status` describes them)",
			a, fmt.Sprintf(format, args...), strings.Join(names, ", "))
	}
	if name != "" {
		all = slices.DeleteFunc(all, func(g generation) bool { return name != g.String() && name != fmt.Sprint(int64(g.began)) })
		if len(all) != 1 {
			return refuse("has %d generations of the name %q", len(all), name)
		}
		return all[0], nil
	}
	if all, err = a.rightful(ctx, all); err != nil {
		return generation{}, err
	}
	chosen := all[0]
	for _, g := range all {
		if g.journal != chosen.journal {
			return refuse("holds more than one journal")
		}
		if g.began <= until {
			chosen = g
		}
	}
	for _, g := range all[:slices.Index(all, chosen)] {
		at, err := a.lastWritten(ctx, g)
		if err != nil {
			return generation{}, err
		}
		if at > chosen.began {
			return refuse("has generations that ran at the same time: %s was written until %s, but %s was restored at %s",
				g, moment(at), chosen, moment(chosen.began))
		}
	}
	return chosen, nil
}

func (a *Archive) empty() error {
	return fmt.Errorf("there is no archive at %s; check the name, and that its storage is mounted. %s", a, deletedAdvice)
}

// lastWritten returns when a generation's cluster last wrote to it.
func (a *Archive) lastWritten(ctx context.Context, g generation) (at journal.Millis, err error) {
	h, err := a.getHead(ctx, g)
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrDamaged) {
		return h.At, err
	}
	last, err := a.lastPart(ctx, g.file(logName))
	return last.stamp, err
}

// lastPart returns the part of a stream that reaches furthest; zero: there is none.
func (a *Archive) lastPart(ctx context.Context, stream string) (last part, err error) {
	folders, err := a.folders(ctx, stream)
	for _, f := range slices.Backward(folders) {
		if f.hour < last.hour {
			break
		}
		parts, err := a.parts(ctx, f)
		if err != nil {
			return last, err
		}
		for _, p := range parts {
			if p.last > last.last {
				last = p
			}
		}
	}
	return last, err
}

// Snapshot returns the snapshot, which is an ordinary backup. A failure, such as ErrDamaged, comes from Read.
func (p *Plan) Snapshot(ctx context.Context) io.ReadCloser {
	return p.archive.openSnapshot(ctx, p.base)
}

func (a *Archive) openSnapshot(ctx context.Context, s snapshot) io.ReadCloser {
	from, to := io.Pipe()
	go func() {
		source := &watched{from: &download{ctx: ctx, archive: a, name: s.name(), chunkBytes: chunkBytesMax}, progress: func() {}}
		err := a.decrypt(s.name(), to, source)
		if source.err != nil {
			err = source.err
		}
		if errors.Is(err, ErrDamaged) {
			err = fmt.Errorf("%w; put a good copy there, or restore from an earlier snapshot with --skip-snapshots 1, or more", err)
		}
		to.CloseWithError(err)
	}()
	return from
}

// Entries yields the committed entries after the snapshot, up to the time of the plan. Their indexes have no gap; Raft's own
// entries have no Data. It ends after an error, which names a damaged or missing part.
func (p *Plan) Entries(ctx context.Context) iter.Seq2[replica.LogEntry, error] {
	return func(yield func(replica.LogEntry, error) bool) {
		end, reach := p.base.index, p.base.to
		for f := range p.archive.fetch(ctx, p.log) {
			entries, err := p.archive.entriesOf(f)
			if err != nil && reach >= p.until {
				return
			}
			if errors.Is(err, ErrDamaged) {
				err = fmt.Errorf("%w; put a good copy there, or restore what came before it with --until %s", err, moment(reach))
			}
			if err != nil {
				yield(replica.LogEntry{}, err)
				return
			}
			for _, e := range entries[end+1-f.first:] {
				if stampOf(e.Data) > p.until || !yield(e, nil) {
					return
				}
			}
			end, reach = f.last, max(reach, f.stamp)
		}
		if p.Missing != nil {
			yield(replica.LogEntry{}, p.Missing)
		}
	}
}

func (a *Archive) entriesOf(f fetched) ([]replica.LogEntry, error) {
	if f.err != nil {
		return nil, f.err
	}
	entries, err := parseEntries(f.body, f.first, f.last)
	if err != nil {
		return nil, a.damaged(f.name(), err)
	}
	return entries, nil
}

// fetched is a part with its body, or with the reason why there is none.
type fetched struct {
	part
	body []byte
	err  error
}

// fetch yields the parts in order, and reads ahead. In place of parts that were merged since they were listed, it yields the merged one.
func (a *Archive) fetch(ctx context.Context, parts []part) iter.Seq[fetched] {
	return func(yield func(fetched) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var ahead []chan fetched
		var merged part
		for rest := parts; len(rest)+len(ahead) > 0; ahead = ahead[1:] {
			for ; len(rest) > 0 && len(ahead) < ReadParallel; rest = rest[1:] {
				p, done := rest[0], make(chan fetched, 1)
				ahead = append(ahead, done)
				go func() {
					body, err := a.getPart(ctx, p)
					done <- fetched{p, body, err}
				}()
			}
			f := <-ahead[0]
			if merged.contains(f.part) {
				continue
			}
			if errors.Is(f.err, fs.ErrNotExist) {
				if f = a.fetchMerged(ctx, f); f.err == nil {
					merged = f.part
					rest = slices.DeleteFunc(slices.Clone(rest), merged.contains)
				}
			}
			if !yield(f) {
				return
			}
		}
	}
}

// fetchMerged returns the part that contains one that is gone, or else that one.
func (a *Archive) fetchMerged(ctx context.Context, gone fetched) fetched {
	all, err := a.parts(ctx, gone.folder)
	at := slices.IndexFunc(all, func(p part) bool { return p.contains(gone.part) })
	if at < 0 {
		return fetched{part: gone.part, err: cmp.Or(err, gone.err)}
	}
	body, err := a.getPart(ctx, all[at])
	return fetched{all[at], body, err}
}

// SameJournal reports whether two plans are of one bank.
func (p *Plan) SameJournal(other *Plan) bool {
	return p.base.generation.journal == other.base.generation.journal
}
