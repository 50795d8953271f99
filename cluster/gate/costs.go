package gate

// Constants for measuring costs.
const (
	// Memory of the average, in debits' worth of a class's answers: half a minute of a core that does 250 a second.
	costsKept = 8192.0
	// Debits' worth of answers that the configured weight counts for.
	costsPrior = 100.0
	// Times longer than this multiple of the usual count as no longer, because long tails make a mean worthless.
	costsCut = 4.0
)

// costs measures how long the calls of each class hold their seats, relative to their configured weights, which may be
// wrong by a factor of two. The waiting room relies on it: by Little's law, a class holds as many seats as its calls
// per second times the time that each holds one, whatever the weights say.
//
// All times are relative to the stretch of the same moment, so they do not depend on how crowded the core is. The
// search for the limit does not use them, because measured costs would feed back into the slopes that it follows.
type costs struct {
	time [Classes]float64 // time that calls held their seats, in stretches
	work [Classes]float64 // work by their weights, in debits
}

// observe counts a call that took ratio stretches per unit of weight.
func (c *costs) observe(class Class, ratio, weight float64) {
	kept := 1 - weight/costsKept
	c.time[class] = kept*c.time[class] + weight*lower(ratio, costsCut*c.of(class))
	c.work[class] = kept*c.work[class] + weight
}

// of returns how many stretches the class's calls take per unit of weight.
func (c *costs) of(class Class) float64 {
	return (c.time[class] + costsPrior) / (c.work[class] + costsPrior)
}

// held returns how long a call of the class holds its seat, as a multiple of what its weight says. Express debits are
// the reference: their weight counts as right.
func (c *costs) held(class Class) float64 {
	return (c.time[class] + costsPrior) * (c.work[Express] + costsPrior) / ((c.work[class] + costsPrior) * (c.time[Express] + costsPrior))
}
