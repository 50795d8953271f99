package journal

// TouchesMax is how many of its latest touches a Machine keeps.
const TouchesMax = 8192

// Part is a part of the state that a node may cache.
type Part uint8

// The parts. They are sent between nodes, so their numbers must not change.
const (
	PartAccess   Part = iota + 1 // a customer's Access
	PartRecord                   // a Customer, apart from PartFactors
	PartFactors                  // a Customer's Passkeys, ByTOTP, DailyLimits, Headroom and Codes
	PartReceived                 // a payment in StateReceived, apart from its Executor
	PartFinished                 // a finished payment, until it is pruned or reduced to a receipt
)

// Touch says that an entry may have changed a part of a customer or of a payment, so that copies of it are out of date.
type Touch struct {
	Payment  PaymentID
	Customer CustomerID
	Part     Part
}

// touchLog is a ring of the latest touches. It is no part of the replicated state.
type touchLog struct {
	ring  []Touch
	count uint64
}

// TouchMark is a position in the touches of one Machine. The zero value belongs to none.
type TouchMark struct {
	log   *touchLog
	count uint64
}

// Touched calls f with the touches since a mark, oldest first, and returns the present mark. If they are not all known,
// because there were more than TouchesMax or the mark is another Machine's, it reports false without calling f.
func (m *Machine) Touched(since TouchMark, f func(Touch)) (now TouchMark, known bool) {
	log := m.touches
	now = TouchMark{log, log.count}
	if since.log != log || log.count-since.count > TouchesMax {
		return now, false
	}
	for i := since.count; i < log.count; i++ {
		f(log.ring[i%TouchesMax])
	}
	return now, true
}

func (m *Machine) touch(t Touch) {
	log := m.touches
	if len(log.ring) < TouchesMax {
		log.ring = append(log.ring, t)
	} else {
		log.ring[log.count%TouchesMax] = t
	}
	log.count++
}

// touchAll says that any part may have changed: no mark belongs to the new log.
func (m *Machine) touchAll() { m.touches = new(touchLog) }

func (m *Machine) touchCustomer(part Part, id CustomerID) { m.touch(Touch{Part: part, Customer: id}) }

// editAccessAt returns the sign-in state in a slot for writing.
func (m *Machine) editAccessAt(slot uint32) *accessRecord {
	r := m.access.cells.edit(slot)
	m.touchCustomer(PartAccess, r.id)
	return r
}
