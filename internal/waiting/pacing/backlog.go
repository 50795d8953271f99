package pacing

import "time"

// Constants of the backlog's part of the core.
const (
	backlogShare = 0.5 // The part of the free capacity that is guaranteed to the backlog.
	// A short backlog claims only what books it in so many seconds. Flows reach the core up to 20 s after their call, and
	// feedback with that delay oscillates unless it is slower.
	backlogDrainTime = 30.0
	forecastMax      = 2 * WaitKnownMax // Longer than any payment can wait.
)

// Backlog is the state of the payments that were accepted, and wait in the journal until the core has room.
type Backlog struct {
	Length  int           // All of them.
	Ready   int           // Those that wait only for seats.
	Offered int           // Those that wait in the gate's queue, where Load counts them as confirmations.
	Stopped time.Duration // For how long none could be booked; 0 while they are.
}

// SetBacklog tells the room the state of the backlog, which holds from the next Pass on.
func (r *Room) SetBacklog(b Backlog) { r.backlog = b }

// separateOffers moves the backlog's offers from the flows' queue to that of other work, since no customer waits for them.
func (r *Room) separateOffers(l *Load) {
	offered := min(float64(r.backlog.Offered)*r.cost.Confirm, l.FlowQueue)
	l.FlowQueue -= offered
	l.OtherQueue += offered
}

// reserveForBacklog returns how many of the free debits per second are left for flows. Confirmations of customers who are
// present go before the backlog at the gate, so only the room can keep them from starving it. long says that the backlog
// claims its whole share.
func (r *Room) reserveForBacklog(free float64) (left float64, long bool) {
	r.backlogRate = backlogShare * free
	wanted := float64(r.backlog.Ready) * r.cost.Confirm / backlogDrainTime
	return free - min(wanted, r.backlogRate), wanted >= r.backlogRate
}

// Forecast says how long accepted payments wait at most, in whole seconds. The backlog also gets all that flows leave unused,
// so it is up to twice as fast.
type Forecast struct {
	// Wait is the time to book the whole backlog at its guaranteed rate, plus Stopped: half of all faults last as long again.
	Wait    time.Duration
	Stopped time.Duration // For how long the backlog has not moved.
	// Incoming is what the deferrable flows that have begun will add to Wait.
	Incoming time.Duration
}

// Forecast returns the forecast as of the last Pass.
func (r *Room) Forecast() Forecast {
	stopped := r.backlog.Stopped.Truncate(time.Second)
	return Forecast{
		Wait:     r.TimeToBook(float64(r.backlog.Length)) + stopped,
		Stopped:  stopped,
		Incoming: r.TimeToBook(r.deferrable.typing.pending(r.now)),
	}
}

// TimeToBook returns how long so many payments take at the backlog's guaranteed rate, in whole seconds.
func (r *Room) TimeToBook(payments float64) time.Duration {
	seconds := payments * r.cost.Confirm / max(r.backlogRate, rateMin)
	return durationOf(min(seconds, forecastMax.Seconds())).Truncate(time.Second)
}
