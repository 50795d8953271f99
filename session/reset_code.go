package session

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"strconv"

	"netbank/cluster/journal"
)

// A reset code has twelve digits, so that it can be read out in any language. The journal tells its two halves apart.
const (
	resetCodeDigits = 12
	resetCodeHalf   = 1_000_000
)

// NewResetCode returns a one-time code with which a customer sets a new password, such as "0412 9937 5120", and its digest for
// the journal. The code is for the customer alone: never store or log it. The only possible error is ErrNoKey.
func (r *KeyRing) NewResetCode(customer journal.CustomerID) (code string, digest []byte, err error) {
	g, err := r.sealing(r.now())
	if err != nil {
		return "", nil, err
	}
	var random [8]byte
	rand.Read(random[:])
	number := binary.BigEndian.Uint64(random[:]) % (resetCodeHalf * resetCodeHalf) // the bias is below 2^-24
	digits := fmt.Sprintf("%0*d", resetCodeDigits, number)
	return digits[:4] + " " + digits[4:8] + " " + digits[8:], g.resetDigest(customer, number), nil
}

// resetDigest returns MACs, as in linkMAC, of a code's first half and of all of it. Without a key, a reader of the disk
// could try all codes.
func (g *generation) resetDigest(customer journal.CustomerID, code uint64) []byte {
	digest := make([]byte, 0, journal.ResetDigestSize)
	for _, part := range [...]uint64{1<<63 | code/resetCodeHalf, code} {
		digest = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(digest, uint64(customer)), part)
		block := digest[len(digest)-g.reset.BlockSize():]
		g.reset.Encrypt(block, block)
	}
	return digest
}

// resetDigests returns a code's digest under each root key that may have made it, also if it then waited for approval.
func (r *KeyRing) resetDigests(customer journal.CustomerID, code uint64) (digests [][]byte) {
	now := r.now()
	if r.mayRefresh(now) { // as in opening, but a code does not name its key
		_ = r.Refresh()
	}
	all := *r.generations.Load()
	for i, g := range all[:min(len(all), journal.ResetDigestsMax)] {
		if !keyRetired(all, i, RotateEvery, now) {
			digests = append(digests, g.resetDigest(customer, code))
		}
	}
	return digests
}

// parseResetCode reads a code as it was typed, with any separators.
func parseResetCode(typed string) (uint64, bool) {
	digits := withoutSeparators(typed)
	code, err := strconv.ParseUint(digits, 10, 64)
	return code, err == nil && len(digits) == resetCodeDigits
}
