package people

import (
	"fmt"
	"sync"
	"time"

	"netbank/bench/demo"
	"netbank/session/passkeytest"
)

// seekMax is how many customers enter looks at before it gives up finding a free one.
const seekMax = 1000

// KnownDevice is a customer with the cookie by which the bank recognises a browser that has paid before.
type KnownDevice struct {
	Customer int    `json:"customer"` // index into the customers of demo.json
	Cookie   string `json:"cookie"`   // empty: the browser has none yet
}

// member is a customer of a job's roster.
type member struct {
	Person
	index        int                        // among the customers of demo.json
	device       *passkeytest.Authenticator // nil: the customer has no passkey
	phone        string
	cookies      cookies
	counter      int64 // of the customer's newest one-time code that the bank has accepted
	busy         bool
	used         bool
	professional bool
	byProvider   bool
}

// cookies are a browser's cookies for a bank.
type cookies struct{ session, device, pass, passkey, trip string }

// roster has the customers that a process may use. The flow's number alone determines whose turn it is, so the same
// seed always sends the same people with the same orders. Only customers who are not free are passed over.
type roster struct {
	lock    sync.Mutex
	members []member
	used    int
	skipped int64
}

// newRoster returns this process's share of the job's customers.
func newRoster(d *demo.Demo, j *Job) (*roster, error) {
	if j.Customers.To > len(d.Customers) {
		return nil, fmt.Errorf("people: %s: customers up to %d of %d that were seeded; seed more", j.Name, j.Customers.To, len(d.Customers))
	}
	// All shares have the same size, so that a flow's number never leads to another process's customer.
	size := j.customers() / j.of()
	r := &roster{members: make([]member, size)}
	for i := range r.members {
		n := i*j.of() + j.Share
		index := j.Customers.From + n
		if len(j.Devices) > 0 {
			index = j.Devices[n].Customer
			r.members[i].cookies.device = j.Devices[n].Cookie
		}
		if index < 0 || index >= len(d.Customers) {
			return nil, fmt.Errorf("people: %s: a device of customer %d, of %d that were seeded; seed more", j.Name, index, len(d.Customers))
		}
		r.members[i].index = index
		who := &d.Customers[index]
		r.members[i].professional, r.members[i].phone = who.Professional, who.Phone
		r.members[i].byProvider = who.ByProvider
		if who.ByProvider && j.Kind == Confirm {
			return nil, fmt.Errorf("people: %s: %s signs in at the identity provider; a job of kind %s needs customers with a password", j.Name, who.Username, j.Kind)
		}
		if len(j.Passkeys) > 0 {
			key := j.Passkeys[n]
			r.members[i].device, r.members[i].cookies.passkey = key.Device, key.Cookie
		}
		var err error
		if r.members[i].Person, err = personOf(who); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// enter returns the customer whose turn it is, or the next free one, or nil. turn counts this process's flows.
func (r *roster) enter(turn int64, now time.Time) *member {
	counter := counterOf(now)
	r.lock.Lock()
	defer r.lock.Unlock()
	size := int64(len(r.members))
	for i := range min(size, seekMax) {
		m := &r.members[(turn+i)%size]
		if m.busy || m.counter >= counter {
			r.skipped++
			continue
		}
		if !m.used {
			m.used = true
			r.used++
		}
		m.busy = true
		return m
	}
	return nil
}

// leave makes a customer available again. spent is the counter of the one-time code that the bank may have accepted; 0:
// none.
func (r *roster) leave(m *member, spent int64) {
	r.lock.Lock()
	m.busy, m.counter = false, max(m.counter, spent)
	r.lock.Unlock()
}

// knownDevices returns the customers who have a device cookie. All visits must have ended.
func (r *roster) knownDevices() (known []KnownDevice) {
	for i := range r.members {
		if m := &r.members[i]; m.cookies.device != "" {
			known = append(known, KnownDevice{Customer: m.index, Cookie: m.cookies.device})
		}
	}
	return known
}
