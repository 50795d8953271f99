package flow

// Told returns what a page says about its payment, for callers that go from page to page themselves.
func (c *Customer) Told(p *Page) Told { return c.told(p) }
