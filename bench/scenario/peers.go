package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"netbank/bench/load"
)

// The peers: other products, which are measured beside netbank.
const (
	HAProxy  = "haproxy"
	Envoy    = "envoy"
	Keycloak = "keycloak"
)

// PeerScenarios returns the scenarios that need other products. They are not among Scenarios, which need nothing but this project.
func PeerScenarios() []*Scenario { return []*Scenario{peersOverload(), peersSignIn(), expansion()} }

// PeerOptions are the options of PeerScenarios.
type PeerOptions struct {
	Peers []string // those that are measured
	Only  string   // the one arm of peers-overload that is measured; empty: all
	// Postgres puts the PostgreSQL core behind the bank. Each of its debits reads HistoryRows rows.
	Postgres    bool
	HistoryRows int
}

// Proxy is a peer in front of a bank without admission control. The zero Proxy is none.
type Proxy struct {
	Peer    string // HAProxy or Envoy
	MaxConn int    // for HAProxy
	Queues  bool   // HAProxy queues a confirmation for 60 s, like the bank
}

// PeerRig is a Rig that can start Keycloak.
type PeerRig interface {
	// RaiseKeycloak stops the bank, and starts Keycloak with so many users and the product's password hash.
	RaiseKeycloak(ctx context.Context, users int) (*SignInPeer, error)
}

// SignInPeer is a running product at which people sign in.
type SignInPeer struct {
	PID int
	// SignIn makes the nth sign-in, as a browser does.
	SignIn func(ctx context.Context, n int64) load.Verdict
	// CheckHash returns an error unless the stored hashes still have the cost of the product's.
	CheckHash func(ctx context.Context) error
}

// checkPeers returns an error if the options about peers do not apply to the scenario.
func (s *Scenario) checkPeers(o *Options) error {
	for _, peer := range o.Peers {
		if known := slices.Concat(s.Defaults.Peers, s.optionalPeers); len(known) == 0 {
			return fmt.Errorf("scenario: %s has no peers; see %s and %s", s.Name, peersOverloadScenario, peersSignInScenario)
		} else if !slices.Contains(known, peer) {
			return fmt.Errorf("scenario: %s has no peer %q; it has %s", s.Name, peer, strings.Join(known, ", "))
		}
	}
	switch {
	case o.Postgres && !s.rushes():
		return fmt.Errorf("scenario: %s uses the simulated core; only %s and %s can use PostgreSQL", s.Name, peersOverloadScenario, overloadScenario)
	case o.Only != "" && s.Name != peersOverloadScenario:
		return fmt.Errorf("scenario: %s has no arm %q; only %s has arms to choose by name", s.Name, o.Only, peersOverloadScenario)
	case o.Only != "" && !slices.Contains(peerArms, o.Only):
		return fmt.Errorf("scenario: %s has no arm %q; it has %s", s.Name, o.Only, strings.Join(peerArms, ", "))
	}
	return nil
}

// leftOutPeers names the peers of a scenario that the run does not measure.
func (b *bench) leftOutPeers(all ...string) {
	for _, peer := range all {
		if !slices.Contains(b.Peers, peer) {
			b.leftOut(fmt.Sprintf("The peer %s, because of --peers or --arm.", peer))
		}
	}
}
