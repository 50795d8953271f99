//go:build slow

package session

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A customer of the bank has a known device, like all who pay there, and signs in with it as often as the machine can. The
// right password is no less work than a wrong one.
func TestStorm_FromOneCustomersOwnDeviceKeepsNoOtherCustomerOut(t *testing.T) {
	for name, password := range map[string]string{"right": secret, "wrong": "Summer2026"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBank(t)
				s := newStore(t, b, dropped{})
				s.hasher = newHasher(2, 256, Limits{}.withDefaults(true).SignInWait)
				own := Client{Device: []byte(s.RememberDevice(signedIn(t, s).Session, nil))}
				b.put(t, 8, "mallory", secret)
				his, err := s.SignIn(nowhere, "mallory", secret, soon())
				if err != nil {
					t.Fatal(err)
				}
				device := []byte(s.RememberDevice(his.Session, nil))
				s.hasher.matches = func(_ Hash, password string) bool {
					time.Sleep(20 * time.Millisecond)
					return password == secret
				}
				var all sync.WaitGroup
				over := make(chan struct{})
				all.Go(func() { // a thousand a second
					for {
						select {
						case <-over:
							return
						case <-time.After(time.Millisecond):
							all.Go(func() { _, _ = s.SignIn(Client{Device: device}, "mallory", password, soon()) })
						}
					}
				})
				time.Sleep(5 * time.Second)
				out := 0
				for range 20 {
					if _, err := s.SignIn(own, "anna", secret, soon()); err != nil {
						out++
					}
				}
				if out > 0 {
					t.Errorf("%d of 20 sign-ins were refused", out)
				}
				close(over)
				all.Wait()
			})
		})
	}
}
