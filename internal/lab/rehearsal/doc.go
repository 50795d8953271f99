// Package rehearsal makes the decisions of `netbank-lab rehearse`: which rate to try next, whether the bank has sustained it,
// what bound it, and what the wanted rate needs.
//
//	Next ──> rate ──> (package staging offers it) ──> Step ──> Diagnose ──> Report
//	  ^─────────────────────────────────────────────────┘
//
// It uses no clock and no network.
package rehearsal
