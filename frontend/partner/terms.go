package partner

import (
	"cmp"
	"fmt"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// terms are what the body of a mandate has beside the fields of an order, whose amount is the largest debit.
type terms struct {
	validFrom, validTo journal.Day
	limits             []periodicLimit
	offset             journal.UTCOffset
	activation         string
}

// periodicLimit is an element of periodicLimits.
type periodicLimit struct {
	order             // its amount
	names             amountNames
	period, alignment string
}

// The values of period, in the order of journal.Period, and those of alignment.
var (
	periods    = []string{"day", "week", "month"}
	alignments = []string{"consent", "calendar"}
)

var maximumAmount = namesOf("maximumIndividualAmount")

// termsReader decodes the body of a mandate.
type termsReader struct {
	order
	terms
}

// readMandate decodes and checks the body of a mandate, by the rules of readOrder. offset is the bank's.
func readMandate(body []byte, currencies []string, now journal.Millis, offset journal.UTCOffset) (creation, error) {
	r := &termsReader{terms: terms{offset: offset}}
	unknown, err := readBody(body, mandateFields, r.member)
	if err == nil {
		err = cmp.Or(checkUnknownTerms(unknown), r.check(currencies, now))
	}
	return creation{order: r.order, mandate: &r.terms}, err
}

func (r *termsReader) member(s *scanner, name []byte) error {
	switch string(name) {
	case "creditorAccount", "creditorName", "debtorAccount", "expiresAt":
		return r.order.member(s, name)
	case "maximumIndividualAmount":
		return r.amountObject(s, &maximumAmount)
	case "activation":
		return r.choice(s, fieldActivation, "activation", []string{activationByCode}, &r.activation)
	case "validFrom":
		return r.date(s, fieldValidFrom, "validFrom", &r.validFrom)
	case "validTo":
		return r.date(s, fieldValidTo, "validTo", &r.validTo)
	case "periodicLimits":
		if r.seen&fieldLimits != 0 {
			return badField("periodicLimits", "is given twice")
		}
		if r.seen |= fieldLimits; s.peek() != '[' {
			return badField("periodicLimits", "must be an array of 1 to %d limits", journal.Periods)
		}
		return s.array(r.limit)
	}
	return s.unknown(name)
}

func (r *termsReader) limit(s *scanner) error {
	if len(r.limits) == journal.Periods {
		return badField("periodicLimits", "has more than %d limits; give at most one each for day, week and month", journal.Periods)
	}
	l := periodicLimit{order: order{seen: fieldInstructedAmount}, names: namesOf(fmt.Sprintf("periodicLimits[%d]", len(r.limits)))}
	if s.peek() != '{' {
		return badField(l.names.object, "must be an object with period, alignment, currency and amount")
	}
	err := s.object(func(s *scanner, name []byte) error {
		switch string(name) {
		case "period":
			return l.choice(s, fieldPeriod, l.names.object+".period", periods, &l.period)
		case "alignment":
			return l.choice(s, fieldAlignment, l.names.object+".alignment", alignments, &l.alignment)
		}
		return l.amountMember(s, name, &l.names)
	})
	r.limits = append(r.limits, l)
	return err
}

// choice reads a text that must be one of the values.
func (o *order) choice(s *scanner, field uint32, name string, values []string, into *string) error {
	const runesMax = 35
	if err := o.text(s, field, name, runesMax, into); err != nil {
		return err
	}
	if !slices.Contains(values, *into) {
		return badField(name, "%q is not accepted; use one of %v", *into, values)
	}
	return nil
}

func (r *termsReader) check(currencies []string, now journal.Millis) error {
	if err := cmp.Or(r.checkAmount(&maximumAmount, currencies), r.checkParties()); err != nil {
		return err
	}
	// Only the journal may refuse a day in the past: this may be the repeat of a request that it knows.
	switch last := journal.DayOf(now, r.offset).AddMonths(journal.MandateMonthsMax); {
	case r.seen&fieldValidTo == 0:
		return missingField("validTo")
	case r.validTo > last:
		return badField("validTo", "%s is more than %d months away; the latest day is %s", r.validTo, journal.MandateMonthsMax, last)
	case r.validFrom > r.validTo:
		return badField("validFrom", "%s is after validTo, %s", r.validFrom, r.validTo)
	}
	if err := r.checkLimits(); err != nil {
		return err
	}
	return r.checkExpiry(now)
}

func (r *termsReader) checkLimits() error {
	var given []string
	for i := range r.limits {
		l := &r.limits[i]
		switch {
		case l.period == "":
			return missingField(l.names.object + ".period")
		case l.alignment == "":
			return missingField(l.names.object + ".alignment")
		case slices.Contains(given, l.period):
			return badField(l.names.object+".period", "there is a limit for the %s already; give at most one for each period", l.period)
		case l.currency != "" && l.currency != r.currency:
			return badField(l.names.currency, "%q differs from the currency of maximumIndividualAmount, %s; a mandate has one currency", l.currency, r.currency)
		}
		if err := l.checkAmount(&l.names, []string{r.currency}); err != nil {
			return err
		}
		given = append(given, l.period)
	}
	if !slices.Contains(given, periods[journal.PeriodDay]) {
		return badField("periodicLimits", `is required, and must have a limit with the period "day"`)
	}
	return nil
}

// command returns the command that creates the mandate with this request for consent.
func (t *terms) command(request *command.CreatePayment) *command.CreateMandate {
	c := &command.CreateMandate{Request: request, ValidFrom: int32(t.validFrom), ValidTo: int32(t.validTo), UtcOffsetS: int32(t.offset)}
	c.Activation = t.activation != ""
	for i := range t.limits {
		l := &t.limits[i]
		c.Limits = append(c.Limits, &command.PeriodicLimit{Period: uint32(slices.Index(periods, l.period)), Calendar: l.alignment == "calendar", Minor: l.minor})
	}
	return c
}
