package traffic

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"netbank/cluster/phrase"
)

// server is one line of `show servers state`.
type server struct {
	name  string
	addr  netip.AddrPort // invalid if it is not an address, such as a unix socket
	check netip.AddrPort // invalid in the same cases
	admin uint64
	// checkApart means that the check has an address of its own, which does not follow addr.
	checkApart bool
}

// Bits of srv_admin_state (from HAProxy's include/haproxy/server-t.h).
const (
	adminMaint = 0x01 | 0x02 | 0x20 // forced, inherited, or because its name does not resolve
	adminDrain = 0x08 | 0x10        // forced or inherited
)

// columns are the names of the columns that are used.
var columns = [...]string{"be_name", "srv_name", "srv_addr", "srv_admin_state", "srv_port", "srv_check_port", "srv_check_addr"}

var errServers = phrase.Error("scaling.haproxy.no-list")

// parseServers parses the answer to `show servers state BACKEND`. It finds the columns by their names, and ignores
// unknown ones.
func parseServers(text, backend string) ([]server, error) {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if len(lines) < 2 || lines[0] != "1" || !strings.HasPrefix(lines[1], "# ") {
		return nil, fmt.Errorf("%w: %w", errServers, fmt.Errorf("%.100q", strings.TrimSpace(text)))
	}
	var at [len(columns)]int
	header := strings.Fields(lines[1])[1:]
	for i, name := range columns {
		at[i] = -1
		for j, given := range header {
			if given == name {
				at[i] = j
			}
		}
		if at[i] < 0 {
			return nil, fmt.Errorf("%w: %w", errServers, phrase.Error("scaling.haproxy.no-column", "name", name))
		}
	}
	var all []server
	for _, line := range lines[2:] {
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		if len(fields) < len(header) {
			return nil, fmt.Errorf("%w: %w", errServers, phrase.Error("scaling.haproxy.fields", "n", len(fields), "all", len(header)))
		}
		column := func(i int) string { return fields[at[i]] }
		if column(0) != backend {
			continue
		}
		admin, err := strconv.ParseUint(column(3), 10, 32)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errServers, phrase.Error("scaling.haproxy.state", "value", fmt.Sprintf("%.20q", column(3))))
		}
		s := server{name: column(1), addr: joined(column(2), column(4)), check: joined(column(6), column(5)), admin: admin}
		s.checkApart = s.check.IsValid()
		if !s.checkApart { // a port without an address is checked at the server's own address
			s.check = joined(column(2), column(5))
		}
		all = append(all, s)
	}
	return all, nil
}

func joined(addr, port string) netip.AddrPort {
	a, err := netip.ParseAddr(addr)
	p, err2 := strconv.ParseUint(port, 10, 16)
	if err != nil || err2 != nil || p == 0 {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(a.Unmap(), uint16(p))
}

// slot reports whether a server is a slot for a worker.
func (s *server) slot() bool {
	number, ok := strings.CutPrefix(s.name, SlotPrefix)
	_, err := strconv.ParseUint(number, 10, 16)
	return ok && err == nil
}

// checkOrder returns the command that makes a slot check a worker's readiness. It names the address only if it must,
// because HAProxy 3.4 rejects check-addr.
func (s *server) checkOrder(w wanted) string {
	if !s.checkApart && w.check.Addr() == w.addr.Addr() {
		return fmt.Sprintf("check-port %d", w.check.Port())
	}
	return fmt.Sprintf("check-addr %s port %d", w.check.Addr(), w.check.Port())
}

// plan returns the commands that bring the slots into the wanted state, or none if they are in it. A worker keeps its
// slot, so that its connections and its slow start continue. A worker that is no longer wanted gets no new connections,
// but keeps those that it has.
func plan(backend string, have []server, want []wanted) ([]string, error) {
	var orders []string
	order := func(s *server, format string, args ...any) {
		orders = append(orders, "set server "+backend+"/"+s.name+" "+fmt.Sprintf(format, args...))
	}
	var free []*server
	held := make(map[netip.AddrPort]*server)
	for i := range have {
		s := &have[i]
		switch {
		case !s.slot():
		case s.admin&adminMaint != 0:
			free = append(free, s)
		case held[s.addr] != nil || !s.addr.IsValid():
			order(s, "state maint")
		default:
			held[s.addr] = s
		}
	}
	slots := len(free) + len(held)
	var come []wanted
	for _, w := range want {
		s := held[w.addr]
		if s == nil {
			if !w.draining {
				come = append(come, w)
			}
			continue
		}
		delete(held, w.addr)
		if w.check.IsValid() && w.check != s.check {
			order(s, "%s", s.checkOrder(w))
		}
		if drains := s.admin&adminDrain != 0; drains != w.draining {
			state := "ready"
			if w.draining {
				state = "drain"
			}
			order(s, "state %s", state)
		}
	}
	for i := range have { // in the order of have, not of the map
		if s := &have[i]; held[s.addr] == s {
			order(s, "state maint")
			free = append(free, s) // used last, so that its old connections stay distinguishable for longer
		}
	}
	for i, w := range come {
		if i == len(free) {
			return orders, fault("scaling.haproxy.no-slot", "backend", backend, "slots", slots, "n", len(come)-i)
		}
		s := free[i]
		order(s, "addr %s port %d", w.addr.Addr(), w.addr.Port())
		if w.check.IsValid() {
			order(s, "%s", s.checkOrder(w))
		}
		order(s, "state ready")
	}
	return orders, nil
}
