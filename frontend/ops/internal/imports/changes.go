package imports

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/record"
)

// What is approved besides the fields of a record.
const (
	newPerson     = "person"
	newPartner    = "partner"
	passwordReset = "resetPassword"
)

// Change is a value that widens access, as a request lists it.
type Change struct {
	Listed *command.ListedChange
	Value  []byte // what stands for it before journal.VersionRevisions
}

// approvalKeyDeriver is implemented by Credentials that can open the journal's root keys.
type approvalKeyDeriver interface {
	ApprovalKey(root journal.Key) ([]byte, error)
}

// deriveApprovalKey returns the key of the changes' digests. It comes from the root key that is kept for good, so that approvals
// outlast a key-encryption key.
func (p *Importer) deriveApprovalKey() ([]byte, error) {
	var roots []journal.Key
	p.view(func(m *journal.Machine) { roots = m.Keys() })
	kept := slices.IndexFunc(roots, func(k journal.Key) bool { return k.Kept })
	if deriver, ok := p.Credentials.(approvalKeyDeriver); ok && kept >= 0 {
		return deriver.ApprovalKey(roots[kept])
	}
	return p.Credentials.(Comparer).Digest([]byte("changes"))
}

// digest stands for a value of the line's record. It does not help to guess a secret.
func (s *splitLine) digest(field string, value ...string) []byte {
	key, err := s.job.approvalKey()
	s.err = cmp.Or(s.err, err)
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s %q %q", s.whole.name, field, value)
	return mac.Sum(nil)
}

// change describes a change of a field, from its present revision to a value.
func (s *splitLine) change(field string, value ...string) Change {
	listed := &command.ListedChange{Digest: s.digest(field, value...), Partner: s.job.OfPartners, Id: s.waiting.id, Field: field}
	switch field {
	case newPerson, newPartner:
		listed.Field = journal.FieldRecord
	case passwordReset:
		listed.Field = journal.CredentialPassword.String()
	}
	listed.Revision = s.whole.base.Revision(s.scope, listed.Field)
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s %q", s.whole.name, listed.Revision, field, value))
	older, err := s.job.Credentials.(Comparer).Digest(sum[:])
	s.err = cmp.Or(s.err, err)
	return Change{Listed: listed, Value: older}
}

// approvalOf returns the digest of an approval that holds for a change, or nil.
func (s *splitLine) approvalOf(c Change) (approval []byte) {
	now := s.job.Now()
	s.job.view(func(m *journal.Machine) { approval = m.ApprovalOfChange(c.Listed, c.Value, now) })
	asked := func(other Change) bool { return slices.Equal(other.Value, c.Value) }
	if approval == nil && slices.ContainsFunc(s.waiting.changes, asked) {
		return s.waiting.approval
	}
	return approval
}

// credentials returns the password, seed and phone number of a line that has been parsed, however it writes them.
func (s *splitLine) credentials() (password, totp, phone string) {
	in, _ := readCustomer(s.waiting.text)
	seed, _ := seedOf(in.TOTP)
	phone, _ = PhoneOf(in.Phone, s.job.PhoneRegion)
	return in.Password + in.PasswordHash, string(seed), cmp.Or(phone, in.Phone)
}

// webhookSecret returns that of a line that has been parsed.
func (s *splitLine) webhookSecret() string {
	var in api.Partner
	_ = record.Read(s.waiting.text, &in) // it has been read before
	return in.WebhookSecret
}

// personParts names command.ListedChange.parts.
var personParts = [...]string{"accounts", "username", "name", "tier", "password", "authenticator", "phone", "signIn"}

// personChange describes a new person, who is approved as a whole: a part could give one person's account to another.
func (s *splitLine) personChange() Change {
	put := s.whole.command.GetPutCustomer()
	var accounts []string
	for _, a := range put.Accounts {
		accounts = append(accounts, a.Number+a.Currency)
	}
	slices.Sort(accounts)
	password, totp, phone := s.credentials()
	var signIn []string // absent for a password, so that approvals outlast an upgrade
	if put.SignIn == command.SignInWay_SIGN_IN_WAY_PROVIDER {
		signIn = []string{api.SignInProvider}
		password = "" // it is ignored
	}
	others := append([]string{put.Username, put.Name, fmt.Sprint(put.Tier), password, totp, phone}, signIn...)
	c := s.change(newPerson, slices.Concat(accounts, others)...)
	for i, part := range append([]string{fmt.Sprint(accounts)}, others...) {
		digest := s.digest("part", personParts[i], part)
		c.Listed.Parts = append(c.Listed.Parts, binary.BigEndian.Uint64(digest))
	}
	return c
}

// partnerChange describes a new partner, who is approved as a whole, in whatever order the line has its lists.
func (s *splitLine) partnerChange() Change {
	put := s.whole.command.GetPutPartner()
	var items []string
	for _, f := range put.Fingerprints {
		items = append(items, fmt.Sprintf("fingerprint %x", f))
	}
	for _, uri := range put.RedirectUris {
		items = append(items, "redirect "+uri)
	}
	for _, uri := range put.NotificationUris {
		items = append(items, "notification "+uri)
	}
	for _, most := range put.DebitMax {
		items = append(items, fmt.Sprint("debitMax ", most.Currency, most.Minor))
	}
	slices.Sort(items)
	quotas := fmt.Sprint(put.OpenPaymentsMax, put.CreatesPerSecond, put.PollsPerSecond, put.DebitsPerSecond)
	safeguards := fmt.Sprint(put.RequireActivation, put.SymmetricWebhooks)
	return s.change(newPartner, append(items, put.Name, quotas, safeguards, s.webhookSecret())...)
}
