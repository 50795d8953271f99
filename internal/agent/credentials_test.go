package agent

import (
	"bytes"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/session"
)

// records are customers with sealed passwords.
type records map[journal.CustomerID][]byte

func (r records) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	sealed, ok := r[id]
	return journal.Customer{ID: id, PasswordSealed: sealed}, ok, nil
}

func never() bool { return false }

// An import of thousands of passwords takes minutes, on every processor that nobody else needs. It must end on a busy
// day, too.
func TestAnImportHashesOnAllProcessorsButLeavesHalfOfThemToCustomersWhoSignIn(t *testing.T) {
	defer processors.Store(processors.Load())
	processors.Store(4)
	f := func(signingIn bool, want int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			var running, most, done atomic.Int64
			c := newCredentials(nil, session.Cheap, true, nil, records{}, func() bool { return signingIn })
			for range 20 {
				go func() {
					defer c.acquire()()
					most.Store(max(most.Load(), running.Add(1)))
					time.Sleep(time.Second)
					running.Add(-1)
					done.Add(1)
				}()
			}
			time.Sleep(time.Minute)
			if most.Load() != int64(want) || done.Load() != 20 {
				t.Errorf("signing in is %v: %d hashed at once, want %d; %d of 20 done", signingIn, most.Load(), want, done.Load())
			}
		})
	}
	f(false, 4)
	f(true, 2)
	processors.Store(1)
	f(false, 1)
	f(true, 1)
}

// Banks may import all records every night. The journal compares sealed passwords, so one that has not changed must stay
// as it is, or a customer who is signing in meanwhile would be told that the password is wrong.
func TestAnImportLeavesPasswordsAsTheyAreIfTheyAreTheSame(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kek")
	if err := kek.Generate(path); err != nil {
		t.Fatal(err)
	}
	key, err := kek.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	all := records{}
	c := newCredentials(key, session.Cheap, true, nil, all, never)
	phc, err := session.HashPassword("lotus-river-42", session.Cheap)
	if err != nil {
		t.Fatal(err)
	}
	f := func(same bool, seal func(journal.CustomerID, string) ([]byte, error), id journal.CustomerID, secret string) {
		t.Helper()
		sealed, err := seal(id, secret)
		if err != nil || bytes.Equal(sealed, all[id]) != same {
			t.Errorf("%q of customer %d: sealed as before is %v, want %v (%v)", secret, id, !same, same, err)
		}
		all[id] = sealed
	}
	f(false, c.PasswordHash, 1, phc)
	f(true, c.PasswordHash, 1, phc)
	f(true, c.Password, 1, "lotus-river-42")
	f(false, c.Password, 1, "lotus-river-43")
	f(true, c.Password, 1, "lotus-river-43")
	f(false, func(id journal.CustomerID, _ string) ([]byte, error) { return c.ResealPassword(id, all[id]) }, 1, "another person's")
	f(true, c.Password, 1, "lotus-river-43")
	f(false, c.PasswordHash, 1, phc)
	f(false, c.PasswordHash, 2, phc)
	c.params.Passes++
	f(false, c.Password, 2, "lotus-river-42") // the bank wants another hash of it
}

// only is the only customer.
type only journal.Customer

func (o only) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	return journal.Customer(o), id == o.ID, nil
}

// The same holds for telephone numbers and seeds. Otherwise the import would end every session.
func TestAnImportLeavesTelephoneNumbersAsTheyAreIfTheyAreTheSame(t *testing.T) {
	key, err := kek.New(make([]byte, kek.Size))
	if err != nil {
		t.Fatal(err)
	}
	before := newCredentials(key, session.Cheap, true, nil, only{}, never).Phone(1, "+8613800001234")
	c := newCredentials(key, session.Cheap, true, nil, only{ID: 1, PhoneSealed: before}, never)
	f := func(same bool, id journal.CustomerID, number string) {
		t.Helper()
		sealed := c.Phone(id, number)
		if opened, err := key.Open(session.PhonePurpose(id), sealed); err != nil || string(opened) != number || bytes.Equal(sealed, before) != same {
			t.Errorf("%s of customer %d: sealed as before is %v, want %v (%v)", number, id, !same, same, err)
		}
	}
	f(true, 1, "+8613800001234")
	f(false, 1, "+8613800004321")
	f(false, 2, "+8613800001234")
	seed := c.TOTP(1, []byte("seed"))
	if c.customers = (only{ID: 1, TOTPSealed: seed}); !bytes.Equal(c.TOTP(1, []byte("seed")), seed) || bytes.Equal(c.TOTP(1, []byte("other")), seed) {
		t.Error("a seed must be sealed as before exactly if it is the same")
	}
}

// An import has 256 lines under way; a hash takes 19 MiB. All at once they would take 5 GB, and the sign-ins' cores.
func TestPasswordsOfAnImportAreHashedAFewAtATime(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kek")
	if err := kek.Generate(path); err != nil {
		t.Fatal(err)
	}
	key, err := kek.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	c := newCredentials(key, session.Standard, false, nil, records{}, never)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var wait sync.WaitGroup
	const lines = 48
	for i := range journal.CustomerID(lines) {
		wait.Go(func() {
			if _, err := c.Password(i+1, "lotus-river-42"); err != nil {
				t.Error(err)
			}
		})
	}
	wait.Wait()
	runtime.ReadMemStats(&after)
	// With a place for each core, and as much again until the collector has come by.
	most := uint64(8*processors.Load()) * uint64(session.Standard.MemoryKiB) << 10
	if grown := after.HeapSys - min(before.HeapSys, after.HeapSys); grown > most {
		t.Errorf("%d hashes with %d places took %d MiB, want at most %d", lines, processors.Load(), grown>>20, most>>20)
	}
}

// A file with the old system's hashes may be imported again after the customer's first sign-in.
func TestAnImportKeepsTheSuccessorOfAnOldHash(t *testing.T) {
	const old = "pbkdf2_sha256$1000$salt$AAECAwQFBgcICQoLDA0ODw=="
	key, err := kek.New(make([]byte, kek.Size))
	if err != nil {
		t.Fatal(err)
	}
	// The salt is the start of the SHA-256 of "netbank rehash", the old salt and the old digest.
	all := records{1: key.Seal(session.PasswordPurpose(1), []byte("$argon2id$v=19$m=19456,t=2,p=1$NdRktmnNwesupKlx0C5bjg$AAECAwQFBgcICQoLDA0ODw"))}
	c := newCredentials(key, session.Standard, false, nil, all, never)
	f := func(hash string, kept bool) {
		t.Helper()
		sealed, err := c.PasswordHash(1, hash)
		if err != nil || bytes.Equal(sealed, all[1]) != kept || c.IsOldHash(1, sealed) == kept {
			t.Errorf("%s: %v; want the successor kept: %v", hash, err, kept)
		}
	}
	f(old, true)
	f("pbkdf2_sha256$1000$other$AAECAwQFBgcICQoLDA0ODw==", false)
}
