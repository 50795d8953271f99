package journal

import (
	"bytes"
	"crypto/sha256"
	"strings"

	"netbank/cluster/journal/command"
)

// Credentials is a set of the secrets in a customer's record. The bits are stored: never reuse one.
type Credentials uint8

// The credentials.
const (
	CredentialPassword Credentials = 1 << iota
	CredentialTOTP
	CredentialPhone

	credentialsAll = CredentialPassword | CredentialTOTP | CredentialPhone
)

// Protection covers what the history of imports cannot: hashes, missing factors, and records from before VersionDecisions.
type Protection struct {
	// Protected were set by a reset or a recovery. Only a line that resets them replaces such a password, or removes such a factor.
	Protected Credentials
	// Resets are those that the last line has asked to reset; before VersionDecisions, any line.
	Resets Credentials
	// Stale are those of Resets that a recovery or ResetPassword has replaced afterwards.
	Stale Credentials
}

// credential is one of the secrets in a record.
type credential struct {
	kind   Credentials
	secret command.Secret
	sealed *[]byte
}

// missing reports whether this is a factor that the record lacks. A password is empty only in a dry run, and at the identity provider.
func (c credential) missing() bool { return c.kind != CredentialPassword && len(*c.sealed) == 0 }

func (c *Customer) credentials() [3]credential {
	return [...]credential{
		{CredentialPassword, command.Secret_SECRET_PASSWORD, &c.PasswordSealed},
		{CredentialTOTP, command.Secret_SECRET_TOTP, &c.TOTPSealed},
		{CredentialPhone, command.Secret_SECRET_PHONE, &c.PhoneSealed},
	}
}

// guarded returns the credentials that are protected or chosen.
func (c *Customer) guarded() Credentials {
	return c.Protected | CredentialPassword.only(c.PasswordChanged != 0)
}

// String lists the credentials, such as "password phone".
func (c Credentials) String() string {
	var names []string
	for i, name := range [...]string{"password", "authenticator", "phone"} {
		if c>>i&1 != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

func (c Credentials) has(kind Credentials) bool { return c&kind != 0 }

// add adds a credential if the condition holds.
func (c *Credentials) add(kind Credentials, when bool) { *c |= kind.only(when) }

// only returns the set if the condition holds, and otherwise the empty one.
func (c Credentials) only(when bool) Credentials { return c * Credentials(bit(when)) }

func resetsOf(put *command.PutCustomer) Credentials {
	return CredentialPassword.only(put.ResetPassword) | CredentialTOTP.only(put.ResetTotp) | CredentialPhone.only(put.ResetPhone)
}

// Differs returns the credentials for which put has other sealed bytes than the record.
func (c *Customer) Differs(put *command.PutCustomer) Credentials {
	samePassword := bytes.Equal(c.PasswordSealed, put.PasswordSealed)
	if !samePassword {
		sum := sha256.Sum256(put.PasswordSealed)
		samePassword = c.hasPassword(sum[:])
	}
	return CredentialPassword.only(!samePassword) | CredentialTOTP.only(!bytes.Equal(c.TOTPSealed, put.TotpSealed)) |
		CredentialPhone.only(!bytes.Equal(c.PhoneSealed, put.PhoneSealed))
}

// Replaces returns the credentials that a put without an ImportLine replaces, if it is about the same person.
func (c *Customer) Replaces(put *command.PutCustomer) Credentials {
	return c.Differs(put) &^ Credentials(put.GetUnchanged()) &^ c.withholds(put)
}

// withholds returns the credentials that put may not replace.
func (c *Customer) withholds(put *command.PutCustomer) Credentials {
	protected := c.guarded() &^ (resetsOf(put) &^ c.Stale)
	return protected | CredentialPassword.only(c.ByProviderAfter(put))
}

// keepCredentials decides which credentials the record of put takes over from the old one of the same person. A replaced
// credential ends the session, and with it a confirmation that waits in the queue.
func (m *Machine) keepCredentials(record, old *Customer, put *command.PutCustomer, slot uint32) {
	ignored := CredentialPassword.only(old.ByProvider)
	resets := resetsOf(put) &^ old.Stale &^ ignored
	replaced := old.Differs(put) &^ old.withholds(put)
	ends := resets&CredentialPassword != 0
	record.Protection = Protection{old.Protected, old.Resets | record.Resets, old.Stale}
	if m.compared(put) {
		record.Protected, replaced = old.Protected|resets, old.Replaces(put)
		ends = replaced != 0 || resets&^old.Resets != 0
	}
	m.emitCredentials(old.ID, replaced, "import")
	if ends {
		m.revokeSession(m.editAccessAt(slot))
	}
	if resets&CredentialPassword == 0 {
		record.PasswordChanged = old.PasswordChanged
	}
	// With the same bytes, the import knows best whether the hash is an old one, unless it is the successor of one.
	imported := record.PasswordChanged == 0 && len(old.RehashedFrom) == 0 && bytes.Equal(record.PasswordSealed, old.PasswordSealed)
	if replaced&CredentialPassword == 0 && !imported {
		record.PasswordSealed, record.OldHash, record.RehashedFrom = old.PasswordSealed, old.OldHash, old.RehashedFrom
	}
	if replaced&CredentialTOTP == 0 {
		record.TOTPSealed = old.TOTPSealed
	}
	if replaced&CredentialPhone == 0 {
		record.PhoneSealed = old.PhoneSealed
	}
}

// compared reports whether the proposer has compared the credentials of put with the stored ones. Otherwise other sealed
// bytes need not mean another secret.
func (m *Machine) compared(put *command.PutCustomer) bool {
	return m.version >= VersionSecurity && put.Unchanged != nil
}
