package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"netbank/cluster"
	"netbank/cluster/phrase"
)

// Bounds of the local provider.
const (
	// SlotsMax is the largest number of workers on one machine.
	SlotsMax = 64
	// EndWithin is how long a worker may take to end before it is killed, besides the time for its queued confirmations.
	EndWithin = time.Minute
	lockEvery = 20 * time.Millisecond
	logEnd    = 4096 // bytes of a worker's log in which its last line is looked for
)

// The files in a Local's directory. Each worker has a slot, which is a directory with the last three files, and a log
// file beside it.
const (
	orderFile   = "order"   // fence of the last order
	turnFile    = "turn"    // locked while somebody changes something
	slotLock    = "alive"   // locked while the worker is running
	slotProcess = "process" // the worker's process id
	slotLeaving = "leaving" // exists if the worker was told to end
)

// Local runs workers as processes on this machine. All nodes of the cluster on this machine share them. Workers outlive
// a node that dies: their state is in a directory, from which the next leader takes them over. A node that is stopped
// first ends those that it has started (EndOwn).
//
// A worker holds an inherited lock, which the system releases when the process ends, however it ends. Process ids are
// not used to determine whether a worker is alive. So even if a leader dies between starting a worker and recording its
// process id, the worker is counted.
type Local struct {
	// Dir is the directory, which must be the same for all nodes on this machine.
	Dir string
	// Command returns the command that runs the worker of a slot, counted from 1, in a directory of its own. Local sets
	// the standard output and the extra files.
	Command func(slot int, dir, tokenFile string) (*exec.Cmd, error)
	// Invite creates a token with which the given number of workers can join.
	Invite func(ctx context.Context, uses int) (string, error)
	Logger *slog.Logger

	own   sync.Map              // process ids of the workers that this process has started and that are running
	ended atomic.Pointer[Fault] // how one of them has ended by itself lately; Status reports it once
}

var (
	_ Bounded = (*Local)(nil)
	_ Housed  = (*Local)(nil)
)

// Name implements Provider.
func (*Local) Name() string { return "local" }

// Most implements Bounded.
func (*Local) Most() int { return SlotsMax }

// slot is the state of one slot.
type slot struct {
	number  int
	alive   bool
	leaving bool
	since   time.Time // when it was told to end
}

func (l *Local) slotDir(n int) string { return filepath.Join(l.Dir, fmt.Sprintf("worker-%d", n)) }

// Status implements Provider. It fails once after a worker has ended by itself, and says why.
func (l *Local) Status(ctx context.Context) (Standing, error) {
	if f := l.ended.Swap(nil); f != nil {
		return Standing{}, f
	}
	release, err := l.turn(ctx)
	if err != nil {
		return Standing{}, err
	}
	defer release()
	slots, err := l.slots()
	if err != nil {
		return Standing{}, err
	}
	var s Standing
	for i := range slots {
		one := &slots[i]
		switch {
		case !one.alive:
			continue
		case one.leaving:
			s.Leaving++
			if time.Since(one.since) > EndWithin+cluster.QueueWaitMax {
				l.signal(one.number, syscall.SIGKILL)
			}
		default:
			s.Running++
		}
		s.Instances = append(s.Instances, Instance{Name: filepath.Base(l.slotDir(one.number)), Process: l.process(one.number), Leaving: one.leaving})
	}
	s.Wanted = s.Running // if a worker has died, a new one is requested
	return s, nil
}

// Scale implements Provider.
func (l *Local) Scale(ctx context.Context, o Order) error {
	if err := o.check(); err != nil {
		return err
	}
	if o.Workers > SlotsMax {
		return fault(nil, phrase.New("scaling.local.too-many", "n", o.Workers, "max", SlotsMax), phrase.New("scaling.do.other-provider"))
	}
	release, err := l.turn(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err := l.accept(o.Fence); err != nil {
		return err
	}
	slots, err := l.slots()
	if err != nil {
		return err
	}
	var staying, free []int
	for i := range slots {
		switch one := &slots[i]; {
		case !one.alive:
			free = append(free, one.number)
		case !one.leaving:
			staying = append(staying, one.number)
		}
	}
	for len(staying) > o.Workers { // the highest slots are ended first
		last := staying[len(staying)-1]
		staying = staying[:len(staying)-1]
		if err := l.end(last); err != nil {
			return err
		}
	}
	missing := o.Workers - len(staying)
	if missing <= 0 {
		return nil
	}
	if missing > len(free) {
		return fault(nil, phrase.New("scaling.local.no-slot", "n", missing, "free", len(free)), phrase.New("scaling.do.wait-for-workers"))
	}
	token, err := l.invite(ctx, missing)
	if err != nil {
		return err
	}
	for _, n := range free[:missing] {
		if err := l.start(n, token); err != nil {
			return err
		}
	}
	return nil
}

// turn waits until no other process is changing anything here, and locks the directory.
func (l *Local) turn(ctx context.Context) (release func(), err error) {
	remedy := phrase.New("scaling.do.check-directory")
	if err := os.MkdirAll(l.Dir, 0o700); err != nil {
		return nil, fault(err, phrase.New("scaling.local.cannot-create", "error", err), remedy)
	}
	f, err := os.OpenFile(filepath.Join(l.Dir, turnFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fault(err, phrase.New("scaling.local.cannot-use", "error", err), remedy)
	}
	for {
		if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil {
			return func() { f.Close() }, nil
		} else if !errors.Is(err, syscall.EWOULDBLOCK) {
			f.Close()
			return nil, fault(err, phrase.New("scaling.local.cannot-lock", "error", err), remedy)
		}
		select {
		case <-ctx.Done():
			f.Close()
			return nil, fmt.Errorf("scaling: another node is changing the workers of this machine: %w", ctx.Err())
		case <-time.After(lockEvery):
		}
	}
}

// accept records the fence, and refuses one that is lower than an earlier one.
func (l *Local) accept(fence uint64) error {
	path := filepath.Join(l.Dir, orderFile)
	if text, err := os.ReadFile(path); err == nil {
		if last, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil && last > fence {
			return ErrOvertaken
		}
	}
	if err := replace(path, strconv.FormatUint(fence, 10)+"\n"); err != nil {
		return fault(err, phrase.New("scaling.local.cannot-save", "error", err), phrase.New("scaling.do.check-space"))
	}
	return nil
}

// replace writes a file atomically: after a crash, it has either the old or the new contents.
func replace(path, text string) error {
	next := path + ".new"
	if err := os.WriteFile(next, []byte(text), 0o600); err != nil {
		return err
	}
	return os.Rename(next, path)
}

// slots returns the state of all slots, ordered by number.
func (l *Local) slots() ([]slot, error) {
	all := make([]slot, SlotsMax)
	for i := range all {
		one := &all[i]
		one.number = i + 1
		f, err := os.OpenFile(filepath.Join(l.slotDir(one.number), slotLock), os.O_RDWR, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fault(err, phrase.New("scaling.local.state", "n", one.number, "error", err), phrase.New("scaling.do.check-owner"))
		}
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		f.Close()
		if one.alive = err != nil; one.alive {
			if info, err := os.Stat(filepath.Join(l.slotDir(one.number), slotLeaving)); err == nil {
				one.leaving, one.since = true, info.ModTime()
			}
		}
	}
	return all, nil
}

// invite writes a token to a file that the workers read.
func (l *Local) invite(ctx context.Context, uses int) (string, error) {
	token, err := l.Invite(ctx, uses)
	if err != nil {
		return "", fault(err, phrase.New("scaling.local.token", "error", phrase.Quote(err)), phrase.New("scaling.do.see-cluster"))
	}
	path := filepath.Join(l.Dir, "token")
	if err := replace(path, token+"\n"); err != nil {
		return "", fault(err, phrase.New("scaling.local.token-file", "error", err), phrase.New("scaling.do.check-space"))
	}
	return path, nil
}

// start starts the worker of a slot.
func (l *Local) start(n int, token string) error {
	dir := l.slotDir(n)
	remedy := phrase.New("scaling.do.check-space-and-owner")
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil {
		return fault(err, phrase.New("scaling.local.directory", "n", n, "error", phrase.Quote(err)), remedy)
	}
	alive, err := os.OpenFile(filepath.Join(dir, slotLock), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return fault(err, phrase.New("scaling.local.cannot-start", "n", n, "error", err), remedy)
	}
	defer alive.Close() // the worker inherits the file, and with it the lock
	if err := syscall.Flock(int(alive.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fault(err, phrase.New("scaling.local.cannot-start", "n", n, "error", err), remedy)
	}
	log, err := os.OpenFile(dir+".log", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return fault(err, phrase.New("scaling.local.log", "n", n, "error", err), remedy)
	}
	defer log.Close()
	cmd, err := l.Command(n, dir, token)
	if err != nil {
		return fault(err, phrase.New("scaling.local.cannot-start", "n", n, "error", err), phrase.New("scaling.do.check-netbank"))
	}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.ExtraFiles = append(cmd.ExtraFiles, alive)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // a session of its own, so that it outlives this node
	if err := cmd.Start(); err != nil {
		return fault(err, phrase.New("scaling.local.cannot-start", "n", n, "error", err), phrase.New("scaling.do.check-netbank"))
	}
	l.own.Store(cmd.Process.Pid, true)
	if err := replace(filepath.Join(dir, slotProcess), strconv.Itoa(cmd.Process.Pid)+"\n"); err != nil {
		l.note("the process id of a worker cannot be written", "worker", n, "process", cmd.Process.Pid, "error", err)
	}
	go func() {
		how := cmd.Wait()
		l.own.Delete(cmd.Process.Pid)
		l.note("a worker has ended", "worker", n, "process", cmd.Process.Pid, "how", how)
		if _, err := os.Stat(filepath.Join(dir, slotLeaving)); how != nil && err != nil {
			what := phrase.New("scaling.local.ended", "n", n, "error", how, "line", lastLineOf(log.Name()))
			l.ended.Store(fault(how, what, phrase.New("scaling.do.read-log", "file", log.Name())))
		}
	}()
	return nil
}

// lastLineOf returns the last line of a log file, for a message.
func lastLineOf(path string) *phrase.Phrase {
	f, err := os.Open(path)
	if err != nil {
		return phrase.New("scaling.local.log-unreadable")
	}
	defer f.Close()
	end := make([]byte, logEnd)
	if _, err := f.Seek(-logEnd, io.SeekEnd); err != nil { // the file is shorter
		_, _ = f.Seek(0, io.SeekStart)
	}
	n, _ := io.ReadFull(f, end)
	return cmp.Or(phrase.Untranslated(lastLine(end[:n])), phrase.New("scaling.local.log-empty"))
}

func (l *Local) note(text string, attributes ...any) {
	if l.Logger != nil {
		l.Logger.Info(text, attributes...)
	}
}

// end tells the worker of a slot to end gracefully.
func (l *Local) end(n int) error {
	if err := replace(filepath.Join(l.slotDir(n), slotLeaving), ""); err != nil {
		return fault(err, phrase.New("scaling.local.cannot-stop", "n", n, "error", err), phrase.New("scaling.do.check-space"))
	}
	l.signal(n, syscall.SIGTERM)
	return nil
}

// signal sends a signal to the worker of a slot, if it is running.
func (l *Local) signal(n int, s syscall.Signal) {
	if pid := l.process(n); pid > 0 {
		_ = syscall.Kill(pid, s) // it may just have ended
	}
}

// process returns the process id of a running worker, or 0 if it cannot be found.
func (l *Local) process(n int) int {
	text, err := os.ReadFile(filepath.Join(l.slotDir(n), slotProcess))
	if err == nil {
		if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && pid > 1 {
			return pid
		}
	}
	return holder(filepath.Join(l.slotDir(n), slotLock))
}

// EndAll tells every worker to end, and waits until none is running. When ctx is done, it kills the remaining ones.
func (l *Local) EndAll(ctx context.Context) error {
	return l.endThose(ctx, func(int) bool { return true })
}

// EndOwn implements Housed.
func (l *Local) EndOwn(ctx context.Context) error {
	return l.endThose(ctx, func(slot int) bool {
		_, own := l.own.Load(l.process(slot))
		return own
	})
}

// endThose does what EndAll does, with the workers of some slots.
func (l *Local) endThose(ctx context.Context, these func(slot int) bool) error {
	for told := false; ; told = true {
		slots, err := l.slots()
		if err != nil {
			return err
		}
		living := 0
		for i := range slots {
			if one := &slots[i]; one.alive && these(one.number) {
				living++
				switch {
				case ctx.Err() != nil:
					l.signal(one.number, syscall.SIGKILL)
				case !told:
					l.signal(one.number, syscall.SIGTERM)
				}
			}
		}
		if living == 0 || ctx.Err() != nil {
			return nil
		}
		select {
		case <-ctx.Done():
		case <-time.After(lockEvery):
		}
	}
}
