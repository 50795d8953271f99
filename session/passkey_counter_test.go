package session

import (
	"crypto/sha256"
	"errors"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// At the grant, the counter of a copy may look like one that was overtaken in the queue.
func TestCheckPasskey_RefusesACounterThatIsBehindAtTheClick(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := withSite(node())
		device := withPasskey(t, s, signedIn(t, s).Session)
		c, _, _ := b.CustomerByID(anna)
		key := sha256.Sum256(c.Passkeys[0].PublicKey)
		b.Must(&journal.Command{Body: &command.Command_SignInByPasskey{SignInByPasskey: &command.SignInByPasskey{
			Customer: uint64(anna), Credential: c.Passkeys[0].ID, Checked: key[:], SignCount: 100, IssuedMs: int64(b.Now()),
		}}})
		session := signedIn(t, node()).Session
		text, err := device.Get(site.AssertionOptions([sha256.Size]byte{1}, c.Passkeys))
		if err == nil {
			_, err = s.CheckPasskey(session, seen.Subject(), [sha256.Size]byte{1}, []byte(text), soon())
		}
		if !errors.Is(err, ErrPasskey) {
			t.Errorf("got %v, want %v", err, ErrPasskey)
		}
	})
}
