package stream

import (
	"fmt"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
)

// PutCustomer encodes a customer. Sealed fields stay sealed.
func PutCustomer(c *journal.Customer) *wire.Customer {
	w := &wire.Customer{
		Id: uint64(c.ID), Username: c.Username, PasswordSealed: c.PasswordSealed, TotpSealed: c.TOTPSealed,
		Name: c.Name, ReservedMessage: c.ReservedMessage, Tier: c.Tier, Locale: c.Locale, Accounts: make([]*wire.Account, len(c.Accounts)),
		PasswordChangedMs: int64(c.PasswordChanged),
		PhoneSealed:       c.PhoneSealed,
		OldHash:           c.OldHash, RehashedFrom: c.RehashedFrom,
		Protected: uint32(c.Protected), Resets: uint32(c.Resets), Stale: uint32(c.Stale),
		CodesPausedUntilMs: int64(c.Codes.PausedUntil),
		ByProvider:         c.ByProvider, RecoveredMs: int64(c.Recovered),
	}
	for _, s := range c.Codes.Sent {
		w.Codes = append(w.Codes, &wire.SentCode{Subject: s.Subject[:], Number: s.Number, FirstMs: int64(s.First), LastMs: int64(s.Last), Messages: s.Messages})
	}
	for i, a := range c.Accounts {
		w.Accounts[i] = &wire.Account{Number: a.Number, Currency: a.Currency, Label: a.Label, Iban: a.IBAN}
	}
	for i := range c.Passkeys {
		k := &c.Passkeys[i]
		w.Passkeys = append(w.Passkeys, &wire.Passkey{Id: k.ID, PublicKey: k.PublicKey, SignCount: k.SignCount, Name: k.Name, AddedMs: int64(k.Added), UsedMs: int64(k.Used)})
	}
	for _, sum := range c.ByTOTP {
		w.ByTotp = append(w.ByTotp, putMoney(sum))
	}
	for _, h := range c.Headroom {
		w.Headroom = append(w.Headroom, &wire.Headroom{
			Currency: h.Currency, Payment: h.Limits[journal.LimitPayment], Day: h.Limits[journal.LimitDay], MandateDay: h.Limits[journal.LimitMandateDay],
			Paid: h.Spent.Paid, Debited: h.Spent.Debited, UntilMs: int64(h.Until),
		})
	}
	for _, l := range c.DailyLimits {
		w.DailyLimits = append(w.DailyLimits, &wire.DailyLimit{Most: putMoney(l.Money), Used: l.Used, Day: int32(l.Day), UtcOffsetS: int32(l.Offset)})
	}
	return w
}

// TakeCustomer decodes a customer. nil becomes the zero Customer.
func TakeCustomer(w *wire.Customer) (c journal.Customer) {
	if w == nil {
		return c
	}
	c = journal.Customer{
		ID: journal.CustomerID(w.Id), Username: w.Username, PasswordSealed: w.PasswordSealed, TOTPSealed: w.TotpSealed,
		Name: w.Name, ReservedMessage: w.ReservedMessage, Tier: w.Tier, Locale: w.Locale,
		PasswordChanged: journal.Millis(w.PasswordChangedMs),
		PhoneSealed:     w.PhoneSealed,
		OldHash:         w.OldHash, RehashedFrom: w.RehashedFrom,
		Protection: journal.Protection{Protected: journal.Credentials(w.Protected), Resets: journal.Credentials(w.Resets), Stale: journal.Credentials(w.Stale)},
		Codes:      journal.Codes{PausedUntil: journal.Millis(w.CodesPausedUntilMs)},
		ByProvider: w.ByProvider, Recovered: journal.Millis(w.RecoveredMs),
	}
	for _, s := range w.Codes {
		code := journal.SentCode{Number: s.GetNumber(), First: journal.Millis(s.GetFirstMs()), Last: journal.Millis(s.GetLastMs()), Messages: s.GetMessages()}
		copy(code.Subject[:], s.GetSubject())
		c.Codes.Sent = append(c.Codes.Sent, code)
	}
	for _, a := range w.Accounts {
		c.Accounts = append(c.Accounts, journal.Account{Number: a.GetNumber(), Currency: a.GetCurrency(), Label: a.GetLabel(), IBAN: a.GetIban()})
	}
	for _, k := range w.Passkeys {
		c.Passkeys = append(c.Passkeys, journal.Passkey{
			ID: k.GetId(), PublicKey: k.GetPublicKey(), SignCount: k.GetSignCount(), Name: k.GetName(), Added: journal.Millis(k.GetAddedMs()), Used: journal.Millis(k.GetUsedMs()),
		})
	}
	for _, sum := range w.ByTotp {
		c.ByTOTP = append(c.ByTOTP, takeMoney(sum))
	}
	for _, h := range w.Headroom {
		c.Headroom = append(c.Headroom, journal.Headroom{
			Currency: h.GetCurrency(), Limits: journal.TierLimits{h.GetPayment(), h.GetDay(), h.GetMandateDay()},
			Spent: journal.Spent{Paid: h.GetPaid(), Debited: h.GetDebited()}, Until: journal.Millis(h.GetUntilMs()),
		})
	}
	for _, l := range w.DailyLimits {
		c.DailyLimits = append(c.DailyLimits, journal.DailyLimit{
			Money: takeMoney(l.GetMost()), Used: l.GetUsed(), Day: journal.Day(l.GetDay()), Offset: journal.UTCOffset(l.GetUtcOffsetS()),
		})
	}
	return c
}

func putMoney(m journal.Money) *wire.Money { return &wire.Money{Minor: m.Minor, Currency: m.Currency} }

func takeMoney(w *wire.Money) journal.Money {
	return journal.Money{Minor: w.GetMinor(), Currency: w.GetCurrency()}
}

// PutBlock encodes why a customer is blocked. The zero Block becomes nil.
func PutBlock(b journal.Block) *wire.Block {
	if b == (journal.Block{}) {
		return nil
	}
	return &wire.Block{AtMs: int64(b.At), Reason: b.Reason, Operator: b.Operator}
}

// TakeBlock decodes why a customer is blocked. nil becomes the zero Block.
func TakeBlock(w *wire.Block) journal.Block {
	return journal.Block{At: journal.Millis(w.GetAtMs()), Reason: w.GetReason(), Operator: w.GetOperator()}
}

// PutPartner encodes a partner.
func PutPartner(p *journal.Partner) *wire.Partner {
	w := &wire.Partner{
		Id: uint32(p.ID), Name: p.Name, RedirectUris: p.RedirectURIs, NotificationUris: p.NotificationURIs,
		OpenPaymentsMax: p.OpenPaymentsMax, CreatesPerSecond: p.CreatesPerSecond, PollsPerSecond: p.PollsPerSecond,
		WebhooksDisabled: p.WebhooksDisabled, Fingerprints: make([][]byte, len(p.Fingerprints)), DebitsPerSecond: p.DebitsPerSecond,
		RequireActivation: p.RequireActivation, Lock: PutBlock(p.Lock), FinalWebhooks: p.FinalWebhooks, SymmetricWebhooks: p.SymmetricWebhooks,
	}
	for _, most := range p.DebitMax {
		w.DebitMax = append(w.DebitMax, putMoney(most))
	}
	for i := range p.Fingerprints {
		w.Fingerprints[i] = p.Fingerprints[i][:]
	}
	return w
}

// TakePartner decodes a partner.
func TakePartner(w *wire.Partner) (journal.Partner, error) {
	p := journal.Partner{
		ID: journal.PartnerID(w.GetId()), Name: w.GetName(), RedirectURIs: w.GetRedirectUris(), NotificationURIs: w.GetNotificationUris(),
		OpenPaymentsMax: w.GetOpenPaymentsMax(), CreatesPerSecond: w.GetCreatesPerSecond(), PollsPerSecond: w.GetPollsPerSecond(),
		WebhooksDisabled: w.GetWebhooksDisabled(), DebitsPerSecond: w.GetDebitsPerSecond(),
		RequireActivation: w.GetRequireActivation(), Lock: TakeBlock(w.GetLock()), FinalWebhooks: w.GetFinalWebhooks(),
		SymmetricWebhooks: w.GetSymmetricWebhooks(),
	}
	for _, most := range w.GetDebitMax() {
		p.DebitMax = append(p.DebitMax, takeMoney(most))
	}
	for _, f := range w.GetFingerprints() {
		if len(f) != len([32]byte{}) {
			return p, fmt.Errorf("%w: a certificate's fingerprint of %d bytes", ErrFrame, len(f))
		}
		p.Fingerprints = append(p.Fingerprints, [32]byte(f))
	}
	return p, nil
}

// PutKey encodes a generation of the root key, which stays sealed.
func PutKey(k *journal.Key) *wire.Key {
	return &wire.Key{Id: k.ID, Sealed: k.Sealed, CreatedMs: int64(k.Created), PerPartner: k.PerPartner, Kept: k.Kept}
}

// TakeKey decodes a generation of the root key.
func TakeKey(w *wire.Key) journal.Key {
	return journal.Key{ID: w.GetId(), Sealed: w.GetSealed(), Created: journal.Millis(w.GetCreatedMs()), PerPartner: w.GetPerPartner(), Kept: w.GetKept()}
}
