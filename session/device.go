package session

import (
	"crypto/sha256"
	"encoding/binary"
	"time"

	"netbank/cluster/journal"
)

// Limits of a device cookie.
const (
	// DeviceLifetime is how long a browser stays known without another second factor. It is less if the root key leaves
	// the journal earlier: the journal keeps the newest 256 keys.
	DeviceLifetime = 180 * 24 * time.Hour
	// deviceRenewAfter is the age at which RememberDevice makes a new cookie.
	deviceRenewAfter = 30 * 24 * time.Hour
	// deviceContent is the size of the content: customer (8) and issued, ms (8), both big-endian, and password (8).
	deviceContent = 8 + 8 + passwordTagSize
)

// passwordTag recognises a customer's password as the bank keeps it, sealed. An import that does not change the password
// leaves it as it is, and so does a rehash.
type passwordTag [passwordTagSize]byte

const passwordTagSize = 8

func tagOfPassword(c *journal.Customer) passwordTag {
	if c.ByProvider { // there is no password, but a recovery must make devices unknown all the same
		sum := sha256.Sum256(binary.BigEndian.AppendUint64([]byte("provider"), uint64(c.Recovered)))
		return passwordTag(sum[:passwordTagSize])
	}
	if len(c.RehashedFrom) == sha256.Size {
		return passwordTag(c.RehashedFrom)
	}
	sum := sha256.Sum256(c.PasswordSealed)
	return passwordTag(sum[:passwordTagSize])
}

// RememberDevice returns the device cookie to set, for DeviceLifetime, or "" if the browser's present one will do.
// device is the present one and may be empty. Call it only after a second factor was accepted, and a payment authorised or
// the password changed with it. Otherwise a thief who has only the password could get into the lane of the customer's own
// devices.
func (s *Store) RememberDevice(session *Session, device []byte) string {
	now := s.clock()
	if d := s.openDevice(device, now); d.knows(session.Customer, session.password) && now.Sub(d.issued.Time()) < deviceRenewAfter {
		return ""
	}
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	b := binary.BigEndian.AppendUint64(memory.plain[:0], uint64(session.Customer))
	b = binary.BigEndian.AppendUint64(b, uint64(journal.MillisOf(now)))
	b = append(b, session.password[:]...)
	token, err := s.seal(&deviceKind, b, memory, now)
	if err != nil {
		return ""
	}
	return token
}

// KnowsDevice reports whether the browser that has this device cookie is one of this customer's own: see RememberDevice.
func (s *Store) KnowsDevice(session *Session, device []byte) bool {
	d := s.openDevice(device, s.clock())
	return d.knows(session.Customer, session.password)
}

// Recognise returns whose browser has these cookies, each of which may be empty, and the tier that the customer has.
// A session counts before a device. It authenticates nobody, and is only for the order in which customers are served.
func (s *Store) Recognise(session, passkeyDevice, device []byte) (customer journal.CustomerID, tier uint8, known bool) {
	if len(session) > 0 {
		if open, err := s.Open(session); err == nil {
			return open.Customer, open.Tier, true
		}
	}
	if own := s.PasskeyDevice(passkeyDevice); own != nil {
		return own.customer, own.Tier, true
	}
	owner, known := s.ownerOfDevice(device)
	return owner.ID, profileOf(&owner).Tier, known
}

// DeviceIssuedTo returns the customer who was given this device cookie within DeviceLifetime, or 0. Unlike Recognise it does so
// also after a new password, a recovery or a move to the identity provider. It authenticates nobody.
func (s *Store) DeviceIssuedTo(device []byte) journal.CustomerID {
	return s.openDevice(device, s.clock()).owner
}

// ownerOfDevice returns the customer whose known device has this cookie, or the zero Customer.
func (s *Store) ownerOfDevice(device []byte) (owner journal.Customer, known bool) {
	d := s.openDevice(device, s.clock())
	if d.owner == 0 {
		return journal.Customer{}, false
	}
	owner, err := s.customer(d.owner)
	if err != nil || !d.knows(owner.ID, tagOfPassword(&owner)) {
		return journal.Customer{}, false
	}
	return owner, true
}

// knownDevice is the content of a device cookie. The zero value is an unknown device.
type knownDevice struct {
	owner    journal.CustomerID
	issued   journal.Millis
	password passwordTag // the owner's at that time
}

// knows reports whether the device is this customer's own, and the password still the one of that time. If the customer
// has changed it, or the bank has reset it, the reason may be somebody who has paid at the same browser. Wrong guesses from
// there must not lock the customer's other devices for ever.
func (d knownDevice) knows(customer journal.CustomerID, password passwordTag) bool {
	return d.owner != 0 && d.owner == customer && d.password == password
}

// openDevice returns the device that a cookie names. If anything is wrong with the cookie, the device merely counts as
// unknown.
func (s *Store) openDevice(cookie []byte, now time.Time) knownDevice {
	if len(cookie) != encoding.EncodedLen(tokenOverhead+deviceContent) {
		return knownDevice{}
	}
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	b, err := s.KeyRing.open(&deviceKind, cookie, memory, now)
	if err != nil || len(b) != deviceContent {
		return knownDevice{}
	}
	d := knownDevice{journal.CustomerID(binary.BigEndian.Uint64(b)), journal.Millis(binary.BigEndian.Uint64(b[8:])), passwordTag(b[16:])}
	if age := now.Sub(d.issued.Time()); age >= DeviceLifetime || age < -skewMax {
		return knownDevice{}
	}
	return d
}
