package imports

import (
	"slices"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Comparer is implemented by Credentials that can compare a line's secrets with sealed ones. Without it, or without a journal,
// every line is proposed, and no history is kept.
type Comparer interface {
	// Matches reports whether sealed holds the value. For a password, that is a hash unless plain is set.
	Matches(secret command.Secret, id uint64, sealed []byte, value string, plain bool) (bool, error)
	// Digest returns a keyed SHA-256, which does not help to guess the secrets in the text.
	Digest(text []byte) ([]byte, error)
}

// viewer is a Bank with a journal.
type viewer interface {
	View(f func(*journal.Machine)) error
}

var _ viewer = (*cluster.Node)(nil)

// view calls f and reports true, if lines can be compared with the journal.
func (p *Importer) view(f func(*journal.Machine)) bool {
	_, compares := p.Credentials.(Comparer)
	bank, ok := p.Bank.(viewer)
	return ok && compares && bank.View(f) == nil
}

// Line is a line that has been compared with the stored record.
type Line struct {
	command  *journal.Command
	name     string // such as "customer 17"
	base     *journal.ImportBase
	compared *command.ImportLine // in the command; nil without a Comparer
	plan     *journal.ImportPlan

	ignoresPassword bool // it has one for a customer of the identity provider
}

func (l *Line) unchanged() bool { return l.compared != nil && l.plan.Unchanged }

func (l *Line) widens(field string) bool {
	return slices.ContainsFunc(l.plan.Widens, func(w journal.Widening) bool { return w.Field == field })
}

// secret is a credential in a line.
type secret struct {
	kind  command.Secret
	value string
	plain bool // a password that is not hashed
}

// recognise returns the stored bytes of a secret that is the record's present one or a former one, and otherwise nil.
func (p *Importer) recognise(l *Line, id uint64, present []byte, s secret) ([]byte, error) {
	comparer, ok := p.Credentials.(Comparer)
	if !ok {
		return nil, nil
	}
	candidates := [][]byte{present}
	for _, revoked := range [...]bool{true, false} {
		for _, f := range slices.Backward(l.base.History.GetFormer()) { // a recovery can set a number again
			if f.Secret == s.kind && f.Revoked == revoked {
				candidates = append(candidates, f.Value)
			}
		}
	}
	for n, sealed := range candidates {
		if len(sealed) == 0 {
			continue
		}
		// A present secret that cannot be opened may be replaced. A former one might be the line's.
		if same, err := comparer.Matches(s.kind, id, sealed, s.value, s.plain); same || err != nil && n > 0 {
			return sealed, err
		}
	}
	return nil, nil
}

// allAccounts returns the sorted digests of all customers' accounts. The journal has no index of them.
func (p *Importer) allAccounts() (all []uint64) {
	for after := journal.CustomerID(0); ; {
		var page []journal.Customer
		if p.view(func(m *journal.Machine) { page = m.Customers(after, cluster.CustomersPage) }); len(page) == 0 {
			slices.Sort(all)
			return all
		}
		for i := range page {
			for _, a := range page[i].Accounts {
				all = append(all, journal.AccountDigest(a.Number))
			}
		}
		after = page[len(page)-1].ID
	}
}

// knownAccount reports whether a customer had one of the accounts before this import added its first customer.
func (i *Job) knownAccount(accounts []*command.Account) bool {
	return slices.ContainsFunc(accounts, func(a *command.Account) bool {
		_, known := slices.BinarySearch(i.accounts(), journal.AccountDigest(a.Number))
		i.view(func(m *journal.Machine) { known = known || m.FormerAccount(a.Number) })
		return known
	})
}
