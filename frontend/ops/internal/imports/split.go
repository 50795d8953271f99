package imports

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// splitLine is a line that widens access, divided into what applies now and the values that wait for a second operator.
type splitLine struct {
	job     *Job
	waiting *waitingLine
	whole   *Line
	scope   uint64 // journal.Machine.ApprovalScope

	part       *Line    // what the line takes away, and its approved values; nil for a new record
	changes    []Change // all that widen access
	approval   []byte   // of one of them
	unapproved []Change
	err        error
}

func (i *Job) split(w *waitingLine, l *Line) (*splitLine, error) {
	s := &splitLine{job: i, waiting: w, whole: l}
	if !i.view(func(m *journal.Machine) { s.scope = m.ApprovalScope(i.OfPartners, w.id) }) || l.compared == nil {
		return nil, errOutdated
	}
	if i.OfPartners {
		s.splitPartner()
	} else {
		s.splitCustomer()
	}
	if i.DryRun {
		i.lock.Lock()
		defer i.lock.Unlock()
		i.inFile[w.id] = s.changes
	}
	return s, s.err
}

// addApprovedReset gives a line the resetPassword with which its password was approved. A file may have that field for one night only.
func (i *Job) addApprovedReset(from source, l *Line) {
	protected := l.plan.Withheld&journal.CredentialPassword != 0 && l.plan.Revoked&journal.CredentialPassword == 0
	if !i.guarded || !protected {
		return
	}
	s := &splitLine{job: i, waiting: &waitingLine{source: from}, whole: l}
	i.view(func(m *journal.Machine) { s.scope = m.ApprovalScope(false, from.id) })
	password, _, _ := s.credentials()
	if s.waits(passwordReset, password) || s.waits(journal.CredentialPassword.String(), password) {
		return
	}
	put := l.command.GetPutCustomer()
	put.ResetPassword = true
	l.plan = l.base.PlanCustomer(put)
	i.markUnchanged(put, l)
}

// waits reports whether a value that widens access lacks an approval.
func (s *splitLine) waits(field string, value ...string) bool {
	return s.changeWaits(s.change(field, value...))
}

func (s *splitLine) changeWaits(c Change) bool {
	s.changes = append(s.changes, c)
	approval := s.approvalOf(c)
	if approval == nil {
		s.unapproved = append(s.unapproved, c)
		return true
	}
	s.approval = approval
	return false
}

// splitCustomer starts from the stored record, so that names and texts wait with the line.
func (s *splitLine) splitCustomer() {
	l := s.whole
	old := &l.base.Customer
	part := &command.PutCustomer{
		Id: uint64(old.ID), Username: old.Username, Name: old.Name, ReservedMessage: old.ReservedMessage, Tier: old.Tier, Locale: old.Locale,
		PasswordSealed: old.PasswordSealed, ResetPassword: old.Resets&journal.CredentialPassword != 0,
		TotpSealed: old.TOTPSealed, ResetTotp: old.Resets&journal.CredentialTOTP != 0,
		PhoneSealed: old.PhoneSealed, ResetPhone: old.Resets&journal.CredentialPhone != 0,
		Person: command.Person_PERSON_UNSTATED, Line: &command.ImportLine{Partial: true, Hashed: l.compared.Hashed},
	}
	if old.ID == 0 || l.plan.OtherPerson {
		s.changeWaits(s.personChange())
	} else {
		s.takeAccountsAndTier(part)
		s.takeCredentials(part)
	}
	if old.ID == 0 {
		return
	}
	part.Line.PhoneWaits = !bytes.Equal(part.PhoneSealed, l.command.GetPutCustomer().PhoneSealed)
	s.job.markOldHash(part)
	cmd := &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: part}}
	s.part = &Line{command: cmd, name: l.name, base: l.base, compared: part.Line, plan: l.base.PlanCustomer(part)}
	s.job.markUnchanged(part, s.part)
}

func (s *splitLine) takeAccountsAndTier(part *command.PutCustomer) {
	put := s.whole.command.GetPutCustomer()
	for _, a := range put.Accounts {
		held := slices.ContainsFunc(s.whole.base.Customer.Accounts, func(old journal.Account) bool { return old.Number == a.Number && old.Currency == a.Currency })
		if held || !s.waits("accounts", a.Number, a.Currency) {
			part.Accounts = append(part.Accounts, a)
		}
	}
	if !s.whole.widens("tier") || !s.waits("tier", fmt.Sprint(put.Tier)) {
		part.Tier = put.Tier
	}
}

// takeCredentials leaves a credential in force while its successor waits, unless the line has a new reset field for it.
func (s *splitLine) takeCredentials(part *command.PutCustomer) {
	take := func(kind journal.Credentials, value string, sealed []byte, resets bool, partSealed *[]byte, partResets *bool) (revoked bool) {
		isNew := s.whole.plan.Replaced&kind != 0 && value != ""
		waits := isNew && s.waits(kind.String(), value)
		if waits && resets && kind == journal.CredentialPassword {
			s.waits(passwordReset, value) // for addApprovedReset
		}
		revoked = waits && resets && !*partResets
		switch {
		case revoked:
			*partSealed = nil
			part.Line.Successors = append(part.Line.Successors, sealed)
		case !waits:
			*partSealed = sealed
		}
		*partResets = resets
		return revoked
	}
	put := s.whole.command.GetPutCustomer()
	password, totp, phone := s.credentials()
	take(journal.CredentialTOTP, totp, put.TotpSealed, put.ResetTotp, &part.TotpSealed, &part.ResetTotp)
	take(journal.CredentialPhone, phone, put.PhoneSealed, put.ResetPhone, &part.PhoneSealed, &part.ResetPhone)
	if s.whole.plan.Moves || s.whole.base.Customer.ByProvider {
		s.takeMove(part, password)
		return
	}
	part.Line.UnknownPassword = take(journal.CredentialPassword, password, put.PasswordSealed, put.ResetPassword, &part.PasswordSealed, &part.ResetPassword)
	if part.Line.UnknownPassword && !s.job.DryRun && s.err == nil {
		part.PasswordSealed, s.err = s.job.Credentials.Password(journal.CustomerID(put.Id), rand.Text())
	}
}

// takeMove leaves the customer's way to sign in as it is, unless the move is approved, and for a move back also its password.
func (s *splitLine) takeMove(part *command.PutCustomer, password string) {
	if !s.whole.plan.Moves {
		return
	}
	put := s.whole.command.GetPutCustomer()
	waits := s.waits("signIn", put.SignIn.String())
	if put.SignIn == command.SignInWay_SIGN_IN_WAY_PASSWORD && s.waits(journal.CredentialPassword.String(), password) {
		waits = true
		if put.ResetPassword {
			s.waits(passwordReset, password) // for addApprovedReset
		}
	}
	if !waits {
		part.SignIn = put.SignIn
		part.PasswordSealed = put.PasswordSealed
		part.ResetPassword = put.ResetPassword
	}
}

// splitPartner starts from the line, and takes back its name and each value that waits.
func (s *splitLine) splitPartner() {
	l := s.whole
	old := &l.base.Partner
	if old.ID == 0 {
		s.changeWaits(s.partnerChange())
		return
	}
	part := proto.CloneOf(l.command.GetPutPartner())
	part.Name = old.Name
	part.Line.Partial = true
	part.Fingerprints = slices.DeleteFunc(part.Fingerprints, func(f []byte) bool {
		return l.widens("fingerprints") && !slices.Contains(old.Fingerprints, [sha256.Size]byte(f)) && s.waits("fingerprints", string(f))
	})
	allowedURIs := func(field string, held, uris []string) []string {
		return slices.DeleteFunc(uris, func(uri string) bool { return !slices.Contains(held, uri) && s.waits(field, uri) })
	}
	part.RedirectUris = allowedURIs("redirectURIs", old.RedirectURIs, part.RedirectUris)
	part.NotificationUris = allowedURIs("notificationURIs", old.NotificationURIs, part.NotificationUris)
	s.takeBackLimits(part, old)

	waits := func(field string, value ...string) bool { return l.widens(field) && s.waits(field, value...) }
	if waits("requireActivation") {
		part.EndActivation = false
	}
	if waits("webhookSecret", s.webhookSecret()) {
		part.WebhookSecretSealed = old.WebhookSecretSealed
		part.SymmetricWebhooks = part.SymmetricWebhooks && old.SymmetricWebhooks
	}
	if waits("webhookSignatures") {
		part.SymmetricWebhooks = true
		if len(part.WebhookSecretSealed) == 0 { // it signs with nothing else
			part.WebhookSecretSealed = old.WebhookSecretSealed
		}
	}
	cmd := &journal.Command{Body: &command.Command_PutPartner{PutPartner: part}}
	s.part = &Line{command: cmd, name: l.name, base: l.base, compared: part.Line, plan: l.base.PlanPartner(part)}
}

func (s *splitLine) takeBackLimits(part *command.PutPartner, old *journal.Partner) {
	for _, most := range part.DebitMax {
		if held := old.DebitMaxIn(most.Currency); most.Minor > held && s.waits("debitMax", most.Currency, fmt.Sprint(most.Minor)) {
			most.Minor = held
		}
	}
	part.DebitMax = slices.DeleteFunc(part.DebitMax, func(most *command.Money) bool { return most.Minor == 0 })
	quota := func(field string, held uint32, next *uint32) {
		if s.whole.widens(field) && s.waits(field, fmt.Sprint(*next)) {
			*next = held
		}
	}
	quota("openPaymentsMax", old.OpenPaymentsMax, &part.OpenPaymentsMax)
	quota("createsPerSecond", old.CreatesPerSecond, &part.CreatesPerSecond)
	quota("pollsPerSecond", old.PollsPerSecond, &part.PollsPerSecond)
	quota("debitsPerSecond", old.DebitsPerSecond, &part.DebitsPerSecond)
}
