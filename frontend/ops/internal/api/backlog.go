package api

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// BacklogStatus sums up the accepted payments that wait to be booked.
type BacklogStatus struct {
	Length        int `json:"length"`
	OldestSeconds int `json:"oldestSeconds"` // since the earliest acceptance
	// ForecastSeconds is the most that booking all of them is expected to take. Only the leader knows it, and Late.
	ForecastSeconds int `json:"forecastSeconds,omitempty"`
	// Late are the partners that have payments which may miss their bookBy.
	Late []uint32 `json:"late,omitempty"`
	// Stop says why it does not move: held, unchecked, archive, clock, closed or core. Only the leader knows any but held.
	Stop string `json:"stop,omitempty"`
	// Paused are the partners whose payments are tried singly, because the core has approved none of their last ones.
	Paused []uint32 `json:"paused,omitempty"`
}

// Age returns OldestSeconds as a duration.
func (b *BacklogStatus) Age() time.Duration { return time.Duration(b.OldestSeconds) * time.Second }

// Forecast returns ForecastSeconds as a duration.
func (b *BacklogStatus) Forecast() time.Duration {
	return time.Duration(b.ForecastSeconds) * time.Second
}

// Why returns Stop in words.
func (b *BacklogStatus) Why() *phrase.Phrase { return phrase.Word("word.backlog", b.Stop) }

// ShownState returns the state, or another word where the state alone would mislead.
func (m *Match) ShownState() string { return shownState(m.State, m.Status, m.Uncertain) }

// ShownState is Match.ShownState.
func (e *Explained) ShownState() string { return shownState(e.State, e.Status, e.Uncertain) }

func shownState(state, status string, uncertain bool) string {
	switch {
	case status == journal.StateReceived.CodeWith(journal.ReasonAccepted):
		return journal.ReasonAccepted.String()
	case state == journal.StateReceived.String() && uncertain:
		return "queued"
	case state == journal.StateCancelled.String() && status == journal.StateInDoubt.Code():
		return journal.StateInDoubt.String()
	}
	return state
}
