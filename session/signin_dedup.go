package session

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"time"

	"golang.org/x/sync/singleflight"
)

// Client is the client that signs in, as far as the request tells.
type Client struct {
	// Address is the client's network address. AddressFailuresMax bounds the wrong attempts from it. The zero Addr has
	// no such bound.
	Address netip.Addr
	// Device is the value of the device cookie, or empty. It is not kept.
	Device []byte
	// Form identifies what was sent: the browser's own name, and the page. If the same Form arrives again from the same
	// Address and Device, with the same user name and password, while the first is still being checked, it is the
	// second half of a double click and gets the first half's answer. If Form is empty, each attempt is separate.
	Form string
}

// signInDedup turns the two halves of a double click at one node into one sign-in. Otherwise each half would begin a
// session, the later one would end the other's, and the browser might keep either cookie.
//
// It holds an entry only for each sign-in under way, of which there are no more than requests in flight (edge.Limits).
// The key is a keyed hash. So no password is kept, and the time of the map's comparisons reveals nothing, since an
// attacker cannot choose a key.
type signInDedup struct {
	group singleflight.Group
	key   [sha256.Size]byte
}

func newSignInDedup() *signInDedup {
	c := &signInDedup{}
	rand.Read(c.key[:])
	return c
}

// name returns the key that equal attempts share.
func (c *signInDedup) name(from *Client, username, password string) string {
	mac := hmac.New(sha256.New, c.key[:])
	for _, part := range [...]string{from.Address.String(), string(from.Device), from.Form, username, password} {
		var size [8]byte // makes the encoding unambiguous
		binary.BigEndian.PutUint64(size[:], uint64(len(part)))
		mac.Write(size[:])
		mac.Write([]byte(part))
	}
	return string(mac.Sum(nil))
}

// signInOnce signs in, or waits for the answer of an equal attempt that is under way. That attempt came first, so it has the
// earlier deadline.
func (s *Store) signInOnce(from *Client, names, passwords forms, deadline time.Time) (SignedIn, error) {
	if from.Form == "" {
		return s.check(from, names, passwords, deadline)
	}
	first := false
	answer, err, _ := s.dedup.group.Do(s.dedup.name(from, names[0], passwords[0]), func() (any, error) {
		first = true
		return s.check(from, names, passwords, deadline)
	})
	if !first {
		s.metrics.joined.Inc()
	}
	return answer.(SignedIn), err
}
