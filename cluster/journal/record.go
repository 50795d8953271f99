package journal

import (
	"encoding/binary"
	"math"

	"netbank/cluster/journal/command"
)

// paymentRecord is a payment without its texts. It is a cell of the table of open payments, so it has no pointers.
type paymentRecord struct {
	id           PaymentID
	created      Millis
	expires      Millis
	changed      Millis
	granted      Millis
	minor        int64
	customer     CustomerID
	sessionEpoch Epoch
	incarnation  uint64      // with node, the executor; see Payment.Executor
	reference    uint64      // number in field 37 (RRN), within its epoch; from 1, 0 before the grant
	place        packedPlace // place in the waiting line, of received payments only
	partner      PartnerID
	version      uint32
	node         NodeID
	stan         uint32
	text         uint32 // first block of its texts, of open payments only
	textBytes    uint16
	epoch        uint16 // epoch in field 37 (RRN)
	currency     [3]byte
	state        State
	reason       Reason
	notify       bool // whether there is a notification URI
	debtor       short[[34]byte]
	response     short[[2]byte]
	approval     short[[6]byte]
	answers      answerCodes
	extension
}

// extension is what recordFormatKinds adds. It is zero for a redirect payment without refunds, a host's reference or a bookBy that is not a receipt yet.
type extension struct {
	parent   PaymentID
	refunded int64
	lateBooking
	host      hostReference
	kind      Kind
	receipt   bool
	refused   bool // the bank has refused its customer; of received payments only
	preferred bool // its place is in the preferred lane

	contradicted        bool   // see Payment.Contradicted
	contradictedRefunds uint32 // how many of its refunds are
}

// lateBooking is what a payment with a bookBy has in addition. From its acceptance on, the record also has its customer, session and account.
type lateBooking struct {
	bookBy   Millis
	accepted Millis // 0 if it was not
	totpMax  int64  // the limit under which an authenticator's code has confirmed it; 0: none
	factor   uint8  // a command.Factor
}

// short is a text of a few bytes, stored in place.
type short[A [2]byte | [4]byte | [6]byte | [34]byte] struct {
	length uint8
	chars  A
}

// The texts of a payment in the order in which they are stored. Each consists of a uvarint length and its bytes.
const (
	textCreditorAccount = iota
	textCreditorName
	textEndToEndID
	textRemittance
	textRedirectURI
	textNokRedirectURI
	textNotificationURI
	textCount
)

// parentWireChars is the length of what follows the texts of a granted refund: the original's fields 7, 37 and 11.
const parentWireChars = transmissionChars + rrnChars + 4

// splitTexts returns the texts of a payment without copying them.
func splitTexts(text []byte) (parts [textCount][]byte) {
	for i := range parts {
		n, size := binary.Uvarint(text)
		parts[i], text = text[size:size+int(n)], text[size+int(n):]
	}
	return parts
}

func joinTexts(to []byte, parts *[textCount][]byte) []byte {
	for _, part := range parts {
		to = appendText(to, part)
	}
	return to
}

// textBytesMax is the most bytes of stored texts that fit textBytes. The limits keep texts far below.
const textBytesMax = math.MaxUint16

func (r *paymentRecord) executor() Executor { return Executor{r.node, r.incarnation} }

func (r *paymentRecord) setExecutor(e Executor) { r.node, r.incarnation = e.Node, e.Incarnation }

// ReferenceEpochMax is the last epoch that fits in two characters of 0-9A-Z. Each restore from a backup uses one.
const ReferenceEpochMax = 36*36 - 1

// Field lengths on the wire.
const (
	transmissionChars = 10
	rrnChars          = 12
	rrnEpochChars     = 2
	rrnEpochMax       = ReferenceEpochMax
	stanMax           = 999999
	referenceMax      = 36*36*36*36*36*36*36*36*36*36 - 1 // within an epoch: 3,000 years at 36,000 payments a second
)

func (r *paymentRecord) appendWire(to []byte) []byte {
	to = r.granted.Time().UTC().AppendFormat(to, "0102150405")
	to = appendBase36(to, uint64(r.epoch), rrnEpochChars)
	return appendBase36(to, r.reference, rrnChars-rrnEpochChars)
}

// appendBase36 appends the lowest digits of v in base 36, most significant first, with the digits 0-9A-Z.
func appendBase36(to []byte, v uint64, digits int) []byte {
	const figures = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	at := len(to)
	for range digits {
		to = append(to, '0')
	}
	for i := len(to) - 1; i >= at; i-- {
		to[i] = figures[v%36]
		v /= 36
	}
	return to
}

// payment returns a copy for callers. All its texts are cut from one string, so a copy costs one allocation.
func (r *paymentRecord) payment(text []byte) Payment {
	var space [1024]byte
	b := append(space[:0], text...)
	b = append(b, r.currency[:]...)
	b = append(b, r.debtor.chars[:r.debtor.length]...)
	b = append(b, r.response.chars[:r.response.length]...)
	b = append(b, r.approval.chars[:r.approval.length]...)
	b = append(b, r.host.bytes()...)
	for i := range r.answers {
		b = append(b, r.answers[i].chars[:r.answers[i].length]...)
	}
	if r.reference != 0 {
		b = r.appendWire(b)
	}
	all := string(b)
	p := Payment{
		ID: r.id, Partner: r.partner, State: r.state, Reason: r.reason, Version: r.version,
		Created: r.created, Expires: r.expires, Changed: r.changed, Granted: r.granted,
		Customer: r.customer, SessionEpoch: r.sessionEpoch, Executor: r.executor(),
		Kind: r.kind, Parent: r.parent, Refunded: r.refunded, Receipt: r.receipt, Contradicted: r.contradicted,
	}
	p.BookBy = r.bookBy
	if r.accepted != 0 {
		p.Acceptance = Acceptance{At: r.accepted, Customer: r.customer, SessionEpoch: r.sessionEpoch, Factor: command.Factor(r.factor)}
		if r.granted == 0 { // programs take a customer for the sign of a grant
			p.Customer = 0
			p.SessionEpoch = 0
		}
	}
	var parts [textCount]string
	rest := all
	for i := range parts {
		n, size := binary.Uvarint(text)
		text = text[size+int(n):]
		parts[i], rest = rest[size:size+int(n)], rest[size+int(n):]
	}
	cut := func(n int) string {
		s := rest[:n]
		rest = rest[n:]
		return s
	}
	if len(text) > 0 {
		p.ParentWire = WireIdentity{Transmission: cut(transmissionChars), RRN: cut(rrnChars), STAN: binary.BigEndian.Uint32(text[parentWireChars-4:])}
		cut(4)
	}
	p.CreditorAccount, p.CreditorName = parts[textCreditorAccount], parts[textCreditorName]
	p.EndToEndID, p.Remittance = parts[textEndToEndID], parts[textRemittance]
	p.RedirectURI, p.NokRedirectURI = parts[textRedirectURI], parts[textNokRedirectURI]
	p.NotificationURI = parts[textNotificationURI]
	p.Amount = Money{r.minor, cut(len(r.currency))}
	p.DebtorAccount = cut(int(r.debtor.length))
	p.ResponseCode = cut(int(r.response.length))
	p.ApprovalCode = cut(int(r.approval.length))
	p.HostReference = cut(len(r.host.bytes()))
	p.Answers = Answers{cut(int(r.answers[0].length)), cut(int(r.answers[1].length)), cut(int(r.answers[2].length))}
	if r.reference != 0 {
		p.Wire = WireIdentity{Transmission: cut(transmissionChars), STAN: r.stan, RRN: cut(rrnChars)}
	}
	return p
}

// The format is the first byte of every stored payment. A new layout gets a new number, and the old ones stay readable.
const (
	recordFormat      = 1
	recordFormatLine  = 2 // adds a place in the waiting line at the end
	recordFormatCodes = 3 // adds the core's own response codes at the end; such a payment has left the line
	recordFormatKinds = 4 // has both, and the extension
)

// format returns the oldest format that holds the record.
func (r *paymentRecord) format() byte {
	switch {
	case r.extension != extension{}:
		return recordFormatKinds
	case r.answers != answerCodes{}:
		return recordFormatCodes
	case r.place != 0:
		return recordFormatLine
	}
	return recordFormat
}

// appendRecord encodes a payment for the store and the snapshot.
func appendRecord(to []byte, r *paymentRecord, text []byte) []byte {
	format := r.format()
	to = append(to, format)
	to = append(to, r.id[:]...)
	to = append(to, byte(r.state), byte(r.reason))
	to = append(to, r.currency[:]...)
	for _, v := range [...]uint64{
		uint64(r.created), uint64(r.expires), uint64(r.changed), uint64(r.granted), uint64(r.minor),
		uint64(r.customer), uint64(r.sessionEpoch), r.incarnation, r.reference,
		uint64(r.partner), uint64(r.version), uint64(r.node), uint64(r.stan), uint64(r.epoch),
	} {
		to = binary.AppendUvarint(to, v)
	}
	to = appendText(to, r.debtor.chars[:r.debtor.length])
	to = appendText(to, r.response.chars[:r.response.length])
	to = appendText(to, r.approval.chars[:r.approval.length])
	to = appendText(to, text)
	if format == recordFormatLine || format == recordFormatKinds {
		to = binary.AppendUvarint(to, uint64(r.place))
	}
	if format >= recordFormatCodes {
		for i := range r.answers {
			to = appendText(to, r.answers[i].chars[:r.answers[i].length])
		}
	}
	if format == recordFormatKinds {
		flags := bit(r.receipt) | bit(r.refused)<<1 | bit(r.host != hostReference{})<<2 | bit(r.contradicted)<<3 | bit(r.contradictedRefunds > 0)<<4
		flags |= bit(r.preferred) << 5
		flags |= bit(r.bookBy != 0) << 6
		to = binary.AppendUvarint(append(to, byte(r.kind), flags), uint64(r.refunded))
		if r.contradictedRefunds > 0 {
			to = binary.AppendUvarint(to, uint64(r.contradictedRefunds))
		}
		to = append(to, r.host.bytes()...)
		if r.kind.Express() {
			to = append(to, r.parent[:]...)
		}
		if r.bookBy != 0 {
			to = appendUints(to, uint64(r.bookBy), uint64(r.accepted), uint64(r.totpMax), uint64(r.factor))
		}
	}
	return to
}

func bit(set bool) byte {
	if set {
		return 1
	}
	return 0
}

func appendText[S string | []byte](to []byte, s S) []byte {
	to = binary.AppendUvarint(to, uint64(len(s)))
	return append(to, s...)
}

// readRecord decodes what appendRecord wrote. The returned text aliases b.
func readRecord(b []byte) (r paymentRecord, text []byte, ok bool) {
	p := parser{rest: b}
	format := p.byte()
	if format < recordFormat || format > recordFormatKinds {
		return r, nil, false
	}
	copy(r.id[:], p.bytes(len(r.id)))
	r.state, r.reason = State(p.byte()), Reason(p.byte())
	copy(r.currency[:], p.bytes(len(r.currency)))
	r.created, r.expires, r.changed, r.granted = p.millis(), p.millis(), p.millis(), p.millis()
	r.minor = int64(p.atMost(math.MaxInt64))
	r.customer, r.sessionEpoch = CustomerID(p.uint()), Epoch(p.uint())
	r.incarnation, r.reference = p.uint(), p.atMost(referenceMax)
	r.partner, r.version = PartnerID(p.atMost(math.MaxUint32)), uint32(p.atMost(math.MaxUint32))
	r.node, r.stan = NodeID(p.atMost(math.MaxUint32)), uint32(p.atMost(stanMax))
	r.epoch = uint16(p.atMost(rrnEpochMax))
	r.debtor.length = uint8(copy(r.debtor.chars[:], p.text(len(r.debtor.chars))))
	r.response.length = uint8(copy(r.response.chars[:], p.text(len(r.response.chars))))
	r.approval.length = uint8(copy(r.approval.chars[:], p.text(len(r.approval.chars))))
	text = p.text(textBytesMax)
	r.textBytes = uint16(len(text))
	// Check the parts of the text once here, so that payment can cut them without checks.
	t := parser{rest: text}
	for i := range textCount {
		part := t.text(textBytesMax)
		r.notify = i == textNotificationURI && len(part) > 0
	}
	if format == recordFormatLine || format == recordFormatKinds {
		r.place = packedPlace(p.uint())
	}
	if format >= recordFormatCodes {
		for i := range r.answers {
			r.answers[i].length = uint8(copy(r.answers[i].chars[:], p.text(CoreCodeMax)))
		}
	}
	if format == recordFormatKinds {
		r.kind = Kind(p.atMost(uint64(KindMandate)))
		flags := p.atMost(127)
		r.preferred = flags&32 != 0
		r.receipt, r.refused, r.refunded = flags&1 != 0, flags&2 != 0, int64(p.atMost(uint64(r.minor)))
		if r.contradicted = flags&8 != 0; flags&16 != 0 {
			r.contradictedRefunds = uint32(p.atMost(math.MaxUint32))
			p.bad = p.bad || r.contradictedRefunds == 0
		}
		if flags&4 != 0 {
			copy(r.host[:], p.bytes(len(r.host)))
			p.bad = p.bad || !ValidReference(string(r.host[:]))
		}
		if r.kind.Express() {
			copy(r.parent[:], p.bytes(len(r.parent)))
		}
		if flags&64 != 0 {
			r.lateBooking = lateBooking{p.millis(), p.millis(), int64(p.atMost(math.MaxInt64)), uint8(p.atMost(uint64(command.Factor_FACTOR_PASSKEY)))}
			p.bad = p.bad || r.bookBy == 0 || r.kind != KindRedirect
		}
		if r.kind == KindRefund && r.reference != 0 {
			t.bytes(parentWireChars)
		}
	}
	ok = format == r.format() && (r.place == 0 && !r.preferred || r.state == StateReceived && r.place.at() > 0) &&
		!p.bad && len(p.rest) == 0 && !t.bad && len(t.rest) == 0 &&
		r.state >= StateReceived && r.state <= StateReversing && r.reason <= lastReason
	return r, text, ok
}

// parser reads what the append functions wrote. At the end of the input it sets bad instead of reading further.
type parser struct {
	rest []byte
	bad  bool
}

func (p *parser) uint() uint64 {
	v, n := binary.Uvarint(p.rest)
	if n <= 0 {
		p.bad, p.rest = true, nil
		return 0
	}
	p.rest = p.rest[n:]
	return v
}

// atMost reads a number and sets bad if it exceeds the limit.
func (p *parser) atMost(limit uint64) uint64 {
	v := p.uint()
	if v > limit {
		p.bad = true
		return 0
	}
	return v
}

func (p *parser) flag() bool { return p.atMost(1) == 1 }

func (p *parser) millis() Millis { return Millis(p.atMost(uint64(stampMax))) }

func (p *parser) byte() byte {
	b := p.bytes(1)
	if len(b) == 0 {
		return 0
	}
	return b[0]
}

// bytes returns the next n bytes of the input, or nil if there are fewer.
func (p *parser) bytes(n int) []byte {
	if n > len(p.rest) {
		p.bad, p.rest = true, nil
		return nil
	}
	b := p.rest[:n:n]
	p.rest = p.rest[n:]
	return b
}

// text reads a text of at most limit bytes.
func (p *parser) text(limit int) []byte { return p.bytes(int(p.atMost(uint64(limit)))) }

// string reads a text of a snapshot's record.
func (p *parser) string() string { return string(p.text(snapshotRecord)) }
