package ops

import (
	"net/http"
	"strconv"
	"strings"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/console"
)

func (p *port) partnerLockRoutes() []route {
	return []route{
		{
			pattern: "POST /api/v1/partners/{partner}/lock", handle: p.lockPartner(true), token: true,
			form: &console.Form{Name: journal.VerbLockPartner, Page: "/partners", Fields: []string{"partner"}, Command: "partners lock", Danger: true},
		},
		{
			pattern: "POST /api/v1/partners/{partner}/unlock", handle: p.lockPartner(false), token: true,
			form: &console.Form{Name: journal.VerbUnlockPartner, Page: "/partners", Fields: []string{"partner"}, Command: "partners unlock"},
		},
		{
			pattern: "POST /api/v1/partners/{partner}/unlock/{number}", handle: p.lockPartner(false), token: true,
			form: &console.Form{Name: "end-lock", Page: "/partners", Fields: []string{"partner", "lock"}, Command: "partners unlock", Inline: true, LastFlag: true},
		},
	}
}

// lockPartner returns the handler that locks a partner, or ends one lock.
func (p *port) lockPartner(on bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in ReasonRequest
		if !body(w, r, &in) {
			return
		}
		partner, err := p.partnerIn(r)
		if err != nil {
			failWith(w, err)
			return
		}
		name, prepare := journal.VerbUnlockPartner, p.prepareUnlock
		if on {
			name, prepare = journal.VerbLockPartner, p.prepareLock
		}
		lock := &command.LockPartner{Partner: uint32(partner.ID), On: on, Reason: in.Reason, Operator: caller(r)}
		effect, err := prepare(r, lock, &partner)
		p.perform(w, r, action{
			name: name, reason: in.Reason, attributes: []any{"partner", partner.ID}, selfAudited: true, concurrent: true, idempotent: true,
			preview:  func(*Members) (sentences, error) { return effect, err },
			command:  &journal.Command{Body: &command.Command_LockPartner{LockPartner: lock}},
			refusals: refusals{journal.NotFound: errNoPartner, journal.TooMany: errBlocksFull, journal.NotAllowed: errBlocksChanged},
		})
	}
}

func (p *port) prepareLock(_ *http.Request, lock *command.LockPartner, partner *journal.Partner) (effect sentences, err error) {
	effect, lock.Beside, err = p.locksOf(partner).add(lock.Operator, lock.Reason)
	effect = append(sentences{phrase.New("effect.lock-partner", "partner", partner.ID, "name", strconv.Quote(partner.Name)), phrase.New("effect.lock-keeps")}, effect...)
	effect = append(effect, p.stoppedOfPartner(partner.ID)...)
	if p.Plans == nil {
		return effect, err
	}
	for _, c := range p.Plans.Schedule().Campaigns {
		if c.Partner == partner.ID {
			effect = append(effect, phrase.New("effect.cancel-campaign", "campaign", campaignText(&c), "start", timeOf(c.Start()), "end", timeOf(c.End)))
		}
	}
	return effect, err
}

func (p *port) prepareUnlock(r *http.Request, lock *command.LockPartner, partner *journal.Partner) (effect sentences, err error) {
	effect = sentences{phrase.New("effect.not-locked", "partner", partner.ID)}
	if locks := p.locksOf(partner); len(locks.Blocks) > 0 {
		if lock.Number, effect, err = locks.choose(r); len(locks.Blocks) > 1 {
			return append(effect, phrase.Warning(phrase.New("effect.still-locked", "partner", partner.ID))), err
		}
		effect = append(effect, phrase.New("effect.unlock-partner", "name", strconv.Quote(partner.Name)))
	}
	if len(partner.Fingerprints) == 0 {
		effect = append(effect, phrase.Warning(phrase.New("effect.no-certificate")))
	}
	return effect, err
}

func (p *port) locksOf(partner *journal.Partner) blockList {
	return blockList{
		Blocks: p.listed(partner.Lock, func(m *journal.Machine) journal.Blocks { return m.Locks(partner.ID) }),
		describe: func(lock *journal.Block) *phrase.Phrase {
			return phrase.New("effect.locked-since", "partner", partner.ID, "time", timeOf(lock.At), "operator", lock.Operator, "reason", lock.Reason)
		},
		end: func(n string) *phrase.Phrase { return phrase.New("item.end-lock", "number", partner.ID, "n", n) },
	}
}

// lockAdvice names the locked partners, but no operator and no reason: the status can be read without signing in.
func (p *port) lockAdvice() sentences {
	if p.Partners == nil {
		return nil
	}
	var locked []string
	for _, partner := range p.Partners.Partners() {
		if partner.Lock.At != 0 {
			locked = append(locked, strconv.FormatUint(uint64(partner.ID), 10))
		}
	}
	if locked == nil {
		return nil
	}
	return sentences{phrase.New("advice.locked-partners", "partners", strings.Join(locked, ", "))}
}

// withLock returns the meaning of a payment that waits or of a mandate that has not ended, and says if its partner is locked.
// For such a mandate it also replaces what the customer is told.
func (p *port) withLock(c *Case, meaning *phrase.Phrase) *phrase.Phrase {
	id, open := c.Partner, c.State == journal.StateReceived.String()
	mandate := c.Kind == journal.KindMandate.String()
	if m := c.Mandate; mandate {
		id, open = m.Partner, m.State == journal.MandateAwaiting.String() || m.State == awaitingActivation || m.State == journal.MandateInForce.String()
	}
	if partner, ok := p.Bank.Partner(journal.PartnerID(id)); !open || !ok || !partner.LockedOut() {
		return meaning
	}
	if mandate {
		c.Tell = lockedMandateWords
	}
	if !c.Accepted.IsZero() {
		return phrase.New("accepted-of-locked", "partner", id)
	}
	if ofPage(&c.Explained) {
		return meaning
	}
	if mandate && c.Mandate.State != journal.MandateAwaiting.String() { // the usual words say what the partner may do
		meaning = phrase.New("mandate-of-locked")
	}
	return phrase.Join("join.sentences", meaning, phrase.New("partner-is-locked", "partner", id))
}

// lockedMandateWords take the place of mandateWords while the partner is locked out.
var lockedMandateWords = map[string][]string{
	"en":    {"We have stopped this merchant's debits, so nothing can be taken under this mandate at present. See My mandates to revoke it."},
	"zh-CN": {"我们已暂停该商户的扣款，目前不能凭此项代扣授权扣款。如需解除，请前往“我的代扣授权”。"},
}
