package config

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/kek"
	"netbank/cluster/membership"
	"netbank/cluster/replica"
	"netbank/internal/exit"
)

func TestFlagsOfAClusterThatDoNotFitAreRefused(t *testing.T) {
	refuse := func(want string, change func(c *Config)) {
		t.Helper()
		c := Config{PeerAddr: "10.0.0.1:7000"}
		change(&c)
		var e *exit.Error
		if err := c.checkCluster(); !errors.As(err, &e) || e.Code != exit.CodeUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want code %d and %q", c, err, exit.CodeUsage, want)
		}
	}
	three := []string{"10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000"}
	refuse("--peer-addr", func(c *Config) { c.PeerAddr, c.BootstrapExpect = "", 3 })
	refuse("--scale and --traffic", func(c *Config) { c.PeerAddr, c.Scale = "", "local" })
	refuse("--scale and --traffic", func(c *Config) { c.PeerAddr, c.Traffic = "", []string{"hook=/bin/steer"} })
	refuse("--peer-advertise", func(c *Config) { c.PeerAddr = "0.0.0.0:7000" })
	refuse("--peer-advertise", func(c *Config) { c.PeerAddr = ":7000" })
	refuse("even number", func(c *Config) { c.BootstrapExpect, c.Join = 2, three[:2] })
	refuse("has 2 different addresses", func(c *Config) { c.BootstrapExpect, c.Join = 3, three[:2] })
	refuse("has 2 different addresses", func(c *Config) { c.BootstrapExpect, c.Join = 3, []string{three[0], three[1], three[1]} })
	refuse("does not contain the address of this node", func(c *Config) { c.PeerAddr, c.BootstrapExpect, c.Join = "10.0.0.9:7000", 3, three })
	refuse("--join-token-file", func(c *Config) { c.Join = three })
	refuse("cluster id", func(c *Config) { c.Cluster = "Main!" })
	refuse("--join-token-file", func(c *Config) { c.PeerAddr, c.Role = "", "worker" })
	refuse("--peer-addr", func(c *Config) { c.PeerAddr, c.JoinByKey = "", true })
	refuse("needs --join", func(c *Config) { c.Role, c.JoinByKey = "worker", true })
	refuse("not an address", func(c *Config) { c.Role, c.JoinByKey, c.Join = "worker", true, []string{"10.0.0.1"} })
	refuse("only workers join by key", func(c *Config) { c.JoinByKey, c.Join = true, three })
	refuse("--role", func(c *Config) { c.Role = "king" })
	refuse("only coordinators can create", func(c *Config) { c.Role, c.BootstrapExpect, c.Join = "worker", 3, three })
	c := Config{PeerAddr: "0.0.0.0:7000", PeerAdvertise: three[1], BootstrapExpect: 3, Join: []string{three[2], three[0], three[1]}}
	if err := c.checkCluster(); err != nil || c.founders()[1] != three[1] {
		t.Errorf("%v, founders %v", err, c.founders())
	}
	// With a token the node joins, even if it has the flags with which the cluster was created.
	token := filepath.Join(t.TempDir(), "token")
	founder := func() Config {
		return Config{PeerAddr: three[1], BootstrapExpect: 3, Join: slices.Clone(three), JoinTokenFile: token}
	}
	if c = founder(); c.checkCluster() != nil || c.BootstrapExpect != 3 || c.JoinTokenFile != "" {
		t.Errorf("without a token the node does not create a cluster: %+v", c)
	}
	if err := os.WriteFile(token, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if c = founder(); c.checkCluster() != nil || c.BootstrapExpect != 0 || c.JoinTokenFile != token {
		t.Errorf("with a token the node does not join: %+v", c)
	}
	// A worker may have the coordinators' flags.
	c = Config{Role: "worker", JoinTokenFile: "token", Scaling: Scaling{Scale: "local", Traffic: []string{"hook=/bin/steer"}}}
	if err := c.checkCluster(); err != nil {
		t.Error(err)
	}
}

func TestJoinByKey_OneConfigurationServesBothRoles(t *testing.T) {
	key, err := kek.New(make([]byte, kek.Size))
	if err != nil {
		t.Fatal(err)
	}
	f := func(role string, expect int, dir string) {
		t.Helper()
		c := Config{
			Role: role, BootstrapExpect: expect, DataDir: dir, JoinByKey: true, JoinTokenFile: filepath.Join(t.TempDir(), "none"),
			PeerAddr: "10.0.0.1:7000", Join: []string{"10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000"},
		}
		if err := errors.Join(c.checkCluster(), membership.Check(c.Membership(key))); err != nil {
			t.Error(err)
		}
	}
	f("coordinator", 3, t.TempDir())
	f("worker", 0, t.TempDir())
	f("worker", 0, "")
}

// A coordinator that was moved, or restored on a new machine, keeps the flags with which the cluster was created.
func TestFlagsForCreatingAClusterAreIgnoredOnceThereIsAJournal(t *testing.T) {
	c := Config{
		PeerAddr: "10.0.0.9:7000", BootstrapExpect: 3, Join: []string{"10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000"}, DataDir: t.TempDir(),
	}
	if c.checkCluster() == nil {
		t.Error("an address that is not in --join was accepted for a new cluster")
	}
	r, err := replica.Open(replica.Config{Dir: c.DataDir, Node: 1, Cluster: "netbank", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if err := c.checkCluster(); err != nil {
		t.Error(err)
	}
}
