package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/cluster/replica"
	"netbank/cmd/internal/agent"
	"netbank/cmd/internal/cli"
	"netbank/session"
)

type restore struct {
	From    string `help:"Backup to restore; - is standard input." required:"" type:"path" placeholder:"FILE"`
	DataDir string `help:"Data directory to create; it must not exist or must be empty." required:"" type:"path" placeholder:"NEW"`
	KEKFile string `name:"kek-file" help:"Check that this is the key-encryption key that the backup needs." type:"path"`
	DryRun  bool   `help:"Check the backup and show what would happen; write nothing."`
	Accept  bool   `name:"accept-clock" help:"Restore although this machine's clock is behind the journal's time. First check that the clock is right."`
	Yes     bool   `help:"Do not ask for confirmation."`
	JSON    bool   `name:"json" help:"Print JSON."`
	Verbose bool   `help:"Also log debug messages."`
}

// Help is shown by `netbank restore --help`.
func (restore) Help() string {
	return `Examples:
  netbank restore --from /backup/netbank-20261123T020000Z.backup --data-dir /var/lib/netbank-new \
      --kek-file /etc/netbank/kek --dry-run
  netbank restore --from /backup/netbank-20261123T020000Z.backup --data-dir /var/lib/netbank-new --yes
  ssh backups cat netbank.backup | netbank restore --from - --data-dir /var/lib/netbank-new --yes

First stop every old node, and never start one again. Then restore, and start the new node with "netbank serve --data-dir NEW" and the same
key-encryption key. All other nodes, also workers, join it with new tokens and empty data directories.

Payments made after the backup are missing, although the core may have debited them. The bank says "restored, not reconciled" until
"netbank reconcile" has found them in the core's end-of-day file. Until then debits and refunds are held, because mandates that were revoked after the
backup are in force again, and sums and idempotency keys are lost. docs/backup.md has the steps.

Exit codes: 0 done; 1 the backup cannot be read; 64 the file is damaged or not a backup, or a flag is wrong; 73 the directory is not empty or cannot be
written; 78 the backup was written by a newer version of netbank.`
}

// plan is what `netbank restore --json` prints.
type plan struct {
	Done    bool   `json:"done"`
	DataDir string `json:"dataDir"`
	replica.Restored
}

// Run restores, or says what it would do.
func (r *restore) Run(t *terminal) error {
	backup, err := r.open(t)
	if err != nil {
		return err
	}
	defer backup.Close()
	check, err := r.checkKey(backup)
	if err != nil {
		return err
	}
	cfg := replica.RestoreConfig{From: backup, Name: r.name(), Dir: r.DataDir, DryRun: true, AcceptClock: r.Accept, Check: check, Logger: cli.Logger(r.Verbose)}
	if !r.DryRun && !r.Yes {
		if err := r.ask(cfg, t); err != nil {
			return err
		}
	}
	cfg.DryRun = r.DryRun
	restored, err := replica.Restore(cfg)
	if err != nil {
		return withExitCode(err)
	}
	text, err := marshal(plan{!r.DryRun, r.DataDir, restored})
	if err != nil {
		return err
	}
	return t.print(r.JSON, text, func() {
		describe(t.out, &restored)
		if r.DryRun {
			t.say("nothing was written")
			return
		}
		t.say("restored into %s; before customers use it, make sure that no old node runs or will be started again, and read docs/backup.md", r.DataDir)
		t.say("the bank is restored, not reconciled: start the node, then run `netbank reconcile FILE` with the core's end-of-day files since %s, to find the payments made after the backup", clock(restored.Stamp))
		t.say("debits and refunds are held until then: revocations, the sums of limits and refunds, and idempotency keys from after the backup are lost")
		t.say("before you reconcile, revoke again the mandates that were revoked since: `netbank mandates revoke ID --reason \"revoked after the backup\"`")
	})
}

// name is what messages call the backup.
func (r *restore) name() string {
	if r.From == "-" {
		return "standard input"
	}
	return r.From
}

// open opens the backup.
func (r *restore) open(t *terminal) (*os.File, error) {
	switch {
	case r.From != "-":
		file, err := os.Open(r.From)
		if err != nil {
			return nil, usage("--from: %w", err)
		}
		return file, nil
	case t.person:
		return nil, usage("--from - reads the backup from standard input, which is a terminal; name a file, or add < FILE")
	case !r.DryRun && !r.Yes:
		return nil, usage("--from - reads the backup from standard input, so nobody can be asked; add --yes to restore, or --dry-run to see what would happen")
	}
	file, err := r.keep(t.in)
	if err != nil {
		return nil, &agent.Error{Code: agent.ExitDirectory, Err: fmt.Errorf("the backup from standard input: %w; it is kept next to --data-dir while it is restored, so the disk needs room for it twice", err)}
	}
	return file, nil
}

// keep copies standard input to a file, because a backup is read twice. The file has no name, so nothing is left of it
// when this process ends.
func (r *restore) keep(in io.Reader) (*os.File, error) {
	dir := filepath.Dir(r.DataDir)
	for _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist); _, err = os.Stat(dir) {
		dir = filepath.Dir(dir)
	}
	file, err := os.CreateTemp(dir, "netbank-restore-")
	if err != nil {
		return nil, err
	}
	if err = os.Remove(file.Name()); err == nil {
		_, err = io.Copy(file, in)
	}
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		file.Close()
	}
	return file, err
}

// checkKey checks that --kek-file, if given, has the keys that the backup names. A backup of a data directory names none, so
// it returns a check of the secrets themselves.
func (r *restore) checkKey(backup io.Reader) (func(*journal.Machine) error, error) {
	if r.KEKFile == "" {
		return nil, nil
	}
	key, err := kek.Load(r.KEKFile)
	if err != nil {
		return nil, usage("%w", err)
	}
	header, err := replica.ReadBackupHeader(backup)
	if err != nil {
		return nil, withExitCode(fmt.Errorf("%s: %w", r.name(), err))
	}
	wrong := func(needed string) error {
		return usage("--kek-file %s has key %s, but the backup needs %s; find that key file: without it nobody can sign in",
			r.KEKFile, strings.Join(key.IDs(), " and "), needed)
	}
	for id := range strings.SplitSeq(header.KEK, ",") { // two while the key was being replaced
		if id != "" && !slices.Contains(key.IDs(), id) {
			return nil, wrong("key " + id)
		}
	}
	return func(m *journal.Machine) error {
		if roots := m.Keys(); len(roots) > 0 {
			if _, err := key.Open(session.RootKeyPurpose, roots[len(roots)-1].Sealed); err != nil {
				return wrong("another one")
			}
		}
		return nil
	}, nil
}

// ask shows what would happen and asks for confirmation.
func (r *restore) ask(cfg replica.RestoreConfig, t *terminal) error {
	restored, err := replica.Restore(cfg)
	if err != nil {
		return withExitCode(err)
	}
	if !t.person {
		return usage("cannot ask for confirmation, because standard input is not a terminal; add --yes to restore, or --dry-run to see what would happen. Nothing was written")
	}
	describe(t.err, &restored)
	return t.agree(fmt.Sprintf("Restore into %s? All old nodes must be stopped and never started again.", r.DataDir))
}

func describe(out io.Writer, r *replica.Restored) {
	h := &r.Header
	fmt.Fprintf(out, "backup of node %d%s, up to journal entry %d at %s, written by %s\n", h.Node, inCluster(h.Cluster), h.Index, clock(r.Stamp), h.Writer)
	if h.KEK != "" {
		fmt.Fprintf(out, "needs key-encryption key %s\n", strings.ReplaceAll(h.KEK, ",", " and "))
	}
	fmt.Fprintf(out, "%d partners, %d customers, %d finished payments\n", r.Partners, r.Customers, r.Finished)
	fmt.Fprintf(out, "%d payments with an unknown outcome: the node will ask the core about them\n", r.Unresolved)
	fmt.Fprintf(out, "%d unconfirmed payments and requests for mandates: they are cancelled, because they may have been confirmed after the backup\n", r.Cancelled)
	fmt.Fprintln(out, "no workers are started until an operator asks for them, because they would open the bank to customers and partners")
	if r.NodesAbove > 0 {
		fmt.Fprintf(out, "node %d is the only member; all others, also workers, must join again with empty data directories, and get numbers above %d\n", r.Node, r.NodesAbove)
	}
	fmt.Fprintf(out, "payment references continue in epoch %d\n", r.Epoch)
}

// withExitCode adds the exit code to an error of a restore.
func withExitCode(err error) error {
	if _, has := errors.AsType[*agent.Error](err); has {
		return err
	}
	code := cli.ExitFailure
	switch {
	case errors.Is(err, replica.ErrBackupNewer):
		code = agent.ExitNewer
	case errors.Is(err, replica.ErrBackup):
		code = agent.ExitUsage
		err = fmt.Errorf("%w; use another backup, or copy this one again from where it is kept. Nothing was written", err)
	case errors.Is(err, replica.ErrNotEmpty), errors.Is(err, replica.ErrUnwritable), errors.Is(err, replica.ErrLocked):
		code = agent.ExitDirectory
	case errors.Is(err, fs.ErrNotExist):
		code = agent.ExitUsage
	}
	return &agent.Error{Code: code, Err: err}
}
