package web

import (
	"strconv"
	"strings"
)

// Deadline says when a payment expires. It has all the sentences that the script needs to count down.
type Deadline struct {
	SecondsLeft int
	InMinutes   string // with # for the number
	InSeconds   string // the same
	Passed      string
}

// sentence returns what is true now. The script's countDownDeadline chooses in the same way.
func (d *Deadline) sentence() string {
	switch {
	case d.SecondsLeft >= 120:
		return strings.Replace(d.InMinutes, "#", strconv.Itoa(d.SecondsLeft/60), 1)
	case d.SecondsLeft > 0:
		return strings.Replace(d.InSeconds, "#", strconv.Itoa(d.SecondsLeft), 1)
	}
	return d.Passed
}
