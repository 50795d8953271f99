package config

import "netbank/cluster/phrase"

// SafeguardsOff says how these settings let a customer be charged twice after a restore. They must have been checked.
func (c *Config) SafeguardsOff() (notes []*phrase.Phrase) {
	if sections := c.WithoutPaymentID(); len(sections) > 0 {
		notes = append(notes, phrase.New("advice.no-payment-id", "source", "{payment_id}", "section", sections[0]))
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
