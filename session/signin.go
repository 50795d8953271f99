package session

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// PasswordPurpose is the purpose under which a customer's PHC string is sealed with the key-encryption key. It names
// the customer, so that one customer's hash cannot be put into another's record.
func PasswordPurpose(id journal.CustomerID) string {
	return "password/" + strconv.FormatUint(uint64(id), 10)
}

// nobody is the customer number for attempts at user names that nobody has. No customer gets it.
const nobody journal.CustomerID = math.MaxInt64

// grace is how long a sign-in may still take to commit if its deadline passes while the password is being hashed. The
// attempt has been counted, so the answer should count too.
const grace = 2 * time.Second

// withGrace returns the deadline, or a later one that leaves the time of grace.
func withGrace(deadline time.Time) time.Time {
	if soon := time.Now().Add(grace); deadline.Before(soon) {
		return soon
	}
	return deadline
}

// LockedError says until when a factor is locked. It matches ErrLocked.
type LockedError struct {
	Until time.Time
}

func (e *LockedError) Error() string {
	return ErrLocked.Error() + ", until " + e.Until.UTC().Format(time.RFC3339)
}

// Is makes errors.Is find ErrLocked in the error.
func (e *LockedError) Is(target error) bool { return target == ErrLocked }

// BusyError says when the waiting sign-ins will have been answered, from measured times. It matches ErrBusy.
type BusyError struct {
	RetryAfter time.Duration
}

func (e *BusyError) Error() string { return ErrBusy.Error() + " in " + e.RetryAfter.String() }

// Is makes errors.Is find ErrBusy in the error.
func (e *BusyError) Is(target error) bool { return target == ErrBusy }

// AddressError says when the next sign-in is accepted from this address, if the device has never been used to pay. It
// matches ErrAddress.
type AddressError struct {
	RetryAfter time.Duration
}

func (e *AddressError) Error() string { return ErrAddress.Error() + " in " + e.RetryAfter.String() }

// Is makes errors.Is find ErrAddress in the error.
func (e *AddressError) Is(target error) bool { return target == ErrAddress }

// SignedIn is the result of a successful sign-in.
type SignedIn struct {
	Session *Session
	Cookie  string // the value of the session cookie to set
}

// SignIn checks a user name and a password and begins a session, which replaces the customer's older one. Both halves
// of a double click get the same session (see Client.Form). SignIn returns by the deadline, or a little later once the
// attempt is counted. What input methods and copying add to either text is forgiven within the one attempt. An old hash
// is replaced.
//
// Errors: ErrMalformed, ErrBusy and ErrAddress (no attempt was counted), ErrWrong, ErrLocked, ErrBlocked (the password
// was right), ErrUnavailable, ErrNoKey.
// An error that also matches ErrCredential belongs in the log, since a record in the directory is unusable.
func (s *Store) SignIn(from Client, username, password string, deadline time.Time) (SignedIn, error) {
	names, passwords := usernameForms(username), passwordForms(password)
	if names == nil || passwords == nil {
		s.metrics.signedIn(ErrMalformed)
		return SignedIn{}, ErrMalformed
	}
	return s.signInOnce(&from, names, passwords, deadline)
}

// check does one sign-in and counts it in the metrics.
func (s *Store) check(from *Client, names, passwords forms, deadline time.Time) (SignedIn, error) {
	signedIn, err := s.signIn(from, names, passwords, deadline)
	s.metrics.signedIn(err)
	return signedIn, err
}

func (s *Store) signIn(from *Client, names, passwords forms, deadline time.Time) (SignedIn, error) {
	a, password, successor, err := s.tryPassword(from, names, passwords, deadline)
	if err != nil {
		return SignedIn{}, err
	}
	signedIn, err := s.begin(a, s.isListed(password), deadline)
	if err != nil {
		s.attemptFailed(signInFailed, &a, err)
	} else if successor != "" {
		s.rehash(&a, successor, deadline)
	}
	return signedIn, err
}

// tryPassword commits an attempt and checks the password. It returns the form that is right and, if its hash is an old one,
// the hash to replace it with.
func (s *Store) tryPassword(from *Client, names, passwords forms, deadline time.Time) (a attempt, password, successor string, err error) {
	came := journal.MillisOf(s.clock())
	a, place, err := s.claim(from, names, deadline)
	if err != nil {
		return a, "", "", err
	}
	defer place.release()
	a.spareProvidersCustomer()
	// Rule 9: the attempt is committed before the password is looked at.
	if err := s.count(&a, deadline); err != nil {
		return a, "", "", err
	}
	password, successor, err = s.checkPassword(&a, place, passwords, came, deadline)
	return a, password, successor, err
}

// checkPassword is tryPassword once the attempt is committed. It releases the place. came is when the request arrived.
func (s *Store) checkPassword(a *attempt, place *reservation, passwords forms, came journal.Millis, deadline time.Time) (password, successor string, err error) {
	against := a.against
	if a.open = a.open && a.broken == nil; !a.open {
		// Whatever the reason, the same work is done. No password matches the dummy.
		against = s.dummy
	}
	var began time.Time
	place.work(func() {
		began = time.Now()
		if password = s.match(against, passwords); password != "" && against.isOld(s.params) {
			successor = s.successor(against, password)
		}
	})
	place.release()
	// A right password is futile too if its customer has signed in while it waited.
	s.hasher.recordOutcome(password == "" || !a.open || a.access.SignedIn > came)
	if password == "" || !a.open {
		if a.open {
			s.reportFailure(a.customer, command.Factor_FACTOR_PASSWORD, a.known)
		}
		err := s.refuse(a, a.broken)
		time.Sleep(min(time.Duration(len(passwords))*s.padding.each()-time.Since(began), time.Until(withGrace(deadline))))
		return "", "", err
	}
	return password, successor, nil
}

// followReseal reports whether the password that an attempt has found right is still the customer's, although the journal has
// refused it. A change of the key-encryption key seals it anew. The attempt then names the present record.
func (s *Store) followReseal(a *attempt) bool {
	record := s.currentCustomer(a.customer)
	present, err := s.hashOf(&record)
	same := bytes.Equal(present.Digest, a.against.Digest) || bytes.Equal(present.Salt, a.against.successorSalt())
	if err != nil || !same {
		return false
	}
	a.checked = sha256.Sum256(record.PasswordSealed)
	return true
}

// currentCustomer returns a record as the leader has it, or an empty one, whose secrets match nothing.
func (s *Store) currentCustomer(id journal.CustomerID) journal.Customer {
	s.directory.CatchUp(catchUpMax)
	record, _ := s.customer(id)
	return record
}

// claim takes a place in the pool for somebody who gives a user name, looks the name up, and waits for the place's turn. A
// customer who waits too long has made no attempt. Without an error, the caller releases the place.
func (s *Store) claim(from *Client, names forms, deadline time.Time) (a attempt, place *reservation, err error) {
	now := s.clock()
	if _, err := s.sealing(now); err != nil {
		return a, nil, err
	}
	device := s.openDevice(from.Device, now)
	place, err = s.hasher.reserve(deadline, func() journal.CustomerID {
		if own, err := s.isNameOf(names, device); !own || err != nil {
			return 0
		}
		return device.owner
	})
	if err != nil {
		return a, nil, err
	}
	if a, err = s.lookUp(from.Address, names, device, now); err == nil {
		err = place.await(deadline)
	}
	if err == nil && !a.known && place.waited > shortWait { // guesses gain nothing by entering a long queue together
		if wait := s.byAddress.full(from.Address, journal.MillisOf(s.clock())); wait > 0 {
			err = &AddressError{wait}
		} else if s.hasher.flooded() {
			s.hasher.refused.WithLabelValues("waited").Inc()
			err = &BusyError{RetryAfter: shortWait}
		}
	}
	if err != nil {
		place.release()
	}
	return a, place, err
}

// lookUp prepares an attempt under a user name, unless its address has made too many wrong ones.
func (s *Store) lookUp(from netip.Addr, names forms, device knownDevice, now time.Time) (attempt, error) {
	if wait := s.byAddress.full(from, journal.MillisOf(now)); wait > 0 {
		// The name is not looked up. Without a commit and a hash, the time would tell whether a customer has it, and
		// this answer uses up no attempt.
		if own, err := s.isNameOf(names, device); err != nil {
			return attempt{}, err
		} else if !own {
			return attempt{}, &AddressError{wait}
		}
	}
	customer, against, broken := s.claimed(names)
	if errors.Is(broken, ErrUnavailable) {
		return attempt{}, broken
	}
	return attempt{
		from: from, username: names[len(names)-1], // all spellings of a name share their count
		customer: customer.ID, against: against, broken: broken, totp: customer.TOTPSealed, byProvider: customer.ByProvider,
		checked: sha256.Sum256(customer.PasswordSealed), known: device.knows(customer.ID, tagOfPassword(&customer)),
	}, nil
}

// attemptWait bounds the commit of an attempt. A later deadline is meant for the queue, not for a bank without a leader.
const attemptWait = 5 * time.Second

// count commits an attempt in the lane of its device.
func (s *Store) count(a *attempt, deadline time.Time) error {
	if soon := time.Now().Add(attemptWait); soon.Before(deadline) {
		deadline = soon
	}
	result, err := s.submit(attemptPassword(a.customer, a.known), deadline)
	if err != nil {
		return err
	}
	a.access, a.verdict = result.Access, result.Verdict
	// Repeated means that the node needed two tries to commit the attempt. It is counted once.
	a.open = a.customer != nobody && (a.verdict == journal.Done || a.verdict == journal.Repeated)
	if !a.known {
		a.reportedLock = s.byName.count(a.username, journal.MillisOf(s.clock()))
	}
	return nil
}

// refuse counts a wrong attempt against its address, logs it, and returns what the caller is told.
func (s *Store) refuse(a *attempt, broken error) error {
	if !a.known {
		s.byAddress.count(a.from, 1, journal.MillisOf(s.clock()))
	}
	err := a.refusal(a.verdict, broken)
	s.attemptFailed(signInFailed, a, err)
	return err
}

// match returns the form of a password that has this hash, or "". The caller has a worker.
func (s *Store) match(against Hash, passwords forms) string {
	for _, password := range passwords {
		began := time.Now()
		right := s.hasher.matches(against, password)
		s.padding.record(against, against.isOld(s.params), time.Since(began))
		if right {
			return password
		}
	}
	return ""
}

// isNameOf reports whether a user name is that of the customer who knows a device.
func (s *Store) isNameOf(names forms, device knownDevice) (bool, error) {
	if device.owner == 0 {
		return false, nil
	}
	customer, err := s.customer(device.owner)
	if errors.Is(err, ErrUnavailable) {
		return false, err
	}
	return err == nil && slices.Contains(names, customer.Username) && device.knows(customer.ID, tagOfPassword(&customer)), nil
}

// claimed looks up the customer with the first of these user names, and returns the record and the hash to check. If there is none, it
// returns nobody and no hash. broken means that the customer's own hash is unusable.
func (s *Store) claimed(names forms) (customer journal.Customer, against Hash, broken error) {
	found := false
	for _, name := range names { // all of them, so that the time does not tell which exists
		c, ok, err := s.directory.Customer(name)
		if err != nil {
			return journal.Customer{ID: nobody}, Hash{}, fmt.Errorf("%w: customer: %w", ErrUnavailable, err)
		}
		if ok && !found {
			customer, found = c, true
		}
	}
	if !found {
		// This is the work that a customer's record needs, with dummy data. It takes only microseconds, against
		// milliseconds for a hash, but the difference could be measured.
		_, _ = s.opener.Open(PasswordPurpose(0), s.decoy)
		_, _ = parseImported(s.decoyPHC, s.cheap)
		return journal.Customer{ID: nobody, PasswordSealed: s.decoy}, Hash{}, nil
	}
	against, broken = s.hashOf(&customer)
	return customer, against, broken
}

// hashOf opens a customer's hash, or returns an error if it is unusable.
func (s *Store) hashOf(customer *journal.Customer) (against Hash, err error) {
	if customer.ByProvider {
		return Hash{}, ErrWrong // like any wrong password, so that nobody learns who signs in where
	}
	phc, err := s.opener.Open(PasswordPurpose(customer.ID), customer.PasswordSealed)
	if err == nil {
		against, err = parseImported(string(phc), s.cheap)
	}
	if err != nil {
		return Hash{}, fmt.Errorf("%w: %w: customer %d: %w", ErrWrong, ErrCredential, customer.ID, err)
	}
	return against, nil
}

// attempt is an attempt under a user name, by somebody who has no session.
type attempt struct {
	from         netip.Addr
	username     string
	customer     journal.CustomerID
	against      Hash              // of the customer's password
	broken       error             // why that hash is unusable
	totp         []byte            // the authenticator's seed, sealed
	checked      [sha256.Size]byte // of the sealed password with which the given one is compared
	known        bool              // from one of the customer's own devices
	byProvider   bool              // the customer has no password
	open         bool              // the journal allows the password to be checked
	verdict      journal.Verdict
	access       journal.Access
	reportedLock journal.Millis // what unknown devices are told: until when the name is locked, or 0
}

// spareProvidersCustomer makes an attempt at a password that does not exist count for nobody. Customers who try the provider's
// password here, as in its outage, would otherwise lock the lane in which their authenticator freezes.
func (a *attempt) spareProvidersCustomer() {
	if a.byProvider {
		a.customer = nobody
		a.known = false
	}
}

// refusal decides what the caller is told after a failed attempt. A known device is told what the journal says. A
// client on an unknown device learns only what follows from attempts of unknown devices at this node.
func (a *attempt) refusal(verdict journal.Verdict, broken error) error {
	switch {
	case a.known && verdict == journal.Locked:
		return lockedUntil(&a.access, journal.LaneKnownDevice)
	case a.reportedLock != 0:
		return &LockedError{a.reportedLock.Time()}
	case broken != nil:
		return broken
	}
	return ErrWrong
}

func lockedUntil(access *journal.Access, lane int) error {
	return &LockedError{(access.Lanes[lane].LastAttempt + journal.LockFor).Time()}
}

// begin commits the session after a correct password, and seals its cookie.
func (s *Store) begin(a attempt, listed bool, deadline time.Time) (SignedIn, error) {
	result, err := s.submit(signIn(&a), withGrace(deadline))
	if result.Verdict == journal.NotAllowed && s.followReseal(&a) {
		result, err = s.submit(signIn(&a), withGrace(deadline))
	}
	if err != nil {
		return SignedIn{}, err
	}
	switch result.Verdict {
	case journal.Done:
	case journal.Repeated:
		// The first answer was lost, and this one shows the customer's newest session. Somebody else may have begun that since,
		// perhaps with a new password. The session that followed the attempt is either the one begun here, or over.
		result.Access.Epoch = a.access.Epoch + 1
	case journal.NotAllowed: // the password was replaced while it was being checked
		return SignedIn{}, a.refusal(result.Verdict, nil)
	case journal.Locked:
		s.byName.forget(a.username) // the password was right
		return SignedIn{}, ErrBlocked
	default:
		return SignedIn{}, fmt.Errorf("%w: sign-in: %s", ErrUnavailable, result.Verdict)
	}
	if !a.known {
		s.byName.forget(a.username)
		if now := result.Access.SignedIn; now-a.access.SignedIn >= journal.Millis(AddressRightEvery.Milliseconds()) {
			s.byAddress.count(a.from, -1, now)
		}
	}
	return s.enter(a.customer, a.known, listed, &result.Access)
}

// isListed reports whether a correct password is on a list of known passwords. The bank itself may have chosen such a
// password. The customer is told and can change it, but is not kept out, since a payment needs a second factor.
func (s *Store) isListed(password string) bool {
	for _, list := range s.listed {
		switch listed, err := list.Listed(password); {
		case err != nil:
			s.metrics.unasked.Inc()
		case listed:
			s.metrics.listed.Inc()
			return true
		}
	}
	return false
}

// enter seals the cookie of a committed session.
func (s *Store) enter(customer journal.CustomerID, knownDevice, listed bool, access *journal.Access) (SignedIn, error) {
	now := s.clock()
	c := state{
		customer:    customer,
		epoch:       access.Epoch,
		signedIn:    access.SignedIn,
		lastSeen:    journal.MillisOf(now),
		knownDevice: knownDevice,
		listed:      listed,
	}
	rand.Read(c.csrf[:])
	profile, err := s.profile(c.customer, c.epoch, now)
	if err != nil {
		return SignedIn{}, err
	}
	cookie, err := s.sealCookie(&c, now)
	if err != nil {
		return SignedIn{}, err
	}
	return SignedIn{Session: newSession(&c, profile, now), Cookie: cookie}, nil
}

// submit returns the journal's answer, or an error that matches ErrUnavailable and the node's own error.
func (s *Store) submit(cmd *journal.Command, deadline time.Time) (journal.Result, error) {
	result, err := s.directory.Submit(cmd, deadline)
	if err != nil {
		return journal.Result{}, errors.Join(ErrUnavailable, err)
	}
	return result, nil
}

func commandID() []byte {
	id := make([]byte, 16)
	rand.Read(id)
	return id
}

func attemptPassword(customer journal.CustomerID, known bool) *journal.Command {
	return &journal.Command{Id: commandID(), Body: &command.Command_Attempt{Attempt: &command.Attempt{
		Customer: uint64(customer), Factor: command.Factor_FACTOR_PASSWORD, KnownDevice: known,
	}}}
}

func attemptFactor(session *Session, subject journal.Subject, factor command.Factor) *journal.Command {
	return &journal.Command{Id: commandID(), Body: &command.Command_Attempt{Attempt: &command.Attempt{
		Customer: uint64(session.Customer), Factor: factor, KnownDevice: session.KnownDevice, Subject: subject[:],
	}}}
}

func signIn(a *attempt) *journal.Command {
	return &journal.Command{Id: commandID(), Body: &command.Command_SignIn{SignIn: &command.SignIn{
		Customer: uint64(a.customer), KnownDevice: a.known, Checked: a.checked[:],
	}}}
}

func endSession(customer journal.CustomerID, epoch journal.Epoch) *journal.Command {
	return &journal.Command{Id: commandID(), Body: &command.Command_EndSession{EndSession: &command.EndSession{
		Customer: uint64(customer), SessionEpoch: uint64(epoch),
	}}}
}
