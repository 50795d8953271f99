package partner

import (
	"netbank/cluster"
	"netbank/frontend/partner/webhook"
	"netbank/session"
)

// The types that cmd puts together implement the interfaces.
var (
	_ Bank                  = (*cluster.Node)(nil)
	_ Mandates              = (*cluster.Node)(nil)
	_ Links                 = (*session.KeyRing)(nil)
	_ webhook.MandateOutbox = (*cluster.Node)(nil)
)
