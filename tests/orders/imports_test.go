//go:build !race

package orders

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// file is the history of one line of a nightly file. An edit stays in it, whether or not the bank takes it.
type file[Line customerLine | partnerLine] struct {
	first, previous, present Line
	applied                  Line // the last that the bank has taken
}

// next returns the line for an import, to be edited.
func (f *file[Line]) next(way string) *Line {
	switch way {
	case "unchanged":
	case "stale":
		f.previous, f.present = f.present, f.previous
	case "first":
		f.previous, f.present = f.present, f.first
	default:
		f.previous = f.present
	}
	return &f.present
}

// imported are the credentials in a customer's line.
var imported = [...]struct {
	kind         kind
	field, reset string
}{{password, "password", "resetPassword"}, {authenticator, "totp", "resetTotp"}, {phone, "phone", "resetPhone"}}

type customerLine struct {
	person           int // who it really is, which the bank is not told
	name, message    int
	credentials      [len(imported)]right
	resets           [len(imported)]bool
	accounts         []right
	tier, samePerson string // JSON; empty: left out
}

type partnerLine struct {
	certificates, uris []right
	debitMax           string // empty: left out
}

func (s *sequence) importFirstLines() {
	c := customerLine{tier: "1"}
	s.newPerson(&c)
	for _, r := range c.credentials {
		s.current[r.kind] = r
	}
	p := partnerLine{[]right{s.invent(certificate)}, []right{s.invent(redirectURI)}, "1000.00"}
	s.customerFile, s.partnerFile = file[customerLine]{c, c, c, c}, file[partnerLine]{p, p, p, p}
	if !s.importCustomer("unchanged") || !s.importPartner("unchanged") {
		s.T.Fatal(s)
	}
}

// rename leaves nothing by which the bank could recognise the person.
func (s *sequence) rename(l *customerLine) {
	l.accounts = []right{s.invent(account)}
	l.name = l.accounts[0].n
}

func (s *sequence) newPerson(l *customerLine) {
	s.rename(l)
	l.person = l.name
	for i, c := range imported {
		l.credentials[i] = s.invent(c.kind)
	}
}

func (s *sequence) usernameIn(l customerLine) string { return fmt.Sprintf("user%dx%d", s.id, l.name) }
func (s *sequence) username() string                 { return s.usernameIn(s.customerFile.applied) }

func (s *sequence) importCustomer(way string) bool {
	l := s.customerFile.next(way)
	for i, c := range imported {
		switch {
		case way == string(c.kind):
			l.credentials[i] = s.invent(c.kind)
		case way == "reset-"+string(c.kind):
			l.credentials[i], l.resets[i] = s.invent(c.kind), true
		case way == "no-"+string(c.kind):
			l.credentials[i].n = 0
		case way == "corrected" && c.kind != password:
			l.credentials[i] = s.current[c.kind]
		case way == "resets":
			l.resets[i] = true
		case way == "tidy":
			l.resets[i], l.samePerson = false, ""
		}
	}
	switch way {
	case "account":
		l.accounts = []right{l.accounts[0], s.invent(account)}
	case "tier":
		l.tier = other(l.tier, "1", "0")
	case "no-tier":
		l.tier = ""
	case "message":
		l.message++
	case "renamed":
		l.name += 100
	case "same-person":
		s.rename(l)
		l.samePerson = "true"
	case "other-person":
		s.newPerson(l)
		l.samePerson = "false"
	case "unmarked-person":
		s.newPerson(l)
	}
	return s.sendCustomer(*l)
}

func other(present, a, b string) string {
	if present == a {
		return b
	}
	return a
}

// field returns a field of JSON after a comma, or nothing if it has no value.
func field(name, value string) string {
	if value == "" || value == `""` {
		return ""
	}
	return fmt.Sprintf(",%q:%s", name, value)
}

const accountFormat = `{"number":%q,"currency":"CNY"}`

// list returns an array of JSON.
func (s *sequence) list(format string, rights []right) string {
	var items []string
	for _, r := range rights {
		items = append(items, fmt.Sprintf(format, s.values[r]))
	}
	return "[" + strings.Join(items, ",") + "]"
}

func (l customerLine) grants() []right {
	if l.tier == "1" {
		return l.accounts
	}
	return append([]right{tier0}, l.accounts...)
}

func (s *sequence) sendCustomer(l customerLine) bool {
	text := fmt.Sprintf(`,"username":%q,"name":"Wang %d","reservedMessage":"moon %d","locale":"en"`, s.usernameIn(l), l.name, l.message) +
		field("accounts", s.list(accountFormat, l.accounts)) + field("tier", l.tier) + field("samePerson", l.samePerson)
	last := s.customerFile.applied
	held := slices.Clone(last.grants())
	for i, c := range imported {
		held = append(held, s.current[c.kind])
		if text += field(c.field, strconv.Quote(s.values[l.credentials[i]])); l.resets[i] {
			text += field(c.reset, "true")
		}
	}
	granted := slices.DeleteFunc(append(l.credentials[:], l.grants()...), func(r right) bool { return slices.Contains(held, r) })
	said, ok := s.importLine("customers", s.id, text, granted, func() { s.sendCustomer(l) })
	if !ok {
		return false
	}
	s.customerFile.applied = l
	// The bank must believe a new samePerson, even a wrong one, but not one that was left over.
	otherPerson := l.person != last.person
	if l.samePerson != "" && l.samePerson != last.samePerson {
		otherPerson = l.samePerson == "false" && l.name != last.name
	}
	if otherPerson {
		s.revokeAll(passkey, mandate, session, resetCode, supportCode)
		s.endLockOuts()
	}
	for i, c := range imported {
		replaced := strings.Contains(said, string(c.kind)+"s replaced: 1")
		if r := l.credentials[i]; (replaced || otherPerson) && r != s.current[c.kind] {
			s.withdraw(s.current[c.kind], !otherPerson && (l.resets[i] || len(s.blocks) > 0))
			s.reinstate(r)
			s.current[c.kind] = r
			s.revokeAll(session)
		}
	}
	return true
}

// shareAccount imports a new customer who has this customer's account.
func (s *sequence) shareAccount(string) bool {
	id := 1000 + int(s.newKey(0))
	text := fmt.Sprintf(`,"username":"other%d","name":"Li","password":"herons-by-the-lake","phone":"+8613900000000","tier":1`, id) +
		field("accounts", s.list(accountFormat, s.customerFile.applied.accounts))
	_, ok := s.importLine("customers", id, text, nil, nil)
	if ok && s.approval {
		s.report(&violation{ruleApproval, "new customer", "a new customer has another's account"})
	}
	return ok
}

func (s *sequence) importPartner(way string) bool {
	l := s.partnerFile.next(way)
	switch way {
	case "replaced":
		l.certificates = []right{s.invent(certificate)}
	case "added":
		l.certificates = append([]right{s.invent(certificate)}, l.certificates...)
	case "no-certificate":
		l.certificates = nil
	case "uri":
		l.uris = []right{l.uris[0], s.invent(redirectURI)}
	case "debit-max":
		l.debitMax = other(l.debitMax, aboveDebitMax.amount(), "1000.00")
	case "no-debit-max":
		l.debitMax = ""
	}
	return s.sendPartner(*l)
}

func (l partnerLine) grants() []right {
	rights := slices.Concat(l.certificates, l.uris)
	if l.debitMax != aboveDebitMax.amount() {
		rights = append(rights, highDebitMax)
	}
	return rights
}

func (s *sequence) sendPartner(l partnerLine) bool {
	text := `,"name":"Shop"` + field("fingerprints", s.list("%q", l.certificates)) + field("redirectURIs", s.list("%q", l.uris))
	if l.debitMax != "" {
		text += field("debitMax", `[{"currency":"CNY","amount":"`+l.debitMax+`"}]`)
	}
	last := s.partnerFile.applied
	granted := slices.DeleteFunc(l.grants(), func(r right) bool { return slices.Contains(last.grants(), r) })
	if _, ok := s.importLine("partners", s.id, text, granted, func() { s.sendPartner(l) }); !ok {
		return false
	}
	if len(s.locks) > 0 && len(last.certificates) == 0 { // such a partner gets none, as the output says
		l.certificates = nil
	}
	s.partnerFile.applied = l
	for _, r := range l.certificates {
		s.reinstate(r)
	}
	for _, r := range last.certificates {
		if !slices.Contains(l.certificates, r) {
			s.withdraw(r, len(s.locks) > 0)
		}
	}
	return true
}

// importLine imports a file of one line, which grants some rights that are not held now.
func (s *sequence) importLine(what string, id int, fields string, granted []right, repeat func()) (said string, applied bool) {
	path, line := filepath.Join(s.dir, what), fmt.Sprintf(`{"id":%d%s}`, id, fields)
	s.must(os.WriteFile(path, []byte(line+"\n"), 0o600))
	s.note(line)
	said, ok := s.command(operator, what, "import", path, "--reason=nightly")
	s.propose(granted)
	meaning := strings.Replace(line, field("tier", "0"), "", 1)
	if s.awaits(said, request{approved: func() { s.approvedLines[meaning] = true }, repeat: repeat}) || !ok {
		return said, false
	}
	if s.approvedLines[meaning] {
		delete(s.approvedLines, meaning)
		s.permit(granted)
	}
	return said, true
}
