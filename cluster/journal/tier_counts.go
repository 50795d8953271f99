package journal

// tierCounts is how many customers each tier has. It is a cache that no command reads and no snapshot has: the customers are
// read once after a start, and Apply keeps the counts of those who have been read.
type tierCounts struct {
	counts [Tiers]int
	next   CustomerID // those below it are counted
	whole  bool
}

// replace notes the change of a record. A new customer's old record is empty, as is a removed one's new record.
func (t *tierCounts) replace(old, record *Customer) {
	if !t.whole && record.ID >= t.next {
		return
	}
	if old.Username != "" {
		t.counts[tierOf(old)]--
	}
	if record.Username != "" {
		t.counts[tierOf(record)]++
	}
}

// TierCounts returns how many customers each tier has. Until all are counted, each call reads at most max more. It may run
// beside other reads, but not beside itself.
func (m *Machine) TierCounts(max int) (counts [Tiers]int, whole bool) {
	t := &m.tierCounts
	if !t.whole {
		t.next = m.CountTiers(&t.counts, t.next, max)
		t.whole = t.next == 0
	}
	return t.counts, t.whole
}

// CountTiers adds at most max customers to the counts, from an id on. It returns the id to go on with, or 0 after the last.
func (m *Machine) CountTiers(counts *[Tiers]int, from CustomerID, max int) (next CustomerID) {
	err := m.store.Scan(appendCustomerKey(nil, from), []byte{keyCustomer + 1}, func(_, value []byte) bool {
		c, ok := readCustomer(value)
		switch max--; {
		case !ok:
			m.fail(errCustomer)
		case max < 0:
			next = c.ID
		case c.Username != "": // a removed customer's record is empty
			counts[tierOf(&c)]++
		}
		return ok && next == 0
	})
	if err != nil {
		m.fail(err)
	}
	return next
}
