package webhook

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/money"
)

// Message is the body of a webhook about a payment.
type Message struct {
	Type      string  `json:"type"`
	Timestamp string  `json:"timestamp"` // when the change was committed
	Data      Payment `json:"data"`
}

// Payment describes a payment as it was right after the change. It may have changed again since.
type Payment struct {
	PaymentID         string `json:"paymentId"`
	TransactionStatus string `json:"transactionStatus"`
	Reason            string `json:"reason,omitempty"`
	Version           uint32 `json:"version"`
	EndToEndID        string `json:"endToEndIdentification"`
	InstructedAmount  Amount `json:"instructedAmount"`
	MandateID         string `json:"mandateId,omitempty"`         // of a debit
	OriginalID        string `json:"originalPaymentId,omitempty"` // of a refund
}

// MandateMessage is the body of a webhook about a mandate.
type MandateMessage struct {
	Type      string  `json:"type"`
	Timestamp string  `json:"timestamp"` // when the change was committed
	Data      Mandate `json:"data"`
}

// Mandate describes a mandate as it was right after the change.
type Mandate struct {
	MandateID string `json:"mandateId"`
	Status    string `json:"status"`
	Version   uint32 `json:"version"`
}

// Amount is an amount of money as a decimal string.
type Amount struct {
	Currency string `json:"currency"`
	Amount   string `json:"amount"`
}

// typeOf returns the event type of a change to this state, with this reason.
func typeOf(s journal.State, r journal.Reason) string {
	if r == journal.ReasonAccepted {
		return "payment.accepted"
	}
	switch s.Shown(r) {
	case journal.StateReceived:
		return "payment.received"
	case journal.StateAuthorised:
		return "payment.authorised"
	case journal.StateSettled:
		return "payment.settled"
	case journal.StateRejected:
		return "payment.rejected"
	case journal.StateCancelled:
		return "payment.cancelled"
	case journal.StateExpired:
		return "payment.expired"
	case journal.StateInDoubt:
		return "payment.in_doubt"
	case journal.StateReversing:
		return "payment.reversing"
	}
	return "payment.changed"
}

// mandateTypeOf returns the event type of a change to this status.
func mandateTypeOf(s journal.MandateStatus) string {
	switch s {
	case journal.MandateInForce:
		return "mandate.authorised"
	case journal.MandateDeclined:
		return "mandate.rejected"
	case journal.MandateRevoked:
		return "mandate.revoked"
	case journal.MandateExpired:
		return "mandate.expired"
	}
	return "mandate.changed"
}

// messageID returns the webhook-id: the same for every attempt to deliver a notice, and different for every notice. It
// contains no full stop, because full stops separate the parts of the signed content.
func messageID(n journal.Notice) string {
	return n.Payment.String() + "-v" + strconv.FormatUint(uint64(n.Version), 10)
}

// Body returns the message for a notice. The notice provides what changes during a payment, the payment what does not.
// A mandate's notice needs no payment.
func Body(n journal.Notice, p journal.Payment) (b []byte, err error) {
	at := n.At.Time().UTC().Format("2006-01-02T15:04:05.000Z")
	if n.Mandate != 0 {
		b, err = json.Marshal(MandateMessage{mandateTypeOf(n.Mandate), at, Mandate{n.Payment.String(), n.Mandate.Code(), n.Version}})
	} else {
		b, err = json.Marshal(Message{typeOf(n.State, n.Reason), at, paymentOf(n, &p)})
	}
	if err != nil {
		return nil, fmt.Errorf("webhook: writing a message: %w", err)
	}
	return b, nil
}

func paymentOf(n journal.Notice, p *journal.Payment) Payment {
	data := Payment{
		PaymentID: n.Payment.String(), TransactionStatus: n.State.CodeWith(n.Reason), Reason: n.Reason.String(), Version: n.Version,
		EndToEndID:       p.EndToEndID,
		InstructedAmount: Amount{Currency: p.Amount.Currency, Amount: money.Format(p.Amount.Minor, p.Amount.Currency)},
	}
	switch p.Kind {
	case journal.KindDebit:
		data.MandateID = p.Parent.String()
	case journal.KindRefund:
		data.OriginalID = p.Parent.String()
	}
	return data
}

// signedContent returns what Standard Webhooks signs: the id, the time in seconds since 1970, and the body, separated
// by full stops.
func signedContent(id string, at time.Time, body []byte) []byte {
	b := make([]byte, 0, len(id)+len(body)+24)
	b = append(b, id...)
	b = append(b, '.')
	b = strconv.AppendInt(b, at.Unix(), 10)
	b = append(b, '.')
	return append(b, body...)
}
