package ops

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// blockList is a customer's blocks or a partner's locks, with the words for them.
type blockList struct {
	journal.Blocks
	describe func(*journal.Block) *phrase.Phrase
	end      func(number string) *phrase.Phrase // the command that ends one
}

// listed reads a list. A node without a journal knows only its summary, which has no number.
func (p *port) listed(summary journal.Block, read func(*journal.Machine) journal.Blocks) (all journal.Blocks) {
	if summary.At != 0 && p.view(func(m *journal.Machine) { all = read(m) }) != nil {
		return journal.Blocks{{AtMs: int64(summary.At), Reason: summary.Reason, Operator: summary.Operator}}
	}
	return all
}

func (p *port) blocksOf(id journal.CustomerID, summary journal.Block) blockList {
	return blockList{
		Blocks:   p.listed(summary, func(m *journal.Machine) journal.Blocks { return m.Blocks(id) }),
		describe: func(b *journal.Block) *phrase.Phrase { return blocked(id, b) },
		end:      func(n string) *phrase.Phrase { return phrase.New("item.end-block", "number", id, "n", n) },
	}
}

func blocked(id journal.CustomerID, b *journal.Block) *phrase.Phrase {
	return phrase.New("effect.blocked", "customer", id, "time", timeOf(b.At), "operator", b.Operator, "reason", b.Reason)
}

func (l blockList) text(b *command.ListedBlock) *phrase.Phrase {
	return l.describe(&journal.Block{At: journal.Millis(b.AtMs), Reason: b.Reason, Operator: b.Operator})
}

// staying describes all blocks but one, each with the command that ends it.
func (l blockList) staying(except *command.ListedBlock) (effect sentences) {
	for _, b := range l.Blocks {
		if b != except {
			effect = append(effect, l.text(b), phrase.New("effect.block-stays", "command", l.end(fmt.Sprint(b.Number))))
		}
	}
	return effect
}

// needNumbers reports whether a command must name its block. The first and only one needs no number: the journal may
// have it from before blocks were listed.
func (l blockList) needNumbers() bool {
	return len(l.Blocks) > 1 || l.Blocks[0].Number > 1 || l.Blocks[0].Spared
}

// add says what becomes of the present blocks when one is added, and whether there are others.
func (l blockList) add(operator, reason string) (effect sentences, beside bool, err error) {
	same := l.Same(operator, reason)
	if same == nil && l.Full() {
		return nil, false, errBlocksFull
	}
	if same != nil {
		effect = sentences{l.text(same), phrase.New("effect.block-again")}
	}
	others := l.staying(same)
	return append(effect, others...), len(others) > 0, nil
}

// choose returns the number for the command that ends the request's block, and says which others stay. There must be a block.
func (l blockList) choose(r *http.Request) (number uint64, effect sentences, err error) {
	text := r.PathValue("number")
	number, _ = strconv.ParseUint(text, 10, 64)
	meant := l.Meant(number, caller(r))
	if meant == nil || text != "" && number == 0 {
		return 0, nil, l.askWhich(l.end("NUMBER"))
	}
	if number, effect = 0, (sentences{l.text(meant)}); l.needNumbers() {
		number = meant.Number
	}
	if len(l.Blocks) > 1 {
		effect = append(append(effect, phrase.New("effect.block-ends")), l.staying(meant)...)
	}
	return number, effect, nil
}

func blockItem(b *command.ListedBlock) *phrase.Phrase {
	return phrase.New("item.block", "number", b.Number, "operator", b.Operator, "reason", b.Reason)
}

// askWhich refuses a request that names none of the blocks.
func (l blockList) askWhich(remedy *phrase.Phrase) error {
	var all sentences
	for _, b := range l.Blocks {
		all = append(all, blockItem(b))
	}
	return api.Refuse("problem.which-block", "blocks", phrase.Join("join.clauses", all...), "command", remedy)
}

// endWith makes a recovery end the block with a number. Without one it is the freeze, or else the only block: any other may have
// nothing to do with the theft.
func (l blockList) endWith(c *command.RecoverCustomer, number *uint64) error {
	b := cmp.Or(l.Freeze(), l.Meant(0, ""))
	if number != nil && len(l.Blocks) > 0 {
		if b = l.Meant(*number, ""); b == nil || *number == 0 {
			return l.askWhich(phrase.New("item.recover-block"))
		}
	}
	switch {
	case b == nil:
	case l.needNumbers():
		c.UnblockNumber = b.Number
	default:
		c.UnblockMs = b.AtMs
	}
	return nil
}

var (
	errBlocksFull    = api.Refuse("problem.blocks-full", "n", journal.BlocksMax)
	errBlocksChanged = api.Refuse("problem.blocks-changed")
)

func (p *port) block(w http.ResponseWriter, r *http.Request) { p.setBlock(w, r, true) }

func (p *port) unblock(w http.ResponseWriter, r *http.Request) { p.setBlock(w, r, false) }

// setBlock blocks a customer's online access, or ends one block. Unlike changes of the cluster, it never waits for
// another one, and any node can be asked: money may be leaving the account.
func (p *port) setBlock(w http.ResponseWriter, r *http.Request, on bool) {
	customer, reason, ok := p.customerRequest(w, r)
	if !ok {
		return
	}
	name := journal.VerbUnblock
	if on {
		name = journal.VerbBlock
	}
	c := &command.BlockCustomer{Customer: uint64(customer.ID), On: on, Reason: reason, Operator: caller(r)}
	effect, err := p.prepareBlock(r, c, &customer)
	p.perform(w, r, action{
		name: name, reason: reason, attributes: []any{"customer", customer.ID}, selfAudited: true, concurrent: true, idempotent: true,
		preview:  func(*Members) (sentences, error) { return effect, err },
		command:  &journal.Command{Body: &command.Command_BlockCustomer{BlockCustomer: c}},
		refusals: refusals{journal.NotFound: errNoCustomer, journal.TooMany: errBlocksFull, journal.NotAllowed: errBlocksChanged},
	})
}

// prepareBlock completes the command, and returns its effect.
func (p *port) prepareBlock(r *http.Request, c *command.BlockCustomer, customer *journal.Customer) (effect sentences, err error) {
	id := customer.ID
	summary, err := p.Bank.Block(id)
	if err != nil {
		return nil, readFailed(err)
	}
	switch list := p.blocksOf(id, summary); {
	case c.On:
		effect, c.Beside, err = list.add(c.Operator, c.Reason)
		return slices.Concat(sentences{phrase.New("effect.block", "customer", id), phrase.New("effect.block-debits")}, p.stoppedOfCustomer(id), effect), err
	case len(list.Blocks) == 0:
		effect = sentences{phrase.New("effect.not-blocked", "customer", id)}
	default:
		if c.Number, effect, err = list.choose(r); err != nil || len(list.Blocks) > 1 {
			return append(effect, phrase.Warning(phrase.New("effect.still-blocked", "customer", id))), err
		}
		effect = append(effect, phrase.New("effect.unblock", "number", id))
	}
	if customer.ByProvider && customer.Recovered != 0 {
		effect = append(effect, phrase.Warning(phrase.New("effect.unblock-provider", "time", timeOf(customer.Recovered))))
	}
	remaining, err := p.remaining(customer)
	return append(effect, remaining...), err
}
