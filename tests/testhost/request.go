package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// clockTolerance is how far field 7 of a debit may be from the host's clock. It is less than any time zone's offset.
const clockTolerance = 10 * time.Minute

// check returns what is wrong with the fields of a request.
func (w *wire) check(op *operation, m message) error {
	if want := slices.Sorted(slices.Values(op.fields)); !slices.Equal(m.numbers(), want) {
		return fmt.Errorf("the fields are %v, not %v", m.numbers(), want)
	}
	for _, n := range m.numbers() {
		if w.formats[n].class == 'n' && strings.Trim(m[n], "0123456789") != "" {
			return fmt.Errorf("field %d is not numeric", n)
		}
		if want, ok := op.constants[n]; ok && m[n] != want {
			return fmt.Errorf("field %d is %q, not %q", n, m[n], want)
		}
	}
	acquirer := cmp.Or(w.acquirer, m[32])
	for _, n := range []int{32, 33} {
		if value, ok := m[n]; ok && acquirer != "" && value != acquirer {
			return fmt.Errorf("field %d is %q, not %q", n, value, acquirer)
		}
	}
	if code, ok := m[49]; ok {
		if _, ok := findCurrency(code); !ok {
			return fmt.Errorf("the host has no currency %s", code)
		}
	}
	if w.books(op) && !w.recent(m[7]) {
		return fmt.Errorf("field 7 is %s at %s", m[7], w.transmissionTime(time.Now()))
	}
	return nil
}

// transmissionTime formats field 7.
func (w *wire) transmissionTime(t time.Time) string {
	if w.unionPay {
		return t.In(w.zone).Format("0102150405")
	}
	return t.UTC().Format("0102150405")
}

func (w *wire) recent(field7 string) bool {
	now := time.Now()
	for d := -clockTolerance; d <= clockTolerance; d += time.Minute {
		if w.transmissionTime(now.Add(d))[:8] == field7[:8] {
			return true
		}
	}
	return false
}

// entryOf reads the payment that a debit or a reversal is about.
func (w *wire) entryOf(m message) (entry, error) {
	tags, err := subfields(m[48])
	if err != nil {
		return entry{}, err
	}
	minor, err := strconv.ParseInt(m[4], 10, 64)
	if err != nil {
		return entry{}, err
	}
	name, err := w.charset.NewDecoder().String(cmp.Or(tags["03"], strings.TrimRight(m[43], " ")))
	if err != nil || strings.ContainsRune(name, '\uFFFD') {
		return entry{}, fmt.Errorf("the payee's name %q is not in the host's character set", name)
	}
	c, _ := findCurrency(m[49])
	return entry{
		Reference: m[37], PaymentID: tags["01"], Account: m[w.payerField], Minor: minor, Currency: c.code,
		PayeeAccount: cmp.Or(m[103], tags["02"]), PayeeName: name,
	}, nil
}

// original returns the original data elements by which a reversal names this debit. Field 90 goes on with the
// forwarding institution, which is not compared.
func (w *wire) original(debit message) string {
	if w.version1993 {
		return fmt.Sprintf("%s%s%s%02d%s", debit[0], debit[11], debit[12], len(debit[32]), debit[32])
	}
	return fmt.Sprintf("%s%s%s%011s", debit[0], debit[11], debit[7], debit[32])
}

// subfields splits field 48 of docs/core-wire.md: two digits of tag, three of length, and the value.
func subfields(text string) (map[string]string, error) {
	tags := make(map[string]string)
	for text != "" {
		if len(text) < 5 {
			return nil, fmt.Errorf("field 48 ends with %d stray bytes", len(text))
		}
		size, err := strconv.ParseUint(text[2:5], 10, 16)
		if err != nil || int(size) > len(text)-5 {
			return nil, fmt.Errorf("field 48: tag %q has the length %q, and %d bytes follow", text[:2], text[2:5], len(text)-5)
		}
		tags[text[:2]], text = text[5:5+size], text[5+size:]
	}
	return tags, nil
}
