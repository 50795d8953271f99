package reconcile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"netbank/frontend/money"
	"netbank/frontend/record"
)

// The required columns, in the order of record.Row.At.
const (
	atReference = iota
	atAmount
	atCurrency
	atState
)

// column is a column of the file.
type column struct {
	name string
	role
	sided  bool    // its words may be sides of the account
	survey *survey // nil: its values are of no concern
}

// tableReader reads the lines of a table into a File.
type tableReader struct {
	*File
	table   *record.Table
	row     record.Row
	header  []string // of which columns were made
	columns []column
	timeAt  []string // the names of the columns with dates and times
	surveys []*survey
	states  [declined]int // how many lines have each
}

func (f *File) readTable(r io.Reader) error {
	references := record.Column{"reference", "rrn", "retrieval reference number", "ref", "检索参考号", "参考号", "交易参考号", "系统参考号", "payment id"}
	if f.options.Reference != "" {
		references = record.Column{f.options.Reference}
	}
	misplaced := 0
	options := record.TableOptions{Encoding: f.options.Encoding, MinorUnits: f.options.Amounts == UnitMinor, Title: func(cells []string, line int) {
		if misplaced == 0 && slices.ContainsFunc(cells, hasReference) && slices.ContainsFunc(cells, isState) {
			misplaced = line
		}
	}}
	table, err := record.OpenTable(r, options, references,
		record.Column{"amount", "交易金额", "金额", "transaction amount", "发生额"},
		record.Column{"currency", "ccy", "币种", "交易币种", "transaction currency", "currency code", "币别", "货币", "货币代码"},
		record.Column{"state", "status", "交易状态", "状态", "transaction status", "交易结果", "处理状态", "result"},
	)
	if errors.Is(err, record.ErrUnit) && !options.MinorUnits {
		return fmt.Errorf("%w, or give --amounts minor if they are fen or cents", err)
	} else if err != nil {
		return err
	}
	defer table.Close()
	if misplaced > 0 {
		return atLine(misplaced, errors.New("it looks like a payment, but has no header above it; move it below the header"))
	}
	if above := table.HeaderLine() - 1; above > 0 {
		f.skipped.add(fmt.Sprintf("all above the header in line %d", above+1))
	}
	t := tableReader{File: f, table: table}
	for {
		header := t.row.Header
		if t.row, err = table.NextRow(); err == io.EOF {
			break
		} else if err != nil {
			return err
		}
		if header != nil && &header[0] != &t.row.Header[0] { // each header of a joined file is a new slice
			f.inPart = false
		}
		if err := t.readRow(); err != nil {
			return atLine(table.Line(), err)
		}
	}
	if f.untimed {
		for _, name := range t.timeAt {
			f.ignore(name)
		}
	}
	for _, v := range t.surveys {
		v.conclude(f, &t.states)
	}
	f.warnings = append(f.warnings, table.Warnings()...)
	return nil
}

func (t *tableReader) cell(i int) string {
	if i >= len(t.row.Cells) {
		return ""
	}
	return t.row.Cells[i]
}

func (t *tableReader) required(n int) string { return t.cell(t.row.At[n]) }

// longNumber may be an account's.
var longNumber = regexp.MustCompile(`\d{13,}`)

func shown(text string) string { return fmt.Sprintf("%.40q", longNumber.ReplaceAllString(text, "…")) }

func (t *tableReader) readRow() error {
	if t.isFooter() {
		t.skipped.add(fmt.Sprintf("line %d %s", t.table.Line(), shown(strings.Trim(strings.Join(t.row.Cells, ","), ","))))
		return nil
	}
	if t.row.Fault != nil {
		return t.row.Fault
	}
	t.findRoles()
	var id, original, date, clock string
	for i, c := range t.columns {
		switch c.role {
		case roleID:
			id = t.cell(i)
		case roleOriginal:
			original = t.cell(i)
		case roleDate:
			date = cmp.Or(date, t.cell(i))
		case roleTime:
			clock = cmp.Or(clock, t.cell(i))
		}
	}
	var (
		e   entry
		err error
	)
	if e.key, err = keyOf(t.required(atReference)); err != nil && !isPaymentID(id) {
		return err
	}
	if isPaymentID(id) {
		e.reference = e.key.reference()
		e.key, _ = keyOf(id)
	}
	if e.state, err = t.stateOfRow(); err != nil {
		return err
	}
	if (e.state == reversed || e.state == failedReversal) && !unremarkable(original) && !t.ofRefund() {
		if e.key, err = keyOf(original); err != nil {
			return err
		}
		e.reference = ""
	}
	if e.at = timeOf(date + " " + clock); e.at == 0 {
		e.at = timeOf(clock)
	}
	if err := t.readAmount(&e.line); err != nil {
		return err
	}
	// Lines are told apart by their numbers, also in JSON that has several on one line.
	return t.add(&e, max(t.table.Line(), t.last+1))
}

// ofRefund reports whether a row speaks of a refund. Its original is then the debit, which a reversal leaves standing.
func (t *tableReader) ofRefund() bool {
	return slices.ContainsFunc(t.row.Cells, func(cell string) bool { return meaningOf(cell)&saysRefund != 0 })
}

// hasReference reports whether a word of a cell has the form of a reference or of a payment's ID.
func hasReference(cell string) bool {
	for word := range strings.FieldsFuncSeq(cell, func(r rune) bool { return r != '-' && (r < '0' || r > '9') && (r|0x20 < 'a' || r|0x20 > 'z') }) {
		if len(word) >= referenceChars && strings.ContainsAny(word, "0123456789") {
			if _, err := keyOf(word); err == nil {
				return true
			}
		}
	}
	return false
}

func isState(cell string) bool { return meaningOf(strings.TrimSpace(cell))&^saysNothing != 0 }

// damagedReference matches what a spreadsheet or a cut leaves of a reference.
var damagedReference = regexp.MustCompile(`^\d[\dA-Za-z.,+]{5,}$`)

// isFooter reports whether a row is a total or a remark. Whatever may be a payment, however damaged, is not.
func (t *tableReader) isFooter() bool {
	reference, cells := t.required(atReference), t.row.Cells
	if hasReference(reference) {
		return false
	}
	first := slices.IndexFunc(cells, func(cell string) bool { return cell != "" })
	stated := slices.ContainsFunc(cells, isState)
	if stated && slices.ContainsFunc(cells, hasReference) {
		return false
	}
	if summing.MatchString(cells[first]) && (first == t.row.At[atReference] || !stated) {
		return true
	}
	_, priced := money.Exponent(t.currencyOf(t.required(atCurrency)))
	return !stated && !priced && !damagedReference.MatchString(reference) && !slices.ContainsFunc(cells, hasReference)
}

// filled returns the number of cells without the empty ones at the end.
func filled(cells []string) int {
	n := len(cells)
	for n > 0 && strings.TrimSpace(cells[n-1]) == "" {
		n--
	}
	return n
}

// findRoles makes the columns fit the row.
func (t *tableReader) findRoles() {
	if !slices.Equal(t.header, t.row.Header) {
		t.header, t.columns = slices.Clone(t.row.Header), nil
	}
	for i := len(t.columns); i < max(filled(t.header), filled(t.row.Cells)); i++ {
		c := column{name: fmt.Sprint("column ", i+1)}
		if i < len(t.header) && record.Simplified(t.header[i]) != "" {
			c.name = strings.TrimSpace(t.header[i])
		}
		name := record.Simplified(c.name)
		switch c.role = roleOf(name); {
		case slices.Contains(t.row.At, i):
			c.role = roleNone
		case slices.ContainsFunc(t.options.Ignore, func(ignored string) bool { return record.Simplified(ignored) == name }):
			c.role = roleNone
			t.ignore(c.name)
		case c.role == roleNone, c.role == roleReversal:
			t.ignore(c.name)
		case c.role == roleWords:
			c.sided, c.survey = kindOfEntry.MatchString(name), t.surveyOf(c)
		case c.role == roleOther, c.role == roleOutcome:
			c.survey = t.surveyOf(c)
			t.ignore(c.name)
		case (c.role == roleDate || c.role == roleTime) && len(t.timeAt) < namedMax:
			t.timeAt = append(t.timeAt, c.name)
		}
		t.columns = append(t.columns, c)
	}
}

// surveysMax bounds the columns whose values are examined.
const surveysMax = 1000

func (t *tableReader) surveyOf(c column) *survey {
	if i := slices.IndexFunc(t.surveys, func(v *survey) bool { return v.name == c.name }); i >= 0 {
		return t.surveys[i]
	}
	if len(t.surveys) == surveysMax {
		return nil
	}
	t.surveys = append(t.surveys, &survey{name: c.name, outcome: c.role == roleOutcome, telling: c.role != roleOther})
	return t.surveys[len(t.surveys)-1]
}

const ignoreIt = "give --ignore-column %.40[1]q if that column never changes what a line means"

func (c *column) refuse(cell, why string) error {
	return fmt.Errorf("the column %.40q has %s, %s; correct the export, or "+ignoreIt, c.name, shown(cell), why)
}

// stateOfRow returns what all the columns of a row say together.
func (t *tableReader) stateOfRow() (state, error) {
	word := t.required(atState)
	own := meaningOf(word)
	if own&^saysNothing == 0 {
		return absent, fmt.Errorf("the state %.24q is not known; write debited, refunded, reversed or declined", word)
	}
	const both = saysDebit | saysRefund
	var conflict error
	all := own
	for i := range t.columns {
		c, cell := &t.columns[i], t.cell(i)
		var said meaning
		switch {
		case cell == "":
			continue
		case c.role == roleFlag:
			said = flagOf(cell)
		case c.role == roleDirection:
			said, t.directed = directionIn(cell, t.options.View), true
		case c.role == roleWords:
			if said = meaningOf(cell); said == 0 && c.sided && own&both == 0 {
				said = directionIn(cell, t.options.View)
				t.directed = t.directed || said != 0
			}
			if said == 0 {
				t.ignore(c.name)
				continue
			}
			if own&saysRefund != 0 && said&saysDebit != 0 { // a purchase that is refunded
				continue
			}
		default:
			continue
		}
		if said == 0 {
			return absent, c.refuse(cell, "which is not known")
		}
		if all |= said; all&both == both && conflict == nil {
			conflict = c.refuse(cell, "which contradicts another column about debit or refund (with --view payee, credits are payments)")
		}
	}
	s := debited
	switch {
	case all&saysDeclined != 0 && all&saysReversed != 0:
		return failedReversal, nil
	case all&saysDeclined != 0:
		return declined, nil
	case all&saysReversed != 0: // its direction may be its own or that of its original
		s = reversed
	case conflict != nil:
		return absent, conflict
	case all&saysRefund != 0:
		s = refunded
	}
	return s, t.checkUnread(s)
}

// checkUnread refuses a row if a column that is not read contradicts its state, and surveys the others.
func (t *tableReader) checkUnread(s state) error {
	t.states[s]++
	for i := range t.columns {
		switch c, cell := &t.columns[i], t.cell(i); {
		case c.role == roleOutcome && failure.MatchString(cell), c.role == roleReversal && s.posted() && !unremarkable(cell):
			return c.refuse(cell, fmt.Sprintf("which may mean that the line is not %v", s))
		case c.survey != nil:
			c.survey.add(cell, s, t.table.Line())
		}
	}
	return nil
}

func (t *tableReader) currencyOf(cell string) string {
	code := strings.ToUpper(cell)
	if n, err := strconv.ParseUint(code, 10, 10); err == nil && t.options.Currency != nil {
		return cmp.Or(t.options.Currency(int(n)), code)
	}
	return cmp.Or(currencyNames[code], code)
}

func (t *tableReader) readAmount(l *line) (err error) {
	amount, currency := t.required(atAmount), t.currencyOf(t.required(atCurrency))
	if !l.state.posted() && amount == "" {
		return nil
	}
	number, places := withoutCurrency(amount, currency), placesOf(currency)
	if t.options.Amounts == UnitMinor {
		number, places = amount, 0
	}
	if l.minor, err = t.table.Decimal(number, places); err != nil {
		return fmt.Errorf("the amount %.24q %w", amount, err)
	}
	if l.minor < 0 && l.state == debited {
		return fmt.Errorf("the amount %.24q of a debit is negative; write it without a sign, and give a reversal the state reversed", amount)
	}
	return l.price(amount, currency)
}
