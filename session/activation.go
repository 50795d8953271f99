package session

import (
	"crypto/hmac"
	"crypto/sha256"

	"netbank/cluster/journal"
)

// activationCodeSize is the size of a code in bytes, before it is encoded.
const activationCodeSize = 16

// ActivationCode returns the code with which a partner activates a mandate to which this session has consented. It is derived
// from the random secret in the session's cookie. So it is stored nowhere, no other browser can get it, and every node gives
// the same one, also after a new root key.
func (s *Session) ActivationCode(mandate journal.MandateID) string {
	mac := hmac.New(sha256.New, s.csrf[:])
	mac.Write(append([]byte("netbank activation v1"), mandate[:]...))
	return encoding.EncodeToString(mac.Sum(nil)[:activationCodeSize])
}
