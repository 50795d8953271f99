// Package imports reads operators' files of customers, partners and mandates, and commits the first two line by line. It knows
// nothing of HTTP, and shows no secret or account number in an error.
package imports

import (
	"time"

	"netbank/cluster/journal"
)

// Bounds of an import.
const (
	// LinesMax bounds the lines of one import: as many as there can be customers (journal.Limits.Customers).
	LinesMax = 1 << 25
	// Parallel is how many lines of an import are submitted to the journal at once.
	Parallel = 64
	// ErrorsMax bounds the rejected lines that an import names.
	ErrorsMax = 100_000
	// WarningsMax bounds the warnings that an import shows.
	WarningsMax = 100
	// ErrorRunesMax bounds the text of one of them.
	ErrorRunesMax = 400
	// ActsMax is how many records of one import get an event of their own in the audit log.
	ActsMax = 100
	// errorsShown is how many errors an answer lists, unless all are asked for.
	errorsShown = 10
	// roomEvery is the number of lines between two looks at the disks.
	roomEvery = 1000
)

// Bank is what an import needs of a node.
type Bank interface {
	Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error)
	Customer(username string) (journal.Customer, bool, error)
	Partner(id journal.PartnerID) (journal.Partner, bool)
}

// Credentials seals customers' secrets before they are written to the journal.
type Credentials interface {
	// Password hashes and seals a password.
	Password(id journal.CustomerID, plain string) ([]byte, error)
	// PasswordHash seals a PHC string, or refuses it as too weak.
	PasswordHash(id journal.CustomerID, phc string) ([]byte, error)
	// TOTP seals a raw seed.
	TOTP(id journal.CustomerID, seed []byte) []byte
	Phone(id journal.CustomerID, number string) []byte
}

// MandateLister lists a customer's mandates that have not ended.
type MandateLister interface {
	MandatesOf(customer journal.CustomerID) ([]journal.Mandate, error)
}

// Importer imports into one bank.
type Importer struct {
	Bank        Bank
	Credentials Credentials
	Partners    interface{ Partners() []journal.Partner } // nil: a dry run does not compare fingerprints
	Mandates    MandateLister                             // nil: there are none
	HasProvider bool                                      // customers can sign in at an identity provider
}

// parser reads a line, and compares it with the stored record. For a dry run it hashes no new password.
type parser func(job *Job, line []byte) (*Line, error)
