// Package feed keeps the events of the journal in files of a coordinator's data directory, and reads them after a cursor.
//
//	journal.Machine.Events ──> Append ──> memory ──(every 100 ms, or for a reader)──> events/CURSOR.events
//	                                                                                       │
//	operators, notices, archive <── Read <── this node's files, or those of another coordinator that has the range
//
// A segment is a file that is named after the cursor at which it begins, and has a record for every entry from there on.
// So a range that is missing, because of a snapshot from another node, damage or retention, shows as a segment that ends
// before the next one begins. Read never passes over such a range.
//
// The files are synced only before a snapshot counts and when a segment ends. What a crash takes is replayed from the log.
package feed
