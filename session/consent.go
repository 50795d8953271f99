package session

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"netbank/cluster/journal"
)

// Limits of a consent.
const (
	// ConsentLifetime is how long after it was made a confirm page can be submitted, unless its code is still valid.
	ConsentLifetime = 10 * time.Minute
	// ConsentTextMax bounds each text of a consent, in bytes.
	ConsentTextMax = 280
)

// Bond ties a consent, or a change of the customer's factors, to one sign-in and one moment. So a factor that was given
// for it is good for nothing else.
type Bond struct {
	Issued time.Time // when it was first sealed, to the millisecond; set by the Store
	Sent   SentCode  // the code that was sent for it; zero if none was

	customer journal.CustomerID
	epoch    journal.Epoch
	nonce    [nonceSize]byte // makes each challenge unique
}

// nonceSize is the size of a challenge's random part in bytes. WebAuthn requires at least 16.
const nonceSize = 16

// The content of a bond, big-endian:
//
//	customer (8) | epoch (8) | issued, ms (8) | nonce (16) | code: number (8), sent, ms (8), digits (6)
const bondSize = 8 + 8 + 8 + nonceSize + 8 + 8 + CodeDigits

// begin fills in the fields that the Store sets. If the bond has been sealed before, it keeps its time and nonce.
func (b *Bond) begin(session *Session, now time.Time) {
	b.customer, b.epoch = session.Customer, session.Epoch
	if b.nonce == ([nonceSize]byte{}) {
		rand.Read(b.nonce[:])
		b.Issued = now
	}
}

func (b *Bond) encode(to []byte) []byte {
	to = binary.BigEndian.AppendUint64(to, uint64(b.customer))
	to = binary.BigEndian.AppendUint64(to, uint64(b.epoch))
	to = binary.BigEndian.AppendUint64(to, uint64(b.Issued.UnixMilli()))
	to = append(to, b.nonce[:]...)
	to = binary.BigEndian.AppendUint64(to, uint64(b.Sent.Number))
	to = binary.BigEndian.AppendUint64(to, uint64(b.Sent.At))
	return append(to, b.Sent.digits[:]...)
}

// decode reads a bond and returns what follows it.
func (b *Bond) decode(from []byte) (rest []byte, ok bool) {
	if len(from) < bondSize {
		return nil, false
	}
	b.customer = journal.CustomerID(binary.BigEndian.Uint64(from))
	b.epoch = journal.Epoch(binary.BigEndian.Uint64(from[8:]))
	b.Issued = time.UnixMilli(int64(binary.BigEndian.Uint64(from[16:])))
	copy(b.nonce[:], from[24:])
	from = from[24+nonceSize:]
	b.Sent.Number = int64(binary.BigEndian.Uint64(from))
	b.Sent.At = journal.Millis(binary.BigEndian.Uint64(from[8:]))
	copy(b.Sent.digits[:], from[16:])
	return from[16+CodeDigits:], true
}

// holds checks that the bond belongs to this session and has not expired.
func (b *Bond) holds(session *Session, now time.Time) error {
	if b.customer != session.Customer || b.epoch != session.Epoch {
		return ErrConsent
	}
	if b.expired(ConsentLifetime, now) {
		return ErrConsentExpired
	}
	return nil
}

// expired reports whether the bond is too old. It lasts at least as long as its code, so that the code can be entered.
func (b *Bond) expired(lifetime time.Duration, now time.Time) bool {
	age := now.Sub(b.Issued)
	tooOld := age >= lifetime && journal.MillisOf(now) >= b.Sent.Expires()
	return tooOld || age < -skewMax
}

// Consent is what the confirm page showed. It travels sealed in the page's form or query. So what is authorised is what
// the customer saw, whatever has happened to the payment, the session or the form in between (invariant BoundConsent).
type Consent struct {
	Bond
	Payment         journal.PaymentID
	Amount          journal.Money
	CreditorAccount string
	CreditorName    string
	DebtorAccount   string // if empty, the customer chose on the page; check the choice with Session.Account
	// Terms is journal.Mandate.TermsHash if the consent is to a mandate. Payment is then the mandate's id, and Amount
	// its largest debit.
	Terms [sha256.Size]byte
}

// ToMandate reports whether the consent is to a mandate, and not to one payment.
func (c *Consent) ToMandate() bool { return c.Terms != [sha256.Size]byte{} }

// The content of a consent token, big-endian:
//
//	bond | payment (16) | minor units (8) | currency (3) | three texts (length, 2; bytes) | of a mandate only: terms (32)
const consentFixed = 16 + 8 + 3

// SealConsent returns the value for the confirm form's hidden field. It fails if a text is longer than ConsentTextMax,
// if the currency does not have three letters, and with ErrNoKey.
func (s *Store) SealConsent(session *Session, c Consent) (string, error) {
	if err := c.check(); err != nil {
		return "", err
	}
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	now := s.clock()
	c.begin(session, now)
	return s.seal(&consentKind, c.encode(memory.plain[:0]), memory, now)
}

// check returns an error if the consent does not fit into a token.
func (c *Consent) check() error {
	for _, text := range [...]string{c.CreditorAccount, c.CreditorName, c.DebtorAccount} {
		if len(text) > ConsentTextMax {
			return fmt.Errorf("session: a text of %d bytes in a consent; at most %d", len(text), ConsentTextMax)
		}
	}
	if len(c.Amount.Currency) != 3 {
		return fmt.Errorf("session: currency %q in a consent is not three letters", c.Amount.Currency)
	}
	return nil
}

func (c *Consent) encode(b []byte) []byte {
	b = c.Bond.encode(b)
	b = append(b, c.Payment[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(c.Amount.Minor))
	b = append(b, c.Amount.Currency...)
	for _, text := range [...]string{c.CreditorAccount, c.CreditorName, c.DebtorAccount} {
		b = appendLong(b, text)
	}
	if c.ToMandate() {
		b = append(b, c.Terms[:]...)
	}
	return b
}

// Challenge is what a passkey signs for this consent: a hash of payment, amount, currency, payee, account, customer,
// session and a random part. So an assertion is good for nothing else (PSD2's dynamic linking). For a mandate, the
// hash includes its terms.
func (c *Consent) Challenge() [sha256.Size]byte {
	purpose := "netbank payment by passkey v1"
	if c.ToMandate() {
		purpose = "netbank mandate by passkey v1"
	}
	return sha256.Sum256(c.encode(append(make([]byte, 0, 1024), purpose...)))
}

// Subject identifies the payment to which a code for this consent belongs.
func (c *Consent) Subject() journal.Subject { return journal.Subject(c.Payment) }

// OpenConsent returns a consent that was sealed for this session. Otherwise it returns ErrConsent, or ErrConsentExpired
// if the consent is too old.
func (s *Store) OpenConsent(session *Session, token []byte) (Consent, error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	now := s.clock()
	content, err := s.KeyRing.open(&consentKind, token, memory, now)
	if err != nil {
		return Consent{}, ErrConsent
	}
	c, err := decodeConsent(content)
	if err != nil {
		return Consent{}, ErrConsent
	}
	if err := c.holds(session, now); err != nil {
		return Consent{}, err
	}
	return c, nil
}

var errConsentContent = errors.New("session: malformed consent")

func decodeConsent(b []byte) (c Consent, err error) {
	b, ok := c.decode(b)
	if !ok || len(b) < consentFixed {
		return Consent{}, errConsentContent
	}
	copy(c.Payment[:], b)
	c.Amount.Minor = int64(binary.BigEndian.Uint64(b[16:]))
	c.Amount.Currency = string(b[24:27])
	b = b[consentFixed:]
	for _, text := range []*string{&c.CreditorAccount, &c.CreditorName, &c.DebtorAccount} {
		if *text, b, ok = cutLong(b, ConsentTextMax); !ok {
			return Consent{}, errConsentContent
		}
	}
	if len(b) == len(c.Terms) {
		c.Terms = [sha256.Size]byte(b)
	}
	if len(b) != 0 && !c.ToMandate() {
		return Consent{}, errConsentContent
	}
	return c, nil
}

// appendLong appends a text, preceded by its length in two bytes.
func appendLong[S string | []byte](b []byte, text S) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(text))), text...)
}

// cutLong reads a text of at most max bytes that appendLong has written.
func cutLong(b []byte, max int) (text string, rest []byte, ok bool) {
	if len(b) < 2 {
		return "", nil, false
	}
	n := int(binary.BigEndian.Uint16(b))
	if n > max || n > len(b)-2 {
		return "", nil, false
	}
	return string(b[2 : 2+n]), b[2+n:], true
}
