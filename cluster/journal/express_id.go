package journal

import (
	"crypto/sha256"
	"encoding/binary"
)

// The id of an express payment is a UUID of version 7 whose last 62 bits are a hash of the partner's idempotency key:
//
//	time, ms (6 bytes) | 0x7f | cell | variant and hash (8 bytes)
//
// So every repeat of a request has an id with the same end. The journal finds the payment by any of them, even by one that
// a partner was given with PDNG and that lost the race. The cell is 0. It is kept for a bank that splits its customers
// over several clusters.
const (
	idTimeBytes = 6
	expressMark = 0x7f
)

// NewExpressID returns the id for a debit or refund that a partner requests now. The key counts within the parent: the
// mandate, or the payment to refund.
func NewExpressID(now Millis, partner PartnerID, parent PaymentID, key []byte) (id PaymentID) {
	var space [256]byte
	sum := sha256.Sum256(append(append(binary.BigEndian.AppendUint32(space[:0], uint32(partner)), parent[:]...), key...))
	binary.BigEndian.PutUint64(id[:], uint64(now)<<16|expressMark<<8)
	copy(id[8:], sum[:])
	id[8] = id[8]&0x3f | 0x80
	return id
}

// NewPaymentID returns the id for a payment that its customer confirms, or for a mandate. It ends with 62 bits of the
// hashed idempotency key, so that the id in the core's file is enough to block the key after a restore.
func NewPaymentID(now Millis, key Key16, random uint16) (id PaymentID) {
	binary.BigEndian.PutUint64(id[:], uint64(now)<<16|0x7000|uint64(random&0x0eff)) // never expressMark
	copy(id[8:], key[:])
	id[8] = id[8]&0x3f | 0x80
	return id
}

// MayBeExpress reports whether the id has the form that NewExpressID gives. One random id in 4,096 has it, too.
func (id PaymentID) MayBeExpress() bool { return id[6] == expressMark && id[7] == 0 }

// Request returns what the ids of all requests for one payment have in common.
func (id PaymentID) Request() PaymentID {
	if id.MayBeExpress() {
		clear(id[:idTimeBytes])
	}
	return id
}

func appendExpressKey(to, parent, id []byte) []byte {
	return append(append(append(to, keyExpress), parent...), id[idTimeBytes:]...)
}

// findByKey loads the express payment with the idempotency key of id into m.found, and reports whether there is one.
func (m *Machine) findByKey(parent, id []byte) bool {
	if len(parent) != len(PaymentID{}) || len(id) != len(PaymentID{}) {
		return false
	}
	if m.key = appendExpressKey(m.key[:0], parent, id); !m.get(m.key) {
		return false
	}
	first := PaymentID(id)
	if copy(first[:idTimeBytes], m.value) != idTimeBytes || !m.find(first[:], &Result{}) {
		m.fail(errIdempotency)
		return false
	}
	return true
}

// rememberExpressKey stores the key of a new express payment. It goes only with the payment's full record, so it lives
// for as long as the payment is unresolved, and needs no index by time.
func (m *Machine) rememberExpressKey(r *paymentRecord) {
	m.key = appendExpressKey(m.key[:0], r.parent[:], r.id[:])
	m.set(m.key, r.id[:idTimeBytes])
}

func (m *Machine) dropExpressKey(r *paymentRecord) {
	if r.kind.Express() && !r.receipt && r.executor() != lostExecutor { // that one has its key under keyLost
		m.key = appendExpressKey(m.key[:0], r.parent[:], r.id[:])
		m.delete(m.key)
	}
}

// ExpressPayment returns the debit or refund of a parent that has this id, or that another request with the same
// idempotency key has created. The payment may be Lost.
func (m *Machine) ExpressPayment(parent, id PaymentID) (Payment, bool) {
	if p, ok := m.Payment(id); ok {
		if !p.Kind.Express() || p.Parent != parent {
			return Payment{}, false
		}
		return p, true
	}
	first := id
	found, err := m.store.Get(appendExpressKey(nil, parent[:], id[:]), func(value []byte) { copy(first[:idTimeBytes], value) })
	if err != nil {
		m.fail(err)
	}
	if !found || err != nil {
		return m.lostPayment(id)
	}
	return m.Payment(first)
}
