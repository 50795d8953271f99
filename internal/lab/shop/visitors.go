package shop

import (
	"container/list"
	"slices"
	"sync"
)

// Bounds of the shop's memory.
const (
	visitorsMax = 1000                         // the one who has stayed away longest is forgotten
	ordersMax   = 20                           // of a visitor; the oldest is forgotten
	refundsMax  = 10                           // of an order
	idsMax      = ordersMax * (1 + refundsMax) // of a visitor; a webhook about an older one is ignored
)

// visitor is what the shop knows of one browser.
type visitor struct {
	id string // the value of the cookie

	// lock is held during calls to the bank too, so that the second of two clicks finds the result of the first.
	lock   sync.Mutex
	link   *link    // the latest; may be nil
	orders []*order // the newest first

	ids []string // its keys in visitors.byBankID, the oldest first; guarded by visitors.lock
}

func (v *visitor) order(number string) *order {
	if i := slices.IndexFunc(v.orders, func(o *order) bool { return o.key == number }); i >= 0 {
		return v.orders[i]
	}
	return nil
}

func (v *visitor) addOrder(o *order) {
	v.orders = append([]*order{o}, v.orders[:min(len(v.orders), ordersMax-1)]...)
}

// visitors finds a visitor by cookie, or by an id that the bank has given to a payment or mandate.
type visitors struct {
	lock     sync.Mutex
	recent   list.List // of *visitor, the latest first
	byCookie map[string]*list.Element
	byBankID map[string]*visitor
}

func newVisitors() *visitors {
	return &visitors{byCookie: make(map[string]*list.Element), byBankID: make(map[string]*visitor)}
}

// find returns nil for a visitor who is not known.
func (all *visitors) find(id string) *visitor {
	all.lock.Lock()
	defer all.lock.Unlock()
	return all.touch(id)
}

func (all *visitors) touch(id string) *visitor {
	e := all.byCookie[id]
	if e == nil {
		return nil
	}
	all.recent.MoveToFront(e)
	return e.Value.(*visitor)
}

// add returns a visitor, who is added if necessary.
func (all *visitors) add(id string) *visitor {
	all.lock.Lock()
	defer all.lock.Unlock()
	if v := all.touch(id); v != nil {
		return v
	}
	if all.recent.Len() == visitorsMax {
		gone := all.recent.Remove(all.recent.Back()).(*visitor)
		delete(all.byCookie, gone.id)
		for _, bankID := range gone.ids {
			delete(all.byBankID, bankID)
		}
		gone.ids = nil
	}
	v := &visitor{id: id}
	all.byCookie[id] = all.recent.PushFront(v)
	return v
}

// own records whom a payment or mandate belongs to.
func (all *visitors) own(v *visitor, bankID string) {
	all.lock.Lock()
	defer all.lock.Unlock()
	if all.touch(v.id) != v || all.byBankID[bankID] == v {
		return
	}
	if len(v.ids) == idsMax {
		delete(all.byBankID, v.ids[0])
		v.ids = v.ids[1:]
	}
	all.byBankID[bankID], v.ids = v, append(v.ids, bankID)
}

// owner returns nil for an id that is not known.
func (all *visitors) owner(bankID string) *visitor {
	all.lock.Lock()
	defer all.lock.Unlock()
	return all.byBankID[bankID]
}
