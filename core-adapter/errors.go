package coreadapter

import "errors"

// Errors that every connector wraps in Answer.Err, and in the errors of Balance and Ping.
var (
	// ErrNotConnected comes with NotSent: the core cannot be reached.
	ErrNotConnected = errors.New("no connection to the core is up; nothing was written")
	// ErrOtherDebit comes with InDoubt: the core names another account, amount or currency, or has approved only a part
	// (CodePartial).
	ErrOtherDebit = errors.New("the core says that it has debited something else than it was asked to")
	// ErrUnreadable comes with InDoubt: an answer came, but it is malformed or does not fit its request.
	ErrUnreadable = errors.New("the core's answer cannot be read")
	// ErrRejected comes with InDoubt: the core has returned the request instead of answering it.
	ErrRejected = errors.New("the core has rejected the request")
	// ErrNoRefunds comes with NotSent: the connector is not configured for refunds.
	ErrNoRefunds = errors.New("refunds are not switched on for this core (--core-refunds); nothing was written")
	// ErrWrongCall comes with NotSent: Debit was called with a refund, or Refund with a debit.
	ErrWrongCall = errors.New("a refund cannot be sent as a debit, nor a debit as a refund; nothing was written")
	// ErrNoBalance means that the core has answered, but without a balance.
	ErrNoBalance = errors.New("the core's answer holds no available balance in the currency asked for")
)
