package membership

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/cluster/peer"
	"netbank/cluster/replica"
)

// authoritySeedPurpose is the purpose for which the secret of a cluster's first certificate authority is derived.
const authoritySeedPurpose = "cluster-authority-seed"

var errNotJoined = errorf(ErrConfig, "this worker has not joined the cluster yet; give --join-token-file and an empty data directory, or --join-by-key and --join")

// storedIdentity returns the identity in the data directory; nil: there is none to keep. again says that the node is one
// of the first coordinators, and begins anew.
func (c *Config) storedIdentity() (id *identity, again bool, err error) {
	id, err = readIdentity(c.DataDir, c.Key)
	// Until the journal has told who else there is, an identity follows from the flags and the key-encryption key. So nodes
	// that were started with wrong ones can start again with others.
	early := id != nil && id.List.Version == 0
	again = early && id.Beginning == "founding" && len(c.Founders) > 1
	if again || errors.Is(err, kek.ErrSealed) && early && id.Beginning == "alone" {
		return nil, again, nil
	}
	return id, false, err
}

// checkSubject refuses a stored identity that contradicts the flags.
func (c *Config) checkSubject(id *identity) error {
	if s := id.credentials.Subject(); s.Cluster != c.Cluster {
		return errorf(ErrConfig, "--cluster is %s, but the data directory belongs to node %d of cluster %s; correct --cluster or --data-dir", c.Cluster, s.Node, s.Cluster)
	} else if c.Role != "" && c.Role != s.Role.String() {
		return errorf(ErrConfig, "--role is %s, but the data directory belongs to a %s, and a node cannot change its role; name an empty directory to let a new node join", c.Role, s.Role)
	}
	return nil
}

// checkIdentity refuses a stored identity that contradicts the flags, or has expired.
func (c *Config) checkIdentity(id *identity) error {
	if err := c.checkSubject(id); err != nil {
		return err
	}
	if id.expiredWorker() {
		return errorf(ErrConfig, "this worker's certificate expired on %s while it was stopped; give --join-token-file with a new token, and it joins as a new node", id.credentials.NotAfter().Format(time.RFC3339))
	}
	return nil
}

// identify determines this node's identity from its data directory, by joining, or from the list of first
// coordinators.
func (mb *Member) identify(ctx context.Context) error {
	c := mb.config
	if c.joinsByKey() {
		return mb.identifyByKey(ctx)
	}
	id, again, err := c.storedIdentity()
	if err != nil {
		return err
	}
	if c.DataDir == "" {
		return mb.join(ctx)
	}
	node, _, err := replica.Whose(c.DataDir)
	if err != nil {
		return classify(ErrUnreadable, err)
	}
	switch {
	case id != nil:
		mb.id = id
		if id.expiredWorker() && c.JoinToken != nil {
			return mb.join(ctx)
		}
		if err := c.checkIdentity(id); err != nil {
			return err
		}
		return mb.recertify()
	case c.JoinToken != nil && node == 0:
		return mb.join(ctx)
	case len(c.Founders) > 1 && (node == 0 || again):
		return mb.bootstrap(c.Founders)
	}
	if c.Role == peer.Worker.String() {
		return errNotJoined
	}
	// A single node that others can join, with or without a journal.
	return mb.createIdentity("alone", max(node, 1), []peer.Member{{Node: max(node, 1), Role: peer.Coordinator, Addr: c.PeerAdvertise}})
}

// bootstrap creates the identity of one of the first coordinators.
func (mb *Member) bootstrap(founders []string) error {
	var members []peer.Member
	for i, addr := range founders {
		members = append(members, peer.Member{Node: journal.NodeID(i + 1), Role: peer.Coordinator, Addr: addr})
	}
	self := journal.NodeID(slices.Index(founders, mb.config.PeerAdvertise) + 1)
	if node, _, _ := replica.Whose(mb.config.DataDir); node != 0 && node != self {
		return errorf(ErrConfig, "the data directory was created for node %d, but with this --join the node is node %d; correct --join, or name an empty directory", node, self)
	}
	return mb.createIdentity("founding", self, members)
}

// createIdentity creates the identity of a node whose cluster uses the authority derived from the key-encryption key.
func (mb *Member) createIdentity(mode string, self journal.NodeID, members []peer.Member) error {
	authority, err := mb.deriveAuthority()
	if err != nil {
		return err
	}
	credentials, err := authority.Identity(peer.Subject{Cluster: mb.config.Cluster, Node: self, Role: peer.Coordinator}, time.Now())
	if err != nil {
		return err
	}
	next := self
	for _, m := range members {
		next = max(next, m.Node)
	}
	if mode == "alone" {
		// Nobody can have joined it yet. If it was restored from a backup, nodes of the old cluster may come back.
		next = math.MaxUint32 - 1
	}
	mb.id = &identity{Beginning: mode, List: &memberList{Next: next + 1, Members: members}, credentials: credentials}
	if mode == "founding" {
		mb.id.Founders = len(members)
	}
	return mb.id.write(mb.config.DataDir, mb.key)
}

// deriveAuthority returns the certificate authority that all first coordinators derive from the same key-encryption key.
func (mb *Member) deriveAuthority() (*peer.Authority, error) {
	secret, err := mb.key.Derive(authoritySeedPurpose, peer.DerivedSecretBytesMin)
	if err != nil {
		return nil, err
	}
	return peer.DeriveAuthority(mb.config.Cluster, secret)
}

// recordBootstrap writes the first coordinators of a new cluster to the journal, and then its certificate authority. Nobody can
// join before the authority is there; otherwise a new node could get the number of a first coordinator.
func (mb *Member) recordBootstrap() error {
	n := mb.node.Load()
	m := n.Membership()
	known := mb.members.Load()
	for _, member := range n.Replica().Members() { // in the order of their numbers
		if member.Node < m.NextNode {
			continue
		}
		addr, err := known.addressOf(member.Node)
		if err != nil {
			return err
		}
		put := &command.PutNode{Node: uint32(member.Node), Role: command.Role_ROLE_COORDINATOR, Address: addr}
		if err := mb.mustCommit(&journal.Command{Body: &command.Command_PutNode{PutNode: put}}); err != nil {
			return fmt.Errorf("bank: recording node %d: %w", member.Node, err)
		}
	}
	if m.Issuer != 0 {
		if own := m.Node(mb.ID()); own != nil && own.Address != mb.config.PeerAdvertise {
			return mb.recordAddress(mb.ID(), mb.config.PeerAdvertise) // it is the only voter, or the others are down
		}
		return nil
	}
	if err := mb.config.CheckKey(n); err != nil {
		return err
	}
	authority, err := mb.deriveAuthority()
	if err != nil {
		return err
	}
	sealed, err := authority.Seal(mb.key)
	if err != nil {
		return err
	}
	fingerprint := authority.Fingerprint()
	put := &command.PutAuthority{Id: 1, Fingerprint: fingerprint[:], Sealed: sealed}
	if err := mb.mustCommit(&journal.Command{Body: &command.Command_PutAuthority{PutAuthority: put}}); err != nil {
		return fmt.Errorf("bank: recording the cluster's authority: %w", err)
	}
	return nil
}
