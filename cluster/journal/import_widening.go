package journal

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// The audit events of lines that widen access.
const (
	VerbAllowWidening = "allow-widening" // the lines of one file may be imported
	VerbImportWidened = "import-widened" // one of them is
)

// Widening is one way in which a line lets somebody do what they could not before. It has no secret or account number.
type Widening struct {
	Field string // as in the file
	Text  string
}

// Widenings are those of one line.
type Widenings []Widening

func (all *Widenings) add(when bool, field, text string) {
	if when {
		*all = append(*all, Widening{field, text})
	}
}

func (all Widenings) String() string {
	texts := make([]string, len(all))
	for i, w := range all {
		texts[i] = w.Text
	}
	return strings.Join(texts, "; ")
}

func (p *ImportPlan) customerWidenings(old *Customer, line *command.ImportLine, limits BankLimits) (all Widenings) {
	next := &p.record
	all.add(p.OtherPerson, "samePerson", "another person")
	all.add(p.Moves && next.ByProvider, fieldSignIn, "moves to the identity provider")
	all.add(p.Moves && old.ByProvider, fieldSignIn, "leaves the identity provider")
	// The move there has erased the hash, so the journal cannot tell.
	all.add(p.Moves && old.ByProvider && old.Recovered != 0, fieldSignIn, "was recovered, so no earlier password is safe")
	for _, c := range next.credentials() {
		unknown := c.kind == CredentialPassword && line.GetUnknownPassword()
		all.add(p.Replaced.has(c.kind) && !c.missing() && !unknown, "", "new "+c.kind.String())
	}
	added := len(missingFrom(accountsOf(old), accountsOf(next)))
	all.add(added > 0, "accounts", fmt.Sprint("accounts added ", added))
	from, to := tierOf(old), tierOf(next)
	raises := slices.ContainsFunc(limits, func(l BankLimit) bool {
		return limits.For(to, l.Currency)[l.Kind] > limits.For(from, l.Currency)[l.Kind]
	})
	all.add(to < from || raises, "tier", fmt.Sprintf("tier %d to %d", old.Tier, next.Tier))
	return all
}

// accountsOf returns a customer's accounts without their labels and IBANs.
func accountsOf(c *Customer) (all []Account) {
	for _, a := range c.Accounts {
		all = append(all, Account{Number: a.Number, Currency: a.Currency})
	}
	return all
}

func partnerWidenings(old, next *Partner) (all Widenings) {
	for _, f := range missingFrom(old.Fingerprints, next.Fingerprints) {
		all.add(true, "fingerprints", fmt.Sprintf("new fingerprint %x", f[:8]))
	}
	all.add(len(missingFrom(old.RedirectURIs, next.RedirectURIs)) > 0, "redirectURIs", "new redirectURIs")
	all.add(len(missingFrom(old.NotificationURIs, next.NotificationURIs)) > 0, "notificationURIs", "new notificationURIs")
	for _, most := range next.DebitMax {
		before := old.DebitMaxIn(most.Currency)
		all.add(most.Minor > before, "debitMax", fmt.Sprintf("debitMax %d to %d minor units of %s", before, most.Minor, most.Currency))
	}
	for _, q := range compareQuotas(old, next) {
		all.add(q.to > q.from, q.field, fmt.Sprintf("%s %d to %d", q.field, q.from, q.to))
	}
	all.add(old.RequireActivation && !next.RequireActivation, "requireActivation", "requireActivation ends")
	all.add(len(next.WebhookSecretSealed) > 0 && !bytes.Equal(old.WebhookSecretSealed, next.WebhookSecretSealed), "webhookSecret", "new webhookSecret")
	all.add(old.SymmetricWebhooks && !next.SymmetricWebhooks, "webhookSignatures", "webhookSignatures symmetric to both")
	return all
}

// quotaChange is one of a partner's quotas before and after a line.
type quotaChange struct {
	field    string
	from, to uint32
}

func compareQuotas(old, next *Partner) []quotaChange {
	quota := func(field string, from, to, byDefault uint32) quotaChange {
		return quotaChange{field, cmp.Or(from, byDefault), cmp.Or(to, byDefault)}
	}
	// These are the defaults of VersionDecisions. A replay must find the same widenings if the nodes' defaults change.
	return []quotaChange{
		quota("openPaymentsMax", old.OpenPaymentsMax, next.OpenPaymentsMax, uint32(DefaultLimits().PartnerOpen)),
		quota("createsPerSecond", old.CreatesPerSecond, next.CreatesPerSecond, 100),
		quota("pollsPerSecond", old.PollsPerSecond, next.PollsPerSecond, 500),
		quota("debitsPerSecond", old.DebitsPerSecond, next.DebitsPerSecond, 1000),
	}
}

// recordName names the customer or partner whose history has a key.
func recordName(key []byte) string {
	if key[0] == keyPartnerImports {
		return fmt.Sprint("partner ", binary.BigEndian.Uint64(key[1:]))
	}
	return fmt.Sprint("customer ", binary.BigEndian.Uint64(key[1:]))
}

func (m *Machine) auditWidening(line *command.ImportLine, widens Widenings, key []byte) {
	if len(widens) == 0 {
		return
	}
	act := Act{
		Verb: VerbImportWidened, Operator: strings.Clone(line.Operator), Approver: m.WideningApprover(line.Approval, m.now),
		Reason: strings.Clone(line.Reason), Detail: fmt.Sprintf("%s: %v", recordName(key), widens),
	}
	if line.FeedOnly {
		m.emitAct(&act)
	} else {
		m.audit(act)
	}
}

// AccountDigest stands for an account number, with or without leading zeros.
func AccountDigest(number string) uint64 {
	sum := sha256.Sum256([]byte(strings.TrimLeft(number, "0")))
	return binary.BigEndian.Uint64(sum[:])
}

func formerAccountKey(number string) []byte {
	return binary.BigEndian.AppendUint64([]byte{keyFormerAccount}, AccountDigest(number))
}

// FormerAccount reports whether an import or a removal has taken the account from a customer. Otherwise one operator could
// give it to a new customer afterwards.
func (m *Machine) FormerAccount(number string) bool { return m.has(formerAccountKey(number)) }

func (m *Machine) noteFormerAccounts(old, next *Customer) {
	for _, a := range missingFrom(accountsOf(next), accountsOf(old)) {
		m.set(formerAccountKey(a.Number), nil)
	}
}
