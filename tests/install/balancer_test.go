//go:build install

package install

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A real HAProxy is deployed in front of stand-ins for nodes. The test runs itself again in a reader's namespaces.
func TestBalancer_FollowsNamesAndReloadsWithoutLosingARequest(t *testing.T) {
	if os.Getenv("NETBANK_TEST_BALANCER") == "" {
		need(t, "haproxy", "perl")
		newReader(t).do(`PATH=/run/programs:$PATH; network 10.0.0.11 && NETBANK_TEST_BALANCER=1 NETBANK_PROGRAMS=/run/programs "$tests" -test.v -test.run ` + t.Name())
		return
	}
	const (
		etc    = "machines/10.0.0.11/etc/"
		deploy = "sh bank/deploy.sh haproxy"
		show   = "ssh 10.0.0.11 perl /etc/haproxy/show.pl /run/haproxy/admin.sock "
	)
	sh(t, "netbank init --hosts moves.example,late.example,listed --standby reserve.example --balancer 10.0.0.11")
	for _, last := range "1234567" {
		serveAsNode(t, "10.0.0."+string(last))
	}
	up := func(want string) {
		t.Helper()
		for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
			got := sh(t, show+`"'servers state customers'" | awk '$6 == 2 { print $5 }' | sort | xargs`)
			if got == want+"\n" {
				return
			}
			if time.Since(began) > 30*time.Second {
				t.Fatalf("up are %s; want %s", got, want)
			}
		}
	}
	refused := func(want string) {
		t.Helper()
		const state = "find " + etc + " -type f | sort | xargs cksum"
		before := sh(t, state)
		if said := sh(t, "! "+deploy); !strings.Contains(said, want) || sh(t, state) != before {
			t.Fatalf("deploy.sh has changed a file, or does not say %q:\n%s", want, said)
		}
	}

	// Without resolv.conf, and over the package's example.
	sh(t, "echo global >"+etc+"haproxy/haproxy.cfg; echo 10.0.0.3 listed >>"+etc+"hosts; "+deploy)
	up("10.0.0.3")
	sh(t, "ssh 10.0.0.11 systemctl restart haproxy") // as after a boot, or an earlier release
	up("10.0.0.3")
	defer sendForms(t)()

	names := serveNames(t)
	names.Store("moves", byte(1))
	names.Store("reserve", byte(5))
	// With so short a hold, an error that HAProxy acted on would show at once.
	sh(t, `sed -i '/^resolvers/a hold nx 1ms' bank/haproxy/haproxy.cfg; echo nameserver 10.0.0.100 >`+etc+"resolv.conf; "+deploy)
	up("10.0.0.1 10.0.0.3 10.0.0.5")
	names.Store("moves", byte(4))
	names.Store("late", byte(2))
	names.Store("reserve", byte(6))
	up("10.0.0.2 10.0.0.3 10.0.0.4 10.0.0.6")

	names.Delete("moves")
	time.Sleep(5 * time.Second) // HAProxy's usual retries would be over
	refused("moves.example serves but does not resolve")
	sh(t, "netbank init --renew; sh bank/renew.sh 2>&1 | grep 'a reload would lose'")
	up("10.0.0.2 10.0.0.3 10.0.0.4 10.0.0.6")

	sh(t, "netbank init --replace moves.example=10.0.0.7; "+deploy)
	up("10.0.0.2 10.0.0.3 10.0.0.6 10.0.0.7")
	sh(t, "echo '# renewed' >>"+etc+"haproxy/pay.pem")
	sh(t, "mkdir -p "+etc+`default; echo 'NETBANK_COORDINATOR_1="10.0.0.1"' >`+etc+"default/haproxy; "+deploy)
	up("10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.6")
	// deploy.sh takes each line of the probe for a route to a node.
	if routes := sh(t, `ssh 10.0.0.11 sh "$PWD/bank/haproxy/install.sh" probe 2>/dev/null`); strings.Contains(routes, "NETBANK_") {
		t.Errorf("the probe lists:\n%s", routes)
	}
	sh(t, "rm "+etc+"default/haproxy; "+deploy)
	up("10.0.0.2 10.0.0.3 10.0.0.6 10.0.0.7")
	sh(t, "grep renewed "+etc+"haproxy/pay.pem")

	sh(t, "echo timout client 1s >>bank/haproxy/haproxy.cfg")
	refused("timout")
}

// Each balancer's keepalived.conf is evaluated against its real HAProxy as keepalived.conf(5) describes: a script that fails adds its weight
// to the priority, or without one gives the address up.
func TestBalancer_RanksByWhatItReaches(t *testing.T) {
	if os.Getenv("NETBANK_TEST_BALANCER") == "" {
		need(t, "haproxy", "perl")
		newReader(t).do(`PATH=/run/programs:$PATH; network 10.0.0.11 10.0.0.12 && NETBANK_TEST_BALANCER=1 NETBANK_PROGRAMS=/run/programs "$tests" -test.v -test.run ` + t.Name())
		return
	}
	sh(t, "netbank init --hosts listed --balancer 10.0.0.11,10.0.0.12 --virtual-ip 10.0.0.10")
	serveAsNode(t, "10.0.0.1")
	for _, host := range []string{"10.0.0.11", "10.0.0.12"} {
		sh(t, "echo 10.0.0.1 listed >>machines/"+host+"/etc/hosts; sh bank/deploy.sh "+host)
		config := read(t, "machines/"+host+"/etc/keepalived/keepalived.conf")
		_, tracked, _ := strings.Cut(config, "track_script")
		f := func(change string, want int) {
			t.Helper()
			sh(t, change)
			priority := 100
			for _, script := range regexp.MustCompile(`vrrp_script (\w+) {\s+script "(.*)"\s+(?:weight (\S+))?`).FindAllStringSubmatch(config, -1) {
				weight, _ := strconv.Atoi(script[3])
				if weight >= 0 || !strings.Contains(tracked, script[1]) {
					t.Fatalf("the script %s has no negative weight, or is not tracked", script[1])
				}
				if exec.Command("ssh", host, "'"+strings.ReplaceAll(script[2], " ", "' '")+"'").Run() != nil {
					priority += weight
				}
			}
			if priority != want {
				t.Errorf("after %q, %s has the priority %d, want %d", change, host, priority, want)
			}
		}
		disable := "ssh " + host + ` perl /etc/haproxy/show.pl /run/haproxy/admin.sock "'info; disable server %s/coordinator1'"`
		f("true", 100)
		f(fmt.Sprintf(disable, "customers"), 80)
		f(fmt.Sprintf(disable, "unready_customers"), 60)
		f("ssh "+host+" rm /run/haproxy/admin.sock", 10)
	}
}

// serveAsNode stands in for a node that is ready.
func serveAsNode(t *testing.T, host string) {
	sh(t, "ip address add "+host+"/24 dev lan")
	for _, port := range []string{":8080", ":9090"} {
		l, err := net.Listen("tcp", host+port)
		check(t, err)
		if port == ":8080" {
			l = proxiedListener{l}
		}
		answer := func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(20 * time.Millisecond) // so that every reload meets requests in flight
			io.WriteString(w, "[+]serving ok\n")
		}
		server := &http.Server{Handler: http.HandlerFunc(answer), ErrorLog: log.New(io.Discard, "", 0)}
		go server.ServeTLS(l, "bank/nodes/listed/operator.pem", "bank/nodes/listed/operator-key.pem")
		t.Cleanup(func() { server.Close() })
	}
}

// proxiedListener drops the PROXY header of each connection.
type proxiedListener struct{ net.Listener }

func (l proxiedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		var header [16]byte // ends with the length of the rest
		_, _ = io.ReadFull(c, header[:])
		_, _ = io.CopyN(io.Discard, c, int64(binary.BigEndian.Uint16(header[14:])))
	}
	return c, err
}

// serveNames runs a name server (RFC 1035, section 4.1). The map leads from a name's first label to the last byte of its address.
func serveNames(t *testing.T) *sync.Map {
	const headerBytes, typeA, nameError = 12, 1, 3
	names := new(sync.Map)
	socket, err := net.ListenPacket("udp", "10.0.0.100:53")
	check(t, err)
	t.Cleanup(func() { socket.Close() })
	go func() {
		for query := make([]byte, 512); ; {
			_, from, err := socket.ReadFrom(query)
			if err != nil {
				return
			}
			question := query[headerBytes:]
			question = question[:bytes.IndexByte(question, 0)+5]
			answer := append([]byte{query[0], query[1], 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, question...)
			if last, known := names.Load(string(question[1 : 1+question[0]])); !known {
				answer[3] |= nameError
			} else if question[len(question)-3] == typeA {
				answer[7] = 1
				answer = append(answer, 0xc0, headerBytes, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4, 10, 0, 0, last.(byte))
			}
			_, _ = socket.WriteTo(answer, from)
		}
	}()
	return names
}

// sendForms posts over kept and over new connections, until the returned function is called. Neither Go nor HAProxy repeats a POST.
func sendForms(t *testing.T) (stop func()) {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(t, "bank/operator/operators-ca.pem")))
	var (
		clients  sync.WaitGroup
		stopped  atomic.Bool
		answered atomic.Int64
	)
	for i := range 8 {
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: i < 2}}
		clients.Go(func() {
			for ; !stopped.Load(); answered.Add(1) {
				resp, err := client.Post("https://10.0.0.11/", "text/plain", strings.NewReader("form"))
				if err == nil {
					_, err = io.Copy(io.Discard, resp.Body)
					resp.Body.Close()
				}
				if err != nil || resp.StatusCode != http.StatusOK {
					t.Errorf("a request is lost: %v, %v", resp, err)
					return
				}
			}
		})
	}
	return func() {
		stopped.Store(true)
		clients.Wait()
		t.Logf("%d requests were answered", answered.Load())
	}
}
