package api

import "time"

// Customer is one line of an import of customers.
type Customer struct {
	ID              uint64    `json:"id"`
	Username        string    `json:"username"`
	Password        string    `json:"password,omitempty"`      // either this
	PasswordHash    string    `json:"passwordHash,omitempty"`  // or a PHC string
	ResetPassword   bool      `json:"resetPassword,omitempty"` // also in the place of one that the customer has chosen
	SamePerson      *bool     `json:"samePerson,omitempty"`    // as the one who has the id so far; nil: not said
	TOTP            string    `json:"totp,omitempty"`          // base32, RFC 4648; empty: no authenticator
	Phone           string    `json:"phone,omitempty"`         // E.164, where one-time codes are sent; empty: nowhere
	Name            string    `json:"name"`
	ReservedMessage string    `json:"reservedMessage"`
	Tier            uint32    `json:"tier"`
	Locale          string    `json:"locale"`
	Accounts        []Account `json:"accounts"`
}

// Account is one of a customer's accounts.
type Account struct {
	Number   string `json:"number"`
	Currency string `json:"currency"`
	Label    string `json:"label"`
	IBAN     string `json:"iban,omitempty"` // by which partners may name the account
}

// Imported is the result of an import.
type Imported struct {
	Imported int      `json:"imported"`
	Failed   int      `json:"failed"`
	Errors   []string `json:"errors,omitempty"`   // the first ten, or with ?allErrors ImportErrorsMax; in order, each with its line
	Warned   int      `json:"warned,omitempty"`   // how many warnings there are
	Warnings []string `json:"warnings,omitempty"` // about lines that are imported, but may not work as meant; as Errors
	// OldHashes is how many of the imported lines have the password hash of another system.
	OldHashes int `json:"oldHashes,omitempty"`
}

// Blocks is the answer of GET /api/v1/blocks.
type Blocks struct {
	All    int     `json:"all"`            // how many customers are blocked
	Blocks []Block `json:"blocks"`         // in the order of the customers' numbers
	Next   uint64  `json:"next,omitempty"` // the rest begins after this customer; missing: there is none
}

// Block says who has blocked a customer's online access, when and why.
type Block struct {
	Customer uint64    `json:"customer"`
	Username string    `json:"username"`
	Since    time.Time `json:"since"`
	Operator string    `json:"operator"`
	Reason   string    `json:"reason"`
}

// CustomerState is the answer of GET /api/v1/customers/{name}: whether the customer can sign in and confirm payments.
type CustomerState struct {
	Customer    uint64       `json:"customer"`
	Username    string       `json:"username"`
	Block       *Block       `json:"block,omitempty"`    // missing: not blocked
	Locks       []Lock       `json:"locks"`              // after wrong attempts
	SignedIn    time.Time    `json:"signedIn,omitzero"`  // when the newest session began
	Session     bool         `json:"session,omitempty"`  // it has not been ended
	Mandates    []Mandate    `json:"mandates,omitempty"` // those in force
	DailyLimits []DailyLimit `json:"dailyLimits,omitempty"`
	OldHash     bool         `json:"oldHash,omitempty"` // the password still has the hash of another system
}

// DailyLimit is a customer's own limit on the payments and debits of one day.
type DailyLimit struct {
	Currency  string `json:"currency"`
	Minor     int64  `json:"minor"`
	LeftMinor int64  `json:"leftMinor"` // today
}

// Lock is what is refused for a while after too many wrong attempts.
type Lock struct {
	What  string    `json:"what"` // one of Lockable
	Until time.Time `json:"until"`
}

// CustomerRequest is the body of POST /api/v1/customers/{name}/reset-factors, /block and /unblock.
type CustomerRequest struct {
	Reason string `json:"reason"`
}

// Unlocked is the answer of POST /api/v1/customers/{name}/unlock.
type Unlocked struct {
	Result  string `json:"result"`
	Blocked bool   `json:"blocked,omitempty"` // operators have blocked the customer, who still cannot sign in
}
