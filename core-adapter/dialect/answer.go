package dialect

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/iso8583"
)

// ErrContradiction means that an answer does not fit its request. The error names the field, but never its content.
var ErrContradiction = errors.New("the core's answer contradicts its request")

func fieldName(number int) string {
	if spec, ok := iso8583.FieldSpec(number); ok {
		return fmt.Sprintf("field %d (%s)", number, spec.Name)
	}
	return fmt.Sprintf("field %d", number)
}

func differs(number int) error { return fmt.Errorf("%w in %s", ErrContradiction, fieldName(number)) }

// Parse parses a message from the core. After an error m has the fields before the bad one, which may tell whose answer it is.
func (c *Codec) Parse(b []byte, m *iso8583.Message) error {
	var err error
	if c.builtin {
		err = iso8583.ParseLenient(b, m)
	} else {
		err = c.layout.unpack(b, m)
	}
	if err != nil && !c.harmless(err, m) {
		return err
	}
	if c.builtin {
		if err := m.Check(); err != nil {
			return err
		}
	}
	if spec := c.byAnswer[m.MTI()]; spec != nil {
		for _, number := range spec.match {
			if !m.Has(number) {
				return &iso8583.Error{MTI: m.MTI(), Field: number, Found: "no such field", Allowed: "every field of the dialect's match"}
			}
		}
	}
	code, _ := m.Get(iso8583.FieldResponse)
	if at := slices.IndexFunc(code, func(b byte) bool { return !alphanumeric(b) && b != ' ' }); at >= 0 {
		return &iso8583.Error{MTI: m.MTI(), Field: iso8583.FieldResponse, Found: fmt.Sprintf("%q", code[at]), Allowed: "letters and digits"}
	}
	return nil
}

func alphanumeric(b byte) bool { return b-'0' < 10 || (b|0x20)-'a' < 26 }

// harmless reports whether a parse has failed only behind all that is read of an answer. A compared field between the
// response code and the fault must show that the code was read at the right place and with the right length.
func (c *Codec) harmless(err error, m *iso8583.Message) bool {
	var bad *iso8583.Error
	first := c.byAnswer[m.MTI()]
	if first == nil || !errors.As(err, &bad) {
		return false
	}
	for _, spec := range c.messages {
		if spec == nil || spec.group != first.group {
			continue
		}
		proven := spec.op >= SignOn || slices.ContainsFunc(spec.check, func(f fieldValue) bool {
			return f.number > iso8583.FieldResponse && f.sources&bookingSources == 0 && m.Has(f.number)
		})
		if !proven || bad.Field <= max(spec.lastRead, iso8583.FieldResponse) || spec.op == Balance && bad.Field <= c.balance.number {
			return false
		}
	}
	return true
}

// Mismatch says how an answer that has found no request differs from one that it seems to be meant for, and returns nil if
// it is not. A core that does not repeat the matching fields would otherwise look like one that never answers.
func (c *Codec) Mismatch(r *Request, sent Key, m *iso8583.Message) error {
	got, _ := c.KeyOf(m)
	if got.Group != sent.Group {
		return nil
	}
	spec := c.messagesFor(&r.Debit)[r.Operation]
	meant := r.Operation == Debit && m.Is(iso8583.FieldRRN, r.Debit.RRN)
	other := 0
	want, have := strings.Split(sent.Values, keySeparator), strings.Split(got.Values, keySeparator)
	for i, number := range spec.match {
		f, _ := spec.field(number)
		switch {
		case i < len(have) && want[i] == have[i]:
			meant = meant || f.sources&(1<<sourceSTAN|1<<sourceDebitSTAN) != 0
		case other == 0:
			other = number
		}
	}
	if !meant || other == 0 {
		return nil
	}
	return differs(other)
}

// Codes returns an answer that is in doubt, with the response code of m as far as it has a readable one.
func (c *Codec) Codes(op Operation, m *iso8583.Message) coreadapter.Answer {
	a, _ := c.read(op, m)
	return coreadapter.Answer{ResponseCode: a.ResponseCode, CoreCode: a.CoreCode}
}

// read translates the response code.
func (c *Codec) read(op Operation, m *iso8583.Message) (coreadapter.Answer, meaning) {
	raw, _ := m.Get(iso8583.FieldResponse)
	codes := &c.messages[op].codes
	code := codeIn(raw, coreadapter.CoreCodeMax)
	if _, optional := codes.listed[""]; code == "" && (!optional || len(bytes.TrimSpace(raw)) > 0) {
		return coreadapter.Answer{}, meaning{}
	}
	said := codes.meaningOf(code)
	a := coreadapter.Answer{Word: said.word, ResponseCode: standardCode(op, code, said)}
	if code != a.ResponseCode {
		a.CoreCode = code
	}
	approval, _ := m.Get(iso8583.FieldApproval)
	a.ApprovalCode = codeIn(approval, 6)
	return a, said
}

// codeIn returns a code without its padding, or "" unless it consists of at most so many letters and digits.
func codeIn(value []byte, most int) string {
	if value = bytes.Trim(value, " "); len(value) > most || slices.ContainsFunc(value, func(b byte) bool { return !alphanumeric(b) }) {
		return ""
	}
	return string(value)
}

// hostReference returns the number that a host has put into field 37 in place of the payment's, or "".
func hostReference(m *iso8583.Message, own string) string {
	value, _ := m.Get(iso8583.FieldRRN)
	if string(value) == own {
		return ""
	}
	number := strings.ToUpper(codeIn(value, len(own)))
	if len(number) != len(own) || number == own || strings.Trim(number, "0") == "" {
		return ""
	}
	return number
}

// Interpret returns what an answer says about its request. An error means that it says nothing certain; it wraps
// coreadapter.ErrOtherDebit if the core has moved other money than it was asked to.
func (c *Codec) Interpret(r *Request, m *iso8583.Message) (coreadapter.Answer, error) {
	a, said := c.read(r.Operation, m)
	if said == (meaning{}) {
		return a, &iso8583.Error{MTI: m.MTI(), Field: iso8583.FieldResponse, Found: "no code", Allowed: "a response code"}
	}
	moved := (said == approved || said == partial) && r.Operation <= Inquiry
	foreign, other := c.compare(r, m, moved)
	if foreign == nil && r.Operation <= Inquiry {
		a.HostReference = hostReference(m, r.Debit.RRN)
	}
	switch {
	case foreign != nil:
		return a, foreign
	case said == partial:
		return a, fmt.Errorf("%w: it has approved only a part", coreadapter.ErrOtherDebit)
	case other == nil && moved && r.Operation == Inquiry && r.Debit.Differed:
		other = c.unnamed(m)
	}
	if other != nil && moved {
		return a, fmt.Errorf("%w: %w", coreadapter.ErrOtherDebit, other)
	}
	if moved && c.messagesFor(&r.Debit)[r.Operation].needsProcessing && !m.Has(iso8583.FieldProcessing) {
		// A core that knows no refunds may have booked a debit. A reversal undoes either.
		if r.Operation == Inquiry {
			a.Word, a.ApprovalCode = coreadapter.Inconclusive, ""
			return a, nil
		}
		return a, &iso8583.Error{MTI: m.MTI(), Field: iso8583.FieldProcessing, Found: "no such field", Allowed: "the processing code, in the approval of a refund"}
	}
	return a, other
}

// compare checks the fields that an answer repeats. foreign means that it is not about this request, and other that it names
// other money.
func (c *Codec) compare(r *Request, m *iso8583.Message, moved bool) (foreign, other error) {
	s := c.scratch.Get().(*scratch)
	defer c.scratch.Put(s)
	v := values{Request: r, codec: c}
	checks := c.messagesFor(&r.Debit)[r.Operation].check
	for i := range checks {
		f := &checks[i]
		got, ok := m.Get(f.number)
		if !ok {
			continue
		}
		if f.sources.has(sourcePaymentID) { // cores add to such a field, and drop from it
			if !bytes.Contains(got, []byte(r.Debit.PaymentID)) {
				return differs(f.number), nil
			}
			continue
		}
		s.value = c.layout.fields[f.number].fit(f.value.render(s.value[:0], &v))
		got, want := c.unpadded(f.number, got), c.unpadded(f.number, s.value)
		switch {
		case bytes.Equal(got, want), f.sources.has(sourceAccount) && (r.Debit.Account == "" || masks(got, want)):
		case f.sources&bookingSources == 0 && f.number != iso8583.FieldProcessing:
			return differs(f.number), nil
		case r.Operation == Inquiry && !moved: // they say what was done; if nothing was, they may say anything
		case f.sources.has(sourceAmount) && !moved && (len(got) == 0 || r.Debit.Differed): // zero, or the part that was reversed
		case other == nil:
			other = differs(f.number)
		}
	}
	return nil, other
}

// masks reports whether an account number is the wanted one with some digits hidden.
func masks(got, want []byte) bool {
	return slices.EqualFunc(got, want, func(g, w byte) bool { return g == w || g == '*' || g == 'X' || g == 'x' })
}

// unnamed returns an error unless the answer to an inquiry says what the core has debited.
func (c *Codec) unnamed(m *iso8583.Message) error {
	var named sources
	for _, f := range c.messages[Inquiry].check {
		if f.sources&bookingSources != 0 && !m.Has(f.number) {
			return fmt.Errorf("it has said so before, and does not name now what it is: %s is missing", fieldName(f.number))
		}
		named |= f.sources
	}
	if !named.has(sourceAmount) {
		return errors.New("it has said so before, and the dialect checks no amount in the answer to an inquiry")
	}
	return nil
}

// Available returns the balance in an answer, in minor units, and whether it has one in the currency that was asked for.
func (c *Codec) Available(r *Request, m *iso8583.Message) (minor int64, found bool, err error) {
	value, ok := m.Get(c.balance.number)
	if !ok {
		return 0, false, nil
	}
	if c.balance.amountType == "" {
		minor, err = strconv.ParseInt(strings.NewReplacer("C", "+", "D", "-", " ", "").Replace(string(value)), 10, 64)
		return minor, err == nil, nil
	}
	var room [iso8583.MaxAmounts]iso8583.Amount
	amounts, err := iso8583.ParseAmounts(room[:0], value)
	if err != nil {
		return 0, false, err
	}
	for _, a := range amounts {
		if a.AmountType == c.balance.amountType && a.Currency == r.currency {
			return a.Minor, true, nil
		}
	}
	return 0, false, nil
}
