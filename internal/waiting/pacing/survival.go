package pacing

import "math"

// Constants of the survival curves.
const (
	cohorts      = 128  // A curve remembers for so many seconds how many people began.
	priorWeight  = 20.0 // The prior counts for so many people.
	priorMeanMax = 30.0 // The longest measured time, in seconds, that becomes the prior.

	// Each second of typing shortens the time that is still expected by typingProgress seconds, down to typingLeftMin.
	typingProgress = 1.0 / 3
	typingLeftMin  = 3.0
	abandonedAfter = 4.0 // After this multiple of the mean time, a customer who has not confirmed has probably left.
)

// survivalCurve measures what part of the people who begin something complete it, and how long they take. For each age, in
// seconds, it compares those who completed at that age with all who began at least so long ago. So neither a surge of people
// who have just begun nor a pause in which only slow people are left distorts the result.
type survivalCurve struct {
	priorCompletion float64 // The part of the people who complete, until that is measured.
	priorMean       float64 // The mean time that they take, in seconds, until that is measured.
	decay           float64 // The part of the old counts that is kept each second.
	// expectsLate says what to expect of people who have not completed by the ages at which others did. If true, they are at
	// first expected to do so later; if false, never.
	expectsLate bool

	assumed      bool  // Some cohorts were not counted but assumed, and are not measured.
	assumedUntil int64 // The clock second before which they began.

	second     int64            // The clock second of the newest cohort.
	began      [cohorts]float64 // By cohort: people who began in its second.
	unfinished [cohorts]float64 // By cohort: people who have not completed yet.
	reached    [cohorts]float64 // By age: people who have reached it lately.
	completed  [cohorts]float64 // By age: people who have completed at it lately.
	survival   [cohorts]float64 // By age: the part of all people who complete at that age or later.

	completion   float64 // The part of all people who complete.
	mean         float64 // The mean time that they take, in seconds.
	measuredMean float64 // The mean without the prior, as of the last time when most people had completed; 0 if never.
}

// remember keeps a measured mean, so that it outlasts a quiet night.
func (c *survivalCurve) remember(mean float64) {
	c.measuredMean = mean
	c.priorMean = clamp(mean, typingLeftMin, priorMeanMax)
}

// cohort returns the index of the people who began in a clock second.
func cohort(second int64) int { return int((second%cohorts + cohorts) % cohorts) }

// tick advances the time by one second.
func (c *survivalCurve) tick() {
	c.second++
	for age := range int64(cohorts) {
		c.reached[age] = c.decay * (c.reached[age] + c.began[cohort(c.second-1-age)])
		c.completed[age] *= c.decay
	}
	c.began[cohort(c.second)] = 0
	c.unfinished[cohort(c.second)] = 0
	c.estimate()
}

// begin counts n people who begin now.
func (c *survivalCurve) begin(n float64) {
	c.began[cohort(c.second)] += n
	c.unfinished[cohort(c.second)] += n
}

// assumeSteady sets how many people have begun each second, and that as many of them have completed as usual. These people are
// not measured: if fewer have really begun, all would seem to take very long, or to leave.
func (c *survivalCurve) assumeSteady(perSecond float64) {
	c.assumed = true
	c.assumedUntil = c.second
	for age, survival := range c.survival {
		i := cohort(c.second - int64(age))
		c.began[i] = 0
		c.unfinished[i] = perSecond * (survival + c.dropout())
	}
}

// dropout returns the part of all people who do not complete. It is never 0, or one who has left would be expected for minutes.
func (c *survivalCurve) dropout() float64 { return max(1-c.completion, 0.003) }

// complete counts a person who has completed, and when that person began.
func (c *survivalCurve) complete(began Time) {
	second := int64(math.Floor(began.Seconds()))
	age := c.second - second
	if age < 0 || age >= cohorts {
		return
	}
	c.unfinished[cohort(second)]--
	if !c.assumed || second >= c.assumedUntil {
		c.completed[age]++
	}
}

// pending estimates how many of the people who have begun will still complete. Within a second, everybody ages gradually.
// Otherwise the number would drop once a second, and the waiting room would call all of that second's customers in its
// first half. Whoever has completed does not count: people who need less than a second would otherwise seem to be inside
// for half of one.
func (c *survivalCurve) pending(now Time) (n float64) {
	phase := min(max(now.Seconds()-float64(c.second), 0), 1)
	fraction := phase / 2 // People who began in this second have seen half of it, on average.
	for age := range int64(cohorts - 1) {
		survival := (1-fraction)*c.survival[age] + fraction*c.survival[age+1]
		n += max(c.unfinished[cohort(c.second-age)], 0) * survival / (survival + c.dropout())
		fraction = phase
	}
	return n
}

// meanAge returns the mean age, in seconds, of people who complete when the clock has advanced by age seconds since they
// began. Their ages are between age-1 and age+1. People who complete in the same clock second are between 0 and 1 s old,
// and short times are more frequent, which gives 1/3.
func meanAge(age int) float64 { return max(float64(age), 1.0/3) }

// estimate derives survival, completion and mean from the counts and the prior.
func (c *survivalCurve) estimate() {
	var density [cohorts]float64
	var cumulative, measured, measuredAges float64
	for age := range density {
		weight := priorWeight
		if c.expectsLate { // Late people are carried over to the next age. Unless the prior fades faster, they add up to a tenth too many.
			weight *= priorWeight / (priorWeight + c.reached[age])
		}
		people := c.reached[age] + weight
		prior := c.priorDensity(float64(age), cumulative, measured, measuredAges)
		density[age] = (c.completed[age] + weight*prior) / people
		cumulative += density[age]
		measured += c.completed[age] / people
		measuredAges += c.completed[age] / people * meanAge(age)
	}
	if c.expectsLate && measured > c.priorCompletion/2 {
		c.remember(measuredAges / measured)
	}
	var survival, ages float64
	for age := cohorts - 1; age >= 0; age-- {
		survival += density[age]
		c.survival[age] = survival
		ages += density[age] * meanAge(age)
	}
	c.mean = ages / survival
	c.completion = min(survival, 1)
}

// priorDensity returns the part of all people who complete at an age for which there are no data. cumulative is the part that
// completes before that age, measured how much of it was measured, and measuredAges the sum of those ages, weighted alike.
func (c *survivalCurve) priorDensity(age, cumulative, measured, measuredAges float64) float64 {
	if !c.expectsLate {
		return c.priorCompletion * math.Exp(-age/c.priorMean) * (1 - math.Exp(-1/c.priorMean))
	}
	// At first there are no data for high ages. But a person who has not completed long after most others did has
	// probably left.
	relativeAge := age * measured / max(measuredAges, divisorMin)
	stillThere := math.Exp(-measured / c.priorCompletion * max(relativeAge-abandonedAfter, 0))
	timeLeft := max(c.priorMean+typingProgress*(c.priorMean-age), typingLeftMin)
	return max(c.priorCompletion-cumulative, 0) * stillThere * (1 - math.Exp(-1/timeLeft))
}
