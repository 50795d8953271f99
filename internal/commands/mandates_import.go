package commands

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/ops"
	"netbank/frontend/record"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

type mandatesImport struct {
	operator
	importFile
}

// Help is what `netbank mandates import --help` says first.
func (*mandatesImport) Help() string {
	return `Examples:
  netbank mandates import --template > agreements.csv
  netbank mandates import agreements.xlsx --dry-run
  netbank mandates import agreements.xlsx --reason "from the old system, ticket 4711" > mandates.csv

Puts agreements into force that customers have signed elsewhere. Import their customers and partners first. No customer gets a message, and no
partner a webhook. Standard output is a CSV file with the mandateId of each agreement; everything else goes to standard error.

Each agreement number is imported once, for good. So an import that was interrupted can simply be repeated, and revives no revoked mandate.
An import ends no mandate; it names those that are still in force although the file has them as cancelled.

Where approval is on, the first run only asks for it. The second operator checks the file with --dry-run, compares the digest, and approves.
Then run the command again, within 24 hours.

Exit codes: 0 no record is rejected; 1 some are; 64 the file cannot be read; 75 the import waits for approval, or must be repeated.`
}

// mandateTally is the result of one pass over a file.
type mandateTally struct {
	byStatus  map[string]int
	blocked   int
	shortened int
	faults    record.Faults
}

// Run checks the file, has it allowed, and imports it.
func (i *mandatesImport) Run(t *terminal) error {
	in, err := i.openFile(t, ops.MandatesTemplate)
	if in == nil {
		return err
	}
	defer in.Close()
	if !i.DryRun && strings.TrimSpace(i.Reason) == "" {
		return usage("--reason is missing; say for the audit log where the agreements come from, or check the file with --dry-run")
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(importMemoryLimit))
	file, err := ops.ReadMandates(in, i.options())
	if err != nil {
		return i.unreadable(err)
	}
	defer file.Close()
	t.printNames(file.Batch)
	for _, warning := range file.Warnings {
		fmt.Fprintf(t.err, "netbank: warning: %s\n", warning)
	}
	fmt.Fprintf(t.err, "agreements %d, digest %s\n", file.Link().Count, file.Link().Digest)
	mapping := io.Discard
	if i.DryRun {
		mapping = t.out
	}
	before, err := i.pass(t, file, true, mapping)
	if err == nil {
		err = i.warnOfCancelled(t, file.Cancelled)
	}
	news := before.byStatus["new"]
	switch {
	case err != nil:
		return err
	case i.DryRun:
		return before.report(t, file, "%d can be imported", news, "; nothing was changed")
	case i.Strict && before.faults.Count+file.Faults.Count > 0:
		return before.report(t, file, "%d can be imported", news, "; nothing was changed, because of --strict")
	case news > 0:
		var allowed ops.Change
		if err := i.post("/api/v1/mandate-imports", ops.MandateImportRequest{File: file.Link(), Reason: i.Reason}, &allowed); err != nil {
			return err
		}
		if allowed.Waits {
			t.printWarnings(&allowed)
			rejected := before.report(t, file, "%d can be imported", news, "")
			waits := fmt.Errorf("nothing is imported yet. %s Then repeat this command", allowed.Effect[len(allowed.Effect)-1])
			return &exit.Error{Code: exitNotNow, Err: errors.Join(rejected, waits)}
		}
	}
	after, err := i.pass(t, file, news == 0, t.out)
	if err != nil {
		return &exit.Error{Code: cli.Code(err), Err: fmt.Errorf("%w. The output is incomplete; repeat the command, which imports no agreement twice", err)}
	}
	imported := max(after.byStatus["in-force"]-before.byStatus["in-force"], 0)
	after.byStatus["in-force"] -= imported
	return after.report(t, file, "imported %d", imported, "")
}

// pass has a node check or import every page, and writes the mandateId of each agreement that is not rejected.
func (i *mandatesImport) pass(t *terminal, file *ops.MandateFile, dry bool, mapping io.Writer) (*mandateTally, error) {
	sum := &mandateTally{byStatus: map[string]int{}, faults: record.Faults{Keep: ops.ImportErrorsMax}}
	node, err := i.choose(context.Background())
	if err != nil {
		return sum, err
	}
	defer node.client.CloseIdleConnections()
	path, p := "/api/v1/mandate-imports/pages", &progress{to: t.err, live: t.live, verb: "imported", lines: file.Count}
	if dry {
		path, p.verb = path+"?dryRun=1", "checked"
	}
	p.begin(time.Now())
	defer p.end()
	out, done := csv.NewWriter(mapping), 0
	_ = out.Write([]string{"agreement", "partner", "mandateId", "status"}) // Error has what fails
	err = file.Pages(func(page *ops.MandatePage, places []record.Place) error {
		lines, err := i.sendPage(node, path, page)
		for n, line := range lines {
			if line.Error != "" {
				sum.faults.Add(places[n], fmt.Errorf("agreement %s: %s", line.Agreement, line.Error))
				continue
			}
			if err := file.CheckNew(line.Agreement); err != nil && line.Status == "new" {
				return i.unreadable(&record.LineError{Place: places[n], Err: err})
			}
			if line.Shortened {
				sum.shortened++
			}
			if sum.byStatus[line.Status]++; line.Blocked {
				sum.blocked++
			}
			_ = out.Write([]string{line.Agreement, strconv.Itoa(int(line.Partner)), line.ID, line.Status})
		}
		done += len(lines)
		p.show(time.Now(), done-sum.faults.Count, sum.faults.Count)
		out.Flush()
		return errors.Join(err, out.Error())
	})
	if out.Flush(); err == nil {
		err = out.Error()
	}
	return sum, err
}

// warnOfCancelled names the mandates that can still be debited although the file says that their agreements are not in force.
func (i *mandatesImport) warnOfCancelled(t *terminal, numbers []string) error {
	if len(numbers) == 0 {
		return nil
	}
	node, err := i.choose(context.Background())
	if err != nil {
		return err
	}
	defer node.client.CloseIdleConnections()
	for _, number := range numbers {
		m, err := i.findMandate(node, journal.ImportedID(number))
		if err != nil {
			return err
		}
		if m.State == journal.MandateInForce.String() {
			fmt.Fprintf(t.err, "netbank: warning: agreement %s is still in force here, whatever the file says; end it with `netbank mandates revoke %s --reason \"cancelled\"`\n",
				m.Agreement, m.ID)
		}
	}
	return nil
}

// findMandate returns the zero value if there is no such mandate.
func (i *mandatesImport) findMandate(node endpoint, id journal.MandateID) (m ops.Mandate, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), changeTimeout)
	defer cancel()
	resp, err := i.sendTo(ctx, node, http.MethodGet, "/api/v1/mandates/"+id.String(), nil)
	text, err := successOf(resp, err)
	if err == nil {
		err = decodeAnswer(text, &m)
	} else if resp != nil && resp.StatusCode == http.StatusNotFound {
		err = nil
	}
	return m, err
}

func (i *mandatesImport) sendPage(node endpoint, path string, page *ops.MandatePage) ([]ops.ImportedMandate, error) {
	body, err := json.Marshal(page)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), changeTimeout)
	defer cancel()
	text, err := successOf(i.sendTo(ctx, node, http.MethodPost, path, bytes.NewReader(body)))
	var result ops.ImportedMandates
	if err == nil {
		err = decodeAnswer(text, &result)
	}
	return result.Lines[:min(len(result.Lines), len(page.Lines))], err
}

// report prints the summary, or returns it with the rejected lines.
func (sum *mandateTally) report(t *terminal, file *ops.MandateFile, format string, n int, end string) error {
	if sum.blocked > 0 {
		fmt.Fprintf(t.err, "netbank: warning: agreements of blocked or frozen customers: %d; their debits are rejected until the block ends\n", sum.blocked)
	}
	if sum.shortened > 0 {
		fmt.Fprintf(t.err, "netbank: warning: agreements that run longer than a mandate may: %d; their mandates end %d months after their first import\n",
			sum.shortened, journal.MandateMonthsMax)
	}
	summary := fmt.Sprintf(format, n)
	rejected := file.Faults.Count + sum.faults.Count
	for _, part := range []struct {
		what string
		n    int
	}{{"already in force", sum.byStatus["in-force"]}, {"ended and not revived", sum.byStatus["ended"]}, {"rejected", rejected}} {
		if part.n > 0 {
			summary += fmt.Sprintf(", %s %d", part.what, part.n)
		}
	}
	if rejected > 0 {
		return fmt.Errorf("%s%s:\n  %s", summary, end, strings.Join(withRest(slices.Concat(file.Faults.Texts(), sum.faults.Texts()), rejected), "\n  "))
	}
	fmt.Fprintln(t.err, summary+end)
	return nil
}
