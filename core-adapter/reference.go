package coreadapter

import (
	"crypto/rand"
	mathrand "math/rand/v2"
	"time"
	"uuid"
)

// NewTestReference returns a reference that no payment has or will have. A payment's ID is a UUID of version 7, not 4, and its
// RRN begins with the journal's epoch, which would reach "Q0" only after 936 restores from a backup.
func NewTestReference(now time.Time) Reference {
	return Reference{
		PaymentID: uuid.New().String(), Transmission: now.UTC().Format("0102150405"), STAN: 1 + mathrand.Uint32N(999_999), RRN: "Q" + rand.Text()[:11],
	}
}
