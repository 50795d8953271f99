package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"netbank/cluster/kek"
)

// Bounds of calls to the storage.
const (
	// CallTimeout is how long a call to the storage may make no progress.
	CallTimeout = 10 * time.Second
	// SnapshotTimeout is the same for a snapshot, of which S3 gets large pieces at once.
	SnapshotTimeout = 2 * time.Minute
	// CallsMax is the number of calls under way. A call to a directory that hangs cannot be ended, and keeps its place.
	CallsMax = 64
)

// S3 says how to reach an archive in S3. The struct tags define the flags.
type S3 struct {
	Endpoint    string `name:"archive-endpoint" help:"URL of the S3 service, such as https://s3.eu-central-1.amazonaws.com. Default: AWS_ENDPOINT_URL." group:"Archive:"`
	Region      string `name:"archive-region" help:"Region of the bucket. Default: AWS_REGION, or what the service says." group:"Archive:"`
	Credentials string `name:"archive-credentials" help:"File with the keys for S3, in the format of ~/.aws/credentials. Default: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY." type:"path" group:"Archive:"`
}

// storage holds files under names with slashes. Its errors for a missing file match fs.ErrNotExist.
type storage interface {
	// prepare checks that files can be written. With create, it may begin a new archive.
	prepare(create bool) error
	// put stores a file durably. Readers see all of it or nothing.
	put(ctx context.Context, name string, body io.Reader, size int64) error
	get(ctx context.Context, name string) (io.ReadCloser, error)
	// list passes the names of the files and folders directly in a folder. A missing folder has none.
	list(ctx context.Context, folder string, found func(name string)) error
	remove(ctx context.Context, name string) error
}

// Archive is the archive at one location. It is safe for concurrent use.
type Archive struct {
	location string
	store    storage
	key      *kek.Key
	calls    chan struct{}
	timeout  time.Duration // CallTimeout, except in tests
}

// IsLocation reports whether a name is that of a directory or of a place in S3, and so not of a backup file.
func IsLocation(name string) bool {
	if strings.Contains(name, "://") {
		return true
	}
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// Open returns the archive in a directory or at s3://bucket/prefix, without calling the storage. key may be nil if no part
// is to be read or written.
func Open(location string, s3 S3, key *kek.Key) (a *Archive, err error) {
	a = &Archive{location: strings.TrimRight(location, "/"), key: key, calls: make(chan struct{}, CallsMax), timeout: CallTimeout}
	scheme, rest, remote := strings.Cut(location, "://")
	switch {
	case remote && strings.EqualFold(scheme, "s3"):
		a.store, err = openBucket(rest, s3)
	case remote || location == "" || strings.HasPrefix(location, "s3:"):
		err = errors.New("the archive must be a directory or s3://bucket/prefix; the URL of an S3 service belongs in --archive-endpoint")
	default:
		a.location, err = filepath.Abs(location)
		a.store = directory(a.location)
	}
	if err != nil {
		return nil, err
	}
	return a, nil
}

// String returns the location.
func (a *Archive) String() string { return a.location }

// Within reports whether the archive is a directory, or is in it.
func (a *Archive) Within(dir string) bool {
	absolute, err := filepath.Abs(dir)
	return dir != "" && err == nil && strings.HasPrefix(a.location+"/", absolute+"/")
}

// path returns the name of a file as operators find it.
func (a *Archive) path(name string) string { return a.location + "/" + name }

// limited runs f, and gives up when it has not called progress for the time limit. f may then still be running, so it must
// hand over what it finds only by its result.
func limited[T any](ctx context.Context, a *Archive, limit time.Duration, f func(ctx context.Context, progress func()) (T, error)) (none T, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(limit, func() { cancel(fmt.Errorf("%s has not answered for %v", a, limit)) })
	defer timer.Stop()
	select {
	case a.calls <- struct{}{}:
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
	var result T
	done := make(chan error, 1)
	go func() {
		defer func() { <-a.calls }()
		var err error
		result, err = f(ctx, func() { timer.Reset(limit) })
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil && ctx.Err() != nil {
			return none, context.Cause(ctx)
		}
		return result, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// do is limited for a call without a result.
func (a *Archive) do(ctx context.Context, limit time.Duration, f func(ctx context.Context, progress func()) error) error {
	_, err := limited(ctx, a, limit, func(ctx context.Context, progress func()) (struct{}, error) { return struct{}{}, f(ctx, progress) })
	return err
}

// watched reports the progress of a reader, and remembers its failure, which is not damage of what it reads.
type watched struct {
	from     io.Reader
	progress func()
	err      error
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.from.Read(p)
	w.progress()
	if err != nil && err != io.EOF {
		w.err = err
	}
	return n, err
}

func (a *Archive) put(ctx context.Context, name string, text []byte) error {
	return a.do(ctx, a.timeout, func(ctx context.Context, _ func()) error {
		return a.store.put(ctx, name, bytes.NewReader(text), int64(len(text)))
	})
}

// get reads a small file. Of a longer one, it returns the beginning.
func (a *Archive) get(ctx context.Context, name string, bytesMax int64) ([]byte, error) {
	return limited(ctx, a, a.timeout, func(ctx context.Context, progress func()) ([]byte, error) {
		file, err := a.store.get(ctx, name)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		return io.ReadAll(io.LimitReader(&watched{from: file, progress: progress}, bytesMax))
	})
}

func (a *Archive) list(ctx context.Context, folder string) ([]string, error) {
	return limited(ctx, a, a.timeout, func(ctx context.Context, progress func()) (names []string, err error) {
		err = a.store.list(ctx, folder, func(name string) {
			names = append(names, name)
			progress()
		})
		return names, err
	})
}

func (a *Archive) remove(ctx context.Context, name string) error {
	return a.do(ctx, a.timeout, func(ctx context.Context, _ func()) error { return a.store.remove(ctx, name) })
}
