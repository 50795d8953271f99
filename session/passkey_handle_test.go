package session

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"netbank/cluster/kek"
)

func TestUserHandle_HidesTheCustomerAndOutlivesOtherKeys(t *testing.T) {
	b := newBank(t)
	node := func() *KeyRing {
		t.Helper()
		r, err := NewKeyRing(b.Keys, b.kek, func() time.Time { return b.Now().Time() })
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

	b.keys[0].Kept, b.ahead = true, refreshEvery
	handle := first.userHandle(anna)
	if bytes.Contains(handle, old[1:]) || bytes.Equal(handle[:9], first.userHandle(anna + 1)[:9]) || second.openUserHandle(handle) != anna {
		t.Errorf("the handle is %x, which another node reads as %d", handle, second.openUserHandle(handle))
	}

	secret, _ := b.kek.Open(RootKeyPurpose, b.keys[0].Sealed)
	b.kek, _ = kek.New(slices.Repeat([]byte{10}, kek.Size))
	b.keys[0].Sealed = b.kek.Seal(RootKeyPurpose, secret)
	for id := range uint32(KeysMax - 1) {
		b.ahead += RotateEvery
		b.rotate(1000 + id)
	}
	later := node()
	if later.openUserHandle(handle) != anna || later.openUserHandle(old) != anna || !bytes.Equal(later.userHandle(anna), handle) {
		t.Error("new root keys and a new key-encryption key have changed the handles")
	}
	if _, err := later.opening(1, IdleLimit, later.now()); err == nil {
		t.Error("the kept key opens cookies for good")
	}

	b.keys[0].Kept, b.keys[1].Kept = false, true
	for _, other := range [][]byte{handle, nil, handle[:16], old[:8]} {
		if id := node().openUserHandle(other); id != 0 {
			t.Errorf("another bank reads %x as customer %d", other, id)
		}
	}
}
