package lab

import (
	"os"
	"strings"
	"time"
)

// WrongClock returns a clock that is wrong by the duration in a file, such as 8s or -8s. The file is read at each call;
// without it the clock is right.
func WrongClock(file string) func() time.Time {
	return func() time.Time {
		text, err := os.ReadFile(file)
		if err != nil {
			return time.Now()
		}
		off, err := time.ParseDuration(strings.TrimSpace(string(text)))
		if err != nil {
			return time.Now()
		}
		return time.Now().Add(off)
	}
}
