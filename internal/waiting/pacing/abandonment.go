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
	Age    time.Duration // The mean time since the group's people came.
	Places int
	There  float64 // People of the group who still look at their place.
	// TurnedAway is how many people of the group were told to leave. They say nothing about how long people stay.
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
	groups   [GroupsMax]Group   // The groups in line, the oldest first.
	count    int                // The number of groups in use.
	survival [GroupsMax]float64 // By group: the part of the people who are still there at its age.
	hazard   float64            // The part of the oldest people that leaves per second.
}

// observe replaces the groups. The oldest comes first.
func (a *abandonment) observe(groups []Group) {
	a.count = copy(a.groups[:], groups)
	a.hazard = 0
	if a.count == 0 {
		return
	}
	oldest := max(a.groups[0].Age, 0)
	age := oldest
	for i := range a.groups[:a.count] {
		g := &a.groups[i]
		age = min(max(g.Age, 0), age)
		g.Age = age
		g.There = min(max(g.There, 0), float64(g.Places))
	}
	a.estimate()
	half := 0
	for half < a.count-1 && a.groups[half].Age > oldest/2 {
		half++
	}
	if apart := (oldest - a.groups[half].Age).Seconds(); apart > 0 {
		a.hazard = math.Log(a.survival[half]/a.survival[0]) / apart
	}
}

// estimate sets survival. Of older people no greater part can be there. Where neighbouring groups say so, it is chance,
// and they are taken together (pool adjacent violators, M. Ayer et al., Ann. Math. Stat. 1955).
func (a *abandonment) estimate() {
	type pool struct {
		places, there float64
		end           int // The index after the pool's last group.
	}
	var pools [GroupsMax]pool
	last := -1
	for i, g := range a.groups[:a.count] {
		last++
		pools[last] = pool{places: max(float64(g.Places)-g.TurnedAway, g.There) + groupPrior, there: g.There + groupPrior, end: i + 1}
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
			a.survival[i] = p.there / p.places
		}
	}
}

// present returns how many people are still there.
func (a *abandonment) present() (n float64) {
	for _, g := range a.groups[:a.count] {
		n += g.There
	}
	return n
}

// survivalAt returns the part of the people who are still there at an age.
func (a *abandonment) survivalAt(age time.Duration) float64 {
	if beyond := age - a.groups[0].Age; beyond >= 0 {
		return a.survival[0] * math.Exp(-a.hazard*beyond.Seconds())
	}
	var younger time.Duration
	survival := 1.0
	for i := a.count - 1; i >= 0; i-- {
		if older := a.groups[i].Age; age < older {
			return survival + (a.survival[i]-survival)*float64(age-younger)/float64(older-younger)
		}
		younger = a.groups[i].Age
		survival = a.survival[i]
	}
	return survival
}

// TurnsOf returns the Turns of a line of this pace in which the groups stand, the oldest first.
func (p *Pace) TurnsOf(groups []Group) [GroupsMax]Turn {
	var a abandonment
	a.observe(groups)
	return a.turns(p)
}

// turns returns when the last of each group will be called at a given pace.
func (a *abandonment) turns(p *Pace) (turns [GroupsMax]Turn) {
	if !validRate(p.PerSecond) {
		return turns
	}
	var last Turn
	for i, g := range a.groups[:a.count] {
		staying := func(wait time.Duration) float64 {
			return g.There * min(a.survivalAt(g.Age+wait)/a.survivalAt(g.Age), 1)
		}
		middle := p.calledBy(staying(last.After)/2, last.After) // People also leave while their own group is being called.
		end := p.calledBy(staying(middle), last.After)
		last = Turn{Ahead: last.Ahead + g.Places, After: max(end, last.After)} // Rounding must not turn the time back.
		turns[i] = last
	}
	return turns
}
