package ops

import (
	"net/http"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
)

const dayMillis = journal.Millis(24 * time.Hour / time.Millisecond)

// storageOf converts the journal's counts; nil: a worker.
func storageOf(c *journal.Counts) *Storage {
	if c.StoredMax == 0 {
		return nil
	}
	return &Storage{Stored: c.Stored, StoredMax: c.StoredMax}
}

// currentRetention returns the retention with everything that was committed before the call.
func (p *port) currentRetention() (Retention, error) {
	if p.Archive == nil {
		return Retention{}, p.noJournal("subject.retention")
	}
	if err := p.catchUp(); err != nil {
		return Retention{}, err
	}
	kept := p.Archive.Retention()
	storage := Storage{Stored: p.Bank.Status().Counts.Stored, StoredMax: kept.StoredMax}
	return Retention{PaymentDays: int64(kept.Payments / dayMillis), ReceiptDays: int64(kept.Receipts / dayMillis), Storage: storage}, nil
}

func (p *port) retention(w http.ResponseWriter, _ *http.Request) {
	now, err := p.currentRetention()
	if err != nil {
		failWith(w, err)
		return
	}
	answer(w, http.StatusOK, now)
}

func (p *port) setRetention(w http.ResponseWriter, r *http.Request) {
	var in RetentionRequest
	if !body(w, r, &in) {
		return
	}
	before, err := p.currentRetention()
	var after Retention
	if err == nil {
		after, err = retentionAfter(&in, before)
	}
	if err != nil {
		failWith(w, err)
		return
	}
	put := &command.PutRetention{
		PaymentsMs: after.PaymentDays * int64(dayMillis), ReceiptsMs: after.ReceiptDays * int64(dayMillis), StoredMax: after.StoredMax, Reason: in.Reason, Operator: caller(r),
	}
	p.perform(w, r, action{
		name: journal.VerbRetention, reason: in.Reason, selfAudited: true, concurrent: true, idempotent: true,
		attributes: []any{"paymentDays", after.PaymentDays, "receiptDays", after.ReceiptDays, "storedMax", after.StoredMax},
		preview:    func(*Members) (sentences, error) { return previewRetention(&before, &after) },
		command:    &journal.Command{Body: &command.Command_PutRetention{PutRetention: put}},
		refusals:   refusals{journal.NotAllowed: errBoundTooLow(&after)},
	})
}

// retentionAfter returns the retention after the request, or what is wrong with it.
func retentionAfter(in *RetentionRequest, r Retention) (Retention, error) {
	if in.PaymentDays != nil {
		r.PaymentDays = *in.PaymentDays
	}
	if in.ReceiptDays != nil {
		r.ReceiptDays = *in.ReceiptDays
	}
	if in.StoredMax != nil {
		r.StoredMax = *in.StoredMax
	}
	const paymentsMin, paymentsMax, receiptsMax = int64(journal.PaymentsKeptMin / dayMillis), int64(journal.PaymentsKeptMax / dayMillis), int64(journal.ReceiptsKeptMax / dayMillis)
	switch {
	case in.PaymentDays == nil && in.ReceiptDays == nil && in.StoredMax == nil:
		return r, api.Invalid("problem.retention-empty")
	case r.PaymentDays < paymentsMin || r.PaymentDays > paymentsMax:
		return r, api.Invalid("problem.payment-days", "n", r.PaymentDays, "min", paymentsMin, "max", paymentsMax)
	case r.ReceiptDays < r.PaymentDays || r.ReceiptDays > receiptsMax:
		return r, api.Invalid("problem.receipt-days", "n", r.ReceiptDays, "min", r.PaymentDays, "max", receiptsMax)
	case r.StoredMax < journal.StoredMaxMin || r.StoredMax > journal.StoredMaxMax:
		return r, api.Invalid("problem.stored-max", "n", r.StoredMax, "min", journal.StoredMaxMin, "max", uint64(journal.StoredMaxMax))
	}
	return r, nil
}

func errBoundTooLow(r *Retention) error {
	return api.Refuse("problem.bound-too-low", "max", r.StoredMax, "stored", r.Stored)
}

func previewRetention(before, after *Retention) (sentences, error) {
	if after.Full() && after.StoredMax < before.StoredMax {
		return nil, errBoundTooLow(after)
	}
	if *after == *before {
		return sentences{phrase.New("effect.settings-same")}, nil
	}
	effect := sentences{
		phrase.New("effect.retention", "payments", after.PaymentDays, "paymentsnow", before.PaymentDays,
			"receipts", after.ReceiptDays, "receiptsnow", before.ReceiptDays),
		phrase.New("effect.stored-max", "after", money.Grouped(int64(after.StoredMax)),
			"before", money.Grouped(int64(before.StoredMax)), "stored", money.Grouped(int64(after.Stored))),
	}
	if after.PaymentDays < before.PaymentDays {
		effect = append(effect, phrase.Warning(phrase.New("effect.payments-cut", "days", after.PaymentDays)))
	}
	if after.ReceiptDays < before.ReceiptDays {
		effect = append(effect, phrase.Warning(phrase.New("effect.receipts-deleted", "days", after.ReceiptDays)))
	}
	if refundDays := int64(journal.RefundFor / dayMillis); after.ReceiptDays < refundDays {
		effect = append(effect, phrase.Warning(phrase.New("effect.refund-days", "days", after.ReceiptDays, "before", refundDays)))
	}
	return effect, nil
}
