// Package exit has the exit codes of a node, and the error that carries a code to the end of the program.
package exit

import (
	"fmt"

	"netbank/cluster/replica"
)

// Exit codes in addition to 0 and 1, from sysexits.h. The Go runtime itself uses 2 for a panic.
const (
	CodeUsage     = 64                // EX_USAGE: a flag or a file named by one is wrong
	CodeAddress   = 69                // EX_UNAVAILABLE: an address cannot be listened on
	CodeDirectory = 73                // EX_CANTCREAT: the data directory cannot be used: not writable, in use, or not the newest journal
	CodeRejoin    = 75                // EX_TEMPFAIL: a worker is no longer a member, and joins by key at its next start
	CodeNewer     = replica.ExitNewer // the data directory was written by a newer version
	CodeFatal     = replica.ExitFatal // the disk failed, hung or is full, or an entry of the journal cannot be applied
)

// Error is an error with an exit code.
type Error struct {
	Code int
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// ExitCode returns the exit code.
func (e *Error) ExitCode() int { return e.Code }

// Usage returns an error about a flag, with the code CodeUsage.
func Usage(format string, args ...any) error {
	return &Error{Code: CodeUsage, Err: fmt.Errorf(format, args...)}
}
