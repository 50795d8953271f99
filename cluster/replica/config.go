package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// Bounds of a replica that cannot be configured.
const (
	// EntryBytesMax is the size of one Raft entry. Raft sends at most 32 entries in one message.
	EntryBytesMax = 64 << 10
	// SegmentBytes is the size of one file of the log. The space of a file is allocated when the file is created.
	SegmentBytes = 64 << 20
	// ProposalsMax is the number of entries that may wait for Raft to accept them. The package cluster has at most two
	// in flight.
	ProposalsMax = 64
	// SnapshotsKept is the number of finished snapshots on disk, besides those that are being sent to other nodes. The
	// log reaches back to the older one, so a damaged newest snapshot costs time but no data.
	SnapshotsKept = 2
	// LogCacheEntries is the number of entries kept in memory for followers: at most 64 MiB.
	LogCacheEntries = 1024
	// TrailingLogs is the number of entries that stay in the log after a snapshot, so that a node that was away for
	// five minutes can catch up from the log. It is 300 s at 250 entries a second, which is two in flight at 8 ms a
	// commit. On disk, they take at most 4.6 GiB, and about 300 MiB at 4 KiB an entry. While a member needs older ones, a
	// leader keeps those, too: see floor.
	TrailingLogs = 5 * 60 * 250
	// SnapshotBytesDefault is the default of Config.SnapshotBytes.
	SnapshotBytesDefault = 64 << 20
	// SnapshotBytesMin is the smallest value of Config.SnapshotBytes.
	SnapshotBytesMin = 1 << 20
)

// Timeouts of Raft. An election takes 0.5 to 1 s, and longer after one that has failed (elections.go). A leader that
// cannot reach a quorum for 250 ms steps down. A longer heartbeat timeout is no cure for slow disks: heartbeats become rarer,
// and new leaders lose their lease.
const (
	heartbeatTimeout   = 500 * time.Millisecond
	electionTimeout    = 500 * time.Millisecond
	leaderLeaseTimeout = 250 * time.Millisecond
	commitTimeout      = 10 * time.Millisecond
	appendEntriesMax   = 32
	// enqueueTimeout is how long a proposal waits for Raft to accept it. Raft accepts none while it writes the log, and
	// failStopLog ends a leader's process after 3 s of that.
	enqueueTimeout = 2 * time.Second
	// closeTimeout is how long Close waits for the proposals in progress.
	closeTimeout = 5 * time.Second
)

// Config configures a replica.
type Config struct {
	// Dir is the data directory of this node. It is created if it does not exist.
	Dir string
	// Node is this node's number, from 1. A number must never be reused: a node whose data directory was lost comes
	// back with a new one.
	Node journal.NodeID
	// Cluster is the id of the cluster, the same on all its nodes: 1 to ClusterIDBytesMax of the characters a-z, A-Z,
	// 0-9, '-', '_' and '.'. The data directory records it. Empty means a single node, which no other can join.
	Cluster string
	// Beginning says what a node does while it has no journal. The zero value is Alone.
	Beginning Beginning
	// Founders are the first voters, including this node: 1, 3 or VotersMax, the same list on all of them. It is used
	// only with Beginning Founding, and has no effect once there is a journal.
	Founders []Founder
	// Limits bounds the state machine. It must be the same on every node. Zero means journal.DefaultLimits.
	Limits journal.Limits
	// SyncDelay simulates a slow disk in tests: it returns how much longer a sync of the log takes now. nil means no delay.
	SyncDelay func() time.Duration
	// SegmentBytes is the size of a new file of the log; a start reads the whole last one. Zero means the constant SegmentBytes.
	SegmentBytes int
	// DiskSpace returns the free bytes and the size of the disk; nil: the file system is asked.
	DiskSpace func() (free, size int64, err error)
	// Logger also receives the messages of Raft and Pebble. nil means slog.Default().
	Logger *slog.Logger
	// OnApplied is called after each entry, in the order of the log, on the state machine's goroutine, with no lock
	// held. This includes the entries replayed at start. It must not block, and must not call a proposal's Wait,
	// Barrier or Close. nil means that it is not called.
	OnApplied func(Applied)
	// OnInstalled is called after another node's snapshot has replaced this node's state. OnApplied is not called for
	// the entries in between. The same restrictions apply. nil means that it is not called.
	OnInstalled func()
	// Events receives the events of all entries. The replica opens and closes it. nil means that they are dropped.
	Events EventLog
	// SnapshotBytes is how much log is written between two snapshots: SnapshotBytesMin or more. 0 means
	// SnapshotBytesDefault. It is as much as the last snapshot had to copy from memory, if that is more.
	SnapshotBytes int64
	// Memory is how many bytes of memory the machine, or the container, has. The store takes its shares of that. 0 means
	// the smallest sizes.
	Memory int64
	// OnFatal is called once, when the node cannot continue because the disk failed or hung, or because an entry cannot
	// be applied. It must end the process. If it returns, the goroutine that met the failure is blocked until Close, so
	// that nothing continues as if the write had succeeded. nil means to log the error, call the method Drain of the
	// Logger's handler if it has one, and call os.Exit.
	OnFatal func(error)
	// Transport carries Raft's messages between the nodes. It must also implement raft.WithPreVote. Close closes it.
	// nil means none, for a cluster of one node.
	Transport raft.Transport
}

// Exit codes of a process whose replica cannot continue, from sysexits.h.
const (
	ExitFatal = 70 // EX_SOFTWARE: it may continue once the disk works again
	ExitNewer = 78 // EX_CONFIG: only a newer version can
)

func exitCode(err error) int {
	if errors.Is(err, journal.ErrVersion) {
		return ExitNewer
	}
	return ExitFatal
}

// Applied describes one applied entry of the log. The slices and the batch are valid only during the call.
type Applied struct {
	Index   uint64
	Term    uint64         // term in which the entry was appended
	Stamp   journal.Millis // the journal's time after the entry
	Results []journal.Result
	Changes []journal.Change
	Batch   *journal.Batch
	// Replayed says that this node had applied the entry before its start. After a crash, it is false for the last few of them.
	Replayed bool
}

func (c Config) withDefaults() (Config, error) {
	if c.Dir == "" {
		return c, fmt.Errorf("replica: Config.Dir is empty; name the data directory of this node")
	}
	if c.Node == 0 {
		return c, fmt.Errorf("replica: Config.Node is 0; nodes are numbered from 1")
	}
	if c.SnapshotBytes == 0 {
		c.SnapshotBytes = SnapshotBytesDefault
	}
	if c.SnapshotBytes < SnapshotBytesMin {
		return c, fmt.Errorf("replica: Config.SnapshotBytes is %d; the least is %d", c.SnapshotBytes, SnapshotBytesMin)
	}
	if err := c.checkBeginning(); err != nil {
		return c, err
	}
	if c.Limits == (journal.Limits{}) {
		c.Limits = journal.DefaultLimits()
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.OnApplied == nil {
		c.OnApplied = func(Applied) {}
	}
	if c.Events == nil {
		c.Events = noEvents{}
	}
	if c.OnInstalled == nil {
		c.OnInstalled = func() {}
	}
	if c.OnFatal == nil {
		logger := c.Logger
		c.OnFatal = func(err error) {
			logger.Error("this node cannot go on and stops", "error", err)
			if queue, ok := logger.Handler().(interface{ Drain() }); ok {
				queue.Drain()
			}
			os.Exit(exitCode(err))
		}
	}
	if c.Transport == nil {
		_, c.Transport = raft.NewInmemTransport(raft.ServerAddress(serverID(c.Node)))
	}
	return c, nil
}

func serverID(node journal.NodeID) raft.ServerID {
	return raft.ServerID(fmt.Sprintf("node-%d", node))
}

// timing holds Raft's timeouts: the constants above, or shorter ones in tests.
type timing struct{ heartbeat, election, lease time.Duration }

var usualTiming = timing{heartbeatTimeout, electionTimeout, leaderLeaseTimeout}

// raftConfig returns the settings of every node. Comments explain the values that differ from Raft's defaults.
func raftConfig(c Config, t timing) *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = serverID(c.Node)
	// One millisecond more than the final values: see hastenElection.
	conf.HeartbeatTimeout = t.heartbeat + time.Millisecond
	conf.ElectionTimeout = t.election + time.Millisecond
	conf.LeaderLeaseTimeout = t.lease
	conf.CommitTimeout = commitTimeout
	conf.MaxAppendEntries = appendEntriesMax
	// A removed node keeps running and waits for an operator; a process that ended itself would be restarted by its
	// supervisor.
	conf.ShutdownOnRemove = false
	conf.TrailingLogs = TrailingLogs
	// Raft counts entries, whose sizes differ a thousandfold. The replica counts bytes and triggers snapshots itself.
	conf.SnapshotThreshold = math.MaxUint64
	conf.SnapshotInterval = 365 * 24 * time.Hour
	conf.NoSnapshotRestoreOnStart = false
	conf.PreVoteDisabled = false
	conf.NoLegacyTelemetry = true
	conf.Logger = newRaftLogger(c.Logger, "raft")
	return conf
}
