package journal

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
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

// WideningApprover returns who has approved the lines with a digest, or "" if they may not be imported at the given time.
func (m *Machine) WideningApprover(digest []byte, now Millis) (approver string) {
	if len(digest) == sha256.Size {
		m.parseStored(wideningKey(digest), func(p *parser) {
			if now < p.millis() {
				approver = p.string()
			}
		})
	}
	return approver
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
	m.pruneWidenings()
	m.putWidening(c.Digest, lifetime, act.Approver)
	m.audit(act)
}

// listWidenings stores values for a request that follows, because one command has no room for those of a large file.
func (m *Machine) listWidenings(c *command.ListWidenings, out *Result) {
	malformed := func(digest []byte) bool { return len(digest) != sha256.Size }
	if malformed(c.GetDigest()) || slices.ContainsFunc(c.Values, malformed) || m.WideningApprover(c.Digest, m.now) != "" {
		out.Verdict = BadCommand
		return
	}
	waiting := slices.DeleteFunc(m.Requests(m.now), func(r Request) bool { return r.Verb != VerbAllowWidening })
	if live, _ := m.widenings(m.now); len(waiting) >= wideningRequestsMax || len(live) >= wideningListsMax {
		out.Verdict = TooMany
		return
	}
	m.needs(VersionSafeguards)
	m.pruneWidenings()
	m.putWidening(c.Digest, wideningLifetime+hour, "") // it outlasts the request
	for _, value := range c.Values {
		m.set(widenedValueKey(c.Digest, value), nil)
	}
}

func wideningKey(digest []byte) []byte { return append([]byte{keyWidening}, digest...) }

func widenedValueKey(digest, value []byte) []byte {
	return slices.Concat([]byte{keyWidenedValue}, digest, value)
}

func (m *Machine) putWidening(digest []byte, lifetime Millis, approver string) {
	until := min(m.now+lifetime, stampMax)
	m.set(wideningKey(digest), appendText(binary.AppendUvarint(nil, uint64(until)), approver))
}

// widenings returns the digests of the requests that were listed or approved.
func (m *Machine) widenings(now Millis) (live, expired [][]byte) {
	err := m.store.Scan([]byte{keyWidening, 0}, []byte{keyWidening + 1}, func(key, value []byte) bool {
		if until, _ := binary.Uvarint(value); now < Millis(until) {
			live = append(live, slices.Clone(key[1:]))
		} else {
			expired = append(expired, slices.Clone(key[1:]))
		}
		return true
	})
	if err != nil {
		m.fail(err)
	}
	return live, expired
}

func (m *Machine) pruneWidenings() {
	_, expired := m.widenings(m.now)
	afterAllValues := bytes.Repeat([]byte{0xff}, sha256.Size+1)
	for _, digest := range expired {
		m.delete(wideningKey(digest))
		if err := m.store.DeleteRange(widenedValueKey(digest, nil), widenedValueKey(digest, afterAllValues)); err != nil {
			m.fail(err)
		}
	}
}

// ApprovalOf returns the digest of an approval that holds for one of ListWidenings.values at the given time, or nil.
func (m *Machine) ApprovalOf(value []byte, now Millis) []byte {
	live, _ := m.widenings(now)
	for _, digest := range live {
		if m.has(widenedValueKey(digest, value)) && m.WideningApprover(digest, now) != "" {
			return digest
		}
	}
	return nil
}

// ApprovalScope returns a number that changes with all that ends the approvals for a customer or a partner: a block, freeze or
// lock, a recovery, a removal, an import that widens access, and a restore, which may have lost one of those.
func (m *Machine) ApprovalScope(partner bool, id uint64) uint64 {
	var lastBlock, person uint64
	if partner {
		p, _ := m.Partner(PartnerID(id))
		lastBlock = m.blockList(locksKey(PartnerID(id)), p.Lock).LastNumber
	} else if slot, known := m.access.index[CustomerID(id)]; known {
		lastBlock = m.blockList(blocksKey(CustomerID(id)), m.Block(CustomerID(id))).LastNumber
		person = uint64(m.access.cells.at(slot).epoch / epochsPerPerson)
	}
	lastBlock = max(lastBlock, m.lastRestore().floor) // to which even a repeated block raises it
	revision := m.importHistory(historyKey(partner, id)).Revision
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %d %d", revision, lastBlock, person, m.Generation()))
	return binary.BigEndian.Uint64(sum[:])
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
