package keys

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/cluster/membership"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/internal/agent/certs"
	"netbank/internal/health"
	"netbank/internal/ticks"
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

// Rotation replaces the key-encryption key.
type Rotation struct {
	key      *kek.Key
	file     *certs.Reloader
	node     *cluster.Node
	member   *membership.Member // nil: the node runs alone
	logger   *slog.Logger
	rekeying atomic.Pointer[phrase.Phrase] // what operators are told while the key is replaced; nil: it is not
}

// NewRotation returns the rotation of a key that was read from a file.
func NewRotation(key *kek.Key, file string, node *cluster.Node, member *membership.Member, logger *slog.Logger) *Rotation {
	reloader := &certs.Reloader{Reload: func() error { return key.Reload(file) }}
	return &Rotation{key: key, file: reloader, node: node, member: member, logger: logger}
}

// Run carries out the replacement of the key-encryption key until ctx is done.
func (r *Rotation) Run(ctx context.Context) {
	clean, last := 0, ""
	for range ticks.Every(ctx.Done(), RekeyEvery) {
		r.file.Poll(r.logger)
		r.Follow()
		ids := r.key.IDs()
		if len(ids) == 1 || !r.node.Leading() || ids[len(ids)-1] != last {
			clean, last = 0, ids[len(ids)-1]
			r.rekeying.Store(nil)
		}
		if len(ids) == 1 || !r.node.Leading() || clean == passesClean {
			continue
		}
		advice, complete, err := r.rekeyOnce(ctx, last)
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
		r.rekeying.Store(advice)
	}
}

// Follow seals new secrets under the key-encryption key of the newest root key, and so this node's identity.
func (r *Rotation) Follow() {
	keys := r.node.Keys()
	if len(keys) > 0 && r.key.Follow(session.RootKeyPurpose, keys[len(keys)-1].Sealed) {
		r.logger.Info("secrets are sealed under another key-encryption key", "key", r.key.Seals())
	}
	if r.member == nil {
		return
	}
	if err := r.member.Reseal(); err != nil {
		r.logger.Error("this node's identity cannot be sealed under the key-encryption key; trying again", "error", err)
	}
}

// Conditions says how far the replacement of the key-encryption key is. oldKeysNeeded returns what else than a secret
// still needs the old keys; nil: nothing.
func (r *Rotation) Conditions(oldKeysNeeded func() *phrase.Phrase) []health.Condition {
	advice := r.rekeying.Load()
	if advice == nil {
		return r.file.Conditions()
	}
	if health.Of(advice).Code == health.KeyRotationDone {
		advice = cmp.Or(oldKeysNeeded(), advice)
	}
	return append(r.file.Conditions(), health.Of(advice))
}

// rekeyOnce takes the next step. It returns what to tell operators, and whether the old key is not needed any more.
func (r *Rotation) rekeyOnce(ctx context.Context, newest string) (advice *phrase.Phrase, complete bool, err error) {
	if r.member != nil {
		if late := r.member.MissingKey(newest); len(late) > 0 {
			return phrase.New("node.rekey.missing", "key", newest, "nodes", strings.Join(NodeNames(late), ", ")), false, nil
		}
	}
	keys := r.node.Keys()
	old, err := r.key.Renew(session.RootKeyPurpose, keys[len(keys)-1].Sealed)
	if err == nil && old != nil {
		err = putRootKey(r.node, r.key.SealNewest)
	}
	if err != nil {
		return nil, false, err
	}
	if old != nil || r.member != nil && len(r.member.NotSealingWith(newest)) > 0 {
		return phrase.New("node.rekey.beginning", "key", newest), false, nil
	}
	n, err := r.resealAll(ctx)
	if err != nil || n > 0 {
		return phrase.New("node.rekey.sealing", "key", newest, "n", n), false, err
	}
	return phrase.New("node.rekey.done", "key", newest), true, nil
}

// resealAll goes over all secrets, and returns how many were not sealed under the newest key. Without an error, it has seen
// all of them.
func (r *Rotation) resealAll(ctx context.Context) (int, error) {
	var old atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(RekeyParallel)
	seal := func(secret command.Secret, id uint64, purpose string, sealed []byte) {
		group.Go(func() error {
			was, err := r.reseal(secret, id, purpose, sealed)
			if was {
				old.Add(1)
			}
			return err
		})
	}
	err := eachSecret(ctx, r.node, seal)
	err = cmp.Or(group.Wait(), err) // the first failure has ended ctx
	return int(old.Load()), err
}

// reseal seals one secret under the newest key, and reports whether that was necessary.
func (r *Rotation) reseal(secret command.Secret, id uint64, purpose string, sealed []byte) (old bool, err error) {
	next, err := r.key.Renew(purpose, sealed)
	if err != nil {
		return false, fmt.Errorf("bank: %s: %w", purpose, err)
	}
	if next == nil {
		return false, nil
	}
	replaces := sha256.Sum256(sealed)
	result, err := r.node.Submit(&journal.Command{Body: &command.Command_Reseal{Reseal: &command.Reseal{Secret: secret, Id: id, Replaces: replaces[:], Sealed: next}}}, time.Now().Add(commitTimeout))
	if err == nil && result.Verdict == journal.BadCommand {
		err = fmt.Errorf("bank: %s: the journal refused the resealed secret: %s", purpose, result.Verdict)
	}
	return true, err // if the secret was replaced meanwhile, the next pass looks at it again
}

// NodeNames returns the names by which nodes know each other.
func NodeNames(nodes []journal.NodeID) (names []string) {
	for _, n := range nodes {
		names = append(names, peer.Name(n))
	}
	return names
}

// SealedUnder asks the secrets themselves, so that the answer does not depend on how long this node has led.
func (r *Rotation) SealedUnder(ctx context.Context) ([]string, error) {
	if ids := r.key.IDs(); len(ids) == 1 {
		return ids, nil
	}
	sealing, err := sealingOf(ctx, r.node, r.key)
	return sealing.Keys, err
}
