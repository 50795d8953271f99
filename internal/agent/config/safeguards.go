package config

import (
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
)

// SafeguardsOff says how these settings let a customer be charged twice after a restore or be frozen unasked, or a sale crowd
// others out. They must have been checked.
func (c *Config) SafeguardsOff() (notes []*phrase.Phrase) {
	if sections := c.WithoutPaymentID(); len(sections) > 0 {
		notes = append(notes, phrase.New("advice.no-payment-id", "source", "{payment_id}", "section", sections[0]))
	}
	if !c.HoldPayments && c.Role != peer.Worker.String() {
		notes = append(notes, phrase.New("advice.no-hold-payments"))
	}
	if !c.FairLine && c.Role != peer.Worker.String() {
		notes = append(notes, phrase.New("advice.no-fair-line"))
	}
	if !c.ConfirmFreeze && c.HasProvider() {
		notes = append(notes, phrase.New("advice.no-confirm-freeze"))
	}
	return notes
}

// WithoutPaymentID returns the sections of the dialect whose bookings lack the payment ID. A core that speaks JSON always gets it.
func (c *CoreConnection) WithoutPaymentID() []string {
	if c.Dialect == nil {
		return nil
	}
	return c.Dialect.WithoutPaymentID(c.CoreRefunds)
}
