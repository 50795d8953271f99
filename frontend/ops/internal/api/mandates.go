package api

import (
	"cmp"
	"fmt"
	"time"

	"netbank/frontend/money"
	"netbank/internal/timetext"
)

// Mandate is the answer of GET /api/v1/mandates/{mandate}. It contains no account number.
type Mandate struct {
	ID       string `json:"mandateId"`
	Partner  uint32 `json:"partner"`
	Customer uint64 `json:"customer,omitempty"` // missing: nobody has consented
	State    string `json:"state"`
	Status   string `json:"status"` // as partners see it
	Version  uint32 `json:"version"`
	EndedBy  string `json:"endedBy,omitempty"` // customer, partner or bank
	Payee    string `json:"payee"`
	// Agreement is the number of an imported mandate, to which the customer has consented elsewhere. Consented is then the time of the import.
	Agreement string `json:"agreement,omitempty"`

	Currency      string          `json:"currency"`
	DebitMaxMinor int64           `json:"debitMaxMinor"`
	Limits        []PeriodicLimit `json:"limits"`
	// Dates are written as YYYY-MM-DD, at the UTC offset.
	ValidFrom        string `json:"validFrom,omitempty"`
	FirstDay         string `json:"firstDay,omitempty"` // missing: nobody has consented
	ValidTo          string `json:"validTo"`
	UTCOffsetSeconds int32  `json:"utcOffsetSeconds"`

	// Times are the journal's, in milliseconds since 1970, like those of a Payment.
	Created   int64 `json:"createdMs"`
	Consented int64 `json:"consentedMs,omitempty"`
	Activated int64 `json:"activatedMs,omitempty"`
	LastUsed  int64 `json:"lastUsedMs,omitempty"`
	Ended     int64 `json:"endedMs,omitempty"`

	Activation     bool `json:"activation,omitempty"`     // it is in force only once the partner has activated it
	AccountRemoved bool `json:"accountRemoved,omitempty"` // the customer does not have the account at present
	Stale          bool `json:"stale,omitempty"`          // as last seen: no leader confirms it
}

// PeriodicLimit is a mandate's limit for a day, a week or a month.
type PeriodicLimit struct {
	Period    string `json:"period"`
	Alignment string `json:"alignment"` // calendar or consent
	Minor     int64  `json:"minor"`
	// Of the present period; only while the mandate is in force.
	LeftMinor *int64 `json:"leftMinor,omitempty"`
	LastDay   string `json:"lastDay,omitempty"`
}

// Mandates is the answer of GET /api/v1/customers/{name}/mandates.
type Mandates struct {
	Mandates []Mandate `json:"mandates"` // those in force or awaiting activation, oldest first
	Stale    bool      `json:"stale,omitempty"`
}

// RevokeRequest is the body of POST /api/v1/mandates/{mandate}/revoke.
type RevokeRequest struct {
	Reason string `json:"reason"`
}

// Amount formats an amount in the mandate's currency.
func (m *Mandate) Amount(minor int64) string { return AmountText(minor, m.Currency) }

func AmountText(minor int64, currency string) string {
	return currency + " " + money.Format(minor, currency)
}

// Fact is one line of a description for people.
type Fact struct{ What, Value string }

// Left returns what all periodic limits of a mandate in force allow now.
func (m *Mandate) Left() (minor int64) {
	for i, limit := range m.Limits {
		if limit.LeftMinor != nil && (i == 0 || *limit.LeftMinor < minor) {
			minor = *limit.LeftMinor
		}
	}
	return minor
}

// Facts describes the mandate for the command line.
func (m *Mandate) Facts() (all []Fact) {
	add := func(what, format string, args ...any) { all = append(all, Fact{what, fmt.Sprintf(format, args...)}) }
	add("Mandate", "%s", m.ID)
	if m.EndedBy == "" {
		add("State", "%s (%s)", m.State, m.Status)
	} else {
		add("State", "%s (%s), by the %s", m.State, m.Status, m.EndedBy)
	}
	add("Payee", "%s", m.Payee)
	add("Partner", "%d", m.Partner)
	if m.Customer != 0 {
		add("Customer", "%d", m.Customer)
	}
	consented := "Consented"
	if m.Agreement != "" {
		consented = "Imported"
		add("Agreement", "%s; the consent was given elsewhere", m.Agreement)
	}
	if m.AccountRemoved && m.Ended == 0 {
		add("Account", "the customer no longer has it, so debits are rejected")
	}
	add("Valid", "from %s to %s, at UTC%s", cmp.Or(m.FirstDay, m.ValidFrom, "the consent"), m.ValidTo, time.Time{}.In(time.FixedZone("", int(m.UTCOffsetSeconds))).Format("-07:00"))
	add("Each debit", "at most %s", m.Amount(m.DebitMaxMinor))
	for _, limit := range m.Limits {
		left := ""
		if limit.LeftMinor != nil {
			left = fmt.Sprintf("; %s left until the end of %s", m.Amount(*limit.LeftMinor), limit.LastDay)
		}
		add("Each "+limit.Period, "at most %s%s", m.Amount(limit.Minor), left)
	}
	for _, at := range []struct {
		what string
		ms   int64
	}{{"Created", m.Created}, {consented, m.Consented}, {"Activated", m.Activated}, {"Last used", m.LastUsed}, {"Ended", m.Ended}} {
		if at.ms != 0 {
			add(at.what, "%s", timetext.Format(time.UnixMilli(at.ms)))
		}
	}
	return all
}
