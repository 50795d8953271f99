//go:build slow

package pacing

import "testing"

func TestProvider_IsPacedAtSmallAndLargeBanks(t *testing.T) {
	sweep := providerSweep{rates: []float64{5, 20, 40}, seeds: 3}
	checkProviderRushes(t, sweep)
	checkProviderOutages(t, sweep)
}
