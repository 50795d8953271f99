package journal

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"netbank/cluster/journal/command"
)

// The values that an import asks for are stored as a list, under the digest of its request. A decision marks the list and not
// each value, because there may be hundreds of thousands. Of the lists that have a value, the one decided last counts.

// wideningList is what is stored about a request's values.
type wideningList struct {
	digest   []byte
	until    Millis
	approver string // empty unless the list is approved
	*command.ListDecision
}

func wideningKey(digest []byte) []byte { return append([]byte{keyWidening}, digest...) }

func widenedValueKey(digest, value []byte) []byte {
	return slices.Concat([]byte{keyWidenedValue}, digest, value)
}

func afterWidenedValues(digest []byte) []byte {
	return widenedValueKey(digest, bytes.Repeat([]byte{0xff}, sha256.Size+1))
}

var errWideningList = errors.New("the list of an import's values is damaged")

func (m *Machine) readList(digest []byte, p *parser) wideningList {
	l := wideningList{digest: slices.Clone(digest), until: p.millis(), approver: p.string(), ListDecision: new(command.ListDecision)}
	if p.bad || l.UnmarshalVT(p.rest) != nil {
		m.fail(errWideningList)
	}
	return l
}

// list returns the list with a digest, which is empty if there is none.
func (m *Machine) list(digest []byte) wideningList {
	l := wideningList{digest: digest, ListDecision: new(command.ListDecision)}
	if len(digest) == sha256.Size {
		m.parseStored(wideningKey(digest), func(p *parser) { l = m.readList(digest, p) })
	}
	return l
}

// lists returns those of all requests that were listed or approved.
func (m *Machine) lists(now Millis) (live, expired []wideningList) {
	err := m.store.Scan([]byte{keyWidening, 0}, []byte{keyWidening + 1}, func(key, value []byte) bool {
		if l := m.readList(key[1:], &parser{rest: value}); now < l.until {
			live = append(live, l)
		} else {
			expired = append(expired, l)
		}
		return true
	})
	if err != nil {
		m.fail(err)
	}
	return live, expired
}

func (m *Machine) putList(l wideningList, lifetime Millis) {
	decision, _ := l.MarshalVT() // it cannot fail
	if len(decision) > 0 {
		m.needs(VersionRevisions)
	}
	value := binary.AppendUvarint(nil, uint64(min(m.now+lifetime, stampMax)))
	value = appendText(value, l.approver)
	m.set(wideningKey(l.digest), append(value, decision...))
}

func (m *Machine) pruneLists() {
	_, expired := m.lists(m.now)
	for _, l := range expired {
		m.delete(wideningKey(l.digest))
		if err := m.store.DeleteRange(widenedValueKey(l.digest, nil), afterWidenedValues(l.digest)); err != nil {
			m.fail(err)
		}
	}
}

// listWidenings stores values for a request that follows, because one command has no room for those of a large file.
func (m *Machine) listWidenings(c *command.ListWidenings, out *Result) {
	if !m.mayList(c) {
		out.Verdict = BadCommand
		return
	}
	waiting := slices.DeleteFunc(m.Requests(m.now), func(r Request) bool { return r.Verb != VerbAllowWidening })
	if live, _ := m.lists(m.now); len(waiting) >= wideningRequestsMax || len(live) >= wideningListsMax {
		out.Verdict = TooMany
		return
	}
	m.needs(VersionSafeguards)
	m.pruneLists()
	l := m.list(c.Digest)
	l.approver = ""                     // nothing is added to what was approved
	m.putList(l, wideningLifetime+hour) // it outlasts the request
	if m.version < VersionRevisions || len(c.Changes) == 0 {
		for _, value := range c.Values {
			m.set(widenedValueKey(c.Digest, value), nil)
		}
		return
	}
	m.needs(VersionRevisions)
	for _, change := range c.Changes {
		encoded, _ := change.MarshalVT() // it cannot fail
		m.set(widenedValueKey(c.Digest, change.Digest), encoded)
	}
}

func (m *Machine) mayList(c *command.ListWidenings) bool {
	malformed := func(digest []byte) bool { return len(digest) != sha256.Size }
	if malformed(c.GetDigest()) || slices.ContainsFunc(c.Values, malformed) {
		return false
	}
	if m.version < VersionRevisions { // no approval ends early, so none has to be asked for again
		return m.WideningApprover(c.Digest, m.now) == ""
	}
	return !slices.ContainsFunc(c.Changes, func(change *command.ListedChange) bool { return malformed(change.GetDigest()) })
}

// isApproved reports whether a list has an approval that has not expired, and whose operator has not been removed.
func (m *Machine) isApproved(l wideningList, now Millis) bool {
	return l.approver != "" && now < l.until && m.Operators().Counts(l.approver, stampMax)
}

// lastRejection returns the greatest ListDecision.rejected of the lists that have one of the digests.
func (m *Machine) lastRejection(lists []wideningList, digests ...[]byte) (last uint64) {
	for _, l := range lists {
		listed := func(digest []byte) bool { return m.has(widenedValueKey(l.digest, digest)) }
		if l.Rejected > last && slices.ContainsFunc(digests, listed) {
			last = l.Rejected
		}
	}
	return last
}

// ApprovalOfChange returns the digest of an approval that holds for a change at the given time, or nil. value stands for the
// change in ListWidenings.values.
func (m *Machine) ApprovalOfChange(change *command.ListedChange, value []byte, now Millis) []byte {
	live, _ := m.lists(now)
	rejected := m.lastRejection(live, change.GetDigest(), value)
	for _, l := range live {
		if l.Approved >= rejected && m.hasChange(l, change, value) && m.isApproved(l, now) {
			return l.digest
		}
	}
	return nil
}

// hasChange reports whether a list has a change at the same revision, or its value.
func (m *Machine) hasChange(l wideningList, change *command.ListedChange, value []byte) bool {
	var listed *command.ListedChange
	m.parseStored(widenedValueKey(l.digest, change.GetDigest()), func(p *parser) { listed = m.readChange(p.rest) })
	if listed != nil {
		return listed.Revision == change.Revision
	}
	return m.has(widenedValueKey(l.digest, value))
}

// readChange returns nil for one of ListWidenings.values, with which nothing is stored.
func (m *Machine) readChange(stored []byte) *command.ListedChange {
	if len(stored) == 0 {
		return nil
	}
	c := new(command.ListedChange)
	if c.UnmarshalVT(stored) != nil {
		m.fail(errWideningList)
	}
	return c
}

// ApprovesWholeFile reports whether the request with a digest is approved, and its values are not listed, as during an upgrade.
func (m *Machine) ApprovesWholeFile(digest []byte, now Millis) bool {
	listed := false
	m.scanList(digest, nil, func([]byte) bool {
		listed = true
		return false
	})
	return !listed && m.isApproved(m.list(digest), now)
}

// scanList calls f with what is stored for each digest in a list that comes after the given one.
func (m *Machine) scanList(digest, after []byte, f func(stored []byte) bool) {
	from := append(widenedValueKey(digest, after), 0)
	err := m.store.Scan(from, afterWidenedValues(digest), func(_, value []byte) bool { return f(value) })
	if err != nil {
		m.fail(err)
	}
}

// ListedChange is a change that an import has asked for.
type ListedChange struct {
	*command.ListedChange
	Ended bool // it was used, its field has changed, or its approval was followed by a rejection
}

// ListedChanges returns the changes of the request with a digest whose own digests come after the given one, at most so many.
// A request from before VersionRevisions has none.
func (m *Machine) ListedChanges(digest, after []byte, most int, now Millis) (page []ListedChange) {
	m.scanList(digest, after, func(stored []byte) bool {
		if c := m.readChange(stored); c != nil {
			page = append(page, ListedChange{ListedChange: c})
		}
		return len(page) < most
	})
	own := m.list(digest)
	approved := m.isApproved(own, now)
	live, _ := m.lists(now)
	for i, c := range page {
		rejectedSince := approved && m.lastRejection(live, c.Digest) > own.Approved
		page[i].Ended = rejectedSince || !m.isCurrent(c.ListedChange)
	}
	return page
}

// ImportApproval is an approved request of an import. Its Request has no At and no Command.
type ImportApproval struct {
	Request
	Approver string
	Digest   []byte
}

// ImportApprovals returns those that have neither expired nor been withdrawn, by number. ListedChanges says what is left of each.
func (m *Machine) ImportApprovals(now Millis) (all []ImportApproval) {
	live, _ := m.lists(now)
	for _, l := range live {
		if m.isApproved(l, now) {
			r := Request{Number: l.number(), Expires: l.until, Verb: VerbAllowWidening, Detail: l.Detail, Operator: l.Operator, Reason: l.Reason}
			all = append(all, ImportApproval{Request: r, Approver: l.approver, Digest: l.digest})
		}
	}
	slices.SortFunc(all, func(a, b ImportApproval) int { return cmp.Compare(a.Number, b.Number) })
	return all
}

// number returns that of the approved request. Before VersionRevisions it was not stored.
func (l wideningList) number() uint64 {
	return cmp.Or(l.Request, derivedNumbers+uint64(crc32.ChecksumIEEE(l.digest)))
}
