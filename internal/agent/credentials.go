package agent

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/frontend/ops"
	"netbank/frontend/partner/webhook"
	"netbank/internal/exit"
	"netbank/session"
)

// credentials encrypts customers' secrets with the key-encryption key.
type credentials struct {
	key        *kek.Key
	params     session.Params
	allowCheap bool
	deriver    session.Deriver
	checked    *checkedPasswords

	// Passwords are hashed at once on half of the processors, and on the spare ones as well while no customer signs in.
	slots, spare chan struct{}
	signingIn    func() bool
}

// newCredentials returns credentials that hash imported passwords on all processors, but leave half of them to customers
// who sign in. Each hash needs its own memory.
func newCredentials(key *kek.Key, params session.Params, allowCheap bool, deriver session.Deriver, signingIn func() bool) credentials {
	all := int(processors.Load())
	half := max(1, all/2)
	return credentials{
		key: key, params: params, allowCheap: allowCheap, deriver: deriver, checked: newCheckedPasswords(),
		slots: make(chan struct{}, half), spare: make(chan struct{}, all-half), signingIn: signingIn,
	}
}

// spareRecheckEvery is how long a spare processor is left to the customers who sign in, before it is looked at again.
const spareRecheckEvery = 20 * time.Millisecond

// acquire waits for a processor. The caller must release it.
func (c credentials) acquire() (release func()) {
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

func (c credentials) Password(id journal.CustomerID, plain string) ([]byte, error) {
	defer c.acquire()()
	phc, err := session.HashPasswordBy(c.deriver, plain, c.params)
	if err != nil {
		return nil, err
	}
	c.checked.put(phc, plain, true)
	return c.key.Seal(session.PasswordPurpose(id), []byte(phc)), nil
}

func (c credentials) PasswordHash(id journal.CustomerID, phc string) ([]byte, error) {
	if err := session.CheckPHC(phc, c.allowCheap); err != nil {
		return nil, err
	}
	return c.key.Seal(session.PasswordPurpose(id), []byte(phc)), nil
}

var _ ops.OldHashDetector = credentials{}

// IsOldHash implements ops.OldHashDetector.
func (c credentials) IsOldHash(id journal.CustomerID, sealed []byte) bool {
	phc, err := c.key.Open(session.PasswordPurpose(id), sealed)
	return err == nil && session.IsOldHash(string(phc), c.params)
}

var _ ops.PasswordResealer = credentials{}

// ResealPassword implements ops.PasswordResealer.
func (c credentials) ResealPassword(id journal.CustomerID, sealed []byte) ([]byte, error) {
	phc, err := c.key.Open(session.PasswordPurpose(id), sealed)
	if err != nil {
		return nil, err
	}
	return c.key.Seal(session.PasswordPurpose(id), phc), nil
}

func (c credentials) TOTP(id journal.CustomerID, seed []byte) []byte {
	return c.key.Seal(session.TOTPPurpose(id), seed)
}

// WebhookSecret implements ops.WebhookSealer.
func (c credentials) WebhookSecret(id journal.PartnerID, secret []byte) []byte {
	return c.key.Seal(webhook.SecretPurpose(id), secret)
}

func (c credentials) Phone(id journal.CustomerID, number string) []byte {
	return c.key.Seal(session.PhonePurpose(id), []byte(number))
}

var _ ops.PhoneOpener = credentials{}

// OpenPhone implements ops.PhoneOpener.
func (c credentials) OpenPhone(id journal.CustomerID, sealed []byte) (string, error) {
	number, err := c.key.Open(session.PhonePurpose(id), sealed)
	return string(number), err
}

// ensureKey commits a new session root key if one is due: the first when the cluster starts, then one a day. It also has one
// of them kept for good.
func ensureKey(node *cluster.Node, key *kek.Key) error {
	defer keepKey(node)
	keys := node.Keys()
	if !session.RotationDue(keys, node.Now()) {
		return nil
	}
	if len(keys) == 0 && awaitsFounders(node, node.Status().Node) {
		return errors.New("bank: the first session key waits for the other coordinators")
	}
	if err := checkKey(node, key); err != nil {
		return err
	}
	return putRootKey(node, key.Seal)
}

// keepKey has the journal keep a root key for the user handles of passkeys. That is refused until all coordinators are
// upgraded. After any failure, the next call of ensureKey tries again.
func keepKey(node *cluster.Node) {
	if keys := node.Keys(); len(keys) > 0 && !slices.ContainsFunc(keys, func(k journal.Key) bool { return k.Kept }) {
		_, _ = node.Submit(&journal.Command{Body: &command.Command_KeepKey{KeepKey: &command.KeepKey{}}}, time.Now().Add(commitTimeout))
	}
}

// putRootKey commits a new session root key. The journal ignores PerPartner until all coordinators know it.
func putRootKey(node *cluster.Node, seal func(purpose string, secret []byte) []byte) error {
	secret := make([]byte, session.RootKeySize)
	rand.Read(secret)
	put := &command.PutKey{Id: session.NextKeyID(node.Keys()), Sealed: seal(session.RootKeyPurpose, secret), PerPartner: true}
	result, err := node.Submit(&journal.Command{Body: &command.Command_PutKey{PutKey: put}}, time.Now().Add(5*time.Second))
	if err != nil {
		return fmt.Errorf("bank: a new session key could not be committed: %w", err)
	}
	if result.Verdict != journal.Done && result.Verdict != journal.Repeated {
		return fmt.Errorf("bank: the journal refused a new session key: %s", result.Verdict)
	}
	return nil
}

// checkKey returns an error if the journal's secrets are sealed under another key-encryption key. One more secret, sealed
// under this key, would make the journal useless: no key would open all of them.
func checkKey(node *cluster.Node, key *kek.Key) error {
	keys := node.Keys()
	if len(keys) == 0 {
		return nil
	}
	last := keys[len(keys)-1]
	if _, err := key.Open(session.RootKeyPurpose, last.Sealed); err != nil {
		return &exit.Error{Code: exit.CodeUsage, Err: fmt.Errorf("bank: root key %d: %w", last.ID, err)}
	}
	return nil
}

var errNoLeader = errors.New("bank: the node did not become the leader in time; the log lines above say what is wrong with the disk or the clock")
