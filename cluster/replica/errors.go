package replica

import (
	"errors"
	"fmt"

	"netbank/cluster/phrase"
)

// Errors of Open. Each is one line with its remedy. The command line tool maps them to exit codes.
var (
	// ErrLocked means that another process has the data directory open.
	ErrLocked = errors.New("replica: the data directory is in use by another process")
	// ErrNewer means that the data directory was written in a format that this version does not know.
	ErrNewer = errors.New("replica: the data directory was written by a newer netbank")
	// ErrUnwritable means that the data directory cannot be created or written.
	ErrUnwritable = errors.New("replica: the data directory cannot be written")
	// ErrDamaged means that snapshots and log do not give a complete state. Nothing was changed on disk, except that a
	// snapshot with wrong checksums may have been set aside.
	ErrDamaged = errors.New("replica: the data directory is damaged")
	// ErrOtherNode means that the data directory belongs to another node of the cluster.
	ErrOtherNode = fmt.Errorf("replica: %w", phrase.Error("node.other-directory"))
)

// remedy says what to do about a damaged directory. Copying another directory is no remedy: see doc.go.
const remedy = "restore a backup into an empty directory; or, if the cluster has other members, remove this node and let it join again with an empty directory and a new number"

// Errors of a proposal. After the first four it is certain that the entry was not appended and never will be. After
// ErrUnknown it is not: the entry may have been applied, may be applied later, or never. Repeat its commands with the
// same ids, or look up their effects.
var (
	// ErrNotLeader means that this node does not lead, so the entry was not appended.
	ErrNotLeader = errors.New("replica: this node is not the leader; the entry was not appended")
	// ErrBusy means that ProposalsMax entries are waiting already, or that this one waited 2 s for a slow disk.
	ErrBusy = errors.New("replica: too many entries are waiting; the entry was not appended")
	// ErrEntry means that the entry is empty, larger than EntryBytesMax, or not a batch that this version could apply.
	ErrEntry = errors.New("replica: not an entry of the journal; it was not appended")
	// ErrClosed means that the replica is closing.
	ErrClosed = errors.New("replica: closed; the entry was not appended")
	// ErrUnknown means that the entry's fate is unknown: leadership was lost, the disk failed, or the replica closed
	// after the entry had been proposed.
	ErrUnknown = errors.New("replica: the entry's outcome is not known")
)

// Errors of membership. They are returned by Open, Waiting and the methods that change the members.
var (
	// ErrOtherCluster means that the data directory, or the node at an address, belongs to another cluster.
	ErrOtherCluster = fmt.Errorf("replica: %w", phrase.Error("node.other-cluster"))
	// ErrOtherDisk means that a node's data directory was recreated under the same number. The node no longer knows
	// what it acknowledged and how it voted, so it must not continue as the same member.
	ErrOtherDisk = errors.New("replica: the node has another data directory than before")
	// ErrFounded means that a founder with an empty directory has found an existing cluster.
	ErrFounded = fmt.Errorf("replica: %w", phrase.Error("node.founded"))
	// ErrWaiting means that the node has no journal yet, and waits for the other founders or to be added.
	ErrWaiting = fmt.Errorf("replica: %w", phrase.Error("node.waiting"))
	// ErrNotMember means that a node is not a member of the cluster.
	ErrNotMember = fmt.Errorf("replica: %w", phrase.Error("node.not-member"))
	// ErrMember means that a node is a member already, but not in the way that was requested.
	ErrMember = errors.New("replica: the node is already a member of the cluster")
	// ErrUnreachable means that a node did not answer.
	ErrUnreachable = fmt.Errorf("replica: %w", phrase.Error("node.unreachable"))
	// ErrBehind means that a node's log has not caught up with the leader's.
	ErrBehind = errors.New("replica: the node has not caught up")
	// ErrMajority means that after the change, too few of the remaining voters would answer for a quorum. Nothing was
	// changed.
	ErrMajority = errors.New("replica: the change would lose the majority")
	// ErrTooMany means that the cluster has as many members, or voters, as it may have.
	ErrTooMany = errors.New("replica: the cluster has no room for another member")
)
