// Package corelink is the connector to a core that speaks ISO 8583. It implements coreadapter.Core over a few
// connections, each with many messages in flight. What the messages look like and mean is up to package dialect.
//
//	Debit ──> table ──> queue of one connection ──> writer ──────────> core
//	  ^         │ ^                                 (one write          │
//	  │         │ └──────────── matched by its key <────── reader <─────┘
//	  └─ answer ┘
//	            │ deadline passed, or the connection was lost
//	            └──> remembered references ── an answer after all ──> OnLate
//
// Callers may rely on the following:
//
//   - NotSent means that not one byte of the message was given to the socket. Once the writer has claimed a message,
//     every failure is InDoubt.
//   - A call returns by its deadline. The core goes on with what it has begun. OnLate reports the late answer as long
//     as the reference is remembered (the newest Config.LateMax of them).
//   - Bytes that are not a message close the connection, because nothing that follows on it can be understood. The calls in
//     flight there are in doubt, and the link connects again.
//   - An answer that cannot be read or contradicts its request leaves that call in doubt, and no other.
//   - So does a reject message, which returns a request behind a new header.
//   - When the core signs off, or refuses an echo after it has approved others, that connection gets no more calls. Those
//     under way finish, and then the link signs on again, with backoff.
//   - Other requests and advices of the core than the dialect's network messages are logged, and get no answer.
//   - No log line, error or counter contains an account number, a name or an amount.
//
// The package never repeats a message by itself. Whether to ask, to reverse or to wait is decided by the resolver.
package corelink
