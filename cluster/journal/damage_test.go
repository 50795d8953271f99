package journal

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

// TestDamagedRecordsStopTheNode shortens, lengthens and changes each record in the store, and reads everything. A node that
// went on with half a record could lose money or let somebody in.
func TestDamagedRecordsStopTheNode(t *testing.T) {
	b := newBank(t, DefaultLimits())
	phone := customer(1, "alice")
	phone.PhoneSealed = []byte("sealed phone")
	b.must(Done, phone)
	b.must(Done, enrolment("k1", 0, 1))
	first, second := b.create(1), b.create(2)
	for n, id := range []PaymentID{first, second} {
		b.must(Done, b.consent(id, int64(n+2)))
		b.must(Done, settle(id, approved, "00"))
	}
	b.sent(Done, first, 1)
	b.sent(Done, second, 2)
	b.must(Done, blocking(2, true))

	reads := map[byte][]func(m *Machine){
		keyBlock:       {func(m *Machine) { m.Block(2) }, func(m *Machine) { m.Blocked(0, 10) }},
		keyCodes:       {applying(&command.SendCode{Customer: 1, SessionEpoch: 1, Subject: first[:], Number: 1})},
		keyCustomer:    {func(m *Machine) { m.CustomerByID(1); m.CustomerByID(2) }, applying(phone, customer(2, "bob"))},
		keyFactors:     {func(m *Machine) { m.CustomerByID(1) }, applying(&command.SendCode{Customer: 1, SessionEpoch: 1, Subject: first[:], Number: 1})},
		keyHistory:     {func(m *Machine) { m.PaymentsOf(nil, 1, PaymentID{}, 10) }},
		keyIdempotency: {applying(b.creation(1), b.creation(2))},
		keyNotice:      {func(m *Machine) { m.Notices(1, 0, 10) }},
		keyPayment: {
			func(m *Machine) { m.Payment(first); m.Payment(second) },
			func(m *Machine) { m.PaymentsOf(nil, 1, first, 10); m.PaymentsOf(nil, 1, second, 10) },
			applying(settle(first, declined, "05"), settle(second, declined, "05")),
		},
		keyUsername: {func(m *Machine) { m.Customer("alice"); m.Customer("bob") }, applying(phone, customer(2, "bob"))},
	}
	changes := map[string]func(value []byte) []byte{
		"shorter": func(v []byte) []byte { return v[:len(v)-1] },
		"longer":  func(v []byte) []byte { return append(v, 0) },
		"empty":   func([]byte) []byte { return nil },
	}
	type entry struct{ key, value []byte }
	var all []entry
	_ = b.store.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		if len(value) > 0 {
			all = append(all, entry{bytes.Clone(key), bytes.Clone(value)})
		}
		return true
	})
	for _, e := range all {
		for name, change := range changes {
			for i, read := range reads[e.key[0]] {
				m, store := restored(t, b.m, b.store, DefaultLimits())
				if err := store.Set(e.key, change(slices.Clone(e.value))); err != nil {
					t.Fatal(err)
				}
				if read(m); !errors.Is(m.Err(), ErrStore) {
					t.Errorf("%c %x is %s, and read %d does not notice", e.key[0], e.key[1:], name, i+1)
				}
			}
		}
	}
}

// applying returns a function that applies commands until one fails.
func applying(bodies ...any) func(m *Machine) {
	return func(m *Machine) {
		for i, body := range bodies {
			c := wrap(named("after the damage", string(rune('a'+i))), body)
			_, _, _ = m.Apply(1, &Batch{Version: VersionNewest, Term: 1, Commands: []*Command{c}}, nil, nil)
		}
	}
}
