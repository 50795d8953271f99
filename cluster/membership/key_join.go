package membership

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/cluster/peer"
	"netbank/cluster/replica"
	"netbank/internal/ticks"
)

// The journal admits a node only under a token. For workers that join by key, the coordinators commit tokens whose secret
// nobody knows. The ID is a prefix and the number of the present period, so all such joins share at most four valid tokens.
const (
	keyTokenPeriod = journal.Millis(10 * time.Minute / time.Millisecond)
	// The prefixes are in the journal. They tell a leader which workers have no data directory, even if those crash before
	// their first report.
	keyTokenPrefix          = "keyd"
	ephemeralKeyTokenPrefix = "keye"
	// keyJoinNodesMax is the number of members at which workers wait to join by key. Those that crash again and again must
	// leave room in the journal for a coordinator.
	keyJoinNodesMax = 1000
	// memberCheckEvery is how often a worker without a leader asks whether it is still a member.
	memberCheckEvery = 5 * time.Second
)

func joinedByKey(n *journal.Node) bool {
	return strings.HasPrefix(string(n.Token[:]), keyTokenPrefix) || joinedEphemeral(n)
}

func joinedEphemeral(n *journal.Node) bool {
	return strings.HasPrefix(string(n.Token[:]), ephemeralKeyTokenPrefix)
}

// keyAdmission returns nil unless workers may join by key.
func (mb *Member) keyAdmission() *peer.KeyAdmission {
	if !mb.config.JoinByKey {
		return nil
	}
	return &peer.KeyAdmission{Key: mb.key, Enrol: mb.enrolByKey, CheckMember: func(id journal.NodeID) error {
		m, err := mb.currentMembership()
		if err != nil {
			return err
		}
		if n := m.Node(id); n == nil || !n.Member() {
			return peer.ErrRemoved
		}
		return nil
	}}
}

// currentMembership returns the membership once this coordinator has caught up with the leader.
func (mb *Member) currentMembership() (*journal.Membership, error) {
	if n := mb.node.Load(); n != nil && n.CatchUp(tokenLookupWait) {
		if m := n.Membership(); m.Issuer != 0 {
			return m, nil
		}
	}
	return nil, peer.ErrUnavailable
}

// enrolByKey admits a worker that has proved the key-encryption key.
func (mb *Member) enrolByKey(ctx context.Context, e peer.Enrolment, ephemeral bool) (peer.Granted, error) {
	m, err := mb.currentMembership()
	if err != nil {
		return peer.Granted{}, err
	}
	if known := m.NodeByKey(e.Key); known != nil { // the first answer was lost
		e.Token = peer.TokenID(known.Token)
	} else if e.Token, err = mb.keyToken(m, ephemeral); err != nil {
		return peer.Granted{}, err
	}
	return mb.enrol(ctx, e)
}

// keyToken returns the token for one more worker, and commits it if it is the first of its period.
func (mb *Member) keyToken(m *journal.Membership, ephemeral bool) (id peer.TokenID, err error) {
	if members := len(mb.members.Load().updatedBy(m).Members); members >= keyJoinNodesMax {
		return id, fmt.Errorf("%w: it has %d members, and workers join by key only below %d; look for workers that crash at their start, and remove those that no longer exist", peer.ErrRefused, members, keyJoinNodesMax)
	}
	prefix := keyTokenPrefix
	if ephemeral {
		prefix = ephemeralKeyTokenPrefix
	}
	period := mb.node.Load().Now() / keyTokenPeriod
	id = peer.TokenID(binary.BigEndian.AppendUint32([]byte(prefix), uint32(period)))
	if t := m.Token(journal.TokenID(id)); t != nil && t.Used >= t.Uses {
		return id, fmt.Errorf("%w: %d workers have joined by key within ten minutes, which is the limit; look for workers that restart again and again", peer.ErrRefused, t.Used)
	} else if t != nil {
		return id, nil
	}
	put := &command.PutToken{
		Id: id[:], Hash: make([]byte, len(journal.Token{}.Hash)), Role: command.Role_ROLE_WORKER, Uses: keyJoinNodesMax,
		ExpiresMs: int64((period + 2) * keyTokenPeriod), // a join may begin at the very end of the period
	}
	rand.Read(put.Hash)
	switch verdict, err := mb.commit(&journal.Command{Body: &command.Command_PutToken{PutToken: put}}); {
	case err != nil:
		return id, fmt.Errorf("%w (%w)", peer.ErrUnavailable, err)
	case verdict == journal.TooMany:
		return id, fmt.Errorf("%w: the journal has the largest possible number of join tokens, and needs room for one more; wait until one expires", peer.ErrRefused)
	case verdict != journal.Done && verdict != journal.NotAllowed: // NotAllowed: another join has just committed it
		return id, fmt.Errorf("%w (the journal says: %s)", peer.ErrUnavailable, verdict)
	}
	return id, nil
}

func (c *Config) joinsByKey() bool { return c.JoinByKey && c.Role == peer.Worker.String() }

// storedWorker returns the identity of a worker that joins by key; nil: it has none that it can open. It refuses the data
// directory of a coordinator, or of another cluster.
func (c *Config) storedWorker() (*identity, error) {
	if c.DataDir == "" {
		return nil, nil
	}
	if node, _, err := replica.Whose(c.DataDir); err != nil {
		return nil, classify(ErrUnreadable, err)
	} else if node != 0 {
		return nil, errorf(ErrConfig, "--role is worker, but %s has the journal of node %d, a coordinator; name an empty directory", c.DataDir, node)
	}
	id, err := readIdentity(c.DataDir, c.Key)
	if errors.Is(err, kek.ErrSealed) && id.Beginning == "joining" && id.List.Version == 0 {
		return nil, nil // it has never had a journal, and the key was replaced while it was away
	}
	if id == nil || err != nil {
		return nil, err
	}
	return id, c.checkSubject(id)
}

// keyJoiner also asks the coordinators that the worker has known, because those in its flags may have been replaced.
func (mb *Member) keyJoiner(known *memberList) peer.KeyJoiner {
	c := mb.config
	addrs := slices.Clone(c.Coordinators)
	for _, m := range known.coordinators(0) {
		if !slices.Contains(addrs, m.Addr) {
			addrs = append(addrs, m.Addr)
		}
	}
	return peer.KeyJoiner{Cluster: c.Cluster, Addrs: addrs, Key: mb.key, Ephemeral: c.DataDir == "", Logger: mb.logger, Network: c.Network}
}

// identifyByKey keeps the stored identity unless it is certainly useless, and otherwise joins. Only a successful join
// replaces the file.
func (mb *Member) identifyByKey(ctx context.Context) (err error) {
	if mb.id, err = mb.config.storedWorker(); err != nil {
		return err
	}
	mb.config.BeforeJoin()
	known := new(memberList)
	if mb.id != nil {
		known = mb.id.List
		if !mb.id.expiredWorker() && !mb.knownRemoved(ctx, known, mb.id.credentials) {
			return nil
		}
		mb.logger.Info("the cluster no longer accepts this worker's certificate; it joins as a new node", "was", mb.id.credentials.Subject().Node)
	}
	joiner := mb.keyJoiner(known)
	mb.logger.Info("asking to join the cluster", "cluster", joiner.Cluster, "keys", mb.key.IDs(), "coordinators", joiner.Addrs)
	credentials, members, err := joiner.Join(ctx)
	if errors.Is(err, peer.ErrKeyRefused) {
		return classify(ErrConfig, err)
	} else if err != nil {
		return err
	}
	return mb.storeJoined(credentials, members)
}

// knownRemoved reports whether a coordinator says that the credentials are no longer a member's.
func (mb *Member) knownRemoved(ctx context.Context, known *memberList, credentials *peer.Identity) bool {
	err := mb.keyJoiner(known).CheckMember(ctx, credentials)
	if errors.Is(err, peer.ErrKeyRefused) {
		mb.logger.Warn("this worker could not join again if it had to", "error", err)
	}
	return errors.Is(err, peer.ErrRemoved)
}

// AwaitRemoval returns true when a worker that joins by key is no longer a member, and false when ctx is done. A node keeps
// its number while it runs, so it joins again only at the next Open.
func (mb *Member) AwaitRemoval(ctx context.Context) bool {
	for range ticks.Every(ctx.Done(), memberCheckEvery) {
		if !mb.node.Load().Led() && mb.knownRemoved(ctx, mb.members.Load(), mb.port.Identity()) {
			return true
		}
	}
	return false
}
