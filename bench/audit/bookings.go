package audit

import (
	"context"
	"fmt"
)

// Booking names what the core has booked under one reference.
type Booking struct {
	Partner   uint32 // whose payment has the reference; 0 if there is none
	Reference string
	Currency  string
}

// Bookings returns the debits and refunds that stand in the core's book, in minor units. Refunds are negative. The journal only
// says whose they are, which the core does not know.
func (b *Bank) Bookings(ctx context.Context) (map[Booking]int64, error) {
	journal, err := b.get(ctx, b.operator+"/api/v1/payments", b.token)
	if err != nil {
		return nil, err
	}
	defer journal.Close()
	partners := make(map[string]uint32) // by reference
	if err := lines(journal, func(p *payment) { partners[p.RRN] = p.Partner }); err != nil {
		return nil, fmt.Errorf("audit: the journal's payments: %w", err)
	}
	references, err := b.get(ctx, b.core+"/ledger/references", "")
	if err != nil {
		return nil, err
	}
	defer references.Close()
	book := make(map[Booking]int64)
	err = lines(references, func(f *reference) {
		if f.Debits+f.Refunds > 0 && !f.Reversed {
			book[Booking{partners[f.Reference], f.Reference, f.Currency}] += f.Minor - f.Refunded
		}
	})
	if err != nil {
		return nil, fmt.Errorf("audit: the core's references: %w", err)
	}
	return book, nil
}
