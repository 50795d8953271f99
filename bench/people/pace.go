package people

import (
	"fmt"
	"strings"
	"time"
)

// Times returns the thinking times multiplied by a factor.
func (t Think) Times(factor float64) Think {
	of := func(d time.Duration) time.Duration { return time.Duration(float64(d) * factor) }
	return Think{SignIn: of(t.SignIn), Confirm: of(t.Confirm), Code: of(t.Code)}
}

// Whole returns the mean thinking time of a whole flow.
func (t Think) Whole() time.Duration { return t.SignIn + t.Confirm + t.Code }

// String describes habits for readers of a report. It is empty for the zero Habits.
func (h Habits) String() string {
	if h == (Habits{}) {
		return ""
	}
	var parts []string
	if h.Browser {
		parts = append(parts, fmt.Sprintf("fetch what a browser with an empty cache does (%d %% on a wide screen)", h.WidePercent))
	}
	if h.Think.Whole() > 0 && !h.SkipsThinking {
		parts = append(parts, fmt.Sprintf("read and type for %v, %v and %v in the mean (sign-in, confirm, code)", h.Think.SignIn, h.Think.Confirm, h.Think.Code))
	}
	if h.Patience > 0 {
		parts = append(parts, fmt.Sprintf("wait up to %v for an answer", h.Patience))
	}
	if h.Tries > 1 {
		when := "at once"
		if h.RetryAfter > 0 {
			when = "after " + h.RetryAfter.String()
		}
		if h.Heeds {
			when += " or when the page says"
		}
		parts = append(parts, fmt.Sprintf("try up to %d times, again %s", h.Tries, when))
	}
	if h.Queues > 0 {
		parts = append(parts, fmt.Sprintf("stay in the waiting line for %v in the mean", h.Queues))
	}
	if h.Watch > 0 {
		parts = append(parts, fmt.Sprintf("watch a payment that is not known yet for %v", h.Watch))
	}
	if h.Spins {
		parts = append(parts, "wait as long for the answer to the code")
	}
	return strings.Join(parts, "; ")
}
