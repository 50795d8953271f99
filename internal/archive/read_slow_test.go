//go:build slow

package archive

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"testing"
)

// S3 gets more than 16 MiB in several requests.
func TestLargeSnapshotComesBack(t *testing.T) {
	inBoth(t, func(t *testing.T, a *Archive) {
		want := make([]byte, 17<<20)
		rand.Read(want)
		s := snapshot{generation{0, 1}, 1, 1, 1, a.key.IDs(), 0}
		body, size, err := a.encrypt(s.name(), s.keys[0], bytes.NewReader(want), int64(len(want)))
		if err = errors.Join(err, a.store.prepare(true), a.store.put(t.Context(), s.name(), body, size, func() {})); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(a.openSnapshot(t.Context(), s)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d bytes: %v", len(got), err)
		}
		stored := must(a.get(t.Context(), s.name(), 1<<30))
		if bytes.Contains(stored, want[:32]) {
			t.Error("it is not encrypted")
		}
		const onePackage = 64<<10 + 32
		if err := a.decrypt(s.name(), io.Discard, bytes.NewReader(stored[:lineBytes+sealedKeyBytes+onePackage])); !errors.Is(err, ErrDamaged) {
			t.Errorf("cut between two packages: %v", err)
		}
		if _, err := a.get(t.Context(), "none", 1); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a missing file: %v", err)
		}
	})
}
