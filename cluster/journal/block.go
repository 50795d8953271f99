package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"

	"netbank/cluster/journal/command"
)

// Block says when and why a customer's online access was blocked. The zero Block means that it is not blocked. It sums up
// the Blocks, of which there may be several.
type Block struct {
	At       Millis
	Reason   string
	Operator string
}

// blockCustomer blocks a customer's online access, or ends one block. The session ends at once. While the flag is set,
// signIn begins no other, and no command that needs a session in force has any effect, Authorise included. Payments that
// were authorised before go on. Ending a block brings no session back.
func (m *Machine) blockCustomer(c *command.BlockCustomer, out *Result) {
	if !m.signed(c.GetReason(), c.GetOperator()) {
		out.Verdict = BadCommand
		return
	}
	r := m.editAccess(c.Customer, out)
	if r == nil {
		return
	}
	if out.Access = r.access(); !c.On && !out.Access.Blocked {
		return
	}
	after, detail, verdict := m.changeBlocks(blocksKey(r.id), m.Block(r.id), c)
	if out.Verdict = verdict; verdict != Done {
		return
	}
	act := Act{Verb: VerbUnblock, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: fmt.Sprint("customer ", r.id, detail)}
	if c.On {
		act.Verb = VerbBlock
		m.dropResetCode(r.id)
		m.emitCustomer(r.id, "blocked")
	}
	if after.At != 0 {
		m.putBlock(r, &after)
	} else {
		r.flags &^= flagBlocked
		m.blocked--
		m.delete(appendBlockKey(nil, r.id))
		m.voidTickets(r.id)
		m.emitCustomer(r.id, "unblocked")
	}
	out.Access = r.access()
	m.audit(act)
}

// putBlock ends the session, and blocks the customer or replaces the summary of the blocks.
func (m *Machine) putBlock(r *accessRecord, b *Block) {
	if r.flags&flagBlocked == 0 {
		m.blocked++
	}
	m.revokeSession(r)
	r.flags |= flagBlocked
	m.key, m.value = appendBlockKey(m.key[:0], r.id), appendBlock(m.value[:0], b)
	m.set(m.key, m.value)
}

var errBlock = errors.New("the record of a customer's block is damaged")

// blockFormat is the first byte of every stored record.
const blockFormat = 1

func appendBlockKey(to []byte, id CustomerID) []byte {
	return binary.BigEndian.AppendUint64(append(to, keyBlock), uint64(id))
}

func appendBlock(to []byte, b *Block) []byte {
	return appendText(appendText(binary.AppendUvarint(append(to, blockFormat), uint64(b.At)), b.Reason), b.Operator)
}

func readBlock(value []byte) (b Block, ok bool) {
	p := parser{rest: value}
	ok = p.byte() == blockFormat
	b.At, b.Reason, b.Operator = p.millis(), string(p.text(storedTextMax)), string(p.text(storedTextMax))
	return b, ok && !p.bad && len(p.rest) == 0
}

// Block returns when and why a customer's online access was blocked. It is not in the customer's record, which is read
// for every sign-in: reading one thing more would tell unauthenticated clients, by the time it takes, who is blocked.
func (m *Machine) Block(id CustomerID) (b Block) {
	if a, _ := m.Access(id); !a.Blocked {
		return b
	}
	whole := true
	_, err := m.store.Get(appendBlockKey(nil, id), func(value []byte) { b, whole = readBlock(value) })
	if err == nil && !whole {
		err = errBlock
	}
	if err != nil {
		m.fail(err)
	}
	return b
}

// Blocked is a customer whose online access operators have blocked.
type Blocked struct {
	ID       CustomerID
	Username string
	Block
}

// Blocked returns up to most blocked customers with ids above after, in the order of the ids, whether there are more,
// and the number of all.
func (m *Machine) Blocked(after CustomerID, most int) (page []Blocked, more bool, all int) {
	if m.blocked == 0 || after == math.MaxUint64 {
		return nil, false, m.blocked
	}
	whole := true
	err := m.store.Scan(appendBlockKey(nil, after+1), []byte{keyBlock + 1}, func(key, value []byte) bool {
		if more = len(page) == most; more {
			return false
		}
		var b Block
		if b, whole = readBlock(value); !whole || len(key) != 1+8 {
			whole = false
			return false
		}
		page = append(page, Blocked{ID: CustomerID(binary.BigEndian.Uint64(key[1:])), Block: b})
		return true
	})
	if err == nil && !whole {
		err = errBlock
	}
	if err != nil {
		m.fail(err)
		return nil, false, m.blocked
	}
	for i := range page { // not before: f of Scan must not use the store
		c, _ := m.customer(page[i].ID)
		page[i].Username = c.Username
	}
	return page, more, m.blocked
}
