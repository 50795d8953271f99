package ops

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"netbank/cluster/journal"
)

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

// Lockable names what can be locked, by the journal's lanes.
var Lockable = [...]string{
	journal.LaneUnknownDevice: "password-new-device", journal.LaneKnownDevice: "password-known-device", journal.LaneOneTimeCode: "code",
}

func blockOf(id journal.CustomerID, username string, b *journal.Block) Block {
	return Block{uint64(id), username, timeOf(b.At), b.Operator, b.Reason}
}

// blocks lists the blocked customers, a page at a time.
func (p *port) blocks(w http.ResponseWriter, r *http.Request) {
	after := uint64(0)
	if text := r.URL.Query().Get("after"); text != "" {
		var err error
		if after, err = strconv.ParseUint(text, 10, 64); err != nil {
			failWith(w, &invalidRequest{fmt.Sprintf("after is %.40q", text), "give the number of a customer, as `next` of the previous answer does"})
			return
		}
	}
	page, more, all, err := p.Bank.Blocked(journal.CustomerID(after))
	if err != nil {
		fail(w, p.noJournal("the blocked customers"))
		return
	}
	out := Blocks{All: all, Blocks: make([]Block, 0, len(page))}
	for i := range page {
		out.Blocks = append(out.Blocks, blockOf(page[i].ID, page[i].Username, &page[i].Block))
	}
	if more {
		out.Next = uint64(page[len(page)-1].ID)
	}
	answer(w, http.StatusOK, out)
}

// customer tells whether a customer can sign in and confirm payments, and logs the look-up.
func (p *port) customer(w http.ResponseWriter, r *http.Request) {
	customer, ok := p.customerOf(w, r)
	if !ok {
		return
	}
	access, _, err := p.Bank.Access(customer.ID)
	var block journal.Block
	if err == nil {
		block, err = p.Bank.Block(customer.ID)
	}
	var mandates Mandates
	if err == nil {
		mandates, err = p.mandatesOf(customer.ID)
	}
	if err != nil {
		fail(w, *readFailed(err))
		return
	}
	now := p.Bank.Now()
	out := CustomerState{Customer: uint64(customer.ID), Username: customer.Username, Locks: []Lock{}, Session: access.InForce(access.Epoch, now), Mandates: mandates.Mandates}
	out.OldHash = customer.OldHash
	for _, limit := range customer.DailyLimits {
		out.DailyLimits = append(out.DailyLimits, DailyLimit{limit.Currency, limit.Minor, limit.Left(now)})
	}
	if block.At != 0 {
		b := blockOf(customer.ID, customer.Username, &block)
		out.Block = &b
	}
	if access.SignedIn != 0 {
		out.SignedIn = timeOf(access.SignedIn)
	}
	for lane, name := range Lockable {
		if until := access.Lanes[lane].LockedUntil(now); until != 0 {
			out.Locks = append(out.Locks, Lock{name, timeOf(until)})
		}
	}
	p.audit(r, "customer", "done", "customer", customer.ID)
	answer(w, http.StatusOK, out)
}
