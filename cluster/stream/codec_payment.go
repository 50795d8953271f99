package stream

import (
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream/wire"
)

// Micros encodes a duration for the stream, in microseconds.
func Micros(d time.Duration) int64 { return d.Microseconds() }

// Duration decodes a duration from the stream. Values out of range are replaced by the nearest valid one.
func Duration(micros int64) time.Duration {
	const most = int64(1<<63-1) / int64(time.Microsecond)
	return time.Duration(min(max(micros, -most), most)) * time.Microsecond
}

// PutPayment encodes a payment. The zero Payment becomes nil.
func PutPayment(p *journal.Payment) *wire.Payment {
	if p.State == journal.StateNone {
		return nil
	}
	ids := append(append(make([]byte, 0, 32), p.ID[:]...), p.Parent[:]...)
	if p.Parent == (journal.PaymentID{}) {
		ids = ids[:16]
	}
	return &wire.Payment{
		Kind: uint32(p.Kind), Parent: ids[16:], RefundedMinor: p.Refunded, Receipt: p.Receipt, Contradicted: p.Contradicted,
		ParentTransmission: p.ParentWire.Transmission, ParentStan: p.ParentWire.STAN, ParentRrn: p.ParentWire.RRN,
		Id: ids[:16], Partner: uint32(p.Partner), State: uint32(p.State), Reason: uint32(p.Reason), Version: p.Version,
		AmountMinor: p.Amount.Minor, Currency: p.Amount.Currency,
		CreditorAccount: p.CreditorAccount, CreditorName: p.CreditorName, DebtorAccount: p.DebtorAccount,
		EndToEndId: p.EndToEndID, Remittance: p.Remittance,
		RedirectUri: p.RedirectURI, NokRedirectUri: p.NokRedirectURI, NotificationUri: p.NotificationURI,
		CreatedMs: int64(p.Created), ExpiresMs: int64(p.Expires), ChangedMs: int64(p.Changed), GrantedMs: int64(p.Granted),
		Customer: uint64(p.Customer), SessionEpoch: uint64(p.SessionEpoch),
		ExecutorNode: uint32(p.Executor.Node), ExecutorIncarnation: p.Executor.Incarnation,
		Transmission: p.Wire.Transmission, Stan: p.Wire.STAN, Rrn: p.Wire.RRN, HostReference: p.HostReference,
		ResponseCode: p.ResponseCode, ApprovalCode: p.ApprovalCode,
		DebitAnswer: p.Answers.Debit, InquiryAnswer: p.Answers.Inquiry, ReversalAnswer: p.Answers.Reversal,
		BookByMs: int64(p.BookBy), Acceptance: putAcceptance(&p.Acceptance),
	}
}

func putAcceptance(a *journal.Acceptance) *wire.Acceptance {
	if *a == (journal.Acceptance{}) {
		return nil
	}
	return &wire.Acceptance{AtMs: int64(a.At), Customer: uint64(a.Customer), SessionEpoch: uint64(a.SessionEpoch), Factor: int32(a.Factor)}
}

func takeAcceptance(w *wire.Acceptance) journal.Acceptance {
	return journal.Acceptance{
		At: journal.Millis(w.GetAtMs()), Customer: journal.CustomerID(w.GetCustomer()), SessionEpoch: journal.Epoch(w.GetSessionEpoch()),
		Factor: command.Factor(w.GetFactor()),
	}
}

// TakePayment decodes a payment. nil becomes the zero Payment.
func TakePayment(w *wire.Payment) (journal.Payment, error) {
	if w == nil {
		return journal.Payment{}, nil
	}
	if len(w.Id) != len(journal.PaymentID{}) || w.State == 0 || w.State > uint32(journal.StateReversing) || w.Reason > 255 {
		return journal.Payment{}, fmt.Errorf("%w: a payment with an id of %d bytes, state %d and reason %d", ErrFrame, len(w.Id), w.State, w.Reason)
	}
	var parent journal.PaymentID
	if copy(parent[:], w.Parent); w.Kind > uint32(journal.KindMandate) { // it might be sent to the core as a debit
		return journal.Payment{}, fmt.Errorf("%w: a payment of kind %d, which this version does not know", ErrFrame, w.Kind)
	}
	return journal.Payment{
		Kind: journal.Kind(w.Kind), Parent: parent, Refunded: w.RefundedMinor, Receipt: w.Receipt, Contradicted: w.Contradicted,
		ParentWire: journal.WireIdentity{Transmission: w.ParentTransmission, STAN: w.ParentStan, RRN: w.ParentRrn},
		ID:         journal.PaymentID(w.Id), Partner: journal.PartnerID(w.Partner),
		State: journal.State(w.State), Reason: journal.Reason(w.Reason), Version: w.Version,
		Amount:          journal.Money{Minor: w.AmountMinor, Currency: w.Currency},
		CreditorAccount: w.CreditorAccount, CreditorName: w.CreditorName, DebtorAccount: w.DebtorAccount,
		EndToEndID: w.EndToEndId, Remittance: w.Remittance,
		RedirectURI: w.RedirectUri, NokRedirectURI: w.NokRedirectUri, NotificationURI: w.NotificationUri,
		Created: journal.Millis(w.CreatedMs), Expires: journal.Millis(w.ExpiresMs),
		Changed: journal.Millis(w.ChangedMs), Granted: journal.Millis(w.GrantedMs),
		Customer: journal.CustomerID(w.Customer), SessionEpoch: journal.Epoch(w.SessionEpoch),
		Executor:     journal.Executor{Node: journal.NodeID(w.ExecutorNode), Incarnation: w.ExecutorIncarnation},
		Wire:         journal.WireIdentity{Transmission: w.Transmission, STAN: w.Stan, RRN: w.Rrn},
		ResponseCode: w.ResponseCode, ApprovalCode: w.ApprovalCode, HostReference: w.HostReference,
		Answers: journal.Answers{Debit: w.DebitAnswer, Inquiry: w.InquiryAnswer, Reversal: w.ReversalAnswer},
		BookBy:  journal.Millis(w.BookByMs), Acceptance: takeAcceptance(w.Acceptance),
	}, nil
}

// PutAccess encodes a customer's sign-in state. The zero Access becomes nil.
func PutAccess(a *journal.Access) *wire.Access {
	if *a == (journal.Access{}) {
		return nil
	}
	w := &wire.Access{
		Epoch: uint64(a.Epoch), SignedInMs: int64(a.SignedIn), Ended: a.Ended, Blocked: a.Blocked, TotpStep: a.TOTPStep,
		Lanes: make([]*wire.Lane, len(a.Lanes)),
	}
	for i, l := range a.Lanes {
		w.Lanes[i] = &wire.Lane{Failures: uint32(l.Failures), LastAttemptMs: int64(l.LastAttempt)}
	}
	return w
}

// TakeAccess decodes a customer's sign-in state. nil becomes the zero Access.
func TakeAccess(w *wire.Access) (a journal.Access, err error) {
	if w == nil {
		return a, nil
	}
	if len(w.Lanes) > len(a.Lanes) {
		return a, fmt.Errorf("%w: %d lanes of attempts, only %d are known", ErrFrame, len(w.Lanes), len(a.Lanes))
	}
	a = journal.Access{
		Epoch: journal.Epoch(w.Epoch), SignedIn: journal.Millis(w.SignedInMs), Ended: w.Ended, Blocked: w.Blocked, TOTPStep: w.TotpStep,
	}
	for i, l := range w.Lanes {
		a.Lanes[i] = journal.Lane{Failures: uint8(min(l.GetFailures(), 255)), LastAttempt: journal.Millis(l.GetLastAttemptMs())}
	}
	return a, nil
}
