package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"netbank/cluster/peer"
	"netbank/internal/agent/config"
	"netbank/internal/dialer"
)

// lookupWait is how long a check waits for the name service.
const lookupWait = 3 * time.Second

// checkListeners opens each port for a moment.
func (k *checker) checkListeners() {
	c := &k.config
	all := [][2]string{{"--customer-addr", c.CustomerAddr}, {"--partner-addr", c.PartnerAddr}, {"--operator-addr", c.OperatorAddr}}
	if c.PeerAddr != "" && c.Role != peer.Worker.String() {
		all = append(all, [2]string{"--peer-addr", c.PeerAddr})
	}
	if c.MetricsAddr != "" {
		all = append(all, [2]string{"--metrics-addr", c.MetricsAddr})
	}
	resolved := make([]*net.TCPAddr, len(all))
	for i, one := range all {
		flag, addr := one[0], one[1]
		if k.failed(config.CheckHostPort(flag, addr)) {
			continue
		}
		at, err := net.ResolveTCPAddr("tcp", addr)
		if err != nil {
			k.failed(listenError(flag, err))
			continue
		}
		same := slices.IndexFunc(resolved, func(other *net.TCPAddr) bool { return other != nil && overlap(at, other) })
		if resolved[i] = at; same >= 0 {
			k.add(SeverityError, "%s is %s, which %s has too; give each its own port", flag, addr, all[same][0])
			continue
		}
		switch l, err := net.Listen("tcp", addr); {
		case err == nil:
			l.Close()
			k.add(SeverityOK, "%s: %s is free", flag, addr)
		case errors.Is(err, syscall.EADDRINUSE):
			k.checkListener(flag, at, err)
		default:
			k.failed(listenError(flag, err))
		}
	}
}

func overlap(a, b *net.TCPAddr) bool {
	all := func(ip net.IP) bool { return ip == nil || ip.IsUnspecified() }
	return a.Port == b.Port && a.Port != 0 && (a.IP.Equal(b.IP) || all(a.IP) || all(b.IP))
}

// checkListener decides whether an address that is in use belongs to the node itself, which is running.
func (k *checker) checkListener(flag string, at *net.TCPAddr, inUse error) {
	pid, program := listenerOf(at)
	switch {
	case pid != 0 && (pid == k.holder || k.config.DataDir == "" && strings.HasPrefix(program, "netbank")):
		k.add(SeverityOK, "%s: the running node listens on %s", flag, at)
	case pid != 0:
		k.failed(listenError(flag, fmt.Errorf("%w, by process %d (%s)", inUse, pid, program)))
	case k.holder != 0 || k.config.DataDir == "":
		k.add(SeverityWarning, "%s: %s is in use by a process that this user cannot see, which may be the running node; run the check as the node's user", flag, at)
	default:
		k.failed(listenError(flag, inUse))
	}
}

// listenerOf returns the process that listens on an address; 0 if the system does not tell.
func listenerOf(at *net.TCPAddr) (pid int, program string) {
	const listening = 0x0a // TCP_LISTEN
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, ""
	}
	v4, _ := proc.NetTCP()  //lint:ignore SA1019 netlink is only faster, and this runs once
	v6, _ := proc.NetTCP6() //lint:ignore SA1019 the same
	var sockets []string
	for _, s := range slices.Concat(v4, v6) {
		if s.St == listening && overlap(at, &net.TCPAddr{IP: s.LocalAddr, Port: int(s.LocalPort)}) {
			sockets = append(sockets, fmt.Sprintf("socket:[%d]", s.Inode))
		}
	}
	processes, _ := proc.AllProcs()
	for _, p := range processes {
		files, _ := p.FileDescriptorTargets()
		if slices.ContainsFunc(files, func(f string) bool { return slices.Contains(sockets, f) }) {
			program, _ = p.Comm()
			return p.PID, program
		}
	}
	return 0, ""
}

// checkNames looks up the hosts to which the node, or its peers, connect. A node starts without them, and keeps trying.
func (k *checker) checkNames(ctx context.Context) {
	all := addressFlags(&k.config)
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	errs := make([]error, len(all))
	var lookups sync.WaitGroup
	for i, one := range all {
		if host := dialer.Host(one[1]); host != "" {
			lookups.Go(func() { _, errs[i] = net.DefaultResolver.LookupHost(ctx, host) })
		}
	}
	lookups.Wait()
	for i, err := range errs {
		if err != nil {
			k.add(SeverityWarning, "%s: %v; check the name, and this machine's name service", all[i][0], err)
		}
	}
}

// addressFlags returns the flags that name a host to be dialled, each with its address.
func addressFlags(c *config.Config) [][2]string {
	all := [][2]string{
		{"--core-oauth-url", c.CoreOAuthURL}, {"--peer-advertise", c.PeerAdvertise}, {"--message-gateway", c.MessageGateway}, {"--risk-url", c.RiskURL},
	}
	for _, one := range c.Each() {
		all = append(all, [2]string{c.AddressFlag(), one.CoreAddress()})
	}
	for _, addr := range c.Join {
		all = append(all, [2]string{"--join", addr})
	}
	return all
}
