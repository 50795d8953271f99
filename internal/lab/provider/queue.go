package provider

import (
	"sync"
	"time"
)

// waitingMax is the most forms that wait. One whose browser has given up takes about 100 bytes.
const waitingMax = 100_000

// queue stands for the processors that hash passwords. It serves forms in order, whether or not their browsers still wait.
type queue struct {
	mu      sync.Mutex
	rate    float64 // forms a second; 0: no limit
	waiting []chan struct{}
	due     time.Time // when the first one is served; counting from it keeps late timers from lowering the rate
	served  uint64
}

// join returns a channel that is closed when the form has been served, or nil if the queue is full.
func (q *queue) join() <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= waitingMax {
		return nil
	}
	turn := make(chan struct{})
	q.waiting = append(q.waiting, turn)
	if len(q.waiting) == 1 {
		q.due = time.Now()
		q.schedule()
	}
	return turn
}

func (q *queue) schedule() {
	if q.rate > 0 {
		q.due = q.due.Add(time.Duration(float64(time.Second) / q.rate))
	}
	time.AfterFunc(time.Until(q.due), q.serve)
}

func (q *queue) serve() {
	q.mu.Lock()
	defer q.mu.Unlock()
	close(q.waiting[0])
	q.waiting = q.waiting[1:]
	q.served++
	if len(q.waiting) > 0 {
		q.schedule()
	}
}
