package keys

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/frontend/ops"
	"netbank/frontend/partner/webhook"
	"netbank/session"
)

// Credentials encrypts customers' secrets with the key-encryption key.
type Credentials struct {
	key        *kek.Key
	params     session.Params
	allowCheap bool
	deriver    session.Deriver
	checked    *checkedPasswords

	// Passwords are hashed at once on half of the processors, and on the spare ones as well while no customer signs in.
	slots, spare chan struct{}
	signingIn    func() bool
}

// NewCredentials returns credentials that hash imported passwords on all processors, but leave half of them to customers
// who sign in. Each hash needs its own memory.
func NewCredentials(key *kek.Key, params session.Params, allowCheap bool, deriver session.Deriver, processors int, signingIn func() bool) Credentials {
	half := max(1, processors/2)
	return Credentials{
		key: key, params: params, allowCheap: allowCheap, deriver: deriver, checked: newCheckedPasswords(),
		slots: make(chan struct{}, half), spare: make(chan struct{}, processors-half), signingIn: signingIn,
	}
}

// spareRecheckEvery is how long a spare processor is left to the customers who sign in, before it is looked at again.
const spareRecheckEvery = 20 * time.Millisecond

// acquire waits for a processor. The caller must release it.
func (c Credentials) acquire() (release func()) {
	ordinary := func() { <-c.slots }
	select {
	case c.slots <- struct{}{}:
		return ordinary
	case c.spare <- struct{}{}:
	}
	for c.signingIn() {
		select {
		case c.slots <- struct{}{}:
			<-c.spare
			return ordinary
		case <-time.After(spareRecheckEvery):
		}
	}
	return func() { <-c.spare }
}

func (c Credentials) Password(id journal.CustomerID, plain string) ([]byte, error) {
	defer c.acquire()()
	phc, err := session.HashPasswordBy(c.deriver, plain, c.params)
	if err != nil {
		return nil, err
	}
	c.checked.put(phc, plain, true)
	return c.key.Seal(session.PasswordPurpose(id), []byte(phc)), nil
}

func (c Credentials) PasswordHash(id journal.CustomerID, phc string) ([]byte, error) {
	if err := session.CheckPHC(phc, c.allowCheap); err != nil {
		return nil, err
	}
	return c.key.Seal(session.PasswordPurpose(id), []byte(phc)), nil
}

var _ ops.OldHashDetector = Credentials{}

// IsOldHash implements ops.OldHashDetector.
func (c Credentials) IsOldHash(id journal.CustomerID, sealed []byte) bool {
	phc, err := c.key.Open(session.PasswordPurpose(id), sealed)
	return err == nil && session.IsOldHash(string(phc), c.params)
}

var _ ops.PasswordResealer = Credentials{}

// ResealPassword implements ops.PasswordResealer.
func (c Credentials) ResealPassword(id journal.CustomerID, sealed []byte) ([]byte, error) {
	phc, err := c.key.Open(session.PasswordPurpose(id), sealed)
	if err != nil {
		return nil, err
	}
	return c.key.Seal(session.PasswordPurpose(id), phc), nil
}

func (c Credentials) TOTP(id journal.CustomerID, seed []byte) []byte {
	return c.key.Seal(session.TOTPPurpose(id), seed)
}

// WebhookSecret implements ops.WebhookSealer.
func (c Credentials) WebhookSecret(id journal.PartnerID, secret []byte) []byte {
	return c.key.Seal(webhook.SecretPurpose(id), secret)
}

func (c Credentials) Phone(id journal.CustomerID, number string) []byte {
	return c.key.Seal(session.PhonePurpose(id), []byte(number))
}

var _ ops.PhoneOpener = Credentials{}

// OpenPhone implements ops.PhoneOpener.
func (c Credentials) OpenPhone(id journal.CustomerID, sealed []byte) (string, error) {
	number, err := c.key.Open(session.PhonePurpose(id), sealed)
	return string(number), err
}
