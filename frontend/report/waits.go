package report

import (
	"time"

	"netbank/cluster/journal"
)

// Waits are the times that customers spent in line before they were let in. Those who met no line, left it or were turned away are not among them.
type Waits struct {
	// Since is when the bank began to record waits. If that is after the report's From, they are not complete.
	Since time.Time `json:"since"`
	Latency
}

// waitsOf returns nil unless waits were recorded before the end of the month.
func waitsOf(x *journal.Extract, end time.Time) *Waits {
	since := x.WaitsSince.Time().Truncate(time.Second).In(end.Location())
	if x.WaitsSince == 0 || !since.Before(end) {
		return nil
	}
	bounds := journal.WaitBounds()
	return &Waits{Since: since, Latency: histogramOf(x.Waits.Buckets[:], bounds[:], x.Waits.Sum)}
}

// waitsBeganLate reports whether the month has payments from before the waits were recorded. A new bank begins to record them
// with the record of its first minute.
func (r *Report) waitsBeganLate() bool {
	if r.Waits == nil {
		return false
	}
	return r.Waits.Since.After(r.From) && r.Waits.Since.Sub(r.CountedSince) > 2*time.Minute
}

func waits(r *Report, w words) *section {
	s := &section{ID: "waits"}
	if r.Waits == nil {
		s.Notes = w.all("waits.unrecorded")
		return s
	}
	if r.Waits.Count == 0 {
		s.Notes = w.all("waits.none")
		return s
	}
	s.Figures = []figure{{Label: w.T("waits.count"), Value: count(r.Waits.Count)}}
	s.addHistogram(w, &r.Waits.Latency, "customers")
	return s
}
