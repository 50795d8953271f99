package lab

import (
	"encoding/json"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

// WrongClock returns a clock that is wrong by the duration in a file, such as 8s or -8s. The file is read at each call;
// without it the clock is right.
func WrongClock(file string) func() time.Time {
	off := DurationIn(file)
	return func() time.Time {
		by := off()
		return time.Now().Add(by)
	}
}

// DurationIn returns a function that reads a duration from a file; 0: there is none.
func DurationIn(file string) func() time.Duration {
	return func() time.Duration {
		text, _ := os.ReadFile(file)
		d, _ := time.ParseDuration(strings.TrimSpace(string(text)))
		return d
	}
}

// Slew is a time in which both clocks of a simulated machine run at another speed.
type Slew struct {
	From, Until time.Time
	Rate        float64 // seconds gained per second; at -1 the clocks stand still, as in a paused virtual machine
	Stepped     bool    // the wall clock has been set right since
}

// SlewNotice is how long before its start a Slew must be in the file, or the monotonic clock would jump.
const SlewNotice = 300 * time.Millisecond

// Drift simulates the slews in a file, which holds them as a JSON array.
type Drift struct {
	File string
	read atomic.Pointer[slewsRead]
}

type slewsRead struct {
	at    time.Time
	slews []Slew
}

// Monotonic returns how far the monotonic clock is ahead at a time.
func (d *Drift) Monotonic(at time.Time) (gain time.Duration) {
	for _, s := range d.slews() {
		gain += s.gain(at)
	}
	return gain
}

// Wall adds the drift to a wall clock.
func (d *Drift) Wall(clock func() time.Time) func() time.Time {
	return func() time.Time {
		var gain time.Duration
		for _, s := range d.slews() {
			if !s.Stepped {
				gain += s.gain(time.Now())
			}
		}
		return clock().Add(gain)
	}
}

func (s Slew) gain(at time.Time) time.Duration {
	lasted := min(max(at.Sub(s.From), 0), s.Until.Sub(s.From))
	return time.Duration(s.Rate * float64(lasted))
}

func (d *Drift) slews() []Slew {
	if last := d.read.Load(); last != nil && time.Since(last.at) < SlewNotice/3 {
		return last.slews
	}
	read := &slewsRead{at: time.Now()}
	text, _ := os.ReadFile(d.File)
	_ = json.Unmarshal(text, &read.slews) // without the file there are none
	d.read.Store(read)
	return read.slews
}
