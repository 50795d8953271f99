package replica

import (
	"fmt"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Tail describes the end of a stopped node's log, which may or may not have been committed. It is never applied: another
// leader may have replaced it, and given the references of its grants to other payments, which an inquiry or a reversal
// would then hit. Only its blocks, locks and revocations are repeated, because they take rights away and move no money.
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

// What the audit shows for a restriction that stands for another command.
const (
	tailOperator = "netbank backup"
	tailReason   = "repeated from the end of a stopped node's log: "
)

// readTail lists the grants of the entries, and repeats their restrictions. The journal's time stays that of the last
// committed entry, because the gap of a restore begins there.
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
			repeat, what := restrictionIn(r.machine, c)
			if repeat == nil {
				continue
			}
			repeat.Id = c.Id // so that a late copy of a committed command has no effect
			version := max(batch.Version, journal.VersionOf(repeat))
			if err := r.apply(entry.Term, &journal.Batch{Version: version, Commands: []*journal.Command{repeat}}); err != nil {
				return fmt.Errorf("replica: entry %d cannot be applied: %w", entry.Index, newerOr(err))
			}
			if r.results[0].Verdict == journal.Done {
				t.Repeated = append(t.Repeated, what)
			}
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

// restrictionIn returns a command that takes away the rights that c does and gives none, or nil. Customers' own commands
// become the bank's, because their sessions may have begun in the tail.
func restrictionIn(m *journal.Machine, c *journal.Command) (*journal.Command, Restriction) {
	block := func(customer uint64, reason, operator string) (*journal.Command, Restriction) {
		b := &command.BlockCustomer{Customer: customer, On: true, Reason: reason, Operator: operator}
		return &journal.Command{Body: &command.Command_BlockCustomer{BlockCustomer: b}}, Restriction{journal.VerbBlock, fmt.Sprint("customer ", customer)}
	}
	lock := func(l *command.LockPartner) (*journal.Command, Restriction) {
		return &journal.Command{Body: &command.Command_LockPartner{LockPartner: l}}, Restriction{journal.VerbLockPartner, fmt.Sprint("partner ", l.Partner)}
	}
	switch body := c.GetBody().(type) {
	case *command.Command_BlockCustomer:
		if b := body.BlockCustomer; b.On {
			return block(b.Customer, b.Reason, b.Operator)
		}
	case *command.Command_Freeze:
		return block(body.Freeze.Customer, "frozen by the customer, "+tailReason+"a freeze", journal.FrozenBy)
	case *command.Command_RecoverCustomer: // the thief's password is still in force
		return block(body.RecoverCustomer.Customer, tailReason+"a recovery, which must be made again", tailOperator)
	case *command.Command_RemoveCustomer:
		return block(body.RemoveCustomer.Customer, tailReason+"a removal, which must be made again", tailOperator)
	case *command.Command_DecideRequest:
		for _, request := range m.Requests(m.Now()) {
			if body.DecideRequest.Approve && request.Number == body.DecideRequest.Number {
				return restrictionIn(m, request.Command)
			}
		}
	case *command.Command_LockPartner:
		if body.LockPartner.On {
			return lock(body.LockPartner)
		}
	case *command.Command_PutPartner:
		if p := body.PutPartner; len(p.Fingerprints) == 0 && !m.LockedOut(journal.PartnerID(p.Id)) {
			return lock(&command.LockPartner{Partner: p.Id, On: true, Reason: tailReason + "an import without certificates", Operator: tailOperator})
		}
	case *command.Command_RemoveOperator:
		return &journal.Command{Body: body}, Restriction{journal.VerbOperatorRemove, "operator " + body.RemoveOperator.Name}
	case *command.Command_RevokeMandate:
		return revocationIn(m, body.RevokeMandate)
	}
	return nil, Restriction{}
}

func revocationIn(m *journal.Machine, c *command.RevokeMandate) (*journal.Command, Restriction) {
	if len(c.MandateId) != len(journal.MandateID{}) {
		return nil, Restriction{}
	}
	mandate, _ := m.Mandate(journal.MandateID(c.MandateId))
	if mandate.Status.Final() || c.Customer != 0 && mandate.Customer != journal.CustomerID(c.Customer) {
		return nil, Restriction{}
	}
	if c.Customer != 0 {
		c = &command.RevokeMandate{MandateId: c.MandateId, Reason: tailReason + "revoked by the customer", Operator: tailOperator}
	}
	return &journal.Command{Body: &command.Command_RevokeMandate{RevokeMandate: c}}, Restriction{journal.VerbRevoke, "mandate " + mandate.ID.String()}
}
