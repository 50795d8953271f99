package main

import (
	"cmp"
	"errors"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
)

const complaintsKept = 100

// errHangUp ends a connection on purpose.
var errHangUp = errors.New("hanging up")

// status is the answer to GET /status. Its counts begin anew with the process.
type status struct {
	Connections     int      `json:"connections"` // signed on now
	SignOns         int      `json:"signOns"`
	Debits          int      `json:"debits"` // requests, including lost ones
	Refunds         int      `json:"refunds"`
	Balances        int      `json:"balances"`
	Inquiries       int      `json:"inquiries"`
	Reversals       int      `json:"reversals"`
	LaterInquiries  int      `json:"laterInquiries"`  // about references that were reversed
	Echoes          int      `json:"echoes"`          // approved
	Sessionless     int      `json:"sessionless"`     // requests that were declined because their session had ended
	Lost            int      `json:"lost"`            // requests and answers
	NetworkAnswered int      `json:"networkAnswered"` // the host's own requests that were acknowledged
	Complaints      []string `json:"complaints"`
}

// host answers requests from its book.
type host struct {
	wire *wire

	mu        sync.Mutex // guards all below
	book      *book
	behaviour behaviour
	status    status
	open      map[*connection]bool
	ignored   map[string]bool   // references
	delayed   map[string]entry  // debits, by reference
	held      map[string]func() // send the approvals of lateApprovals, by reference
}

func newHost(w *wire, b *book) *host {
	return &host{wire: w, book: b, open: map[*connection]bool{}, ignored: map[string]bool{}, delayed: map[string]entry{}, held: map[string]func(){}}
}

// complain records a mistake of the peer. The caller holds the lock.
func (h *host) complain(err error) {
	if len(h.status.Complaints) < complaintsKept {
		log.Print(err)
		h.status.Complaints = append(h.status.Complaints, err.Error())
	}
}

// operationOf returns nil for a request that this host does not know.
func (h *host) operationOf(m message) *operation {
	w := h.wire
	reversals := w.reversal.types
	if only := h.behaviour.ReversalType; only != "" {
		reversals = []string{only}
	}
	switch {
	case slices.Contains(w.balance.types, m[0]) && (m[3] == w.balance.constants[3] || !slices.Contains(w.debit.types, m[0])):
		return &w.balance
	case slices.Contains(w.refund.types, m[0]) && m[3] == refundProcessing:
		return &w.refund
	case w.refund.types != nil && slices.Contains(reversals, m[0]) && m[3] == refundProcessing:
		return &w.refundReversal
	case slices.Contains(w.debit.types, m[0]):
		return &w.debit
	case slices.Contains(w.inquiry.types, m[0]):
		return &w.inquiry
	case slices.Contains(reversals, m[0]):
		return &w.reversal
	case slices.Contains(w.network.types, m[0]):
		return &w.network
	}
	return nil
}

// answerTo returns the fields that an answer repeats, and those that the wire always adds.
func (w *wire) answerTo(m message, answerType string) message {
	answer := message{0: answerType}
	for _, n := range []int{2, 3, 4, 7, 11, 12, 24, 32, 33, 37, 41, 49, 70, 102} {
		if value, ok := m[n]; ok {
			answer[n] = value
		}
	}
	for _, n := range w.answerFields {
		answer[n] = w.formats[n].sample()
	}
	return answer
}

// transact handles a request other than a network message. It returns nil if no answer is sent. The caller holds the lock.
func (h *host) transact(op *operation, m message) (message, error) {
	w, b := h.wire, &h.behaviour
	answer := w.answerTo(m, op.answer)
	handle, count := h.debit, &h.status.Debits
	switch op {
	case &w.balance:
		handle, count = h.balance, &h.status.Balances
	case &w.inquiry:
		handle, count = h.inquire, &h.status.Inquiries
	case &w.refund:
		count = &h.status.Refunds
	case &w.reversal, &w.refundReversal:
		handle, count = h.reverse, &h.status.Reversals
		answer[0] = cmp.Or(b.ReversalAnswerType, m[0][:2]+string(m[0][2]+1)+"0")
	}
	*count++
	if w.books(op) && len(h.ignored) < b.IgnorePayments {
		h.ignored[m[37]] = true
	}
	checked := maps.Clone(m)
	if b.PaymentIDs && !slices.Contains(op.fields, 48) {
		delete(checked, 48)
	}
	err := w.check(op, checked)
	if b.EveryCode != "" {
		answer[39] = b.EveryCode
	} else if err == nil && !h.ignored[m[37]] {
		err = handle(m, answer)
	}
	if errors.Is(err, errHangUp) {
		return nil, err
	} else if err != nil {
		h.complain(fmt.Errorf("%s %s: %w", m[0], m[37], err))
		answer[39] = w.codes.formatError
	}
	if answer[39] == "" || w.books(op) && countDown(&b.LoseAnswers) || rand.Float64() < b.LoseAnswerShare {
		h.status.Lost++
		return nil, nil
	}
	b.alter(answer, w.formats)
	return answer, nil
}

// The four handlers below fill in the answer. One without field 39 is not sent.

func (h *host) debit(m, answer message) error {
	e, err := h.wire.entryOf(m)
	if err != nil {
		return err
	}
	if m[3] == refundProcessing {
		if e.RefundOf, err = h.originalOf(m); err != nil {
			return err
		}
	}
	e.Original = h.wire.original(m)
	b := &h.behaviour
	if countDown(&b.LoseDebits) || rand.Float64() < b.LoseDebitShare {
		return nil
	}
	if countDown(&b.DelayDebits) {
		h.delayed[e.Reference] = e
		return nil
	}
	e = h.post(e)
	answer[39] = e.Code
	switch e.Status {
	case debited:
		answer[4], answer[38] = fmt.Sprintf("%012d", e.DebitedMinor), "A"+e.Reference[7:]
	case refunded:
		answer[38] = "R" + e.Reference[7:]
	case reversed, voided:
		answer[39] = h.wire.codes.afterReversal
	}
	return nil
}

// post books a debit or a refund, unless its reference is known, and returns the book's entry.
func (h *host) post(e entry) entry {
	b, c := &h.behaviour, &h.wire.codes
	if known, ok := h.book.entries[e.Reference]; ok {
		if b.RepeatDebits && known.Status == debited {
			known.Debits++
			h.book.write(record{Entry: &known})
		} else if b.RepeatDebits && known.Status == refunded {
			known.Refunds++
			h.book.write(record{Entry: &known})
		}
		return known
	}
	a, exists := h.book.account(e.Account)
	e.Status = declined
	switch {
	case b.DeclineCode != "":
		e.Code = b.DeclineCode
	case !exists || a.Currency != "" && a.Currency != e.Currency:
		e.Code = c.noAccount
	case e.RefundOf != "":
		h.judgeRefund(&e)
	case a.Number == blockedAccount:
		e.Code = c.declined
	case !b.ApproveAnyAmount && a.Limit > 0 && e.Minor > a.Limit:
		e.Code = c.overLimit
	case !b.ApproveAnyAmount && e.Minor > h.book.balance(a):
		e.Code = c.noFunds
	case b.ApprovePart:
		e.Status, e.Code, e.DebitedMinor, e.Debits = debited, c.partial, e.Minor/2, 1
	default:
		e.Status, e.Code, e.DebitedMinor, e.Debits = debited, cmp.Or(b.ApprovalCode, c.approved), e.Minor, 1
	}
	h.book.write(record{Entry: &e})
	return e
}

func (h *host) reverse(m, answer message) error {
	w, b := h.wire, &h.behaviour
	request, err := w.entryOf(m)
	if err != nil {
		return err
	}
	e, known := h.book.entries[request.Reference]
	if original := m[90] + m[56]; !strings.HasPrefix(original, e.Original) {
		return fmt.Errorf("the original data elements are %s, but the debit had %s", original, e.Original)
	}
	if known && (request.Account != e.Account || request.Minor != e.Minor && request.Minor != e.DebitedMinor) {
		return errors.New("the account or the amount is not the debit's")
	}
	if e.RefundOf != "" && m[3] != refundProcessing {
		return errors.New("the reversal of a refund has the processing code of a debit")
	}
	if tags, _ := subfields(m[48]); m[3] == refundProcessing {
		request.RefundOf = cmp.Or(tags["05"], unknownOriginal)
	}
	answer[39] = w.codes.reversed
	switch {
	case b.ReversalCode != "":
		answer[39] = b.ReversalCode
	case b.DeclinedReversalCode != "" && e.Status == declined:
		answer[39] = b.DeclinedReversalCode
	case b.BookedReversalCode != "" && e.Status == debited:
		answer[39] = b.BookedReversalCode
	case !known || e.Status == voided:
		answer[39] = cmp.Or(b.UnknownReversalCode, w.codes.unknownReversal)
		if !known && !b.ForgetEarlyReversals {
			request.Status = voided
			h.book.write(record{Entry: &request})
		}
	case h.book.refunded[e.Reference] > 0: // the customer would get more than was taken
		answer[39] = w.codes.noOriginal
	case e.Status == debited || e.Status == refunded || e.Status == reversed && b.RepeatCredits:
		e.Status = reversed
		e.Credits++
		h.book.write(record{Entry: &e})
	}
	if late, ok := h.delayed[request.Reference]; ok {
		delete(h.delayed, request.Reference)
		h.post(late)
	}
	return nil
}

func (h *host) inquire(m, answer message) error {
	b := &h.behaviour
	switch b.Inquiry {
	case "ignore":
		return nil
	case "hangUp":
		return errHangUp
	}
	e := h.book.entries[m[37]]
	if e.Status == reversed || e.Status == voided {
		h.status.LaterInquiries++
	}
	answer[39] = cmp.Or(b.InquiryCode, map[string]string{"": "25", debited: "00", refunded: "00", declined: e.Code, reversed: "21", voided: "21"}[e.Status])
	if b.InquiryCode != "" || b.BareInquiries {
		delete(answer, 37)
	} else if e.Status == debited || e.Status == refunded {
		c, _ := findCurrency(e.Currency)
		answer[h.wire.payerField], answer[4], answer[49] = e.Account, fmt.Sprintf("%012d", e.DebitedMinor+e.RefundedMinor), c.numeric
		if e.Status == refunded {
			answer[3] = refundProcessing
		}
	}
	return nil
}

func (h *host) balance(m, answer message) error {
	a, exists := h.book.account(m[h.wire.payerField])
	if !exists {
		answer[39] = h.wire.codes.noAccount
		return nil
	}
	minor, sign := h.book.balance(a), "C"
	if h.behaviour.StaleBalances {
		minor = a.Opening
	}
	if minor < 0 {
		minor, sign = -minor, "D"
	}
	// The ledger balance (01) comes first and differs, so that a reader must look for the available one (02).
	answer[54] = fmt.Sprintf("0001%[1]s%[2]s%012[3]d0002%[1]s%[2]s%012[4]d", m[49], sign, minor+1, minor)
	answer[39] = h.wire.codes.approved
	return nil
}
