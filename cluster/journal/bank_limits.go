package journal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// LimitKind says what one of the bank's limits bounds. The numbers are stored: never reuse one.
type LimitKind uint8

// The kinds. Each is about one customer and one currency, and none is about refunds.
const (
	LimitPayment    LimitKind = iota // one payment or debit
	LimitDay                         // the payments and debits of a day
	LimitMandateDay                  // the debits of a day, under all mandates together
	LimitKinds      = 3
)

func (k LimitKind) String() string {
	return [...]string{"payment", "day", "mandate-day", "unknown"}[min(k, LimitKinds)]
}

// VerbLimits is the audit event of a change of the bank's limits.
const VerbLimits = "limits"

// Special values of a BankLimit.
const (
	AllTiers = -1
	NoLimit  = math.MaxInt64
)

// Bounds of the bank's limits. Like Limits, they are part of the algorithm.
const (
	Tiers              = 4    // of customers; a higher tier counts as the last
	LimitCurrenciesMax = 32   // currencies in which the bank has limits
	limitsDetailRunes  = 8192 // the description of a change of the bank's limits
)

// BankLimit is a limit that operators have set. That of a tier takes precedence over that of AllTiers.
type BankLimit struct {
	Money
	Kind LimitKind
	Tier int
}

func compareLimits(a, b BankLimit) int {
	return cmp.Or(cmp.Compare(a.Currency, b.Currency), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Tier, b.Tier))
}

// BankLimits is ordered by currency, kind and tier, and is never modified.
type BankLimits []BankLimit

// TierLimits has the limits of one tier in one currency, by LimitKind: minor units, or NoLimit.
type TierLimits [LimitKinds]int64

var unlimited = TierLimits{NoLimit, NoLimit, NoLimit}

// For returns the limits that apply to a tier.
func (all BankLimits) For(tier int, currency string) TierLimits {
	most := unlimited
	for i := range all {
		if l := &all[i]; l.Currency == currency && (l.Tier == AllTiers || l.Tier == tier) {
			most[l.Kind] = l.Minor
		}
	}
	return most
}

// Currencies returns the currencies that have a limit, in order.
func (all BankLimits) Currencies() (currencies []string) {
	for _, l := range all {
		currencies = append(currencies, l.Currency)
	}
	return slices.Compact(currencies)
}

// After returns the limits as they are after a command.
func (all BankLimits) After(c *command.SetBankLimits) BankLimits {
	all = slices.Clone(all)
	for _, l := range limitsIn(c) {
		all = slices.DeleteFunc(all, func(old BankLimit) bool { return compareLimits(old, l) == 0 })
		if l.Minor != NoLimit {
			all = append(all, l)
		}
	}
	slices.SortFunc(all, compareLimits)
	return all
}

// RaisedBy reports whether next allows any tier more than these limits do.
func (all BankLimits) RaisedBy(next BankLimits) bool {
	for _, l := range all {
		for tier := range Tiers {
			if next.For(tier, l.Currency)[l.Kind] > all.For(tier, l.Currency)[l.Kind] {
				return true
			}
		}
	}
	return false
}

// differIn reports whether a limit that the command names is another with next, before the command or after it.
func (all BankLimits) differIn(next BankLimits, c *command.SetBankLimits) bool {
	for _, l := range limitsIn(c) {
		for tier := range Tiers {
			differ := func(a, b BankLimits) bool { return a.For(tier, l.Currency)[l.Kind] != b.For(tier, l.Currency)[l.Kind] }
			if (l.Tier == AllTiers || l.Tier == tier) && (differ(all, next) || differ(all.After(c), next.After(c))) {
				return true
			}
		}
	}
	return false
}

// limitsIn returns the limits that a command names. One that it removes is NoLimit.
func limitsIn(c *command.SetBankLimits) (named []BankLimit) {
	for _, change := range c.GetChanges() {
		l := BankLimit{Money{change.Minor, strings.Clone(change.Currency)}, LimitKind(change.Kind), AllTiers}
		if c.Tier != nil {
			l.Tier = int(*c.Tier)
		}
		if change.Remove {
			l.Minor = NoLimit
		}
		named = append(named, l)
	}
	return named
}

// BankLimits returns the limits in force.
func (m *Machine) BankLimits() BankLimits { return m.bankLimits }

// setBankLimits changes the limits that the command names. Only a change that allows more needs a second operator. From then
// on the limits hold in batches of every version: no coordinator that does not know them gets past this command.
func (m *Machine) setBankLimits(c *command.SetBankLimits, out *Result) {
	malformed := func(l *command.BankLimit) bool {
		return !validCurrency(l.GetCurrency()) || l.Kind >= LimitKinds || l.Minor < 0 || l.Minor > m.limits.AmountMinorMax
	}
	if n := len(c.GetChanges()); n == 0 || n > LimitKinds*LimitCurrenciesMax || slices.ContainsFunc(c.Changes, malformed) ||
		c.GetTier() >= Tiers || !m.signed(c.Reason, c.Operator) || !readable(c.Detail, 0, limitsDetailRunes) {
		out.Verdict = BadCommand
		return
	}
	next := m.bankLimits.After(c)
	if len(next.Currencies()) > LimitCurrenciesMax {
		out.Verdict = TooMany
		return
	}
	act := Act{Verb: VerbLimits, Operator: strings.Clone(c.Operator), Approver: m.approver, Reason: strings.Clone(c.Reason), Detail: strings.Clone(c.Detail)}
	waits := m.bankLimits.RaisedBy(next) && m.awaitApproval(&act, out)
	if out.Verdict != Done {
		return
	}
	m.needs(VersionArchive)
	if m.approver == "" {
		m.supersedeLimits(limitsIn(c))
	}
	if waits {
		return
	}
	if len(m.bankLimits) == 0 || len(next) == 0 {
		m.spending = spendingTable{}
	}
	m.bankLimits = next
	m.turnDay(m.now)
	m.touchAll()
	m.audit(act)
}

// supersedeLimits drops the earlier requests about any of these limits. Approved later, they would undo the newer decision.
func (m *Machine) supersedeLimits(named []BankLimit) {
	again := func(l BankLimit) bool {
		return slices.ContainsFunc(named, func(other BankLimit) bool { return compareLimits(l, other) == 0 })
	}
	m.dropRequests(causeReplaced, func(c *Command) bool {
		return !bytes.Equal(c.Id, m.command.Id) && slices.ContainsFunc(limitsIn(c.GetSetBankLimits()), again)
	})
}

func tierOf(c *Customer) int { return int(min(c.Tier, Tiers-1)) }

// noteTier keeps the tier of a record in memory, so that a debit need not read it.
func (m *Machine) noteTier(c *Customer) {
	slot := m.access.index[c.ID]
	if missing := int(slot) + 1 - len(m.tiers); missing > 0 {
		m.tiers = append(m.tiers, make([]uint8, missing)...)
	}
	m.tiers[slot] = uint8(tierOf(c)) + 1
}

// limitsOf returns the bank's limits for a customer, within Apply.
func (m *Machine) limitsOf(customer CustomerID, currency string) TierLimits {
	if !slices.ContainsFunc(m.bankLimits, func(l BankLimit) bool { return l.Tier != AllTiers }) {
		return m.bankLimits.For(AllTiers, currency)
	}
	slot := m.access.index[customer]
	if int(slot) >= len(m.tiers) || m.tiers[slot] == 0 {
		record, ok := m.stored(customer)
		if !ok {
			return unlimited // the Machine has failed
		}
		m.noteTier(&record)
	}
	return m.bankLimits.For(int(m.tiers[slot])-1, currency)
}

func (all BankLimits) write(w *snapshotWriter) {
	for _, l := range all {
		w.record(kindBankLimit, binary.AppendUvarint(append([]byte(l.Currency), byte(l.Kind), byte(l.Tier-AllTiers)), uint64(l.Minor)))
	}
}

func (t *tables) readBankLimit(p *parser) bool {
	var l BankLimit
	l.Currency, l.Kind, l.Tier, l.Minor = string(p.bytes(3)), LimitKind(p.atMost(LimitKinds-1)), int(p.atMost(Tiers))+AllTiers, p.minor()
	n := len(t.bankLimits)
	t.bankLimits = append(t.bankLimits, l)
	return t.newest >= VersionArchive && (n == 0 || compareLimits(t.bankLimits[n-1], l) < 0)
}
