package benchmark

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// keepProcessor confines this process, and those that it starts, to all processors but one, and returns that one's number.
func keepProcessor() (int, error) {
	var others unix.CPUSet
	if err := unix.SchedGetaffinity(0, &others); err != nil {
		return 0, err
	}
	if others.Count() < 2 {
		return 0, errors.New("there is only one processor")
	}
	kept := 0
	for !others.IsSet(kept) {
		kept++
	}
	others.Clear(kept)
	for range 2 { // a thread may have begun meanwhile
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return 0, err
		}
		for _, t := range threads {
			id, _ := strconv.Atoi(t.Name())
			if err := unix.SchedSetaffinity(id, &others); err != nil && !errors.Is(err, unix.ESRCH) {
				return 0, fmt.Errorf("thread %d: %w", id, err)
			}
		}
	}
	return kept, nil
}
