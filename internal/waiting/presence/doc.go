// Package presence finds out who is still in line. Package waiting has the map of the whole waiting room.
//
// Customers leave without notice: they close the page, and it stops polling. So each node's Tracker remembers who has polled
// lately, and reports that to the leader. The leader merges the reports into a Distribution for each lane. With it, the
// leader calls as many customers as the core can carry without counting those who have left, and it knows how long people stay.
//
//	poll ──> Tracker.Report ──heartbeat──> Decode ──> InOutage? ──> Merge ──> Distribution.Call, Groups
//
// Customers who were turned away for lack of time keep their places in the journal, and are reported apart: they have
// certainly left, but not for lack of patience.
//
// A place is a time of the journal. The package uses no clock, goroutine, file or socket. Only a Tracker is safe for
// concurrent use.
package presence
