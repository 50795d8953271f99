package staging

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"netbank/internal/exit"
)

const (
	// manifestName marks a folder as drive's, and lists what drive has put there, so that the next run can remove what a
	// killed one has left. It stays, empty, beside a tester's results.
	manifestName = ".netbank-drive"
	// draftName is where the files are written before their names are known.
	draftName = manifestName + ".new"
)

// outFolder is the folder of --out, which drive shares with a tester's own files.
type outFolder struct {
	dir      string
	made     bool     // by this run
	manifest *os.File // locked while the run lasts
}

// claimOutFolder takes a folder that is new, empty or an earlier run's, and makes it private.
func claimOutFolder(dir string) (*outFolder, error) {
	refuse := func(why error) (*outFolder, error) {
		return nil, exit.Usage("--out %s: %w; name a new or empty folder", shown(dir), why)
	}
	entries, err := os.ReadDir(dir)
	o := &outFolder{dir: dir, made: errors.Is(err, fs.ErrNotExist)}
	if o.made {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return refuse(errors.Unwrap(err))
	}
	if _, err := os.Lstat(o.path(manifestName)); err != nil && len(entries) > 0 {
		return refuse(fmt.Errorf("it has files that drive has not written, such as %q", entries[0].Name()))
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return refuse(errors.Unwrap(err))
	}
	if o.manifest, err = os.OpenFile(o.path(manifestName), os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NOFOLLOW, 0o600); err != nil {
		return refuse(err)
	}
	if lockedByAnother(o.manifest) {
		o.manifest.Close()
		return refuse(errors.New("another run is using it"))
	}
	if err := o.clear(); err != nil {
		o.manifest.Close()
		return refuse(err)
	}
	return o, nil
}

func (o *outFolder) path(name string) string { return filepath.Join(o.dir, name) }

// fill moves what write puts into a folder to this one. It replaces nothing.
func (o *outFolder) fill(write func(dir string) error) error {
	draft := o.path(draftName)
	if err := os.Mkdir(draft, 0o700); err != nil {
		return err
	}
	if err := write(draft); err != nil {
		return err
	}
	entries, err := os.ReadDir(draft)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		path := o.path(entry.Name())
		if _, err := os.Lstat(path); err == nil {
			return exit.Usage("drive would overwrite %s, which it has not written; move that away", shown(path))
		}
		if _, err := fmt.Fprintln(o.manifest, entry.Name()); err != nil {
			return err
		}
		if err := os.Rename(filepath.Join(draft, entry.Name()), path); err != nil {
			return err
		}
	}
	return os.Remove(draft)
}

// clear removes what the manifest lists.
func (o *outFolder) clear() error {
	listed, err := os.ReadFile(o.path(manifestName))
	for _, name := range append(strings.Fields(string(listed)), draftName) {
		if inside := filepath.IsLocal(name) && filepath.Clean(name) != "."; inside {
			err = cmp.Or(err, os.RemoveAll(o.path(name)))
		}
	}
	if err != nil {
		return err
	}
	return o.manifest.Truncate(0)
}

// release leaves only the tester's own files.
func (o *outFolder) release() error {
	defer o.manifest.Close()
	if err := o.clear(); err != nil && !errors.Is(err, fs.ErrNotExist) { // the tester may have deleted the folder
		return err
	}
	if entries, _ := os.ReadDir(o.dir); len(entries) == 1 && os.Remove(o.path(manifestName)) == nil && o.made {
		return os.Remove(o.dir)
	}
	return nil
}
