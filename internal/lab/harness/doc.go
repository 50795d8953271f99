// Package harness runs netbank's programs on one machine, for the lab and for the tests of the real programs. The product does
// not link it.
//
//   - A [Process] is one run of a [Command]. It writes to a log, and dies with its parent.
//   - A [Service] restarts a Command whenever it ends, unless it is held down.
//   - A [Client] calls an operator port, or the admin port of a core.
//   - A [Cluster] has the addresses and flags of its nodes. It starts them, finds the leader, and lets workers join.
package harness
