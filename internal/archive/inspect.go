package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// ProblemsMax is how many problems of a generation a report names. A missing key is one for every part.
const ProblemsMax = 100

// Report describes an archive. It is what `netbank archive status --json` prints.
type Report struct {
	Location    string             `json:"location"`
	Generations []GenerationReport `json:"generations"` // oldest first
	// Chosen is the generation that a restore would use; empty: it would refuse, for the reason in Refusal.
	Chosen  string `json:"chosen,omitempty"`
	Refusal string `json:"refusal,omitempty"`
}

// GenerationReport describes a generation.
type GenerationReport struct {
	Name      string    `json:"name"`
	Restored  time.Time `json:"restored,omitzero"` // when a restore began it
	Snapshots int       `json:"snapshots"`
	From      time.Time `json:"from,omitzero"`    // the earliest moment for --until
	Reaches   time.Time `json:"reaches,omitzero"` // zero: it cannot be restored
	Keys      []string  `json:"keys"`             // the key-encryption keys that it needs
	Verified  int       `json:"verified,omitempty"`
	Problems  []string  `json:"problems,omitempty"`
	// MoreProblems counts those beyond ProblemsMax.
	MoreProblems int `json:"moreProblems,omitempty"`
}

// Inspect describes the archive, or one generation of it, by the names of the parts. With verify, it reads every part too.
func (a *Archive) Inspect(ctx context.Context, name string, verify bool) (*Report, error) {
	all, err := a.generations(ctx)
	if err != nil {
		return nil, err
	}
	report := &Report{Location: a.location}
	switch chosen, err := a.choose(ctx, name, never); {
	case err != nil && (name != "" || len(all) == 0):
		return nil, err
	case err != nil:
		report.Refusal = err.Error()
	case name != "":
		all = []generation{chosen}
		fallthrough
	default:
		report.Chosen = chosen.String()
	}
	for _, g := range all {
		r, err := a.inspect(ctx, g, verify)
		if err != nil {
			return nil, err
		}
		report.Generations = append(report.Generations, r)
	}
	return report, nil
}

func (a *Archive) inspect(ctx context.Context, g generation, verify bool) (r GenerationReport, err error) {
	r.Name = g.String()
	if g.began != 0 {
		r.Restored = g.began.Time().UTC()
	}
	if r.Keys, err = a.keys(ctx, g); err != nil {
		return r, err
	}
	snapshots, err := a.snapshots(ctx, g)
	if err != nil {
		return r, err
	}
	if r.Snapshots = len(snapshots); r.Snapshots > 0 {
		r.From = snapshots[0].to.Time().UTC()
	}
	p, err := a.plan(ctx, g, never)
	if errors.Is(err, errNoSnapshot) || errors.Is(err, ErrDamaged) {
		r.note(err)
		return r, nil
	}
	if err != nil {
		return r, err
	}
	r.Reaches = p.Reaches
	if r.note(p.Missing); verify {
		err = a.verify(ctx, p, snapshots, &r)
	}
	return r, err
}

func (r *GenerationReport) note(problem error) {
	switch {
	case problem == nil:
	case len(r.Problems) < ProblemsMax:
		r.Problems = append(r.Problems, problem.Error())
	default:
		r.MoreProblems++
	}
}

// read counts a part that was read, and reports whether it is good. One that has gone since it was listed was pruned.
func (r *GenerationReport) read(err error) bool {
	if errors.Is(err, fs.ErrNotExist) {
		return true
	}
	r.Verified++
	r.note(err)
	return err == nil
}

// verify reads all parts of a generation. It lowers r.Reaches if the newest plan needs one that is bad.
func (a *Archive) verify(ctx context.Context, p *Plan, snapshots []snapshot, r *GenerationReport) error {
	for _, s := range snapshots {
		if !r.read(a.verifySnapshot(ctx, s)) && s.name() == p.base.name() {
			r.Reaches = time.Time{}
		}
	}
	before := make(map[part]journal.Millis) // for the parts of the plan: how far a restore gets without them
	for i, needed := range p.log {
		_, before[needed] = p.base.end(p.log[:i])
	}
	g := p.base.generation
	log, err := a.stream(ctx, g.file(logName))
	if err != nil {
		return err
	}
	for f := range a.fetch(ctx, log) {
		_, err := a.entriesOf(f)
		if reach, needed := before[f.part]; !r.read(err) && needed && reach.Time().Before(r.Reaches) {
			r.Reaches = reach.Time().UTC()
		}
	}
	// Gaps after the newest snapshot are the plan's.
	end := snapshots[0].index
	for _, next := range append(log, part{first: p.base.index + 1}) {
		if next.first > end+1 && end < p.base.index {
			r.note(fmt.Errorf("the parts with entries %d to %d are missing under %s; a later snapshot has them, so only --until cannot go there",
				end+1, min(next.first-1, p.base.index), a.path(g.file(logName))))
		}
		end = max(end, next.last)
	}
	events, err := a.stream(ctx, g.file(eventsName))
	for f := range a.fetch(ctx, events) {
		r.read(f.err)
	}
	for i := 1; i < len(events); i++ {
		r.note(a.eventsMissing(g, events[i-1].last+1, events[i].first))
		events[i].last = max(events[i].last, events[i-1].last)
	}
	return cmp.Or(err, ctx.Err())
}

// stream lists all parts of the log or of the events. It lists twice: a list that a merge overtakes may have neither the merged
// part nor its sources, but then the next one has the merged part.
func (a *Archive) stream(ctx context.Context, name string) ([]part, error) {
	folders, err := a.folders(ctx, name)
	if err != nil {
		return nil, err
	}
	return a.parts(ctx, slices.Concat(folders, folders)...)
}

func (a *Archive) verifySnapshot(ctx context.Context, s snapshot) error {
	backup := a.openSnapshot(ctx, s)
	defer backup.Close()
	source := &watched{from: backup, progress: func() {}}
	_, err := replica.CheckBackup(source)
	if source.err != nil || err == nil {
		return source.err
	}
	return a.damaged(s.name(), err)
}
