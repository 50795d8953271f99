package journal

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"slices"
)

// ReadFrom replaces the live set by that of a snapshot, and reads nothing beyond the snapshot's end. The Store must be
// restored separately, to the same moment. Memory grows with the bytes that are read, not with what a length field
// claims. After an error (ErrSnapshot, ErrVersion, or one of the reader), the Machine is unchanged.
func (m *Machine) ReadFrom(from io.Reader) (int64, error) {
	r := &snapshotReader{from: from, sum: sha256.New()}
	head := r.raw(len(snapshotMagic) + 2)
	if r.err == nil && string(head[:len(snapshotMagic)]) != snapshotMagic {
		r.err = fmt.Errorf("%w: it does not begin like one", ErrSnapshot)
	}
	var version uint16
	if r.err == nil {
		if version = binary.BigEndian.Uint16(head[len(snapshotMagic):]); version == 0 || version > snapshotVersion {
			r.err = fmt.Errorf("%w: the snapshot has version %d, this program knows 1 to %d", ErrVersion, version, snapshotVersion)
		}
	}
	t := newTables(m.limits)
	if t.read(r); r.err == nil && !t.deriveSchedule(&m.limits) {
		r.damaged("its active plan is missing")
	}
	if r.err == nil && version != snapshotVersionOf(t.members, t.auditLog, &t.line, t.limit, t.policy, t.totp.cells.len(), t.closed, t.blocked, guessed(&t.access.cells), t.newest) {
		r.damaged("its version does not fit its records")
	}
	if r.err == nil && len(r.frame) > 0 {
		r.damaged("there is more behind its end")
	}
	if sum := r.sum.Sum(nil); r.err == nil {
		if r.next(); r.err == nil && r.more {
			r.damaged("there is more behind its end")
		}
		if want := r.raw(len(sum)); r.err == nil && !bytes.Equal(want, sum) {
			r.damaged("its checksum differs")
		}
	}
	if r.err != nil {
		if errors.Is(r.err, io.EOF) || errors.Is(r.err, io.ErrUnexpectedEOF) {
			r.err = fmt.Errorf("%w: it ends too early", ErrSnapshot)
		}
		return r.count, r.err
	}
	m.tables = t
	m.rebuildHistory()
	m.countDoubts()
	return r.count, m.Err()
}

// snapshotReader unpacks frames into records. It remembers the first error.
type snapshotReader struct {
	from  io.Reader
	buf   [frameMax]byte
	frame []byte // unread part of the frame in buf
	more  bool   // whether the last frame read was not the empty one
	kept  []byte // contents of the current record
	sum   hash.Hash
	count int64
	err   error
}

func (r *snapshotReader) damaged(how string) { r.err = fmt.Errorf("%w: %s", ErrSnapshot, how) }

// raw reads exactly n bytes, at most the size of a frame.
func (r *snapshotReader) raw(n int) []byte {
	if r.err != nil {
		return nil
	}
	got, err := io.ReadFull(r.from, r.buf[:n])
	r.count += int64(got)
	r.err = err
	return r.buf[:got]
}

// next reads the next frame.
func (r *snapshotReader) next() {
	head := r.raw(4)
	if r.err != nil {
		return
	}
	size := binary.BigEndian.Uint32(head)
	if size > frameMax {
		r.damaged("a frame is longer than 64 KiB")
		return
	}
	r.frame, r.more = r.raw(int(size)), size > 0
}

// take appends n bytes of the frames' contents to kept.
func (r *snapshotReader) take(n int) {
	for n > 0 && r.err == nil {
		if len(r.frame) == 0 {
			if r.next(); r.err == nil && !r.more {
				r.damaged("it ends too early")
			}
			continue
		}
		size := min(n, len(r.frame))
		r.kept = append(r.kept, r.frame[:size]...)
		r.frame = r.frame[size:]
		n -= size
	}
}

// record reads the next record. Its contents are valid until the next call.
func (r *snapshotReader) record() (kind byte, contents []byte) {
	r.kept = r.kept[:0]
	r.take(2)
	for r.err == nil && r.kept[len(r.kept)-1] >= 0x80 && len(r.kept) < 4 {
		r.take(1)
	}
	if r.err != nil {
		return 0, nil
	}
	size, n := binary.Uvarint(r.kept[1:])
	if n <= 0 || size > snapshotRecord {
		r.damaged("a record is longer than 64 KiB")
		return 0, nil
	}
	head := len(r.kept)
	if r.take(int(size)); r.err != nil {
		return 0, nil
	}
	r.sum.Write(r.kept)
	return r.kept[0], r.kept[head:]
}

// read fills empty tables from the records, which must come in the order of their kinds.
func (t *tables) read(r *snapshotReader) {
	var granted []grantedRecord
	closed, counted := 0, PartnerID(0)
	for last := byte(0); r.err == nil && last != kindEnd; {
		kind, contents := r.record()
		if r.err != nil {
			return
		}
		p := parser{rest: contents}
		ok := placeOf(kind) >= placeOf(last) && (kind == kindCounters) == (last == 0)
		switch last = kind; kind {
		case kindCounters:
			t.readCounters(&p)
		case kindPartner:
			ok = t.readPartner(&p) && ok
		case kindKey:
			ok = t.readKey(&p) && ok
		case kindDedup:
			ok = t.readDedup(&p) && ok
		case kindAccess:
			ok = t.readAccess(&p) && ok
		case kindOpen:
			ok = t.readOpen(&p, &granted) && ok
		case kindContradiction:
			ok = t.readContradiction(&p) && ok
		case kindMembership:
			ok = t.readMembership(&p) && ok
		case kindAuthority:
			ok = t.readAuthority(&p) && ok
		case kindToken:
			ok = t.readToken(&p) && ok
		case kindNode:
			ok = t.readNode(&p) && ok
		case kindDraining:
			ok = t.readDraining(&p) && ok
		case kindTargets:
			ok = t.readTargets(&p) && ok
		case kindAuditEvent:
			ok = t.readAuditEvent(&p) && ok
		case kindLine:
			ok = t.readLine(&p) && ok
		case kindFound:
			ok = t.readLimit(&p) && ok
		case kindPolicy:
			ok = t.readPolicy(&p) && ok
		case kindTOTP:
			ok = t.readTOTP(&p) && ok
		case kindClosed:
			ok = t.readClosed(&p, &closed) && ok
		case kindNewest:
			ok = t.readNewest(&p) && ok
		case kindReconciliation:
			ok = t.readReconciliation(&p) && ok
		case kindProposal:
			ok = t.readProposal(&p) && ok
		case kindMandateCounters:
			ok = t.readMandateCounters(&p) && ok
		case kindMandate:
			ok = t.readMandate(&p) && ok
		case kindDailyLimit:
			ok = t.readDailyLimit(&p) && ok
		case kindRetention:
			ok = t.readRetention(&p) && ok
		case kindRedirectShare:
			ok = t.readRedirectShare(&p) && ok
		case kindStatistics:
			ok = t.readStatistics(&p) && ok
		case kindBook, kindBookTotal:
			ok = t.readBook(kind, &p) && ok
		case kindPartnerCounts:
			ok = t.readPartnerCounts(&p, &counted) && ok
		case kindSchedule, kindPlan, kindActivation, kindCampaign:
			ok = t.readSchedule(kind, &p) && ok
		case kindCapacity:
			ok = t.readCapacity(&p) && ok
		case kindOldHashes:
			ok = t.readOldHashes(&p) && ok
		case kindBankLimit, kindSpendingDay, kindSpending:
			ok = t.readLimits(kind, &p) && ok
		case kindLanes:
			ok = t.readLanes(&p) && ok
		case kindLineWaitMax:
			ok = t.readLineWaitMax(&p) && ok
		case kindProviderRate:
			ok = t.readProviderRate(&p) && ok
		case kindBacklogGuard:
			ok = t.backlogGuard.read(&p) && ok
		case kindWaitingNotice:
			ok = t.readWaitingNotice(&p) && ok
		case kindEnd:
			ok = t.requestsMatch() && t.indexBacklog() && t.enqueueAll() && t.enlistAll(granted) && t.outboxAddsUp() && ok
		default:
			ok = false
		}
		if !ok || p.bad || len(p.rest) > 0 {
			r.damaged("a record is not what it should be")
		}
	}
}

// The flags of a root key in a snapshot. If none is set, their byte is left out.
const (
	rootKeyPerPartner = 1 << iota
	rootKeyKept
)

func (t *tables) readKey(p *parser) bool {
	k := Key{ID: uint32(p.atMost(math.MaxUint32)), Created: p.millis(), Sealed: bytes.Clone(p.text(snapshotRecord))}
	if len(p.rest) > 0 {
		flags := p.byte()
		if flags == 0 || flags > rootKeyPerPartner|rootKeyKept {
			return false
		}
		k.PerPartner, k.Kept = flags&rootKeyPerPartner != 0, flags&rootKeyKept != 0
	}
	if n := len(t.keys); n > 0 && t.keys[n-1].ID >= k.ID {
		return false
	}
	t.keys = append(t.keys, k)
	return true
}

func (t *tables) readNewest(p *parser) bool {
	once := t.newest == 0
	t.newest = uint32(p.atMost(VersionNewest))
	return once && t.newest >= VersionCores
}

func (t *tables) outboxAddsUp() bool {
	var sum uint64
	for _, p := range t.partners {
		if p.outbox > t.outbox {
			return false
		}
		sum += p.outbox
	}
	return sum == t.outbox
}

func (t *tables) readCounters(p *parser) {
	c := &t.counters
	for i := range c.finished {
		c.finished[i] = p.atMost(math.MaxInt64)
	}
	t.now = p.millis()
	c.idempotency, c.outbox = p.atMost(math.MaxInt64), p.atMost(math.MaxInt64)
	c.noticeSequence, c.references, c.dropped = p.atMost(math.MaxInt64), p.atMost(referenceMax), p.uint()
	c.stan, c.epoch = uint32(p.atMost(stanMax)), uint16(p.atMost(rrnEpochMax))
}

func (t *tables) readPartner(p *parser) bool {
	var record Partner
	record.ID = PartnerID(p.atMost(math.MaxUint32))
	record.OpenPaymentsMax, record.CreatesPerSecond = uint32(p.atMost(math.MaxUint32)), uint32(p.atMost(math.MaxUint32))
	record.PollsPerSecond = uint32(p.atMost(math.MaxUint32))
	flags := p.atMost(partnerDisabled | partnerHasSecret | partnerRequiresActivation | partnerLocked | partnerWithdrawn |
		partnerFinalWebhooks | partnerSymmetricWebhooks)
	record.FinalWebhooks, record.SymmetricWebhooks = flags&partnerFinalWebhooks != 0, flags&partnerSymmetricWebhooks != 0
	record.WebhooksDisabled, record.RequireActivation = flags&partnerDisabled != 0, flags&partnerRequiresActivation != 0
	outbox := p.atMost(math.MaxInt64)
	fingerprints, redirects, notifications := p.atMost(snapshotRecord), p.atMost(snapshotRecord), p.atMost(snapshotRecord)
	record.Name = p.string()
	for ; fingerprints > 0 && !p.bad; fingerprints-- {
		if b := p.bytes(32); len(b) == 32 {
			if _, taken := t.fingerprints[[32]byte(b)]; taken {
				return false
			}
			record.Fingerprints = append(record.Fingerprints, [32]byte(b))
		}
	}
	for ; redirects > 0 && !p.bad; redirects-- {
		record.RedirectURIs = append(record.RedirectURIs, p.string())
	}
	for ; notifications > 0 && !p.bad; notifications-- {
		record.NotificationURIs = append(record.NotificationURIs, p.string())
	}
	if flags&partnerHasSecret != 0 {
		record.WebhookSecretSealed = []byte(p.string())
		p.bad = p.bad || len(record.WebhookSecretSealed) == 0
	}
	if flags&partnerLocked != 0 {
		record.Lock = Block{p.millis(), p.string(), p.string()}
		p.bad = p.bad || record.Lock.At == 0
	}
	if len(p.rest) > 0 {
		record.DebitsPerSecond = uint32(p.atMost(math.MaxUint32))
		for len(p.rest) > 0 {
			currency := string(p.bytes(3))
			record.DebitMax = append(record.DebitMax, Money{int64(p.atMost(math.MaxInt64)), currency})
		}
		p.bad = p.bad || !record.hasExpress()
	}
	if n := len(t.partners); p.bad || record.ID == 0 || n > 0 && t.partners[n-1].ID >= record.ID {
		return false
	}
	stored := t.setPartner(record)
	stored.outbox, stored.withdrawn = outbox, flags&partnerWithdrawn != 0
	return true
}

func (t *tables) readDedup(p *parser) bool {
	id, verdict := p.bytes(len(CommandID{})), Verdict(p.byte())
	if p.bad || verdict >= verdicts || verdict == Full || verdict == NotUpgraded {
		return false
	}
	if _, twice := t.dedup.find(CommandID(id)); twice {
		return false
	}
	t.dedup.add(CommandID(id), verdict)
	return true
}

func (t *tables) readAccess(p *parser) bool {
	var r accessRecord
	r.flags = p.byte()
	r.id, r.epoch, r.signedIn, r.step = CustomerID(p.uint()), Epoch(p.uint()), p.millis(), int64(p.atMost(math.MaxInt64))
	for i := range r.last {
		r.failures[i] = p.byte()
		r.last[i] = p.millis()
	}
	if len(p.rest) > 0 {
		r.clickHistory = clickHistory{uint16(p.atMost(math.MaxUint16)), uint16(p.atMost(math.MaxUint16))}
		p.bad = p.bad || r.clickHistory == clickHistory{} || r.replaced > 0 && Epoch(r.replaced) >= r.epoch
	}
	last := CustomerID(0)
	if n := t.access.cells.used; n > 0 {
		last = t.access.cells.at(n).id
	}
	if p.bad || r.flags%flagGuess == flagBlocked || r.flags/flagGuess > r.failures[LaneOneTimeCode] && !r.removed() || r.id <= last {
		return false
	}
	t.removed += int(bit(r.removed()))
	if r.flags&flagBlocked != 0 {
		t.blocked++
	}
	t.access.add(&r)
	return true
}

// grantedRecord is a payment that was granted, for sorting by the order of the grants.
type grantedRecord struct {
	epoch     uint16
	reference uint64
	slot      uint32
	customer  CustomerID
}

func (t *tables) readOpen(p *parser, granted *[]grantedRecord) bool {
	r, text, ok := readRecord(p.rest)
	p.rest = nil
	partner := t.partnerIndex[r.partner]
	if _, twice := t.open.index[r.id]; !ok || twice || partner == nil || r.state.Final() || (r.state == StateReceived) != (r.reference == 0) {
		return false
	}
	slot := t.open.insert(&r, text)
	partner.open++
	if r.state != StateReceived {
		*granted = append(*granted, grantedRecord{r.epoch, r.reference, slot, r.customer})
	}
	return true
}

// enlistAll enlists the granted payments in the order of their grants.
func (t *tables) enlistAll(granted []grantedRecord) bool {
	slices.SortFunc(granted, func(a, b grantedRecord) int {
		return cmp.Or(cmp.Compare(a.epoch, b.epoch), cmp.Compare(a.reference, b.reference))
	})
	for i, g := range granted {
		if i > 0 && g.epoch == granted[i-1].epoch && g.reference == granted[i-1].reference {
			return false // a reference belongs to one payment
		}
		t.open.enlist(g.slot, g.customer)
	}
	return true
}

func (t *tables) readContradiction(p *parser) bool {
	var c Contradiction
	copy(c.Payment[:], p.bytes(len(c.Payment)))
	c.State, c.First, c.Last = State(p.byte()), p.millis(), p.millis()
	c.Times = uint32(p.atMost(math.MaxUint32))
	c.Said, c.ResponseCode = string(p.text(32)), string(p.text(32))
	if c.FromFile = len(p.rest) > 0; c.FromFile {
		c.Reference, c.Debited.Currency = string(p.text(rrnChars)), string(p.text(3))
		c.Debited.Minor = int64(p.atMost(math.MaxInt64))
	}
	if _, twice := t.contradictionIndex[c.key()]; twice {
		return false
	}
	t.addContradiction(c)
	return true
}
