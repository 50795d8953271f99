//go:build system

package system

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"netbank/bench/ports"
	"netbank/internal/banktest"
)

// silence makes the kernel drop all packets that arrive for a connection, so the other side sees what it sees of a cut link.
func silence(t *testing.T, c net.Conn) {
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Error(err)
		return
	}
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	closed := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	})
	if err = errors.Join(closed, err); err != nil {
		t.Error(err)
	}
}

// silentNode serves a port for customers and partners, and the next one for operators. Its link is cut during /during and
// after /before. It answers /slow later than HAProxy gives up a silent node.
func silentNode(t *testing.T, port int) {
	type connKey struct{}
	ended := t.Context().Done()
	server := &http.Server{
		ConnContext: func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch conn := r.Context().Value(connKey{}).(net.Conn); r.URL.Path {
			case "/during":
				silence(t, conn)
				<-ended
			case "/before":
				silence(t, conn)
			case "/slow":
				time.Sleep(6 * time.Second)
			}
			io.WriteString(w, "[+]serving ok\n")
		}),
	}
	t.Cleanup(func() { server.Close() })
	for i := range 2 {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port+i))
		must(t, err)
		if i == 0 {
			l = announcedListener{l, new(atomic.Int64)}
		}
		go server.Serve(l)
	}
}

// lastAnswer posts to paths over one connection, and returns the last status; 0 if the connection was closed instead. It
// gives up before any of HAProxy's own timeouts.
func lastAnswer(socket string, paths ...string) (status int, err error) {
	c, err := net.Dial("unix", socket)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(25 * time.Second))
	answers := bufio.NewReader(c)
	for _, path := range paths {
		fmt.Fprintf(c, "POST %s HTTP/1.1\r\nHost: bank\r\nContent-Length: 0\r\n\r\n", path)
		if _, err := answers.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
			return 0, err
		} else if err != nil {
			return 0, nil
		}
		resp, err := http.ReadResponse(answers, nil)
		if err != nil {
			return 0, err
		}
		resp.Body.Close()
		status = resp.StatusCode
	}
	return status, nil
}

// A node whose link is cut closes no connection. Partners once waited for 35 s, and customers for 40 s.
func TestDeployedHAProxy_EndsRequestsAtASilentNodeButNotAtASlowOne(t *testing.T) {
	for _, server := range []string{"coordinator1", "worker2"} {
		t.Run(server, func(t *testing.T) {
			t.Parallel()
			port, dir := ports.ForTest(t, 2).First, socketDir(t)
			silentNode(t, port)
			balance(t, dir, fmt.Sprint(port), fmt.Sprint("NETBANK_OPERATOR_PORT=", port+1))
			admin := filepath.Join(dir, "admin")
			await := func(server string) {
				up := regexp.MustCompile(`(?m)^(customers|partners),` + server + `,.*,UP,.*,L7OK,`)
				(&banktest.Bank{T: processes{t}}).Await("HAProxy to see "+server, func() bool { return len(up.FindAll(statistics(admin), -1)) == 2 })
			}
			await("coordinator1")
			if server != "coordinator1" {
				for _, backend := range []string{"customers", "partners"} {
					slot := backend + "/" + server
					command := fmt.Sprintf("set server %s addr 127.0.0.1 port %d; enable server %s; disable server %s/coordinator1", slot, port, slot, backend)
					if askHAProxy(admin, command) == nil {
						t.Fatal("HAProxy's runtime API cannot be reached")
					}
				}
				await(server)
			}
			var all sync.WaitGroup
			f := func(front string, want int, paths ...string) {
				all.Go(func() {
					if got, err := lastAnswer(filepath.Join(dir, front), paths...); err != nil || got != want {
						t.Errorf("%s, %v: got %d, %v; want %d", front, paths, got, err, want)
					}
				})
			}
			f("customers", http.StatusBadGateway, "/during")
			f("customers", 0, "/before", "/") // browsers then repeat the request
			f("customers", http.StatusOK, "/slow")
			f("partners", 0, "/during")
			f("partners", 0, "/before", "/")
			f("partners", http.StatusOK, "/slow")
			all.Wait()
		})
	}
}
