// Package monitor keeps, on every node, the verdict on the whole cluster and its last 15 minutes by the second.
//
// Once a second the leader reads the journal's running totals and the nodes' counters, has package verdict judge them, and
// puts the result into its status report. The other nodes copy it from there. So every node answers from memory, and a new
// leader goes on where the last one stopped. The leader also records in the journal how the bank stood during each minute.
//
// A node that has no leader, or no verdict from it, judges by what its own gate refuses. Each node completes the
// verdict with what it knows by itself (verdict.Local). That is neither sent nor recorded, because partners are not told of it.
package monitor
