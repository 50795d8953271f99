package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/internal/health"
	"netbank/session"
)

// Key rotation: the key-encryption key is replaced while the bank is open. An operator adds a new one to the file of every node. Then:
//
//	every node has it      the leader commits a new root key, sealed under it: whoever has the old key-encryption key may
//	                       know the present one. All nodes follow (kek.Key.Follow), and seal new secrets under it
//	every node follows     the leader opens all other secrets in the journal, and seals them under the new key
//	no secret is left      `netbank status` says that the old key can be removed from the files
//
// It all is repeated until nothing is left to do, so a new leader simply begins again.

const (
	// RekeyEvery is the time between two passes over the secrets while there is more than one key-encryption key.
	RekeyEvery = 10 * time.Second
	// RekeyParallel is how many secrets are sealed anew at once.
	RekeyParallel = 32
	// passesClean is how many passes must find nothing to do before the old key can be removed: an import under way may put
	// back a secret that was sealed under it.
	passesClean = 2
)

// rekey carries out the replacement of the key-encryption key until ctx is done.
func (a *Agent) rekey(ctx context.Context) {
	clean, last := 0, ""
	file := reloader{reload: func() error { return a.key.Reload(a.config.KEKFile) }}
	for range ticks(ctx, RekeyEvery) {
		file.poll(a.logger)
		a.followKeyEncryptionKey()
		ids := a.key.IDs()
		if len(ids) == 1 || !a.node.Leading() || ids[len(ids)-1] != last {
			clean, last = 0, ids[len(ids)-1]
			a.rekeying.Store(nil)
		}
		if len(ids) == 1 || !a.node.Leading() || clean == passesClean {
			continue
		}
		advice, complete, err := a.rekeyOnce(ctx, last)
		switch {
		case err != nil:
			clean, advice = 0, phrase.New("node.rekey.failed", "error", phrase.Quote(err))
		case !complete:
			clean = 0
		default:
			if clean++; clean < passesClean {
				advice = phrase.New("node.rekey.checking")
			}
		}
		a.rekeying.Store(advice)
	}
}

// followKeyEncryptionKey seals new secrets under the key-encryption key of the newest root key, and so this node's identity.
func (a *Agent) followKeyEncryptionKey() {
	keys := a.node.Keys()
	if len(keys) > 0 && a.key.Follow(session.RootKeyPurpose, keys[len(keys)-1].Sealed) {
		a.logger.Info("secrets are sealed under another key-encryption key", "key", a.key.Seals())
	}
	if a.member == nil {
		return
	}
	if err := a.member.Reseal(); err != nil {
		a.logger.Error("this node's identity cannot be sealed under the key-encryption key; trying again", "error", err)
	}
}

// rekeyConditions says how far the replacement of the key-encryption key is.
func (a *Agent) rekeyConditions() []health.Condition {
	advice := a.rekeying.Load()
	if advice == nil {
		return nil
	}
	if health.Of(advice).Code == health.KeyRotationDone {
		advice = cmp.Or(a.oldKeysNeeded(), advice)
	}
	return []health.Condition{health.Of(advice)}
}

// oldKeysNeeded returns why old key-encryption keys must stay although no secret needs them; nil: they need not.
func (a *Agent) oldKeysNeeded() *phrase.Phrase {
	// A notice from before the last two passes may have its phone under the old key.
	if sender := a.notices.Load(); sender != nil && sender.Lag() >= RekeyEvery {
		return phrase.New("node.rekey.notices")
	}
	return a.archiveKeepsKeys()
}

// rekeyOnce takes the next step. It returns what to tell operators, and whether the old key is not needed any more.
func (a *Agent) rekeyOnce(ctx context.Context, newest string) (advice *phrase.Phrase, complete bool, err error) {
	if a.member != nil {
		if late := a.member.MissingKey(newest); len(late) > 0 {
			return phrase.New("node.rekey.missing", "key", newest, "nodes", strings.Join(nodeNames(late), ", ")), false, nil
		}
	}
	keys := a.node.Keys()
	old, err := a.key.Renew(session.RootKeyPurpose, keys[len(keys)-1].Sealed)
	if err == nil && old != nil {
		err = putRootKey(a.node, a.key.SealNewest)
	}
	if err != nil {
		return nil, false, err
	}
	if old != nil || a.member != nil && len(a.member.NotSealingWith(newest)) > 0 {
		return phrase.New("node.rekey.beginning", "key", newest), false, nil
	}
	n, err := a.resealAll(ctx)
	if err != nil || n > 0 {
		return phrase.New("node.rekey.sealing", "key", newest, "n", n), false, err
	}
	return phrase.New("node.rekey.done", "key", newest), true, nil
}

// resealAll goes over all secrets, and returns how many were not sealed under the newest key. Without an error, it has seen
// all of them.
func (a *Agent) resealAll(ctx context.Context) (int, error) {
	var old atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(RekeyParallel)
	seal := func(secret command.Secret, id uint64, purpose string, sealed []byte) {
		group.Go(func() error {
			was, err := a.reseal(secret, id, purpose, sealed)
			if was {
				old.Add(1)
			}
			return err
		})
	}
	err := eachSecret(ctx, a.node, seal)
	err = cmp.Or(group.Wait(), err) // the first failure has ended ctx
	return int(old.Load()), err
}

// reseal seals one secret under the newest key, and reports whether that was necessary.
func (a *Agent) reseal(secret command.Secret, id uint64, purpose string, sealed []byte) (old bool, err error) {
	next, err := a.key.Renew(purpose, sealed)
	if err != nil {
		return false, fmt.Errorf("bank: %s: %w", purpose, err)
	}
	if next == nil {
		return false, nil
	}
	replaces := sha256.Sum256(sealed)
	result, err := a.node.Submit(&journal.Command{Body: &command.Command_Reseal{Reseal: &command.Reseal{Secret: secret, Id: id, Replaces: replaces[:], Sealed: next}}}, time.Now().Add(commitTimeout))
	if err == nil && result.Verdict == journal.BadCommand {
		err = errors.New("bank: a coordinator still runs an older version")
	}
	return true, err // if the secret was replaced meanwhile, the next pass looks at it again
}

func nodeNames(nodes []journal.NodeID) (names []string) {
	for _, n := range nodes {
		names = append(names, peer.Name(n))
	}
	return names
}
