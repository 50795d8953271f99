package journal

import "slices"

// Waits in line have their own rows in the Store, so that the rows of earlier versions keep their format. Only batches
// from VersionSaleDay on write or delete them. Earlier versions pass them by, so a snapshot needs no newer version.

// WaitBuckets is the number of buckets in Waits.Buckets.
const WaitBuckets = 22

// WaitBounds returns the inclusive upper bounds of all buckets of Waits.Buckets but the last. They are part of the stored format.
func WaitBounds() [WaitBuckets - 1]Millis {
	return [...]Millis{
		second, 2 * second, 5 * second, 10 * second, 15 * second, 20 * second, 30 * second, 40 * second, 50 * second, minute, 90 * second,
		2 * minute, 3 * minute, 4 * minute, 5 * minute, 7 * minute, 10 * minute, 15 * minute, 20 * minute, 30 * minute, hour,
	}
}

// Waits is a histogram of the times from a place in the line to its first turn.
type Waits struct {
	Buckets [WaitBuckets]uint64
	Sum     uint64 // in milliseconds
}

func (w *Waits) add(other Waits) {
	w.Sum += other.Sum
	for i, n := range other.Buckets {
		w.Buckets[i] += n
	}
}

func appendWaits(to []byte, w *Waits) []byte {
	return appendUints(appendUints(to, w.Sum), w.Buckets[:]...)
}

func (p *parser) waits() (w Waits) {
	w.Sum = p.uint()
	p.uints(w.Buckets[:])
	return w
}

func waitsKey(d Day, p PartnerID) []byte { return append([]byte{keyWaits}, dayKey(d, p)[1:]...) }

// beginWaits notes when the cluster began to count waits, by which a month without a line differs from one without a record.
func (m *Machine) beginWaits() {
	if key := []byte{keyWaits}; !m.has(key) {
		m.set(key, appendUints(nil, uint64(m.now)))
	}
}

// countWait counts the wait of a customer who takes a turn now.
func (m *Machine) countWait(r *paymentRecord) {
	if m.statistics.since == 0 {
		return
	}
	waited := max(m.now-r.place.at(), 0)
	bounds := WaitBounds()
	bucket, _ := slices.BinarySearch(bounds[:], waited)
	today := m.Statistics().Today()
	if !m.has(waitsKey(today, WholeBank)) { // the first wait of the day
		m.beginWaits()
		m.pruneWaits()
	}
	for _, partner := range [...]PartnerID{WholeBank, r.partner} {
		counted := m.storedWaits(today, partner)
		counted.Buckets[bucket]++
		counted.Sum += uint64(waited)
		m.value = appendWaits(m.value[:0], &counted)
		m.set(waitsKey(today, partner), m.value)
	}
}

func (m *Machine) pruneWaits() {
	firstKept := Day(max(m.now-DaysKept, 0) / day)
	if err := m.store.DeleteRange(waitsKey(0, WholeBank), waitsKey(firstKept, WholeBank)); err != nil {
		m.fail(err)
	}
}

func (m *Machine) storedWaits(d Day, partner PartnerID) (counted Waits) {
	m.parseStored(waitsKey(d, partner), func(p *parser) { counted = p.waits() })
	return counted
}

func (m *Machine) waitsSince() (since Millis) {
	m.parseStored([]byte{keyWaits}, func(p *parser) { since = p.millis() })
	return since
}
