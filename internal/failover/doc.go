// Package failover joins the connectors to a core's primary and standby address into one.
//
//	primary ── cannot be connected, or fails echoes ──> standby
//	   ^                                                   │
//	   └──────────── answers echoes for a while ───────────┘
//
// Each call goes to one of the two, once, and is never passed on to the other. So a debit is sent at most once, and its connector
// checks the time to send by. Calls under way, and their late answers, stay with the address that got them. Both addresses must
// lead to the same ledger: an inquiry or a reversal may go to another one than its debit.
package failover
