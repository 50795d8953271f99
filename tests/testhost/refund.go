package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

const refundProcessing = "200000"

// addRefunds derives the refund and its reversal from the debit and its reversal. The wire unionpay has none.
func (w *wire) addRefunds() {
	if w.unionPay {
		return
	}
	derive := func(op operation) operation {
		op.constants = maps.Clone(op.constants)
		op.constants[3] = refundProcessing
		return op
	}
	w.refund, w.refundReversal = derive(w.debit), derive(w.reversal)
	originalField := 90
	if w.version1993 {
		originalField = 56
	}
	w.refund.fields = append(slices.Clone(w.debit.fields), originalField)
}

// books reports whether an operation is a debit or a refund. The switches for debits hold for both.
func (w *wire) books(op *operation) bool { return op == &w.debit || op == &w.refund }

// unknownOriginal stands in RefundOf if the request has no reference for it, and the book knows none.
const unknownOriginal = "?"

// originalOf returns the reference of the debit that a refund names. Where field 48 names it too, both must agree.
func (h *host) originalOf(m message) (string, error) {
	tags, err := subfields(m[48])
	if err != nil {
		return "", err
	}
	elements := m[56]
	if m[90] != "" {
		elements = strings.TrimSuffix(m[90], "00000000000")
	}
	reference, known := h.book.byElements[elements]
	if _, tagged := m[48]; !tagged {
		if !known {
			return unknownOriginal, nil
		}
		return reference, nil
	}
	if len(tags["05"]) != 12 || len(tags["06"]) != 36 {
		return "", errors.New("field 48 of a refund lacks tag 05 or 06")
	}
	if e := h.book.entries[tags["05"]]; e.Original != "" && (e.Original != elements || e.PaymentID != tags["06"]) {
		return "", fmt.Errorf("the original is %s and %s, but the debit had %s and %s", elements, tags["06"], e.Original, e.PaymentID)
	}
	return tags["05"], nil
}

// judgeRefund books or declines a refund with a new reference.
func (h *host) judgeRefund(e *entry) {
	b, c := &h.behaviour, &h.wire.codes
	switch original := h.book.entries[e.RefundOf]; {
	case b.RefundsAsDebits:
		e.Status, e.Code, e.DebitedMinor, e.Debits, e.RefundOf = debited, c.approved, e.Minor, 1, ""
	case original.Status != debited || original.Account != e.Account || original.Currency != e.Currency:
		e.Code = c.noOriginal
	case !b.ApproveAnyAmount && e.Minor > original.DebitedMinor-h.book.refunded[e.RefundOf]:
		e.Code = c.overOriginal
	default:
		e.Status, e.Code, e.RefundedMinor, e.Refunds = refunded, c.approved, e.Minor, 1
	}
}
