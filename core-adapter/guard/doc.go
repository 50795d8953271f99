// Package guard keeps a core that misbehaves from causing wrong outcomes, whichever connector leads to it. It does two things.
//
// It tests inquiries instead of trusting them. A core that approves or declines a reference that cannot exist, or answers
// nothing about it, has inquiries that prove nothing. They are reported as Inconclusive, so that payments in doubt are
// reversed instead.
//
// It is a circuit breaker for debits. While the core's answers to them cannot be read, or do not say what became of them, each
// further one would leave another customer in doubt.
//
//	closed ── a few such answers in a row ──> open ── pause ──> half-open: one trial debit
//	   ^                                        ^                   │
//	   └───────── approved or declined ─────────┴─── another one ───┘
package guard
