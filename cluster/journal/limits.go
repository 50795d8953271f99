package journal

// Limits bounds every table and field of the journal. The limits are part of the algorithm: every node of a cluster,
// and every program that replays its log, must use the same ones, or their states diverge. So there is one set,
// DefaultLimits, and changing a default requires a new Batch.version (see CustomersV5). Tests use smaller limits. Limits
// on texts above the defaults are reduced to the defaults, because the layout of records holds no more.
type Limits struct {
	BatchCommands  int // commands in one entry; a larger entry has every command answered with BadCommand
	OpenPayments   int // payments not in a final state, of all partners
	PartnerOpen    int // open payments of one partner whose record says 0
	Partners       int // payment platforms
	Fingerprints   int // client certificates of one partner
	PartnerURIs    int // registered redirect URIs of one partner, and as many notification URIs
	Customers      int // customers
	CustomersV5    int // the same by batches of version 5 and earlier
	Accounts       int // accounts of one customer
	Keys           int // generations of the root key: one a day, for device cookies that live 180 days
	CommandIDs     int // command ids remembered, the newest
	Contradictions int // entries of the reconciliation list; new ones replace closed ones, and further ones are only counted
	Differences    int // differences in one ListDifferences
	Proposals      int // operators' decisions about payments that wait for a second operator
	Notices        int // notices in the outbox of all partners, including those that open payments may still add
	PartnerNotices int // notices in the outbox of one partner, counted in the same way
	ExpireIDs      int // payments in one Expire
	OutboxIDs      int // sequences in one OutboxDone
	PruneRecords   int // records of each kind that one Prune drops; it answers TooMany when more are left
	Authorities    int // certificate authorities: the current one, and a second during a rotation
	Tokens         int // join tokens; when the table is full, expired ones are dropped
	TokenUses      int // nodes that one token may let in
	Nodes          int // nodes, including removed ones; when the table is full, the node removed first is forgotten
	Coordinators   int // members that are coordinators: five voters, and two that replace others
	Passkeys       int // passkeys of one customer
	Acts           int // audit events; one more drops the oldest
	Stored         int // payments, and separately idempotency keys, between two prunings; with receipts, see Retention
	Mandates       int // mandates that are in force, or await consent or activation
	MandatesOfOne  int // mandates of one customer that are in force or await activation
	Currencies     int // currencies in which a partner may have mandates

	AccountBytes    int // an account number (IBAN: 34, ISO 13616)
	NameRunes       int // a creditor's, customer's or partner's name (Berlin Group: Max70Text)
	EndToEndRunes   int // end-to-end identification (Max35Text)
	TextRunes       int // remittance text, reserved message (Max140Text)
	LabelRunes      int // an account's label
	URIBytes        int // each URI
	UsernameBytes   int
	LocaleBytes     int
	SealedBytes     int    // a sealed password hash, seed or root key
	CredentialBytes int    // a passkey's id (WebAuthn level 3, 7.1)
	PublicKeyBytes  int    // a passkey's public key; an RSA key of 4,096 bits takes 528
	AddressBytes    int    // a node's address
	VerbBytes       int    // the action of an audit event
	OperatorRunes   int    // an operator's name
	ReasonRunes     int    // the reason for an operator's action, and the details in the audit
	TokenLife       Millis // lifetime of a join token, at most
	WishFor         Millis // duration of a target that has an end, at most
	WishPending     Millis // how long a target, or a decision about a payment, waits for a second operator
	AmountMinorMax  int64  // largest amount in minor units: the wire carries 12 digits (field 4)
	ExpiresAfter    Millis // from a payment's creation to its expiry, and from the making of its id to its creation
	ClockSlack      Millis // how far a proposer's clock may be ahead; it sets a payment's expiry and the time in its id
}

// DefaultLimits are the limits of the journal.
func DefaultLimits() Limits {
	return Limits{
		BatchCommands:  4096,
		OpenPayments:   1 << 20,
		PartnerOpen:    1 << 18,
		Partners:       1000,
		Fingerprints:   8,
		PartnerURIs:    16,
		Customers:      1 << 25,
		CustomersV5:    1 << 24,
		Accounts:       32,
		Keys:           256,
		CommandIDs:     1 << 18,
		Contradictions: 10000,
		Differences:    512,
		Proposals:      1000,
		Notices:        1 << 24,
		PartnerNotices: 1 << 23,
		ExpireIDs:      1024,
		OutboxIDs:      1024,
		PruneRecords:   1024,
		Authorities:    2,
		Tokens:         256,
		TokenUses:      1024,
		Nodes:          1024,
		Coordinators:   7,
		Passkeys:       8,
		Acts:           1000,
		Stored:         1 << 28,
		Mandates:       1 << 25,
		MandatesOfOne:  50,
		Currencies:     16,

		AccountBytes:    34,
		NameRunes:       70,
		EndToEndRunes:   35,
		TextRunes:       140,
		LabelRunes:      35,
		URIBytes:        1024,
		UsernameBytes:   64,
		LocaleBytes:     16,
		SealedBytes:     1024,
		CredentialBytes: 1023,
		PublicKeyBytes:  600,
		AddressBytes:    255,
		VerbBytes:       32,
		OperatorRunes:   100,
		ReasonRunes:     200,
		TokenLife:       7 * 24 * hour,
		WishFor:         31 * 24 * hour,
		WishPending:     hour,
		AmountMinorMax:  999_999_999_999,
		ExpiresAfter:    24 * hour,
		ClockSlack:      minute,
	}
}

// within reduces the limits on texts to those of version 1, which are the largest that the records hold.
func (l Limits) within(most Limits) Limits {
	for _, pair := range [...][2]*int{
		{&l.Fingerprints, &most.Fingerprints},
		{&l.PartnerURIs, &most.PartnerURIs},
		{&l.AccountBytes, &most.AccountBytes},
		{&l.NameRunes, &most.NameRunes},
		{&l.EndToEndRunes, &most.EndToEndRunes},
		{&l.TextRunes, &most.TextRunes},
		{&l.LabelRunes, &most.LabelRunes},
		{&l.URIBytes, &most.URIBytes},
		{&l.UsernameBytes, &most.UsernameBytes},
		{&l.LocaleBytes, &most.LocaleBytes},
		{&l.SealedBytes, &most.SealedBytes},
		{&l.Accounts, &most.Accounts},
	} {
		*pair[0] = min(*pair[0], *pair[1])
	}
	return l
}

const (
	second Millis = 1000
	minute        = 60 * second
	hour          = 60 * minute
)

// The times and counts of signing in. They are fixed: changing one changes the algorithm.
const (
	// SessionMax is how long after its sign-in a session can confirm a payment, whatever its cookie says.
	SessionMax = 30 * minute
	// ClickAgeMax is the longest wait for a seat that does not count towards the expiry of a confirmation's session and code.
	ClickAgeMax = 5 * minute
	// LockAfter is the number of consecutive failed attempts after which a lane is locked.
	LockAfter = 5
	// LockFor is how long a lane stays locked, counted from the last attempt that was accepted for checking.
	LockFor = 15 * minute
	// CodeFor is how long a one-time code stays valid after its first message. Another code for the same payment ends it
	// earlier.
	CodeFor = 5 * minute
	// CodeEvery is the shortest time between two messages for the same payment. CodesForOne is how many can be sent for it,
	// and CodesPerHour how many a customer can be sent within an hour in all, without those whose code was right.
	CodeEvery    = 30 * second
	CodesForOne  = 3
	CodesPerHour = 10
	// TOTPMaxFor is how long a payment confirmed by an authenticator code alone counts towards the limit on such
	// payments.
	TOTPMaxFor = 24 * hour
	// PruneAfter is the shortest time for which idempotency keys and finished payments are kept, whatever a Prune asks
	// for. It is longer than a payment's id may be old when the payment is created (Limits.ExpiresAfter), so no id is
	// ever used twice.
	PruneAfter = 48 * hour
)

// The lanes of Access.Lanes.
const (
	LaneUnknownDevice = iota // passwords from devices that have never signed in
	LaneKnownDevice          // passwords from devices that have signed in before
	LaneOneTimeCode          // one-time codes and passkeys
)
