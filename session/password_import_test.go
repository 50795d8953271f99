package session

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

type vector struct{ maker, password, hash string }

func vectors(t testing.TB) (all []vector) {
	t.Helper()
	text, err := os.ReadFile("testdata/imported-hashes.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		column := strings.Split(line, "\t")
		all = append(all, vector{column[0], column[1], column[2]})
	}
	return all
}

// importsHash gives anna a hash of another system.
func (b *bank) importsHash(hash string) {
	b.edit(anna, func(c *command.PutCustomer) {
		c.PasswordSealed, c.OldHash = b.kek.Seal(PasswordPurpose(anna), []byte(hash)), IsOldHash(hash, Cheap)
	})
}

func (b *bank) hash(t *testing.T) string {
	t.Helper()
	c, _, _ := b.CustomerByID(anna)
	phc, err := b.kek.Open(PasswordPurpose(anna), c.PasswordSealed)
	if err != nil {
		t.Fatal(err)
	}
	return string(phc)
}

func TestImportedHash_SignsInAndIsReplaced(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s, all := node(), vectors(t)
		for i, v := range all {
			if err := CheckPHC(v.hash, false); err != nil {
				t.Fatalf("%s: %v", v.hash, err)
			}
			b.importsHash(v.hash)
			if _, err := s.SignIn(nowhere, "anna", "?"+v.password, soon()); !errors.Is(err, ErrWrong) || b.Status().Counts.OldHashes != 1 {
				t.Errorf("%s: a wrong password: %v", v.hash, err)
			}
			for _, when := range []string{"before", "after"} {
				in, err := s.SignIn(nowhere, "anna", v.password, soon())
				if err == nil {
					_, err = s.Open([]byte(in.Cookie))
				}
				if err != nil {
					t.Errorf("%s of %s, %s the rehash: %v", v.hash, v.maker, when, err)
				}
			}
			now := b.hash(t)
			if IsOldHash(now, Cheap) || b.Status().Counts.OldHashes != 0 || !Rehashed(now, v.hash) || Rehashed(now, all[(i+1)%len(all)].hash) {
				t.Errorf("%s became %s", v.hash, now)
			}
		}
	})
}

func TestImportedHash_BcryptReads72BytesAndItsSuccessorAll(t *testing.T) {
	long := strings.Repeat("0123456789", 10)
	for _, v := range vectors(t) {
		if v.password != long {
			continue
		}
		h, err := parseImported(v.hash, false)
		if err != nil || h.matches(long[:71]) || h.matches(long[:72]) == h.hexSHA256 {
			t.Errorf("%s: %v", v.hash, err)
		}
		if next := newHash(nil, long, Cheap, h.successorSalt()); next.matches(long[:72]) || !next.matches(long) {
			t.Errorf("the successor of %s", v.hash)
		}
	}
}

func TestImportedHash_IsRefusedWithTheReason(t *testing.T) {
	const rest, bcrypt = "$c29tZXNhbHRzb21lc2FsdA$AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8", "53Csq5/cjbyscas2TlRuDeeR8/bDBioVHsO6Hpgn1NgNQPvZ2NBcm"
	f := func(hash, want string) {
		t.Helper()
		err := CheckPHC(hash, false)
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), hash[len(hash)-6:])) {
			t.Errorf("%s: %v; want %q", hash, err, want)
		}
	}
	f(" $2y$14$"+bcrypt+" \r", "")
	f("$2b$15$"+bcrypt, "cost 15 is out of bounds (4 to 14)")
	f("$2x$10$"+bcrypt, "begin with $2a$")
	f("$2b$10$"+bcrypt[1:], "60 characters")
	f("$2b$10$!"+bcrypt[1:], "salt is damaged")
	f("argon2$argon2id$v=19$m=102400,t=2,p=8"+rest, "")
	f("$argon2id$v=19$m=65536,p=4,t=3"+rest, "")
	f("$argon2id$v=19$m=262144,t=1,p=1"+rest, "m 1 to 131072")
	f("$argon2id$v=19$m=131072,t=9,p=1"+rest, "out of bounds")
	f("$argon2id$v=19$m=4294967296,t=1,p=257"+rest, "out of bounds")
	f("$argon2id$v=19$m=64,t=1,p=1"+rest, "weaker")
	f("$argon2d$v=19$m=4096,t=3,p=1"+rest, "argon2d")
	f("$argon2i$m=4096,t=3,p=1"+rest, "version 16")
	f("$pbkdf2-sha256$3000000"+rest, "")
	f("$pbkdf2-sha256$3000001"+rest, "at most 3000000")
	f("$pbkdf2-sha1$2000000"+rest, "at most 1500000 for a key of 32 bytes")
	f("$pbkdf2-sha256$i=999"+rest, "weaker")
	f("$pbkdf2-md5$i=1000"+rest, "SHA-256")
	f("pbkdf2_sha256$1000$salt$AAECAwQF", "16 to 64 bytes")
	f("$scrypt$ln=17,r=8,p=2"+rest, "")
	f("$scrypt$ln=18,r=8,p=1"+rest, "N×r at most 1048576")
	f("$scrypt$ln=99,r=4294967295,p=1"+rest, "out of bounds")
	f("$scrypt$n=1000,r=8,p=1"+rest, "a power of two")
	f("5f4dcc3b5aa765d61d8327deb882cf99", "MD5")
	f("{SSHA}c29tZXNhbHRzb21lc2FsdA==", "MD5 or SHA")
	f("md5$salt$5f4dcc3b5aa765d61d8327deb882cf99", "MD5")
	f("{CRYPT}$6"+rest, "SHA-crypt")
	f("$1"+rest, "MD5-crypt")
	f("{pbkdf2}5f4dcc3b5aa765d61d8327deb882cf99", "does not say its parameters")
	f("{noop}lotus-river", "not a hash")
	f("lotus-river", "known spelling")
	f(strings.Repeat("$", 513), "513 bytes")
}

// Between the check of the old hash and the commits, something else happens to the password.
func TestRehash_YieldsToAnImportAndAgreesWithAnotherSignIn(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		v, s := vectors(t)[0], node()
		during := func(meanwhile func()) error {
			b.importsHash(v.hash)
			s.hasher.matches = func(h Hash, password string) bool { meanwhile(); return h.matches(password) }
			_, err := s.SignIn(nowhere, "anna", v.password, soon())
			return err
		}
		if err := during(func() { b.imports(t, secret, false) }); !errors.Is(err, ErrWrong) {
			t.Errorf("during an import: %v", err)
		}
		signedIn(t, node())
		if err := during(func() { _, _ = node().SignIn(nowhere, "anna", v.password, soon()) }); err != nil {
			t.Errorf("during a rehash at another node: %v", err)
		}
	})
}

func TestRehash_KeepsKnownDevices(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		v, s := vectors(t)[0], node()
		b.importsHash(v.hash)
		c, _, _ := b.CustomerByID(anna)
		profile := profileOf(&c)
		device := s.RememberDevice(&Session{Customer: anna, Profile: &profile}, nil)
		for range 2 {
			if in, err := s.SignIn(Client{Device: []byte(device)}, "anna", v.password, soon()); err != nil || !in.Session.KnownDevice {
				t.Fatalf("SignIn = %+v, %v", in.Session, err)
			}
		}
	})
}

func TestPadding_FailuresTakeEquallyLongOnceAnOldHashWasSeen(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		s.hasher.matches = func(h Hash, _ string) bool {
			time.Sleep(map[bool]time.Duration{false: 20 * time.Millisecond, true: 200 * time.Millisecond}[h.isOld(Cheap)])
			return false
		}
		f := func(name, password string, want time.Duration) {
			t.Helper()
			began := time.Now()
			if _, err := s.SignIn(nowhere, name, password, soon()); err == nil || time.Since(began) != want*time.Millisecond {
				t.Errorf("%s: %v after %v, want %d ms", name, err, time.Since(began), want)
			}
		}
		f("anna", "wrong", 20)
		f("nobody", "ｗrong", 40)
		b.importsHash(vectors(t)[0].hash)
		for range journal.LockAfter + 1 {
			f("anna", "wrong", 300)
			f("nobody", "wrong", 300)
		}
		f("anna", "ｗrong", 600)
		f("nobody", "ｗrong", 600)
		_ = b.Close() // the padding goes by time.Now, and a week of an idle node is expensive
		time.Sleep(paddingFor)
		s.directory = newBank(t)
		f("nobody", "wrong", 20)
	})
}

func FuzzImportedHash(f *testing.F) {
	for _, v := range vectors(f) {
		f.Add(v.hash)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if h, err := parseImported(text, true); err == nil && (h.request("").CheckCost() != nil || len(h.Digest) < digestMin || len(h.Salt) > saltMax) {
			t.Fatalf("%q became %+v", text, h)
		}
	})
}
