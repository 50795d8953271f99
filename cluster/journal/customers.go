package journal

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"netbank/cluster/journal/command"
)

// InForce reports whether the session with this epoch can still authorise payments: it is the customer's newest, it was
// not ended, and it is younger than SessionMax.
func (a Access) InForce(epoch Epoch, now Millis) bool {
	return epoch != 0 && epoch == a.Epoch && !a.Ended && now < a.SignedIn+SessionMax
}

// LockedUntil returns the time until which the lane refuses attempts, or 0 if it is not locked at now.
func (l Lane) LockedUntil(now Millis) Millis {
	if until := l.LastAttempt + LockFor; l.Failures >= LockAfter && now < until {
		return until
	}
	return 0
}

// editAccess returns a customer's sign-in state for writing. It returns nil, with a verdict in out, if there is no such
// customer.
func (m *Machine) editAccess(customer uint64, out *Result) *accessRecord {
	slot, ok := m.access.index[CustomerID(customer)]
	if !ok || m.access.cells.at(slot).removed() {
		out.Verdict = NotFound
		return nil
	}
	return m.editAccessAt(slot)
}

// attempt counts a try at a factor before anyone checks it (rule 9). However many nodes try at the same time, the log
// orders their attempts, and the sixth is refused before its password or code is compared with anything.
func (m *Machine) attempt(c *command.Attempt, out *Result) {
	lane := laneOf(c)
	if lane < 0 {
		out.Verdict = BadCommand
		return
	}
	r := m.editAccess(c.GetCustomer(), out)
	if r == nil {
		return
	}
	if r.failures[lane] >= LockAfter {
		if (Lane{r.failures[lane], r.last[lane]}).LockedUntil(m.now) != 0 {
			// Only somebody with a session can guess one-time codes. This session can no longer be trusted to be the
			// customer's.
			if lane == LaneOneTimeCode {
				m.revokeSession(r)
			}
			m.emitTry(r.id, c.Factor, "refused", "locked")
			out.Verdict, out.Access = Locked, r.access()
			return
		}
		r.clear(lane)
	}
	r.failures[lane]++
	r.last[lane] = m.now
	m.emitTry(r.id, c.Factor, "attempted", "")
	if m.version >= VersionGuesses && c.Factor == command.Factor_FACTOR_MESSAGE {
		r.flags += flagGuess
	}
	m.awaitConfirmation(c.Subject, Executor{NodeID(c.Node), c.Incarnation})
	out.Access = r.access()
}

// laneOf returns the lane in which an attempt is counted, or -1 if it names no factor.
func laneOf(c *command.Attempt) int {
	switch c.GetFactor() {
	case command.Factor_FACTOR_PASSWORD:
		return passwordLane(c.KnownDevice)
	case command.Factor_FACTOR_TOTP, command.Factor_FACTOR_MESSAGE, command.Factor_FACTOR_PASSKEY:
		return LaneOneTimeCode
	}
	return -1
}

// awaitConfirmation records that a confirmation of the subject may wait at a process, if the subject is a received payment.
func (m *Machine) awaitConfirmation(subject []byte, by Executor) {
	if m.version >= VersionRush {
		m.needs(VersionRush) // see keepsClickHistory
	}
	if p := m.tried(subject); p != nil && p.executor() != by {
		if p.executor() != (Executor{}) {
			by = SeveralExecutors
		}
		p.setExecutor(by)
		m.touch(Touch{Part: PartReceived, Payment: p.id})
	}
}

// tried returns the received payment that a factor is to confirm, for writing, or nil if it is to confirm something else. Until
// the payment is authorised, its executor is the process at which a confirmation may wait. Only that process can tell when
// none does any more. Of several, each could tell only of its own.
func (m *Machine) tried(subject []byte) *paymentRecord {
	if m.version < VersionSubject || len(subject) != len(PaymentID{}) {
		return nil
	}
	slot, ok := m.open.index[PaymentID(subject)]
	if !ok || m.open.cells.at(slot).state != StateReceived {
		return nil
	}
	return m.open.cells.edit(slot)
}

// signIn starts a new session after the password was found right. The new session replaces the old one. Checking a
// password takes time, and it may have been replaced meanwhile, perhaps because somebody else knows it. Then it is no
// longer right. A customer whose online access is blocked gets no session, but the attempt was no wrong one.
func (m *Machine) signIn(c *command.SignIn, out *Result) {
	r := m.editAccess(c.GetCustomer(), out)
	if r == nil {
		return
	}
	if m.signsInAtProvider(r.id) {
		m.emitSignIn(r.id, "password", "refused", "provider")
		out.Verdict, out.Access = NotAllowed, r.access()
		return
	}
	if m.version >= VersionPassword && len(c.Checked) > 0 {
		record, ok := m.stored(r.id)
		if !ok {
			return
		}
		if !record.hasPassword(c.Checked) {
			m.emitSignIn(r.id, "password", "refused", "replaced")
			out.Verdict, out.Access = NotAllowed, r.access()
			return
		}
	}
	if r.flags&flagBlocked != 0 {
		r.clear(passwordLane(c.GetKnownDevice()))
		m.emitSignIn(r.id, "password", "refused", "blocked")
		out.Verdict, out.Access = Locked, r.access()
		return
	}
	m.beginSession(r, c.GetKnownDevice())
	m.emitSignIn(r.id, "password", "succeeded", "")
	out.Access = r.access()
}

// beginSession puts a new session in force and clears the failed attempts of the lane that the password was counted in.
func (m *Machine) beginSession(r *accessRecord, knownDevice bool) {
	m.replaceSession(r)
	r.clear(passwordLane(knownDevice))
}

// passwordLane returns the lane in which attempts at a password are counted.
func passwordLane(knownDevice bool) int {
	if knownDevice {
		return LaneKnownDevice
	}
	return LaneUnknownDevice
}

// endSession ends the session with the given epoch, but not a later one. It stops the waiting confirmations of that session
// and of earlier ones.
func (m *Machine) endSession(c *command.EndSession, out *Result) {
	r := m.editAccess(c.GetCustomer(), out)
	if r == nil {
		return
	}
	if epoch := Epoch(c.GetSessionEpoch()); r.onlyReplaced(epoch) {
		r.replaced = uint16(r.epoch - epoch - 1)
		out.Access = r.access()
		return
	}
	if r.epoch == 0 || r.epoch != Epoch(c.GetSessionEpoch()) {
		out.Verdict, out.Access = NoSession, r.access()
		return
	}
	r.flags |= flagEnded
	m.signedOut(r.id)
	m.emitSignIn(r.id, "", "ended", "")
	out.Access = r.access()
}

// revokeSession ends a customer's session because it may be somebody else's. Unlike a sign-out, it stops the accepted payments.
func (m *Machine) revokeSession(r *accessRecord) {
	r.flags |= flagEnded
	m.stopAccepted(r.id)
}

// unlock clears the failed attempts in all lanes.
func (m *Machine) unlock(c *command.Unlock, out *Result) {
	r := m.editAccess(c.GetCustomer(), out)
	if r == nil {
		return
	}
	for lane := range r.failures {
		r.clear(lane)
	}
	m.emitCustomer(r.id, "unlocked")
	out.Access = r.access()
}

// factorPassed clears the attempts at one-time codes after a session in force has given a right one without a payment
// being granted. If it names the password, it clears the attempts at that. If it names a payment, no confirmation of that
// waits at the process any more.
func (m *Machine) factorPassed(c *command.FactorPassed, out *Result) {
	r := m.editAccess(c.GetCustomer(), out)
	if r == nil {
		return
	}
	if !r.access().InForce(Epoch(c.GetSessionEpoch()), m.now) {
		out.Verdict, out.Access = NoSession, r.access()
		return
	}
	if c.Factor == command.Factor_FACTOR_PASSWORD && m.signsInAtProvider(r.id) {
		out.Verdict, out.Access = NotAllowed, r.access()
		return
	}
	if m.version >= VersionPassword && c.Factor == command.Factor_FACTOR_PASSWORD {
		r.clear(passwordLane(c.KnownDevice))
	} else {
		m.clearCodes(r, c.Factor)
	}
	if c.Factor == command.Factor_FACTOR_MESSAGE && len(c.Subject) == len(Subject{}) {
		m.codePassed(r.id, Subject(c.Subject))
	}
	if p := m.tried(c.Subject); p != nil && p.executor() == (Executor{NodeID(c.Node), c.Incarnation}) {
		p.setExecutor(Executor{})
	}
	out.Access = r.access()
}

// putCustomer adds or replaces a customer's record, as its ImportPlan says. Locks, blocks and used codes are kept. See also checkLine.
// KeyConflict means that another customer has one of the IBANs for another account number, and Locked that the customer was removed.
func (m *Machine) putCustomer(c *command.PutCustomer, out *Result) {
	if m.limits.checkCustomer(c) != nil {
		out.Verdict = BadCommand
		return
	}
	id := CustomerID(c.Id)
	if m.Removed(id) {
		out.Verdict = Locked
		return
	}
	if holder, ok := m.usernameHolder(c.Username); ok && holder != id {
		out.Verdict = NotAllowed
		return
	}
	most := m.limits.Customers
	if m.version < VersionCustomers {
		most = m.limits.CustomersV5
	}
	slot, known := m.access.index[id]
	if !known && m.access.len() >= most {
		out.Verdict = TooMany
		return
	}
	known = known && !m.access.cells.at(slot).removed()
	record := customerOf(c, m.version)
	record.OldHash = c.OldHash && m.version >= VersionSignIn
	record.Resets = resetsOf(c).only(m.compared(c))
	base := m.CustomerBase(id)
	base.beforeSafeguards = m.version < VersionSafeguards
	base.beforeIdentity = m.version < VersionIdentity
	old, plan := base.Customer, base.PlanCustomer(c)
	if known && old.ID == 0 {
		m.fail(errCustomer)
		return
	}
	if !m.ibansFree(record.Accounts, old.Accounts) {
		out.Verdict = KeyConflict
		return
	}
	if out.Verdict = m.checkLine(c.Line, base, plan); out.Verdict != Done {
		return
	}
	if out.Verdict = m.checkMove(&old, c); out.Verdict != Done {
		return
	}
	record.followSignIn(&old, c)
	if known {
		if m.takesLine(c.Line) {
			record, out.Verdict = plan.record, m.inheritByPlan(plan, &old, slot)
		} else {
			out.Verdict = m.inherit(&record, &old, c, slot)
		}
		if out.Verdict != Done {
			return
		}
		if old.Username != c.Username {
			m.delete(appendUsernameKey(nil, old.Username))
		}
		if !record.sameAs(&old) {
			m.outdateCustomer(id)
		}
		m.matchAccounts(&record)
		m.countOldHash(old.OldHash, record.OldHash)
		out.Access = m.access.cells.at(slot).access()
	} else {
		m.addAccess(id)
		m.emitCustomer(id, "added")
		m.countOldHash(false, record.OldHash)
	}
	m.indexIBANs(record.Accounts, old.Accounts)
	m.tierCounts.replace(&old, &record)
	m.putRecord(&record)
	if !known && record.ByProvider { // a removal may have forgotten which tickets were used
		m.voidTickets(id)
	}
	m.putUsername(&record)
	m.recordLine(c.Line, plan, customerHistoryKey(id), known)
}

// changePassword replaces the password that was checked by the customer's new one, provided that the checked one is still
// current: of two simultaneous changes, one takes effect. Like a sign-in, it starts a new session and ends the old one,
// so anybody with a copy of the old cookie is signed out. Only journals of versions older than ReplacePassword contain
// this command.
func (m *Machine) changePassword(c *command.ChangePassword, out *Result) {
	if r, record := m.replaced(c.Customer, c.SessionEpoch, c.Replaces, c.PasswordSealed, out); r != nil {
		m.newPassword(r, record, c.KnownDevice, "customer", out)
	}
}

// replacePassword is changePassword confirmed by a second factor, which is spent in the same step. Only a customer
// without any second factor can change the password without one.
func (m *Machine) replacePassword(c *command.ReplacePassword, out *Result) {
	p := proofOf(c.GetProof())
	if len(c.GetSubject()) != len(Subject{}) || c.Proof != nil && !m.wellFormed(&p) {
		out.Verdict = BadCommand
		return
	}
	r, record := m.replaced(c.Customer, c.SessionEpoch, c.Replaces, c.PasswordSealed, out)
	if r == nil {
		return
	}
	slot := m.access.index[r.id]
	if c.Proof == nil {
		if f := m.factorsOf(r.id); len(record.TOTPSealed) > 0 || len(record.PhoneSealed) > 0 || len(f.passkeys) > 0 {
			out.Verdict, out.Access = FactorRefused, r.access()
			return
		}
	} else {
		if out.Verdict = m.proves(slot, Subject(c.Subject), &p); out.Verdict != Done {
			out.Access = r.access()
			return
		}
		m.spend(slot, Subject(c.Subject), &p)
	}
	m.newPassword(m.editAccessAt(slot), record, c.KnownDevice, "customer", out)
}

// replaced checks a change of password. It returns the customer's sign-in state and the record with the new password in
// it, or nil with a verdict in out.
func (m *Machine) replaced(customer, epoch uint64, replaces, sealed []byte, out *Result) (*accessRecord, *Customer) {
	if n := len(sealed); n == 0 || n > m.limits.SealedBytes || len(replaces) != sha256.Size {
		out.Verdict = BadCommand
		return nil, nil
	}
	r := m.editAccess(customer, out)
	if r == nil {
		return nil, nil
	}
	if !r.access().InForce(Epoch(epoch), m.now) {
		out.Verdict, out.Access = NoSession, r.access()
		return nil, nil
	}
	record, ok := m.stored(r.id)
	if !ok {
		return nil, nil
	}
	if !record.hasPassword(replaces) {
		out.Verdict, out.Access = NotAllowed, r.access()
		return nil, nil
	}
	record.PasswordSealed, record.PasswordChanged = sealed, m.now
	return r, &record
}

func (m *Machine) newPassword(r *accessRecord, record *Customer, knownDevice bool, reason string, out *Result) {
	m.emitCredentials(r.id, CredentialPassword, reason)
	m.revokePassword(r.id)
	m.countOldHash(record.OldHash, false)
	record.OldHash, record.RehashedFrom = false, nil
	m.putRecord(record)
	m.revokeSession(r) // unlike a sign-in, it stops confirmations that wait
	m.beginSession(r, knownDevice)
	out.Access = r.access()
}

func (m *Machine) putUsername(c *Customer) {
	m.key = appendUsernameKey(m.key[:0], c.Username)
	m.value = binary.BigEndian.AppendUint64(m.value[:0], uint64(c.ID))
	m.set(m.key, m.value)
}

func (m *Machine) usernameHolder(name string) (CustomerID, bool) {
	m.key = appendUsernameKey(m.key[:0], name)
	if !m.get(m.key) {
		return 0, false
	}
	if len(m.value) != 8 {
		m.fail(errUsername)
		return 0, false
	}
	return CustomerID(binary.BigEndian.Uint64(m.value)), true
}

func (l *Limits) checkCustomer(c *command.PutCustomer) error {
	switch {
	case c.GetId() == 0:
		return errNoID
	case !visible(c.Username, 1, l.UsernameBytes):
		return fmt.Errorf("username must have 1 to %d bytes, without spaces and control characters", l.UsernameBytes)
	case len(c.PasswordSealed) > l.SealedBytes || len(c.TotpSealed) > l.SealedBytes || len(c.PhoneSealed) > l.SealedBytes:
		return fmt.Errorf("password, totp and phone may have %d bytes each when they are sealed", l.SealedBytes)
	case !readable(c.Name, 0, l.NameRunes):
		return fmt.Errorf("name may have %d characters, and no control characters", l.NameRunes)
	case !readable(c.ReservedMessage, 0, l.TextRunes):
		return fmt.Errorf("reservedMessage may have %d characters, and no control characters", l.TextRunes)
	case !visible(c.Locale, 0, l.LocaleBytes):
		return fmt.Errorf("locale may have %d bytes, without spaces and control characters", l.LocaleBytes)
	case len(c.Accounts) > l.Accounts:
		return fmt.Errorf("the customer has %d accounts; %d are possible", len(c.Accounts), l.Accounts)
	}
	for i, a := range c.Accounts {
		switch {
		case a == nil || !visible(a.Number, 1, l.AccountBytes):
			return fmt.Errorf("account %d: number must have 1 to %d bytes, without spaces and control characters", i+1, l.AccountBytes)
		case !visible(a.Iban, 0, l.AccountBytes):
			return fmt.Errorf("account %d: iban may have %d bytes, without spaces and control characters", i+1, l.AccountBytes)
		case !validCurrency(a.Currency):
			return fmt.Errorf("account %d: currency must be three capital letters, such as CNY", i+1)
		case !readable(a.Label, 0, l.LabelRunes):
			return fmt.Errorf("account %d: label may have %d characters, and no control characters", i+1, l.LabelRunes)
		}
		for _, b := range c.Accounts[:i] {
			if a.Number == b.Number && a.Currency == b.Currency {
				return fmt.Errorf("account %d is there twice", i+1)
			}
			if a.Iban != "" && a.Iban == b.Iban && a.Currency == b.Currency {
				return fmt.Errorf("account %d has the iban and the currency of another one", i+1)
			}
		}
	}
	return nil
}

func appendCustomerKey(to []byte, id CustomerID) []byte {
	return binary.BigEndian.AppendUint64(append(to, keyCustomer), uint64(id))
}

func appendUsernameKey(to []byte, name string) []byte {
	return append(append(to, keyUsername), name...)
}

var (
	errCustomer = errors.New("a customer's record is damaged")
	errUsername = errors.New("a username's entry is damaged")
)

// The format is the first byte of every stored customer.
const (
	customerFormat           = 1
	customerFormatChosen     = 2 // adds at the end when the customer chose the password
	customerFormatPhone      = 3 // adds, too, where codes are sent; the time is 0 if the customer never chose the password
	customerFormatIBAN       = 4 // adds, too, the IBAN of each account
	customerFormatHash       = 5 // adds, too, RehashedFrom, which is empty for an old hash
	customerFormatProtection = 6 // adds, too, OldHash and the Protection
	customerFormatProvider   = 7 // adds, too, ByProvider and Recovered
)

func customerOf(c *command.PutCustomer, version uint32) Customer {
	record := Customer{
		ID: CustomerID(c.Id), Username: c.Username, PasswordSealed: c.PasswordSealed, TOTPSealed: c.TotpSealed,
		Name: c.Name, ReservedMessage: c.ReservedMessage, Tier: c.Tier, Locale: c.Locale, Accounts: make([]Account, len(c.Accounts)),
		PhoneSealed: c.PhoneSealed,
	}
	for i, a := range c.Accounts {
		record.Accounts[i] = Account{Number: a.Number, Currency: a.Currency, Label: a.Label}
		if version >= VersionSignIn {
			record.Accounts[i].IBAN = a.Iban
		}
	}
	return record
}

// appendCustomer encodes a customer. The accounts come first, because each grant reads them and nothing else.
func appendCustomer(to []byte, c *Customer) []byte {
	format := byte(customerFormat)
	switch {
	case c.ByProvider || c.Recovered != 0:
		format = customerFormatProvider
	case c.Protection != Protection{}:
		format = customerFormatProtection
	case c.OldHash || len(c.RehashedFrom) > 0:
		format = customerFormatHash
	case slices.ContainsFunc(c.Accounts, func(a Account) bool { return a.hasIBAN() }):
		format = customerFormatIBAN
	case len(c.PhoneSealed) > 0:
		format = customerFormatPhone
	case c.PasswordChanged != 0:
		format = customerFormatChosen
	}
	to = append(to, format)
	to = binary.AppendUvarint(to, uint64(len(c.Accounts)))
	for _, a := range c.Accounts {
		to = appendText(appendText(appendText(to, a.Number), a.Currency), a.Label)
	}
	to = binary.AppendUvarint(to, uint64(c.ID))
	to = appendText(appendText(appendText(to, c.Username), c.PasswordSealed), c.TOTPSealed)
	to = appendText(appendText(to, c.Name), c.ReservedMessage)
	to = binary.AppendUvarint(to, uint64(c.Tier))
	to = appendText(to, c.Locale)
	if format != customerFormat {
		to = binary.AppendUvarint(to, uint64(c.PasswordChanged))
	}
	if format >= customerFormatPhone {
		to = appendText(to, c.PhoneSealed)
	}
	if format >= customerFormatIBAN {
		for _, a := range c.Accounts {
			to = appendText(to, a.IBAN)
		}
	}
	if format >= customerFormatHash {
		to = appendText(to, c.RehashedFrom)
	}
	if format >= customerFormatProtection {
		to = append(to, bit(c.OldHash), byte(c.Protected), byte(c.Resets), byte(c.Stale))
	}
	if format >= customerFormatProvider {
		to = binary.AppendUvarint(append(to, bit(c.ByProvider)), uint64(c.Recovered))
	}
	return to
}

// storedTextMax is far above every limit on a customer's texts, which are checked before a record is stored.
const storedTextMax = 1 << 16

func readCustomer(b []byte) (c Customer, ok bool) {
	p := parser{rest: b}
	format := p.byte()
	if format < customerFormat || format > customerFormatProvider {
		return c, false
	}
	str := func() string { return string(p.text(storedTextMax)) }
	for n := p.atMost(uint64(len(b))); n > 0 && !p.bad; n-- {
		c.Accounts = append(c.Accounts, Account{Number: str(), Currency: str(), Label: str()})
	}
	c.ID = CustomerID(p.uint())
	c.Username = str()
	c.PasswordSealed = append([]byte(nil), p.text(storedTextMax)...)
	c.TOTPSealed = append([]byte(nil), p.text(storedTextMax)...)
	c.Name, c.ReservedMessage = str(), str()
	c.Tier = uint32(p.uint())
	c.Locale = str()
	if format != customerFormat {
		c.PasswordChanged = p.millis()
	}
	if format >= customerFormatPhone {
		c.PhoneSealed = append([]byte(nil), p.text(storedTextMax)...)
	}
	if format >= customerFormatIBAN {
		for i := range c.Accounts {
			c.Accounts[i].IBAN = str()
		}
	}
	if format >= customerFormatHash {
		c.RehashedFrom = append([]byte(nil), p.text(sha256.Size)...)
		c.OldHash = len(c.RehashedFrom) == 0
	}
	if format >= customerFormatProtection {
		set := func() Credentials { return Credentials(p.atMost(uint64(credentialsAll))) }
		c.OldHash, c.Protection = p.flag(), Protection{set(), set(), set()}
	}
	if format >= customerFormatProvider {
		c.ByProvider = p.flag()
		c.Recovered = p.millis()
	}
	return c, !p.bad && len(p.rest) == 0
}

// stored reads the record of an existing customer, within Apply.
func (m *Machine) stored(id CustomerID) (Customer, bool) {
	if m.key = appendCustomerKey(m.key[:0], id); !m.get(m.key) {
		m.fail(errCustomer)
		return Customer{}, false
	}
	c, ok := readCustomer(m.value)
	if !ok {
		m.fail(errCustomer)
	}
	return c, ok
}

func (m *Machine) putRecord(c *Customer) {
	if c.Protection != (Protection{}) {
		m.needs(VersionSecurity)
	}
	m.countProviderCustomer(c)
	m.touchCustomer(PartRecord, c.ID)
	m.noteTier(c)
	m.key = appendCustomerKey(m.key[:0], c.ID)
	m.value = appendCustomer(m.value[:0], c)
	m.set(m.key, m.value)
}

// hasAccount reports whether the customer has an account with that number and currency.
func (m *Machine) hasAccount(id CustomerID, number, currency string) bool {
	m.key = appendCustomerKey(m.key[:0], id)
	if number == "" || !m.get(m.key) {
		return false
	}
	p := parser{rest: m.value}
	p.byte()
	for n := p.atMost(uint64(len(m.value))); n > 0 && !p.bad; n-- {
		same := string(p.text(storedTextMax)) == number
		same = string(p.text(storedTextMax)) == currency && same
		p.text(storedTextMax)
		if same && !p.bad {
			return true
		}
	}
	if p.bad {
		m.fail(errCustomer)
	}
	return false
}

// record reads a customer's record without the factors and limits, also outside Apply. A removed customer has none.
func (m *Machine) record(id CustomerID) (c Customer, ok bool) {
	if slot, known := m.access.index[id]; !known || m.access.cells.at(slot).removed() {
		return c, false
	}
	found, err := m.store.Get(appendCustomerKey(nil, id), func(value []byte) { c, ok = readCustomer(value) })
	if err == nil && found && !ok {
		err = errCustomer
	}
	if err != nil {
		m.fail(err)
	}
	return c, ok && err == nil
}

// customer reads a customer's record for callers outside Apply.
func (m *Machine) customer(id CustomerID) (c Customer, ok bool) {
	var err error
	if c, ok = m.record(id); ok {
		whole := true
		var f factors
		_, err = m.store.Get(appendFactorsKey(nil, id), func(value []byte) { f, whole = readFactors(value) })
		c.Passkeys = f.passkeys
		c.Codes = m.codesOf(id, &f)
		if err == nil && !whole {
			err = errFactors
		}
		c.ByTOTP, c.DailyLimits, c.Headroom = m.sumsByTOTP(id), m.dailyLimitsOf(id), m.headroomOf(&c)
	}
	if err != nil {
		m.fail(err)
		return Customer{}, false
	}
	return c, ok
}

// Customer returns the customer with that username.
func (m *Machine) Customer(username string) (Customer, bool) {
	if len(username) == 0 || len(username) > m.limits.UsernameBytes {
		return Customer{}, false
	}
	id, whole := CustomerID(0), true
	ok, err := m.store.Get(appendUsernameKey(nil, username), func(value []byte) {
		if whole = len(value) == 8; whole {
			id = CustomerID(binary.BigEndian.Uint64(value))
		}
	})
	if err == nil && !whole {
		err = errUsername
	}
	if err != nil {
		m.fail(err)
	}
	if !ok || err != nil {
		return Customer{}, false
	}
	return m.customer(id)
}

// CustomerByID returns the customer with that id.
func (m *Machine) CustomerByID(id CustomerID) (Customer, bool) { return m.customer(id) }

// Access returns a customer's sign-in state, or false if there is no such customer.
func (m *Machine) Access(id CustomerID) (Access, bool) {
	slot, ok := m.access.index[id]
	if !ok {
		return Access{}, false
	}
	return m.access.cells.at(slot).access(), true
}
