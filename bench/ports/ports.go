// Package ports reserves loopback ports for programs that are started later, or more than once.
//
// A port that is found free and bound later can be taken in between: by an outgoing connection, or by another test that has
// found it free too. So the ports lie below the range that the kernel uses for outgoing connections, and a reservation holds
// the UDP port of the same number. That keeps every other process that uses this package away, and ends with the process.
package ports

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
)

// The range of ports. Linux begins to use ports for outgoing connections at 32,768.
const (
	lowest = 10_000
	count  = 22_000
)

// cursor moves on with each port, so that one is not given again soon after its release.
var cursor atomic.Int64

// Block is a reservation of consecutive ports.
type Block struct {
	First int
	Addrs []string // 127.0.0.1:port, from First on
	locks []net.PacketConn
}

// Reserve reserves n consecutive ports on which nobody listens.
func Reserve(n int) (*Block, error) {
	for range count / max(n, 1) {
		offset := int((int64(os.Getpid())*997 + cursor.Add(int64(n)) - int64(n)) % count) // processes begin far apart
		b := &Block{First: lowest + offset}
		for offset+n <= count && len(b.Addrs) < n && b.extend() {
		}
		if len(b.Addrs) == n {
			return b, nil
		}
		b.Release()
	}
	return nil, fmt.Errorf("ports: there are no %d consecutive free ports between %d and %d; stop other programs that use them", n, lowest, lowest+count)
}

// extend reserves the next port, and reports whether it was free.
func (b *Block) extend() bool {
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(b.First+len(b.Addrs)))
	lock, err := net.ListenPacket("udp", addr)
	if err != nil {
		return false
	}
	b.locks = append(b.locks, lock)
	// A child that is started meanwhile would hold a copy of the listener, and so the port, until it runs its program.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	l.Close()
	b.Addrs = append(b.Addrs, addr)
	return true
}

// Release ends the reservation.
func (b *Block) Release() {
	for _, lock := range b.locks {
		lock.Close()
	}
	b.locks = nil
}

// Test is the part of testing.TB that ForTest needs.
type Test interface {
	Helper()
	Fatal(args ...any)
	Cleanup(func())
}

// ForTest reserves n consecutive ports until the test ends.
func ForTest(t Test, n int) *Block {
	t.Helper()
	b, err := Reserve(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Release)
	return b
}
