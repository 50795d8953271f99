package derive

import (
	"sync"
	"weak"
)

// lane is the memory of one argon2id hash.
type lane struct {
	scratch block
	memory  []byte
}

func (l *lane) blocks() int { return len(l.memory) / blockSize }

// block panics if the index is out of range, so the assembly gets only valid addresses.
func (l *lane) block(index int) *block { return (*block)(l.memory[index*blockSize:]) }

// lanePool keeps wiped lanes until the next garbage collection. It has no more than were in use at once, whereas a
// sync.Pool would keep one for each processor.
type lanePool struct {
	mu    sync.Mutex
	stack []weak.Pointer[lane]
}

var idleLanes lanePool

// take returns a lane that is all zero.
func (p *lanePool) take(blocks int) *lane {
	var l *lane
	p.mu.Lock()
	if last := len(p.stack) - 1; last >= 0 {
		l = p.stack[last].Value()
		p.stack = p.stack[:last]
	}
	p.mu.Unlock()
	if l == nil || l.blocks() != blocks {
		l = &lane{memory: make([]byte, blocks*blockSize)}
		adviseHugePages(l.memory)
	}
	return l
}

func (p *lanePool) put(l *lane) {
	clear(l.scratch[:])
	clear(l.memory)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stack = append(p.stack, weak.Make(l))
}
