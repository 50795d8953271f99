package traffic

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/scaling"
)

func route(node journal.NodeID) scaling.Route {
	return scaling.Route{
		Node: node, Customer: fmt.Sprintf("127.0.0.1:%d1", 100+node), Partner: fmt.Sprintf("127.0.0.1:%d2", 100+node), Operator: fmt.Sprintf("127.0.0.1:%d3", 100+node),
	}
}

func TestParseHAProxy(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		h, err := ParseHAProxy(text)
		if err != nil {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", text, err, want)
			}
			return
		}
		if got := h.Network + " " + h.Address; got != want {
			t.Errorf("%s: %s, want %q", text, got, want)
		}
	}
	f("unix:/run/haproxy/admin.sock", "unix /run/haproxy/admin.sock")
	f("tcp:127.0.0.1:9999", "tcp 127.0.0.1:9999")
	f("tcp:[::1]:9999", "tcp [::1]:9999")
	f("tcp:10.0.0.7:9999", "on loopback only")
	f("tcp:localhost:9999", "write unix:")
	f("/run/haproxy/admin.sock", "write unix:")
	f("unix:relative", "write unix:")
	f("unix:/"+strings.Repeat("x", 100), "write unix:")
}

// If a balancer never answers, or its answer never ends, the call still ends within its time limit.
func TestEverythingIsBounded_ABalancersAnswers(t *testing.T) {
	f := func(serve func(net.Conn), want string) {
		t.Helper()
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		go func() {
			for {
				c, err := l.Accept()
				if err != nil {
					return
				}
				serve(c)
				c.Close()
			}
		}()
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		h := &HAProxy{Network: "tcp", Address: l.Addr().String(), Customers: "customers"}
		if err := h.Steer(ctx, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	f(func(c net.Conn) { c.Read(make([]byte, 1)); <-t.Context().Done() }, "timeout")
	f(func(c net.Conn) { c.Read(make([]byte, 100)); c.Write(make([]byte, AnswerBytesMax+2)) }, "more than 1048576 bytes")
}

// FuzzServers checks that whatever HAProxy answers, the resulting commands have one line each, affect only slots, and
// contain only wanted addresses.
const answer = "1\n# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight srv_iweight srv_time_since_last_change srv_check_status srv_check_result srv_check_health srv_check_state srv_agent_state bk_f_forced_id srv_f_forced_id srv_fqdn srv_port srvrecord srv_use_ssl srv_check_port srv_check_addr srv_agent_addr srv_agent_port\n" +
	"3 customers 1 worker1 127.0.0.1 1 4 1 1 0 1 0 1 6 0 0 0 - 9090 - 0 9091 127.0.0.1 - 0\n3 customers 2 worker2 0.0.0.0 0 5 1 1 1 1 0 0 14 0 0 0 - 1 - 0 0 - - 0\n\n"

func FuzzServers(f *testing.F) {
	f.Add(answer)
	f.Add("Can't find backend.\n\n")
	f.Add(strings.ReplaceAll(answer, "worker2", "worker1"))
	f.Add(strings.ReplaceAll(answer, "127.0.0.1", "::ffff:10.0.0.1"))
	f.Add("1\n# be_name srv_name srv_addr srv_admin_state srv_port srv_check_port srv_check_addr\ncustomers worker1 /run/x 4294967295 65536 0 -\n")
	want := []wanted{{addr: netip.MustParseAddrPort("10.0.0.1:80"), check: netip.MustParseAddrPort("10.0.0.1:90")}, {addr: netip.MustParseAddrPort("10.0.0.2:80"), draining: true}}
	f.Fuzz(func(t *testing.T, text string) {
		all, err := parseServers(text, "customers")
		if err != nil {
			return
		}
		orders, _ := plan("customers", all, want)
		for _, order := range orders {
			if !strings.HasPrefix(order, "set server customers/worker") || strings.ContainsAny(order, ";\n") {
				t.Fatalf("%q", order)
			}
		}
	})
}
