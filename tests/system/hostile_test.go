//go:build system

package system

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"netbank/tests/programs"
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

// bounded reports the bank's memory and holds it to the bound.
func (r *rig) bounded(when string) {
	r.T.Helper()
	now, peak := memory(r.T, r.Node)
	r.T.Logf("%s: the bank has %d MiB in memory, at most it had %d MiB (%s)", when, now>>20, peak>>20, r.goMemory())
	if peak > memoryMax {
		r.T.Errorf("%s: the bank had %d MiB in memory; %d are allowed", when, peak>>20, memoryMax>>20)
	}
}

// goMemory says what Go's runtime has the memory for, in MiB.
func (r *rig) goMemory() string {
	r.T.Helper()
	var parts []string
	for line := range strings.Lines(string(r.fetch(r.Demo.Operator.URL + "/metrics"))) {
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
	must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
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
	r.Dev.PasswordHash = "standard"
	r.Open()
	r.bounded("at rest")
	r.customersPay("before", served)

	slow := files(t, slowConns+halfOpen) * slowConns / (slowConns + halfOpen)
	var crowds [2]crowd
	t.Cleanup(crowds[0].leave)
	t.Cleanup(crowds[1].leave)
	open := crowds[0].join(r.Dev.CustomerAddr, slow, func(i int) string {
		return fmt.Sprintf("GET /pay/%d HTTP/1.1\r\nHost: %s\r\nX-Slow: ", i, r.Dev.CustomerAddr)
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
	must(t, err)
	half := slow * halfOpen / slowConns
	open = crowds[1].join(r.Dev.CustomerAddr, half, func(i int) string {
		return fmt.Sprintf("POST %s/sign-in?%s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 80\r\n\r\nusername=customer%06d&pass",
			link.Path, link.RawQuery, r.Dev.CustomerAddr, i)
	})
	t.Logf("half-open sign-ins: %d connections open", open)
	r.customersPay("during half-open sign-ins", served)
	r.bounded("during half-open sign-ins")
	crowds[0].ended(t)
	crowds[1].ended(t)

	// The partner's listener: a handshake that never comes, and one that breaks off.
	open = crowds[0].join(r.Dev.PartnerAddr, slow/5, func(i int) string { return []string{"", "\x16\x03\x01\x02\x00\x01"}[i%2] })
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
	flood("customer", " 431 ", plain(r.Dev.CustomerAddr))
	flood("operator", " 431 ", plain(r.Dev.OperatorAddr))
	flood("partner", " 431 ", func() (net.Conn, error) { return tls.Dial("tcp", r.Dev.PartnerAddr, partnerTLS) })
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
		conn, err := net.Dial("tcp", r.Dev.CustomerAddr)
		must(t, err)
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

// startBankWith starts the bank with so many open files at most.
func (r *rig) startBankWith(files int) {
	r.T.Helper()
	args := append([]string{"-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, files), programs.Lab}, r.Dev.BankArgs()...)
	r.Node = start(r.T, "/bin/sh", r.LogFile("bank"), args...)
	r.Await("the bank", func() bool { return r.Answers(r.Demo.Operator.URL + "/readyz") }, r.Node)
}

// Failures: "metrics and console stay". Who fills the listeners for customers and partners takes no file descriptor from
// the operator.
func TestOperatorPortAnswersWhileTheOtherListenersAreFull(t *testing.T) {
	const (
		files  = 1_024
		asked  = 1_200 // by strangers, of each listener: more than the process has files
		served = 448   // of them; the rest is shed
	)
	r := prepare(t, 2, "fixed:0ms")
	r.StartCore()
	r.startBankWith(files)
	var strangers crowd
	t.Cleanup(strangers.leave)
	nothing := func(int) string { return "" }
	fill := func() {
		strangers.leave()
		strangers.join(r.Dev.CustomerAddr, asked, nothing)
		strangers.join(r.Dev.PartnerAddr, asked, nothing)
	}
	fill()

	// Each call comes over a connection of its own.
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	rounds := 0
	r.Await("20 rounds of calls while the customers' listener is full", func() bool {
		for _, path := range []string{"/livez", "/readyz?verbose", "/metrics", "/", "/cluster"} {
			resp, err := client.Get(r.Demo.Operator.URL + path)
			if err != nil {
				t.Fatalf("%s: %v\n%s", path, err, r.Node.Tail())
			}
			resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				t.Errorf("%s answered %d", path, resp.StatusCode)
			}
		}
		if r.metric(fmt.Sprintf(`netbank_http_connections_open{listener="customer"} %d`, served)) {
			rounds++
		} else {
			fill() // the node closes silent connections after some seconds
		}
		return rounds == 20
	}, r.Node)
	out, err := exec.Command(programs.Bank, "status", "--operator", r.Demo.Operator.URL, "--operator-token-file", r.Demo.Path(r.Demo.Operator.TokenFile)).CombinedOutput()
	if err != nil || !strings.HasPrefix(string(out), "Payments are getting through.\n") {
		t.Errorf("netbank status: %v\n%s", err, out)
	}
}
