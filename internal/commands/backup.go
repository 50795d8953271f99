package commands

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/internal/exit"
)

const (
	// backupStall is how long the node may send nothing before the backup is given up. It takes a snapshot of millions
	// of payments before it sends the first byte.
	backupStall   = 5 * time.Minute
	backupPartial = ".partial"
)

type backup struct {
	operator
	Out         string `help:"File to write; it must not exist. - is standard output." required:"" type:"path" placeholder:"FILE"`
	FromDataDir string `help:"Read this data directory of a stopped coordinator, and ask no node. Nothing in it is changed." type:"path" placeholder:"DIR"`
	JSON        bool   `name:"json" help:"Print JSON."`
	replayFlags
}

// Help is shown by `netbank backup --help`.
func (backup) Help() string {
	return `Examples:
  netbank backup --out /backup/netbank-$(date -u +%Y%m%dT%H%M%SZ).backup --operator-token-file /etc/netbank/operator.token
  netbank backup --out backup.nb --operator-token-file operator.token --json | jq .kekId
  kubectl exec netbank-coordinator-0 -- /netbank backup --out - > netbank.backup
  netbank backup --from-data-dir /var/lib/netbank/journal --out /backup/last-disk.backup

The node keeps serving. While the backup is written it is called FILE.partial; it gets its name once it is complete, checked and on disk. On standard
output nothing tells a part from the whole: see that the command ends with 0, and check the file with "netbank restore --dry-run".

--from-data-dir is for the last disk of a cluster that has lost its quorum. The backup has what was certainly committed. Of the rest of the log it
has only the blocks, locks and revocations, and the output lists the grants. The temporary files need as much room as the data directory.

The key-encryption key is not in the backup, and without it the secrets in the backup cannot be read. Keep a copy of the key file in another place;
the output says which key is needed.`
}

// backupResult is what `netbank backup --json` prints.
type backupResult struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
	replica.BackupHeader
	Replay *replica.Replayed `json:"replay,omitempty"` // with --from-data-dir
}

// Run fetches a backup.
func (b *backup) Run(t *terminal) error {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	messages := *t
	switch {
	case b.Out == "-" && b.JSON:
		return usage("--out - and --json both write to standard output; name a file for the backup")
	case b.FromDataDir == "" && (b.Until != "" || b.TempDir != ""):
		return usage("--until and --temp-dir are for --from-data-dir; a running node is backed up as it is now")
	case b.Out == "-":
		messages.out = t.err
	}
	var replayed *replica.Replayed
	h, err := b.save(t.out, func(to io.Writer) (replica.BackupHeader, error) {
		if b.FromDataDir == "" {
			return b.fetch(ctx, to)
		}
		r, err := b.readDirectory(ctx, to)
		replayed = &r
		return r.Header, err
	})
	if err != nil {
		return err
	}
	text, err := marshal(backupResult{File: b.Out, Bytes: h.Bytes(), BackupHeader: h, Replay: replayed})
	if err != nil {
		return err
	}
	return messages.print(b.JSON, text, func() {
		messages.say("%s: %d bytes, from node %d%s, up to journal entry %d at %s", b.Out, h.Bytes(), h.Node, inCluster(h.Cluster), h.Index, clock(h.Stamp))
		if replayed != nil {
			describeDirectory(&messages, replayed)
			return
		}
		messages.say("restoring it needs key-encryption key %s, which is not in the backup", h.KEK)
	})
}

func marshal(v any) ([]byte, error) {
	text, err := json.MarshalIndent(v, "", "  ")
	return append(text, '\n'), err
}

func inCluster(id string) string {
	if id == "" {
		return ""
	}
	return " of cluster " + id
}

func clock(at journal.Millis) string { return local(at.Time()) }

// save has the backup written to a partial file, and renames that once it is on disk. Instead it can use standard output.
func (b *backup) save(stdout io.Writer, write func(io.Writer) (replica.BackupHeader, error)) (replica.BackupHeader, error) {
	var none replica.BackupHeader
	if b.Out == "-" {
		return write(stdout)
	}
	if _, err := os.Lstat(b.Out); err == nil {
		return none, usage("--out %s exists already; name another file", b.Out)
	}
	partial := b.Out + backupPartial
	file, err := os.OpenFile(partial, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return none, usage("--out: %w", err)
	}
	defer file.Close()
	if !lockExclusive(file) {
		return none, usage("another 'netbank backup' is writing %s; wait for it, or name another file", partial)
	}
	// An interrupted backup may have left data, and a file with another mode.
	header, err := none, errors.Join(file.Truncate(0), file.Chmod(0o600))
	if err == nil {
		header, err = write(file)
	}
	if err == nil {
		err = syncAndRename(file, b.Out)
	}
	if err != nil {
		err = errors.Join(fmt.Errorf("no backup was made: %w", err), os.Remove(partial))
	}
	return header, err
}

// lockExclusive locks the partial file. It fails if another process has the lock, or has renamed or removed the file between
// opening and locking.
func lockExclusive(file *os.File) bool {
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return false
	}
	locked, err := file.Stat()
	if err != nil {
		return false
	}
	named, err := os.Lstat(file.Name())
	return err == nil && os.SameFile(locked, named)
}

// syncAndRename syncs the file and renames it.
func syncAndRename(file *os.File, name string) error {
	if err := file.Sync(); err != nil {
		return err
	}
	if _, err := os.Lstat(name); err == nil {
		return fmt.Errorf("%s was created by somebody else in the meantime; name another file", name)
	}
	if err := os.Rename(file.Name(), name); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// fetch downloads the backup and checks it while it is written.
func (b *backup) fetch(ctx context.Context, to io.Writer) (replica.BackupHeader, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	body, err := b.open(ctx, "/api/v1/backup", cancel)
	if err != nil {
		return replica.BackupHeader{}, err
	}
	defer body.Close()
	header, err := receive(body, to)
	if body.stalled.Load() {
		err = fmt.Errorf("the node has sent nothing for %v; look at its log and its disk, then repeat the command", backupStall)
	}
	return header, err
}

// receive writes a backup and checks it. It distinguishes a full disk from a damaged backup.
func receive(from io.Reader, to io.Writer) (replica.BackupHeader, error) {
	writing := &errWriter{to: to}
	header, err := replica.CheckBackup(io.TeeReader(from, writing))
	switch {
	case errors.Is(writing.err, syscall.ENOSPC):
		return header, fmt.Errorf("%w; the backup needs %d bytes: free some space, or name a file on another disk", writing.err, header.Bytes())
	case writing.err != nil:
		return header, writing.err
	case err != nil:
		return header, fmt.Errorf("%w; repeat the command, and if it fails again, look at the node's log and its disk", err)
	}
	return header, nil
}

// errWriter is a writer that remembers its error.
type errWriter struct {
	to  io.Writer
	err error
}

func (k *errWriter) Write(p []byte) (int, error) {
	n, err := k.to.Write(p)
	if err != nil {
		k.err = err
	}
	return n, err
}

// reply is a response body with a timeout for each read.
type reply struct {
	io.ReadCloser
	header  http.Header
	timer   *time.Timer
	stalled *atomic.Bool
}

func (r *reply) Read(p []byte) (int, error) {
	r.timer.Reset(backupStall)
	return r.ReadCloser.Read(p)
}

func (r *reply) Close() error {
	r.timer.Stop()
	return r.ReadCloser.Close()
}

// open starts a request whose answer may take long. cancel is called if nothing arrives for backupStall.
func (o *operator) open(ctx context.Context, path string, cancel func()) (*reply, error) {
	stalled := new(atomic.Bool)
	timer := time.AfterFunc(backupStall, func() {
		stalled.Store(true)
		cancel()
	})
	resp, err := o.send(ctx, http.MethodGet, path, nil)
	if err != nil {
		timer.Stop()
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		timer.Stop()
		defer resp.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<16))
		return nil, refusalOf(resp.StatusCode, text)
	}
	return &reply{resp.Body, resp.Header, timer, stalled}, nil
}

func usage(format string, args ...any) error { return exit.Usage(format, args...) }
