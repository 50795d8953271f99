package partner

import (
	"slices"
	"strings"
	"unicode"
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

var (
	orderFields = fieldRules{}.
			refuse("every payment is executed at once; leave this field out", scheduleFields...).
			refuse("the bank converts nothing; leave this field out", conversionFields...).
			refuse("a call makes one payment, of its instructedAmount; leave this field out", amountFields...).
			refuse("is a term of a mandate, and no payment has it; leave this field out", slices.Concat(termsFields, otherTermsFields)...).
			spell(partyFields...).
			spell("endToEndIdentification", "instructedAmount", "requestedExecutionDate", "remittanceInformationUnstructured").
			spell("remittanceInformationStructured", "remittanceInformationStructuredArray", "remittanceInformationUnstructuredArray")

	mandateFields = fieldRules{}.
			refuse("a mandate pays nothing by itself; leave this field out, and request each debit when it is due",
			slices.Concat(scheduleFields, amountFields, []string{"instructedAmount", "requestedExecutionDate"})...).
		refuse("the bank converts nothing; leave this field out", conversionFields...).
		refuse("the bank would not enforce it; use validFrom, validTo, maximumIndividualAmount and periodicLimits", otherTermsFields...).
		spell(partyFields...).spell(termsFields...)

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

// skipUnknown skips the value of a field that the call does not read, or refuses the field. With null it asks for nothing.
func skipUnknown(s *scanner, name []byte, rules fieldRules) error {
	if why, refused := rules[foldName(string(name))]; refused && s.peek() != 'n' {
		return &fieldError{problemParameter, string(name) + ": " + why}
	}
	return s.skip()
}
