package pacing

import "math"

// cohorts is the number of seconds for which survivalCurve remembers how many people began.
const cohorts = 128

// survivalCurve measures what part of the people who begin something go on to the next step, and how long after they began. For
// each age it compares those who went on at that age with all who have reached it. So neither a surge of people who have
// just begun nor a pause in which only slow people are left distorts the result.
type survivalCurve struct {
	part   float64 // prior: the part of the people who go on
	after  float64 // prior: the mean time until they do, in seconds
	weight float64 // how many people the prior counts for
	kept   float64 // part of the old counts that is kept each second
	// later says what to expect of people who have not gone on by the ages at which others did. If true, they are at
	// first expected to do so later; if false, never.
	later bool

	second  int64            // clock second of the newest cohort
	began   [cohorts]float64 // people who began, by second, for the last seconds
	within  [cohorts]float64 // those of them who have not gone on yet
	reached [cohorts]float64 // by age: people who have reached it lately
	went    [cohorts]float64 // by age: those of them who went on at that age
	yet     [cohorts]float64 // by age: part of all people who go on at this age or later
	goOn    float64          // part of all people who go on
	mean    float64          // their mean age when they do, in seconds

	measured float64 // the same without the prior, as of the last time when most people had gone on; 0 if never
}

// rememberedMax is the longest measured time that becomes the prior, in seconds.
const rememberedMax = 30.0

// remember keeps a measured mean, so that it outlasts a quiet night.
func (a *survivalCurve) remember(seconds float64) {
	a.measured, a.after = seconds, clamp(seconds, typingLeftMin, rememberedMax)
}

func cohort(second int64) int { return int((second%cohorts + cohorts) % cohorts) }

// turn advances the time by one second.
func (a *survivalCurve) turn() {
	a.second++
	for age := range int64(cohorts) {
		a.reached[age] = a.kept * (a.reached[age] + a.began[cohort(a.second-1-age)])
		a.went[age] *= a.kept
	}
	a.began[cohort(a.second)], a.within[cohort(a.second)] = 0, 0
	a.learn()
}

// begin counts n people who begin now.
func (a *survivalCurve) begin(n float64) {
	a.began[cohort(a.second)] += n
	a.within[cohort(a.second)] += n
}

// assume sets how many people have begun each second, and that as many of them have gone on as usual.
func (a *survivalCurve) assume(perSecond float64) {
	for age, yet := range a.yet {
		i := cohort(a.second - int64(age))
		a.began[i], a.within[i] = perSecond, perSecond*(yet+a.never())
	}
}

// never returns the part of all people who do not go on. It is never 0, or one who has left would be expected for minutes.
func (a *survivalCurve) never() float64 { return max(1-a.goOn, 0.003) }

// end counts a person who has gone on, and when that person began.
func (a *survivalCurve) end(began Time) {
	if age := a.second - int64(math.Floor(began.Seconds())); age >= 0 && age < cohorts {
		a.went[age]++
		a.within[cohort(a.second-age)]--
	}
}

// ready estimates how many of the people who have begun will still go on. Within a second, everybody ages gradually.
// Otherwise the number would drop once a second, and the waiting room would call all of that second's customers in its
// first half. Whoever has gone on does not count: people who need less than a second would otherwise seem to be inside
// for half of one.
func (a *survivalCurve) ready(now Time) (n float64) {
	phase := min(max(now.Seconds()-float64(a.second), 0), 1)
	part := phase / 2 // for the people who began in this second
	for age := range int64(cohorts - 1) {
		yet := (1-part)*a.yet[age] + part*a.yet[age+1]
		n += max(a.within[cohort(a.second-age)], 0) * yet / (yet + a.never())
		part = phase
	}
	return n
}

// meanOf returns the mean age, in seconds, of people who go on when the clock has advanced by age seconds since they
// began. Their ages are between age-1 and age+1. People who go on in the same clock second are between 0 and 1 s old,
// and short times are more frequent, which gives 1/3.
func meanOf(age int) float64 { return max(float64(age), 1.0/3) }

func (a *survivalCurve) learn() {
	gone, known, seconds := 0.0, 0.0, 0.0
	for age := range a.yet {
		weight := a.weight
		if a.later { // what is still expected is expected again at every age, and would add up to a tenth too many
			weight *= a.weight / (a.weight + a.reached[age])
		}
		of := a.reached[age] + weight
		part := (a.went[age] + weight*a.prior(float64(age), gone, known, seconds)) / of
		gone += part
		known += a.went[age] / of
		seconds += a.went[age] / of * meanOf(age)
		a.yet[age] = part
	}
	if a.later && known > a.part/2 {
		a.remember(seconds / known)
	}
	a.goOn, a.mean = 0, 0
	for age := cohorts - 1; age >= 0; age-- {
		part := a.yet[age]
		a.goOn += part
		a.yet[age] = a.goOn
		a.mean += part * meanOf(age)
	}
	a.mean /= a.goOn
	a.goOn = min(a.goOn, 1)
}

// prior returns the part of all people who go on at an age for which there are no data. gone is the part that goes on
// before that age, known the part of it that was measured, and seconds the sum of the measured ages.
func (a *survivalCurve) prior(age, gone, known, seconds float64) float64 {
	if !a.later {
		return a.part * math.Exp(-age/a.after) * (1 - math.Exp(-1/a.after))
	}
	// At first there are no data for high ages. But a person who has not gone on long after most others did has
	// probably left.
	stays := math.Exp(-known / a.part * max(age*known/max(seconds, divisorMin)-goneAfter, 0))
	left := max(a.after+typingProgress*(a.after-age), typingLeftMin)
	return max(a.part-gone, 0) * stays * (1 - math.Exp(-1/left))
}
