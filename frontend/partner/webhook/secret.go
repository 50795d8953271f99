package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"netbank/cluster/journal"
)

// The size of a partner's secret, as Standard Webhooks prescribes it.
const (
	secretBytesMin = 24 // the shortest secret for signatures v1
	secretBytesMax = 64 // the longest
)

// Opener opens what is sealed under the key-encryption key. *kek.Key implements it.
type Opener interface {
	Open(purpose string, sealed []byte) ([]byte, error)
}

// SecretPurpose is the purpose under which a partner's secret is sealed with the key-encryption key.
func SecretPurpose(id journal.PartnerID) string {
	return "webhook-secret/" + strconv.FormatUint(uint64(id), 10)
}

// ParseSecret returns the bytes of a secret for signatures v1, written as the libraries of Standard Webhooks take it: base64,
// with or without "whsec_" in front. The error does not quote the text.
func ParseSecret(text string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(strings.TrimSpace(text), "whsec_"))
	if err != nil || len(key) < secretBytesMin || len(key) > secretBytesMax {
		return nil, fmt.Errorf("webhook: a secret is whsec_ and base64 of %d to %d random bytes; make one with `echo whsec_$(openssl rand -base64 32)`", secretBytesMin, secretBytesMax)
	}
	return key, nil
}

// secret is a partner's secret for signatures v1. It is not modified.
type secret struct {
	sealed []byte
	key    []byte // nil if the partner has none, or it cannot be opened
	alone  bool   // the partner wants no signature v1a
}

// sign returns the value of the header webhook-signature. If the secret cannot be opened, a partner that wants only the
// signature v1 gets v1a: no webhook is sent unsigned.
func (d *Dispatcher) sign(s *secret, partner journal.PartnerID, content []byte) string {
	signatures := make([]byte, 0, 256)
	if s != nil && s.key != nil {
		mac := hmac.New(sha256.New, s.key)
		mac.Write(content)
		signatures = base64.StdEncoding.AppendEncode(append(signatures, "v1,"...), mac.Sum(nil))
		if s.alone {
			return string(signatures)
		}
		signatures = append(signatures, ' ')
	}
	return string(d.signer.AppendPartnerSignature(signatures, partner, content))
}

// openSecret takes up the secret in the partner's record.
func (q *partnerQueue) openSecret(sealed []byte, alone bool) {
	before := q.secret.Load()
	same := before != nil && bytes.Equal(before.sealed, sealed) && before.alone == alone
	if same && (before.key != nil || len(sealed) == 0) {
		return
	}
	next := &secret{sealed: sealed, alone: alone}
	if len(sealed) > 0 && q.d.secrets != nil {
		var err error
		if next.key, err = q.d.secrets.Open(SecretPurpose(q.partner), sealed); err != nil && !same {
			q.d.logger.Error("webhook: the partner's secret cannot be opened, so its webhooks lack the signature v1; import the partner again", "partner", q.partner, "error", err)
		}
	}
	q.secret.Store(next)
}
