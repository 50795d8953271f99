// Package audit compares three records of the same payments: the journal, the core's ledger, and what clients were
// told. A run whose audit has findings has failed, however fast it was.
//
//	journal (operator port) ─┐
//	ledger  (core's admin)  ─┼──> Check ──> Report: what disagrees, payment by payment
//	told    (clients)       ─┘
//
// It checks these invariants:
//
//   - AtMostOneDebit: a payment is booked under one reference, once, with its own amount. An idempotency key has at most
//     one debit or refund.
//   - NothingAcknowledgedIsLost: every payment that a client was told about and every confirmed revocation is in the
//     journal, settled payments are booked, and no payment stays in doubt.
//   - RefusedMeansNotCharged: payments that were rejected, expired, cancelled, refused or never confirmed are not booked,
//     every booking at the core belongs to a payment in the journal, and a key whose requests were all refused has no
//     payment.
//   - BoundConsent: a debit was granted while its mandate was in force, and not for a request that came after a confirmed
//     revocation. It is within the mandate's maximum, and the debits that stand are within the limit of each period.
//   - RefundsWithinTheOriginal: a refund has a settled original, the core credited it against that original, and the
//     refunds that stand are not more than it. The core must not have had to decline one for its account or amount.
//   - StatusNeverGoesBack: each version has one status, a final status does not change, and the journal agrees with the
//     last status that clients were told.
//   - ToldOnceCommitted: where webhooks are expected, each payment's last state was sent by webhook, except that of a debit
//     or refund that ended within three seconds of its request.
//   - AcceptedEndsOnce: a payment that was accepted for a later booking is never received again, and does not stay in the
//     backlog. It is granted by its bookBy and booked once, or it ends unpaid and the partner was told so: in a status or a
//     webhook, and in a webhook where those are expected. One that a restore or restart has left in doubt is only counted.
//   - Postings add up to zero, and the clearing account has the settled debits less the settled refunds.
//
// Check is a function over readers. Collect calls it with the data of a running bank, which it fetches over HTTP.
package audit
