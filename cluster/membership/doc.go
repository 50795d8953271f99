// Package membership makes a node a member of a cluster, and keeps the cluster's list of members: bootstrap, join,
// Raft's voters, liveness, and the rotation of the certificate authority (CA). It never handles a payment.
//
// A node calls Open, then Member.OpenNode, and runs Member.Run until it stops. The journal is the source of truth; a
// node stores only its identity and the last known addresses, which it needs before it can reach the journal.
//
//	bootstrap.go        the first coordinators derive one CA from the key-encryption key and record themselves
//	join.go             a new node presents a join token, and gets a number and a certificate
//	identity.go         what a node stores for its next start
//	members.go          the list by which connections are admitted and addresses found
//	reconcile.go        the loops of Run
//	voters.go           the leader makes Raft's voters match the journal; remove, promote and drain
//	leader_transfer.go  a leader that stops or is drained hands over
//	liveness.go         which nodes are up; workers that stay down are removed
//	certificates.go     issue and renewal of nodes' certificates
//	duplicate.go        a copy of a coordinator does not get its address
//	old_release.go      a node neither starts among coordinators that are too old, nor uses their votes
//	ca_rotation.go      replacement of the CA in three commits
//	report*.go          status reports between the leader and its followers
//	status.go           the list of nodes for operators
//
// Every task of the leader is idempotent and derived from the journal and the reports, so a new leader continues where
// the last one stopped. Workers have no journal, and learn the coordinators and the CA from the leader's report.
package membership
