// Package archiving connects a node to its archive. It runs the writer, and stops a node whose journal is not the bank's: one that
// a restore has superseded, or a drill's. An archive that does not answer never stops a node.
package archiving
