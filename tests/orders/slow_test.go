//go:build !race && slow

package orders

import "testing"

func TestManyRandomOrdersBreakNoRule(t *testing.T) { checkRandomOrders(t, sequencesLive) }
