package staging

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"netbank/frontend/record"
	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/setup"
	"netbank/internal/textfile"
)

const accountDigitsMax = 19 // ISO 8583, field 2

// testAccounts returns the accounts from which the test customers pay, at most one for each.
func (s *staging) testAccounts() (accounts []string, err error) {
	path, column := s.flags.Accounts, record.Column{"account", "account number", "account no", "账号", "卡号"}
	switch t := s.target; {
	case path != "":
	case t.demo != nil:
		for _, who := range t.demo.Customers {
			accounts = append(accounts, who.Accounts...)
		}
	case t.initialised != nil && t.initialised.SimulatedCore != "":
		path, column = filepath.Join(s.flags.Dir, setup.CoreFolder, "accounts.ndjson"), record.Column{"number"}
	default:
		return nil, exit.Usage("--accounts is missing; name a file with test accounts that exist in the bank's core, in a column named account")
	}
	if path != "" {
		if accounts, err = readAccounts(path, s.flags.Encoding, column, s.flags.Accounts != ""); err != nil {
			return nil, exit.Usage("%s: %w", shown(path), textfile.WithFlagRemedy(err))
		}
	}
	return accounts[:min(len(accounts), s.need.customers)], nil
}

// readAccounts reads a column of account numbers. A misread one might be somebody else's, so none that is doubtful is used.
// With oneLength, an unlabelled total or a number without its leading zeros stands out.
func readAccounts(path string, encoding textfile.Encoding, column record.Column, oneLength bool) (accounts []string, _ error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, errors.Unwrap(err) // the caller names the file
	}
	defer file.Close()
	table, err := record.OpenTable(file, record.TableOptions{Encoding: encoding, Strict: true}, column)
	if err != nil {
		return nil, err
	}
	defer table.Close()
	for len(accounts) < lab.CustomersMax {
		cells, err := table.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			return nil, err
		}
		number := strings.ReplaceAll(norm.NFKC.String(cells[0]), " ", "") // not hyphens: a date has them too
		if number == "" || len(number) > accountDigitsMax || strings.Trim(number, "0123456789") != "" {
			return nil, fmt.Errorf("line %d: an account number has 1 to %d digits and no hyphens; delete any other line, and in a spreadsheet, format the column as text", table.Line(), accountDigitsMax)
		}
		if oneLength && len(accounts) > 0 && len(number) != len(accounts[0]) {
			return nil, fmt.Errorf("line %d has %d digits, but the first account has %d; list only accounts, all of one length", table.Line(), len(number), len(accounts[0]))
		}
		accounts = append(accounts, number)
	}
	all := len(accounts)
	accounts = slices.DeleteFunc(accounts, func(number string) bool {
		return len(number) > record.ExactDigits && len(strings.TrimRight(number, "0")) <= record.ExactDigits
	})
	const rounded = "only zeros after the 15th digit, as when a spreadsheet has rounded them"
	switch {
	case all == 0:
		return nil, errors.New("it has no accounts; write one on each line below the header")
	case len(accounts) == 0:
		return nil, errors.New("all account numbers have " + rounded + "; format the column as text")
	case len(accounts) < all:
		say("%d of %d account numbers are not used, because they have %s.", all-len(accounts), all, rounded)
	}
	return accounts, nil
}
