// Package chaos lets a bank of real processes live through faults drawn from a seed, and looks whether it kept its
// promises. It belongs to netbank-lab; the product does not link it.
//
//	seed ──> Plan: what goes wrong, when, for how long ──> inflict ─┐
//	  │                                                             ▼
//	  └────> load: visits at random moments ───────────────> core, nodes as processes
//	             │ what was done, and what was told                 │ ledger, journal
//	             ▼                                                  ▼
//	          History ──> Check (porcupine): one payment at a time   audit: journal, ledger and clients compared
//
// # What is checked
//
// A history holds what clients did and were told: creations under an idempotency key, confirmations, cancellations,
// reads of the status, the ends of sessions. Check holds each payment's part to a sequential model (model.go): there
// must be one order in which every operation took effect between its call and its answer. One without an answer may
// take effect at any later time. The model knows that a payment is settled only after a confirmation by a session in
// force (BoundConsent, OutMeansOut), that a refusal allows nothing (RefusedMeansNotCharged), that versions grow, that
// one version is one status and that a final status stays (StatusNeverGoesBack), and that what was acknowledged is
// found again (NothingAcknowledgedIsLost). What the bank does by itself becomes known with the first answer that shows
// it. Where the money is, clients cannot see: that is the audit's part, when the bank is at rest.
// The monthly reports must then have the audit's totals, and every node must give the partner the same (report.go).
// The coordinators write an archive. At the end it is restored, and must give the leader's state bit for bit (archive.go).
//
// One visit in ten links an account by a code from the lab's message gateway, and debits it: singly, in bursts against
// a small limit, and with one key at several nodes. It polls what is not final, refunds, and has the partner, an operator
// or the customer revoke the mandate in the middle of a burst. Some redirect payments are refunded too. Each debit and
// refund is held to the model of a payment. A second model (model_limit.go) takes all of one mandate or original
// together: a debit is granted exactly if the mandate is in force and its limits have room, and a refund exactly if that
// much is left of a settled original. No period ends and no mandate expires during a run; the journal's tests cover those.
// Half of the mandates need activation (load_activation.go), and are in force only from its commit.
//
// Thieves link accounts and add passkeys, and pay while and after an operator recovers the customer (load_recovery.go). To the
// models, a recovery is a revocation and the end of all that the thief can confirm with: nothing is granted after it.
//
// For more than half of a run there is a rush (rush.go): the core is slow, and confirmations wait in the queue for several
// seconds. A crowd of customers follows the queue page, at any node; some cancel, sign out or are blocked meanwhile
// (load_queue.go). Whoever was told "cancelled" or "nothing was charged" must not be charged. Nor must a customer whose
// payment was still received after the end of the session was acknowledged. A run fails if nobody has paid from the queue.
// Some sign in elsewhere, which stops nothing unless they then sign out of either session.
//
// With --backlog (backlog.go), the bank books later and most orders have a bookBy, so accepted payments wait instead. Some are
// cancelled by their customer or partner. The model knows that none is received again (AcceptedEndsOnce), and that none still
// waits after its customer was blocked. No bookBy passes during a run; the journal's tests cover that.
//
// A second partner debits and creates payments without pause, while an operator locks it, imports its record and unlocks it
// (load_locks.go). Between an acknowledged lock and the next unlock it must get nothing, and a customer cannot pay it.
//
// A violation is told without the operations that it does not need. Only those are left out that forbid and never allow,
// so that what is left is a violation still. The whole history stays in a file, which --check reads again.
//
// # What a seed repeats
//
// The plan, and the load's random choices. Times depend on the machine, so the interleaving differs from run to run; a violation
// is a violation in each.
//
// # Faults
//
// Each coordinator's data directory is a small file system in a file, mounted for the run: it can be filled, and
// frozen, so that writes wait as on a disk that does not answer. That needs the superuser; without, these faults are
// left out, and the run says so. Both clocks are the lab bank's own; its timers keep real time. Between nodes there are links of this process on the
// loopback (links.go), which stop and delay each direction on its own and lose nothing; or, by --network namespaces,
// namespaces of the kernel with an address for each node (namespaces_linux.go), in which packets are lost for real and
// connections are left hanging. The first need no rights. The second need the superuser and iproute2, and can delay
// only where the kernel's tc has netem. Between clients and nodes, and between nodes and the core, bytes go straight:
// what may happen there the core's own faults do.
//
// Workers are killed, stood still and cut off as coordinators are, and replaced: removed from the cluster while they
// are down, with another one in their place that has to join. A worker that is cut off is looked at meanwhile
// (cutoff.go): it must show what it has shown, marked as last seen, not call itself ready, and grant nothing.
//
// # Faults that last
//
// --sick checks OneSickNodeClosesNothing instead (sick.go). Each case gets a new bank and one fault, which stays while payments
// go to the nodes that say they are ready. CONTRIBUTING.md lists the cases, and when they fail.
//
// # Planted bugs
//
// testdata/planted holds bugs as patches. The script planted builds a copy of netbank with each and shows that a run
// finds it, so the product carries no switch for them.
package chaos
