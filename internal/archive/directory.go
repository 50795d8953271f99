package archive

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// markName is the file that tells an archive from a mount point on which nothing is mounted.
	markName = "netbank-archive"
	// unfinishedName is the folder of files that are being written.
	unfinishedName = "unfinished"
	// abandonedAfter is how long a file in it may stay unchanged before it is removed.
	abandonedAfter = 10 * time.Minute
)

// directory is the storage in a file system.
type directory string

func (d directory) path(name string) string { return filepath.Join(string(d), name) }

// open opens the directory, if it has its mark. What is written through the root stays in that file system, even if it is
// unmounted meanwhile.
func (d directory) open() (*os.Root, error) {
	root, err := os.OpenRoot(string(d))
	if err == nil {
		if _, err = root.Stat(markName); err == nil {
			return root, nil
		}
		root.Close()
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is missing; mount the archive's storage, or if it was emptied on purpose, create this file with touch", d.path(markName))
	}
	return nil, err
}

func (d directory) prepare(create bool) error {
	if _, err := os.Stat(d.path(markName)); create && errors.Is(err, fs.ErrNotExist) {
		if err = os.Mkdir(string(d), 0o770); err == nil || errors.Is(err, fs.ErrExist) {
			err = os.WriteFile(d.path(markName), nil, 0o660)
		}
		if err != nil {
			return fmt.Errorf("%w; mount storage there that all coordinators share, and let netbank's user write to it", err)
		}
	}
	root, err := d.open()
	if err != nil {
		return err
	}
	defer root.Close()
	if err := unix.Access(string(d), unix.W_OK); err != nil {
		return fmt.Errorf("%s cannot be written: %w", d, err)
	}
	// What a killed writer has left. The next call tries again, so errors do not matter.
	left, _ := fs.ReadDir(root.FS(), unfinishedName)
	for _, file := range left {
		if info, err := file.Info(); err == nil && time.Since(info.ModTime()) > abandonedAfter {
			_ = root.Remove(path.Join(unfinishedName, file.Name()))
		}
	}
	return nil
}

func (d directory) put(ctx context.Context, name string, body io.Reader, size int64, progress func()) error {
	root, err := d.open()
	if err != nil {
		return err
	}
	defer root.Close()
	if err := makeFolder(root, unfinishedName); err != nil {
		return err
	}
	unfinished := path.Join(unfinishedName, rand.Text())
	file, err := root.OpenFile(unfinished, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o660)
	if err != nil {
		return err
	}
	_, err = io.CopyN(file, &watched{from: body, progress: progress}, size) // a source that ends early must not leave a part
	if err = errors.Join(err, file.Sync(), file.Close(), ctx.Err()); err == nil {
		err = makeFolder(root, path.Dir(name))
	}
	if err == nil {
		err = root.Rename(unfinished, name)
	}
	if err != nil {
		_ = root.Remove(unfinished) // or prepare does
		return err
	}
	if err = syncFolder(root, path.Dir(name)); err != nil {
		_ = root.Remove(name) // or the next attempt would take it to be durable
	}
	return err
}

// makeFolder creates a folder and those above it, durably.
func makeFolder(root *os.Root, name string) error {
	if _, err := root.Stat(name); name == "." || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeFolder(root, path.Dir(name)); err != nil {
		return err
	}
	if err := root.Mkdir(name, 0o770); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncFolder(root, path.Dir(name))
}

func syncFolder(root *os.Root, name string) error {
	folder, err := root.Open(name)
	if err != nil {
		return err
	}
	if err = folder.Sync(); errors.Is(err, syscall.EINVAL) { // some network file systems have no such call
		err = nil
	}
	return errors.Join(err, folder.Close())
}

func (d directory) transient(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.ESTALE) || errors.Is(err, syscall.ETIMEDOUT) // as NFS fails
}

func (d directory) stat(_ context.Context, name string) error {
	_, err := os.Stat(d.path(name))
	return err
}

func (d directory) get(_ context.Context, name string, offset int64) (io.ReadCloser, error) {
	file, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	if _, err := file.Seek(offset, io.SeekStart); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func (d directory) list(_ context.Context, folder string, only listRange, progress func()) (all []object, _ error) {
	entries, err := os.ReadDir(d.path(folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		found := object{name: entry.Name()}
		if found.name <= only.after {
			continue
		}
		if info, err := entry.Info(); err == nil { // it may just have been removed
			found.bytes = info.Size()
		}
		progress()
		if all = append(all, found); len(all) == only.count {
			break
		}
	}
	return all, err
}

func (d directory) remove(_ context.Context, name string) error {
	if err := os.Remove(d.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_ = os.Remove(d.path(path.Dir(name))) // fails unless that was the last file
	return nil
}

// sharesDisk reports whether the directory is in the same file system as another one.
func (d directory) sharesDisk(other string) bool {
	var own, others syscall.Stat_t
	return syscall.Stat(string(d), &own) == nil && syscall.Stat(other, &others) == nil && own.Dev == others.Dev
}
