package keys

import (
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/session"
	"netbank/session/derive"
)

func never() bool { return false }

// An import of thousands of passwords takes minutes, on every processor that nobody else needs. It must end on a busy
// day, too.
func TestAnImportHashesOnAllProcessorsButLeavesHalfOfThemToCustomersWhoSignIn(t *testing.T) {
	processors := 4
	f := func(signingIn bool, want int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			var running, most, done atomic.Int64
			c := NewCredentials(nil, session.Cheap, true, nil, processors, func() bool { return signingIn })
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
	processors = 1
	f(false, 1)
	f(true, 1)
}

func TestAnImportRecognisesStoredSecrets(t *testing.T) {
	key, err := kek.New(make([]byte, kek.Size))
	if err != nil {
		t.Fatal(err)
	}
	c := NewCredentials(key, session.Cheap, true, nil, 1, never)
	f := func(secret command.Secret, stored, value string, plain, want bool) {
		t.Helper()
		if same, err := c.Matches(secret, 1, key.Seal(purposeOf(secret, 1), []byte(stored)), value, plain); same != want || err != nil {
			t.Errorf("%q matches %q: %v, %v", value, stored, same, err)
		}
	}
	const password = command.Secret_SECRET_PASSWORD
	phc, _ := session.HashPassword("lotus-river-42", session.Cheap)
	for range 2 {
		f(password, phc, "lotus-river-42", true, true)
		f(password, phc, "lotus-river-43", true, false)
		c.allowCheap = false // the second answers come from memory
	}
	f(password, phc, phc, false, true)
	f(command.Secret_SECRET_PHONE, "+8613800001234", "+8613800001234", false, true)
	f(command.Secret_SECRET_PHONE, "+8613800001234", "+8613800004321", false, false)
	// A sign-in has replaced an old hash. The salt is the start of the SHA-256 of "netbank rehash", the old salt and the old digest.
	const successor = "$argon2id$v=19$m=19456,t=2,p=1$NdRktmnNwesupKlx0C5bjg$AAECAwQFBgcICQoLDA0ODw"
	f(password, successor, "pbkdf2_sha256$1000$salt$AAECAwQFBgcICQoLDA0ODw==", false, true)
	f(password, successor, "pbkdf2_sha256$1000$other$AAECAwQFBgcICQoLDA0ODw==", false, false)
}

// An import has 256 lines under way; a hash takes 19 MiB. All at once they would take 5 GB, and the sign-ins' cores.
func TestPasswordsOfAnImportAreHashedAFewAtATime(t *testing.T) {
	const processors = 4
	path := filepath.Join(t.TempDir(), "kek")
	if err := kek.Generate(path); err != nil {
		t.Fatal(err)
	}
	key, err := kek.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		d := &blockedDeriver{release: make(chan struct{})}
		c := NewCredentials(key, session.Standard, false, d, processors, never)
		var wait sync.WaitGroup
		for i := range journal.CustomerID(processors + 48) {
			wait.Go(func() {
				if _, err := c.Password(i+1, "lotus-river-42"); err != nil {
					t.Error(err)
				}
			})
		}
		if synctest.Wait(); d.calls.Load() != processors {
			t.Errorf("%d hashes at once on %d processors", d.calls.Load(), processors)
		}
		close(d.release)
		wait.Wait()
	})
}

// blockedDeriver counts its calls, and answers none until release is closed.
type blockedDeriver struct {
	calls   atomic.Int64
	release chan struct{}
}

func (d *blockedDeriver) Key(*derive.Request) ([]byte, error) {
	d.calls.Add(1)
	<-d.release
	return make([]byte, 32), nil
}

func TestCredentialsAreSealedForTheirCustomerAndWeakHashesRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kek")
	if err := kek.Generate(path); err != nil {
		t.Fatal(err)
	}
	key, err := kek.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	weak, err := session.HashPassword("lotus-river-42", session.Cheap)
	if err != nil {
		t.Fatal(err)
	}
	product := Credentials{key: key, params: session.Standard, checked: newCheckedPasswords()}
	if _, err := product.PasswordHash(7, weak); err == nil {
		t.Error("the product took a weak hash")
	}
	sealed, err := Credentials{key: key, params: session.Cheap, allowCheap: true, checked: newCheckedPasswords()}.PasswordHash(7, weak)
	if err != nil {
		t.Fatal(err)
	}
	if opened, err := key.Open(session.PasswordPurpose(7), sealed); err != nil || string(opened) != weak {
		t.Errorf("opened %q, %v", opened, err)
	}
	if _, err := key.Open(session.PasswordPurpose(8), sealed); err == nil {
		t.Error("one customer's hash opens in another's record")
	}
}
