package journal

// SecurityNotice is what the message about an event needs, and the journal may no longer have when it is sent.
type SecurityNotice struct {
	PhoneSealed []byte // as before the event, so a replaced phone is told
	Locale      string
	Passkey     string // the name of one that was removed
}

// SecurityNotice returns false unless a phone is to be told of the event: it has changed a customer's access, or ended an accepted
// payment unpaid.
func (e *Event) SecurityNotice() (SecurityNotice, bool) {
	if e.notice == "" {
		return SecurityNotice{}, false
	}
	p := parser{rest: []byte(e.notice)}
	n := SecurityNotice{p.text(storedTextMax), p.string(), p.string()}
	return n, !p.bad
}

// emitNotice records an event of which its customer is told. Call it before the record gets another phone.
func (m *Machine) emitNotice(e *Event, passkey string) {
	if m.version >= VersionDecisions { // earlier coordinators could not read the event
		m.attachNotice(e, passkey)
	}
	m.emit(e)
}

func (m *Machine) attachNotice(e *Event, passkey string) {
	if c, _ := m.record(e.Customer); len(c.PhoneSealed) > 0 {
		e.notice = string(appendText(appendText(appendText(nil, string(c.PhoneSealed)), c.Locale), passkey))
	}
}
