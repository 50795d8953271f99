package archive

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// recentWrites are the files that this process has written within SeenAgeMax, which a list may not show yet.
type recentWrites struct {
	mu    sync.Mutex
	files []recentWrite // oldest first
}

type recentWrite struct {
	object // with its whole name
	at     time.Time
}

func (r *recentWrites) add(file object) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.files) > 0 && time.Since(r.files[0].at) > SeenAgeMax {
		r.files = r.files[1:]
	}
	r.files = append(r.files, recentWrite{file, time.Now()})
}

func (r *recentWrites) forget(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files = slices.DeleteFunc(r.files, func(file recentWrite) bool { return file.name == name })
}

// in returns the names that a list of a folder should have, each with the newest file at or below it.
func (r *recentWrites) in(folder string) map[string]object {
	r.mu.Lock()
	defer r.mu.Unlock()
	prefix := strings.TrimPrefix(folder+"/", "/")
	names := make(map[string]object)
	for _, file := range r.files {
		if rest, ok := strings.CutPrefix(file.name, prefix); ok {
			name, _, _ := strings.Cut(rest, "/")
			names[name] = file.object
		}
	}
	return names
}

// objects lists a folder. It asks by name for the recent writes that the list lacks, so a writer always sees its own work.
func (a *Archive) objects(ctx context.Context, folder string, only listRange) ([]object, error) {
	unlisted := a.recent.in(folder)
	all, err := a.listed(ctx, folder, only)
	if err != nil {
		return nil, err
	}
	for _, o := range all {
		delete(unlisted, o.name)
	}
	for _, name := range slices.Sorted(maps.Keys(unlisted)) {
		at, _ := slices.BinarySearchFunc(all, name, func(o object, name string) int { return strings.Compare(o.name, name) })
		beyond := only.count > 0 && at >= only.count
		if name <= only.after || beyond {
			continue
		}
		if err := a.stat(ctx, unlisted[name].name); err == nil {
			all = slices.Insert(all, at, object{name, unlisted[name].bytes})
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	if only.count > 0 {
		all = all[:min(len(all), only.count)]
	}
	return all, nil
}
