package chaos

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// Limits of the links.
const (
	linksMax    = 4096 // connections at once
	chunkBytes  = 64 << 10
	chunksAhead = 64 // read and not yet passed on, for each direction of a connection
	dialTimeout = 2 * time.Second
)

// links forwards all bytes between nodes. Each node is known to the others by an address of this process, which
// forwards the connections; so each direction between two nodes can be stopped or delayed separately. Stopped bytes are
// not lost: they continue when the link works again, as TCP would retransmit them. The end of a connection waits like
// bytes do, so that nobody learns through a broken link that the other side has died.
type links struct {
	who   func(client, server net.Addr) int // which node has opened a connection; 0: not known
	apart []time.Duration                   // how far each node always is from the middle

	lock    sync.Mutex
	changed *sync.Cond
	stopped map[[2]int]int        // how many faults stop the direction from, to
	blocked func(route) bool      // selects connections that carry nothing either way; nil: none
	late    map[int]time.Duration // bytes from and to a node
	over    bool
	conns   map[net.Conn]bool
	ports   []net.Listener
	going   sync.WaitGroup
}

// route is the two nodes of a connection.
type route struct{ opener, listener int }

func newLinks(who func(client, server net.Addr) int, apart []time.Duration) *links {
	l := &links{who: who, apart: apart, stopped: make(map[[2]int]int), late: make(map[int]time.Duration), conns: make(map[net.Conn]bool)}
	l.changed = sync.NewCond(&l.lock)
	return l
}

// open forwards connections from one address to a node at another.
func (l *links) open(addr string, to int, target string) error {
	port, err := net.Listen("tcp", addr)
	if err != nil {
		return fmt.Errorf("chaos: %w", err)
	}
	l.pass(port, to, func() (net.Conn, error) { return net.DialTimeout("tcp", target, dialTimeout) })
	return nil
}

// pass forwards connections from a listener to where dial leads.
func (l *links) pass(port net.Listener, to int, dial func() (net.Conn, error)) {
	l.lock.Lock()
	l.ports = append(l.ports, port)
	l.lock.Unlock()
	l.going.Go(func() {
		for {
			in, err := port.Accept()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err == nil && l.hold(in) {
				l.going.Go(func() { l.carry(in, l.who(in.RemoteAddr(), in.LocalAddr()), to, dial) })
			}
		}
	})
}

// hold counts a connection, and closes it if there are too many.
func (l *links) hold(c net.Conn) bool {
	l.lock.Lock()
	defer l.lock.Unlock()
	if l.over || len(l.conns) >= linksMax {
		c.Close()
		return false
	}
	l.conns[c] = true
	return true
}

func (l *links) drop(c net.Conn) {
	c.Close()
	l.lock.Lock()
	delete(l.conns, c)
	l.lock.Unlock()
}

func (l *links) carry(in net.Conn, from, to int, dial func() (net.Conn, error)) {
	defer l.drop(in)
	via := route{opener: from, listener: to}
	if !l.may(via, from, to) {
		return
	}
	out, err := dial()
	if err != nil || !l.hold(out) {
		return
	}
	defer l.drop(out)
	var both sync.WaitGroup
	both.Go(func() { l.pump(out, in, via, from, to) })
	both.Go(func() { l.pump(in, out, via, to, from) })
	both.Wait()
}

// chunk is some bytes, or the end of a connection, with the time when it was read.
type chunk struct {
	bytes []byte
	at    time.Time
}

// pump forwards one direction of a connection.
func (l *links) pump(dst, src net.Conn, via route, from, to int) {
	ahead := make(chan chunk, chunksAhead)
	l.going.Go(func() {
		defer close(ahead)
		for {
			buffer := make([]byte, chunkBytes)
			n, err := src.Read(buffer)
			if n > 0 {
				ahead <- chunk{buffer[:n], time.Now()}
			}
			if err != nil {
				return
			}
		}
	})
	for c := range ahead {
		if wait := l.delay(from, to); wait > 0 {
			time.Sleep(time.Until(c.at.Add(wait)))
		}
		if !l.may(via, from, to) {
			break
		}
		if _, err := dst.Write(c.bytes); err != nil {
			break
		}
	}
	l.may(via, from, to) // the end waits as well
	if half, ok := dst.(*net.TCPConn); ok {
		_ = half.CloseWrite()
	}
	// After a failed write the rest is discarded; the reader ends with the connection.
	if half, ok := src.(*net.TCPConn); ok {
		_ = half.CloseRead()
	}
	for range ahead {
	}
}

// may waits until bytes may pass from one node to another. It returns false when the run is over.
func (l *links) may(via route, from, to int) bool {
	l.lock.Lock()
	defer l.lock.Unlock()
	for !l.over {
		blocked := l.blocked != nil && l.blocked(via)
		if !blocked && l.stopped[[2]int{from, to}] == 0 {
			return true
		}
		l.changed.Wait()
	}
	return false
}

// block silences present and future connections by who has opened them, as a firewall does. It replaces the rule before.
func (l *links) block(rule func(route) bool) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.blocked = rule
	l.changed.Broadcast()
}

func (l *links) delay(from, to int) time.Duration {
	l.lock.Lock()
	defer l.lock.Unlock()
	sum := l.late[from] + l.late[to]
	for _, node := range [2]int{from, to} {
		if node > 0 && node <= len(l.apart) {
			sum += l.apart[node-1]
		}
	}
	return sum
}

// stop stops a direction, and returns the function that restores it.
func (l *links) stop(from, to int) (resume func()) {
	l.turn(from, to, 1)
	return func() { l.turn(from, to, -1) }
}

func (l *links) turn(from, to, by int) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.stopped[[2]int{from, to}] += by
	l.changed.Broadcast()
}

// slow delays the traffic of a node; 0 ends the delay.
func (l *links) slow(node int, by time.Duration) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.late[node] = by
}

// heal restores all links.
func (l *links) heal() {
	l.lock.Lock()
	defer l.lock.Unlock()
	clear(l.stopped)
	clear(l.late)
	l.blocked = nil
	l.changed.Broadcast()
}

// close closes all connections.
func (l *links) close() {
	l.lock.Lock()
	l.over = true
	l.changed.Broadcast()
	for _, p := range l.ports {
		p.Close()
	}
	for c := range l.conns {
		c.Close()
	}
	l.lock.Unlock()
	l.going.Wait()
}
