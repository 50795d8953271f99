package waiting

import (
	"math"
	"slices"
	"sort"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/waiting/pacing"
)

// LongestMax is the number of lanes that operators are shown, and in which the leader finds out who has left.
const LongestMax = 16

const (
	// A lane wants as many turns as it has had within about demandWindow, and enough more to clear its backlog in that time.
	demandWindow = 10 * time.Second
	// meanShareWindow is the memory of Lane.MeanShare.
	meanShareWindow = 3 * time.Minute
)

// Lanes is what the leader tells all nodes of the lanes of a fair line. It is immutable.
type Lanes struct {
	Active     []Lane  // The lanes that the journal keeps, ordered by ID.
	IdleShare  float64 // The Share of a lane that is not among Active.
	CommonTier uint8   // The tier with the most customers. Those of lower tiers are preferred.
}

// Lane is the state of one lane.
type Lane struct {
	Backlog
	Watermark journal.Millis
	People    int // The number of places whose customers are not known to have left.
	// Share is the part of the line's turns that it would get if it wanted all, and MeanShare the mean of that.
	Share, MeanShare float64
	Turns            *[pacing.GroupsMax]pacing.Turn // When the places will be called, as in pacing.Pace; nil if nobody knows who has left.
}

// Forecast sets the shares of lanes, which must be ordered by ID, in a line that calls perSecond customers. last is the
// forecast of elapsed ago, perhaps by another leader, or nil.
func (s *Scheduler) Forecast(lanes []Lane, perSecond float64, last *Lanes, elapsed time.Duration) *Lanes {
	for _, p := range s.partners {
		p.ordinary.measure(elapsed)
		p.preferred.measure(elapsed)
	}
	for i := range lanes {
		l := &lanes[i]
		s.partner(l.ID.Partner).lane(l.ID.Preferred).demand += float64(l.People) / demandWindow.Seconds()
	}
	demands := make([]Demand, 0, len(s.partners))
	for _, p := range s.partners {
		demands = append(demands, p.demand())
	}
	if perSecond <= 0 { // the line stands still, and no wait is told
		perSecond = 1
	}
	division := NewMaxMin(perSecond, demands)
	decay := math.Exp(-elapsed.Seconds() / meanShareWindow.Seconds())
	for i := range lanes {
		l := &lanes[i]
		p := s.partner(l.ID.Partner)
		offer := division.Offer(p.demand())
		l.Share = max(offer-p.lane(!l.ID.Preferred).demand, offer/2) / perSecond
		l.MeanShare = l.Share
		if before := last.find(l.ID); before != nil {
			l.MeanShare = min(decay*before.MeanShare+(1-decay)*l.Share, 1)
		}
	}
	return &Lanes{Active: lanes, IdleShare: division.Offer(Demand{Weight: 1}) / perSecond}
}

func (l *laneTurns) measure(elapsed time.Duration) {
	l.rate = (l.rate*demandWindow.Seconds() + max(l.called, 0)) / (demandWindow + elapsed).Seconds()
	l.called = 0
	l.demand = l.rate
}

func (p *partner) demand() Demand {
	return Demand{Wants: p.ordinary.demand + p.preferred.demand, Weight: p.weight}
}

func (ls *Lanes) find(id LaneID) *Lane {
	if ls == nil {
		return nil
	}
	i, ok := sort.Find(len(ls.Active), func(i int) int { return id.Compare(ls.Active[i].ID) })
	if !ok {
		return nil
	}
	return &ls.Active[i]
}

// Lane returns a lane, which may be idle.
func (ls *Lanes) Lane(id LaneID) Lane {
	if l := ls.find(id); l != nil {
		return *l
	}
	return Lane{Backlog: Backlog{ID: id}, Share: ls.IdleShare, MeanShare: ls.IdleShare}
}

// Longest returns up to LongestMax lanes with the most places, the longest first.
func (ls *Lanes) Longest() (longest []*Lane) {
	for i := range ls.Active {
		l := &ls.Active[i]
		rank := len(longest)
		for rank > 0 && longest[rank-1].Places < l.Places {
			rank--
		}
		if l.Places > 0 && rank < LongestMax {
			longest = slices.Insert(longest[:min(len(longest), LongestMax-1)], rank, l)
		}
	}
	return longest
}

// Pace returns the pace of the lane in a line of the given pace.
func (l *Lane) Pace(line *pacing.Pace) pacing.Pace {
	p := pacing.Pace{PerSecond: l.Share * line.PerSecond, Guessed: line.Guessed, SlowFor: line.SlowFor, Then: l.Share * line.Then}
	if l.Turns != nil {
		p.Turns = *l.Turns
	}
	return p
}

// SetTurns completes a forecast by the groups that stand in the lane, if they are known. It returns the expected wait of the
// last place, or 0 if the line stands still.
func (l *Lane) SetTurns(line *pacing.Pace, groups []pacing.Group) time.Duration {
	pace := l.Pace(line)
	if pace.PerSecond <= 0 {
		return 0
	}
	if len(groups) > 0 && !pace.Guessed {
		pace.Turns = pace.TurnsOf(groups)
		l.Turns = new(pace.Turns)
	}
	return pace.Expected(l.Places)
}

// Outlook returns what customers in the lane can expect, in a line of the given pace.
func (l *Lane) Outlook(line *pacing.Pace) Outlook {
	return Outlook{Places: l.Places, Pace: l.Pace(line), recovery: l.MeanShare / l.Share}
}

// WaitNow returns how long the lane takes at the line's present pace, or false if nobody can say. Customers are told a
// forecast, in which a slow core recovers. Operators need the wait if it does not.
func (l *Lane) WaitNow(line *pacing.Pace) (time.Duration, bool) {
	pace := l.Pace(line)
	if _, _, known := pace.Wait(l.Places); !known {
		return 0, false
	}
	return time.Duration(float64(l.People) / pace.PerSecond * float64(time.Second)), true
}

// Summary is what operators are shown of one or more lanes.
type Summary struct {
	ID      LaneID // The lane, or the zero LaneID for several.
	Places  int
	Wait    time.Duration // The longest of the lanes' WaitNow.
	Unknown bool          // Nobody can say how long the wait is.
}

func (s *Summary) add(l *Lane, line *pacing.Pace) {
	wait, known := l.WaitNow(line)
	s.Places += l.Places
	s.Wait = max(s.Wait, wait)
	s.Unknown = s.Unknown || !known
}

// Summaries returns one for each of the longest lanes, and a last one for all others. It returns none if ls is nil.
func (ls *Lanes) Summaries(line *pacing.Pace) []Summary {
	if ls == nil {
		return nil
	}
	longest := ls.Longest()
	all := make([]Summary, len(longest)+1)
	others := &all[len(longest)]
	others.add(&Lane{Share: ls.IdleShare}, line)
	for i := range ls.Active {
		l := &ls.Active[i]
		if rank := slices.Index(longest, l); rank >= 0 {
			all[rank].ID = l.ID
			all[rank].add(l, line)
		} else {
			others.add(l, line)
		}
	}
	return all
}

// Outlook is what customers can expect in a lane, or in a line without lanes.
type Outlook struct {
	Places   int
	Pace     pacing.Pace
	recovery float64 // How many times as fast as now the lane has lately been.
}

// BestPace returns the pace by which customers stay and poll: the better of the present and the recent one. Otherwise
// another partner's short burst would drive out customers whose turn comes in time.
func (o *Outlook) BestPace() *pacing.Pace {
	p := o.Pace
	if o.recovery > 1 {
		p.PerSecond *= o.recovery
		p.Then *= o.recovery
		for i := range p.Turns {
			p.Turns[i].After = time.Duration(float64(p.Turns[i].After) / o.recovery)
		}
	}
	return &p
}
