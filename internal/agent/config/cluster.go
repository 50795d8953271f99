package config

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"slices"

	"netbank/cluster/kek"
	"netbank/cluster/membership"
	"netbank/cluster/peer"
	"netbank/cluster/replica"
	"netbank/internal/exit"
	"netbank/internal/secretfile"
)

// RunsAlone reports whether the node belongs to no cluster.
func (c *Config) RunsAlone() bool { return c.PeerAddr == "" && c.Role != peer.Worker.String() }

// JoinsByKey reports whether the node is a worker that needs no join token.
func (c *Config) JoinsByKey() bool { return c.JoinByKey && c.Role == peer.Worker.String() }

// checkCluster refuses flags that contradict each other, and sets the advertised address.
func (c *Config) checkCluster() error {
	worker := c.Role == peer.Worker.String()
	alone := c.RunsAlone()
	switch {
	case alone && (c.PeerAdvertise != "" || c.BootstrapExpect != 0 || len(c.Join) > 0 || c.JoinByKey || c.JoinTokenFile != "" || c.Role != ""):
		return exit.Usage("--peer-advertise, --bootstrap-expect, --join, --join-by-key, --join-token-file and --role need --peer-addr, " +
			"the address for the other nodes (only workers do without: --role worker)")
	case alone && (c.Scale != "" || len(c.Traffic) > 0):
		return exit.Usage("--scale and --traffic need --peer-addr, the address at which workers reach this node; add it, or leave both out")
	case alone:
		return nil
	case c.Role != "" && c.Role != peer.Coordinator.String() && c.Role != peer.Worker.String():
		return exit.Usage("--role is %q; it must be coordinator or worker", c.Role)
	case worker && c.BootstrapExpect != 0:
		return exit.Usage("--role is worker, but only coordinators can create a cluster; replace --bootstrap-expect by --join-token-file or --join-by-key")
	case c.JoinsByKey() && len(c.Join) == 0:
		return exit.Usage("a worker with --join-by-key needs --join; list the --peer-advertise addresses of the coordinators")
	case worker && c.DataDir == "" && c.JoinTokenFile == "" && !c.JoinByKey:
		return exit.Usage("a worker without --data-dir joins the cluster at each start; give --join-token-file with a token that has enough uses, or --join-by-key and --join")
	}
	if c.BootstrapExpect != 0 && c.JoinTokenFile != "" {
		// Kubernetes gives all coordinators the same flags: the first ones, and later one that has lost its disk.
		if _, err := os.Stat(c.JoinTokenFile); errors.Is(err, fs.ErrNotExist) {
			c.JoinTokenFile = ""
		} else {
			c.BootstrapExpect, c.Join = 0, nil
		}
	}
	if c.Cluster == "" {
		c.Cluster = "netbank"
	}
	if err := peer.CheckCluster(c.Cluster); err != nil {
		return exit.Usage("--cluster: %w", err)
	}
	if c.JoinsByKey() {
		return c.checkJoinAddrs()
	}
	if worker {
		return nil // nobody dials it
	}
	if c.PeerAdvertise == "" {
		c.PeerAdvertise = c.PeerAddr
	}
	host, _, err := net.SplitHostPort(c.PeerAdvertise)
	if err != nil || AnyHost(host) {
		return exit.Usage("other nodes cannot reach this node at %q; give --peer-advertise with a host:port that they can reach", c.PeerAdvertise)
	}
	if err := peer.CheckAddr(c.PeerAdvertise); err != nil {
		return exit.Usage("--peer-advertise: %w", err)
	}
	return c.checkFounders()
}

func (c *Config) checkJoinAddrs() error {
	for _, addr := range c.Join {
		if err := peer.CheckAddr(addr); err != nil {
			return exit.Usage("--join: %w", err)
		}
	}
	return nil
}

func (c *Config) checkFounders() error {
	node, _, _ := replica.Whose(c.DataDir)
	switch {
	case c.BootstrapExpect == 0 && c.JoinByKey && (node != 0 || c.JoinTokenFile != ""):
		return nil // --join is for the workers that share its configuration
	case c.BootstrapExpect == 0 && c.JoinByKey && len(c.Join) > 0:
		return exit.Usage("only workers join by key; add --role worker, or for a new coordinator --bootstrap-expect or --join-token-file")
	case c.BootstrapExpect == 0 && len(c.Join) > 0:
		return exit.Usage("--join is only for creating a cluster, together with --bootstrap-expect; to join an existing cluster, give --join-token-file instead")
	case c.BootstrapExpect == 0:
		return nil
	case c.BootstrapExpect != 1 && c.BootstrapExpect != 3 && c.BootstrapExpect != replica.VotersMax:
		return exit.Usage("--bootstrap-expect is %d; it must be 1, 3 or %d, because an even number of coordinators survives no more failures than one fewer",
			c.BootstrapExpect, replica.VotersMax)
	}
	if c.BootstrapExpect == 1 && len(c.Join) == 0 {
		c.Join = []string{c.PeerAdvertise}
	}
	if err := c.checkJoinAddrs(); err != nil {
		return err
	}
	founders := c.founders()
	if len(founders) != c.BootstrapExpect || len(c.Join) != c.BootstrapExpect {
		return exit.Usage("--join has %d different addresses, but --bootstrap-expect is %d; list each of the first coordinators once, "+
			"including this one, and use the same list on all of them", len(founders), c.BootstrapExpect)
	}
	// A coordinator that was moved or restored keeps these flags, and has a journal.
	if node == 0 && !slices.Contains(founders, c.PeerAdvertise) {
		return exit.Usage("--join does not contain the address of this node, %s; add it, or correct --peer-advertise", c.PeerAdvertise)
	}
	return nil
}

// founders returns the sorted addresses of the first coordinators. A node's number is its place in this list, from 1.
func (c *Config) founders() []string {
	all := slices.Clone(c.Join)
	slices.Sort(all)
	return slices.Compact(all)
}

// OperatorURL returns the URL at which operators reach this node's port.
func (c *Config) OperatorURL() string {
	at := c.OperatorAdvertise
	if at == "" {
		at = c.OperatorAddr
		host, port, _ := net.SplitHostPort(at)
		if AnyHost(host) {
			host, _, _ = net.SplitHostPort(c.PeerAdvertise)
			if host == "" {
				host, _ = os.Hostname()
			}
			at = net.JoinHostPort(host, port)
		}
	}
	if c.OperatorCert != "" {
		return "https://" + at
	}
	return "http://" + at
}

// Membership returns what the flags say about this node's place in its cluster.
func (c *Config) Membership(key *kek.Key) membership.Config {
	config := membership.Config{
		Cluster: c.Cluster, Role: c.Role, DataDir: c.DataDir, PeerAddr: c.PeerAddr, PeerAdvertise: c.PeerAdvertise,
		JoinByKey: c.JoinByKey, Coordinators: c.Join, Key: key, WorkerExpiry: c.Lab.WorkerAway, Network: c.Lab.Network,
	}
	if c.BootstrapExpect > 0 {
		config.Founders = c.founders()
	}
	if c.JoinTokenFile != "" {
		config.JoinToken = func() (string, error) { return secretfile.Read(c.JoinTokenFile) }
	}
	return config
}
