// Package peer is the port between the nodes of one cluster: a single TCP port with TLS 1.3 and certificates on both
// sides, where ALPN says what a connection is for. The package also creates what this requires: the cluster's own
// certificate authority, the nodes' certificates, and the tokens with which new nodes join.
//
//	                        ┌─ netbank-raft/1 ─── coordinators only ──> raft.StreamLayer ──> Raft
//	TCP ──> pending ───────>│  netbank-stream/1 ─ any member ─────────> Config.Stream(Peer, net.Conn)
//	        TLS 1.3,        │  netbank-renew/1 ── any member ─────────> Config.Renew: request in, certificate out
//	        deadline        │  netbank-operator/1 any member ─────────> Port.ServeOperators
//	                        │  netbank-events/1 ─ coordinators only ──> Port.ServeEvents
//	                        │  netbank-key-join/1 holder of the key ──> Config.ByKey: a join, for workers only
//	                        └─ netbank-join/1 ─── holder of a token ──> Config.Enrol: the same, and a node number
//
// # Identity of nodes
//
// A node is identified by the only URI in its certificate, netbank://CLUSTER/ROLE/NUMBER, signed by an authority that
// this node trusts. Host names and addresses prove nothing and are never checked, so a node may move. The dialling side
// names the node that it wants, and hangs up if another one answers, because a Raft message that reaches the wrong node
// could break that node's promises. After the handshake, both sides ask Config.Admitted, so that a removed node is
// refused even while its certificate is valid. A coordinator's port does not give workers access to Raft.
//
// # Refusals
//
// An unauthenticated client gets a TLS alert, or learns why it cannot join. A member (a node with a valid certificate) or the holder
// of a token gets a sentence that says what to do. For this, the accepting side begins every connection with one byte,
// welcome or refusal, and Dial returns only after the welcome. With TLS 1.3 alone, a refused client would believe that it
// is connected until it reads.
//
// # Certificates
//
// An Authority is an ECDSA P-256 key with its certificate. An Identity is a node's key, its certificate and the
// authorities that it trusts. There are at most two of these: the current one and, during a rotation, the previous or
// next one. Secret keys leave the package only in sealed form. Both types are plain values; the caller stores them. A
// node's certificate is valid for 30 days. KeepRenewed renews it after 20 days through any coordinator. Trust and Renew
// affect new connections only; existing ones continue. To rotate the authority, complete each step on every node before
// starting the next:
//
//  1. Trust both: Port.Trust(old, new).
//  2. Issue from the new one, and give every node a certificate from it: with Port.RenewNow or, on a coordinator, which
//     has the authority, with Authority.Identity and Port.SetIdentity.
//  3. Trust the new one only: Port.Trust(new).
//
// A worker whose certificate expired while it was off must join again. A coordinator has the authority in its own copy
// of the journal, and can create a new certificate for itself with Authority.Identity. So a cluster that was off for
// months can start again.
//
// # Joining
//
// A Token is one line. It contains the cluster, the fingerprint of the authority, addresses of coordinators, the role,
// the expiry, and a secret of 256 bits. The new node creates a key, dials, and sends the secret and a certificate
// request only to a coordinator whose certificate comes from the authority named in the token. The cluster keeps a
// TokenRecord with the secret's hash. Config.Enrol, and thus the journal, decides whether the token may still be used
// and which number the node gets.
//
// A worker can also join without a token (KeyJoiner). It and the coordinator then prove to each other, for this TLS
// connection only, that they have the key-encryption key.
//
// # Protection against floods
//
// Connections that have not identified themselves yet are pending, in a list of fixed size. When it is full, a new
// connection evicts the oldest one. A node needs only some milliseconds to identify itself, so a flood can keep it out
// only if it fills the whole list within that time, and slow unauthenticated clients evict only each other. Join
// requests, too, are read while the connection is pending. After that, each kind of connection has a limit of its own,
// and so has each node, so that workers cannot crowd out Raft.
//
// # What the package never does
//
// It never decides who is a member, never stores a file, and never communicates without TLS. It never writes a key, a
// token's secret or a certificate request to a log or a metric. On netbank-raft/1, coordinators use Raft's own format,
// which has no limits of its own, so a coordinator is trusted not to abuse it.
package peer
