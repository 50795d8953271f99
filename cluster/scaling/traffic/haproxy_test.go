//go:build external

package traffic

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"netbank/cluster/scaling"
)

const configuration = `
global
  stats socket %s mode 600 level %s
defaults
  mode tcp
  timeout connect 1s
  timeout client 10s
  timeout server 10s
frontend f
  bind unix@%s
  default_backend customers
backend customers
  server coordinator 127.0.0.1:1
  server-template worker 3 0.0.0.0:1 check disabled
backend partners
  server-template worker 3 0.0.0.0:1 check disabled
`

// haproxy starts a real HAProxy and returns its runtime API.
func haproxy(t *testing.T, level string) *HAProxy {
	t.Helper()
	program, err := exec.LookPath("haproxy")
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/haproxy")
	}
	if err != nil {
		t.Fatal("haproxy is not installed; run `make needs`")
	}
	// The path of a unix socket has at most 107 characters, and the test's own directory may have a longer one.
	dir, err := os.MkdirTemp("", "traffic")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	socket, file := filepath.Join(dir, "admin"), filepath.Join(dir, "haproxy.cfg")
	if err := os.WriteFile(file, fmt.Appendf(nil, configuration, socket, level, filepath.Join(dir, "front")), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, "-q", "-db", "-f", file)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	for limit := time.Now().Add(30 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		if c, err := net.Dial("unix", socket); err == nil {
			c.Close()
			break
		} else if time.Now().After(limit) {
			t.Fatal(err)
		}
	}
	h, err := ParseHAProxy("unix:" + socket)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// slots describes a backend's occupied slots.
func (h *HAProxy) slots(t *testing.T, backend string) string {
	t.Helper()
	all, err := h.servers(t.Context(), backend)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, s := range all {
		text := fmt.Sprintf("%s %s asked at %s", s.name, s.addr, s.check)
		switch {
		case s.admin&adminMaint != 0:
			continue
		case s.admin&adminDrain != 0:
			text += " drains"
		}
		out = append(out, text)
	}
	slices.Sort(out)
	return strings.Join(out, "; ")
}

func TestHAProxy_TheRealOneDoesWhatItIsTold(t *testing.T) {
	h := haproxy(t, "admin")
	f := func(customers, partners string, routes ...scaling.Route) {
		t.Helper()
		for range 2 { // repeating it changes nothing
			if err := h.Steer(t.Context(), routes); err != nil {
				t.Fatal(err)
			}
			const coordinator = "coordinator 127.0.0.1:1 asked at invalid AddrPort"
			if got, want := h.slots(t, "customers"), strings.TrimSuffix(coordinator+"; "+customers, "; "); got != want {
				t.Errorf("customers: %s\nwant %s", got, want)
			}
			if got := h.slots(t, "partners"); got != partners {
				t.Errorf("partners: %s\nwant %s", got, partners)
			}
		}
	}
	f("", "")
	f("worker1 127.0.0.1:1011 asked at 127.0.0.1:1013", "worker1 127.0.0.1:1012 asked at 127.0.0.1:1013", route(1))
	draining := route(1)
	draining.Draining = true
	f("worker1 127.0.0.1:1011 asked at 127.0.0.1:1013 drains; worker2 127.0.0.1:1021 asked at 127.0.0.1:1023",
		"worker1 127.0.0.1:1012 asked at 127.0.0.1:1013 drains; worker2 127.0.0.1:1022 asked at 127.0.0.1:1023", route(2), draining)
	f("worker2 127.0.0.1:1021 asked at 127.0.0.1:1023", "worker2 127.0.0.1:1022 asked at 127.0.0.1:1023", route(2))
	// A worker whose readiness is checked at another address, and one without a listener for partners.
	moved, half := route(2), route(3)
	moved.Operator, half.Partner = "127.0.0.1:999", ""
	f("worker1 127.0.0.1:1031 asked at 127.0.0.1:1033; worker2 127.0.0.1:1021 asked at 127.0.0.1:999", "worker2 127.0.0.1:1022 asked at 127.0.0.1:999", moved, half)
	f("worker1 127.0.0.1:1051 asked at 127.0.0.1:1053; worker3 127.0.0.1:1041 asked at 127.0.0.1:1043",
		"worker1 127.0.0.1:1042 asked at 127.0.0.1:1043; worker3 127.0.0.1:1052 asked at 127.0.0.1:1053", route(4), route(5))
	f("", "")

	apart := []scaling.Route{{Node: 1, Partner: "[::1]:1012", Operator: "127.0.0.1:1013"}}
	if err := h.Steer(t.Context(), apart); err == nil {
		f("", "worker1 [::1]:1012 asked at 127.0.0.1:1013", apart...)
		f("", "worker1 [::1]:1012 asked at [::1]:1013", scaling.Route{Node: 1, Partner: "[::1]:1012", Operator: "[::1]:1013"})
	} else if !strings.Contains(err.Error(), "HAProxy 3.4 can check a worker only at") {
		t.Error(err)
	}

	err := h.Steer(t.Context(), []scaling.Route{route(1), route(2), route(3), route(4)})
	if err == nil || !strings.Contains(err.Error(), "backend customers has 3 slots, all of them taken, and 1 worker has come") || !errors.Is(err, ErrHAProxy) {
		t.Errorf("%v", err)
	}
}

func TestHAProxy_WhoCannotSteerIsToldWhy(t *testing.T) {
	if err := haproxy(t, "operator").Steer(t.Context(), []scaling.Route{route(1)}); err == nil || !strings.Contains(err.Error(), "level admin") {
		t.Errorf("a socket without the right: %v", err)
	}
	h := haproxy(t, "admin")
	h.Customers = "nobody"
	if err := h.Steer(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "Can't find backend") {
		t.Errorf("a backend that there is not: %v", err)
	}
	gone := &HAProxy{Network: "unix", Address: "/nowhere/admin.sock", Customers: "c", Partners: "p"}
	if err := gone.Steer(t.Context(), nil); err == nil || strings.Count(err.Error(), "is it running") != 1 {
		t.Errorf("a socket that there is not: %v", err)
	}
	if err := h.Steer(t.Context(), make([]scaling.Route, RoutesMax+1)); err == nil || !strings.Contains(err.Error(), "there may be 1000") {
		t.Errorf("too many: %v", err)
	}
}

// The contents of a route come from other nodes. They must never become a command.
func TestHAProxy_AnAddressIsNeverACommand(t *testing.T) {
	h := haproxy(t, "admin")
	for _, addr := range []string{"127.0.0.1:1; shutdown sessions server customers/coordinator", "127.0.0.1:1\nset server customers/coordinator state maint", "worker.bank.example:8080", "0.0.0.0:80", "127.0.0.1:0", ":80", "fe80::1%eth0:80"} {
		for _, r := range []scaling.Route{{Node: 7, Customer: addr}, {Node: 7, Partner: addr}, {Node: 7, Customer: "127.0.0.1:1", Operator: addr}} {
			if err := h.Steer(t.Context(), []scaling.Route{r}); err == nil || !strings.Contains(err.Error(), "node 7") {
				t.Errorf("%+v: %v", r, err)
			}
		}
	}
	if got := h.slots(t, "customers"); got != "coordinator 127.0.0.1:1 asked at invalid AddrPort" {
		t.Error(got)
	}
}
