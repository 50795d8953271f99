package pacing

import (
	"math"
	"testing"
	"time"
)

// line returns the groups of a line in which a number of people a second have come for some time, and in which people
// stay for a mean time. 0: nobody leaves.
func line(perSecond float64, span, stays time.Duration) []Group {
	groups := make([]Group, GroupsMax)
	each := span / GroupsMax
	for i := range groups {
		g := &groups[i]
		g.Age = span - each*time.Duration(i) - each/2
		g.Places = int(perSecond * each.Seconds())
		g.There = float64(g.Places)
		if stays > 0 {
			g.There *= math.Exp(-g.Age.Seconds() / stays.Seconds())
		}
	}
	return groups
}

func TestPace_PeopleWhoLeaveMakeTheWaitShorter(t *testing.T) {
	f := func(pace Pace, groups []Group, want time.Duration) {
		t.Helper()
		var c abandonment
		c.observe(groups)
		pace.Turns = c.turns(&pace)
		places := 0
		for _, g := range groups {
			places += g.Places
		}
		if got := pace.Expected(places); math.Abs(got.Seconds()-want.Seconds()) > 0.1*want.Seconds() {
			t.Errorf("the last of %d in line is expected to wait for %v, want about %v", places, got, want)
		}
	}
	steady := Pace{PerSecond: 10}
	f(steady, line(100, time.Minute, 0), 600*time.Second)
	// n people ahead of whom 10 a second are called and one in 60 a second leaves: n' = -10 - n/60, until there are none.
	f(steady, line(100, time.Minute, time.Minute), 119*time.Second)
	f(steady, line(100, 5*time.Minute, time.Minute), 144*time.Second)
	// Those who were turned away are not ahead, and the others do not follow their example.
	groups := line(100, time.Minute, 0)
	for i := range groups[:GroupsMax/2] {
		groups[i].TurnedAway, groups[i].There = groups[i].There, 0
	}
	f(steady, groups, 300*time.Second)
	// Ten times as slow for a minute.
	slow := Pace{PerSecond: 1, SlowFor: time.Minute, Then: 10}
	f(slow, line(100, time.Minute, 0), 654*time.Second)
	f(slow, nil, 0)
}

// Of those who came first, no greater part can still be there than of the others. If it looks otherwise, that is chance.
func TestAbandonment_IsNotMisledByChance(t *testing.T) {
	var c abandonment
	groups := line(100, time.Minute, 0)
	for i := range groups {
		groups[i].There *= 0.5 + 0.1*float64(i%2)
	}
	c.observe(groups)
	for i := 1; i < c.count; i++ {
		if c.survival[i] < c.survival[i-1] || math.Abs(c.survival[i]-0.55) > 0.06 {
			t.Errorf("%v of group %d are still there, after %v of an older one", c.survival[i], i, c.survival[i-1])
		}
	}
}
