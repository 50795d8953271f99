// Package archive keeps a copy of the journal outside the cluster, in a directory or in S3, and reads it back.
//
//	netbank-archive                               marks a directory as an archive
//	GENERATION/heads/INDEX-TIME                   how far the log has been written, and the present keys; both count down
//	GENERATION/head                               the same, as version 0.3.0 wrote it; it is only read
//	GENERATION/snapshots/INDEX-FROM-TO-KEYS       an ordinary backup, made between two times of the journal
//	GENERATION/log/HOUR-KEY/FIRST-LAST-TIME       committed entries; TIME is the journal's after the last one
//	GENERATION/events/HOUR-KEY/FIRST-LAST-TIME    lines of the feed of events; empty if these entries have none
//	GENERATION/*/HOUR-KEY/merged                  marks an hour that has several parts even when merged
//	restores/GENERATION-MAC                       empty; proves to older generations that this one has taken over
//
// GENERATION is the time of the latest restore and the journal's random id, so no two histories share a name. Within a
// generation, committed entries are the same at every leader. Parts may therefore overlap, and writers need no lock and no
// conditional write. Names and the head tell what a restore reaches and which keys it needs.
//
// No name is written twice. The parts of a closed hour are merged into parts of the same format.
// A part is removed only when it is too old, or when one in its folder contains it.
//
// Lists may be late, but a file must be readable by its name as soon as it is written.
//
// The Writer follows the log from its own goroutines. Nothing in the cluster ever waits for it.
package archive
