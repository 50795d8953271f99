package journal

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// An import of mandates is too large for one command, so it comes in pages that form a hash chain: each page names the
// ImportLink of those after it. Operators allow the link of the whole file, and the journal takes only the pages that lead
// on from there. So what two operators have agreed to is exactly what can be imported.

// Bounds of an import of mandates. Like Limits, they are part of the algorithm.
const (
	AgreementsMax     = 256 // agreements in one page of an import
	AgreementBytesMax = 64  // the number of an agreement
	ImportsMax        = 100 // files of mandates whose import is allowed at one time
	ImportLifetime    = day // how long the import of a file of mandates stays allowed
)

// VerbImportMandates is the audit event that allows the import of a file.
const VerbImportMandates = "import-mandates"

// ImportLink stands for a page of an import and all pages after it. The zero value follows the last page.
type ImportLink struct {
	Count  uint32 // of their agreements
	Digest [sha256.Size]byte
}

// PageLink returns the link of a page by itself, for Then.
func PageLink(page []*command.Agreement) ImportLink {
	var b []byte
	for _, a := range page {
		for _, v := range [...]int64{
			int64(a.GetCustomer()), int64(a.GetPartner()), int64(a.GetValidFrom()), int64(a.GetValidTo()),
			a.GetDebitMax(), a.GetDayLimit(), a.GetWeekLimit(), a.GetMonthLimit(),
		} {
			b = binary.AppendVarint(b, v)
		}
		for _, text := range [...]string{
			a.GetNumber(), a.GetDebtorAccount(), a.GetCurrency(), a.GetCreditorAccount(), a.GetCreditorName(), a.GetNotificationUri(),
		} {
			b = appendText(b, text)
		}
	}
	return ImportLink{uint32(len(page)), sha256.Sum256(b)}
}

// Then joins the link of one page and that of the pages after it.
func (l ImportLink) Then(rest ImportLink) ImportLink {
	return ImportLink{l.Count + rest.Count, sha256.Sum256(append(l.Bytes(), rest.Bytes()...))}
}

// Bytes returns the link as commands have it.
func (l ImportLink) Bytes() []byte {
	return append(binary.BigEndian.AppendUint32(nil, l.Count), l.Digest[:]...)
}

const importLinkBytes = 4 + sha256.Size

func linkOf(b []byte) (l ImportLink, ok bool) {
	if len(b) != importLinkBytes {
		return l, false
	}
	return ImportLink{binary.BigEndian.Uint32(b), [sha256.Size]byte(b[4:])}, true
}

// importedIDsFrom is 2025-01-01. The ids of imported mandates have a time in the 200 days from then: before every payment, and
// recent enough for a ShortID.
const importedIDsFrom = 1_735_689_600_000

// ImportedID returns the id of the mandate for an agreement. It depends on the number alone, so that partners keep their ids
// when a file is imported again after a restore. Letter case and leading zeros, which spreadsheets drop, do not count.
func ImportedID(number string) MandateID {
	plain := []byte(strings.TrimLeft(number, "0"))
	for i, c := range plain {
		if 'a' <= c && c <= 'z' { // Unicode's tables change with Go's version
			plain[i] -= 'a' - 'A'
		}
	}
	sum := sha256.Sum256(append([]byte("netbank agreement v1"), plain...))
	return NewPaymentID(importedIDsFrom+Millis(binary.BigEndian.Uint64(sum[16:])>>30), Key16(sum[:16]), binary.BigEndian.Uint16(sum[24:]))
}

// AgreementStatus says how an agreement stands to the journal.
type AgreementStatus uint8

// The states of an agreement. Those after AgreementEnded say why it is not imported.
const (
	AgreementNew           AgreementStatus = iota // it can be imported
	AgreementInForce                              // it is imported, with these terms
	AgreementEnded                                // its number was imported, and that mandate has ended
	AgreementDiffers                              // its number is in force with other terms
	AgreementMalformed                            // a field is out of range
	AgreementNoPartner                            // there is no such partner
	AgreementPartnerLocked                        // the partner is locked
	AgreementAboveDebitMax                        // its largest debit is above the partner's
	AgreementUnknownURI                           // the partner has not registered its notification URI
	AgreementNoCustomer                           // there is no such customer, or the customer was removed
	AgreementNoAccount                            // the customer has no such account in the currency
	AgreementLastDay                              // its last day is over, or its first is more than MandateMonthsMax away
	AgreementTooMany                              // the customer has Limits.MandatesOfOne
	AgreementFull                                 // the bank has Limits.Mandates
)

func appendAgreementKey(to []byte, id MandateID) []byte {
	return append(append(to, keyAgreement), id[:]...)
}

// latestEnd returns the last day of the longest mandate that can be imported on a day.
func latestEnd(imported Day) Day { return min(imported.AddMonths(MandateMonthsMax), dayMax-2) }

// termsIn returns the terms of an agreement that is imported on a day. One that runs longer than a mandate may is cut short.
func termsIn(a *command.Agreement, imported Day) Terms {
	return Terms{
		DebitMax: a.DebitMax, ValidFrom: Day(a.ValidFrom), ValidTo: min(Day(a.ValidTo), latestEnd(imported)),
		Limits: [Periods]PeriodicLimit{
			{Minor: a.DayLimit, Calendar: true}, {Minor: a.WeekLimit, Calendar: a.WeekLimit != 0}, {Minor: a.MonthLimit, Calendar: a.MonthLimit != 0},
		},
	}
}

// Agreement returns what an import would make of an agreement now, on the bank's calendar.
func (m *Machine) Agreement(a *command.Agreement, offset UTCOffset) AgreementStatus {
	if !m.limits.wellFormedAgreement(a) {
		return AgreementMalformed
	}
	id := ImportedID(a.Number)
	if slot, live := m.mandates.index[id]; live {
		return m.mandates.compare(slot, a, m.now)
	}
	if m.has(appendAgreementKey(nil, id)) {
		return AgreementEnded
	}
	partner, today := m.partnerIndex[PartnerID(a.Partner)], DayOf(m.now, offset)
	customer, known := m.record(CustomerID(a.Customer))
	switch {
	case partner == nil:
		return AgreementNoPartner
	case partner.locked():
		return AgreementPartnerLocked
	case a.DebitMax > partner.DebitMaxIn(a.Currency):
		return AgreementAboveDebitMax
	case a.NotificationUri != "" && !slices.Contains(partner.NotificationURIs, a.NotificationUri):
		return AgreementUnknownURI
	case !known:
		return AgreementNoCustomer
	case !slices.ContainsFunc(customer.Accounts, func(own Account) bool { return own.Number == a.DebtorAccount && own.Currency == a.Currency }):
		return AgreementNoAccount
	case Day(a.ValidTo) < today || Day(a.ValidFrom) > latestEnd(today):
		return AgreementLastDay
	case len(m.mandates.of(customer.ID)) >= m.limits.MandatesOfOne:
		return AgreementTooMany
	case len(m.mandates.index) >= m.limits.Mandates:
		return AgreementFull
	}
	return AgreementNew
}

func (l *Limits) wellFormedAgreement(a *command.Agreement) bool {
	return a != nil && visible(a.Number, 1, AgreementBytesMax) && validCurrency(a.Currency) && 0 <= a.ValidFrom && a.ValidFrom <= a.ValidTo &&
		visible(a.DebtorAccount, 1, l.AccountBytes) && visible(a.CreditorAccount, 1, l.AccountBytes) && readable(a.CreditorName, 1, l.NameRunes) &&
		visible(a.NotificationUri, 0, l.URIBytes) && min(a.DebitMax, a.DayLimit) >= 1 && min(a.WeekLimit, a.MonthLimit) >= 0 &&
		max(a.DebitMax, a.DayLimit, a.WeekLimit, a.MonthLimit) <= l.AmountMinorMax
}

// compare returns how an agreement stands to the mandate that has its number.
func (t *mandateTable) compare(slot uint32, a *command.Agreement, now Millis) AgreementStatus {
	have := t.mandate(slot)
	terms := termsIn(a, DayOf(have.Created, have.Offset))
	want := Mandate{
		ID: have.ID, Partner: PartnerID(a.Partner), Terms: terms, Currency: a.Currency, CreditorAccount: a.CreditorAccount, CreditorName: a.CreditorName,
	}
	switch {
	case have.StatusAt(now).Final():
		return AgreementEnded
	case have.TermsHash() != want.TermsHash(), have.Customer != CustomerID(a.Customer), have.DebtorAccount != a.DebtorAccount,
		have.NotificationURI != a.NotificationUri:
		return AgreementDiffers
	}
	return AgreementInForce
}

// permission lets a file of mandates be imported.
type permission struct {
	until    Millis
	due      ImportLink // the next page
	approver string     // stored from VersionRevisions on
}

func importKey(file ImportLink) []byte { return append([]byte{keyImport}, file.Bytes()...) }

func (m *Machine) putImport(file ImportLink, p permission) {
	until := binary.BigEndian.AppendUint64(nil, uint64(p.until))
	m.set(importKey(file), slices.Concat(until, p.due.Bytes(), []byte(p.approver)))
}

func readImport(value []byte) (p permission) {
	if len(value) >= 8+importLinkBytes {
		p.until = Millis(binary.BigEndian.Uint64(value))
		p.due, _ = linkOf(value[8 : 8+importLinkBytes])
		p.approver = string(value[8+importLinkBytes:])
	}
	return p
}

func (m *Machine) importOf(file ImportLink) (p permission) {
	if _, err := m.store.Get(importKey(file), func(value []byte) { p = readImport(value) }); err != nil {
		m.fail(err)
	}
	return p
}

// importsWith returns the files whose stored permissions match.
func (m *Machine) importsWith(match func(permission) bool) (files []ImportLink) {
	err := m.store.Scan([]byte{keyImport}, []byte{keyImport + 1}, func(key, value []byte) bool {
		if match(readImport(value)) {
			file, _ := linkOf(key[1:])
			files = append(files, file)
		}
		return true
	})
	if err != nil {
		m.fail(err)
	}
	return files
}

// ImportAllowed returns until when a file may be imported. That is 0, or in the past, if it may not.
func (m *Machine) ImportAllowed(file ImportLink) Millis { return m.importOf(file).until }

// ImportsAllowedBy returns the files of mandates that may be imported because an operator has approved them.
func (m *Machine) ImportsAllowedBy(approver string, now Millis) []ImportLink {
	return m.importsWith(func(p permission) bool { return p.approver == approver && now < p.until })
}

// allowImport lets one file be imported for ImportLifetime, any number of times. Full means that ImportsMax are allowed.
func (m *Machine) allowImport(c *command.AllowImport, out *Result) {
	file, ok := linkOf(c.GetFile())
	if !ok || file.Count == 0 || !m.signed(c.Reason, c.Operator) {
		out.Verdict = BadCommand
		return
	}
	act := Act{Verb: VerbImportMandates, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason)}
	act.Detail = fmt.Sprintf("agreements %d, digest %x", file.Count, file.Digest)
	if allowed := m.importsWith(func(p permission) bool { return m.now < p.until }); len(allowed) >= ImportsMax {
		out.Verdict = Full
		return
	}
	if m.awaitApproval(&act, out) {
		return
	}
	for _, expired := range m.importsWith(func(p permission) bool { return p.until <= m.now }) {
		m.delete(importKey(expired))
	}
	m.needs(VersionArchive)
	p := permission{until: m.now + ImportLifetime, due: file}
	if act.Approver != "" && m.version >= VersionRevisions {
		m.needs(VersionRevisions)
		p.approver = act.Approver
	}
	m.putImport(file, p)
	m.audit(act)
}

// importMandates puts the new agreements of a page into force, and passes over the others. NotAllowed means that the file is not
// allowed, and ConsentDiffers that the page is neither its first nor the one that is due.
func (m *Machine) importMandates(c *command.ImportMandates, out *Result) {
	file, hasFile := linkOf(c.GetFile())
	rest, hasRest := linkOf(c.GetRest())
	if !hasFile || !hasRest || len(c.Page) > AgreementsMax || int64(rest.Count) > int64(m.limits.Mandates) || !UTCOffset(c.UtcOffsetS).valid() {
		out.Verdict = BadCommand
		return
	}
	offset, link := UTCOffset(c.UtcOffsetS), PageLink(c.Page).Then(rest)
	switch p := m.importOf(file); {
	case p.until <= m.now:
		out.Verdict = NotAllowed
	case link != file && link != p.due:
		out.Verdict = ConsentDiffers
	default:
		p.due = rest
		m.putImport(file, p)
		for _, a := range c.Page {
			if m.Agreement(a, offset) == AgreementNew && (m.version >= VersionDecisions || Day(a.ValidTo) <= latestEnd(DayOf(m.now, offset))) {
				m.importMandate(a, offset)
			}
		}
	}
}

// importMandate records no Change and no Notice: neither the customer nor the partner is told of a consent that they know.
func (m *Machine) importMandate(a *command.Agreement, offset UTCOffset) {
	access, _ := m.Access(CustomerID(a.Customer))
	r := mandateRecord{
		id: ImportedID(a.Number), Terms: termsIn(a, DayOf(m.now, offset)), partner: PartnerID(a.Partner), status: MandateInForce, version: 1,
		currency: [3]byte([]byte(a.Currency)),
		created:  m.now, changed: m.now, consented: m.now, customer: CustomerID(a.Customer), sessionEpoch: access.Epoch,
	}
	r.Offset, r.FirstDay = offset, max(DayOf(m.now, offset), r.ValidFrom)
	r.debtor.length = uint8(copy(r.debtor.chars[:], a.DebtorAccount))
	m.text = appendText(appendText(appendText(appendText(m.text[:0], a.CreditorAccount), a.CreditorName), a.NotificationUri), a.Number)
	m.mandates.chain(m.mandates.insert(&r, m.text))
	m.set(m.dueKey(r.expires(), r.id), nil)
	m.set(appendAgreementKey(nil, r.id), nil)
	m.emitMandate(&r, "imported")
}

// has is get for callers outside Apply too.
func (m *Machine) has(key []byte) bool {
	found, err := m.store.Get(key, func([]byte) {})
	if err != nil {
		m.fail(err)
	}
	return found
}
