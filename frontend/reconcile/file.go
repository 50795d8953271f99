package reconcile

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"strings"

	"netbank/cluster/journal"
	"netbank/frontend/money"
	"netbank/frontend/record"
)

// LinesMax bounds the lines of one file. Each takes about 40 bytes of memory.
const LinesMax = 1 << 25

// state is what the core did.
type state uint8

const (
	absent state = iota
	debited
	refunded
	reversed
	declined
)

func (s state) String() string {
	return [...]string{journal.SaidMissing, journal.SaidDebited, journal.SaidRefunded, journal.SaidReversed, journal.SaidDeclined}[s]
}

// posted reports whether money has moved, in either direction.
func (s state) posted() bool { return s == debited || s == refunded }

// directionOf returns the state that a settled payment of a kind must have in the file.
func directionOf(kind string) state {
	if kind == journal.KindRefund.String() {
		return refunded
	}
	return debited
}

func stateOf(word string) state {
	switch strings.ToLower(word) {
	case "debited", "settled", "booked", "approved", "posted", "成功", "已扣款":
		return debited
	case "refunded", "credited", "退款", "已退款", "退货":
		return refunded
	case "reversed", "voided", "冲正", "已冲正":
		return reversed
	case "declined", "rejected", "失败", "拒绝":
		return declined
	}
	return absent
}

// key is a payment's ID, or a reference followed by zeros.
type key [16]byte

const referenceChars = 12

// reference returns "" for a payment's ID.
func (k key) reference() string {
	if text := string(k[:referenceChars]); journal.ValidReference(text) && k == referenceKey(text) {
		return text
	}
	return ""
}

func referenceKey(reference string) (k key) {
	copy(k[:], reference)
	return k
}

// line is a line of the file. It has no pointers, so that millions cost the garbage collector nothing.
type line struct {
	key      key
	minor    int64
	number   uint32
	currency [3]byte
	state    state
}

// File is the core's end-of-day file. It is kept in many small slices, because one large one would need twice its memory
// while it grows.
type File struct {
	seed    maphash.Seed
	buckets [1024][]line // each sorted by key and number
	lines   int
	last    int  // the number of the last line
	byID    bool // some lines have a payment's ID
}

// Read reads a whole file. An error names the line, the value and the remedy.
func Read(r io.Reader) (*File, error) {
	table, err := record.OpenTable(r,
		record.Column{"reference", "rrn", "retrieval reference number", "ref", "payment id", "检索参考号", "参考号"},
		record.Column{"amount", "交易金额", "金额"},
		record.Column{"currency", "ccy", "币种"},
		record.Column{"state", "status", "交易状态", "状态"},
	)
	if err != nil {
		return nil, err
	}
	defer table.Close()
	f := &File{seed: maphash.MakeSeed()}
	for {
		cells, err := table.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		l, err := lineOf(table, cells[0], cells[1], cells[2], cells[3])
		// Lines are told apart by their numbers, also in JSON that has several on one line.
		if f.last = max(table.Line(), f.last+1); err == nil && f.last > LinesMax {
			err = fmt.Errorf("a file may have %d lines; split it by time, and give each part its --from and --to", LinesMax)
		}
		if err != nil {
			return nil, &record.LineError{Place: record.Place{Line: table.Line()}, Err: err}
		}
		l.number = uint32(f.last)
		b := &f.buckets[f.bucket(l.key)]
		*b = append(*b, l)
		f.lines++
		f.byID = f.byID || len(cells[0]) != referenceChars
	}
	for _, b := range &f.buckets {
		slices.SortFunc(b, func(x, y line) int { return cmp.Or(bytes.Compare(x.key[:], y.key[:]), byNumber(x, y)) })
	}
	return f, nil
}

func byNumber(x, y line) int { return cmp.Compare(x.number, y.number) }

func (f *File) bucket(k key) int { return int(maphash.Bytes(f.seed, k[:]) % uint64(len(f.buckets))) }

// find returns the lines with a key, in the order of the file.
func (f *File) find(k key) []line {
	b := f.buckets[f.bucket(k)]
	i, found := slices.BinarySearchFunc(b, k, func(l line, k key) int { return bytes.Compare(l.key[:], k[:]) })
	if !found {
		return nil
	}
	return sameKey(b[i:])
}

// sameKey returns the first line and those after it with the same key.
func sameKey(lines []line) []line {
	n := 1
	for n < len(lines) && lines[n].key == lines[0].key {
		n++
	}
	return lines[:n]
}

func lineOf(table *record.Table, reference, amount, currency, word string) (l line, err error) {
	if l.key, err = keyOf(reference); err != nil {
		return l, err
	}
	if l.state = stateOf(word); l.state == absent {
		return l, fmt.Errorf("the state %.24q is not known; write debited, refunded, reversed or declined", word)
	}
	if !l.state.posted() && amount == "" {
		return l, nil
	}
	if currency = strings.ToUpper(currency); currency == "RMB" || currency == "人民币" {
		currency = "CNY"
	}
	places, accepted := money.Exponent(currency)
	if !accepted {
		places = 2 // as money.Format shows it; no payment has this currency, so the line is a difference
	}
	if l.minor, err = table.Decimal(amount, places); err != nil {
		return l, fmt.Errorf("the amount %.24q %w", amount, err)
	}
	switch {
	case l.minor < 0 && l.state == debited:
		return l, fmt.Errorf("the amount %.24q of a debit is negative; write it without a sign, and give a reversal the state reversed", amount)
	case l.minor > money.MinorMax || l.minor < -money.MinorMax:
		return l, fmt.Errorf("the amount %.24q is above %s, the most of one payment; check that the column is the right one", amount, money.Format(money.MinorMax, currency))
	case l.minor == 0 && !l.state.posted():
		return l, nil
	case len(currency) != len(l.currency) || strings.ContainsFunc(currency, func(r rune) bool { return r < 'A' || r > 'Z' }):
		return l, fmt.Errorf("the currency %.24q is not a code of three letters; write it as in ISO 4217, such as CNY", currency)
	}
	l.minor = max(l.minor, -l.minor)
	copy(l.currency[:], currency)
	return l, nil
}

// keyOf reads a reference or a payment's ID. It never repairs one: a spreadsheet that drops zeros also rounds digits.
func keyOf(text string) (k key, err error) {
	if upper := strings.ToUpper(text); len(text) == referenceChars && journal.ValidReference(upper) {
		return referenceKey(upper), nil
	}
	if id, err := journal.ParsePaymentID(text); err == nil && id != (journal.PaymentID{}) {
		return key(id), nil
	}
	if id, err := hex.DecodeString(text); err == nil && len(id) == len(k) && key(id) != k {
		return key(id), nil
	}
	shown, remedy := fmt.Sprintf("%.40q", text), "export only netbank's payments, with their retrieval reference number (field 37)"
	if text != "" && strings.Trim(text, "0123456789.,Ee+") == "" {
		remedy = "a spreadsheet has probably taken it for a number: use the file as the core wrote it, or import the column as text"
	}
	if len(text) > referenceChars && strings.Trim(text, "0123456789") == "" {
		shown = fmt.Sprintf("of %d digits", len(text)) // it may be an account number
	}
	return k, fmt.Errorf("the reference %s is neither %d letters and digits nor a payment's ID; %s", shown, referenceChars, remedy)
}

// booking is the sum of the lines about one payment.
type booking struct {
	state    state
	postings int           // debits or refunds that stand
	amount   journal.Money // of those in the currency of the last one
	line     int           // the last that counts
}

// bookingOf adds up the lines about a payment that moves money in a direction. A posting that stands in the other
// direction comes first, because it is a difference whatever else was booked.
func bookingOf(lines []line, direction state) booking {
	if b := sumOf(lines, debited+refunded-direction); b.postings > 0 {
		return b
	}
	return sumOf(lines, direction)
}

// sumOf adds up the debits, or the refunds, in the order of the file. A reversal undoes only an earlier posting, because a
// core may acknowledge a reversal, forget it, and book the debit afterwards. It belongs to the direction of the last posting.
func sumOf(lines []line, direction state) (b booking) {
	last := direction
	for _, l := range lines {
		if l.state.posted() {
			last = l.state
		}
		amount := journal.Money{Minor: l.minor, Currency: string(l.currency[:])}
		switch {
		case l.state == direction:
			if amount.Currency == b.amount.Currency {
				amount.Minor = min(amount.Minor+b.amount.Minor, 1000*money.MinorMax)
			}
			b.state, b.postings, b.amount = direction, b.postings+1, amount
		case l.state.posted():
			continue
		case b.postings == 0:
			b.state = l.state
		case l.state == declined, last != direction:
			continue
		case b.postings == 1 && (l.minor == 0 || amount == b.amount):
			b = booking{state: reversed}
		case amount.Currency != b.amount.Currency || l.minor >= b.amount.Minor:
			continue // it fits no posting, so the posting is not taken for undone
		default: // of one of several postings, or of a part
			if l.minor*int64(b.postings) == b.amount.Minor {
				b.postings--
			}
			b.amount.Minor -= l.minor
		}
		b.line = int(l.number)
	}
	return b
}
