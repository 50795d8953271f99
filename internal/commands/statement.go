package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"netbank/cluster/journal"
	"netbank/frontend/ops"
)

type statementCommand struct {
	operator
	Date     string  `arg:"" help:"The day in the bank's time zone, such as 2026-11-11."`
	Partner  *uint32 `help:"Only this partner's lines, as the partner gets them." placeholder:"ID"`
	Format   string  `help:"camt.053-booked is for accounting programs, and needs --partner and --currency; camt.053 has every line." enum:"csv,json,camt.053-booked,camt.053" default:"csv"`
	Currency string  `help:"The currency of camt.053-booked, such as CNY." placeholder:"CODE"`
	Out      string  `help:"Write to this file instead of standard output. It is replaced only by a whole statement." type:"path" placeholder:"FILE"`
}

// Help is what `netbank statement --help` says first.
func (*statementCommand) Help() string {
	return `Examples:
  netbank statement 2026-11-11 --out 2026-11-11.csv
  netbank statement 2026-11-11 --partner 1 --format camt.053-booked --currency CNY --out 2026-11-11.xml
  netbank statement 2026-11-11 --format json | jq .totals

Lists every payment, debit and refund of a day that moved money or is in doubt, with totals by currency. Standard error says whether the day is final.
A final day never changes: what becomes known later is a correction in the statement of that later day. Without --partner, all partners are listed.`
}

// statementNotes explain each status of a statement.
var statementNotes = map[string]string{
	"open":       "the day is not closed, so its lines can still change",
	"final":      "it will not change",
	"incomplete": "it may lack payments, because statements began on this day, or a restore has lost a part of it",
}

// Run prints or saves the statement as the node sends it.
func (c *statementCommand) Run(t *terminal) error {
	if _, err := journal.ParseDay(c.Date); err != nil {
		return usage("not a date: %.40q; write it like 2026-11-11", c.Date)
	}
	query := url.Values{"format": {c.Format}}
	if booked := c.Format == "camt.053-booked"; booked != (c.Currency != "") || booked && c.Partner == nil {
		return usage("only camt.053-booked is about one currency, and it needs a partner too; write --format camt.053-booked --partner 1 --currency CNY")
	} else if booked {
		query.Set("currency", strings.ToUpper(c.Currency))
	}
	if c.Partner != nil {
		query.Set("partner", strconv.FormatUint(uint64(*c.Partner), 10))
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	body, err := c.open(ctx, "/api/v1/statements/"+c.Date+"?"+query.Encode(), cancel)
	if err != nil {
		return err
	}
	defer body.Close()
	if err := c.save(t.out, body); err != nil {
		return err
	}
	status := body.header.Get(ops.HeaderStatementStatus)
	fmt.Fprintf(t.err, "The statement of %s is %s: %s.\n", c.Date, status, statementNotes[status])
	return nil
}

func (c *statementCommand) save(stdout io.Writer, body io.Reader) error {
	receive := func(to io.Writer) error {
		if _, err := io.Copy(to, body); err != nil {
			return fmt.Errorf("the statement has broken off: %w; repeat the command", err)
		}
		return nil
	}
	if c.Out == "" || c.Out == "-" {
		return receive(stdout)
	}
	if was, err := os.Stat(c.Out); err == nil && !was.Mode().IsRegular() {
		return usage("--out %s is not a regular file; name one, or leave --out out for standard output", c.Out)
	}
	partial, err := os.CreateTemp(filepath.Dir(c.Out), "."+filepath.Base(c.Out)+".*")
	if err != nil {
		return usage("--out: %w", err)
	}
	defer os.Remove(partial.Name()) // unless it was renamed
	if err := errors.Join(receive(partial), partial.Sync(), partial.Close()); err != nil {
		return err
	}
	return os.Rename(partial.Name(), c.Out)
}
