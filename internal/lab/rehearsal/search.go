package rehearsal

const (
	// StepsMax bounds a run.
	StepsMax = 12
	// The first step has the wanted rate divided by firstDivisor.
	firstDivisor = 8
	// precision is the share of the rate to which the search narrows the limit down.
	precision = 0.08
)

// PaymentsMax is the budget of a run: twice the wanted rate for the way up, and six more steps near it.
func PaymentsMax(wanted, seconds int) int64 { return 8 * int64(wanted) * int64(seconds) }

// bracket returns the highest step that was sustained, and the lowest above it that was not. Either may be nil.
func bracket(steps []Step) (held, short *Step) {
	for i := range steps {
		if s := &steps[i]; s.Sustained && (held == nil || s.Rate > held.Rate) {
			held = s
		}
	}
	for i := range steps {
		if s := &steps[i]; !s.Sustained && (held == nil || s.Rate > held.Rate) && (short == nil || s.Rate <= short.Rate) {
			short = s
		}
	}
	return held, short
}

// Next returns the rate of the next step, or 0 at the end. The rate doubles until a step falls short twice: the first time,
// the bank may still be finding out what the core can do. A bisection follows.
func Next(wanted int, steps []Step) int {
	held, short := bracket(steps)
	low, shortfalls := 0, 0
	if held != nil {
		low = held.Rate
	}
	for _, s := range steps {
		if s.Rate > low {
			shortfalls++
		}
	}
	switch {
	case low >= wanted || len(steps) >= StepsMax:
		return 0
	case short == nil:
		divisor := firstDivisor
		for wanted/divisor <= low {
			divisor /= 2
		}
		return wanted / divisor
	case shortfalls == 1:
		return short.Rate
	}
	// What was paid under overload is a good guess, but no bound: an overloaded part may do less than it can.
	guess := max(int(short.Paid), roundUp(float64(low)*(1+2*precision)), short.Rate/firstDivisor)
	if next := min(guess, (low+short.Rate)/2); next > low && float64(short.Rate-low) > precision*float64(short.Rate) {
		return next
	}
	return 0
}
