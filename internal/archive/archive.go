package archive

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"netbank/cluster/kek"
)

// S3 says how to reach an archive in S3. The struct tags define the flags.
type S3 struct {
	Endpoint      string `name:"archive-endpoint" help:"URL of the S3 service, such as https://s3.eu-central-1.amazonaws.com. Default: AWS_ENDPOINT_URL." group:"Archive:" placeholder:"URL"`
	Region        string `name:"archive-region" help:"Region of the bucket. Default: AWS_REGION, or what the service says." group:"Archive:"`
	Credentials   string `name:"archive-credentials" help:"File with the keys for S3, in the format of ~/.aws/credentials. Default: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY." type:"path" group:"Archive:"`
	VirtualHosted bool   `name:"archive-virtual-hosted" help:"Put the bucket's name into the host name, not into the path. Some services, such as Tencent COS, require it." group:"Archive:"`

	// CurrentKeys, unless it is nil, is asked for each request, in place of the file and the environment.
	CurrentKeys KeySource `kong:"-" json:"-"`
}

// storage holds files under names with slashes. Its errors for a missing file match fs.ErrNotExist.
type storage interface {
	// prepare checks that files can be written. With create, it may begin a new archive.
	prepare(create bool) error
	// put stores a file durably. Readers see all of it or nothing.
	put(ctx context.Context, name string, body io.Reader, size int64, progress func()) error
	// stat returns nil if a file exists.
	stat(ctx context.Context, name string) error
	// get reads a file from an offset within it.
	get(ctx context.Context, name string, offset int64) (io.ReadCloser, error)
	// list returns the files and folders directly in a folder, by name. A missing folder has none.
	list(ctx context.Context, folder string, only listRange, progress func()) ([]object, error)
	remove(ctx context.Context, name string) error
	// transient reports whether a call that has failed may succeed when it is repeated.
	transient(err error) bool
}

// object is a file or a folder in a list.
type object struct {
	name  string
	bytes int64
}

// listRange limits a list to the first names after a given one. Its zero value lists all.
type listRange struct {
	after string
	count int
}

// Archive is the archive at one location. It is safe for concurrent use.
type Archive struct {
	location string
	store    storage
	key      *kek.Key
	calls    chan struct{}
	timeout  time.Duration // CallTimeout, except in tests
	watch    time.Duration // WatchFor, except in tests
	recent   recentWrites
	// A failed transfer is tried for RetryFor only if the storage has answered before, and no Writer waits to report the failure.
	answered, hasWriter atomic.Bool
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
	a = &Archive{location: strings.TrimRight(location, "/"), key: key, calls: make(chan struct{}, CallsMax), timeout: CallTimeout, watch: WatchFor}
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
