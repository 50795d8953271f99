//go:build strict

package corelink

import (
	"bufio"
	"fmt"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"netbank/core-adapter/iso8583"
)

// A core that stalls and a path on which every packet is lost look alike to whoever waits for an answer. Only the second
// must end the connection, whether a payment is under way on it or not.
func TestDeadPathIsNoticedWithinSecondsAndAStalledCoreIsNotTakenForOne(t *testing.T) {
	for _, dead := range []bool{true, false} {
		for _, paying := range []bool{true, false} {
			t.Run(fmt.Sprintf("dead=%v,paying=%v", dead, paying), func(t *testing.T) {
				t.Parallel()
				l, core := openToStalled(t)
				if dead {
					loseAll(t, core)
				}
				began := time.Now()
				ctx := within(t, silenceTimeout+2*time.Second)
				if paying {
					go l.Debit(ctx, debit(1), began.Add(time.Second))
				}
				select {
				case <-l.Turned():
					if !dead {
						t.Errorf("the connection to a stalled core was given up after %v", time.Since(began))
					}
				case <-ctx.Done():
					if dead {
						t.Errorf("nobody has noticed after %v that the path is dead", time.Since(began))
					}
				}
			})
		}
	}
}

// openToStalled returns a link with one connection, and its other end: a core that answers the sign-on and reads nothing
// more.
func openToStalled(t *testing.T) (*Link, *net.TCPConn) {
	ln := listen(t)
	signedOn := make(chan *net.TCPConn, 1)
	go func() {
		nc, err := ln.Accept()
		ln.Close() // there will be no second connection
		if err != nil {
			return
		}
		t.Cleanup(func() { nc.Close() })
		b, err := iso8583.ReadFrame(bufio.NewReader(nc), nil)
		must(t, err)
		var m iso8583.Message
		must(t, iso8583.Parse(b, &m))
		_, err = nc.Write(answerTo(t, &m, "00", nil))
		must(t, err)
		signedOn <- nc.(*net.TCPConn)
	}()
	l := openTo(t, &server{ln: ln}, func(c *Config) { c.Conns = 1 })
	must(t, l.WaitUp(within(t, 30*time.Second)))
	<-l.Turned()
	return l, <-signedOn
}

// loseAll makes a socket lose every packet that arrives, so that the sender gets no acknowledgement, as if the path were
// dead. This needs no privileges.
func loseAll(t *testing.T, nc *net.TCPConn) {
	raw, err := nc.SyscallConn()
	must(t, err)
	nothing := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K} // keep 0 bytes of each packet
	must(t, raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &nothing})
	}))
	must(t, err)
}
