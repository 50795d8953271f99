package api

import "encoding/json"

// Agreement is a line of a file of mandates. Amounts are decimal, in the currency.
type Agreement struct {
	Customer        uint64 `json:"customer"`
	Account         string `json:"account"`
	Agreement       string `json:"agreement"`
	Partner         uint32 `json:"partner"`
	CreditorAccount string `json:"creditorAccount"`
	CreditorName    string `json:"creditorName"`
	Currency        string `json:"currency"`
	DebitMax        string `json:"debitMax"`
	DayLimit        string `json:"dayLimit"`
	WeekLimit       string `json:"weekLimit,omitempty"`
	MonthLimit      string `json:"monthLimit,omitempty"`
	ValidFrom       string `json:"validFrom,omitempty"`
	ValidTo         string `json:"validTo"`
	NotificationURI string `json:"notificationURI,omitempty"`
	Status          string `json:"status,omitempty"` // in the bank's old system; it must mean in force
}

// ImportLink is a journal.ImportLink.
type ImportLink struct {
	Count  uint32 `json:"count"`
	Digest string `json:"digest"` // 64 hexadecimal digits
}

// MandateImportRequest is the body of POST /api/v1/mandate-imports.
type MandateImportRequest struct {
	File   ImportLink `json:"file"`
	Reason string     `json:"reason"`
}

// MandatePage is the body of POST /api/v1/mandate-imports/pages.
type MandatePage struct {
	File  ImportLink        `json:"file"`
	Lines []json.RawMessage `json:"lines"` // each an Agreement
	Rest  ImportLink        `json:"rest"`
}

// ImportedMandates is the answer to a MandatePage.
type ImportedMandates struct {
	Lines []ImportedMandate `json:"lines"` // in the order of the page
}

// ImportedMandate says how one agreement stands.
type ImportedMandate struct {
	Agreement string `json:"agreement"`
	Partner   uint32 `json:"partner"`
	ID        string `json:"mandateId,omitempty"` // missing if it is rejected
	Status    string `json:"status,omitempty"`    // the same; otherwise new (only in a dry run), in-force or ended
	Error     string `json:"error,omitempty"`
	Blocked   bool   `json:"blocked,omitempty"`   // its customer is blocked or frozen
	Shortened bool   `json:"shortened,omitempty"` // it runs longer than a mandate may, so its mandate ends earlier
}
