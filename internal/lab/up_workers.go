package lab

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/bench/ports"
	"netbank/cluster/scaling"
	"netbank/deploy/haproxy"
	"netbank/internal/exit"
	"netbank/internal/lab/balancer"
	"netbank/internal/setup"
)

// upConnectionsMax is as many connections as the node takes whose addresses the balancer has.
const upConnectionsMax = 40_000

// routing leads the customers and partners of `netbank-lab up` to the workers too. The leader names them by --traffic:
// to HAProxy, or else in a file for the lab's balancer. That listens in place of the first node, so the bank has the same
// URLs with and without `up`.
type routing struct {
	flags [][]string // for each coordinator
	dir   string     // temporary, because --traffic takes only short paths without blanks

	balancer     *balancer.Balancer
	coordinators []balancer.Backend
	moved        *ports.Block // where the first node listens instead
}

// open prepares the flags and the balancer. Call close after an error too.
func (r *routing) open(dir string, bank *setup.Bank, operator *tls.Config) (err error) {
	r.flags = make([][]string, len(bank.Nodes))
	settings := make([]map[string]string, len(bank.Nodes))
	for i, n := range bank.Nodes {
		if settings[i], err = n.Settings(dir); err != nil {
			return exit.Usage("%w", err)
		}
	}
	_, steered := settings[0]["traffic"]
	_, proxied := settings[0]["proxy-from"]
	ownBalancer, inHAProxy := steered || proxied && !bank.HAProxy, bank.HAProxy && len(bank.Standbys) > 0
	if settings[0]["scale"] == "" || ownBalancer || inHAProxy {
		return nil
	}
	if r.dir, err = os.MkdirTemp("/tmp", "netbank-up-"); err != nil {
		return err
	}
	traffic := "hook=tee " + r.workersFile()
	if socket := filepath.Join(r.dir, "haproxy.sock"); bank.HAProxy {
		traffic, err = "haproxy=unix:"+socket, os.Symlink(filepath.Join(dir, setup.HAProxyFolder, "haproxy.sock"), socket)
	} else {
		err = r.listen(bank, settings, operator)
	}
	for i := range r.flags {
		r.flags[i] = append(r.flags[i], "--traffic="+traffic)
	}
	return err
}

func (r *routing) workersFile() string { return filepath.Join(r.dir, "workers.json") }

func (r *routing) listen(bank *setup.Bank, settings []map[string]string, operator *tls.Config) (err error) {
	first := settings[0]
	fronts := []balancer.Front{{Name: customerFront, Addr: first["customer-addr"]}, {Name: partnerFront, Addr: first["partner-addr"]}}
	if strings.HasPrefix(bank.CustomerURL, "http:") {
		fronts[0].Refusal = haproxy.Refusal
	}
	if r.balancer, err = balancer.Listen(balancer.Config{Fronts: fronts, ConnectionsMax: upConnectionsMax, CheckTLS: operator}); err != nil {
		return &exit.Error{Code: exit.CodeAddress, Err: fmt.Errorf("%w\n%s", err, otherPorts)}
	}
	if r.moved, err = ports.Reserve(len(fronts)); err != nil {
		return err
	}
	for i, key := range []string{"customer-addr", "partner-addr"} {
		host, _, _ := net.SplitHostPort(first[key])
		first[key] = net.JoinHostPort(host, strconv.Itoa(r.moved.First+i))
		r.flags[0] = append(r.flags[0], "--"+key+"="+first[key])
	}
	for i, n := range bank.Nodes {
		r.coordinators = append(r.coordinators, backendAt(n.OperatorURL, settings[i]["customer-addr"], settings[i]["partner-addr"]))
	}
	return r.balancer.Set(r.coordinators)
}

func backendAt(operatorURL, customer, partner string) balancer.Backend {
	return balancer.Backend{Name: operatorURL, Ready: operatorURL + "/readyz", Addrs: map[string]string{customerFront: customer, partnerFront: partner}}
}

// follow gives the balancer the workers that the leader names, until ctx is done.
func (r *routing) follow(ctx context.Context) {
	for r.balancer != nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(watchEvery):
		}
		var workers []scaling.Route
		if text, err := os.ReadFile(r.workersFile()); err != nil || json.Unmarshal(text, &workers) != nil {
			continue // it is being written
		}
		all := slices.Clone(r.coordinators)
		for _, w := range workers {
			// A worker that has just died may be listed beside the one that has its ports now.
			b := backendAt("https://"+w.Operator, w.Customer, w.Partner)
			if len(all) < balancer.BackendsMax && !slices.ContainsFunc(all, func(other balancer.Backend) bool { return other.Name == b.Name }) {
				all = append(all, b)
			}
		}
		if err := r.balancer.Set(all); err != nil && ctx.Err() == nil {
			say("%v", err)
		}
	}
}

func (r *routing) close() {
	if r.balancer != nil {
		r.balancer.Close()
	}
	if r.moved != nil {
		r.moved.Release()
	}
	os.RemoveAll(r.dir)
}
