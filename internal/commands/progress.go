package commands

import (
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	// progressEvery is the time between two lines of progress if nobody looks at a terminal.
	progressEvery = 10 * time.Second
	// progressOver is the time over which the speed is measured. Lines differ, and so does what else the node has to do.
	progressOver = 30 * time.Second
	// progressAfter is how long the speed is measured before it says how long the rest takes.
	progressAfter = 5 * time.Second
)

// progress shows how many lines of a file are done, and how long the rest will take: on a terminal in one line that
// changes, otherwise in a line now and then.
type progress struct {
	to    io.Writer
	live  bool   // to is a terminal
	verb  string // what is done with the lines
	lines int    // of the file; 0: not known

	lock    sync.Mutex
	samples []progressSample // those of progressOver, oldest first
	good    int              // lines that were not rejected
	last    time.Time        // when something was shown
	ended   bool
}

// progressSample is how many lines were done at a time.
type progressSample struct {
	at   time.Time
	done int
}

// begin shows that the work has begun.
func (p *progress) begin(now time.Time) {
	p.samples, p.last = []progressSample{{at: now}}, now
	if p.live {
		fmt.Fprintf(p.to, "%s 0%s", p.verb, p.totalText())
	}
}

// show shows how many lines are done.
func (p *progress) show(now time.Time, good, rejected int) {
	p.lock.Lock()
	defer p.lock.Unlock()
	if p.ended {
		return
	}
	p.good = good
	p.samples = append(p.samples, progressSample{now, good + rejected})
	for now.Sub(p.samples[0].at) > progressOver {
		p.samples = p.samples[1:]
	}
	if !p.live && now.Sub(p.last) < progressEvery {
		return
	}
	p.last = now
	line := fmt.Sprintf("%s %d%s", p.verb, good, p.totalText())
	if rejected > 0 {
		line += fmt.Sprintf(", rejected %d", rejected)
	}
	line += p.remainingText()
	if p.live {
		fmt.Fprint(p.to, "\r"+line+"\x1b[K") // which clears what is left of a longer line
		return
	}
	fmt.Fprintln(p.to, line)
}

// totalText returns the number of lines in the file, if it is known.
func (p *progress) totalText() string {
	if p.lines == 0 {
		return ""
	}
	return fmt.Sprintf(" of %d", p.lines)
}

// remainingText returns how long the rest will take, at the speed of the last progressOver.
func (p *progress) remainingText() string {
	first, last := p.samples[0], p.samples[len(p.samples)-1]
	took, done := last.at.Sub(first.at), last.done-first.done
	if p.lines <= last.done || done <= 0 || took < progressAfter {
		return ""
	}
	left := took * time.Duration(p.lines-last.done) / time.Duration(done)
	switch {
	case left < 2*time.Minute:
		return fmt.Sprintf(", about %.0f s left", max(1, left.Seconds()))
	case left < 2*time.Hour:
		return fmt.Sprintf(", about %.0f min left", left.Minutes())
	}
	return fmt.Sprintf(", about %.0f h left", left.Hours())
}

// end removes the line from the terminal, and returns how many lines are known to be done and not rejected.
func (p *progress) end() int {
	p.lock.Lock()
	defer p.lock.Unlock()
	p.ended = true
	if p.live {
		fmt.Fprint(p.to, "\r\x1b[K")
	}
	return p.good
}
