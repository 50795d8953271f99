package session

import (
	"bytes"
	"testing"
	"time"

	"netbank/cluster/journal"
)

func TestUserHandle_HidesTheCustomerAndOutlivesOtherKeys(t *testing.T) {
	under, now := newKEK(t, 9), time.Now()
	keys := []journal.Key{{ID: 1, Sealed: sealedRootKey(under, 1), Created: journal.MillisOf(now)}}
	node := func() *KeyRing {
		t.Helper()
		r, err := NewKeyRing(func() []journal.Key { return keys }, under, func() time.Time { return now })
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	first, second := node(), node()
	old := first.userHandle(anna)
	if want := []byte{2, 0, 0, 0, 0, 0, 0, 0, 7}; !bytes.Equal(old, want) {
		t.Errorf("during an upgrade the handle is %x, but older nodes read only %x", old, want)
	}

	keys[0].Kept, now = true, now.Add(refreshEvery)
	handle := first.userHandle(anna)
	if bytes.Contains(handle, old[1:]) || bytes.Equal(handle[:9], first.userHandle(anna + 1)[:9]) || second.openUserHandle(handle) != anna {
		t.Errorf("the handle is %x, which another node reads as %d", handle, second.openUserHandle(handle))
	}

	under = newKEK(t, 10)
	keys[0].Sealed = sealedRootKey(under, 1)
	for id := range uint32(KeysMax - 1) {
		now = now.Add(RotateEvery)
		keys = append(keys, journal.Key{ID: 1000 + id, Sealed: sealedRootKey(under, 1000+id), Created: journal.MillisOf(now)})
	}
	later := node()
	if later.openUserHandle(handle) != anna || later.openUserHandle(old) != anna || !bytes.Equal(later.userHandle(anna), handle) {
		t.Error("new root keys and a new key-encryption key have changed the handles")
	}
	if _, err := later.opening(1, IdleLimit, later.now()); err == nil {
		t.Error("the kept key opens cookies for good")
	}

	keys[0].Kept, keys[1].Kept = false, true
	for _, other := range [][]byte{handle, nil, handle[:16], old[:8]} {
		if id := node().openUserHandle(other); id != 0 {
			t.Errorf("another bank reads %x as customer %d", other, id)
		}
	}
}
