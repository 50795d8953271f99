package lab

import (
	"os"
	"strings"
	"time"
)

// WrongClock returns a clock that is wrong by the duration in a file, such as 8s or -8s. The file is read at each call;
// without it the clock is right.
func WrongClock(file string) func() time.Time {
	off := DurationIn(file)
	return func() time.Time {
		by := off()
		return time.Now().Add(by)
	}
}

// DurationIn returns a function that reads a duration from a file; 0: there is none.
func DurationIn(file string) func() time.Duration {
	return func() time.Duration {
		text, _ := os.ReadFile(file)
		d, _ := time.ParseDuration(strings.TrimSpace(string(text)))
		return d
	}
}
