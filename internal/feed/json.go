package feed

import (
	"encoding/json"
	"strconv"

	"netbank/cluster/journal"
)

// AppendJSON appends the events as JSON lines (docs/reference/events.schema.json). It avoids reflection, because the leader
// does this for every event that it archives.
func (p *Page) AppendJSON(to []byte) []byte {
	l := line(to)
	var clock []byte
	for i := range p.Events {
		e := &p.Events[i]
		if i == 0 || e.At != p.Events[i-1].At {
			clock = e.At.Time().UTC().AppendFormat(clock[:0], "2006-01-02T15:04:05.000Z")
		}
		l, _ = e.Cursor.AppendText(append(l, `{"cursor":"`...))
		l = append(append(l, `","time":"`...), clock...)
		l = append(append(append(append(append(l, `","type":"`...), e.Subject...), '.'), e.Action...), '"')
		l = l.id("payment", e.Payment).id("mandate", e.Mandate).id("original", e.Original).word("kind", e.Kind).number("version", uint64(e.Version))
		if e.Amount.Currency != "" && e.Action != "removed" { // a limit may be 0
			l = strconv.AppendInt(l.key("amountMinor"), e.Amount.Minor, 10)
		}
		l = l.word("currency", e.Amount.Currency).number("partner", uint64(e.Partner)).number("customer", uint64(e.Customer))
		l = l.word("reference", e.Reference).word("factor", e.Factor).word("reason", e.Reason).text("rule", e.Rule)
		l = l.text("verb", e.Verb).text("operator", e.Operator).text("approver", e.Approver).text("holder", e.Holder)
		l = l.number("number", e.Number).number("request", e.Request).number("node", uint64(e.Node))
		if e.From != 0 || e.To != 0 {
			l = strconv.AppendUint(l.key("from"), uint64(e.From), 10)
			l = strconv.AppendUint(l.key("to"), uint64(e.To), 10)
		}
		l = append(l, "}\n"...)
	}
	return l
}

// line is a JSON object that has its first member. Its methods add another, unless the value is zero.
type line []byte

func (l line) key(name string) line { return append(append(append(l, `,"`...), name...), `":`...) }

func (l line) number(name string, n uint64) line {
	if n == 0 {
		return l
	}
	return strconv.AppendUint(l.key(name), n, 10)
}

// word is for a value that needs no escapes.
func (l line) word(name, value string) line {
	if value == "" {
		return l
	}
	return append(append(append(l.key(name), '"'), value...), '"')
}

func (l line) text(name, value string) line {
	if value == "" {
		return l
	}
	quoted, _ := json.Marshal(value) // a string can always be encoded
	return append(l.key(name), quoted...)
}

func (l line) id(name string, id journal.PaymentID) line {
	if id == (journal.PaymentID{}) {
		return l
	}
	return append(id.AppendTo(append(l.key(name), '"')), '"')
}
