package cluster

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

func encodePlace(p *journal.Place) *wire.Place {
	return &wire.Place{
		AtMs: int64(p.At), Ahead: uint32(p.Ahead), Called: p.Called, EnteredMs: int64(p.Entered),
		Partner: uint32(p.Lane.Partner), Preferred: p.Lane.Preferred,
	}
}

func decodePlace(w *wire.Place) journal.Place {
	return journal.Place{
		At: journal.Millis(w.GetAtMs()), Ahead: int(w.GetAhead()), Called: w.GetCalled(), Entered: journal.Millis(w.GetEnteredMs()),
		Lane: decodeLaneID(w),
	}
}

type laneMessage interface {
	GetPartner() uint32
	GetPreferred() bool
}

func decodeLaneID(w laneMessage) journal.LineLane {
	return journal.LineLane{Partner: journal.PartnerID(w.GetPartner()), Preferred: w.GetPreferred()}
}

// encodeLine leaves out the lanes, which change less often.
func encodeLine(l *Line) *wire.Line {
	return &wire.Line{
		Turns: encodeTurns(&l.Pace.Turns), Passkeys: l.Passkeys, Fair: l.Fair, WaitMaxMs: uint32(l.WaitMax.Milliseconds()),
		Closed: l.Closed, WatermarkMs: int64(l.Watermark), Waiting: uint32(min(l.Waiting, math.MaxInt32)),
		PerSecond: l.Pace.PerSecond, Guessed: l.Pace.Guessed, SlowForMs: l.Pace.SlowFor.Milliseconds(), Then: l.Pace.Then,
		Passwords: l.Passwords, ProviderFull: l.ProviderFull, BookLaterMs: l.BookLater.Milliseconds(), Accepts: l.Accepts,
		Bypass: l.Bypass, ForecastS: uint32(l.Forecast / time.Second), StoppedS: uint32(l.Stopped / time.Second), IncomingS: uint32(l.incoming / time.Second),
		Paused: encodePaused(&l.paused),
	}
}

// decodeLine keeps the last lanes, which may be nil, if the message has no newer ones.
func decodeLine(w *wire.Line, last *waiting.Lanes) (l Line, err error) {
	l = Line{
		Closed: w.GetClosed(), Watermark: journal.Millis(w.GetWatermarkMs()), Waiting: int(w.GetWaiting()), Passkeys: w.GetPasskeys(),
		Pace: pacing.Pace{PerSecond: w.GetPerSecond(), Guessed: w.GetGuessed(), SlowFor: time.Duration(w.GetSlowForMs()) * time.Millisecond, Then: w.GetThen()},
		Fair: w.GetFair(), WaitMax: time.Duration(w.GetWaitMaxMs()) * time.Millisecond,
		Passwords: w.GetPasswords(), ProviderFull: w.GetProviderFull(), Accepts: w.GetAccepts(), Bypass: w.GetBypass(),
		Forecast: decodeSeconds(w.GetForecastS()), Stopped: decodeSeconds(w.GetStoppedS()), incoming: decodeSeconds(w.GetIncomingS()),
		BookLater: time.Duration(min(max(w.GetBookLaterMs(), 0), BookLaterMax.Milliseconds())) * time.Millisecond,
		paused:    decodePaused(w.GetPaused()),
	}
	valid := func(x float64) bool { return x >= 0 && x <= signInsMax }
	slow := w.GetSlowForMs()
	if !valid(l.Pace.PerSecond) || !valid(l.Pace.Then) || slow < 0 || slow > pacing.WaitKnownMax.Milliseconds() || l.Watermark < 0 {
		return Line{}, fmt.Errorf("%w: an impossible waiting line, with watermark %d and pace %+v", stream.ErrFrame, w.GetWatermarkMs(), l.Pace)
	}
	if err := decodeTurns(w.GetTurns(), &l.Pace.Turns); err != nil {
		return Line{}, err
	}
	if l.Fair && l.Closed {
		l.Lanes, err = decodeLanes(w.Lanes)
		l.Lanes = cmp.Or(l.Lanes, last)
	}
	return l, err
}

// decodeSeconds cuts a time to a year, so that sums of several cannot overflow.
func decodeSeconds(s uint32) time.Duration {
	return min(time.Duration(s)*time.Second, 365*24*time.Hour)
}

func encodePaused(paused *pausedPartners) (ids []uint32) {
	for _, id := range paused {
		if id != 0 {
			ids = append(ids, uint32(id))
		}
	}
	return ids
}

func decodePaused(ids []uint32) (paused pausedPartners) {
	for i, id := range ids[:min(len(ids), len(paused))] {
		paused[i] = journal.PartnerID(id)
	}
	return paused
}

func encodeTurns(turns *[pacing.GroupsMax]pacing.Turn) (all []*wire.Turn) {
	last := pacing.Turn{}
	for _, t := range turns {
		if t.Ahead > last.Ahead {
			all = append(all, &wire.Turn{Places: uint32(min(t.Ahead-last.Ahead, math.MaxInt32)), AfterMs: uint32((t.After - last.After).Milliseconds())})
			last = t
		}
	}
	return all
}

func decodeTurns(all []*wire.Turn, into *[pacing.GroupsMax]pacing.Turn) error {
	if len(all) > len(into) {
		return fmt.Errorf("%w: a waiting line with %d turns; %d are possible", stream.ErrFrame, len(all), len(into))
	}
	last := pacing.Turn{}
	for i, t := range all {
		last.Ahead += int(t.GetPlaces())
		last.After += time.Duration(t.GetAfterMs()) * time.Millisecond
		into[i] = last
	}
	return nil
}

func encodeLanes(lanes *waiting.Lanes) *wire.Lanes {
	w := &wire.Lanes{Active: make([]*wire.LineLane, len(lanes.Active)), IdleShare: lanes.IdleShare, CommonTier: uint32(lanes.CommonTier)}
	for i, l := range lanes.Active {
		w.Active[i] = &wire.LineLane{
			Partner: uint32(l.ID.Partner), Preferred: l.ID.Preferred, WatermarkMs: int64(l.Watermark),
			Places: uint32(l.Places), People: uint32(l.People), Share: l.Share, MeanShare: l.MeanShare,
		}
		if l.Turns != nil {
			w.Active[i].Turns = encodeTurns(l.Turns)
		}
	}
	return w
}

func decodeLanes(w *wire.Lanes) (*waiting.Lanes, error) {
	if w == nil {
		return nil, nil
	}
	valid := func(share float64) bool { return share > 0 && share <= 1 }
	if !valid(w.IdleShare) || w.CommonTier >= journal.Tiers {
		return nil, fmt.Errorf("%w: impossible lanes, with the share %v and the tier %d", stream.ErrFrame, w.IdleShare, w.CommonTier)
	}
	lanes := &waiting.Lanes{Active: make([]waiting.Lane, len(w.Active)), IdleShare: w.IdleShare, CommonTier: uint8(w.CommonTier)}
	for i, sent := range w.Active {
		l := &lanes.Active[i]
		*l = waiting.Lane{
			Backlog:   waiting.Backlog{ID: decodeLaneID(sent), Places: int(sent.GetPlaces())},
			Watermark: journal.Millis(sent.GetWatermarkMs()), People: int(sent.GetPeople()), Share: sent.GetShare(), MeanShare: sent.GetMeanShare(),
		}
		outOfOrder := i > 0 && l.ID.Compare(lanes.Active[i-1].ID) <= 0
		if !valid(l.Share) || !valid(l.MeanShare) || outOfOrder {
			return nil, fmt.Errorf("%w: an impossible lane %+v", stream.ErrFrame, *l)
		}
		if len(sent.Turns) == 0 {
			continue
		}
		l.Turns = new([pacing.GroupsMax]pacing.Turn)
		if err := decodeTurns(sent.Turns, l.Turns); err != nil {
			return nil, err
		}
	}
	return lanes, nil
}
