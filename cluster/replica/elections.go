package replica

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"netbank/internal/ticks"
)

const (
	// ElectionTimeoutMax is how long elections last at least after several of them have failed. Raft draws the time
	// between this and its double. More would not help, because the network does not wait longer than 5 s for a vote.
	ElectionTimeoutMax = 8 * time.Second
	// electionsInterval is how often a node checks whether there is a leader. No election is over sooner.
	electionsInterval = 100 * time.Millisecond
)

// The keys under which Raft stores this node's last vote.
var (
	keyLastVoteTerm = []byte("LastVoteTerm")
	keyLastVoteCand = []byte("LastVoteCand")
)

// elections makes sure that elections bring a leader while disks are slow. A vote takes up to twelve syncs: the
// candidate writes its term and its own vote in three steps, then the voter does the same, and each step syncs twice.
// Raft's usual time is too short for that on a slow disk, in every election. See docs/internals/decisions.md#0021-election-timeouts-grow-while-no-leader-is-elected.
//
// It also makes sure that a vote is written whole or not at all. Raft writes the vote's term first. If the process
// ended before it wrote the candidate, the candidate of the vote before would seem to have this one, too. Raft confirms
// such a vote without comparing the logs, and so would help to elect a leader that lacks acknowledged entries. So the
// term is written last. Until then the vote is one of an earlier term, which binds nobody any more.
type elections struct {
	raft.StableStore                            // receives the terms and votes
	raft             *atomic.Pointer[raft.Raft] // nil before Raft has started
	campaigned       atomic.Pointer[time.Time]  // when this node last wrote its term or vote as a candidate
	led              moment                     // when this node last knew a leader
	vote             uint64                     // term of the vote that is being written; owned by Raft's main goroutine
}

// SetUint64 implements raft.StableStore.
func (e *elections) SetUint64(key []byte, value uint64) error {
	if r := e.raft.Load(); r != nil && r.State() == raft.Candidate {
		now := time.Now()
		e.campaigned.Store(&now)
	}
	if bytes.Equal(key, keyLastVoteTerm) {
		e.vote = value // Set writes it
		return nil
	}
	return e.StableStore.SetUint64(key, value)
}

// Set implements raft.StableStore.
func (e *elections) Set(key, value []byte) error {
	if err := e.StableStore.Set(key, value); err != nil || !bytes.Equal(key, keyLastVoteCand) {
		return err
	}
	return e.StableStore.SetUint64(keyLastVoteTerm, e.vote)
}

// isCandidate reports whether this node is a candidate that waits for votes. Then it must not encourage another
// candidate, as Raft would: both would vote for themselves, and neither would win. A candidate in the preliminary
// election, which writes nothing, is not a candidate in this sense yet.
func (e *elections) isCandidate() bool {
	r, stood := e.raft.Load(), e.campaigned.Load()
	return r != nil && stood != nil && r.State() == raft.Candidate && time.Since(*stood) < r.ReloadableConfig().ElectionTimeout
}

// watch makes each election longer than the one before until there is a leader. The first one takes the usual time.
func (e *elections) watch(usual time.Duration, stop <-chan struct{}) {
	r := e.raft.Load()
	led := r.CurrentTerm() // the last term in which this node knew a leader
	for range ticks.Every(stop, electionsInterval) {
		term := r.CurrentTerm()
		if leader, _ := r.LeaderWithID(); leader != "" {
			led = term
			e.led.note()
		}
		next := r.ReloadableConfig()
		// Each election begins a term. The last one may still be going on; this is for the next.
		timeout := min(usual<<min(2*(term-led), 8), ElectionTimeoutMax)
		if next.ElectionTimeout != timeout {
			next.ElectionTimeout = timeout
			_ = r.ReloadConfig(next) // refuses only times shorter than the usual one
		}
	}
}
