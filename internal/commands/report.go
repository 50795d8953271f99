package commands

import (
	"net/http"
	"net/url"
	"os"
	"strconv"

	"netbank/frontend/report"
)

type reportCommand struct {
	operator
	Month    string  `arg:"" optional:"" help:"The month, such as 2026-11. Default: the present one."`
	Partner  *uint32 `help:"Only this partner's figures, as the partner gets them." placeholder:"ID"`
	Format   string  `help:"text (a summary), json, csv or html." enum:"text,json,csv,html" default:"text"`
	Language string  `help:"Language of text, csv and html: en or zh." enum:"en,zh" default:"en"`
	Out      string  `help:"Write to this file instead of standard output." type:"path" placeholder:"FILE"`
}

// Help is what `netbank report --help` says first.
func (*reportCommand) Help() string {
	return `Examples:
  netbank report 2026-11
  netbank report 2026-11 --partner 1 --format html --language zh --out report-2026-11.html
  netbank report 2026-11 --format csv --out report-2026-11.csv

A payment counts in the month in which it ends, in the bank's time zone. Five minutes after its end a month is closed, and its figures never change.
The HTML is one file with charts, to print or to send. The CSV opens in Excel. Without --partner, the report shows every partner's figures.`
}

// Run prints or saves the report.
func (c *reportCommand) Run(t *terminal) error {
	month, err := c.month()
	if err != nil {
		return err
	}
	query := url.Values{"format": {c.Format}, "lang": {c.Language}}
	if c.Partner != nil {
		query.Set("partner", strconv.FormatUint(uint64(*c.Partner), 10))
	}
	text, err := c.call(http.MethodGet, "/api/v1/reports/"+month.String()+"?"+query.Encode(), nil)
	switch {
	case err != nil:
		return err
	case c.Out == "":
		_, err = t.out.Write(text)
		return err
	}
	if err := os.WriteFile(c.Out, text, 0o600); err != nil {
		return usage("--out: %w", err)
	}
	return nil
}

// month asks the node for the present month, because this machine may be in another time zone.
func (c *reportCommand) month() (report.Month, error) {
	if c.Month != "" {
		month, err := report.ParseMonth(c.Month)
		if err != nil {
			return 0, usage("%w", err)
		}
		return month, nil
	}
	text, err := c.call(http.MethodGet, "/api/v1/reports", nil)
	if err != nil {
		return 0, err
	}
	var index report.Index
	if err := decodeAnswer(text, &index); err != nil {
		return 0, err
	}
	if len(index.Months) == 0 {
		return 0, usage("the node lists no month; name one, such as 2026-11")
	}
	return index.Months[0], nil
}
