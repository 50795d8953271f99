// Package cluster carries each confirmed payment to the core banking system once, and never more often.
//
// Before a payment may touch the core, it needs two things: a durable record, because a crash could otherwise debit it
// twice; and a free seat in the core, because the core collapses if too many payments are inside at once. In this
// package the two are one act: the journal is the gate. The leader's gate grants a seat by writing the payment's
// Authorise to the journal, and the payment's outcome in the journal frees the seat.
//
//	Confirm ──> inbox ──> leader: gate ──> entry ──> commit ──> permit, send-by ──> executor ──> Core.Debit
//	   ▲                    ▲   ▲  seat, or refusal                                    │
//	   │                    │   └───────────── the core's answer frees the seat ───────┤
//	   │                    └── Settle ──> entry ──> commit                            │
//	   │                                                │                              │
//	   └────────────── outcome, once committed ─────────┘             NotSent, Settle ─┘
//
// This gives the promises that the customer pages make:
//
//   - The number of payments inside the core is exact, and a new leader knows it: it is the number of authorised
//     payments without an outcome, until the time limit of their core call has passed.
//   - A refusal is certain. A payment that was never granted was never sent, so "not charged" is a fact.
//   - A doubt is shown as a doubt. If the core has not answered, the resolver inquires, and if need be sends a
//     reversal, which is committed to the journal first. Until the outcome is known, nobody is told that the payment
//     failed.
//   - Every answer is based on committed state, and committed state survives crashes.
//
// A follower forwards its calls to the leader over a stream, and the permit to send comes back over the same stream:
// the process that was asked is always the executor. A worker has no journal, and reads at a coordinator over a second
// stream. DESIGN.md lists what can fail and what happens then.
//
// # Files
//
// A payment passes through these files, in this order:
//
//	confirm.go          Confirm creates a call (call.go) and waits for the outcome
//	confirm_queue.go    AwaitQueued asks the leader whether it still waits, and how long
//	express.go          Express does the same for a debit under a mandate, or a refund
//	forward_client.go   a follower forwards the call to the leader
//	forward_server.go   the leader takes it from the follower's stream
//	leader.go           the leader's goroutine dispatches it
//	leader_seats.go     the gate grants a seat, or refuses
//	leader_batch.go     the grant is proposed to Raft, in one entry with other commands
//	leader_commit.go    the entry is committed
//	forward_replies.go  the follower receives the permit
//	executor.go         the debit is sent to the core, and its outcome is committed in the same way
//	read_watch.go       the commit wakes Confirm
//	resolve.go          if the core has not answered: inquiry, then reversal
//	resolve_ages.go     how old a grant is at least, across restarts and leaders (rule 2)
//
// The others, by prefix:
//
//	api, config, node   types and errors, limits, start and shutdown
//	submit              commands that need no seat
//	accept              a confirmation that needs no seat yet; leader_backlog grants it later (rule 10)
//	leader_             also load shedding, the concurrency limit, policy, quotas, versions, the read index, housekeeping, transfer and resignation
//	health              whether this coordinator keeps up with the journal
//	forward_            also dialling, accepting and decoding streams
//	read_               View, the journalReader of coordinators (local) and of workers (remote), its server, and the cache
//	line_               the leader's part of the waiting room, which netbank/internal/waiting maps
//	circuit_breaker     for connections to the core, and for balance inquiries
//	clock               the journal's time
//
// # Goroutines
//
// One goroutine, the leader, owns the gate and packs entries. Everything that is waiting goes into the next entry of at
// most 64 KiB, with two entries in flight and no timer. So a quiet bank commits each command at once, and a busy one
// commits hundreds together, without any setting. A second goroutine waits for Raft and distributes the results. Each
// granted payment has an executor, a goroutine that calls the core once. The resolver looks in the journal for payments
// that no executor answers for. All other goroutines only ask and wait.
//
// # What the package never does
//
// It never sends a payment whose grant is not committed, is of an older term, or is past its send-by time. It never
// lets a second process send. It never ends a payment because the core does not know it. It never reports an outcome
// before its commit. It has no queue without a limit; the limits are the constants in config.go.
//
// DESIGN.md in this directory explains why the package is built this way, and what was left out on purpose.
package cluster
