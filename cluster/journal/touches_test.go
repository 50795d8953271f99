package journal

import (
	"maps"
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

// cachedParts returns everything that a node may cache.
func cachedParts(m *Machine) map[Touch]any {
	all := map[Touch]any{}
	for id, access := range accessOf(m) {
		c, _ := m.CustomerByID(id)
		all[Touch{Part: PartFactors, Customer: id}] = Customer{Passkeys: c.Passkeys, ByTOTP: c.ByTOTP, DailyLimits: c.DailyLimits, Headroom: c.Headroom, Codes: c.Codes}
		c.Codes = Codes{}
		c.Passkeys, c.ByTOTP, c.DailyLimits, c.Headroom = nil, nil, nil, nil
		all[Touch{Part: PartRecord, Customer: id}], all[Touch{Part: PartAccess, Customer: id}] = c, access
	}
	for id, p := range paymentsOf(m) {
		switch {
		case p.State == StateReceived:
			p.Executor = Executor{}
			all[Touch{Part: PartReceived, Payment: id}] = p
		case p.State.Final() && !p.Receipt:
			all[Touch{Part: PartFinished, Payment: id}] = p
		}
	}
	return all
}

// touchChecker checks that whatever has changed between two of its calls was touched.
type touchChecker struct {
	mark  TouchMark
	now   Millis
	parts map[Touch]any
}

func (c *touchChecker) check(t *rapid.T, m *Machine) {
	var known bool
	c.mark, known = m.Touched(c.mark, func(touch Touch) { delete(c.parts, touch) })
	if c.parts != nil && !known {
		t.Fatal("the touches of one entry are not known")
	}
	parts := cachedParts(m)
	maps.DeleteFunc(c.parts, func(part Touch, _ any) bool {
		pruned := part.Part == PartFinished && parts[part] == nil
		return pruned || part.Part == PartFactors && m.Now() != c.now // time alone ends the sums of codes
	})
	for part, before := range c.parts {
		if !reflect.DeepEqual(before, parts[part]) {
			t.Fatalf("%+v has changed without a touch:\n%+v\n%+v", part, before, parts[part])
		}
	}
	c.parts, c.now = parts, m.Now()
}

func TestTouched_HasEveryChangeInRandomHistories(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var c touchChecker
		walk(t, newSmall(), func(s step) { c.check(t, s.m) })
	})
}

func TestTouched_SaysWhenSomeAreNotKnown(t *testing.T) {
	m := newSmall()
	count := 0
	see := func(touch Touch) {
		if count++; touch.Customer != CustomerID(count) {
			t.Fatalf("touch %d is of customer %d", count, touch.Customer)
		}
	}
	m.touchCustomer(PartAccess, 0)
	mark, known := m.Touched(TouchMark{}, see)
	if _, there := newSmall().Touched(mark, see); known || there {
		t.Error("touches are known since a mark that is not the machine's")
	}
	for id := range CustomerID(TouchesMax) {
		m.touchCustomer(PartAccess, id+1)
	}
	if _, known := m.Touched(mark, see); !known || count != TouchesMax {
		t.Errorf("known: %v, %d touches", known, count)
	}
	m.touchCustomer(PartAccess, 0)
	if _, known := m.Touched(mark, see); known {
		t.Error("more than TouchesMax touches are known")
	}
}
