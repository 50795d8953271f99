package dialect

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/iso8583"
)

// Identity is how the core knows the bank's channel. The core's operators assign it.
type Identity struct{ Acquirer, Terminal, Acceptor string }

// Codec writes the requests and reads the answers of a dialect. It is safe for concurrent use.
type Codec struct {
	*Dialect
	identity                                   Identity
	headerBytes, coreHeaderBytes, trailerBytes int
	scratch                                    sync.Pool // *scratch
}

// scratch is the memory in which a message is built.
type scratch struct {
	m     iso8583.Message
	value []byte
}

// sample is the payment with which a dialect is tried.
var sample = coreadapter.Debit{
	Reference: coreadapter.Reference{PaymentID: "00000000-0000-7000-8000-000000000000", Transmission: "1111000000", STAN: 1, RRN: "000000000001"},
	Account:   "1", Minor: 1, Currency: "CNY", CreditorAccount: "1", CreditorName: "A",
}

// Bind returns the dialect's codec for an identity. It builds one request of each kind, to find what does not fit.
func (d *Dialect) Bind(id Identity) (*Codec, error) {
	c := &Codec{Dialect: d, identity: id}
	c.scratch.New = func() any { return new(scratch) }
	v := values{Request: &Request{}, codec: c}
	c.headerBytes, c.trailerBytes = len(d.framing.header.render(nil, &v)), len(d.framing.trailer.render(nil, &v))
	if c.coreHeaderBytes = d.framing.answerHeader; c.coreHeaderBytes < 0 {
		c.coreHeaderBytes = c.headerBytes
	}
	for op := range operations {
		if !d.Has(op) {
			continue
		}
		if _, _, err := c.Encode(&Request{Operation: op, Debit: sample, STAN: 1, Now: time.Unix(0, 0)}); err != nil {
			return nil, fmt.Errorf("the %v of the dialect %s cannot be built: %w; check --core-acquirer, --core-terminal, --core-acceptor and the format of the field", op, d.name, err)
		}
	}
	return c, nil
}

// Request is one message to the core. A refund is the operation Debit with Debit.Original set.
type Request struct {
	Operation Operation
	Repeat    bool              // of a reversal: it may have been sent before
	Debit     coreadapter.Debit // of a balance only account, currency and RRN; of a network message only RRN
	STAN      uint32            // the number of this very message
	Now       time.Time         // in the local time zone

	// Encode derives these.
	currency                       int
	authorised, originalAuthorised time.Time
}

// Key is equal for a request and its answer.
type Key struct {
	Group  Operation // the first operation whose answers have this type
	Values string    // of the matching fields, each followed by keySeparator
}

const keySeparator = "\x1f"

// Encode returns a request as it goes on the wire, and the key of its answer.
func (c *Codec) Encode(r *Request) (frame []byte, key Key, err error) {
	spec := c.messagesFor(&r.Debit)[r.Operation]
	if spec == nil {
		return nil, Key{}, fmt.Errorf("the dialect %s has no such request", c.name)
	}
	s := c.scratch.Get().(*scratch)
	defer c.scratch.Put(s)
	if err := r.complete(s); err != nil {
		return nil, Key{}, err
	}
	if s.m.Reset(spec.mti); r.Repeat {
		s.m.Reset(spec.repeat)
	}
	v := values{Request: r, codec: c}
	for i := range spec.fields {
		f := &spec.fields[i]
		if s.value = f.value.render(s.value[:0], &v); len(s.value) == 0 {
			continue // such as a remittance text that the partner has left out
		}
		if err := c.set(&s.m, f.number, &s.value); err != nil {
			return nil, Key{}, err
		}
	}
	key, _ = c.keyIn(spec, &s.m)
	if s.value, err = c.appendFrame(s.value[:0], &s.m); err != nil {
		return nil, Key{}, err
	}
	return bytes.Clone(s.value), key, nil
}

// set pads and checks a value, and sets the field.
func (c *Codec) set(m *iso8583.Message, number int, value *[]byte) error {
	format := &c.layout.fields[number]
	*value = format.fit(*value)
	if c.builtin {
		return m.SetBytes(number, *value)
	}
	err := format.check(m.MTI(), number, *value)
	if err == nil {
		m.Put(number, *value)
	}
	return err
}

func (c *Codec) appendFrame(dst []byte, m *iso8583.Message) ([]byte, error) {
	if c.builtin {
		return m.AppendTo(dst)
	}
	packed, err := c.layout.pack(m)
	if err != nil {
		return dst, err
	}
	return c.frame(dst, packed)
}

// complete checks what padding would hide, and derives the currency's number and the time of the authorisation.
func (r *Request) complete(s *scratch) (err error) {
	d := &r.Debit
	if r.Operation > Balance {
		return nil
	}
	currency, ok := iso8583.CurrencyByAlpha(d.Currency)
	r.currency = currency.Numeric
	switch {
	case !ok:
		return fmt.Errorf("the currency %.8q is not in the list of ISO 4217, such as CNY", d.Currency)
	case d.Account == "" && r.Operation != Inquiry:
		return errors.New("the account is empty")
	case r.Operation == Balance:
		return nil
	case d.Minor < 1 || d.Minor > iso8583.MaxMinor:
		return fmt.Errorf("the amount in minor units is outside 1 to %d", int64(iso8583.MaxMinor))
	case d.PaymentID == "":
		return errors.New("the payment id is empty; it is the core's idempotency key")
	case len(d.RRN) != 12:
		return fmt.Errorf("the retrieval reference number has %d characters instead of 12", len(d.RRN))
	}
	// An inquiry needs no more than the reference, unless its dialect sends more.
	r.authorised, ok = timeOf(d.Transmission, r.Now)
	switch {
	case r.Operation == Inquiry:
	case d.STAN < 1 || d.STAN > 999_999:
		return fmt.Errorf("the system trace audit number %d is outside 1 to 999999", d.STAN)
	case !ok:
		return fmt.Errorf("the transmission time %.20q is not MMDDhhmmss", d.Transmission)
	}
	if d.IsRefund() {
		if err := r.completeRefund(); err != nil {
			return err
		}
	}
	texts := iso8583.Additional{PaymentID: d.PaymentID, CreditorAccount: d.CreditorAccount, CreditorName: d.CreditorName, EndToEndID: d.EndToEndID}
	s.value, err = texts.AppendTo(s.value[:0])
	return err
}

// timeOf returns the latest moment, up to a day from now, that has this MMDDhhmmss in UTC.
func timeOf(transmission string, now time.Time) (time.Time, bool) {
	n, err := strconv.ParseUint(transmission, 10, 64)
	if err != nil || len(transmission) != 10 {
		return time.Time{}, false
	}
	month, day, hour, minute, second := int(n/1e8), int(n/1e6%100), int(n/1e4%100), int(n/100%100), int(n%100)
	latest := now.Add(24 * time.Hour).UTC()
	for back := range 9 { // 29 February can be eight years ago
		t := time.Date(latest.Year()-back, time.Month(month), day, hour, minute, second, 0, time.UTC)
		if int(t.Month()) == month && hour < 24 && minute < 60 && second < 60 && !t.After(latest) {
			return t, true
		}
	}
	return time.Time{}, false
}

// KeyOf returns the key of an answer, and whether it has all matching fields. Missing ones are empty in the key.
func (c *Codec) KeyOf(m *iso8583.Message) (Key, bool) {
	spec := c.byAnswer[m.MTI()]
	if spec == nil {
		return Key{}, false
	}
	return c.keyIn(spec, m)
}

func (c *Codec) keyIn(spec *message, m *iso8583.Message) (Key, bool) {
	var space [64]byte
	text, whole := space[:0], true
	for _, number := range spec.match {
		value, ok := m.Get(number)
		whole = whole && ok
		text = append(append(text, c.unpadded(number, value)...), keySeparator...)
	}
	return Key{spec.group, string(text)}, whole
}

// unpadded removes what a core may add to a value without changing it. Zeros count in an account number.
func (c *Codec) unpadded(number int, value []byte) []byte {
	if value = bytes.TrimRight(value, " "); c.layout.fields[number].Class == iso8583.Numeric && number != iso8583.FieldAccount {
		return bytes.TrimLeft(value, "0")
	}
	return value
}

// IsAnswer reports whether the dialect has answers of this type.
func (c *Codec) IsAnswer(mti iso8583.MTI) bool { return c.byAnswer[mti] != nil }

// IsCoreRequest reports whether the core may send requests of this type. It may also repeat them: 0801 is 0800 again.
func (c *Codec) IsCoreRequest(mti iso8583.MTI) bool {
	const repeatMark = 1
	return slices.Contains(c.requests.types, mti) || slices.Contains(c.requests.types, mti&^repeatMark)
}

// IsSignOff reports whether the core ends the session with this message.
func (c *Codec) IsSignOff(m *iso8583.Message) bool {
	return c.IsCoreRequest(m.MTI()) && slices.Contains(c.requests.signOff, m.Text(c.requests.codeField))
}

// RequestTypeIn returns the type of a message, as ReadFrame has returned it, and whether by the standard that is a request, an
// advice or a notification. The rest need not be readable. A type that begins with 9 marks a reject.
func (c *Codec) RequestTypeIn(b []byte) (iso8583.MTI, bool) {
	digits, _, err := c.layout.mti.value.Decode(b, 4)
	mti, ok := parseMTI(string(digits))
	if err != nil || !ok {
		return 0, false
	}
	knownVersion := digits[0] <= '2'
	knownClass := '1' <= digits[1] && digits[1] <= '8'
	return mti, knownVersion && knownClass && !mti.IsAnswer()
}

// AppendReply appends the frame that answers a network request of the core's, such as an echo or a cut-over.
func (c *Codec) AppendReply(dst []byte, request *iso8583.Message) ([]byte, error) {
	code := c.requests.refused
	if c.IsSignOff(request) || slices.Contains(c.requests.accept, request.Text(c.requests.codeField)) {
		code = c.requests.approved
	}
	var m iso8583.Message
	m.Reset(request.MTI().Answer())
	for number := range request.Fields {
		value, _ := request.Get(number)
		if c.layout.fields[number].Class != iso8583.Binary { // a key or MAC of the core's is not ours to repeat
			_ = c.set(&m, number, &value) // a field that cannot be repeated is left out
		}
	}
	m.Put(iso8583.FieldResponse, []byte(code))
	return c.appendFrame(dst, &m)
}
