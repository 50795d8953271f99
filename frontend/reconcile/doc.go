// Package reconcile matches the core's end-of-day file with the payments of the journal. It runs in the operator's command,
// so that a large file takes no memory from a node, and it changes nothing.
//
//	table or camt.053 ──> Read ──> File ─┐
//	journal's payments ──────────────────┴──> Compare ──> Report
//
// Every line is compared, whatever its date. The period decides only which settled payments must have a line. The core
// booked a debit between the payment's grant and its settlement, so a payment is missing only if both lie in the period.
// Only the payments around the period are read, unless a line may be about an earlier or later one.
//
// A file never agrees with the journal by an oversight. What may change the meaning of a line is read, or the file is
// refused; what is left out is named; and of two readings, the one that gives a difference counts. Nor does a wrong
// file dispute good payments: see Report.Distrusted.
package reconcile
