package partner

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/width"

	"netbank/cluster/journal"
)

// fieldRules says why a field that a call does not read must not be ignored, by its folded name.
type fieldRules map[string]string

// Fields of the Berlin Group, UK Open Banking and ISO 20022 that would change what is paid, or when.
var (
	scheduleFields = []string{
		anyTime, "standingOrderDetails", "multiplicator", "withinAMonthFlag", "recurringIndicator", "occurrences",
		"frequency", "dayOfExecution", "monthsOfExecution", "executionRule", "startDate", "endDate",
		"numberOfPayments", "Frqcy",
	}
	conversionFields = []string{"currencyOfTransfer", "exchangeRateInformation", "equivalentAmount"}
	amountFields     = []string{"payments", "creditTransfers", "directDebits", "firstPaymentAmount", "recurringPaymentAmount", "finalPaymentAmount"}
	termsFields      = []string{"validFrom", "validTo", "periodicLimits", "maximumIndividualAmount"}
	otherTermsFields = []string{
		"validUntil", "validFromDateTime", "validToDateTime", "frequencyPerDay", "controlParameters",
		anyLimit, "MaxAmt", "limitAmount", "countPerPeriod", "collectionAmount", "firstCollectionAmount",
	}
	partyFields = []string{"creditorAccount", "creditorName", "debtorAccount", "expiresAt"}
)

// The standards have many names for a time of execution and for a limit. Each family is one name in the rules.
const (
	anyTime  = "executionDate"
	anyLimit = "maximumAmount"
	laterDay = "*" // no folded name: any field that asks for a later day
	noCharge = "!" // no folded name: any field that asksForNoCharge
)

const otherAmount = "differs from instructedAmount, which is what the bank would pay; write the amount there, and leave this field out"

var (
	timeName = regexp.MustCompile(`(execution|collection|^interbanksettlement|^value|^scheduled|^(first|final|last|recurring)payment)` +
		`(date|time|datetime|period)$`)
	limitName = regexp.MustCompile(`^max.*(amount|payments|debits|transactions)$`)
	// lastName is a time that ends a series.
	lastName = regexp.MustCompile(`^(final|last|recurring)`)
)

// labelFields change nothing that is paid, and other objects have members of the same names.
var labelFields = fieldRules{}.spell("name", "creditorName", "endToEndIdentification", "remittanceInformationUnstructured",
	"remittanceInformationStructured", "remittanceInformationStructuredArray", "remittanceInformationUnstructuredArray")

// usedFields are those that an order is made of.
var usedFields = append([]string{
	"endToEndIdentification", "instructedAmount", "requestedExecutionDate", "remittanceInformationUnstructured",
	"remittanceInformationStructured", "remittanceInformationStructuredArray", "remittanceInformationUnstructuredArray",
}, partyFields...)

var (
	orderFields = fieldRules{}.
			refuse("every payment is executed at once; leave this field out", scheduleFields...).
			refuse("the bank converts nothing; leave this field out", conversionFields...).
			refuse("a call makes one payment, of its instructedAmount; leave this field out", amountFields...).
			refuse("is a term of a mandate, and no payment has it; leave this field out", slices.Concat(termsFields, otherTermsFields)...).
			refuse(otherAmount, captureAmountFields...).
			refuse(otherAmount, plainAmount).
			with(noCharge, "the bank would pay at once, and can neither reserve money nor only check a request; leave this field out, and call when the payment is due").
			spell(usedFields...)

	debitFields = orderFields.with(laterDay, "every payment is executed at once; leave this field out, or write today as YYYY-MM-DD if it is a day")

	// In a refund, a captured amount describes the original payment, so it is ignored.
	refundFields = maps.Clone(debitFields).refuse(otherAmount, refundAmountFields...).refuse("", captureAmountFields...)

	mandateFields = fieldRules{}.
			refuse("a mandate pays nothing by itself; leave this field out, and request each debit when it is due",
			slices.Concat(scheduleFields, amountFields, []string{"instructedAmount", "requestedExecutionDate"})...).
		refuse("the bank converts nothing; leave this field out", conversionFields...).
		refuse("the bank would not enforce it; use validFrom, validTo, maximumIndividualAmount and periodicLimits", otherTermsFields...).
		refuse("a mandate allows debits until its validTo; leave this field out", "recurringIndicator", "sequenceType").
		refuse(`is a setting of the bank; write "activation":"code"`, "requireActivation").
		spell(partyFields...).spell(termsFields...).spell("activation")

	noticeFields = fieldRules{}.spell("name", "start", "end", "expectedTps", "expectedMandateShare")
)

func (r fieldRules) refuse(why string, names ...string) fieldRules {
	for _, name := range names {
		r[foldName(name)] = why
	}
	return r
}

// with returns a copy that has one more rule.
func (r fieldRules) with(key, why string) fieldRules {
	r = maps.Clone(r)
	r[key] = why
	return r
}

// spell refuses other spellings of fields that the call reads.
func (r fieldRules) spell(names ...string) fieldRules {
	for _, name := range names {
		r.refuse("would be ignored; write it as "+name+", at the top of the body", name)
	}
	return r
}

// foldName returns a name in small letters, without what separates its words.
func foldName(name string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, width.Fold.String(name))
}

// why returns the reason to refuse a field with a folded name, or "".
func (r fieldRules) why(name string) string {
	switch why, named := r[name]; {
	case named:
		return why
	case timeName.MatchString(name):
		return r[foldName(anyTime)]
	case limitName.MatchString(name):
		return r[foldName(anyLimit)]
	}
	return ""
}

// refusedField is a field that fieldRules name, or a value that may be a time.
type refusedField struct {
	path  jsontext.Pointer
	name  string // folded; empty for a value that may be a time
	topic topic  // of such a value
	value string // as it is written
	why   string
}

func (f *refusedField) refusal() error {
	path := indexInPath.ReplaceAllString(f.dottedPath(), "[$1]") // such as periodicLimits[0].frequency
	return &fieldError{problemParameter, fmt.Sprintf("%.200s: %s", path, f.why)}
}

func (f *refusedField) dottedPath() string { return strings.Join(slices.Collect(f.path.Tokens()), ".") }

var indexInPath = regexp.MustCompile(`\.(\d+)\b`)

// unknown reads the value of a field that the call does not use. It notes the field if the rules name it, unless the value is
// null or empty and so asks for nothing.
func (s *scanner) unknown(name []byte) error {
	f := refusedField{name: foldName(string(name))}
	f.why = s.rules.why(f.name)
	countsOnlyAtTop := labelFields[f.name] != "" || f.name == plainAmount
	ofOtherObject := countsOnlyAtTop && s.json.StackDepth() > 1
	if f.why == "" || ofOtherObject {
		return s.skipField(f.name)
	}
	f.path = s.json.StackPointer()
	value, err := s.raw()
	f.value = string(value)
	if !isEmpty(f.value) {
		s.refused = append(s.refused, f)
	}
	return err
}

func isEmpty(value string) bool {
	return slices.Contains([]string{"null", `""`, "[]", "{}"}, strings.Join(strings.Fields(value), ""))
}

// skipField reads the value of a field that its folded name alone does not refuse.
func (s *scanner) skipField(name string) error {
	from := s.json.InputOffset()
	outer := s.topic
	s.topic = outer.of(name)
	err := s.skip()
	s.topic = outer
	if err != nil {
		return err
	}
	value := bytes.TrimLeft(s.in[from:s.json.InputOffset()], ": \t\r\n")
	why := s.rules[noCharge]
	if why != "" && asksForNoCharge(name, value) && instructs(s.json.StackPointer()) {
		s.refused = append(s.refused, refusedField{path: s.json.StackPointer(), name: name, value: string(value), why: why})
	}
	return nil
}

// noteTime notes the value that was just read, if the rules refuse a later day and it may be one.
func (s *scanner) noteTime(value []byte) {
	why := s.rules[laterDay]
	if why == "" || len(value) > timeValueMax && s.topic != topicPayDay || len(value) < len(`"T+1"`) && s.topic == topicExecution {
		return
	}
	if text, err := jsontext.AppendUnquote(nil, value); err == nil {
		value = text
	}
	s.refused = append(s.refused, refusedField{path: s.json.StackPointer(), topic: s.topic, value: string(value), why: why})
}

// checkUnknownTerms refuses the unknown fields of a mandate, except those that ask for what every mandate allows.
func checkUnknownTerms(unknown []refusedField) error {
	for _, f := range unknown {
		text := strings.Trim(f.value, `"`)
		if repeats := f.name == "recurringindicator" && text == "true" || f.name == "sequencetype" && (text == "RCUR" || text == "FRST"); !repeats {
			return f.refusal()
		}
	}
	return nil
}

// checkUnknown refuses the unknown fields of an order, except those that ask for what happens anyway. It follows checkAmount.
func (o *order) checkUnknown(unknown []refusedField, body []byte, now journal.Millis, offset journal.UTCOffset) error {
	today := journal.DayOf(now, offset)
	unknown = slices.DeleteFunc(unknown, func(f refusedField) bool { return f.name == "" && !f.asksForLaterDay(now, offset) })
	if len(unknown) == 0 {
		return nil
	}
	used := map[string]string{} // values by folded name
	_, err := readBody(body, nil, func(s *scanner, member []byte) error {
		name := string(member)
		value, err := s.raw()
		if slices.Contains(usedFields, name) {
			used[foldName(name)] = string(value)
		}
		return err
	})
	for _, f := range unknown {
		text := strings.Trim(f.value, `"`)
		harmless := used[f.name] == f.value
		switch f.name {
		case "currencyoftransfer":
			harmless = strings.EqualFold(text, o.currency)
		case "numberofpayments":
			harmless = text == "1"
		case "executionrule": // moves a day without business, and the bank has none
			harmless = text == "following" || text == "preceding"
		case "recurringindicator", "withinamonthflag":
			harmless = text == "false"
		}
		if timeName.MatchString(f.name) && strings.HasSuffix(f.name, "date") && !lastName.MatchString(f.name) {
			day, err := journal.ParseDay(text)
			harmless = err == nil && day <= today && day >= today-repeatDays
		}
		if f.name == plainAmount || slices.Contains(captureAmountFields, f.name) || slices.Contains(refundAmountFields, f.name) {
			harmless = !o.statesOtherAmount(&f)
		}
		if !harmless {
			return f.refusal()
		}
	}
	return err
}
