// Package outlier decides which nodes are passed over because they alone cannot serve: they lack the message gateway, the risk
// engine or processor time.
//
// Each node has a Tracker for each cause, and sends the leader their Reports. The leader calls Decide, and puts the result into its
// own status report. A node that is named there tells balancers that it is not ready.
//
// The package has no clock, and does no I/O. No node takes itself out of service, because it cannot tell its own fault from
// everybody's. Nothing is stored, so a decision ends with the leader that has made it.
package outlier
