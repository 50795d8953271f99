package scenario

import (
	"strings"
	"testing"
	"time"

	"netbank/bench/people"
)

func TestCustomersWhoAreTurnedAwayCountAsUnpaidAndDoNotShortenTheWait(t *testing.T) {
	turnedAway := people.Wait{}
	c := countLine(&people.Outcome{Waits: []people.Wait{
		turnedAway, turnedAway, {Took: time.Second, LetIn: true, Paid: true}, {Took: 7 * time.Second, LetIn: true}, {Took: time.Minute, Unfinished: true},
	}}, 0)
	if h := c.paidShare("all"); h.Value != 20 || !strings.Contains(h.Text, "2 were turned away") {
		t.Errorf("%+v", h)
	}
	if h := c.medianWait("all"); h.Value != 7 || !strings.Contains(h.Text, "lower bounds") {
		t.Errorf("%+v", h)
	}
}

func TestShareOfTurnsLeavesOutTheTimeInWhichTheLineForms(t *testing.T) {
	start := time.Unix(1000, 0)
	early := people.Admission{At: start}
	late := people.Admission{At: start.Add(time.Minute)}
	heavy := &people.Outcome{Start: start, Admissions: []people.Admission{early, late, late, late}}
	light := &people.Outcome{Start: start, Admissions: []people.Admission{early, early, late}}
	if h := turnShare("heavy", heavy, []*people.Outcome{heavy, light}, time.Second); h.Value != 75 {
		t.Errorf("%+v", h)
	}
}
