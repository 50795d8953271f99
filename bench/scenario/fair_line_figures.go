package scenario

import (
	"context"
	"fmt"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

// lineCounts is what became of a group's customers.
type lineCounts struct {
	came, letIn, paid, waiting int64
	waits                      []time.Duration // without those who were turned away, which would look like short waits
}

// countLine counts the customers who came from a time on.
func countLine(group *people.Outcome, from time.Duration) (c lineCounts) {
	for _, w := range group.Waits {
		if w.Came < from {
			continue
		}
		c.came++
		switch {
		case w.LetIn:
			c.letIn++
		case w.Unfinished:
			c.waiting++
		default:
			continue
		}
		c.waits = append(c.waits, w.Took)
		if w.Paid {
			c.paid++
		}
	}
	return c
}

func (c lineCounts) paidShare(who string) report.Headline {
	return report.Headline{
		Name: who + ": paid", Value: share(c.paid, c.came), Unit: "% of its customers",
		Text: fmt.Sprintf("%d of %d paid, and %d were turned away.", c.paid, c.came, c.came-c.letIn-c.waiting),
	}
}

func (c lineCounts) medianWait(who string) report.Headline {
	text := fmt.Sprintf("%d of %d were let in, and the longest wait was %.1f s.", c.letIn, c.came, waitAt(c.waits, 1))
	if len(c.waits) == 0 {
		text = "Nobody kept a place, so there is no wait to measure."
	} else if c.waiting > 0 {
		text += fmt.Sprintf(" %d still waited at the end, so these are lower bounds.", c.waiting)
	}
	return report.Headline{Name: who + ": median wait in line", Value: waitAt(c.waits, .5), Unit: "s", Text: text}
}

// countTurns returns how many customers were let in from a time on, and how many of them had to act again.
func countTurns(from time.Duration, groups ...*people.Outcome) (turns, again int64) {
	for _, o := range groups {
		for _, a := range o.Admissions {
			if a.At.Sub(o.Start) < from {
				continue
			}
			turns++
			if a.Again != "" {
				again++
			}
		}
	}
	return turns, again
}

func turnShare(name string, group *people.Outcome, groups []*people.Outcome, from time.Duration) report.Headline {
	own, _ := countTurns(from, group)
	all, _ := countTurns(from, groups...)
	return report.Headline{
		Name: name, Value: share(own, all), Unit: "% of the turns",
		Text: fmt.Sprintf("These %d customers got %d of the %d turns from second %.0f on.", len(group.Waits), own, all, from.Seconds()),
	}
}

// costs returns the figures that sharing the turns should leave as they are.
func (s *fairSale) costs(ctx context.Context, groups []*people.Outcome) ([]report.Headline, error) {
	settlements, err := s.settlements(ctx)
	if err != nil {
		return nil, err
	}
	settled := 0.
	for _, each := range settlements {
		if since := each.at.Sub(groups[0].Start); since >= s.at(1) && since < s.at(s.fifths) {
			settled++
		}
	}
	span := s.at(s.fifths - 1).Seconds()
	turns, again := countTurns(0, groups...)
	announced, err := s.target.announcedWaits(ctx)
	return []report.Headline{{
		Name: "settled", Value: 100 * settled / span / s.top.DebitsPerSecond, Unit: "% of the peak",
		Text: fmt.Sprintf("%.0f payments in the sale's last %.0f s.", settled, span),
	}, {
		Name: "had to act again", Value: share(again, turns), Unit: "% of those let in", Text: fmt.Sprintf("%d of %d customers.", again, turns),
	}, {
		Name: "waits as long as announced", Value: 100 * announced[0] / max(announced[0]+announced[1]+announced[2], 1), Unit: "%",
		Text: fmt.Sprintf("%.0f came in within the time that they were shown first, %.0f earlier and %.0f later.", announced[0], announced[1], announced[2]),
	}}, err
}
