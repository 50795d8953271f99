package session

import (
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"netbank/cluster/journal"
)

// PasskeyDevice is a browser in which a customer has made or used a passkey. Pages there may show the personal message
// and the accounts' last digits before the customer signs in. It is not the device of RememberDevice, which may be any
// computer at which the customer has once paid with a password.
type PasskeyDevice struct {
	Profile

	customer journal.CustomerID
	epoch    journal.Epoch // of the customer's newest session
	passkeys []journal.Passkey
	account  tag
}

// tag recognises a passkey or an account within a sealed cookie.
type tag [8]byte

func tagOf[S string | []byte](text S) tag {
	sum := sha256.Sum256([]byte(text))
	return tag(sum[:])
}

// Usual reports whether the last payment by passkey in this browser came from the account.
func (d *PasskeyDevice) Usual(a *journal.Account) bool { return d.account == tagOf(a.Number) }

// Of reports whether the device is that of the session's customer.
func (d *PasskeyDevice) Of(session *Session) bool { return d.customer == session.Customer }

var passkeyDeviceKind = kind{"netbank passkey device v1", DeviceLifetime, func(g *generation) cipher.AEAD { return g.device }}

// passkeyCookie is the content of the cookie of a PasskeyDevice, big-endian:
//
//	customer (8) | epoch (8) | issued, ms (8) | passkey (8) | account (8)
type passkeyCookie struct {
	customer         journal.CustomerID
	epoch            journal.Epoch
	passkey, account tag
}

const passkeyCookieContent = 5 * 8

// RememberPasskey returns the cookie to set, for DeviceLifetime, after the session's customer has enrolled or used a
// passkey in this browser, or "" if there is no key. present is the browser's cookie, and may be empty. account is the
// number of the account that has paid; if it is empty, the usual one stays.
func (s *Store) RememberPasskey(session *Session, credential []byte, account string, present []byte) string {
	now, usual := s.clock(), tagOf(account)
	if was, ok := s.openPasskeyCookie(present, now); ok && account == "" && was.customer == session.Customer {
		usual = was.account
	}
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	b := memory.plain[:0]
	for _, v := range [...]uint64{uint64(session.Customer), uint64(session.Epoch), uint64(journal.MillisOf(now))} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	passkey := tagOf(credential)
	token, err := s.seal(&passkeyDeviceKind, append(append(b, passkey[:]...), usual[:]...), memory, now)
	if err != nil {
		return ""
	}
	return token
}

// RemembersPasskey reports whether a browser's cookie is that of the session's customer. It looks nothing up, so the passkey
// may have been removed.
func (s *Store) RemembersPasskey(session *Session, cookie []byte) bool {
	c, ok := s.openPasskeyCookie(cookie, s.clock())
	return ok && c.customer == session.Customer && c.epoch.SamePerson(session.Epoch)
}

// PasskeyDevice returns the device of a cookie, or nil. A browser is known only while the same person has the passkey
// that was used in it, and is not blocked. If that cannot be looked up, it is not known.
func (s *Store) PasskeyDevice(cookie []byte) *PasskeyDevice {
	c, ok := s.openPasskeyCookie(cookie, s.clock())
	if !ok || !s.site.On() {
		return nil
	}
	record, err := s.customer(c.customer)
	if err != nil || !slices.ContainsFunc(record.Passkeys, func(k journal.Passkey) bool { return tagOf(k.ID) == c.passkey }) {
		return nil
	}
	access, _, err := s.directory.Access(c.customer) // after the record: an import may give the id to another person in between
	if err != nil || access.Blocked || !access.Epoch.SamePerson(c.epoch) {
		return nil
	}
	newest := max(access.Epoch, c.epoch) // this node may not have applied the sign-in that has just set the cookie
	return &PasskeyDevice{profileOf(&record), c.customer, newest, record.Passkeys, c.account}
}

func (s *Store) openPasskeyCookie(cookie []byte, now time.Time) (passkeyCookie, bool) {
	if len(cookie) != encoding.EncodedLen(tokenOverhead+passkeyCookieContent) {
		return passkeyCookie{}, false
	}
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	b, err := s.KeyRing.open(&passkeyDeviceKind, cookie, memory, now)
	if err != nil || len(b) != passkeyCookieContent {
		return passkeyCookie{}, false
	}
	age := now.Sub(journal.Millis(binary.BigEndian.Uint64(b[16:])).Time())
	c := passkeyCookie{journal.CustomerID(binary.BigEndian.Uint64(b)), journal.Epoch(binary.BigEndian.Uint64(b[8:])), tag(b[24:]), tag(b[32:])}
	return c, age < DeviceLifetime && age >= -skewMax
}
