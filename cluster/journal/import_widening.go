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

func (p *ImportPlan) customerWidenings(old *Customer, limits BankLimits) (all Widenings) {
	next := &p.record
	all.add(p.OtherPerson, "samePerson", "another person")
	for _, c := range next.credentials() {
		set := c.kind == CredentialPassword || len(*c.sealed) > 0 // a dry run hashes no password
		all.add(p.Replaced&c.kind != 0 && set, "", "new "+c.kind.String())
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
	quota := func(field string, from, to, byDefault uint32) {
		from, to = cmp.Or(from, byDefault), cmp.Or(to, byDefault)
		all.add(to > from, field, fmt.Sprintf("%s %d to %d", field, from, to))
	}
	// These are the defaults of VersionDecisions. A replay must find the same widenings if the nodes' defaults change.
	quota("openPaymentsMax", old.OpenPaymentsMax, next.OpenPaymentsMax, uint32(DefaultLimits().PartnerOpen))
	quota("createsPerSecond", old.CreatesPerSecond, next.CreatesPerSecond, 100)
	quota("pollsPerSecond", old.PollsPerSecond, next.PollsPerSecond, 500)
	quota("debitsPerSecond", old.DebitsPerSecond, next.DebitsPerSecond, 1000)
	all.add(old.RequireActivation && !next.RequireActivation, "requireActivation", "requireActivation ends")
	all.add(len(next.WebhookSecretSealed) > 0 && !bytes.Equal(old.WebhookSecretSealed, next.WebhookSecretSealed), "webhookSecret", "new webhookSecret")
	all.add(old.SymmetricWebhooks && !next.SymmetricWebhooks, "webhookSignatures", "webhookSignatures symmetric to both")
	return all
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

// ImportsNeedApproval reports whether lines that widen access wait for a second operator.
func (m *Machine) ImportsNeedApproval() bool { return m.has([]byte{keyWidening}) }

// WideningApprover returns who has approved the lines with a digest, or "" if they may not be imported at the given time.
func (m *Machine) WideningApprover(digest []byte, now Millis) (approver string) {
	if len(digest) == sha256.Size {
		m.parseStored(append([]byte{keyWidening}, digest...), func(p *parser) {
			if now < p.millis() {
				approver = p.string()
			}
		})
	}
	return approver
}

// wideningsListed is how many records the list of requests names. The approver is shown more.
const wideningsListed = 5

// allowWidening lets the widening lines of one file be imported for ImportLifetime. They can be imported only once, because
// the digest covers the revisions of their records. ConsentDiffers means that one of these has changed.
func (m *Machine) allowWidening(c *command.AllowWidening, out *Result) {
	if len(c.GetDigest()) != sha256.Size || !m.signed(c.Reason, c.Operator) || !m.ImportsNeedApproval() {
		out.Verdict = BadCommand
		return
	}
	act := Act{Verb: VerbAllowWidening, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason)}
	act.Detail = fmt.Sprintf("records %d, digest %x", c.Count, c.Digest[:16])
	for i, shown := range c.Shown {
		key := historyKeyIn(c, shown)
		if m.importHistory(key).Revision != shown.GetRevision() {
			out.Verdict = ConsentDiffers
			return
		}
		if i < wideningsListed {
			act.Detail += fmt.Sprintf(", %s (%.200s)", recordName(key), shown.GetText())
		}
	}
	if m.awaitApproval(&act, out) {
		return
	}
	var over [][]byte
	err := m.store.Scan([]byte{keyWidening, 0}, []byte{keyWidening + 1}, func(key, value []byte) bool {
		if until, _ := binary.Uvarint(value); Millis(until) <= m.now {
			over = append(over, slices.Clone(key))
		}
		return true
	})
	if err != nil {
		m.fail(err)
	}
	for _, key := range over {
		m.delete(key)
	}
	m.set(append([]byte{keyWidening}, c.Digest...), appendText(binary.AppendUvarint(nil, uint64(min(m.now+ImportLifetime, stampMax))), act.Approver))
	m.audit(act)
}

// outdateWidenings drops the requests that show the record whose history has the key.
func (m *Machine) outdateWidenings(key []byte, by string) {
	if m.ImportsNeedApproval() {
		m.dropRequests(by+" has changed "+recordName(key), func(c *Command) bool {
			allow := c.GetAllowWidening()
			return slices.ContainsFunc(allow.GetShown(), func(shown *command.WidenedRecord) bool { return bytes.Equal(historyKeyIn(allow, shown), key) })
		})
	}
}

func historyKeyIn(c *command.AllowWidening, shown *command.WidenedRecord) []byte {
	if c.Partners {
		return partnerHistoryKey(PartnerID(shown.GetId()))
	}
	return customerHistoryKey(CustomerID(shown.GetId()))
}
