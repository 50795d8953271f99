// Package replica keeps one node's copy of the journal: the Raft log on disk, the state machine that the log drives, the
// store of finished payments, the snapshots of both, and a fail-stop wrapper of the log that ends the process when the
// disk fails.
//
//	Propose ──> Raft ──> log on disk (fsync) ──> commit ──> journal.Machine.Apply ──> Future, OnApplied
//	             │            ▲                                  │      │
//	        Transport    failStopLog                     open payments  finished payments (Pebble, no log of its own)
//	             │                                               └──┬───┘
//	        other nodes  <──────────── one stream ─────────────  snapshot
//
// # State is snapshot plus replay
//
// The state of a node is defined by its newest snapshot and the log after it, and by nothing else. Pebble runs without
// a write-ahead log and does not fsync single writes. At every start, its working directory is deleted, linked anew
// from the snapshot's checkpoint, and brought up to date by replaying the log. So after a crash, the two halves of the
// state, in memory and on disk, can never be at different entries. A snapshot consists of a copy of the state in memory
// and a flushed Pebble checkpoint, both taken between the same two entries.
//
// # The data directory
//
//	LOCK                  held (flock) by the process that has the directory open; holds its pid
//	version               the format of the directory and the node it belongs to
//	log/                  the Raft log in segments of 64 MiB, and its term and vote (wal-meta.db)
//	committed             an entry that is known to be committed; only a hint for ReplayDirectory and Applied.Replayed
//	snapshots/<name>/     a finished snapshot: manifest, live, pebble/…; the newest two are kept, and those being sent
//	snapshots/*.tmp       an unfinished snapshot; removed at the next start
//	snapshots/damaged-*   a snapshot with wrong checksums, set aside for examination; one is kept
//	snapshots/backup.tmp  hard links to the snapshot from which a backup is being made
//	events/               the files of Config.Events
//	state/                Pebble's working directory
//	restoring             a restore is running here or was interrupted; has no meaning if "version" exists
//
// While the process is stopped, state/, snapshots/*.tmp and snapshots/damaged-* may be deleted; they are recreated or
// not needed. Never delete or edit log/, version, or a finished snapshot, and never copy single files from one
// directory to another: this node has no other copy of the entries that it acknowledged.
//
// A copy of a data directory is not a backup. It contains the node's votes and acknowledged entries up to the moment of
// copying, but none after it. If it is started in place of the original or beside it, the node may vote a second time
// in the same term, and help to elect a leader that lacks acknowledged payments. The other nodes cannot detect this,
// because the copy has the original's disk number. A directory may be moved, but never duplicated.
//
// A backup contains only the state, without log, vote and disk number. After a restore, it becomes the first node of a
// new cluster, with a new disk number. That node commits BumpEpoch before anything else, because the core would
// otherwise receive references that it has already seen. Replica.Backup writes a backup while the node runs
// (backup.go). Restore creates a data directory from it, with BumpEpoch as the first entry of its log.
// Replay and ReplayDirectory make a backup too: from an older one and the entries after it, or from a stopped node's directory.
//
// Other files of the same node may be in the directory; names other than those above are left alone.
//
// # Clusters
//
// A node with a Config.Cluster can have others beside it. Beginning says what it does while it has no journal. Once it
// has one, it continues with that, and Beginning has no effect.
//
//	Alone     a cluster of this node; others may be added
//	Founding  the founder with the lowest number asks all the others. When each waits with an empty directory for the
//	          same founders, it writes the first configuration, and the others receive it as an entry. No other node
//	          ever writes one
//	Joining   waits until the leader adds it: first with AddNonvoter (it receives every entry, but has no vote), then
//	          with Promote (it has caught up, and votes)
//
// Every data directory has a random number, its disk, and Raft knows a member as address#disk. Each Raft message names
// the disk that it is meant for, and a node accepts only messages for its own (transport.go, handshake.go). So a directory
// that was lost and recreated under the same number and address is not taken for the earlier member. That member
// promised not to vote twice and to keep what it acknowledged, and the new directory knows nothing of either. The node
// must come back with a new number. Waiting tells what a node waits for, or why it must stay out.
//
// Members are changed one at a time, by the leader, after a barrier of its own term. Remove first checks whether a quorum
// of the remaining voters answers. TransferLeadership holds back new proposals and waits for those in progress, so that
// none of them ends with ErrUnknown. A node does this before it stops. A leader that cannot do its work calls Resign, which
// needs neither its disk nor its port.
//
// # What Open does after a crash
//
// Open repairs a torn write, and a segment that was sealed but not recorded as sealed: everything after the last
// complete commit was never acknowledged (logrepair.go). It writes and syncs that commit again, because the crash may
// have come before its sync. It removes an unfinished snapshot. It sets a finished snapshot with wrong checksums aside
// if the previous one and the log still give the complete state; the log is kept that far back for this purpose. It
// empties a log that ends before another node's snapshot, because raft-wal would refuse every entry after the gap. Any
// other gap is reported as ErrDamaged, and nothing is changed. So is an entry with a wrong checksum, and damage to the
// newest segment before its last write.
//
// # What the package never does
//
// It never confirms an entry that is not on the disks of a quorum. It never continues after a write to the log has failed or
// hung: hashicorp/raft does not elect another leader because of a stalled disk, so the process ends and the others continue;
// only a leader whom they cannot replace waits for its disk. It never skips an entry that it cannot read. It never starts
// from a snapshot if entries are missing between the snapshot and the log.
package replica
