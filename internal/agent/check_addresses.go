package agent

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"netbank/cluster/peer"
	"netbank/internal/agent/config"
	"netbank/internal/dialer"
)

// lookupWait is how long a check waits for the name service, and for the archive's mount.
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
	var busy []string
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
			busy = append(busy, flag+" "+addr)
		default:
			k.failed(listenError(flag, err))
		}
	}
	mayRun := k.holder != 0 || c.Role == peer.Worker.String() // a worker locks no directory
	if mayRun && len(busy) == len(all) {
		k.add(SeverityOK, "all ports are in use, as they are while this node runs")
	} else if len(busy) > 0 {
		k.add(SeverityWarning, "in use: %s; unless this node is running there, choose other addresses", strings.Join(busy, ", "))
	}
}

func overlap(a, b *net.TCPAddr) bool {
	all := func(ip net.IP) bool { return ip == nil || ip.IsUnspecified() }
	return a.Port == b.Port && a.Port != 0 && (a.IP.Equal(b.IP) || all(a.IP) || all(b.IP))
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
