// Package api has the JSON types of the operator API, and what else its handlers and the console share. Package ops exports the
// types under the same names, so their fields and methods are released: add, but never rename or remove.
package api

import "time"

// Bounds of the API.
const (
	// LineBytesMax bounds one line of an import, and the body of other requests.
	LineBytesMax = 16 << 10
	// ReasonRunesMax is the most characters that the reason for a change may have.
	ReasonRunesMax = 200
	// ActsMax is how many of the newest audit events are returned.
	ActsMax = 1000
	// LagWarnEntries is how many journal entries a node may be behind before there is a warning.
	LagWarnEntries = 10_000
	// GlanceTimeout is how long the port waits for a part of the node to report its state. A node whose disk hangs may never do so.
	GlanceTimeout = 2 * time.Second
)

// NoReason is the reason in the audit of a command that needs none.
const NoReason = "no reason was given"
