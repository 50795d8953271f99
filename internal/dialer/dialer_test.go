package dialer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

const host = "core.bank.test"

// server is a simulated name server. Its answer is an address, "unknown" or "failure".
type server struct {
	delay  time.Duration
	answer string
}

var silent = server{time.Hour, "failure"}

type rig struct {
	Resolver
	t       *testing.T
	servers atomic.Pointer[[]server]
}

// askInTurn asks the servers as package net does.
func (r *rig) askInTurn(via *net.Resolver, ctx context.Context, _ string) ([]net.IPAddr, error) {
	for i, s := range *r.servers.Load() {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		answer := "failure"
		if _, err := via.Dial(ctx, "udp", fmt.Sprint(i)); err == nil && ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-time.After(s.delay):
				answer = s.answer
			}
		}
		cancel()
		if answer == "unknown" {
			return nil, &net.DNSError{Err: answer, IsNotFound: true}
		}
		if answer != "failure" {
			return []net.IPAddr{{IP: net.ParseIP(answer)}}, nil
		}
	}
	return nil, &net.DNSError{Err: "failure"}
}

func simulate(t *testing.T, test func(*rig)) {
	system := net.DefaultResolver
	defer func() { net.DefaultResolver = system }()
	net.DefaultResolver = &net.Resolver{Dial: func(context.Context, string, string) (net.Conn, error) {
		conn, _ := net.Pipe()
		return conn, nil
	}}
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t}
		r.query = r.askInTurn
		test(r)
		time.Sleep(lookupTimeout)
	})
}

// expect resolves the name for a dial of one second, and lets the lookup end.
func (r *rig) expect(want string, after time.Duration, slow bool, servers ...server) {
	r.t.Helper()
	r.servers.Store(&servers)
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
	defer cancel()
	began := time.Now()
	ips, err := r.resolve(ctx, host)
	took := time.Since(began)
	time.Sleep(lookupTimeout)
	if got := fmt.Sprint(ips, err); !strings.Contains(got, want) || took != after || (len(r.Slow()) > 0) != slow {
		r.t.Errorf("%s after %v; slow: %v", got, took, r.Slow())
	}
}

func TestFirstLookup_PassesOverSilentServersOnly(t *testing.T) {
	f := func(want string, after time.Duration, slow bool, servers ...server) {
		simulate(t, func(r *rig) { r.expect(want, after, slow, servers...) })
	}
	f("::1", 0, false, server{0, "::1"}, silent)
	f("::1", nextServerAfter, true, silent, server{0, "::1"})
	f("::1", 2*nextServerAfter, true, silent, silent, server{0, "::1"})
	f("::1", time.Second/2, false, server{time.Second / 2, "::1"}, server{0, "unknown"})
	f("the name server has not answered", time.Second, true, silent, silent)
}

func TestLastAnswer_ServesOnlyWhileThereIsNoNewOne(t *testing.T) {
	simulate(t, func(r *rig) {
		r.expect("name server", time.Second, true, server{4 * time.Second, "127.0.0.1"})
		r.expect("127.0.0.1", lastAnswerAfter, true, silent, silent)
		r.expect("127.0.0.1", 0, true, server{0, "failure"})
		r.expect("127.0.0.2", nextServerAfter, true, silent, server{0, "127.0.0.2"})
		r.expect("127.0.0.3", time.Millisecond, false, server{time.Millisecond, "127.0.0.3"})
		r.expect("unknown", 0, false, server{0, "unknown"})
		r.expect("name server", time.Second, true, silent)
	})
}

func TestRefresh_PreparesTheFirstDialAndIsBounded(t *testing.T) {
	simulate(t, func(r *rig) {
		r.servers.Store(&[]server{{0, "failure"}})
		for i := range namesMax + 2 {
			r.Refresh(fmt.Sprint(i, host))
		}
		time.Sleep(time.Second)
		if len(r.names) != namesMax || len(r.Slow()) > 0 {
			r.t.Errorf("%d names, %d slow", len(r.names), len(r.Slow()))
		}
		r.servers.Store(&[]server{{0, "::1"}})
		r.Refresh(host)
		time.Sleep(time.Second)
		r.expect("::1", lastAnswerAfter, true, silent)
	})
}

func TestExplain_BlamesTheNameServerOnlyWithoutAnAddress(t *testing.T) {
	simulate(t, func(r *rig) {
		r.servers.Store(&[]server{{2 * time.Second, "::1"}})
		for _, want := range []bool{true, false} {
			go r.resolve(r.t.Context(), host)
			time.Sleep(time.Second)
			if err := r.Explain("https://"+host+"/send", context.DeadlineExceeded); LookupFailed(err) != want {
				r.t.Error(err)
			}
			time.Sleep(lookupTimeout)
		}
	})
}

func TestDial_PassesOverAddressesThatHangOrFail(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	d := Dialer{Resolver: &Resolver{query: func(*net.Resolver, context.Context, string) ([]net.IPAddr, error) {
		return []net.IPAddr{{IP: net.IPv6loopback}, {IP: net.IPv4(127, 0, 0, 2)}, {IP: net.IPv4(127, 0, 0, 1)}}, nil
	}}}
	d.Net.ControlContext = func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		switch address {
		case l.Addr().String():
			return nil
		case "[::1]:" + port:
			<-ctx.Done()
		}
		return errors.ErrUnsupported
	}
	conn, err := d.DialContext(t.Context(), "tcp", host+":"+port)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}
