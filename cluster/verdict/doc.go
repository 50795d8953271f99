// Package verdict answers the operator's question "are payments getting through?" from what became of payments.
//
//	counters of the journal, the gate and the nodes ──> Sample, one a second ─┐
//	                                                                          ├─> Judge ──> Verdict ──> Text
//	Facts: which nodes are down, which classes are closed, … ─────────────────┘
//
// Judge first asks how many of those who tried have paid, which gives the level (tries.go). Only then does it choose one
// cause, and with it the remedy and what would not help (diagnosis.go). A failure that no cause fits is Unexplained, and
// never good. Faults that are known without any payment, such as a lost node, are listed beside it (judge.go),
// as is a message gateway or risk engine that fails (calls.go).
//
// What a customer or the customer's account decides is never the bank's failure. What anybody can cause without
// credentials, such as a line or refused sign-ins, makes the verdict degraded at worst.
//
// The package is pure: it uses no clock, goroutine, file or socket. Package monitor feeds it.
package verdict
