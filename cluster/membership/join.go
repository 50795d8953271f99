package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
)

// Bounds of the lookup of a join token that this coordinator does not know.
const (
	// tokenLookupWait is how long the coordinator waits to catch up with the journal.
	tokenLookupWait = time.Second
	// tokenLookupsMax is how many unknown tokens are looked up in this way at once.
	tokenLookupsMax = 4
)

// joinToken reads the token, and refuses one that contradicts the flags.
func (c *Config) joinToken() (token peer.Token, err error) {
	if c.JoinToken == nil {
		return token, errorf(ErrConfig, "a node without a data directory joins the cluster at each start; give --join-token-file")
	}
	line, err := c.JoinToken()
	if err != nil {
		return token, errorf(ErrConfig, "--join-token-file: %w", err)
	}
	token, err = peer.ParseToken(line)
	if err != nil {
		return token, classify(ErrConfig, err)
	}
	switch {
	case token.Cluster != c.Cluster:
		return token, errorf(ErrConfig, "--cluster is %s, but the token is for cluster %s; correct --cluster, or use another token", c.Cluster, token.Cluster)
	case c.Role != "" && c.Role != token.Role.String():
		return token, errorf(ErrConfig, "--role is %s, but the token is for a %s; use another token, or correct --role", c.Role, token.Role)
	case token.Role == peer.Coordinator && c.PeerAddr == "":
		return token, errorf(ErrConfig, "the token is for a coordinator, which needs --peer-addr, the address for the other nodes")
	}
	return token, nil
}

// join asks the cluster for a number and a certificate. It waits if the coordinators cannot answer yet.
func (mb *Member) join(ctx context.Context) error {
	c := mb.config
	token, err := c.joinToken()
	if err != nil {
		return err
	}
	addr := c.PeerAdvertise
	if token.Role == peer.Worker {
		addr = ""
	}
	c.BeforeJoin()
	mb.logger.Info("asking to join the cluster", "cluster", token.Cluster, "token", token.ID.String(), "coordinators", token.Addrs)
	credentials, members, err := peer.Join(ctx, peer.JoinConfig{Token: token, Addr: addr, Network: mb.config.Network, Logger: mb.logger})
	for _, permanent := range []error{peer.ErrTokenRefused, peer.ErrTokenExpired, peer.ErrTokenUsed, peer.ErrRefused} {
		if errors.Is(err, permanent) {
			return classify(ErrConfig, err)
		}
	}
	if err != nil {
		return err
	}
	return mb.storeJoined(credentials, members)
}

// storeJoined makes the answer to a join this node's identity.
func (mb *Member) storeJoined(credentials *peer.Identity, members []peer.Member) error {
	c := mb.config
	next := credentials.Subject().Node
	for _, m := range members {
		next = max(next, m.Node)
	}
	mb.id = &identity{Beginning: "joining", List: &memberList{Next: next + 1, Members: members}, credentials: credentials}
	mb.logger.Info("this node has joined the cluster", "cluster", c.Cluster, "node", credentials.Subject().Node)
	return mb.id.write(c.DataDir, mb.key)
}

// NewToken commits a join token for so many new nodes, and returns it as one line. The token is a secret. A worker
// returns ErrNotLeader.
func (mb *Member) NewToken(role peer.Role, uses int, lifetime time.Duration) (string, error) {
	if mb.Worker() {
		return "", mb.requireLeader()
	}
	if mb.node.Load().Membership().Issuer == 0 {
		return "", fmt.Errorf("%w: %w", cluster.ErrNoLeader, phrase.Error("node.creating"))
	}
	var addrs []string
	for _, m := range mb.members.Load().coordinators(mb.Leader()) {
		addrs = append(addrs, m.Addr)
	}
	addrs = addrs[:min(len(addrs), peer.AddrsMax)]
	token, record, err := peer.NewToken(mb.port.Identity(), peer.TokenTerms{Addrs: addrs, Role: role, Lifetime: lifetime, Multiple: uses > 1}, time.Now())
	if err != nil {
		return "", err
	}
	put := &command.PutToken{
		Id: record.ID[:], Hash: record.Hash[:], Role: command.Role(record.Role), Uses: uint32(uses),
		// The token ends by the journal's time, which may be far from the time of day.
		ExpiresMs: int64(mb.node.Load().Now()) + time.Until(record.Expires).Milliseconds(),
	}
	verdict, err := mb.commit(&journal.Command{Body: &command.Command_PutToken{PutToken: put}})
	switch {
	case err != nil:
		return "", err
	case verdict == journal.TooMany:
		return "", classify(ErrNotAllowed, phrase.Error("node.too-many-tokens"))
	case verdict != journal.Done:
		return "", fmt.Errorf("bank: the journal refused the token: %s; check the clocks of the coordinators", verdict)
	}
	return token.Text(), nil
}

// lookupToken looks up a join token. An unknown token may be so new that this copy of the journal does not have it yet.
func (mb *Member) lookupToken(id peer.TokenID) (peer.TokenRecord, bool) {
	n := mb.node.Load()
	if n == nil {
		return peer.TokenRecord{}, false
	}
	found := n.Membership().Token(journal.TokenID(id))
	if found == nil {
		select {
		case mb.lookups <- struct{}{}:
			mb.current.Store(n.CatchUp(tokenLookupWait))
			<-mb.lookups
			found = n.Membership().Token(journal.TokenID(id))
		default:
		}
	}
	if found == nil {
		return peer.TokenRecord{}, false
	}
	left := time.Duration(found.Expires-n.Now()) * time.Millisecond
	return peer.TokenRecord{
		ID: peer.TokenID(found.ID), Hash: found.Hash, Role: peer.Role(found.Role), Expires: time.Now().Add(left), Multiple: found.Uses > 1,
	}, true
}

// enrol admits a new node. The journal decides and assigns the number; then the certificate is issued.
func (mb *Member) enrol(_ context.Context, e peer.Enrolment) (peer.Granted, error) {
	if n := mb.node.Load(); n == nil || n.Membership().Issuer == 0 {
		return peer.Granted{}, fmt.Errorf("%w (the cluster is still being created)", peer.ErrUnavailable)
	}
	body := &command.Enrol{Token: e.Token[:], Key: e.Key[:], Address: e.Addr}
	verdict, err := mb.commit(&journal.Command{Body: &command.Command_Enrol{Enrol: body}})
	switch {
	case err != nil:
		return peer.Granted{}, fmt.Errorf("%w (%w)", peer.ErrUnavailable, err)
	case verdict == journal.TokenUsed:
		return peer.Granted{}, peer.ErrTokenUsed
	case verdict == journal.TokenExpired:
		return peer.Granted{}, peer.ErrTokenExpired
	case verdict == journal.NotFound:
		return peer.Granted{}, peer.ErrTokenRefused
	case verdict == journal.TooMany:
		return peer.Granted{}, fmt.Errorf("%w: the cluster has the largest possible number of nodes or coordinators; remove one that no longer exists", peer.ErrRefused)
	case verdict != journal.Done:
		return peer.Granted{}, fmt.Errorf("%w: the journal refused it: %s", peer.ErrRefused, verdict)
	}
	n := mb.node.Load()
	n.CatchUp(tokenLookupWait)
	m := n.Membership()
	node := m.NodeByKey(e.Key)
	if node == nil {
		return peer.Granted{}, fmt.Errorf("%w (this coordinator does not know the new node yet)", peer.ErrUnavailable)
	}
	if peer.Role(node.Role) != e.Role {
		return peer.Granted{}, fmt.Errorf("%w: the request has the key of node %d, a %s", peer.ErrRefused, node.ID, node.Role)
	}
	mb.logger.Info("a new node joins the cluster", "node", node.ID, "role", node.Role.String(), "token", e.Token.String(), "by_key", joinedByKey(node), "addr", node.Address, "from", e.From)
	return mb.grant(m, peer.Subject{Cluster: mb.config.Cluster, Node: node.ID, Role: peer.Role(node.Role)}, e.Request)
}
