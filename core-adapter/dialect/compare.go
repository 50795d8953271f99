package dialect

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/iso8583"
)

// Comparison says how an answer differs from what the dialect expects, and which settings would fit it. It holds no field's
// value but the response code.
type Comparison struct {
	Type     iso8583.MTI // of the answer
	Unlisted bool        // the dialect has no such answer to this operation
	Code     string      // field 39, if it could be read

	// Malformed says why the answer cannot be parsed. With Format for field Field it can; Format is empty if none was found.
	Malformed error
	Field     int
	Format    string

	// Missing and Changed are the fields that the answer must repeat, and does not.
	Missing, Changed []int
	// OtherMoney says that a changed field is the account, the amount or the currency.
	OtherMoney bool
	// Match and Check are the settings without those fields; nil: the setting needs no change, or none would do. Shared says
	// that they belong at the top of the file, and not to the operation.
	Match, Check []int
	Shared       bool
}

// RequestType returns the message type of an operation that the dialect has.
func (d *Dialect) RequestType(op Operation) iso8583.MTI { return d.messages[op].mti }

// OtherCurrencyFormat returns the format of field 49 that a core may have instead of the dialect's: BCD links differ in whether
// they pack it. It is empty on other links.
func (d *Dialect) OtherCurrencyFormat() string {
	packed := func(number int) bool {
		_, ok := d.layout.fields[number].value.(bcd)
		return ok
	}
	switch {
	case packed(iso8583.FieldCurrency):
		return "an 3"
	case packed(iso8583.FieldAmount):
		return "n 3"
	}
	return ""
}

// Compare looks for one request and its answer in the bytes of a connection, for diagnosis. It returns false unless it finds
// both.
func (c *Codec) Compare(op Operation, sent, received []byte) (Comparison, bool) {
	spec := c.messages[op]
	own := &Codec{Dialect: c.Dialect, coreHeaderBytes: c.headerBytes, trailerBytes: c.trailerBytes}
	var request, answer iso8583.Message
	refund := cmp.Or(c.refunds[op], spec)
	if own.find(sent, &request, func(t iso8583.MTI) bool { return t == spec.mti || t == spec.repeat || t == refund.mti }) == nil {
		return Comparison{}, false
	}
	// An answer of another class is a late one to an earlier request.
	b := c.find(received, &answer, func(t iso8583.MTI) bool {
		other := c.byAnswer[t]
		return t.IsAnswer() && (other == nil || other.group == spec.group)
	})
	if b == nil {
		return Comparison{}, false
	}
	found := Comparison{Type: answer.MTI(), Unlisted: !c.IsAnswer(answer.MTI())}
	if err := c.layout.unpack(b, &answer); err != nil && !c.harmless(err, &answer) {
		found.Malformed = err
		found.Field, found.Format = c.guessFormat(b, &request, &answer, err)
		return found, true
	}
	code, _ := answer.Get(iso8583.FieldResponse)
	found.Code = codeIn(code, coreadapter.CoreCodeMax)
	c.compareFields(&found, spec, &request, &answer)
	return found, true
}

// find returns the first message of a wanted type in a stream, and parses it into m as far as possible.
func (c *Codec) find(stream []byte, m *iso8583.Message, wanted func(iso8583.MTI) bool) []byte {
	for r := bufio.NewReader(bytes.NewReader(stream)); ; {
		b, err := c.ReadFrame(r, nil)
		if err != nil {
			return nil
		}
		if _ = c.layout.unpack(b, m); m.MTI() != 0 && wanted(m.MTI()) {
			return b
		}
	}
}

// repeats reports whether an answer has a field with the request's value.
func (c *Codec) repeats(f fieldValue, request, answer *iso8583.Message) bool {
	want, _ := request.Get(f.number)
	got, ok := answer.Get(f.number)
	want, got = c.unpadded(f.number, want), c.unpadded(f.number, got)
	return ok && (bytes.Equal(got, want) || f.sources.has(sourceAccount) && masks(got, want))
}

func (c *Codec) compareFields(found *Comparison, spec *message, request, answer *iso8583.Message) {
	required := slices.Clone(spec.match)
	if bad := new(iso8583.Error); c.builtin && errors.As(answer.Check(), &bad) && bad.Field != 0 && bad.Field != iso8583.FieldResponse {
		required = append(required, bad.Field) // only the unchanged default demands it
	}
	for _, f := range spec.fields {
		checked := slices.ContainsFunc(spec.check, func(v fieldValue) bool { return v.number == f.number })
		switch {
		case c.repeats(f, request, answer):
		case !answer.Has(f.number) && slices.Contains(required, f.number):
			found.Missing = append(found.Missing, f.number)
		case answer.Has(f.number) && (checked || slices.Contains(required, f.number)):
			found.Changed = append(found.Changed, f.number)
			found.OtherMoney = found.OtherMoney || f.sources&bookingSources != 0
		}
	}
	useless := func(number int) bool {
		return slices.Contains(found.Missing, number) || slices.Contains(found.Changed, number)
	}
	found.Shared = spec.op < SignOn && slices.Equal(spec.match, c.messages[Debit].match)
	if slices.ContainsFunc(spec.match, useless) {
		found.Match = c.matchFor(spec, slices.DeleteFunc(slices.Clone(spec.match), useless), request, answer)
	}
	var check []int
	for _, other := range c.messages {
		if other == spec || found.Shared && other != nil && other.op < SignOn {
			for _, f := range other.check {
				check = append(check, f.number)
			}
		}
	}
	if slices.Sort(check); slices.ContainsFunc(check, useless) && !found.OtherMoney {
		found.Check = slices.DeleteFunc(slices.Compact(check), useless)
	}
}

// matchFor returns the matching fields that are left, and another one if they do not tell requests apart; nil: there is none.
func (c *Codec) matchFor(spec *message, left []int, request, answer *iso8583.Message) []int {
	spare := 0
	for _, f := range spec.fields {
		switch {
		case f.sources&referenceSources == 0 || !c.repeats(f, request, answer):
		case slices.Contains(left, f.number):
			return left
		case spare == 0:
			spare = f.number
		}
	}
	if spare == 0 {
		return nil
	}
	return append(left, spare)
}

// fixedGuessMax is the longest fixed length that guessFormat tries.
const fixedGuessMax = 128

// guessFormat looks for one field of the core's own that, in another format, lets the whole answer be parsed with every
// repeated field in its place. A length prefix that fits is better evidence than a fixed length, and is tried first.
func (c *Codec) guessFormat(b []byte, request, partial *iso8583.Message, failure error) (field int, format string) {
	bad := new(iso8583.Error)
	if !errors.As(failure, &bad) || bad.Field < 2 {
		return 0, ""
	}
	suspects := []int{bad.Field}
	for number := range partial.Fields {
		suspects = append(suspects, number)
	}
	slices.Sort(suspects)
	suspects = slices.DeleteFunc(slices.Compact(suspects), request.Has)
	slices.Reverse(suspects)
	// Fields 41, 32 and 54 lend the encodings of text, LL and LLL.
	text := func(prefix, most int) (fieldCodec, string) {
		f := fieldCodec{Format: iso8583.Format{Class: iso8583.Text, Prefix: prefix, Max: most}, value: c.layout.fields[iso8583.FieldTerminal].value}
		if prefix == 0 {
			return f, fmt.Sprintf("ans %d", most)
		}
		f.length = c.layout.fields[map[int]int{2: iso8583.FieldAcquirer, 3: iso8583.FieldAmounts}[prefix]].length
		return f, fmt.Sprintf("%sVAR ans ..%d", strings.Repeat("L", prefix), most)
	}
	shapes := [][2]int{{2, 99}, {3, 999}}
	for length := 1; length <= fixedGuessMax; length++ {
		shapes = append(shapes, [2]int{0, length})
	}
	trial := *c.layout
	var m iso8583.Message
	for _, shape := range shapes {
		for _, number := range suspects {
			trial.fields[number], format = text(shape[0], shape[1])
			if trial.unpack(b, &m) == nil && c.agree(request, &m) {
				return number, format
			}
			trial.fields[number] = c.layout.fields[number]
		}
	}
	return 0, ""
}

// agree reports whether the fields that both messages have are equal.
func (c *Codec) agree(request, answer *iso8583.Message) bool {
	for number := range request.Fields {
		if answer.Has(number) && !c.repeats(fieldValue{number: number, sources: 1 << sourceAccount}, request, answer) {
			return false
		}
	}
	return true
}
