package keys

import (
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/internal/exit"
	"netbank/session"
)

// commitTimeout is how long a command of this package may take to commit.
const commitTimeout = 8 * time.Second

// RotateEvery is how often the session keys are checked. A key is due once a day.
const RotateEvery = time.Minute

// EnsureRoot commits a new session root key if one is due: the first when the cluster starts, then one a day. It also has one
// of them kept for good.
func EnsureRoot(node *cluster.Node, key *kek.Key) error {
	defer keepKey(node)
	keys := node.Keys()
	if !session.RotationDue(keys, node.Now()) {
		return nil
	}
	if err := CheckRoot(node, key); err != nil {
		return err
	}
	return putRootKey(node, key.Seal)
}

// keepKey has the journal keep a root key for the user handles of passkeys. After a failure, the next call of EnsureRoot tries again.
func keepKey(node *cluster.Node) {
	if keys := node.Keys(); len(keys) > 0 && !slices.ContainsFunc(keys, func(k journal.Key) bool { return k.Kept }) {
		_, _ = node.Submit(&journal.Command{Body: &command.Command_KeepKey{KeepKey: &command.KeepKey{}}}, time.Now().Add(commitTimeout))
	}
}

// putRootKey commits a new session root key.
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

// CheckRoot returns an error if the journal's secrets are sealed under another key-encryption key. One more secret, sealed
// under this key, would make the journal useless: no key would open all of them.
func CheckRoot(node *cluster.Node, key *kek.Key) error {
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
