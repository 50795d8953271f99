package dialect

import (
	"maps"
	"slices"

	"netbank/core-adapter/iso8583"
)

// message describes one operation: its request, and how its answer is recognised and read.
type message struct {
	op          Operation
	mti, repeat iso8583.MTI
	fields      []fieldValue // by number
	group       Operation    // the first operation whose answers have the same types
	match       []int        // fields by which an answer finds its request
	check       []fieldValue // fields that must have these values if an answer has them
	codes       codes
	lastRead    int // the highest field of an answer that is looked at
	// needsProcessing says that an approval counts only with field 3, because that tells a refund from a debit.
	needsProcessing bool
}

type fieldValue struct {
	number  int
	value   template
	sources sources
}

func (m *message) field(number int) (fieldValue, bool) {
	i := slices.IndexFunc(m.fields, func(f fieldValue) bool { return f.number == number })
	if i < 0 {
		return fieldValue{}, false
	}
	return m.fields[i], true
}

func (m *message) sources() (all sources) {
	for _, f := range m.fields {
		all |= f.sources
	}
	return all
}

func (r *reader) message(d *Dialect, op Operation, root *node) *message {
	n := root.get(op.String())
	known := []string{"type", "answers", "fields", "match", "check", "codes"}
	r.keys(n, append(known, map[Operation][]string{Reversal: {"repeat"}, Balance: {"amount-field", "amount-type"}}[op]...)...)
	m := &message{op: op, group: op, mti: r.requestType(n.get("type"))}
	if m.repeat = m.mti; n.get("repeat").kind != null {
		m.repeat = r.requestType(n.get("repeat"))
	}
	allowed := [operations]sources{paymentSources, paymentSources, paymentSources, balanceSources, networkSources, networkSources}[op]
	m.fields = r.fields(d, allowed, n.get("fields"))
	code := d.layout.fields[iso8583.FieldResponse].Format
	if code.Prefix == 0 && code.Max > 4 {
		r.fail(root.get("fields").get("39"), "a response code has at most 4 characters; correct the format")
	}
	m.codes = r.codes(n.get("codes"), op, code)
	r.match(m, ownOrShared(n, root, "match"))
	r.check(d.messages[Debit], m, ownOrShared(n, root, "check"))
	r.answers(d, m, n)
	r.identifies(d.messages[Debit], m, n)
	return m
}

// ownOrShared returns an operation's own setting, or else the one at the top of the file.
func ownOrShared(n, root *node, key string) *node {
	if v := n.get(key); v.kind != null {
		return v
	}
	return root.get(key)
}

func (r *reader) mti(n *node) iso8583.MTI {
	mti, ok := parseMTI(r.text(n))
	if !ok {
		r.fail(n, `%.20q is no message type; write four digits, such as "0200"`, n.text)
	}
	return mti
}

func (r *reader) requestType(n *node) iso8583.MTI {
	mti := r.mti(n)
	if mti.IsAnswer() {
		r.fail(n, "%v is the type of an answer; write that of the request", mti)
	}
	return mti
}

func (r *reader) fields(d *Dialect, allowed sources, n *node) (fields []fieldValue) {
	byNumber := make(map[int]*node)
	for _, e := range r.entries(n) {
		byNumber[r.numberIn(e, e.key, 2, iso8583.LastField)] = e
	}
	for _, number := range slices.Sorted(maps.Keys(byNumber)) {
		e := byNumber[number]
		if e.kind == null {
			continue
		}
		t, format := r.template(e, allowed), &d.layout.fields[number]
		if longest := t.longest(); longest > format.Max {
			r.fail(e, "the value can have %d bytes, but the field holds %d; cut texts, as in {creditor_name:..%[2]d}, or give the field another format under fields", longest, format.Max)
		}
		if t.sources() == 1<<sourceLiteral || len(t) == 0 {
			if err := format.check(0, number, format.fit(t.render(nil, &values{Request: &Request{}}))); err != nil {
				r.fail(e, "the value does not fit the field (%v); correct it, or write null to leave the field out", err)
			}
		}
		if format.Class == iso8583.Numeric && t.sources()&(textSources|1<<sourcePaymentID|1<<sourceRRN|1<<sourceCurrencyAlpha|1<<sourceOriginalRRN|1<<sourceOriginalPaymentID) != 0 {
			r.fail(e, "the value can have letters, but the field holds digits only; choose another field, or give it the format ans under fields")
		}
		fields = append(fields, fieldValue{number, t, t.sources()})
	}
	return fields
}

func (r *reader) match(m *message, n *node) {
	var all sources
	for _, item := range r.items(n) {
		number := r.number(item, 2, iso8583.LastField)
		f, sent := m.field(number)
		if !sent {
			r.fail(item, "the %v has no field %d; remove it here, or give the %[1]v a match of its own", m.op, number)
		}
		m.match, m.lastRead = append(m.match, number), max(m.lastRead, number)
		all |= f.sources
	}
	if all&referenceSources == 0 {
		r.fail(n, "these fields do not tell one %v from another; add one with {stan}, {debit_stan}, {rrn} or {payment_id}, such as 11 or 37", m.op)
	}
}

// check reads the fields to compare. The answer to an inquiry or reversal may name what only the debit has sent. A field
// that neither has sent is not compared.
func (r *reader) check(debit, m *message, n *node) {
	for _, item := range r.items(n) {
		number := r.number(item, 2, iso8583.LastField)
		f, sent := m.field(number)
		if !sent && (m.op == Inquiry || m.op == Reversal) {
			f, sent = debit.field(number)
			sent = sent && f.sources&changingSources == 0
		}
		if sent {
			m.check, m.lastRead = append(m.check, f), max(m.lastRead, number)
		}
	}
}

func (r *reader) answerTypes(m *message, n *node) []iso8583.MTI {
	types := []iso8583.MTI{m.mti.Answer(), m.repeat.Answer()}
	if v := n.get("answers"); len(r.items(v)) > 0 {
		types = nil
		for _, item := range r.items(v) {
			if types = append(types, r.mti(item)); !types[len(types)-1].IsAnswer() {
				r.fail(item, "%s is the type of a request; write that of the answer", item.text)
			}
		}
	}
	return types
}

// answers enters the types of the operation's answers into the dialect.
func (r *reader) answers(d *Dialect, m *message, n *node) {
	types := r.answerTypes(m, n)
	for _, mti := range types {
		other := d.byAnswer[mti]
		if other == nil || other == m {
			continue
		}
		numbered := m.op >= Balance || slices.ContainsFunc(m.match, func(number int) bool {
			f, _ := m.field(number)
			return f.sources.has(sourceSTAN)
		})
		if !slices.Equal(m.match, other.match) || !numbered || m.group != m.op && m.group != other.group {
			r.fail(n, "its answers (%v) cannot be told from those to the %v; give both the same match, with a field that holds {stan}", mti, other.op)
		}
		m.group = other.group
	}
	for _, mti := range types {
		if d.byAnswer[mti] == nil {
			d.byAnswer[mti] = m
		}
	}
}

// identifies refuses requests with which the core could book the wrong thing, or miss the debit that is meant.
func (r *reader) identifies(first, m *message, n *node) {
	has, fields := m.sources(), n.get("fields")
	debit := has
	if m.op != Debit {
		debit = first.sources()
	}
	if debit.has(sourceSTAN) {
		debit |= 1 << sourceDebitSTAN
	}
	switch {
	case m.op == Debit && !(has.has(sourceAccount) && has.has(sourceAmount)), m.op == Balance && !has.has(sourceAccount):
		r.fail(fields, "a debit needs {account} and {amount}, and a balance {account}; add a field for each")
	case m.op != Inquiry && m.op != Reversal:
	case has&debit&referenceSources&^(1<<sourceSTAN) == 0:
		r.fail(fields, "no field says which debit is meant; add one with {rrn}, {payment_id} or {debit_stan}, which the debit must have too")
	case has.has(sourceDebitUTC) && debit.has(sourceUTC), has.has(sourceDebitLocal) && debit.has(sourceLocal):
		r.fail(fields, "this names the debit's time, but the debit carries the moment of sending, which is not stored; write {debit_utc:…} and {debit_local:…} in the debit")
	}
}

// balanceField says where an answer holds the available balance.
type balanceField struct {
	number     int
	amountType string // of the entry in the layout of field 54; empty: the field is the amount itself
}

func (r *reader) balanceField(n *node) balanceField {
	b := balanceField{number: r.number(n.get("amount-field"), 2, iso8583.LastField)}
	if v := n.get("amount-type"); v.kind != null {
		if b.amountType = r.text(v); len(b.amountType) != 2 {
			r.fail(v, `%.20q is no amount type; write two digits, such as "02", or null if the field holds nothing but the amount`, b.amountType)
		}
	}
	return b
}

// coreRequests describes the network messages that the core itself sends.
type coreRequests struct {
	types             []iso8583.MTI
	codeField         int
	accept, signOff   []string
	approved, refused string
}

func (r *reader) coreRequests(d *Dialect, n *node) (c coreRequests) {
	if n.kind == null {
		return c
	}
	r.keys(n, "types", "code-field", "accept", "sign-off", "approved", "refused")
	for _, item := range r.items(n.get("types")) {
		mti := r.requestType(item)
		if mti>>8&0xf != 8 {
			r.fail(item, "%v is no network message, and netbank must not acknowledge what it does not do; list types such as 0800 and 0820", mti)
		}
		c.types = append(c.types, mti)
	}
	for _, item := range r.items(n.get("accept")) {
		c.accept = append(c.accept, r.text(item))
	}
	c.codeField = r.number(n.get("code-field"), 2, iso8583.LastField)
	c.signOff = r.signOffCodes(d, c.codeField, n.get("sign-off"))
	c.approved = r.codeFor(d, iso8583.FieldResponse, n.get("approved"))
	c.refused = r.codeFor(d, iso8583.FieldResponse, n.get("refused"))
	return c
}

// signOffCodes returns the standard's code unless the dialect names its own: 002 in field 70, and since 1993 the function code
// 802. The presets name none, so that they keep the checksums that older nodes compute.
func (r *reader) signOffCodes(d *Dialect, field int, n *node) (codes []string) {
	const fieldFunction = 24
	switch {
	case n.kind == null && field == fieldFunction:
		return []string{"802"}
	case n.kind == null:
		return []string{"002"}
	}
	for _, item := range r.items(n) {
		codes = append(codes, r.codeFor(d, field, item))
	}
	return codes
}

// codeFor returns a code as it stands in a field.
func (r *reader) codeFor(d *Dialect, field int, n *node) string {
	format := &d.layout.fields[field]
	text := format.fit([]byte(r.text(n)))
	if err := format.check(0, field, text); err != nil {
		r.fail(n, "%.20q does not fit field %d; write a code of the core's", n.text, field)
	}
	return string(text)
}
