//go:build slow

package banktest

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"netbank/cluster/verdict"
)

func TestNow_LeadsWithAllWhoCame_AlsoThoseInLineAndThoseTurnedAway(t *testing.T) {
	runUnderstatedSale(t, func(b *Bank) {
		h := b.healthAfter(50)
		minute, came := h.LastMinute, h.Came()
		if h.Line == nil || minute.Refused == 0 {
			t.Fatalf("nobody waits, or nobody is turned away: %+v, %+v", h.Line, minute)
		}
		if came < minute.Offered-earlyCustomers-10 || came > minute.Offered { // a few are between the line and their confirmation
			t.Errorf("%d came according to %+v, %+v and %+v", came, minute, h.Line, h.Pending)
		}
		b.consoleShows("/", fmt.Sprintf("%d of %d who came Customers in line %d wait about", minute.Settled, came, h.Line.Waiting), "Who waits Demo")
		b.Operate(0, []string{"status"}, fmt.Sprintf("%d of %d who came", minute.Settled, came))
	})
}

func TestNow_CountsThoseWhoWaitButGivesNoTimeWhileNobodyCanPay(t *testing.T) {
	f := func(stop func(*Bank)) {
		runUnderstatedSale(t, func(b *Bank) {
			b.healthAfter(20)
			aWait := regexp.MustCompile(`wait about|people · \d`)
			if now := b.consoleText("/"); len(aWait.FindAllString(now, -1)) < 2 {
				t.Fatalf("before the stop, the page gives no times:\n%s", now)
			}
			stop(b)
			h := b.healthAfter(10)
			if h.Line == nil || h.Line.WaitSeconds != 0 {
				t.Fatalf("the line is %+v", h.Line)
			}
			b.consoleShows("/", fmt.Sprintf("%d who came Customers in line %d", h.Came(), h.Line.Waiting))
			if now := b.consoleText("/"); aWait.MatchString(now) {
				t.Errorf("the page gives a time:\n%s", now)
			}
		})
	}
	f(func(b *Bank) { b.Core.Kill() })
	f(func(b *Bank) { b.does("plan activate maintenance --for=5m") })
}

func TestTrouble_DoesNotBeginAnewWithEachCause(t *testing.T) {
	runUnderstatedSale(t, func(b *Bank) {
		jam := b.healthAfter(20)
		b.Core.Kill()
		outage := b.healthAfter(20)
		if jam.Level != verdict.Degraded || outage.Level != verdict.Failing {
			t.Fatalf("the verdicts are %+v and %+v", jam.Finding, outage.Finding)
		}
		if jam.TroubleSince.IsZero() || !outage.TroubleSince.Equal(jam.TroubleSince) || !outage.Since.After(jam.At) {
			t.Errorf("trouble since %v, then since %v; the cause since %v", jam.TroubleSince, outage.TroubleSince, outage.Since)
		}
		lasted := fmt.Sprintf("trouble for %d s, since ", int(time.Since(jam.TroubleSince).Seconds()))
		b.consoleShows("/", lasted)
		b.consoleShows("/scale", lasted)
		b.Operate(0, []string{"status"}, lasted)
	})
}

func TestLevel_SaysThatTheStatedCapacityBinds_AndItsRemedyHelps(t *testing.T) {
	runUnderstatedSale(t, func(b *Bank) {
		before := b.healthAfter(20)
		const binds, remedy = "suffice for the stated capacity of 1 payment a second", "netbank policy set --core-capacity N"
		b.consoleShows("/actions/level/preview?level=emergency", "This will have no effect.", binds, remedy)
		b.Operate(0, []string{"scale", "level", "emergency", "--reason=jam", "--dry-run"}, binds, remedy)
		b.does("scale level emergency", binds, remedy, "Done, but it has no effect.")
		if h := b.healthAfter(10); h.Line.Waiting <= before.Line.Waiting {
			t.Errorf("the line was %+v, and is %+v at the higher level", before.Line, h.Line)
		}
		b.does("policy set --core-capacity=13", "Done.")
		if h := b.healthAfter(25); h.Line != nil {
			t.Errorf("there is still a line: %+v", h.Line)
		}
	})
}
