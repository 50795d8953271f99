package oidc

import "testing"

func TestATripNamesItsCustomer(t *testing.T) {
	running(t, func(r *rig) { r.wantAccepted() })
}
