package replica

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Inspect tells what Open would find wrong with a data directory itself, without changing it or reading the journal. holder
// is the process that has it open; 0: none. The errors are ErrUnwritable, ErrDamaged and ErrNewer.
func Inspect(dir string) (holder int, err error) {
	if err := CheckWritable(dir); err != nil {
		return 0, unwritable(dir, err)
	}
	if _, _, err := readVersion(dir); err != nil {
		return 0, err
	}
	name := filepath.Join(dir, lockName)
	lock, err := os.OpenFile(name, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	} else if err != nil {
		return 0, unwritable(dir, err)
	}
	defer lock.Close()
	// A node that starts just now waits for the lock.
	if syscall.Flock(int(lock.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil {
		text, _ := readSmall(name, 20)
		holder, _ = strconv.Atoi(strings.TrimSpace(string(text)))
	}
	return holder, nil
}

// CheckWritable returns why this process could neither write to a directory nor create it.
func CheckWritable(dir string) error {
	info, err := os.Stat(dir)
	switch parent := filepath.Dir(dir); {
	case errors.Is(err, fs.ErrNotExist) && parent != dir:
		return CheckWritable(parent)
	case err != nil:
		return err
	case !info.IsDir():
		err = syscall.ENOTDIR
	default:
		err = unix.Access(dir, unix.W_OK|unix.X_OK)
	}
	if err != nil {
		return &fs.PathError{Op: "write to", Path: dir, Err: err}
	}
	return nil
}
