package journal

import (
	"cmp"
	"slices"
)

// backlogIndex orders the accepted payments of the openTable by their acceptance. It uses the fields of link that a received
// payment leaves free: before and after link those of one partner, and older those of one customer.
type backlogIndex struct {
	length   int
	lists    map[PartnerID]backlogList // none is empty
	newestOf map[CustomerID]uint32
}

type backlogList struct {
	first, last uint32
	length      int
}

func newBacklogIndex() backlogIndex {
	return backlogIndex{lists: make(map[PartnerID]backlogList), newestOf: make(map[CustomerID]uint32)}
}

// acceptedOf returns the slots of a customer's accepted payments, newest first.
func (t *openTable) acceptedOf(customer CustomerID) (slots []uint32) {
	for slot := t.backlog.newestOf[customer]; slot != 0; slot = t.links[slot].older {
		slots = append(slots, slot)
	}
	return slots
}

func (t *openTable) addAccepted(slot uint32) {
	b, r := &t.backlog, t.cells.at(slot)
	list := b.lists[r.partner]
	t.links[slot] = link{heap: t.links[slot].heap, before: list.last, older: b.newestOf[r.customer]}
	if list.last == 0 {
		list.first = slot
	} else {
		t.links[list.last].after = slot
	}
	list.last = slot
	list.length++
	b.lists[r.partner] = list
	b.newestOf[r.customer] = slot
	b.length++
}

func (t *openTable) removeAccepted(slot uint32) {
	r, l := t.cells.at(slot), t.links[slot]
	t.unlinkFromPartner(r.partner, l)
	slots := t.acceptedOf(r.customer)
	switch i := slices.Index(slots, slot); {
	case i > 0:
		t.links[slots[i-1]].older = l.older
	case l.older != 0:
		t.backlog.newestOf[r.customer] = l.older
	default:
		delete(t.backlog.newestOf, r.customer)
	}
	t.links[slot] = link{heap: l.heap}
	t.backlog.length--
}

func (t *openTable) unlinkFromPartner(partner PartnerID, l link) {
	list := t.backlog.lists[partner]
	if list.length == 1 {
		delete(t.backlog.lists, partner)
		return
	}
	if l.before == 0 {
		list.first = l.after
	} else {
		t.links[l.before].after = l.after
	}
	if l.after == 0 {
		list.last = l.before
	} else {
		t.links[l.after].before = l.before
	}
	list.length--
	t.backlog.lists[partner] = list
}

// indexBacklog builds the index after the payments were read from a snapshot, and reports whether they fit the other tables.
// Acceptances of one millisecond come in the order of their ids.
func (t *tables) indexBacklog() bool {
	cells := &t.open.cells
	var accepted []uint32
	for slot := uint32(1); slot <= cells.used; slot++ {
		if cells.at(slot).inBacklog() {
			accepted = append(accepted, slot)
		}
	}
	slices.SortStableFunc(accepted, func(a, b uint32) int { return cmp.Compare(cells.at(a).accepted, cells.at(b).accepted) })
	for _, slot := range accepted {
		r := cells.at(slot)
		_, known := t.access.index[r.customer]
		if !known || r.state != StateReceived || r.accepted == 0 || len(t.open.acceptedOf(r.customer)) == AcceptedMax {
			return false
		}
		t.open.addAccepted(slot)
	}
	return len(accepted) > 0 || !t.backlogGuard.Active()
}
