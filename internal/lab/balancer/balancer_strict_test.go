//go:build strict

package balancer

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"
)

// A backend whose queue of connections is full neither takes nor refuses one.
func TestAConnectionThatIsNotTakenGoesToAnotherBackend(t *testing.T) {
	a, c := newNode(t, "a"), newNode(t, "c")
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(fd)
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Listen(fd, 0); err != nil {
		t.Fatal(err)
	}
	name, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	full := fmt.Sprintf("127.0.0.1:%d", name.(*syscall.SockaddrInet4).Port)
	for range 8 { // fill the queue
		filler, err := net.DialTimeout("tcp", full, 50*time.Millisecond)
		if err != nil {
			break
		}
		defer filler.Close()
	}
	b := start(t, func(c *Config) { c.connectWait = connectTimeout })
	stuck := a.backend()
	stuck.Addrs["main"] = full
	if err := b.Set([]Backend{stuck, c.backend()}); err != nil {
		t.Fatal(err)
	}
	b.await(t, "both ready", func(s Status) bool { return s.state("a") == Ready && s.state("c") == Ready })
	for range 3 {
		if got := dial(t, b.Addr("main")).line(t); got != "c" {
			t.Fatalf("went to %s", got)
		}
	}
}

// A process that is stopped keeps its sockets open. Its clients are told by a reset, and can repeat elsewhere.
func TestTheConnectionsOfAFrozenBackendAreReset(t *testing.T) {
	a := newNode(t, "a")
	thaw := make(chan struct{})
	page := a.page
	defer page.Close()
	frozen := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if a.came.Load() > 0 {
			select {
			case <-thaw:
			case <-r.Context().Done():
			}
		}
	}))
	defer frozen.Close()
	defer close(thaw)
	a.page = frozen
	b := start(t, func(c *Config) {
		c.silent = time.Millisecond
		c.checkWait = checkTimeout
	}, a)
	c := dial(t, b.Addr("main"))
	c.line(t)
	c.wantReset(t)
	if got := b.Status().state("a"); got != Down {
		t.Errorf("the frozen node is %v", got)
	}
}

func TestTheLeadersFrontIsTheLeadersAlone(t *testing.T) {
	nodes := []*node{newNode(t, "a"), newNode(t, "b"), newNode(t, "c")}
	b := start(t, func(c *Config) { c.Fronts[0].Policy = ToLeader }, nodes...)
	b.Lead("b")
	stays := dial(t, b.Addr("main"))
	for range 5 {
		if got := dial(t, b.Addr("main")).line(t); got != "b" {
			t.Fatalf("went to %s", got)
		}
	}
	nodes[1].answer.Store(http.StatusServiceUnavailable)
	b.await(t, "b not ready", func(s Status) bool { return s.state("b") == NotReady })
	if got := dial(t, b.Addr("main")).line(t); got != "b" {
		t.Errorf("a leader that takes no payments was not asked why, but %s", got)
	}
	stays.line(t)
	stays.echo(t, "here")
	b.Lead("")
	stays.echo(t, "nobody leads: stay")
	b.Lead("c")
	stays.echo(t, "the answer to the operator who has changed the leader")
	stays.wantReset(t)
	if got := dial(t, b.Addr("main")).line(t); got != "c" {
		t.Errorf("went to %s", got)
	}
	nodes[2].kill()
	if got := dial(t, b.Addr("main")).line(t); got == "c" {
		t.Errorf("went to the dead")
	}
}
