package harness

import (
	"context"
	"sync/atomic"
	"time"
)

// restartPause is how long a service stays down if nobody holds it.
const restartPause = 200 * time.Millisecond

// Service is a program that is restarted whenever it ends, as a service manager would do.
type Service struct {
	Command // may be changed while the service is held and down
	// Ended is called when a process has ended that was neither held nor stopped. It may call Hold. Its error ends Run.
	Ended func(*Process) error
	// Changed, if not nil, is called with the ID of each new process, and with 0 when that has ended.
	Changed func(pid int)

	process atomic.Pointer[Process]
	starts  atomic.Int64
	held    atomic.Bool
}

// Run keeps the program running until ctx is done, and then stops it. It fails if the program cannot be started.
func (s *Service) Run(ctx context.Context) error {
	released := func() (bool, error) { return !s.held.Load(), nil }
	for ctx.Err() == nil && Poll(ctx, released) == nil {
		p, err := Start(s.Command)
		if err != nil {
			return err
		}
		s.starts.Add(1)
		s.set(p, p.PID)
		select {
		case <-ctx.Done():
			p.Stop(StopLimit)
		case <-p.Done:
		}
		if ctx.Err() == nil && !s.held.Load() {
			err = s.Ended(p)
		}
		if s.set(nil, 0); err != nil {
			return err
		}
		if !s.held.Load() {
			Sleep(ctx, restartPause)
		}
	}
	return nil
}

func (s *Service) set(p *Process, pid int) {
	s.process.Store(p)
	if s.Changed != nil {
		s.Changed(pid)
	}
}

// Hold sets whether the service stays down once it has ended, and returns the previous setting.
func (s *Service) Hold(held bool) bool { return s.held.Swap(held) }

// Process returns the current process; nil: the service is down.
func (s *Service) Process() *Process { return s.process.Load() }

// PID returns the ID of the current process; 0: the service is down.
func (s *Service) PID() int {
	if p := s.Process(); p != nil {
		return p.PID
	}
	return 0
}

// Starts returns how often the program was started.
func (s *Service) Starts() int { return int(s.starts.Load()) }
