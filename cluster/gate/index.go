package gate

import "math/bits"

// index maps a 64-bit key to a slot. Unlike Go's map it never allocates while entries come and go. It is a hash table with
// chains (Knuth, TAOCP vol. 3, 6.4), whose links are kept by slot.
type index struct {
	chains []int32 // the first slot of each, or none
	links  []link
	bits   uint8 // log2 of the number of chains
}

type link struct {
	key  uint64
	next int32
}

func newIndex(slots int) index {
	x := index{links: make([]link, slots), bits: uint8(bits.Len(uint(slots)))}
	x.chains = make([]int32, 1<<x.bits)
	for i := range x.chains {
		x.chains[i] = none
	}
	return x
}

// chain returns the beginning of a key's chain. Only the key's high bits are hashed (Fibonacci hashing). Tickets are counted
// upward, so successive ones have chains of their own, which lie side by side in the processor's cache.
func (x *index) chain(key uint64) *int32 {
	return &x.chains[(key+(key>>(x.bits&63))*0x9E3779B97F4A7C15>>40)&uint64(len(x.chains)-1)]
}

// get returns the slot of a key, or none.
func (x *index) get(key uint64) int32 {
	slot := *x.chain(key)
	for slot != none && x.links[slot].key != key {
		slot = x.links[slot].next
	}
	return slot
}

// put adds a key and a slot that are not in the index.
func (x *index) put(key uint64, slot int32) {
	first := x.chain(key)
	x.links[slot] = link{key, *first}
	*first = slot
}

// remove deletes a slot that is in the index.
func (x *index) remove(slot int32) {
	l := &x.links[slot]
	at := x.chain(l.key)
	for *at != slot {
		at = &x.links[*at].next
	}
	*at = l.next
}
