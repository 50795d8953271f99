package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"netbank/cluster/atomicfile"
)

// clockOffsetName is the file with the deviation of the clocks from the journal's time that was accepted by --accept-clock.
const clockOffsetName = "accepted-clock"

// readClockOffset returns 0 if nothing was accepted.
func readClockOffset(dir string) (time.Duration, error) {
	if dir == "" {
		return 0, nil
	}
	text, err := os.ReadFile(filepath.Join(dir, clockOffsetName))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("bank: the accepted deviation of the clocks: %w", err)
	}
	off, err := time.ParseDuration(strings.TrimSpace(string(text)))
	if err != nil {
		return 0, fmt.Errorf("bank: the accepted deviation of the clocks: %w; delete %s, and accept the clock again if need be", err, filepath.Join(dir, clockOffsetName))
	}
	return off, nil
}

// writeClockOffset does nothing without a directory: a worker never leads.
func writeClockOffset(dir string, off time.Duration) error {
	if dir == "" {
		return nil
	}
	return atomicfile.Write(dir, clockOffsetName, []byte(off.String()+"\n"))
}
