package replica

import (
	"cmp"
	"fmt"

	"netbank/cluster/journal"
)

// Tail describes the end of a stopped node's log, which may or may not have been committed. It is never applied: another
// leader may have replaced it, and given the references of its grants to other payments, which an inquiry or a reversal
// would then hit. Only its Protections are kept, because they take rights away and move no money.
type Tail struct {
	Entries  int           `json:"entries"`
	Grants   []TailGrant   `json:"grants"`
	Repeated []Restriction `json:"repeated"`
}

// TailGrant is a payment that the core may have got, although the backup does not have it as granted.
type TailGrant struct {
	Payment  string `json:"paymentId"`
	Kind     string `json:"kind"` // as journal.Kind prints it
	Minor    int64  `json:"minor"`
	Currency string `json:"currency"`
}

// Restriction is a block, a lock or a revocation.
type Restriction struct {
	Verb    string `json:"verb"`    // as in the audit
	Subject string `json:"subject"` // for example "customer 17"
}

// readTail lists the grants of the entries, and the protections that were kept.
func (r *replay) readTail(entries []LogEntry) error {
	t := &Tail{Entries: len(entries), Grants: []TailGrant{}, Repeated: []Restriction{}}
	r.Tail = t
	for _, entry := range entries {
		batch := new(journal.Batch)
		if err := batch.UnmarshalVT(entry.Data); err != nil {
			return fmt.Errorf("replica: entry %d cannot be decoded: %w", entry.Index, err)
		}
		for _, c := range batch.Commands {
			if grant, ok := grantIn(c); ok {
				t.Grants = append(t.Grants, grant)
			}
		}
	}
	for _, p := range cmp.Or(r.Protections, new(Protections)).Found {
		if p.Kept {
			t.Repeated = append(t.Repeated, Restriction{verbOf(p.Kind), p.Subject})
		}
	}
	return nil
}

func grantIn(c *journal.Command) (TailGrant, bool) {
	grant := journal.GrantOf(c)
	if grant == nil || c.GetExpress().GetDenied() || len(grant.GetPaymentId()) != len(journal.PaymentID{}) {
		return TailGrant{}, false
	}
	id := journal.PaymentID(grant.GetPaymentId()).String()
	if a := c.GetAuthorise(); a != nil {
		return TailGrant{id, journal.KindRedirect.String(), a.AmountMinor, a.Currency}, true
	}
	x, kind := c.GetExpress(), journal.KindDebit
	if x.Refund {
		kind = journal.KindRefund
	}
	return TailGrant{id, kind.String(), x.AmountMinor, x.Currency}, true
}

// verbOf returns the audit event that comes closest to a kind of protection.
func verbOf(kind journal.ProtectionKind) string {
	switch kind {
	case journal.ProtectFreeze, journal.ProtectRecovery, journal.ProtectRemoval:
		return journal.VerbBlock
	case journal.ProtectLock, journal.ProtectCertificate:
		return journal.VerbLockPartner
	case journal.ProtectBankRevocation, journal.ProtectCustomerRevocation, journal.ProtectPartnerRevocation:
		return journal.VerbRevoke
	case journal.ProtectOperator:
		return journal.VerbOperatorRemove
	}
	return string(kind)
}
