package cluster

import (
	"math"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"netbank/cluster/journal"
	"netbank/internal/waiting/pacing"
)

// roundTrip draws every field of a record by reflection, so that it detects a field that is added but not encoded. send may first
// narrow the values to those that can occur.
func roundTrip[R comparable](t *testing.T, send func(*rapid.T, *R) R) {
	t.Run(reflect.TypeFor[R]().Name(), rapid.MakeCheck(func(t *rapid.T) {
		want := rapid.Make[R]().Draw(t, "record")
		if got := send(t, &want); got != want {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}))
}

// The records that package stream encodes have a test of the same name there.
func TestEveryRecordSurvivesEncoding(t *testing.T) {
	roundTrip(t, func(_ *rapid.T, q *journal.CampaignQuery) journal.CampaignQuery {
		return decodeCampaignQuery(encodeCampaignQuery(*q, nil))
	})
	roundTrip(t, func(_ *rapid.T, touch *journal.Touch) journal.Touch {
		touch.Part = journal.PartReceived // the other part with a payment, PartFinished, is never sent: workers do not cache it
		return decodeTouch(encodeTouch(nil, *touch))
	})
	roundTrip(t, func(_ *rapid.T, p *journal.Place) journal.Place {
		p.Ahead &= math.MaxInt32
		return decodePlace(encodePlace(p))
	})
	roundTrip(t, func(t *rapid.T, l *Line) Line {
		l.Watermark, l.Waiting = l.Watermark&math.MaxInt64, l.Waiting&math.MaxInt32
		rate, wait := rapid.Float64Range(0, signInsMax), rapid.Int64Range(0, pacing.WaitKnownMax.Milliseconds())
		l.Pace.PerSecond, l.Pace.Then = rate.Draw(t, "now"), rate.Draw(t, "then")
		l.Pace.SlowFor = time.Duration(wait.Draw(t, "slow")) * time.Millisecond
		l.WaitMax = time.Duration(wait.Draw(t, "longest")) * time.Millisecond
		l.BookLater = time.Duration(wait.Draw(t, "later")) * time.Millisecond
		seconds := rapid.Int64Range(0, int64(2*pacing.WaitKnownMax/time.Second))
		l.Forecast = time.Duration(seconds.Draw(t, "forecast")) * time.Second
		l.Stopped = time.Duration(seconds.Draw(t, "stopped")) * time.Second
		l.incoming = time.Duration(seconds.Draw(t, "incoming")) * time.Second
		if end := slices.Index(l.paused[:], 0); end >= 0 {
			clear(l.paused[end:])
		}
		l.Lanes = nil // see TestLanesSurviveEncoding
		var last pacing.Turn
		for i := range l.Pace.Turns { // in ascending order
			turn := &l.Pace.Turns[i]
			turn.Ahead, turn.After = last.Ahead+1+turn.Ahead&math.MaxUint16, last.After+time.Duration(wait.Draw(t, "after"))*time.Millisecond
			last = *turn
		}
		got, err := decodeLine(encodeLine(l), nil)
		if err != nil {
			t.Fatal(err)
		}
		return got
	})
}
