package expansion

import "netbank/cluster/journal"

// arrivals counts the workers that were requested and have not begun to serve. The difference between the target and those that
// serve would not do, because it also has the workers that were drained or have failed since.
type arrivals struct {
	begun   bool
	target  int
	serving int
	missing int
	since   journal.Millis // when the target got its value
}

// observe processes a sample, and reports whether workers are still coming or going because of a change of the target.
func (a *arrivals) observe(s *Sample, target int) bool {
	r := &s.Runner
	if !r.Known {
		return false
	}
	serving := min(r.Serving, r.Running)
	if r.Running < 0 {
		serving = r.Wanted
	}
	switch {
	case !a.begun: // a new leader cannot tell who is new, so it waits for all if the target is recent
		a.since = s.Wish.Now.At
	case target != a.target:
		a.since = s.Now
	}
	requested := target - a.target
	arrived := max(serving-a.serving, 0)
	a.missing = max(min(a.missing+requested-arrived, target-serving), 0)
	a.begun = true
	a.target = target
	a.serving = serving
	if s.Now-a.since >= journal.Millis(arrivalMax.Milliseconds()) {
		a.missing = 0
		return r.Wanted != target
	}
	return r.Wanted != target || a.missing > 0 || r.Running > r.Wanted || r.Leaving > 0
}
