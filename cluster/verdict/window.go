package verdict

import (
	"slices"
	"time"
)

// window is a run of seconds, oldest first. Seconds without a leader are missing.
type window []Second

// last returns the seconds that began within a period before now.
func (w window) last(seconds int, now time.Time) window {
	from := now.Truncate(time.Second).Add(-time.Duration(seconds) * time.Second)
	i, _ := slices.BinarySearchFunc(w, from, func(s Second, t time.Time) int { return s.At.Compare(t) })
	return w[i:]
}

// tail returns the last n seconds that there are.
func (w window) tail(n int) window { return w[max(len(w)-n, 0):] }

func (w window) sum(of func(*Second) int) (n int) {
	for i := range w {
		n += of(&w[i])
	}
	return n
}

func (w window) flow() (f Flow) {
	for i := range w {
		s := &w[i]
		f.Offered, f.Settled, f.Refused, f.Failed, f.Declined = f.Offered+s.Offered, f.Settled+s.Settled, f.Refused+s.Refused, f.Failed+s.Failed, f.Declined+s.Declined
	}
	f.LatencyMillis = w.latency(func(*Second) bool { return true })
	return f
}

// latency returns the core's mean time in some of the seconds; 0: no payment ended in them.
func (w window) latency(in func(*Second) bool) int {
	millis, timed := 0, 0
	for i := range w {
		if s := &w[i]; in(s) {
			millis, timed = millis+s.LatencyMillis*s.Timed, timed+s.Timed
		}
	}
	return millis / max(timed, 1)
}

// silence returns for how many seconds at the end nothing was counted.
func (w window) silence(of func(*Second) int) (n int) {
	for n < len(w) && of(&w[len(w)-1-n]) == 0 {
		n++
	}
	return n
}

// needed returns how many seconds at the end it takes to count many events, or all seconds.
func (w window) needed(of func(*Second) int) (n int) {
	for counted := 0; n < len(w) && counted < many; n++ {
		counted += of(&w[len(w)-1-n])
	}
	return n
}

// troubled returns the nodes that had a kind of trouble, how much of it, and the last address that they named.
func (w window) troubled(of func(*Trouble) int) (nodes []uint32, count int, balancer string) {
	for i := range w {
		for j := range w[i].Troubles {
			if t := &w[i].Troubles[j]; of(t) > 0 {
				nodes, count, balancer = append(nodes, t.Node), count+of(t), t.Balancer
			}
		}
	}
	return named(nodes), count, balancer
}

// named returns at most NodesMax of the nodes, in order and each once.
func named(nodes []uint32) []uint32 {
	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	return nodes[:min(len(nodes), NodesMax)]
}

func visits(s *Second) int       { return s.Visits }
func checks(s *Second) int       { return s.Checks }
func settled(s *Second) int      { return s.Settled }
func decided(s *Second) int      { return s.Settled + s.Declined }
func byCore(s *Second) int       { return s.DeclinedByCore }
func faults(s *Second) int       { return s.Failed - s.ByOperator }
func doubted(s *Second) int      { return s.Doubted }
func timed(s *Second) int        { return s.Timed }
func slow(s *Second) int         { return s.Slow }
func inQueue(s *Second) int      { return s.Queue }
func refusedQueue(s *Second) int { return s.RefusedQueue }

// unpaid counts a payment when it fails or comes into doubt. If a doubt ends as a failure, it is not counted again.
func unpaid(s *Second) int { return faults(s) + s.Doubted }

// refused leaves out what a partner's quota or an operator has refused.
func refused(s *Second) int { return s.Refused - s.RefusedQuota - s.RefusedClosed }

// denied counts the refusals of partners and of customers who have confirmed.
func denied(s *Second) int { return s.RefusedPartners + s.RefusedQueue }
