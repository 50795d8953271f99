package derive

import (
	"log/slog"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Times of a Pair.
const (
	// contendedAfter is how long a key waits in a first process that other programs keep from running.
	contendedAfter = 200 * time.Millisecond
	// secondFor is how long the second process is used at least, before the first is tried again.
	secondFor = 5 * time.Second
	// starvedAfter is how long other programs must keep the second process from running for it to count as starved.
	starvedAfter = time.Second
)

// secondVariable is in the environment of a Pair's second process.
const secondVariable = "NETBANK_DERIVE_SECOND"

// Pair computes keys in a process at the lowest priority, which leaves the processors to the bank. But that priority
// also leaves them to every other program, and only a privileged process can raise its own. So while other programs
// starve the first process, a second one takes over, at nearly the bank's priority. It is safe for concurrent use.
type Pair struct {
	first       *Process
	startSecond func() *Process
	cpuTime     func(pid int) (time.Duration, bool)
	pending     atomic.Int64 // calls of Key
	calls       sync.WaitGroup

	mu        sync.Mutex
	second    *Process // nil until it is needed
	closed    bool
	abandoned int       // requests that the first process still works on, although the second has them
	began     time.Time // when the first process was first found starved, in this series
	found     time.Time // when it last was
	starved   time.Time // when the second last was
}

// NewPair starts the first process, like New. The caller must Close the Pair.
func NewPair(command func() *exec.Cmd, logger *slog.Logger) *Pair {
	return &Pair{first: New(command, logger), cpuTime: cpuTime, startSecond: func() *Process {
		return New(func() *exec.Cmd {
			cmd := command()
			cmd.Env = append(cmd.Environ(), secondVariable+"=1")
			return cmd
		}, logger)
	}}
}

// Key is like Process.Key, but first waits for memory. That wait does not make a process count as starved or hung.
func (p *Pair) Key(r *Request) ([]byte, error) {
	defer r.reserveMemory()()
	p.pending.Add(1)
	defer p.pending.Add(-1)
	type answer struct {
		key []byte
		err error
	}
	for {
		process, ok := p.begin()
		if !ok {
			return nil, ErrGone
		}
		var a answer
		done, abandon := make(chan struct{}), make(chan struct{})
		go func() {
			defer p.calls.Done()
			defer close(done)
			a.key, a.err = process.key(r, abandon)
		}()
		if process != p.first {
			for !p.await(done, process, starvedAfter) {
				p.mu.Lock()
				p.starved = time.Now()
				p.mu.Unlock()
			}
		} else if !p.await(done, process, contendedAfter) {
			close(abandon)
			p.takeOver(done)
			continue
		}
		return a.key, a.err
	}
}

// begin returns the process for a new call, which must end with p.calls.Done.
func (p *Pair) begin() (_ *Process, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, false
	}
	p.calls.Add(1)
	return p.inUse(), true
}

// inUse returns the process that gets new requests. The caller holds p.mu.
func (p *Pair) inUse() *Process {
	if p.second != nil && (p.abandoned > 0 || time.Since(p.found) < secondFor) {
		return p.second
	}
	return p.first
}

// takeOver makes the second process the one in use, at least until the first is done with a request that it keeps.
func (p *Pair) takeOver(done <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	if !p.contended() {
		p.began = time.Now()
	}
	p.found = time.Now()
	if p.second == nil {
		p.second = p.startSecond()
	}
	p.abandoned++
	p.calls.Go(func() {
		<-done
		p.mu.Lock()
		p.abandoned--
		p.mu.Unlock()
	})
}

// contended bridges the moments in which the first process is tried again. The caller holds p.mu.
func (p *Pair) contended() bool { return p.abandoned > 0 || time.Since(p.found) < 3*secondFor }

// await waits for done. It returns false once other programs have starved the process for a whole period.
func (p *Pair) await(done <-chan struct{}, process *Process, period time.Duration) bool {
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	for before := p.usageOf(process); ; {
		select {
		case <-done:
			return true
		case <-ticker.C:
		}
		now := p.usageOf(process)
		if now.starvedSince(before, runtime.GOMAXPROCS(0)) {
			return false
		}
		before = now
	}
}

// usage is how much processor time a hashing process and the bank have had.
type usage struct {
	at            time.Time
	pid           int // 0: the times are not known
	hashing, bank time.Duration
	pending       int
}

func (p *Pair) usageOf(process *Process) usage {
	pid := process.PID()
	hashing, ok := p.cpuTime(pid)
	if !ok {
		return usage{}
	}
	bank, _ := p.cpuTime(0)
	return usage{time.Now(), pid, hashing, bank, int(p.pending.Load())}
}

// starvedSince reports whether hashing got less than a quarter of the time that it could have used, while other programs
// may have had more than half of the machine. If it was the bank that took the time, hashing is meant to wait.
func (u usage) starvedSince(before usage, processors int) bool {
	elapsed, hashing := u.at.Sub(before.at), u.hashing-before.hashing
	wanted, all := elapsed*time.Duration(min(u.pending, before.pending, processors)), elapsed*time.Duration(processors)
	return u.pid != 0 && u.pid == before.pid && hashing < wanted/4 && hashing+u.bank-before.bank < all/2
}

// Contention says how other programs on the machine affect hashing.
type Contention struct {
	Lasting bool // they have starved the first process again and again, so the second is in use
	Starved bool // they starve the second too
}

// Contention returns how other programs have affected hashing in the last seconds.
func (p *Pair) Contention() Contention {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Contention{
		Lasting: p.contended() && (p.found.Sub(p.began) >= secondFor || p.abandoned > 0 && time.Since(p.began) >= secondFor),
		Starved: time.Since(p.starved) < secondFor,
	}
}

// PID returns the id of the process that is in use, or 0 if there is none.
func (p *Pair) PID() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inUse().PID()
}

// Close is like Process.Close.
func (p *Pair) Close() {
	p.mu.Lock()
	p.closed = true
	second, grace := p.second, closeTimeout
	if p.abandoned > 0 {
		grace = 0 // nobody waits for its answers
	}
	p.mu.Unlock()
	p.first.close(grace)
	if second != nil {
		second.Close()
	}
	p.calls.Wait()
}
