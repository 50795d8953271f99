package journal

import (
	"bytes"

	"netbank/cluster/journal/command"
)

// hostReference is the number that a host has put into field 37 of its answer in place of the payment's, or zero. Such a
// host has only that number in its end-of-day file. It need not be unique: many hosts count anew each day.
type hostReference [rrnChars]byte

func (h *hostReference) bytes() []byte {
	if h[0] == 0 {
		return nil
	}
	return h[:]
}

// appendHostKey complements the id, so that the newest payment with a number comes first.
func appendHostKey(to []byte, h *hostReference, id PaymentID) []byte {
	to = append(append(to, keyHostNumber), h[:]...)
	for _, b := range id {
		to = append(to, ^b)
	}
	return to
}

// keepHostReference keeps the host's number with the found payment. The answer to the debit overrules that to an inquiry,
// which may have got a number of its own. A malformed number must not keep a payment from its outcome.
func (m *Machine) keepHostReference(c *command.Settle) {
	f := &m.found
	if m.version < VersionArchive || !ValidReference(c.HostReference) || f.rec.reference == 0 ||
		f.rec.host != (hostReference{}) && c.Source != command.Source_SOURCE_EXECUTOR {
		return
	}
	m.needs(VersionArchive)
	m.dropHostKey(&f.rec)
	copy(f.rec.host[:], c.HostReference)
	m.key = appendHostKey(m.key[:0], &f.rec.host, f.rec.id)
	m.set(m.key, nil)
	if f.slot == 0 {
		m.putFinished(&f.rec, f.text)
	} else {
		m.open.cells.edit(f.slot).host = f.rec.host
	}
}

func (m *Machine) dropHostKey(r *paymentRecord) {
	if r.host != (hostReference{}) {
		m.key = appendHostKey(m.key[:0], &r.host, r.id)
		m.delete(m.key)
	}
}

// SearchHostReference appends the ids of the newest max payments to which the host has given the reference of a query by
// RRN. They were made before a time; 0 sets no limit.
func (m *Machine) SearchHostReference(ids []PaymentID, q Query, before Millis, max int) []PaymentID {
	if q.host == (hostReference{}) {
		return ids
	}
	if before == 0 {
		before = stampMax
	}
	var end PaymentID
	copy(end[:], keyAt(keyPayment, before)[1:])
	from := append(appendHostKey(nil, &q.host, end), 0) // the first key after it
	to := append(append([]byte{keyHostNumber}, q.host[:]...), bytes.Repeat([]byte{0xff}, len(end)+1)...)
	err := m.store.Scan(from, to, func(key, _ []byte) bool {
		var id PaymentID
		copy(id[:], key[1+rrnChars:])
		for i := range id {
			id[i] = ^id[i]
		}
		ids, max = append(ids, id), max-1
		return max > 0
	})
	if err != nil {
		m.fail(err)
	}
	return ids
}
