package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/frontend/money"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

// replayFlags are those of the commands that replay a log.
type replayFlags struct {
	Until   string                   `help:"Leave out what happened after this time, such as 2026-11-11T14:30:00+08:00; without an offset, in this machine's time zone (TZ)." group:"Replaying a log:" placeholder:"TIME"`
	Undo    []journal.ProtectionKind `help:"With --until: do not keep later protections of these kinds, because they were the mistake: ${enum}." enum:"block,freeze,password,recovery,move,removal,passkey,account,new-customer,daily-limit,lock,certificate,bank-revocation,customer-revocation,partner-revocation,operator,approvals,bank-limits" group:"Replaying a log:" placeholder:"KIND"`
	TempDir string                   `help:"Directory for temporary files. Default: the one that contains the result." group:"Replaying a log:" type:"path" placeholder:"DIR"`
}

// Validate is called by kong.
func (f *replayFlags) Validate() error {
	if len(f.Undo) > 0 && f.Until == "" {
		return errors.New("--undo is about what happened after --until; add that, or leave --undo out")
	}
	return nil
}

// config returns the settings of a replay whose result will be at the path.
func (f *replayFlags) config(result string, verbose bool) (cfg replica.ReplayConfig, err error) {
	cfg = replica.ReplayConfig{Scratch: f.scratch(result), Undo: f.Undo, Writer: cli.Version(), Logger: cli.Logger(verbose)}
	if f.Until == "" {
		return cfg, nil
	}
	if err := cli.CheckZone(); err != nil {
		return cfg, err
	}
	until, err := timeFlag("--until", f.Until)
	if cfg.Until = journal.MillisOf(until); err == nil && cfg.Until <= 0 {
		err = usage("--until is %.40q; write a time after 1970, such as 2026-11-11T14:30:00+08:00", f.Until)
	}
	return cfg, err
}

// scratch returns the directory for temporary files: by default, the nearest one above the result that exists.
func (f *replayFlags) scratch(result string) string {
	if f.TempDir != "" || result == "-" {
		return cmp.Or(f.TempDir, os.TempDir())
	}
	dir := filepath.Dir(result)
	for _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist); _, err = os.Stat(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

// exactly prints a time so that --until and --from take it back unchanged.
func exactly(at journal.Millis) string { return localExact(at.Time()) }

// explainReplay adds the remedy and the exit code to an error of a replay.
func explainReplay(err error) error {
	code := cli.ExitFailure
	broken, isBroken := errors.AsType[*replica.BrokenLogError](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, replica.ErrScratch):
		code, err = exit.CodeDirectory, fmt.Errorf("%w; name a directory with room for three times the size of the journal with --temp-dir", err)
	case errors.Is(err, replica.ErrBackupNewer), errors.Is(err, replica.ErrNewer):
		code = exit.CodeNewer
	case isBroken && broken.Reached != 0:
		code = exit.CodeUsage
		err = fmt.Errorf("%w. All is whole up to entry %d: add --until %s to do without everything after that", err, broken.Index, exactly(broken.Reached))
	case errors.Is(err, replica.ErrTooEarly):
		code, err = exit.CodeUsage, fmt.Errorf("%w; name that time or a later one with --until", err)
	case errors.Is(err, replica.ErrLocked), errors.Is(err, replica.ErrDamaged), errors.Is(err, replica.ErrUnwritable):
		code = exit.CodeDirectory
	case errors.Is(err, replica.ErrNoJournal):
		code = exit.CodeUsage
	}
	return &exit.Error{Code: code, Err: err}
}

// readDirectory writes a backup of --from-data-dir.
func (b *backup) readDirectory(ctx context.Context, to io.Writer) (replica.Replayed, error) {
	cfg, err := b.config(b.Out, false)
	if err != nil {
		return replica.Replayed{}, err
	}
	replayed, err := replica.ReplayDirectory(ctx, cfg, b.FromDataDir, to)
	return replayed, explainReplay(err)
}

// describeDirectory says what a backup of a data directory lacks.
func describeDirectory(t *terminal, r *replica.Replayed) {
	t.say("restoring it needs the node's key-encryption key, which is not in the backup")
	if r.Cut {
		t.say("the rest of the log is left out, as --until says")
	}
	if tail := r.Tail; tail != nil && tail.Entries > 0 {
		t.say("left out, because they may not have been committed: the last %d entries, with %d grants", tail.Entries, len(tail.Grants))
		for _, g := range tail.Grants {
			t.say("  look for it in the core's file: %s %s, %s", g.Kind, g.Payment, money.Show(g.Minor, g.Currency))
		}
	}
	describeProtections(t.out, r.Protections)
	t.say("a node that was behind or cut off lacks all that the others committed meanwhile: check that %s is when the bank stopped", clock(r.Header.Stamp))
	t.say("if other disks or an archive are left, restore from the one with the highest journal entry")
}

// describeProtections names everybody whom the entries that were left out have protected.
func describeProtections(out io.Writer, p *replica.Protections) {
	if p == nil {
		return
	}
	fmt.Fprintf(out, "later protections in force at %s: %d\n", exactly(p.ReadTo), len(p.Found))
	for _, one := range p.Found {
		outcome := "NOT KEPT"
		if one.Kept {
			outcome = "kept"
		}
		if one.Customer != 0 {
			one.Subject += fmt.Sprint(" of customer ", one.Customer)
		}
		fmt.Fprintf(out, "  %s: %s, %s\n", outcome, one.Kind, one.Subject)
	}
	if len(p.Found) > 0 {
		fmt.Fprintln(out, "a kept recovery or removal blocks the customer; if one kind was the mistake, add --undo KIND to --until")
	}
	for _, why := range p.Unread {
		fmt.Fprintf(out, "WARNING: further protections may be lost, and must be repeated by hand: %s\n", why)
	}
}
