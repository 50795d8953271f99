package membership

import (
	"errors"
	"fmt"

	"netbank/cluster"
	"netbank/cluster/phrase"
	"netbank/cluster/replica"
)

// Classes of errors, for errors.Is. The errors that this package returns have texts of their own, which say what to do.
var (
	// ErrConfig means that the Config, or the join token, does not fit the data directory or the cluster.
	ErrConfig = errors.New("membership: the configuration is wrong")
	// ErrUnreadable means that the identity or the journal in the data directory cannot be read.
	ErrUnreadable = errors.New("membership: the data directory cannot be read")
	// ErrUnwritable means that the identity cannot be written.
	ErrUnwritable = errors.New("membership: the data directory cannot be written")
	// ErrNewer means that the identity was written by a newer version.
	ErrNewer = errors.New("membership: the identity was written by a newer version")
	// ErrListen means that Config.PeerAddr cannot be listened on.
	ErrListen = errors.New("membership: the address cannot be listened on")
	// ErrNotLeader means that only the leader can make the change. Nothing was changed.
	ErrNotLeader = fmt.Errorf("membership: %w", phrase.Error("node.not-leader"))
	// ErrUnknownNode means that the cluster has no member with that number. Nothing was changed.
	ErrUnknownNode = errors.New("membership: the cluster has no such node")
	// ErrNotAllowed means that the change was refused, for example because the quorum would be lost.
	ErrNotAllowed = errors.New("membership: the change was refused")
	// ErrOutcomeUnknown means that the change may have been made, or may still be made.
	ErrOutcomeUnknown = errors.New("membership: it is not known whether the change was made")
)

// ErrRemoved means that the other nodes refuse this one.
var ErrRemoved = phrase.Error("node.removed")

// classifiedError has the text of its cause, and matches both the cause and its class.
type classifiedError struct{ class, cause error }

func (e *classifiedError) Error() string           { return e.cause.Error() }
func (e *classifiedError) Unwrap() []error         { return []error{e.class, e.cause} }
func (e *classifiedError) Explain() *phrase.Phrase { return phrase.Of(e.cause) }

func classify(class, cause error) error { return &classifiedError{class, cause} }

func errorf(class error, format string, args ...any) error {
	return classify(class, fmt.Errorf(format, args...))
}

// classifyReplicaError gives an error of the replica its class.
func (mb *Member) classifyReplicaError(err error) error {
	for _, known := range []struct{ is, as error }{
		{replica.ErrUnknown, ErrOutcomeUnknown},
		{replica.ErrNotMember, ErrUnknownNode},
		{replica.ErrMajority, ErrNotAllowed},
		{replica.ErrTooMany, ErrNotAllowed},
		{replica.ErrMember, ErrNotAllowed},
		{replica.ErrUnreachable, ErrNotAllowed},
		{replica.ErrBehind, ErrNotAllowed},
	} {
		if errors.Is(err, known.is) {
			return classify(known.as, err)
		}
	}
	switch {
	case errors.Is(err, replica.ErrBusy):
		return fmt.Errorf("%w: %w", cluster.ErrOverloaded, err)
	case errors.Is(err, replica.ErrClosed):
		return fmt.Errorf("%w: %w", cluster.ErrClosed, err)
	case errors.Is(err, replica.ErrNotLeader):
		if now := mb.requireLeader(); now != nil {
			return now
		}
		return classify(ErrOutcomeUnknown, err)
	}
	return err
}
