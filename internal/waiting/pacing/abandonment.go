package pacing

import (
	"math"
	"time"
)

// GroupsMax is the largest number of groups into which the people in line are divided.
const GroupsMax = 16

// groupPrior is how many more people of each group are assumed to be there, so that a small group says little.
const groupPrior = 8.0

// Group is a part of the people in line who have come one after the other.
type Group struct {
	Age    time.Duration // how long ago they came, in the mean
	Places int
	There  float64 // how many of them still look at their place
	// TurnedAway is how many of the others were told to leave. They say nothing about how long people stay.
	TurnedAway float64
}

// Turn says how long it will probably take until everybody ahead of a place has been called or has left.
type Turn struct {
	Ahead int
	After time.Duration
}

// abandonment measures how long people stay in line. Many leave without a word when the wait is long, so those behind them
// wait for less time than the number of places ahead suggests. The older groups show what part of the younger ones will
// still be there when their turn comes.
type abandonment struct {
	groups [GroupsMax]Group // oldest first
	n      int
	stay   [GroupsMax]float64 // part of the people who are still there at the age of a group
	fades  float64            // part of the oldest people that leaves per second
}

// see replaces the groups. The oldest comes first.
func (c *abandonment) see(groups []Group) {
	c.n, c.fades = copy(c.groups[:], groups), 0
	if c.n == 0 {
		return
	}
	oldest := max(c.groups[0].Age, 0)
	age := oldest
	for i := range c.groups[:c.n] {
		g := &c.groups[i]
		age = min(max(g.Age, 0), age)
		g.Age, g.There = age, min(max(g.There, 0), float64(g.Places))
	}
	c.learn()
	half := 0
	for half < c.n-1 && c.groups[half].Age > oldest/2 {
		half++
	}
	if apart := (oldest - c.groups[half].Age).Seconds(); apart > 0 {
		c.fades = math.Log(c.stay[half]/c.stay[0]) / apart
	}
}

// learn estimates stay. Of older people no greater part can be there. Where neighbouring groups say so, it is chance,
// and they are taken together (pool adjacent violators, M. Ayer et al., Ann. Math. Stat. 1955).
func (c *abandonment) learn() {
	var pools [GroupsMax]struct {
		places, there float64
		end           int
	}
	last := -1
	for i, g := range c.groups[:c.n] {
		last++
		p := &pools[last]
		p.places, p.there, p.end = max(float64(g.Places)-g.TurnedAway, g.There)+groupPrior, g.There+groupPrior, i+1
		for ; last > 0 && pools[last].there*pools[last-1].places < pools[last-1].there*pools[last].places; last-- {
			older := &pools[last-1]
			older.places += pools[last].places
			older.there += pools[last].there
			older.end = pools[last].end
		}
	}
	i := 0
	for _, p := range pools[:last+1] {
		for ; i < p.end; i++ {
			c.stay[i] = p.there / p.places
		}
	}
}

// people returns how many are still there.
func (c *abandonment) people() (n float64) {
	for _, g := range c.groups[:c.n] {
		n += g.There
	}
	return n
}

// stays returns the part of the people who are still there at an age.
func (c *abandonment) stays(age time.Duration) float64 {
	if beyond := age - c.groups[0].Age; beyond >= 0 {
		return c.stay[0] * math.Exp(-c.fades*beyond.Seconds())
	}
	younger, stay := time.Duration(0), 1.0
	for i := c.n - 1; i >= 0; i-- {
		if older := c.groups[i].Age; age < older {
			return stay + (c.stay[i]-stay)*float64(age-younger)/float64(older-younger)
		}
		younger, stay = c.groups[i].Age, c.stay[i]
	}
	return stay
}

// TurnsOf returns the Turns of a line of this pace in which the groups stand, the oldest first.
func (p *Pace) TurnsOf(groups []Group) [GroupsMax]Turn {
	var a abandonment
	a.see(groups)
	return a.turns(p)
}

// turns returns when the last of each group will be called at a given pace.
func (c *abandonment) turns(p *Pace) (turns [GroupsMax]Turn) {
	if !sound(p.PerSecond) {
		return turns
	}
	ahead, after := 0, time.Duration(0)
	for i, g := range c.groups[:c.n] {
		staying := func(wait time.Duration) float64 { return g.There * min(c.stays(g.Age+wait)/c.stays(g.Age), 1) }
		middle := p.after(staying(after)/2, after) // people also leave while their own group is being called
		there := staying(middle)
		ahead += g.Places
		after = max(p.after(there, after), after) // rounding
		turns[i] = Turn{ahead, after}
	}
	return turns
}
