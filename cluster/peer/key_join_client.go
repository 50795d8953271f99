package peer

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"netbank/cluster/kek"
)

// keyRefusedWait is how long a worker tries to join if some coordinators refuse its key, and the others cannot decide.
const keyRefusedWait = 10 * time.Second

// KeyJoiner is the side of a worker that joins by the key-encryption key.
type KeyJoiner struct {
	Cluster   string
	Addrs     []string // of coordinators, host:port; at least one
	Key       *kek.Key
	Ephemeral bool         // the worker's identity ends with its process
	Logger    *slog.Logger // required
	Network   Network      // nil: TCP

	dialTimeout time.Duration // 0: the default; tests wait longer
}

// Join is like the function Join. The error is ErrKeyRefused only if all coordinators refuse the key, because their
// versions, settings and key files change one at a time. If only some do, a new start may help.
func (j KeyJoiner) Join(ctx context.Context) (*Identity, []Member, error) {
	key, csr, err := newRequest()
	if err != nil {
		return nil, nil, err
	}
	logged := make(map[string]string) // the last failure, by address
	for began := time.Now(); ; {
		var refusals []error
		var last error
		for _, addr := range j.Addrs {
			id, members, err := j.enrol(ctx, addr, key, csr)
			if errors.Is(err, ErrKeyRefused) {
				refusals = append(refusals, err)
			}
			if err == nil || len(refusals) == len(j.Addrs) {
				return id, members, err
			}
			last = err
			if logged[addr] != err.Error() {
				logged[addr] = err.Error()
				j.Logger.Warn("could not join through this coordinator; trying again", "from", "peer", "coordinator", addr, "error", err)
			}
			// An attempt whose answer was lost may have made a node that has been removed since. Its key stays refused.
			if errors.Is(err, ErrRefused) {
				if key, csr, err = newRequest(); err != nil {
					return nil, nil, err
				}
			}
		}
		if len(refusals) > 0 && time.Since(began) > keyRefusedWait {
			return nil, nil, fmt.Errorf("%v (%d of %d coordinators refuse, and the others cannot decide)", refusals[0], len(refusals), len(j.Addrs))
		}
		select {
		case <-ctx.Done():
			return nil, nil, last
		case <-time.After(JoinRetryEvery):
		}
	}
}

// enrol makes one attempt with one coordinator.
func (j KeyJoiner) enrol(ctx context.Context, addr string, key *ecdsa.PrivateKey, csr []byte) (*Identity, []Member, error) {
	a, err := j.ask(ctx, addr, keyRequest{Request: csr, Ephemeral: j.Ephemeral})
	if err != nil {
		return nil, nil, err
	}
	granted, err := a.result(addr)
	if err != nil {
		return nil, nil, err
	}
	return granted.identity(key, j.Cluster, Worker)
}

// CheckMember asks the coordinators whether they still accept an identity, which they may be unable to say on a connection
// with its certificate. The error is ErrRemoved if one has proved the key and said no. After any other, it is not known.
func (j KeyJoiner) CheckMember(ctx context.Context, id *Identity) error {
	var failures []error
	for _, addr := range j.Addrs {
		_, err := j.ask(ctx, addr, keyRequest{Certificate: id.leaf.Raw})
		if err == nil || errors.Is(err, ErrRemoved) {
			return err
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// ask returns the answer of a coordinator that has proved the key. A refusal is an error.
func (j KeyJoiner) ask(ctx context.Context, addr string, req keyRequest) (*answer, error) {
	at, limits := "the coordinator at "+addr, DefaultLimits()
	dialing, cancel := context.WithTimeout(ctx, cmp.Or(j.dialTimeout, limits.DialTimeout))
	defer cancel()
	// The worker knows no authority yet. The proof authenticates the other side, and the request holds no secret.
	s, err := connect(dialing, j.Network, addr, &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{alpnKeyJoin}, InsecureSkipVerify: true})
	if errors.Is(alertOf(err), ErrALPN) {
		return nil, fmt.Errorf("peer: %s refused: %w", at, errKeyJoinUnknown)
	} else if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrUnreachable, at, err)
	}
	defer s.Close()
	answering, cancel := context.WithTimeout(ctx, limits.HandshakeTimeout+limits.ExchangeTimeout)
	defer cancel()
	defer whenDone(answering, s)()
	if req.Proofs, err = keyProofs(j.Key, s, j.Cluster, Worker); err != nil {
		return nil, err
	}
	wanted, err := keyProofs(j.Key, s, j.Cluster, Coordinator)
	if err != nil {
		return nil, err
	}
	var shown keyProof
	var a answer
	if err := cmp.Or(writeMessage(s, req, JoinRequestBytesMax), readMessage(s, &shown, JoinAnswerBytesMax), readMessage(s, &a, JoinAnswerBytesMax)); err != nil {
		return nil, fmt.Errorf("%w: %s gave no answer: %w", ErrUnreachable, at, err)
	}
	if a.Refused != "" {
		err = refusal(at, a.Refused, a.Sentence)
	}
	if !hasProof(wanted, shown.Proof) && !errors.Is(err, ErrKeyRefused) {
		return nil, fmt.Errorf("%w (%s)", errUnproved, addr)
	}
	return &a, err
}
