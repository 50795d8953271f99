package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"syscall"
	"time"

	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

// slewTimes is how many seconds chrony needs at least to slew a clock by one.
const slewTimes = 12

// drift writes the file of a node's lab.Drift.
type drift struct {
	file  string
	lock  sync.Mutex
	slews []lab.Slew
}

// slew changes the speed of both clocks for a time, and returns when that begins.
func (d *drift) slew(rate float64, length time.Duration) (from time.Time, err error) {
	d.lock.Lock()
	defer d.lock.Unlock()
	from = time.Now().Add(lab.SlewNotice)
	if n := len(d.slews); n > 0 && d.slews[n-1].Until.After(from) {
		from = d.slews[n-1].Until
	}
	d.slews = append(d.slews, lab.Slew{From: from, Until: from.Add(length), Rate: rate})
	return from, d.write()
}

// stepRight sets the wall clock right. The monotonic clock keeps what it has gained or lost.
func (d *drift) stepRight() error {
	d.lock.Lock()
	defer d.lock.Unlock()
	for i := range d.slews {
		d.slews[i].Stepped = true
	}
	return d.write()
}

func (d *drift) write() error {
	text, err := json.Marshal(d.slews)
	if err != nil {
		return err
	}
	return replaceFile(d.file, text)
}

// pauseMachine stops a node together with its clocks. They go on after the time; the caller must continue the process.
func (n *node) pauseMachine(length time.Duration) error {
	from, err := n.drift.slew(-1, length)
	time.Sleep(time.Until(from))
	n.signal(syscall.SIGSTOP)
	return err
}

// resumeMachine continues a paused node, and steps its wall clock right.
func (n *node) resumeMachine() error {
	n.signal(syscall.SIGCONT)
	return n.drift.stepRight()
}

// pauseAndSlew pauses a node's machine, whose clock is then slewed right.
func (t *trial) pauseAndSlew(ctx context.Context, n *node, length time.Duration) error {
	paused := n.pauseMachine(length)
	_, slewed := n.drift.slew(1.0/slewTimes, slewTimes*length)
	t.background.Go(func() {
		harness.Sleep(ctx, length)
		n.signal(syscall.SIGCONT)
	})
	return errors.Join(paused, slewed)
}

// pauseAndStep pauses the machines of all nodes, whose clocks are then stepped right.
func (t *trial) pauseAndStep(ctx context.Context, length time.Duration) error {
	for _, n := range t.nodes {
		if err := n.pauseMachine(length); err != nil {
			return err
		}
		t.background.Go(func() {
			harness.Sleep(ctx, length)
			if err := n.resumeMachine(); err != nil {
				say("  the clock of %s was not set right: %v", n.Name(), err)
			}
		})
	}
	return nil
}

func (t *trial) putClocks(off time.Duration) (err error) {
	for _, n := range t.nodes {
		err = errors.Join(err, n.putClock(off))
	}
	return err
}
