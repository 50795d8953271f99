package journal

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// Bounds of the approvals of imports. Like Limits, they are part of the algorithm.
const (
	wideningLifetime    = 36 * hour       // of a request, and again of its approval: until the next night's file, even if that is late
	wideningRequestsMax = RequestsMax / 2 // they wait long, and must leave room for others
	wideningListsMax    = 1000            // requests whose values are stored, also decided ones
)

// ImportsNeedApproval reports whether lines that widen access wait for a second operator.
func (m *Machine) ImportsNeedApproval() bool { return m.has([]byte{keyWidening}) }

// newRecordsWait is the value of the key keyWidening while NewRecordsNeedApproval.
const newRecordsWait = "n"

// NewRecordsNeedApproval reports whether each new customer or partner counts as wider access.
func (m *Machine) NewRecordsNeedApproval() (on bool) {
	m.parseStored([]byte{keyWidening}, func(p *parser) { on = string(p.rest) == newRecordsWait })
	return on
}

// requireImportApproval turns ImportsNeedApproval on, and perhaps NewRecordsNeedApproval.
func (m *Machine) requireImportApproval(newRecords bool) {
	m.needs(VersionDecisions)
	var value []byte
	if newRecords {
		m.needs(VersionRevisions)
		value = []byte(newRecordsWait)
	}
	m.set([]byte{keyWidening}, value)
}

// WideningApprover returns who has approved the lines with a digest, or "" if they may not be imported at the given time.
func (m *Machine) WideningApprover(digest []byte, now Millis) (approver string) {
	if l := m.list(digest); now < l.until {
		return l.approver
	}
	return ""
}

// wideningsListed is how many records the list of requests names. The approver is shown more.
const wideningsListed = 5

// allowWidening approves the values of one file that widen access. Unless they are listed, as during an upgrade, it holds only
// for all of them together, and ConsentDiffers means that one of their records has changed.
func (m *Machine) allowWidening(c *command.AllowWidening, out *Result) {
	if len(c.GetDigest()) != sha256.Size || !m.signed(c.Reason, c.Operator) || !m.ImportsNeedApproval() {
		out.Verdict = BadCommand
		return
	}
	act := Act{Verb: VerbAllowWidening, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason)}
	act.Detail = fmt.Sprintf("records %d, digest %x", c.Count, c.Digest[:16])
	for i, shown := range c.Shown {
		key := historyKey(c.Partners, shown.GetId())
		if !c.Listed && m.importHistory(key).Revision != shown.GetRevision() {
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
	lifetime := ImportLifetime
	if c.Listed {
		lifetime = wideningLifetime
	}
	m.pruneLists()
	m.audit(act)
	l := m.list(c.Digest)
	l.approver = act.Approver
	if m.version >= VersionRevisions {
		l.ListDecision = &command.ListDecision{
			Approved: m.lastAct(), Rejected: l.Rejected,
			Request: m.command.GetDecideRequest().GetNumber(), Detail: act.Detail, Operator: act.Operator, Reason: act.Reason,
		}
	}
	m.putList(l, lifetime)
}

// rejectList follows the audit event of a rejection. It ends the list's approval, and all earlier ones of its values.
func (m *Machine) rejectList(digest []byte) {
	l := m.list(digest)
	l.approver = ""
	l.Rejected = m.lastAct()
	m.putList(l, wideningLifetime) // it outlasts those approvals
}

// withdrawApproval rejects a request of an import that has been approved.
func (m *Machine) withdrawApproval(c *command.DecideRequest, out *Result) {
	all := m.ImportApprovals(m.now)
	at := slices.IndexFunc(all, func(a ImportApproval) bool { return a.Number == c.Number })
	switch {
	case !m.signed(c.Reason, c.Operator) || c.Approve:
		out.Verdict = BadCommand
	case at < 0:
		out.Verdict = NotFound
	default:
		detail := requestDetail(c.Number, VerbAllowWidening+", which was approved")
		m.audit(Act{Verb: VerbRequestReject, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: detail})
		m.rejectList(all[at].Digest)
	}
}

// endApprovalsBy ends the unused approvals of a removed operator, so that they do not return with a new token of that name.
func (m *Machine) endApprovalsBy(name string) {
	live, _ := m.lists(m.now)
	for _, l := range live {
		if l.approver == name {
			l.approver = ""
			m.putList(l, l.until-m.now)
		}
	}
	for _, file := range m.ImportsAllowedBy(name, m.now) {
		m.delete(importKey(file))
	}
}

// noRecordLeft reports whether the approval of a listed request would hold for none of its records.
func (m *Machine) noRecordLeft(c *command.AllowWidening) bool {
	holds := func(shown *command.WidenedRecord) bool {
		return shown.GetScope() == m.ApprovalScope(c.Partners, shown.GetId())
	}
	return c.Listed && int(c.Count) == len(c.Shown) && !slices.ContainsFunc(c.Shown, holds)
}

// outdateWidenings drops the requests for a whole file that show the record whose history has the key.
func (m *Machine) outdateWidenings(key []byte, by string) {
	if m.ImportsNeedApproval() {
		m.dropRequests(by+" has changed "+recordName(key), func(c *Command) bool {
			allow := c.GetAllowWidening()
			isRecord := func(shown *command.WidenedRecord) bool {
				return bytes.Equal(historyKey(allow.Partners, shown.GetId()), key)
			}
			return !allow.GetListed() && slices.ContainsFunc(allow.GetShown(), isRecord)
		})
	}
}

func historyKey(partner bool, id uint64) []byte {
	if partner {
		return partnerHistoryKey(PartnerID(id))
	}
	return customerHistoryKey(CustomerID(id))
}
