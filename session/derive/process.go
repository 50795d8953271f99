package derive

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os/exec"
	"sync"
	"time"
)

// Bounds of a Process.
const (
	// PendingMax is the number of requests that one hashing process has at once. All of them (at most 590 bytes each)
	// fit into a pipe's 64 KiB, so writers do not block if the process has stopped reading.
	PendingMax = 100
	// answerTimeout is how long a hashing process may take for an answer before it counts as hung and is killed. At the
	// lowest priority, with every processor busy, a hash of 20 ms takes about 1.5 s.
	answerTimeout = 10 * time.Second
	// abandonedTimeout takes its place for a request that a Pair has given to its second process.
	abandonedTimeout = 2 * time.Minute
	// restartAfter is the least time between two starts.
	restartAfter = time.Second
	// closeTimeout is how long Close waits for the process to end by itself.
	closeTimeout = 5 * time.Second
)

// ErrGone means that no hashing process answers. One of the next requests starts another one.
var ErrGone = errors.New("derive: the hashing process is gone; look for why in the bank's log, just above")

// Process is a hashing process that is started again when it ends. It is safe for concurrent use.
type Process struct {
	command func() *exec.Cmd
	logger  *slog.Logger
	places  chan struct{}
	lives   sync.WaitGroup // processes whose end has not been reported yet

	mu      sync.Mutex
	life    *child    // the last one started; nil if there was none
	started time.Time // when the last one was started
	closed  bool
}

// New starts a hashing process, which the caller must Close. command returns a new command that runs Serve on its
// standard input and output. If it cannot be started, that is logged, and tried again when a key is needed.
func New(command func() *exec.Cmd, logger *slog.Logger) *Process {
	p := &Process{command: command, logger: logger, places: make(chan struct{}, PendingMax)}
	_, _ = p.running()
	return p
}

// Key computes a key in the hashing process. It fails with ErrRequest, or with ErrGone if the process ends in the
// meantime, has just ended, or does not answer within 10 s. It blocks while PendingMax requests are under way.
func (p *Process) Key(r *Request) ([]byte, error) { return p.key(r, nil) }

// key is Key, but waits for abandonedTimeout once abandon is closed.
func (p *Process) key(r *Request, abandon <-chan struct{}) ([]byte, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	p.places <- struct{}{}
	defer func() { <-p.places }()
	l, err := p.running()
	if err != nil {
		return nil, err
	}
	key, err := l.call(r, abandon)
	if err == nil && len(key) != int(r.KeySize) {
		return nil, fmt.Errorf("%w: it answered %d bytes for a key of %d", ErrGone, len(key), r.KeySize)
	}
	return key, err
}

// Close lets the process finish its requests and ends it. Later calls of Key fail with ErrGone.
func (p *Process) Close() { p.close(closeTimeout) }

func (p *Process) close(grace time.Duration) {
	p.mu.Lock()
	l := p.life
	p.closed = true
	p.mu.Unlock()
	if l == nil {
		return
	}
	l.in.Close()
	limit := time.AfterFunc(grace, l.kill)
	defer limit.Stop()
	p.lives.Wait()
}

// PID returns the id of the process, or 0 if there is none.
func (p *Process) PID() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.life == nil || p.life.ended() {
		return 0
	}
	return p.life.cmd.Process.Pid
}

// running returns the process, and starts one if there is none.
func (p *Process) running() (*child, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.life != nil && !p.life.ended() {
		return p.life, nil
	}
	if p.closed || !p.started.IsZero() && time.Since(p.started) < restartAfter {
		return nil, ErrGone
	}
	p.started = time.Now()
	l, err := startChild(p.command())
	if err != nil {
		p.logger.Error("derive: the hashing process cannot be started; passwords are hashed by the bank itself, and confirmations wait for them", "error", err)
		return nil, fmt.Errorf("%w: %w", ErrGone, err)
	}
	p.life = l
	p.lives.Go(func() {
		err := l.readReplies()
		p.mu.Lock()
		closed := p.closed
		p.mu.Unlock()
		if !closed {
			p.logger.Error("derive: the hashing process has ended, and is started again", "error", err)
		}
	})
	return l, nil
}

// child is one hashing process from its start to its end.
type child struct {
	cmd  *exec.Cmd
	in   io.WriteCloser
	out  io.Reader
	gone chan struct{} // closed when it has ended

	mu      sync.Mutex
	last    uint32                 // number of the last request
	waiting map[uint32]chan []byte // at most PendingMax
}

func startChild(cmd *exec.Cmd) (*child, error) {
	configured().passTo(cmd)
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &child{cmd: cmd, in: in, out: out, gone: make(chan struct{}), waiting: make(map[uint32]chan []byte)}, nil
}

// readReplies passes answers on to the callers that wait for them. When the process has ended, it returns how.
func (l *child) readReplies() error {
	from := bufio.NewReader(l.out)
	for {
		number, key, err := readAnswer(from)
		if err != nil {
			break
		}
		l.mu.Lock()
		waiter := l.waiting[number]
		delete(l.waiting, number)
		l.mu.Unlock()
		if waiter != nil {
			waiter <- key
		}
	}
	// The output has ended or is invalid, so no more answers can follow.
	l.in.Close()
	limit := time.AfterFunc(closeTimeout, l.kill)
	defer limit.Stop()
	err := l.cmd.Wait()
	close(l.gone)
	return err
}

func (l *child) call(r *Request, abandon <-chan struct{}) ([]byte, error) {
	// The timer starts before the request is written, since writing may block as well.
	limit := time.AfterFunc(answerTimeout, l.kill)
	defer limit.Stop()
	waiter := make(chan []byte, 1)
	l.mu.Lock()
	l.last++
	number := l.last
	l.waiting[number] = waiter
	// An error needs no handling here: if the process no longer reads, it ends, and gone is closed.
	_, _ = l.in.Write(appendRequest(nil, number, r))
	l.mu.Unlock()
	for {
		select {
		case key := <-waiter:
			return key, nil
		case <-l.gone:
			return nil, ErrGone
		case <-abandon:
			limit.Reset(abandonedTimeout)
			abandon = nil
		}
	}
}

func (l *child) ended() bool {
	select {
	case <-l.gone:
		return true
	default:
		return false
	}
}

func (l *child) kill() { _ = l.cmd.Process.Kill() }
