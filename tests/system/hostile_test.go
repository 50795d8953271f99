//go:build system

package system

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// What the issue asks for.
const (
	slowConns    = 5_000
	halfOpen     = 10_000
	memoryMax    = 400_000_000 // bytes, of the bank's process at its most
	headerBytes  = 1 << 20
	headerFloods = 100
	served       = 20 // customers who pay in the middle of each attack
)

// crowd is many connections that a stranger keeps open.
type crowd struct {
	lock  sync.Mutex
	conns []net.Conn
}

// join opens n connections to addr and sends each what it begins with. What is refused is counted, not failed: shedding
// is allowed.
func (c *crowd) join(addr string, n int, begin func(i int) string) (open int) {
	var wait sync.WaitGroup
	work := make(chan int)
	for range 64 {
		wait.Go(func() {
			for i := range work {
				conn, err := net.DialTimeout("tcp", addr, 10*time.Second)
				if err != nil {
					continue
				}
				if _, err := io.WriteString(conn, begin(i)); err != nil {
					conn.Close()
					continue
				}
				c.lock.Lock()
				c.conns = append(c.conns, conn)
				open++
				c.lock.Unlock()
			}
		})
	}
	for i := range n {
		work <- i
	}
	close(work)
	wait.Wait()
	return open
}

// drip sends one more byte on each connection.
func (c *crowd) drip(b string) (alive int) {
	for _, conn := range c.conns {
		if _, err := io.WriteString(conn, b); err == nil {
			alive++
		}
	}
	return alive
}

// ended waits until the bank has closed every connection, and fails when it does not: a stranger must not hold one for
// ever.
func (c *crowd) ended(t *testing.T) {
	t.Helper()
	limit := time.Now().Add(upWait)
	for _, conn := range c.conns {
		_ = conn.SetReadDeadline(limit)
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a stranger's connection is still open after %v", upWait)
			break
		}
	}
	c.leave()
}

func (c *crowd) leave() {
	for _, conn := range c.conns {
		conn.Close()
	}
	c.conns = nil
}

// customersPay lets some customers pay, one after the other, and wants each to be told so.
func (r *rig) customersPay(name string, n int) {
	r.t.Helper()
	l := &load{rig: r, ctx: r.t.Context(), stop: func() {}, name: strings.ReplaceAll(name, " ", "-")}
	started := time.Now()
	for i := range n {
		c := r.people.take(l.ctx)
		c.Forget()
		created, ok := l.create(int64(i))
		if !ok {
			r.t.Fatalf("%s: a payment could not be created", name)
		}
		l.pay(c, &created, false)
		r.people.give(c)
	}
	if l.settled.Load() != int64(n) {
		r.t.Errorf("%s: %d of %d customers were served", name, l.settled.Load(), n)
	}
	r.t.Logf("%s: %d customers signed in and paid in %v", name, n, time.Since(started).Round(time.Millisecond))
}

// bounded reports the bank's memory and holds it to the bound.
func (r *rig) bounded(when string) {
	r.t.Helper()
	now, peak := r.bank.memory(r.t)
	r.t.Logf("%s: the bank has %d MiB in memory, at most it had %d MiB (%s)", when, now>>20, peak>>20, r.goMemory())
	if peak > memoryMax {
		r.t.Errorf("%s: the bank had %d MiB in memory; %d are allowed", when, peak>>20, memoryMax>>20)
	}
}

// goMemory says what Go's runtime has the memory for, in MiB.
func (r *rig) goMemory() string {
	r.t.Helper()
	var parts []string
	for line := range strings.Lines(string(r.fetch(r.demo.Operator.URL + "/metrics"))) {
		for _, name := range []string{"heap_inuse", "heap_idle", "heap_released", "stack_inuse"} {
			if value, ok := strings.CutPrefix(line, "go_memstats_"+name+"_bytes "); ok {
				if bytes, err := strconv.ParseFloat(strings.TrimSpace(value), 64); err == nil {
					parts = append(parts, fmt.Sprintf("%s %.0f", name, bytes/(1<<20)))
				}
			}
		}
	}
	return strings.Join(parts, ", ")
}

// files says how many connections a stranger can have here: each takes a file descriptor of this process, and one of
// the bank's.
func files(t *testing.T, want int) int {
	t.Helper()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if room := int(limit.Cur) - 1500; room < want {
		t.Logf("this machine lets a process have %d files: %d connections instead of %d (raise it with ulimit -n)", limit.Cur, room, want)
		return max(room, 0)
	}
	return want
}

// Invariant EverythingIsBounded: strangers who never finish what they began, with the password hashes of the product.
func TestEverythingIsBounded_StrangersWhoNeverFinish(t *testing.T) {
	t.Parallel()
	r := prepare(t, 200, "fixed:1ms")
	r.dev.PasswordHash = "standard"
	r.open()
	r.bounded("at rest")
	r.customersPay("before", served)

	slow := files(t, slowConns+halfOpen) * slowConns / (slowConns + halfOpen)
	var crowds [2]crowd
	t.Cleanup(crowds[0].leave)
	t.Cleanup(crowds[1].leave)
	open := crowds[0].join(r.dev.CustomerAddr, slow, func(i int) string {
		return fmt.Sprintf("GET /pay/%d HTTP/1.1\r\nHost: %s\r\nX-Slow: ", i, r.dev.CustomerAddr)
	})
	t.Logf("slowloris: %d connections open", open)
	r.customersPay("during slowloris", served)
	t.Logf("slowloris: %d still take a byte", crowds[0].drip("x"))
	r.bounded("during slowloris")

	l := &load{rig: r, ctx: t.Context(), stop: func() {}, name: "half-open"}
	created, ok := l.create(1)
	if !ok {
		t.Fatal("no payment")
	}
	link, err := url.Parse(created.Link)
	if err != nil {
		t.Fatal(err)
	}
	half := slow * halfOpen / slowConns
	open = crowds[1].join(r.dev.CustomerAddr, half, func(i int) string {
		return fmt.Sprintf("POST %s/sign-in?%s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 80\r\n\r\nusername=customer%06d&pass",
			link.Path, link.RawQuery, r.dev.CustomerAddr, i)
	})
	t.Logf("half-open sign-ins: %d connections open", open)
	r.customersPay("during half-open sign-ins", served)
	r.bounded("during half-open sign-ins")
	crowds[0].ended(t)
	crowds[1].ended(t)

	// The partner's listener: a handshake that never comes, and one that breaks off.
	open = crowds[0].join(r.dev.PartnerAddr, slow/5, func(i int) string { return []string{"", "\x16\x03\x01\x02\x00\x01"}[i%2] })
	t.Logf("half-open handshakes: %d connections open", open)
	r.customersPay("during half-open handshakes", served)
	crowds[0].ended(t)
	r.customersPay("after", served)
	r.bounded("after")
	r.audit()
}

// Invariant EverythingIsBounded: headers of a megabyte at each listener are refused, and cost nothing that stays.
func TestEverythingIsBounded_HeadersOfAMegabyte(t *testing.T) {
	r := newRig(t, 100, "fixed:1ms")
	partnerTLS := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS13}
	flood := func(name string, status string, dial func() (net.Conn, error)) {
		t.Helper()
		var wait sync.WaitGroup
		answers := make(chan string, headerFloods)
		for range headerFloods {
			wait.Go(func() {
				conn, err := dial()
				if err != nil {
					answers <- err.Error()
					return
				}
				defer conn.Close()
				_ = conn.SetDeadline(time.Now().Add(upWait))
				go io.WriteString(conn, "GET / HTTP/1.1\r\nHost: bank\r\nX-Large: "+strings.Repeat("a", headerBytes)+"\r\n\r\n")
				line, _ := bufio.NewReader(conn).ReadString('\n')
				answers <- strings.TrimSpace(line)
			})
		}
		wait.Wait()
		close(answers)
		seen := map[string]int{}
		for a := range answers {
			seen[a]++
			// A connection that is reset while the rest is still being sent can lose the answer; a page never comes.
			if strings.HasPrefix(a, "HTTP/") && !strings.Contains(a, status) {
				t.Errorf("%s: answered %q", name, a)
			}
		}
		t.Logf("%s: %v", name, seen)
		if len(seen) == 0 {
			t.Errorf("%s: no answers", name)
		}
	}
	plain := func(addr string) func() (net.Conn, error) {
		return func() (net.Conn, error) { return net.Dial("tcp", addr) }
	}
	flood("customer", " 431 ", plain(r.dev.CustomerAddr))
	flood("operator", " 431 ", plain(r.dev.OperatorAddr))
	flood("partner", " 431 ", func() (net.Conn, error) { return tls.Dial("tcp", r.dev.PartnerAddr, partnerTLS) })
	r.customersPay("after headers of a megabyte", served)
	r.bounded("after headers of a megabyte")
	r.audit()
}

// Two lengths in one request are how a second request is hidden from whoever stands in front. Whatever is taken as its
// end, what is hidden behind it is not answered on this connection.
func TestNoRequestIsHiddenInAnother(t *testing.T) {
	r := newRig(t, 2, "fixed:0ms")
	f := func(request string) {
		t.Helper()
		conn, err := net.Dial("tcp", r.dev.CustomerAddr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, strings.ReplaceAll(request, "\n", "\r\n")); err != nil {
			t.Fatal(err)
		}
		_ = conn.SetReadDeadline(time.Now().Add(upWait))
		answer, err := io.ReadAll(conn)
		if n := strings.Count(string(answer), "HTTP/1.1 "); n > 1 || err != nil {
			t.Errorf("%d answers (%v) to %q:\n%s", n, err, request, answer)
		}
	}
	const hidden = "GET /hidden HTTP/1.1\nHost: bank\n\n"
	f("POST /sign-out HTTP/1.1\nHost: bank\nContent-Length: 6\nTransfer-Encoding: chunked\n\n0\n\n" + hidden)
	f("POST /sign-out HTTP/1.1\nHost: bank\nTransfer-Encoding: chunked\nContent-Length: 40\n\n0\n\n" + hidden)
	f("POST /sign-out HTTP/1.1\nHost: bank\nContent-Length: 0\nContent-Length: 36\n\n" + hidden)
	f("POST /sign-out HTTP/1.1\nHost: bank\nTransfer-Encoding: xchunked\nContent-Length: 4\n\n" + hidden)
	f("POST /sign-out HTTP/1.1\nHost: bank\nTransfer-Encoding: chunked, identity\n\n0\n\n" + hidden)
	f("GET / HTTP/1.1\nHost: bank\nContent-Length : 5\n\n" + hidden)
}
