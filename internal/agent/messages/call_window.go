package messages

import (
	"hash/crc32"
	"sync"
	"time"

	"netbank/cluster/verdict"
)

// callsKeptMax is how many requests a CallWindow remembers. Half of the room is for failures, which are the ones that are
// tried again. Of further requests, every try counts.
const callsKeptMax = 4096

// CallWindow counts the requests of the last minute to one outside service, by their ids. The zero value is ready for
// concurrent use.
type CallWindow[ID comparable] struct {
	mu      sync.Mutex
	began   time.Time // seconds count from here, on the monotonic clock
	seconds [verdict.CallSeconds]callSecond
	last    map[ID]lastTry
}

type callSecond struct{ second, total, failed int }

type lastTry struct {
	second   int
	customer uint16 // a hash; 0 unless the try failed
}

// Record counts a try in the place of the request's earlier one.
func (w *CallWindow[ID]) Record(id ID, customer string, failed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.last == nil {
		w.began, w.last = time.Now(), make(map[ID]lastTry)
	}
	try, room := lastTry{second: w.now()}, callsKeptMax/2
	if failed {
		try.customer, room = max(uint16(crc32.ChecksumIEEE([]byte(customer))), 1), callsKeptMax
	}
	if earlier, ok := w.last[id]; ok {
		w.count(earlier, -1)
		delete(w.last, id)
	}
	if w.count(try, 1); len(w.last) < room {
		w.last[id] = try
	}
}

func (w *CallWindow[ID]) now() int { return int(time.Since(w.began) / time.Second) }

func (w *CallWindow[ID]) count(try lastTry, n int) {
	s := &w.seconds[try.second%len(w.seconds)]
	switch {
	case s.second > try.second:
		return
	case s.second < try.second:
		*s = callSecond{second: try.second}
	}
	if s.total += n; try.customer != 0 {
		s.failed += n
	}
}

// Sum returns the last minute, and forgets older requests.
func (w *CallWindow[ID]) Sum() (c verdict.Calls) {
	w.mu.Lock()
	defer w.mu.Unlock()
	expired := w.now() - len(w.seconds)
	for _, s := range w.seconds {
		if s.second > expired {
			c.Total, c.Failed = c.Total+s.total, c.Failed+s.failed
		}
	}
	for id, try := range w.last {
		if try.second <= expired {
			delete(w.last, id)
		} else if try.customer != 0 {
			c.AddCustomer(try.customer)
		}
	}
	return c
}
