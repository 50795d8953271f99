package partner

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"netbank/cluster/journal"
	"netbank/frontend/internal/showable"
	"netbank/frontend/money"
)

// Limits of an order. Lengths are in characters.
const (
	endToEndMax   = 35               // length of endToEndIdentification (Max35Text)
	nameMax       = 70               // length of creditorName (Max70Text)
	remittanceMax = 140              // length of remittanceInformationUnstructured (Max140Text)
	timeMax       = 35               // length of expiresAt: an RFC 3339 time with nine decimal places and an offset
	expiresAfter  = 15 * time.Minute // how long a payment can be confirmed if the order has no expiresAt
	expiresMax    = 24 * time.Hour   // how far away expiresAt may be
)

// defaultCurrencies are accepted if Config.Currencies is empty.
var defaultCurrencies = []string{"CNY", "EUR", "GBP", "JPY", "USD"}

// notProvided is what ISO 20022 messages have in the place of an endToEndIdentification that the sender has left out.
const notProvided = "NOTPROVIDED"

// order is the body of a create.
type order struct {
	seen              uint32
	endToEndID        string
	amount            string
	currency          string
	minor             int64
	creditorAccount   string
	creditorName      string
	debtorAccount     string
	remittance        string
	expiresAt         string
	expires           journal.Millis
	bookLater         time.Duration // the bank's limit; with 0, bookBy is an unknown field
	bookByText        string
	bookBy            journal.Millis
	executionDate     journal.Day
	unlessRepeated    error             // the refusal of a request whose key the journal does not know
	unstructured      string            // remittance before the other fields were joined to it
	moreRemittance    []remittanceField // the other fields for remittance information, in the order of the body
	accountCurrencies [2]string         // of creditorAccount and debtorAccount, where they have one
}

// The fields of an order, as bits of order.seen. Each may occur once.
const (
	fieldEndToEnd = 1 << iota
	fieldInstructedAmount
	fieldAmount
	fieldCurrency
	fieldCreditorAccount
	fieldCreditorName
	fieldDebtorAccount
	fieldRemittance
	fieldExpiresAt
	fieldValidFrom
	fieldValidTo
	fieldLimits
	fieldPeriod
	fieldAlignment
	fieldExecutionDate
	fieldActivation
	fieldCode
	fieldBookBy
)

// fieldError describes what is wrong with a request, for the problem document.
type fieldError struct {
	kind   *problemKind
	detail string
}

func (e *fieldError) Error() string { return e.detail }

func badField(field, format string, args ...any) error {
	return &fieldError{problemFormat, field + ": " + fmt.Sprintf(format, args...)}
}

// readOrder decodes and checks the body of a create. It ignores unknown fields, as the Berlin Group's guidelines
// require, except those that would change what is paid, or when. An earlier release may have ignored those too, so they
// only set unlessRepeated. offset is the bank's.
func readOrder(body []byte, currencies []string, now journal.Millis, offset journal.UTCOffset, bookLater time.Duration) (order, error) {
	o := order{bookLater: bookLater}
	unknown, err := readBody(body, orderFields, o.member)
	if err != nil {
		return o, err
	}
	err = o.check(currencies, now, journal.DayOf(now, offset))
	refusal := o.checkUnknown(unknown, body, now, offset)
	if err != nil {
		return o, cmp.Or(refusal, err)
	}
	o.unlessRepeated = cmp.Or(refusal, o.unlessRepeated, o.checkBookBy(now))
	return o, nil
}

// readBody calls member for each member of the JSON object in a body. It returns the unused fields, at any depth, that
// the rules name. The error is a *fieldError.
func readBody(body []byte, rules fieldRules, member func(s *scanner, name []byte) error) ([]refusedField, error) {
	s := scanner{in: bytes.TrimPrefix(body, []byte("\ufeff")), rules: rules} // RFC 8259 lets a reader ignore a byte order mark
	defer s.release()
	err := s.object(member)
	if err == nil && !s.end() {
		err = errJSON
	}
	if err != nil {
		var field *fieldError
		if !errors.As(err, &field) {
			err = &fieldError{problemFormat, err.Error()}
		}
	}
	return s.refused, err
}

func (o *order) member(s *scanner, name []byte) error {
	switch string(name) {
	case "endToEndIdentification":
		return o.text(s, fieldEndToEnd, "endToEndIdentification", endToEndMax, &o.endToEndID)
	case "creditorName":
		return o.text(s, fieldCreditorName, "creditorName", nameMax, &o.creditorName)
	case "remittanceInformationUnstructured":
		return o.text(s, fieldRemittance, "remittanceInformationUnstructured", remittanceMax, &o.remittance)
	case "expiresAt":
		return o.text(s, fieldExpiresAt, "expiresAt", timeMax, &o.expiresAt)
	case "bookBy":
		return o.readBookBy(s, name)
	case "instructedAmount":
		return o.amountObject(s, &instructedAmount)
	case "creditorAccount":
		return o.account(s, fieldCreditorAccount, "creditorAccount", &o.creditorAccount, &o.accountCurrencies[0])
	case "debtorAccount":
		return o.debtor(s)
	case "requestedExecutionDate":
		if s.peek() == 'n' {
			return s.skip()
		}
		return o.date(s, fieldExecutionDate, "requestedExecutionDate", &o.executionDate)
	case "remittanceInformationStructured", "remittanceInformationStructuredArray", "remittanceInformationUnstructuredArray":
		return o.readRemittance(s, string(name))
	}
	return s.unknown(name)
}

// amountNames are the names of an amount and of its two members, for error messages.
type amountNames struct{ object, currency, amount string }

func namesOf(object string) amountNames {
	return amountNames{object, object + ".currency", object + ".amount"}
}

var instructedAmount = namesOf("instructedAmount")

func (o *order) amountObject(s *scanner, names *amountNames) error {
	if err := o.once(s, fieldInstructedAmount, names.object); err != nil {
		return err
	}
	if s.peek() != '{' {
		return badField(names.object, "must be an object with currency and amount")
	}
	return s.object(func(s *scanner, name []byte) error { return o.amountMember(s, name, names) })
}

func (o *order) amountMember(s *scanner, name []byte, names *amountNames) error {
	switch string(name) {
	case "currency":
		return o.text(s, fieldCurrency, names.currency, 3, &o.currency)
	case "amount":
		return o.text(s, fieldAmount, names.amount, 16, &o.amount)
	}
	return s.unknown(name)
}

// once refuses null and a field that occurs a second time, because two programs that read the body might not agree on
// which value counts.
func (o *order) once(s *scanner, field uint32, name string) error {
	if o.seen&field != 0 {
		return badField(name, "is given twice")
	}
	o.seen |= field
	if s.peek() == 'n' {
		return badField(name, "must not be null; leave it out instead")
	}
	if want := s.peek(); want != '"' && want != '{' {
		return badField(name, "must be a string or an object, see the API's documentation; amounts are strings too, such as \"128.00\"")
	}
	return nil
}

func (o *order) text(s *scanner, field uint32, name string, runesMax int, into *string) error {
	if err := o.once(s, field, name); err != nil {
		return err
	}
	if s.peek() != '"' {
		return badField(name, "must be a string")
	}
	text, err := s.text()
	if err != nil {
		return err
	}
	*into = string(text)
	return checkText(name, *into, runesMax)
}

func checkText(name, text string, runesMax int) error {
	if n := utf8.RuneCountInString(text); n == 0 || n > runesMax {
		return badField(name, "has %d characters; 1 to %d are allowed", n, runesMax)
	}
	if r, found := showable.FirstHidden(text); found {
		return badField(name, "contains a control, invisible or direction-changing character (U+%04X); leave it out", r)
	}
	return nil
}

func (o *order) date(s *scanner, field uint32, name string, into *journal.Day) (err error) {
	var text string
	if err := o.text(s, field, name, timeMax, &text); err != nil {
		return err
	}
	if *into, err = journal.ParseDay(text); err != nil || *into < 1 {
		return badField(name, "%q is not a date after 1970-01-01, written as YYYY-MM-DD", text)
	}
	return nil
}

// check checks that the required fields are there and that their values are acceptable.
func (o *order) check(currencies []string, now journal.Millis, today journal.Day) error {
	o.endToEndID = cmp.Or(o.endToEndID, notProvided)
	if err := o.checkAmount(&instructedAmount, currencies); err != nil {
		return err
	}
	return cmp.Or(o.checkParties(), o.joinRemittance(), o.checkExecutionDate(today), o.checkExpiry(now))
}

// repeatDays is for how many days after its requestedExecutionDate a request may be repeated: idempotency keys are kept
// for two.
const repeatDays = 3

// checkExecutionDate sets o.unlessRepeated for a day that has just ended.
func (o *order) checkExecutionDate(today journal.Day) error {
	if o.seen&fieldExecutionDate == 0 {
		return nil
	}
	if o.executionDate > today || o.executionDate < today-repeatDays {
		return notToday(today)
	}
	if o.executionDate < today {
		o.unlessRepeated = notToday(today)
	}
	return nil
}

func notToday(today journal.Day) error {
	const detail = "requestedExecutionDate: every payment is executed at once; give today's date by the bank's calendar, %s, or leave this field out"
	return &fieldError{problemParameter, fmt.Sprintf(detail, today)}
}

func missingField(name string) error { return badField(name, "is required") }

// checkAmount sets o.minor. Without currencies, any of ISO 4217 is accepted.
func (o *order) checkAmount(names *amountNames, currencies []string) (err error) {
	switch {
	case o.seen&fieldInstructedAmount == 0:
		return missingField(names.object)
	case o.seen&fieldAmount == 0:
		return missingField(names.amount)
	case o.seen&fieldCurrency == 0:
		return missingField(names.currency)
	case currencies != nil && !slices.Contains(currencies, o.currency):
		return badField(names.currency, "%q is not accepted; use one of %v", o.currency, currencies)
	}
	if o.minor, err = money.Parse(o.amount, o.currency); errors.Is(err, money.ErrCurrency) {
		return badField(names.currency, "%q is not the code of a currency in ISO 4217", o.currency)
	} else if err != nil {
		return badField(names.amount, "%s", err)
	}
	return nil
}

func (o *order) checkParties() error {
	switch {
	case o.seen&fieldCreditorAccount == 0:
		return missingField("creditorAccount")
	case o.seen&fieldCreditorName == 0:
		return missingField("creditorName")
	case showable.Blank(o.creditorName):
		return badField("creditorName", "has only spaces; give the name of the payee, which the customer must see")
	}
	for i, name := range [...]string{"creditorAccount", "debtorAccount"} {
		// What is no code of a currency is ignored, such as the Berlin Group's XXX for an account in several.
		c := o.accountCurrencies[i]
		if _, known := money.Exponent(c); known && c != o.currency {
			return &fieldError{problemParameter, fmt.Sprintf("%s.currency: %q differs from the amount's, %s, and the bank converts nothing; name an account in that currency", name, c, o.currency)}
		}
	}
	return nil
}

func (o *order) checkExpiry(now journal.Millis) error {
	if o.seen&fieldExpiresAt == 0 {
		o.expires = now + journal.Millis(expiresAfter/time.Millisecond)
		return nil
	}
	at, err := parseTime(o.expiresAt)
	if err != nil {
		return badField("expiresAt", "is not an RFC 3339 time such as 2026-11-11T10:00:00Z")
	}
	o.expires = journal.MillisOf(at)
	// Only the journal may refuse a time in the past: this may be the repeat of a request that it knows.
	if o.expires > now+journal.Millis(expiresMax/time.Millisecond) {
		return badField("expiresAt", "is more than 24 hours away; by the bank's clock it is %s", appendTime(nil, now))
	}
	return nil
}

// parseTime reads a time of RFC 3339. It also takes the offsets +0800 and +08 of ISO 8601, which strftime, Java and PostgreSQL write.
func parseTime(text string) (at time.Time, err error) {
	text = strings.ToUpper(strings.Replace(text, " ", "T", 1)) // the RFC allows a space, and small letters
	for _, layout := range [...]string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07"} {
		if at, err = time.Parse(layout, text); err == nil {
			break
		}
	}
	return at, err
}

// offset returns the bank's offset from UTC at a time of day.
func (a *API) offset(at journal.Millis) journal.UTCOffset {
	return journal.OffsetOf(at.Time().In(a.location))
}

// timeOfDay returns the time by the bank's clock, which may differ from the journal's.
func (a *API) timeOfDay() journal.Millis { return journal.MillisOf(a.bank.TimeOf(a.bank.Now())) }

// appendTime appends the time of day of a stamp.
func (a *API) appendTime(dst []byte, at journal.Millis) []byte {
	return appendTime(dst, journal.MillisOf(a.bank.TimeOf(at)))
}

// appendTime appends an RFC 3339 time in UTC with milliseconds.
func appendTime(dst []byte, at journal.Millis) []byte {
	return at.Time().UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
}
