package verdict

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// Decline is a payment that the core has declined.
type Decline struct {
	At       time.Time
	Partner  uint32
	Customer uint64
	Code     string // field 39 of ISO 8583
}

const (
	// The usual share of declines is taken to lie between these bounds: a new bank has none yet, and one whose core has
	// declined everything from the start must not get used to it.
	usualDeclinesMin, usualDeclinesMax = 0.1, 0.5
	// farAbove is by how much the share of declines must exceed the usual one.
	farAbove = 0.2
	// declinedCustomersMin is how many customers must be declined for the cause not to be their own.
	declinedCustomersMin = 10
)

// excessDeclines returns how many more payments than usual the core has declined in a window, and its most frequent code.
// It returns 0 unless they are far more, of many customers, and no chance.
func (j *judge) excessDeclines(w window) (excess int, code string) {
	usual := j.usualDeclines()
	high := func(n int, w window) bool {
		return n >= few && float64(n) >= (usual+farAbove)*float64(n+w.sum(settled))
	}
	// Silence is no recovery: old declines count until a later payment is settled.
	quiet := j.all.tail(j.all.silence(byCore))
	if !high(w.sum(byCore), w) || len(quiet) >= longWindow && quiet.sum(settled) > 0 {
		return 0, ""
	}
	n, _, code := j.suspectDeclines(w)
	if !high(n, w) {
		return 0, ""
	}
	// With little traffic it takes longer to tell an outage from chance.
	for _, span := range []window{w, j.all.tail(len(quiet) + longWindow), j.all.tail(len(quiet) + 4*longWindow), j.all.tail(j.all.silence(settled))} {
		all, customers, _ := j.suspectDeclines(span)
		if customers >= declinedCustomersMin && high(all, span) && chanceOf(all, span.sum(settled), usual) < unlikely {
			return n - int(float64(w.sum(settled))*usual/(1-usual)), code
		}
	}
	return 0, ""
}

// usualDeclines returns the share of the core's answers that were declines, before the seconds that are kept.
func (j *judge) usualDeclines() float64 {
	declined, paid := max(j.facts.EverDeclined-j.all.sum(byCore), 0), max(j.facts.EverSettled-j.all.sum(settled), 0)
	return min(max(float64(declined)/float64(declined+paid+many), usualDeclinesMin), usualDeclinesMax)
}

// suspectDeclines returns how many of a window's declines may be the core's fault, of how many customers, and their most
// frequent code. It leaves out one partner's empty accounts, and the repeats of customers who try much more often than others.
func (j *judge) suspectDeclines(w window) (n, customers int, code string) {
	if len(w) == 0 {
		return 0, 0, ""
	}
	known := slices.DeleteFunc(slices.Clone(j.facts.Declines), func(d Decline) bool { return d.At.Before(w[0].At) })
	lacksFunds := func(d Decline) bool { return d.Code == "51" }
	empty, times, codes := map[uint32]int{}, map[uint64]int{}, map[string]int{}
	for _, d := range known {
		empty[d.Partner] += count(lacksFunds(d))
	}
	excused := mostFrequent(empty)
	for _, d := range known {
		if d.Partner != excused || !lacksFunds(d) {
			times[d.Customer]++
			codes[d.Code]++
		}
	}
	sorted := slices.Sorted(maps.Values(times))
	for _, one := range sorted {
		n += min(one, 2*sorted[(len(sorted)-1)/2])
	}
	// Only the latest declines are known, and they stand for all.
	return n * w.sum(byCore) / max(len(known), 1), len(times), mostFrequent(codes)
}

func mostFrequent[K cmp.Ordered](counts map[K]int) (most K) {
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		if counts[key] > counts[most] {
			most = key
		}
	}
	return most
}

// chanceOf returns Chernoff's bound of the probability that so many payments are declined, or more, while their true share
// is the usual one. Their share must be above that.
func chanceOf(declined, paid int, usual float64) float64 {
	all := float64(declined + paid)
	term := func(n int, expected float64) float64 { return float64(n) * math.Log(float64(max(n, 1))/(all*expected)) }
	return math.Exp(-term(declined, usual) - term(paid, 1-usual))
}
