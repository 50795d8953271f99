package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// BlocksMax is how many blocks by operators a customer can have, and how many locks a partner. A freeze always has
// room, and so has the block that a recovery leaves.
const BlocksMax = 16

// Blocks are a customer's blocks or a partner's locks, oldest first. Each lasts until it is ended itself.
type Blocks []*command.ListedBlock

// Blocks returns a customer's blocks, the freeze included.
func (m *Machine) Blocks(id CustomerID) Blocks {
	return m.blockList(blocksKey(id), m.Block(id)).Blocks
}

// Locks returns a partner's locks.
func (m *Machine) Locks(id PartnerID) Blocks {
	p, _ := m.Partner(id)
	return m.blockList(locksKey(id), p.Lock).Blocks
}

// only returns the one block that matches, or nil if none does or several do.
func (all Blocks) only(matches func(*command.ListedBlock) bool) *command.ListedBlock {
	if i := slices.IndexFunc(all, matches); i >= 0 && !slices.ContainsFunc(all[i+1:], matches) {
		return all[i]
	}
	return nil
}

// Same returns the block that an operator's would repeat, or nil.
func (all Blocks) Same(operator, reason string) *command.ListedBlock {
	return all.only(func(b *command.ListedBlock) bool { return b.Operator == operator && b.Reason == reason })
}

// Freeze returns the customer's own block, or nil.
func (all Blocks) Freeze() *command.ListedBlock { return all.only((*command.ListedBlock).GetFreeze) }

// hasRecovery reports whether one of the blocks was left by a recovery.
func (all Blocks) hasRecovery() bool {
	return slices.ContainsFunc(all, func(b *command.ListedBlock) bool { return b.Reason == recoveredReason })
}

// Full reports whether there is no room for another block by an operator.
func (all Blocks) Full() bool { return len(all)-int(bit(all.Freeze() != nil)) >= BlocksMax }

// Meant returns the block that an operator's command ends, or nil if it names none. Without a number that is the only block,
// or the newest if it is the operator's only one. It is never one that an earlier command has spared, or
// repeating that command would end it.
func (all Blocks) Meant(number uint64, operator string) *command.ListedBlock {
	own := all.only(func(b *command.ListedBlock) bool { return b.Operator == operator && !b.Spared })
	return all.only(func(b *command.ListedBlock) bool {
		if number != 0 {
			return b.Number == number
		}
		return !b.Spared && (len(all) == 1 || b == own && b == all[len(all)-1])
	})
}

// summary returns the one Block that workers and programs without the list read: the newest by an operator, and the freeze.
func (all Blocks) summary() (sum Block) {
	for _, b := range all {
		if !b.Freeze {
			sum = Block{Millis(b.AtMs), b.Reason, b.Operator}
		}
	}
	if f := all.Freeze(); f != nil {
		return sum.withFreeze(Millis(f.AtMs), f.Reason)
	}
	return sum
}

func blocksKey(id CustomerID) []byte {
	return binary.BigEndian.AppendUint64([]byte{keyBlockList, 'c'}, uint64(id))
}

func locksKey(id PartnerID) []byte {
	return binary.BigEndian.AppendUint32([]byte{keyBlockList, 'p'}, uint32(id))
}

// blockList reads a list. What was blocked before VersionDecisions has only the summary, which is taken apart.
func (m *Machine) blockList(key []byte, summary Block) *command.BlockList {
	list := new(command.BlockList)
	var damaged error
	found, err := m.store.Get(key, func(value []byte) { damaged = list.UnmarshalVT(value) })
	if err = errors.Join(err, damaged); err != nil {
		m.fail(err)
	}
	if found || summary.At == 0 {
		return list
	}
	reason, way, both := strings.Cut(summary.Reason, alsoFrozen)
	m.addBlock(list, Block{summary.At, reason, summary.Operator})
	if both {
		m.addBlock(list, Block{summary.At, frozenReason + ", " + way, FrozenBy})
	}
	return list
}

// addBlock returns the new block, the one that it repeats, or nil if the list is full.
func (m *Machine) addBlock(list *command.BlockList, b Block) *command.ListedBlock {
	all := Blocks(list.Blocks)
	freezes := b.Operator == FrozenBy && b.Frozen()
	recovers := m.version >= VersionIdentity && b.Reason == recoveredReason && !all.hasRecovery()
	same := all.Same(b.Operator, b.Reason)
	freeze := all.Freeze()
	switch {
	case freezes && freeze != nil:
		return freeze
	case same != nil:
		return same
	case !freezes && !recovers && all.Full():
		return nil
	}
	list.LastNumber++
	added := &command.ListedBlock{Number: list.LastNumber, AtMs: int64(b.At), Reason: b.Reason, Operator: b.Operator, Freeze: freezes}
	list.Blocks = append(all, added)
	return added
}

// listsBlocks reports whether blocks stand beside each other. Before, each replaced the one before it.
func (m *Machine) listsBlocks() bool { return max(m.version, m.newest) >= VersionDecisions }

// blockCommand is BlockCustomer or LockPartner.
type blockCommand interface {
	GetOn() bool
	GetNumber() uint64
	GetReason() string
	GetOperator() string
}

// changeBlocks adds a block to a list or ends one, and returns the new summary and the end of the audit's detail. The verdict is
// TooMany if the list is full, and NotAllowed if the command names none of the blocks.
func (m *Machine) changeBlocks(key []byte, before Block, c blockCommand) (after Block, detail string, v Verdict) {
	if c.GetOn() {
		after = Block{max(m.now, 1), strings.Clone(c.GetReason()), strings.Clone(c.GetOperator())}
	}
	if !m.listsBlocks() {
		return after, "", Done
	}
	list := m.blockList(key, before)
	var changed *command.ListedBlock
	if c.GetOn() {
		list.LastNumber = max(list.LastNumber, m.lastRestore().floor)
		changed = m.addBlock(list, after)
		if changed == nil {
			return before, "", TooMany
		}
	} else {
		if changed = Blocks(list.Blocks).Meant(c.GetNumber(), c.GetOperator()); changed == nil {
			return before, "", NotAllowed
		}
		list.Blocks = slices.DeleteFunc(list.Blocks, func(b *command.ListedBlock) bool { return b == changed })
		for _, b := range list.Blocks {
			b.Spared = true
		}
	}
	encoded, _ := list.MarshalVT() // it cannot fail
	m.needs(VersionDecisions)
	m.set(key, encoded)
	if list.LastNumber > 1 {
		detail = fmt.Sprint(", number ", changed.Number)
	}
	return Blocks(list.Blocks).summary(), detail, Done
}

// EndedBy returns the block that a recovery ends, or nil.
func (all Blocks) EndedBy(c *command.RecoverCustomer) *command.ListedBlock {
	if c.UnblockNumber != 0 {
		return all.Meant(c.UnblockNumber, "")
	}
	return all.only(func(b *command.ListedBlock) bool { return b.AtMs == c.UnblockMs })
}
