package journal

import "testing"

func TestProviderRate_IsKeptClearedAndBounded(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(rate *uint32, verdict Verdict, want uint32) {
		t.Helper()
		put := policy(b.m.Policy().Version)
		put.ProviderRate = rate
		b.must(verdict, put)
		b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
		if got := b.m.Policy().ProviderRate; got != want {
			t.Errorf("the provider's rate is %d, want %d", got, want)
		}
	}
	f(nil, Done, 0)
	f(new(uint32(40)), Done, 40)
	f(nil, Done, 40)
	f(new(uint32(ProviderRateMax+1)), BadCommand, 40)
	f(new(uint32(0)), Done, 0)
}
