package partner

import (
	"slices"
	"strings"
	"unicode"

	"netbank/cluster/journal"
)

// fieldRules says why a field that a call does not read must not be ignored, by its folded name.
type fieldRules map[string]string

// Fields of the Berlin Group, UK Open Banking and ISO 20022 that would change what is paid, or when.
var (
	scheduleFields = []string{
		"requestedExecutionTime", "requestedExecutionDateTime", "executionDate", "executionTime", "executionDateTime", "valueDate", "scheduledDate",
		"frequency", "dayOfExecution", "monthsOfExecution", "executionRule", "startDate", "endDate",
		"firstPaymentDateTime", "finalPaymentDateTime", "numberOfPayments",
	}
	conversionFields = []string{"currencyOfTransfer", "exchangeRateInformation", "equivalentAmount"}
	amountFields     = []string{"payments", "firstPaymentAmount", "recurringPaymentAmount", "finalPaymentAmount"}
	termsFields      = []string{"validFrom", "validTo", "periodicLimits", "maximumIndividualAmount"}
	otherTermsFields = []string{
		"validUntil", "validFromDateTime", "validToDateTime", "frequencyPerDay", "controlParameters",
		"maximumCumulativeAmount", "maximumCumulativeNumberOfPayments",
	}
	partyFields = []string{"creditorAccount", "creditorName", "debtorAccount", "expiresAt"}
)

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
			spell(usedFields...)

	mandateFields = fieldRules{}.
			refuse("a mandate pays nothing by itself; leave this field out, and request each debit when it is due",
			slices.Concat(scheduleFields, amountFields, []string{"instructedAmount", "requestedExecutionDate"})...).
		refuse("the bank converts nothing; leave this field out", conversionFields...).
		refuse("the bank would not enforce it; use validFrom, validTo, maximumIndividualAmount and periodicLimits", otherTermsFields...).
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

// spell refuses other spellings of fields that the call reads.
func (r fieldRules) spell(names ...string) fieldRules {
	for _, name := range names {
		r.refuse("would be ignored; write it as "+name, name)
	}
	return r
}

// foldName returns a name in small letters, without what separates its words.
func foldName(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '_' || r == '-' || r == ' ' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// refusedField is a field that fieldRules name, with its value as it is written.
type refusedField struct{ name, value string }

func (f *refusedField) refusal(rules fieldRules) error {
	return &fieldError{problemParameter, f.name + ": " + rules[foldName(f.name)]}
}

// readUnknown reads the value of a field that the call does not use. It returns the field if the rules name it, unless the
// value is null or empty and so asks for nothing.
func readUnknown(s *scanner, name []byte, rules fieldRules) (*refusedField, error) {
	if _, refused := rules[foldName(string(name))]; !refused {
		return nil, s.skip()
	}
	f := refusedField{name: string(name)}
	value, err := s.raw()
	f.value = string(value)
	if err != nil || slices.Contains([]string{"null", `""`, "[]", "{}"}, strings.Join(strings.Fields(f.value), "")) {
		return nil, err
	}
	return &f, nil
}

// skipUnknown skips the value of a field that the call does not use, or refuses the field.
func skipUnknown(s *scanner, name []byte, rules fieldRules) error {
	f, err := readUnknown(s, name, rules)
	if f != nil {
		return f.refusal(rules)
	}
	return err
}

// checkUnknown refuses the fields in o.unknown, except those that ask for what happens anyway.
func (o *order) checkUnknown(body []byte, today journal.Day) error {
	if len(o.unknown) == 0 {
		return nil
	}
	used := map[refusedField]bool{} // with folded names
	err := readBody(body, func(s *scanner, member []byte) error {
		name := string(member)
		value, err := s.raw()
		if slices.Contains(usedFields, name) {
			used[refusedField{foldName(name), string(value)}] = true
		}
		return err
	})
	for _, f := range o.unknown {
		name, text := foldName(f.name), strings.Trim(f.value, `"`)
		harmless := used[refusedField{name, f.value}]
		switch name {
		case "requestedexecutiondate", "executiondate", "valuedate", "scheduleddate":
			day, err := journal.ParseDay(text)
			harmless = err == nil && day <= today && day >= today-repeatDays
		case "currencyoftransfer":
			harmless = strings.EqualFold(text, o.currency)
		case "numberofpayments":
			harmless = text == "1"
		case "executionrule": // moves a day without business, and the bank has none
			harmless = text == "following" || text == "preceding"
		}
		if !harmless {
			return f.refusal(orderFields)
		}
	}
	return err
}
