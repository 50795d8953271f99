package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"
)

// Bounds of calls to the storage.
const (
	// CallTimeout is how long a call to the storage may make no progress.
	CallTimeout = 10 * time.Second
	// An upload gets another CallTimeout for each bufferedBytes, up to UploadTimeoutMax: its progress cannot be seen while the
	// buffers of sockets and proxies drain.
	bufferedBytes    = 512 << 10
	UploadTimeoutMax = 2 * time.Minute
	// RetryFor and RetryBrieflyFor are how long a transfer is repeated after its first failure: see Archive.
	RetryFor        = time.Minute
	RetryBrieflyFor = 3 * time.Second
	// The pause between two attempts doubles.
	retryPauseMin, retryPauseMax = 20 * time.Millisecond, 2 * time.Second
	// A download is read in chunks. One that is cut is kept if it has the least size.
	chunkBytesMin, chunkBytesMax = 64 << 10, 16 << 20
	// CallsMax is the number of calls under way. A call to a directory that hangs cannot be ended, and keeps its place.
	CallsMax = 64
	// RemoveParallel is how many files are removed at once.
	RemoveParallel = 16
)

var (
	errStalled = errors.New("the storage has not answered")
	errKept    = errors.New("the storage refuses to delete")
)

// transfer makes every call to the storage. It repeats one that stalls or fails transiently, and its error names the object.
func transfer[T any](ctx context.Context, a *Archive, name string, limit time.Duration, f func(ctx context.Context, progress func()) (T, error)) (T, error) {
	patience := RetryBrieflyFor
	if a.answered.Load() && !a.hasWriter.Load() {
		patience = RetryFor
	}
	result, err := limited(ctx, a, limit, f)
	for failed, pause := time.Now(), retryPauseMin; err != nil; pause = min(2*pause, retryPauseMax) {
		if ctx.Err() != nil || !a.transient(err) || time.Since(failed) > patience {
			return result, fmt.Errorf("%s: %w", a.path(name), err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause + rand.N(pause)):
			result, err = limited(ctx, a, limit, f)
		}
	}
	a.answered.Store(true)
	return result, nil
}

func (a *Archive) transient(err error) bool {
	return errors.Is(err, errStalled) || !errors.Is(err, fs.ErrNotExist) && a.store.transient(err)
}

// do is transfer for a call without a result.
func (a *Archive) do(ctx context.Context, name string, limit time.Duration, f func(ctx context.Context, progress func()) error) error {
	_, err := transfer(ctx, a, name, limit, func(ctx context.Context, progress func()) (struct{}, error) { return struct{}{}, f(ctx, progress) })
	return err
}

// limited runs f, and gives up when it has not called progress for the time limit. f may then still be running, so it must
// hand over what it finds only by its result.
func limited[T any](ctx context.Context, a *Archive, limit time.Duration, f func(ctx context.Context, progress func()) (T, error)) (none T, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(limit, func() { cancel(fmt.Errorf("%w for %v", errStalled, limit)) })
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

// create calls write for a file of about a size, unless it exists. A name tells what the file holds, so one from another leader,
// or from an attempt whose answer was lost, is as good.
func (a *Archive) create(ctx context.Context, name string, size int64, write func(ctx context.Context, progress func()) error) error {
	limit := min(a.timeout*time.Duration(1+size/bufferedBytes), UploadTimeoutMax)
	err := a.do(ctx, name, limit, func(ctx context.Context, progress func()) error {
		if err := a.store.stat(ctx, name); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		progress()
		if err := write(ctx, progress); err != nil && a.store.stat(ctx, name) != nil {
			return err
		}
		return nil
	})
	if err == nil {
		a.recent.add(object{name, size})
	}
	return err
}

func (a *Archive) stat(ctx context.Context, name string) error {
	return a.do(ctx, name, a.timeout, func(ctx context.Context, _ func()) error { return a.store.stat(ctx, name) })
}

// put creates a small file.
func (a *Archive) put(ctx context.Context, name string, text []byte) error {
	return a.create(ctx, name, int64(len(text)), func(ctx context.Context, progress func()) error {
		return a.store.put(ctx, name, bytes.NewReader(text), int64(len(text)), progress)
	})
}

// download reads a file in chunks, each a transfer. So it goes on where it was cut, and a slow consumer causes no timeout.
type download struct {
	ctx        context.Context
	archive    *Archive
	name       string
	offset     int64 // of the next chunk
	chunkBytes int64
	chunk
}

type chunk struct {
	unread []byte
	last   bool
}

func (d *download) Read(p []byte) (n int, err error) {
	if a, offset, size := d.archive, d.offset, d.chunkBytes; len(d.unread) == 0 && !d.last {
		d.chunk, err = transfer(d.ctx, a, d.name, a.timeout, func(ctx context.Context, progress func()) (chunk, error) {
			file, err := a.store.get(ctx, d.name, offset)
			if err != nil {
				return chunk{}, err
			}
			defer file.Close()
			switch text, err := io.ReadAll(io.LimitReader(&watched{from: file, progress: progress}, size)); {
			case err != nil && len(text) < chunkBytesMin:
				return chunk{}, err
			case err != nil || int64(len(text)) == size:
				return chunk{unread: text[:len(text)-1]}, nil // S3 refuses a range that begins at the end
			default:
				return chunk{unread: text, last: true}, nil
			}
		})
		d.offset += int64(len(d.unread))
	}
	if len(d.unread) == 0 && d.last {
		return 0, io.EOF
	}
	n = copy(p, d.unread)
	d.unread = d.unread[n:]
	return n, err
}

// get reads a small file. Of a longer one, it returns the beginning.
func (a *Archive) get(ctx context.Context, name string, bytesMax int64) ([]byte, error) {
	return io.ReadAll(io.LimitReader(&download{ctx: ctx, archive: a, name: name, chunkBytes: bytesMax + 1}, bytesMax))
}

// listed returns the storage's own list, which may lack new names.
func (a *Archive) listed(ctx context.Context, folder string, only listRange) ([]object, error) {
	return transfer(ctx, a, folder, a.timeout, func(ctx context.Context, progress func()) ([]object, error) {
		return a.store.list(ctx, folder, only, progress)
	})
}

func (a *Archive) list(ctx context.Context, folder string) (names []string, err error) {
	all, err := a.objects(ctx, folder, listRange{})
	for _, o := range all {
		names = append(names, o.name)
	}
	return names, err
}

// remove removes files, and stops at the first failure. That is errKept if trying again would not help.
func (a *Archive) remove(ctx context.Context, names ...string) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(RemoveParallel)
	for _, name := range names {
		group.Go(func() error {
			if err := running.Err(); err != nil {
				return err
			}
			a.recent.forget(name)
			return a.do(running, name, a.timeout, func(ctx context.Context, _ func()) error { return a.store.remove(ctx, name) })
		})
	}
	err := group.Wait()
	if err != nil && ctx.Err() == nil && !a.transient(err) {
		return fmt.Errorf("%w %w", errKept, err)
	}
	return err
}
