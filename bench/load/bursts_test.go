package load

import (
	"math"
	"slices"
	"testing"
	"time"
)

// The counts of many seeds in windows from the start of each: a stationary sample of the doubly random process.
func countsOf(t *testing.T, b *Bursts, perSecond float64, window time.Duration, seeds int) (mean, variance float64) {
	t.Helper()
	var sum, squares float64
	for seed := range uint64(seeds) {
		curve := Constant(perSecond)
		if b != nil {
			var err error
			if curve, err = b.Curve(seed, curve, window); err != nil {
				t.Fatal(err)
			}
		}
		n := float64(len(offsets(t, seed, curve, window)))
		sum += n
		squares += n * n
	}
	mean = sum / float64(seeds)
	return mean, squares/float64(seeds) - mean*mean
}

func TestSameSeedGivesTheSameBursts(t *testing.T) {
	b := Bursts{Factor: 10, Calm: time.Second, Burst: 100 * time.Millisecond}
	base := Curve{{0, 100}, {3 * time.Second, 0}, {5 * time.Second, 400}}
	draw := func(seed uint64) Curve {
		c, err := b.Curve(seed, base, 10*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	one := draw(7)
	if !slices.Equal(one, draw(7)) || slices.Equal(one, draw(8)) {
		t.Error("the seed has no effect")
	}
	// The path is the base's times one of two factors, and changes nowhere without a reason.
	calm, burst := b.rates()
	for i, s := range one {
		step := len(base) - 1
		for base[step].From > s.From {
			step--
		}
		rate := base[step].PerSecond
		if s.PerSecond != rate*calm && s.PerSecond != rate*burst {
			t.Errorf("step %d has a rate of %v on a base of %v", i, s.PerSecond, rate)
		}
	}
	for _, s := range base {
		if !slices.ContainsFunc(one, func(d Step) bool { return d.From == s.From }) {
			t.Errorf("the base's step at %v is lost", s.From)
		}
	}
}

func TestInvalidBurstsAreRefused(t *testing.T) {
	f := func(b Bursts, base Curve, end time.Duration) {
		t.Helper()
		if _, err := b.Curve(1, base, end); err == nil {
			t.Errorf("%+v on %v until %v was accepted", b, base, end)
		}
	}
	good := Bursts{Factor: 2, Calm: time.Second, Burst: time.Second}
	if _, err := good.Curve(1, Constant(1), time.Minute); err != nil {
		t.Fatal(err)
	}
	f(good, nil, time.Minute)
	f(Bursts{Factor: .5, Calm: time.Second, Burst: time.Second}, Constant(1), time.Minute)
	f(Bursts{Factor: math.NaN(), Calm: time.Second, Burst: time.Second}, Constant(1), time.Minute)
	f(Bursts{Factor: burstFactorMax + 1, Calm: time.Second, Burst: time.Second}, Constant(1), time.Minute)
	f(Bursts{Factor: 2, Burst: time.Second}, Constant(1), time.Minute)
	f(Bursts{Factor: 2, Calm: time.Second, Burst: MeasureMax + 1}, Constant(1), time.Minute)
	f(Bursts{Factor: 2, Calm: time.Millisecond, Burst: time.Millisecond}, Constant(1), time.Hour)
	f(Bursts{Factor: 1000, Calm: time.Hour, Burst: time.Millisecond}, Constant(PerSecondMax), time.Hour)
}
