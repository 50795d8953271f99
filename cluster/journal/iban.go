package journal

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"netbank/cluster/journal/command"
)

// The core knows an account by its number alone. So a create replaces the debtor's IBAN by the number, which an index in the
// store has. Several customers may share an account, and one IBAN may stand for another number in each currency.

var errIBAN = errors.New("an entry of the index of IBANs is damaged")

func (a *Account) hasIBAN() bool { return a.IBAN != "" }

func (m *Machine) ibanKey(a *Account) []byte {
	m.key = append(append(append(m.key[:0], keyIBAN), a.Currency...), a.IBAN...)
	return m.key
}

// ibanEntry returns the number that an account's IBAN and currency stand for, and how many customers have it.
func (m *Machine) ibanEntry(a *Account) (number string, holders uint64) {
	if !a.hasIBAN() || !m.get(m.ibanKey(a)) {
		return "", 0
	}
	p := parser{rest: m.value}
	holders, number = p.atMost(math.MaxUint32), string(p.text(storedTextMax))
	if p.bad || len(p.rest) > 0 || holders == 0 {
		m.fail(errIBAN)
		return "", 0
	}
	return number, holders
}

// ibansFree reports whether no other customer has one of the IBANs for another number. old are the accounts that are replaced.
func (m *Machine) ibansFree(accounts, old []Account) bool {
	for i := range accounts {
		a := &accounts[i]
		number, holders := m.ibanEntry(a)
		if slices.ContainsFunc(old, func(b Account) bool { return b.IBAN == a.IBAN && b.Currency == a.Currency }) && holders > 0 {
			holders--
		}
		if holders > 0 && number != a.Number {
			return false
		}
	}
	return true
}

// indexIBANs replaces a customer's old accounts in the index by new ones that ibansFree has accepted.
func (m *Machine) indexIBANs(accounts, old []Account) {
	count := func(all []Account, by int64) {
		for i := range all {
			a := &all[i]
			if !a.hasIBAN() {
				continue
			}
			m.needs(VersionSignIn)
			_, holders := m.ibanEntry(a)
			if left := int64(holders) + by; left > 0 {
				m.value = appendText(binary.AppendUvarint(m.value[:0], uint64(left)), a.Number)
				m.set(m.ibanKey(a), m.value)
			} else {
				m.delete(m.ibanKey(a))
			}
		}
	}
	if !slices.Equal(accounts, old) {
		count(old, -1)
		count(accounts, 1)
	}
}

// resolveDebtor puts the account's number into a new payment whose debtor is an IBAN. It reports false if no customer has
// that IBAN in the payment's currency, so that nobody could pay.
func (m *Machine) resolveDebtor(c *command.CreatePayment, r *paymentRecord) bool {
	if !c.DebtorIban || m.version < VersionSignIn {
		return true
	}
	number, holders := m.ibanEntry(&Account{IBAN: c.DebtorAccount, Currency: c.Currency})
	clear(r.debtor.chars[:])
	r.debtor.length = uint8(copy(r.debtor.chars[:], number))
	return holders > 0 && len(number) <= len(r.debtor.chars)
}
