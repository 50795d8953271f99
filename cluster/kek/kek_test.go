package kek

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSealOpensForItsPurposeAndKeyOnly(t *testing.T) {
	first, _ := New(bytes.Repeat([]byte{1}, Size))
	second, _ := New(bytes.Repeat([]byte{2}, Size))
	sealed := first.Seal("totp", []byte("seed"))
	if bytes.Contains(sealed, []byte("seed")) {
		t.Fatal("the secret stands in the sealed value")
	}
	if got, err := first.Open("totp", sealed); err != nil || string(got) != "seed" {
		t.Fatalf("Open = %q, %v", got, err)
	}
	refuse := func(k *Key, purpose string, sealed []byte) {
		t.Helper()
		if _, err := k.Open(purpose, sealed); !errors.Is(err, ErrSealed) {
			t.Fatalf("Open = %v, want ErrSealed", err)
		}
	}
	refuse(second, "totp", sealed)
	refuse(first, "password", sealed)
	refuse(first, "totp", sealed[:len(sealed)-1])
	refuse(first, "totp", nil)
}

func TestKeyFileIsPrivateAndNeverOverwritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kek")
	if _, err := Load(path); err == nil || !strings.Contains(err.Error(), "netbank keygen") {
		t.Fatalf("Load of nothing = %v, want the remedy named", err)
	}
	if err := Generate(path); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(path); err != nil {
		t.Fatal(err)
	}
	if err := Generate(path); err == nil || !strings.Contains(err.Error(), "exists already and was not changed") {
		t.Fatalf("Generate over a key: %v", err)
	}
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(path); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Fatalf("Load of a file others can read = %v, want the remedy named", err)
	}
}

// Who follows the advice to run chmod 600 on a directory cannot use it any more.
func TestADirectoryIsNoKeyFile(t *testing.T) {
	dir := t.TempDir()
	if _, err := Load(dir); err == nil || strings.Contains(err.Error(), "chmod") || !strings.Contains(err.Error(), "is a directory") {
		t.Errorf("Load of a directory: %v", err)
	}
	if err := Generate(filepath.Join(dir, "netbank", "kek")); err == nil || !strings.Contains(err.Error(), "there is no directory "+filepath.Join(dir, "netbank")) {
		t.Errorf("Generate where there is no directory: %v", err)
	}
}

// Kubernetes mounts a secret as a file of root's that the pod's group may read.
func TestAKeyOfRootsMayBeReadByItsGroup(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kek")
	if err := Generate(path); err != nil {
		t.Fatal(err)
	}
	f := func(owner int, mode os.FileMode, refused bool) {
		t.Helper()
		if os.Geteuid() == 0 {
			if err := os.Chown(path, owner, -1); err != nil {
				t.Fatal(err)
			}
		} else if owner == 0 {
			return
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(path); (err != nil) != refused {
			t.Errorf("owner %d, mode %04o: %v", owner, mode, err)
		}
	}
	f(0, 0o440, false)
	f(0, 0o460, true)
	f(0, 0o444, true)
	f(65532, 0o440, true)
}

func TestAKeysIDTellsKeysApartAndTellsNothingOfThem(t *testing.T) {
	id := func(first byte) string {
		t.Helper()
		secret := make([]byte, Size)
		secret[0] = first
		k, err := New(secret)
		if err != nil {
			t.Fatal(err)
		}
		return k.IDs()[0]
	}
	// The HMAC-SHA256 of the text under 32 zero bytes, computed with openssl.
	if got := id(0); got != "6371ca40eb2964db" {
		t.Errorf("the id is %s", got)
	}
	if id(0) == id(1) {
		t.Error("two keys have one id")
	}
}

func TestDerivedSecretsDifferByKeyAndPurpose(t *testing.T) {
	secret := bytes.Repeat([]byte{1}, Size)
	first, _ := New(secret)
	again, _ := New(secret)
	second, _ := New(bytes.Repeat([]byte{2}, Size))
	derive := func(k *Key, purpose string) string {
		t.Helper()
		got, err := k.Derive(purpose, Size)
		if err != nil || len(got) != Size {
			t.Fatalf("Derive = %x, %v", got, err)
		}
		return string(got)
	}
	one := derive(first, "authority")
	if one != derive(again, "authority") {
		t.Error("the same key and purpose gave two secrets")
	}
	if one == derive(second, "authority") || one == derive(first, "other") || one == string(secret) {
		t.Error("another key or purpose gave the same secret, or the key itself")
	}
	for _, length := range []int{0, -1, DerivedBytesMax + 1} {
		if _, err := first.Derive("authority", length); err == nil {
			t.Errorf("a secret of %d bytes was given", length)
		}
	}
}

func TestAKeyIsReplacedWhileSecretsOfBothAreOpened(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kek")
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(Generate(path))
	first, err := os.ReadFile(path)
	check(err)
	k, err := Load(path)
	check(err)
	old := k.Seal("root", []byte("secret"))
	if again, err := k.Renew("root", old); again != nil || err != nil {
		t.Fatalf("with one key, a secret is sealed again: %x, %v", again, err)
	}
	next, err := Add(path)
	check(err)
	check(k.Reload(path))
	if ids := k.IDs(); len(ids) != 2 || ids[1] != next || k.Seals() != ids[0] {
		t.Fatalf("the keys are %v, and %s seals", ids, k.Seals())
	}
	renewed, err := k.Renew("root", old)
	check(err)
	if !k.Follow("root", renewed) || k.Follow("root", renewed) || k.Seals() != next {
		t.Fatalf("%s seals", k.Seals())
	}
	// A node that starts now begins with the old key, and follows.
	other, err := Load(path)
	check(err)
	if other.Follow("root", renewed); other.Seals() != next {
		t.Fatalf("%s seals at another node", other.Seals())
	}
	check(os.WriteFile(path, first, 0o600))
	if err := k.Reload(path); err == nil || !strings.Contains(err.Error(), next) {
		t.Errorf("a file without the present key is taken: %v", err)
	}
	for _, sealed := range [][]byte{old, renewed} {
		if secret, err := k.Open("root", sealed); string(secret) != "secret" || err != nil {
			t.Errorf("%q, %v", secret, err)
		}
	}
	check(os.WriteFile(path, []byte(strings.Repeat(string(first), KeysMax+1)), 0o600))
	if _, err := Load(path); err == nil || !strings.Contains(err.Error(), "at most 4") {
		t.Errorf("too many keys are taken: %v", err)
	}
}

func TestKeyFileFromWindowsHasTheSameKey_AndIsNotSpoiltByAnother(t *testing.T) {
	digits := strings.Repeat("01", Size)
	want, _ := New(bytes.Repeat([]byte{1}, Size))
	f := func(text string, adds bool) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "kek")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Add(path); (err == nil) != adds {
			t.Errorf("Add to %q: %v", text, err)
		}
		if got, err := Load(path); err != nil || got.Seals() != want.Seals() {
			t.Errorf("Load of %q: %v", text, err)
		}
	}
	f("\ufeff"+digits+"\r\n\r\n", true)
	f("\xff\xfe"+strings.Repeat("0\x001\x00", Size)+"\r\x00\n\x00", false)
}
