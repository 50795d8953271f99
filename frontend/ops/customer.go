package ops

import (
	"net/http"
	"strconv"
	"strings"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// Lockable names what can be locked, by the journal's lanes.
var Lockable = [...]string{
	journal.LaneUnknownDevice: "password-new-device", journal.LaneKnownDevice: "password-known-device", journal.LaneOneTimeCode: "code",
}

func blockOf(id journal.CustomerID, username string, b *journal.Block) Block {
	return Block{Customer: uint64(id), Username: username, Since: timeOf(b.At), Operator: b.Operator, Reason: b.Reason}
}

// eachBlock returns all blocks of a customer.
func (p *port) eachBlock(id journal.CustomerID, username string, summary journal.Block) (all []Block) {
	for _, b := range p.blocksOf(id, summary).Blocks {
		all = append(all, Block{Customer: uint64(id), Username: username, Since: timeOf(journal.Millis(b.AtMs)), Operator: b.Operator, Reason: b.Reason, Number: b.Number})
	}
	return all
}

// blocks lists the blocks of all customers, a page at a time.
func (p *port) blocks(w http.ResponseWriter, r *http.Request) {
	after := uint64(0)
	if text := r.URL.Query().Get("after"); text != "" {
		var err error
		if after, err = strconv.ParseUint(text, 10, 64); err != nil {
			failWith(w, api.Invalid("problem.after", "value", api.Quote(text)))
			return
		}
	}
	page, more, all, err := p.Bank.Blocked(journal.CustomerID(after))
	if err != nil {
		fail(w, p.noJournal("subject.blocks"))
		return
	}
	out := Blocks{All: all, Blocks: make([]Block, 0, len(page))}
	for i := range page {
		each := p.eachBlock(page[i].ID, page[i].Username, page[i].Block)
		if len(out.Blocks)+len(each) > cluster.BlockedPage {
			page, more = page[:i], true
			break
		}
		out.Blocks = append(out.Blocks, each...)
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
		fail(w, readFailed(err))
		return
	}
	now := p.Bank.Now()
	out := CustomerState{Customer: uint64(customer.ID), Username: customer.Username, Locks: []Lock{}, Session: access.InForce(access.Epoch, now), Mandates: mandates.Mandates}
	out.OldHash, out.Protected = customer.OldHash, strings.Fields(customer.Protected.String())
	out.SignIn = api.SignInPassword
	if customer.ByProvider {
		out.SignIn = api.SignInProvider
		out.Protected = strings.Fields((customer.Protected &^ journal.CredentialPassword).String())
	}
	for _, k := range customer.Passkeys {
		out.Passkeys = append(out.Passkeys, Passkey{Name: k.Name, Added: timeOf(k.Added), Used: timeOrNil(k.Used)})
	}
	for _, limit := range customer.DailyLimits {
		out.DailyLimits = append(out.DailyLimits, DailyLimit{Currency: limit.Currency, Minor: limit.Minor, LeftMinor: limit.Left(now)})
	}
	for _, h := range customer.Headroom {
		for i, minor := range h.Limits {
			if kind := journal.LimitKind(i); minor != journal.NoLimit {
				left := DailyLimit{Currency: h.Currency, Minor: minor, LeftMinor: h.Left(kind, now)}
				out.BankLimits = append(out.BankLimits, CustomerLimit{Kind: kind.String(), DailyLimit: left})
			}
		}
	}
	if block.At != 0 {
		b := blockOf(customer.ID, customer.Username, &block)
		out.Block, out.Blocks = &b, p.eachBlock(customer.ID, customer.Username, block)
	}
	if access.SignedIn != 0 {
		out.SignedIn = timeOf(access.SignedIn)
	}
	for lane, name := range Lockable {
		if until := access.Lanes[lane].LockedUntil(now); until != 0 {
			out.Locks = append(out.Locks, Lock{What: name, Until: timeOf(until)})
		}
	}
	p.audit(r, "customer", "done", "customer", customer.ID)
	answer(w, http.StatusOK, out)
}
