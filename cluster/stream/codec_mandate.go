package stream

import (
	"fmt"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
)

// PutMandate encodes a mandate.
func PutMandate(m *journal.Mandate) *wire.Mandate {
	id := m.ID
	w := &wire.Mandate{
		Id: id[:], Partner: uint32(m.Partner), Status: uint32(m.Status), EndedBy: uint32(m.EndedBy), Version: m.Version,
		DebitMax: m.DebitMax, ValidFrom: int32(m.ValidFrom), ValidTo: int32(m.ValidTo), FirstDay: int32(m.FirstDay), UtcOffsetS: int32(m.Offset),
		Currency: m.Currency, CreditorAccount: m.CreditorAccount, CreditorName: m.CreditorName, NotificationUri: m.NotificationURI,
		CreatedMs: int64(m.Created), ChangedMs: int64(m.Changed), ConsentedMs: int64(m.Consented), LastUsedMs: int64(m.LastUsed),
		Customer: uint64(m.Customer), SessionEpoch: uint64(m.SessionEpoch), DebtorAccount: m.DebtorAccount, NoAccount: m.NoAccount,
		Activation: m.Activation, ActivatedMs: int64(m.Activated), Agreement: m.Agreement,
	}
	for _, l := range m.Limits {
		w.Limits = append(w.Limits, &wire.PeriodicLimit{Minor: l.Minor, Used: l.Used, Start: int32(l.Start), Calendar: l.Calendar})
	}
	return w
}

// TakeMandate decodes a mandate.
func TakeMandate(w *wire.Mandate) (journal.Mandate, error) {
	if len(w.GetId()) != len(journal.MandateID{}) || w.Status == 0 || w.Status > uint32(journal.MandateExpired) || len(w.Limits) != journal.Periods {
		return journal.Mandate{}, fmt.Errorf("%w: a mandate with an id of %d bytes, status %d and %d limits", ErrFrame, len(w.GetId()), w.GetStatus(), len(w.GetLimits()))
	}
	m := journal.Mandate{
		ID: journal.MandateID(w.Id), Partner: journal.PartnerID(w.Partner), Status: journal.MandateStatus(w.Status),
		EndedBy: journal.Party(min(w.EndedBy, 255)), Version: w.Version,
		Terms: journal.Terms{
			DebitMax: w.DebitMax, ValidFrom: journal.Day(w.ValidFrom), ValidTo: journal.Day(w.ValidTo),
			FirstDay: journal.Day(w.FirstDay), Offset: journal.UTCOffset(w.UtcOffsetS),
		},
		Currency: w.Currency, CreditorAccount: w.CreditorAccount, CreditorName: w.CreditorName, NotificationURI: w.NotificationUri,
		Created: journal.Millis(w.CreatedMs), Changed: journal.Millis(w.ChangedMs), Consented: journal.Millis(w.ConsentedMs), LastUsed: journal.Millis(w.LastUsedMs),
		Customer: journal.CustomerID(w.Customer), SessionEpoch: journal.Epoch(w.SessionEpoch), DebtorAccount: w.DebtorAccount, NoAccount: w.NoAccount,
		Activation: w.Activation, Activated: journal.Millis(w.ActivatedMs), Agreement: w.Agreement,
	}
	for i, l := range w.Limits {
		m.Limits[i] = journal.PeriodicLimit{Minor: l.GetMinor(), Used: l.GetUsed(), Start: journal.Day(l.GetStart()), Calendar: l.GetCalendar()}
	}
	return m, nil
}
