package commands

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/cluster/kek"
	"netbank/cluster/peer"
	"netbank/internal/agent"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

// start runs a node on the good file with changed lines until it reports its start, and then calls beside and stops it. It
// returns nil, or the error with which the node has ended before.
func (n *nodeFiles) start(changed string, beside func()) error {
	n.t.Helper()
	c, err := parseServe(n.t, n.dir, n.textWith(changed))
	if err != nil {
		return err
	}
	ctx, stop := context.WithTimeout(n.t.Context(), time.Minute)
	defer stop()
	started := false
	c.Started = func() {
		started = true
		beside()
		stop()
	}
	if err := agent.Run(ctx, c, slog.New(slog.DiscardHandler), func() {}); !started {
		return fmt.Errorf("no start was reported: %w", err)
	}
	return nil
}

func (n *nodeFiles) failsToStart(changed string, code int, want string) {
	n.t.Helper()
	if err := n.start(changed, func() {}); cli.Code(err) != code || !strings.Contains(err.Error(), want) {
		n.t.Errorf("%q: exit %d: %v; want %d and %q", changed, cli.Code(err), err, code, want)
	}
}

// lonelyRoles returns the settings of nodes whose coordinators are absent. peerAddr is for those that have one.
func (n *nodeFiles) lonelyRoles() (roles map[string]string, peerAddr string) {
	addrs := ports.ForTest(n.t, 3).Addrs
	authority, err := peer.DeriveAuthority("netbank", make([]byte, peer.DerivedSecretBytesMin))
	if err != nil {
		n.t.Fatal(err)
	}
	issuer, err := authority.Identity(peer.Subject{Cluster: "netbank", Node: 1, Role: peer.Coordinator}, time.Now())
	if err != nil {
		n.t.Fatal(err)
	}
	for _, role := range []peer.Role{peer.Coordinator, peer.Worker} {
		token, _, err := peer.NewToken(issuer, peer.TokenTerms{Addrs: addrs[1:], Role: role, Lifetime: time.Hour}, time.Now())
		if err != nil {
			n.t.Fatal(err)
		}
		n.write(role.String()+".token", token.Text(), 0o600)
	}
	return map[string]string{
		"founder": fmt.Sprintf("data-dir: founder\npeer-addr: %s\nbootstrap-expect: 3\njoin: %s\n", addrs[0], strings.Join(addrs, ",")),
		"joiner":  fmt.Sprintf("peer-addr: %s\njoin-token-file: coordinator.token\n", addrs[0]),
		"worker":  "role: worker\njoin-token-file: worker.token\n",
		"standby": fmt.Sprintf("role: worker\nstandby: true\njoin-by-key: true\njoin: %s\n", addrs[1]),
	}, addrs[0]
}

func TestAStartWaitsForNoOtherMachine(t *testing.T) {
	n, _ := newNodeFiles(t)
	roles, _ := n.lonelyRoles()
	for name, role := range roles {
		n.check(role)
		err := n.start(role, func() {
			if name != "joiner" { // which opens its journal and its last port only after the join
				n.check(role)
			}
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestStartAndConfigCheckFailForTheSameMistakes(t *testing.T) {
	n, _ := newNodeFiles(t)
	roles, _ := n.lonelyRoles()
	f := func(changed string, code int, want string) {
		t.Helper()
		n.failsToStart(changed, code, want)
		n.check(changed, "error.*"+want)
	}
	for _, role := range roles {
		f(role+"core-timout: 8s", exit.CodeUsage, "unknown key")
		f(role+"risk-url: http://"+n.addrs[3]+"\nrisk-token-file: nowhere", exit.CodeUsage, "risk-token-file")
		f(role+"message-gateway: http://"+n.addrs[3]+"\nmessage-gateway-token-file: ca.pem", exit.CodeUsage, "message-gateway-token-file")
		f(role+"breached-file: nowhere", exit.CodeUsage, "breached-file")
		f(role+"core-addr: 127.0.0.1", exit.CodeUsage, "core-addr")
		f(role+"data-dir: ca.pem", exit.CodeDirectory, "not a directory")
	}
	f(roles["joiner"]+"scale: locale", exit.CodeUsage, "scale")
	f(roles["joiner"]+"traffic: hok=./nowhere", exit.CodeUsage, "traffic")
	n.check(roles["joiner"]+"traffic: hook=./nowhere", "error.*traffic")
	if err := n.start(roles["joiner"]+"traffic: hook=./nowhere", func() {}); err != nil {
		t.Errorf("a node that only cannot scale does not start: %v", err)
	}
	f(roles["worker"]+"join-token-file: coordinator.token", exit.CodeUsage, "the token is for a coordinator")
	if err := os.Mkdir(filepath.Join(n.dir, "founder"), 0o700); err != nil {
		t.Fatal(err)
	}
	n.write("founder/accepted-clock", "?", 0o600)
	f(roles["founder"], exit.CodeDirectory, "accepted-clock")
	n.write("founder/accepted-clock", "0s", 0o600)
	n.write("founder/version", "netbank data 99 node 1\n", 0o600)
	f(roles["joiner"]+"data-dir: founder", exit.CodeNewer, "newer")
}

func TestABusyPeerPortFailsTheStartBeforeAJoin(t *testing.T) {
	n, _ := newNodeFiles(t)
	roles, peerAddr := n.lonelyRoles()
	other, err := net.Listen("tcp", peerAddr)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	n.failsToStart(roles["joiner"], exit.CodeAddress, "--peer-addr")
}

func TestTheOnlyCoordinatorStartsOnlyWithItsJournalsKey(t *testing.T) {
	n, _ := newNodeFiles(t)
	if err := kek.Generate(filepath.Join(n.dir, "other")); err != nil {
		t.Fatal(err)
	}
	if err := n.start("", func() {}); err != nil {
		t.Fatal(err)
	}
	n.failsToStart("kek-file: other", exit.CodeUsage, "root key")
	// As after a restore, the node has no identity yet that would tell.
	inCluster := "peer-addr: " + ports.ForTest(t, 1).Addrs[0]
	n.failsToStart("kek-file: other\n"+inCluster, exit.CodeUsage, "root key")
	if err := n.start(inCluster, func() {}); err != nil {
		t.Error(err)
	}
}
