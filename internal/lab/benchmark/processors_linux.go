package benchmark

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// allowedProcessors returns the numbers of the processors that this process may use, or none if they are not known.
func allowedProcessors() (all []int) {
	var set unix.CPUSet
	_ = unix.SchedGetaffinity(0, &set)
	for i := 0; len(all) < set.Count(); i++ {
		if set.IsSet(i) {
			all = append(all, i)
		}
	}
	return all
}

// pin confines a process and its descendants, present and future, to some processors.
func pin(pid int, processors ...int) error {
	var set unix.CPUSet
	for _, i := range processors {
		set.Set(i)
	}
	for range 2 { // a thread may have begun meanwhile
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
		for _, thread := range threads {
			id, _ := strconv.Atoi(filepath.Base(thread))
			children, unread := os.ReadFile(filepath.Join(thread, "children"))
			if err := errors.Join(unread, unix.SchedSetaffinity(id, &set)); err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("benchmark: pinning thread %d: %w", id, err)
			}
			for child := range strings.FieldsSeq(string(children)) {
				id, _ := strconv.Atoi(child)
				if err := pin(id, processors...); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
