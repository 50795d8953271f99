package membership

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/peer"
)

// renew issues a member's next certificate. A coordinator whose address has changed reports the new one with it.
func (mb *Member) renew(ctx context.Context, r peer.Renewal) (peer.Granted, error) {
	n := mb.node.Load()
	if n == nil {
		return peer.Granted{}, peer.ErrUnavailable
	}
	if known := n.Membership().Node(r.From.Node); known != nil && r.From.Role == peer.Coordinator && r.Addr != "" && r.Addr != known.Address {
		if err := mb.refuseTakeover(ctx, r.From); err != nil {
			return peer.Granted{}, err
		}
		if err := mb.recordAddress(r.From.Node, r.Addr); err != nil {
			return peer.Granted{}, fmt.Errorf("%w (%w)", peer.ErrUnavailable, err)
		}
	}
	return mb.grant(n.Membership(), peer.Subject{Cluster: mb.config.Cluster, Node: r.From.Node, Role: r.From.Role}, r.Request)
}

// recordAddress records a coordinator's new address. The request was authenticated with the coordinator's own certificate.
func (mb *Member) recordAddress(node journal.NodeID, addr string) error {
	put := &command.PutNode{Node: uint32(node), Role: command.Role_ROLE_COORDINATOR, Address: addr}
	if err := mb.mustCommit(&journal.Command{Body: &command.Command_PutNode{PutNode: put}}); err != nil {
		return fmt.Errorf("bank: the new address of %s, %s, could not be recorded: %w", peer.Name(node), addr, err)
	}
	mb.logger.Info("the address of a coordinator has changed", "node", node, "addr", addr)
	return nil
}

// now returns the time by which certificates are dated: the leader's or this machine's, whichever is earlier. If one of
// the clocks is ahead, other nodes would refuse a certificate of its time until then.
func (mb *Member) now() time.Time {
	now := time.Now()
	if n := mb.node.Load(); n != nil && n.RealTime().Before(now) {
		return n.RealTime()
	}
	return now
}

// grant issues a certificate, and adds what the node needs to know.
func (mb *Member) grant(m *journal.Membership, to peer.Subject, request []byte) (peer.Granted, error) {
	issuer := m.Authority(m.Issuer)
	if issuer == nil {
		return peer.Granted{}, fmt.Errorf("%w (the cluster has no certificate authority yet)", peer.ErrUnavailable)
	}
	authority, err := peer.OpenAuthority(mb.key, issuer.Sealed)
	if err != nil {
		return peer.Granted{}, err
	}
	issued, err := authority.Issue(request, to, mb.now())
	if err != nil {
		return peer.Granted{}, err
	}
	granted := peer.Granted{Node: to.Node, Certificate: issued.Certificate}
	if granted.Authorities, err = mb.certificates(m); err != nil {
		return peer.Granted{}, err
	}
	granted.Members = mb.members.Load().updatedBy(m).coordinators(0)
	return granted, nil
}

// certificates returns the certificates of the trusted authorities, in DER.
func (mb *Member) certificates(m *journal.Membership) (all [][]byte, err error) {
	for _, a := range m.Authorities {
		authority, err := peer.OpenAuthority(mb.key, a.Sealed)
		if err != nil {
			return nil, err
		}
		if sha256.Sum256(authority.Certificate()) != a.Fingerprint {
			return nil, fmt.Errorf("bank: certificate authority %d does not match its recorded fingerprint", a.ID)
		}
		all = append(all, authority.Certificate())
	}
	return all, nil
}

// recertify issues a new certificate to a coordinator whose own has expired while it was stopped, or begins in the future
// because the clock was wrong then. Coordinators have the authority's key.
func (mb *Member) recertify() error {
	now := time.Now()
	if mb.id.credentials.ValidAt(now) || mb.id.credentials.Subject().Role != peer.Coordinator {
		return nil
	}
	authority, err := mb.deriveAuthority()
	if sealed, ok := mb.id.Authorities[mb.id.Issuer]; ok {
		authority, err = peer.OpenAuthority(mb.key, sealed)
	}
	if err != nil {
		return err
	}
	trusted := mb.id.credentials.Authorities()
	credentials, err := authority.Identity(mb.id.credentials.Subject(), now)
	if err == nil {
		mb.id.credentials, err = credentials.Trusting(trusted...)
	}
	if err != nil {
		return fmt.Errorf("bank: this node's certificate is not valid and cannot be renewed: %w", err)
	}
	mb.logger.Info("this node's certificate was not valid and has been replaced", "until", mb.id.credentials.NotAfter())
	return mb.id.write(mb.config.DataDir, mb.key)
}
