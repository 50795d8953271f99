package gate

import "time"

// A class's calls do not come evenly, so it can save up its share of the recent work. Better classes wait while it spends
// that, so savedFor trades their latency for its refusals. The calls of a small core vary more, so the recent work counts
// as at least savedWorkMin.
const (
	savedFor     = 3 * time.Second
	savedWorkMin = 48 * workUnit
)

// recentWork is the work that has started in about the last savedFor.
type recentWork struct {
	work work
	at   Time // of the last start
}

func (r *recentWork) add(now Time, cost work) {
	kept := higher(1-float64(now-r.at)*(1/float64(savedFor)), 0)
	r.work = work(kept*float64(r.work)) + cost
	r.at = now
}

// charge updates the credits: a start gives every class its share, and costs the class that started. A seat that was
// lent costs at most what the class had saved, so no class goes into debt for using what the others did not want.
// While the gate is not crowded, it costs nothing: otherwise a class that does most of a calm day's work would have no savings.
func (g *Gate) charge(class Class, cost work, owed bool) {
	if owed {
		g.credit[class] -= cost
	} else if g.crowded(class) {
		g.credit[class] -= min(cost, max(g.credit[class], 0))
	}
	g.recent.add(g.now, cost)
	savable := float64(max(g.recent.work, savedWorkMin))
	for _, c := range g.sharing {
		most := max(work(g.shares[c]*savable), workUnit)
		g.credit[c] = min(g.credit[c], most) + work(g.shares[c]*float64(cost))
	}
}

// owed reports whether a class has had less than its guaranteed share of the work lately, so that it goes first.
func (g *Gate) owed(class Class) bool { return g.shares[class] > 0 && g.credit[class] >= workUnit }

// guaranteed reports whether a class has a share of a core that answers.
func (g *Gate) guaranteed(class Class) bool { return g.shares[class] > 0 && !g.stalled }

// covered reports whether a class has the credit for all its waiting calls, and for one more. No estimate refuses such a call:
// its seat would only go to another class, which makes no call faster.
func (g *Gate) covered(class Class) bool {
	return g.guaranteed(class) && g.credit[class] >= g.queue.workOf[class]+workUnit
}

// hasTurn reports whether another partner's call was admitted last in a class with a share. Such an offer is judged by its wait
// alone. If a slow core refused all partners alike, the few free seats would go to whoever sends the most.
func (g *Gate) hasTurn(o *Offer) bool {
	return g.guaranteed(o.Class) && o.Partner != g.lastPartner[o.Class]
}
