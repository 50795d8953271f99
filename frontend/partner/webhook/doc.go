// Package webhook notifies partners of changes to their payments and mandates. It reads the notices in the journal's
// outbox and delivers them as Standard Webhooks (https://www.standardwebhooks.com) with Ed25519 signatures (v1a).
// Each partner has keys of its own (KeyRing), so that it cannot pass a message on to another one. A partner with a secret
// also gets the signature v1, or only that one if it has chosen so.
//
//	outbox ──> line of a partner ──> 8 to 512 senders, its width ───> POST to the payment's notification address
//	  ▲           │  fresh: in order                                      2xx: done      410: no more to this address
//	  │           │  waiting: failed or held, due again later             429, 503: hold this server as Retry-After says
//	  └── OutboxDone, many at a time                                      else: try again, for three days
//
// Only the leader delivers, and it keeps no state that must survive. A notice leaves the outbox when its delivery has
// been committed, so a new leader repeats the deliveries that have not (ToldOnceCommitted: a partner is told of every
// change at least once, and never before the change is committed). The time of the next attempt depends only on the
// notice's age, so a new leader continues the schedule of the old one.
//
// A partner's server counts as down after three failures in a row. From then on, one delivery at a time probes it, and
// the other notices for it wait. The partner's other servers get theirs meanwhile.
//
// A partner's width follows its answers (see width). A payment has one delivery at a time, so its notices arrive in order
// unless one has to be repeated.
//
// Deliveries yield to payments (see Load). They begin in bursts: one for each idle processor, and one for each partner every
// 50 ms in any case. So they fall behind while processors are short, and catch up afterwards. Yielding ends for a partner whose
// oldest notice is five minutes old, and for all while a million are undelivered, which is long before any is given up.
//
// The first eight deliveries of each partner share one pool of places, and all further ones another. Partners that take
// long to answer share half of the first. So they delay each other, but no other partner, and customers never wait for a
// delivery. A delivery that turns out to be slow when that half is full is broken off, and repeated later.
package webhook
