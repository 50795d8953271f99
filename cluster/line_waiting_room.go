package cluster

import (
	"fmt"
	"math"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// Line is what every node knows of the waiting room's line. All of it is committed or was measured by the leader.
type Line struct {
	Closed    bool           // new flows must wait
	Watermark journal.Millis // all places before this time have been called
	Waiting   int            // number of places that have not been called
	Pace      gate.Pace
	Passkeys  bool // the line waits for the checking of passwords, and the core has room for customers who need none
}

// Line returns the state of the waiting line as far as this node knows it. It costs one atomic read.
func (n *Node) Line() Line { return *n.lineState.Load() }

// FlowBegan counts a flow that was let in while the line was open. The leader learns of it with the next heartbeat, so
// that it can close the line in time.
func (n *Node) FlowBegan() { n.flows.Add(1) }

// flowsCounted returns how many of these flows a new leader need not count. Those that began since the last leader was
// lost are still inside, unless that was long ago.
func (n *Node) flowsCounted() uint64 {
	if n.leaderless() > 0 {
		return n.flowsLost.Load()
	}
	return n.flows.Load()
}

// Place returns a payment's place in the waiting line. It returns false if the payment has none as far as this node
// knows or, with certain, according to the leader. The error is ErrUnavailable.
func (n *Node) Place(id journal.PaymentID, certain bool) (p journal.Place, ok bool, err error) {
	p, ok, err = n.reader.place(id)
	if !ok && err == nil && certain && n.gateTerm.Load() == 0 {
		if !n.CatchUp(CatchUpMax) {
			return p, false, ErrUnavailable
		}
		p, ok, err = n.reader.place(id)
	}
	return p, ok, err
}

// Ahead returns how many uncalled places lie before a time, as far as this node knows. It is for visitors who wait with
// a ticket instead of a payment. A node without a journal that can ask nobody returns the number of all who wait.
func (n *Node) Ahead(at journal.Millis) (ahead int) {
	return n.reader.ahead(at)
}

func encodePlace(p *journal.Place) *wire.Place {
	return &wire.Place{AtMs: int64(p.At), Ahead: uint32(p.Ahead), Called: p.Called, EnteredMs: int64(p.Entered)}
}

func decodePlace(w *wire.Place) journal.Place {
	return journal.Place{At: journal.Millis(w.GetAtMs()), Ahead: int(w.GetAhead()), Called: w.GetCalled(), Entered: journal.Millis(w.GetEnteredMs())}
}

func encodeLine(l *Line) *wire.Line {
	var turns []*wire.Turn
	last := gate.Turn{}
	for _, t := range l.Pace.Turns {
		if t.Ahead > last.Ahead {
			turns = append(turns, &wire.Turn{Places: uint32(min(t.Ahead-last.Ahead, math.MaxInt32)), AfterMs: uint32((t.After - last.After).Milliseconds())})
			last = t
		}
	}
	return &wire.Line{
		Turns: turns, Passkeys: l.Passkeys,
		Closed: l.Closed, WatermarkMs: int64(l.Watermark), Waiting: uint32(min(l.Waiting, math.MaxInt32)),
		PerSecond: l.Pace.PerSecond, Guessed: l.Pace.Guessed, SlowForMs: l.Pace.SlowFor.Milliseconds(), Then: l.Pace.Then,
	}
}

func decodeLine(w *wire.Line) (Line, error) {
	l := Line{
		Closed: w.GetClosed(), Watermark: journal.Millis(w.GetWatermarkMs()), Waiting: int(w.GetWaiting()), Passkeys: w.GetPasskeys(),
		Pace: gate.Pace{PerSecond: w.GetPerSecond(), Guessed: w.GetGuessed(), SlowFor: time.Duration(w.GetSlowForMs()) * time.Millisecond, Then: w.GetThen()},
	}
	sound := func(x float64) bool { return x >= 0 && x <= signInsMax }
	slow := w.GetSlowForMs()
	if !sound(l.Pace.PerSecond) || !sound(l.Pace.Then) || slow < 0 || slow > gate.WaitKnownMax.Milliseconds() || l.Watermark < 0 {
		return Line{}, fmt.Errorf("%w: an impossible waiting line, with watermark %d and pace %+v", stream.ErrFrame, w.GetWatermarkMs(), l.Pace)
	}
	if len(w.GetTurns()) > len(l.Pace.Turns) {
		return Line{}, fmt.Errorf("%w: a waiting line with %d turns; %d are possible", stream.ErrFrame, len(w.GetTurns()), len(l.Pace.Turns))
	}
	last := gate.Turn{}
	for i, t := range w.GetTurns() {
		last.Ahead += int(t.GetPlaces())
		last.After += time.Duration(t.GetAfterMs()) * time.Millisecond
		l.Pace.Turns[i] = last
	}
	return l, nil
}
