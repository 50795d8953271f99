package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
)

const (
	openingBalance = 100_000_000 // minor units

	blockedAccount = "9999000000000005"
	missingAccount = "9999000000000014"
	emptyAccount   = "9999000000000051"
)

// The states of a reference.
const (
	debited  = "debited"
	refunded = "refunded"
	declined = "declined"
	reversed = "reversed"
	voided   = "voided" // its reversal came first
)

// currency is an entry of ISO 4217.
type currency struct {
	numeric, code string
	decimals      int
}

var currencies = []currency{{"156", "CNY", 2}, {"344", "HKD", 2}, {"392", "JPY", 0}, {"414", "KWD", 3}, {"826", "GBP", 2}, {"840", "USD", 2}, {"978", "EUR", 2}}

// findCurrency finds a currency by either of its codes.
func findCurrency(code string) (currency, bool) {
	for _, c := range currencies {
		if c.numeric == code || c.code == code {
			return c, true
		}
	}
	return currency{}, false
}

type account struct {
	Number   string `json:"number"`
	Currency string `json:"currency"` // empty: any
	Opening  int64  `json:"balanceMinor"`
	Limit    int64  `json:"debitLimitMinor"` // of one debit; 0: none
}

// entry is what the book knows of a reference.
type entry struct {
	Reference    string `json:"reference"`
	PaymentID    string `json:"paymentId"` // only on wires that carry it
	Status       string `json:"status"`
	Code         string `json:"code"` // the first answer
	Account      string `json:"account"`
	Minor        int64  `json:"minor"` // as requested
	DebitedMinor int64  `json:"debitedMinor"`
	Currency     string `json:"currency"`
	PayeeAccount string `json:"payeeAccount"`
	PayeeName    string `json:"payeeName"`
	Original     string `json:"original"` // how a reversal must name the debit
	Debits       int    `json:"debits"`   // postings
	Credits      int    `json:"credits"`  // reversal postings; of a refund they take its money back

	RefundOf      string `json:"refundOf,omitempty"` // the reference of a refund's original
	RefundedMinor int64  `json:"refundedMinor,omitempty"`
	Refunds       int    `json:"refunds,omitempty"` // postings
}

// net is what the entry's postings took from its account.
func (e *entry) net() int64 {
	return int64(e.Debits-e.Credits)*e.DebitedMinor - int64(e.Refunds-e.Credits)*e.RefundedMinor
}

// record is a line of the book's file: an account, or the new state of an entry.
type record struct {
	Account *account `json:"account,omitempty"`
	Entry   *entry   `json:"entry,omitempty"`
}

// book is guarded by the host's lock.
type book struct {
	file     *os.File
	accounts map[string]account
	spent    map[string]int64 // by account
	entries  map[string]entry // by reference

	refunded   map[string]int64  // by the reference of the original
	byElements map[string]string // references, by entry.Original
}

func openBook(path string) (*book, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	b := &book{file: file, accounts: map[string]account{}, spent: map[string]int64{}, entries: map[string]entry{}}
	b.refunded, b.byElements = map[string]int64{}, map[string]string{}
	if err := b.replay(); err != nil {
		file.Close()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return b, nil
}

func (b *book) replay() error {
	text, err := io.ReadAll(b.file)
	if err != nil {
		return err
	}
	// A line without its end was being written at a kill, and was never answered.
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	for line := range bytes.Lines(text) {
		var r record
		if err := json.Unmarshal(line, &r); err != nil {
			return err
		}
		b.apply(r)
	}
	return b.file.Truncate(int64(len(text)))
}

// write appends a record and applies it. It does not sync: the book has to survive the process, not the machine.
func (b *book) write(r record) {
	if err := json.NewEncoder(b.file).Encode(r); err != nil {
		log.Fatal("testhost: writing the book: ", err)
	}
	b.apply(r)
}

func (b *book) apply(r record) {
	if r.Account != nil {
		b.accounts[r.Account.Number] = *r.Account
	}
	if e := r.Entry; e != nil {
		before := b.entries[e.Reference]
		b.spent[e.Account] += e.net() - before.net()
		b.entries[e.Reference] = *e
		if e.RefundOf != "" {
			b.refunded[e.RefundOf] -= e.net() - before.net()
		} else if e.Original != "" {
			b.byElements[e.Original] = e.Reference
		}
	}
}

func (b *book) account(number string) (a account, exists bool) {
	if a, ok := b.accounts[number]; ok {
		return a, true
	}
	if number == emptyAccount {
		return account{Number: number}, true
	}
	return account{Number: number, Opening: openingBalance}, number != missingAccount
}

func (b *book) balance(a account) int64 { return a.Opening - b.spent[a.Number] }
