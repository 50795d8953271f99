package ops

import (
	"crypto/rand"
	"encoding/base32"
	"fmt"
	"net/http"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/ops/internal/imports"
)

// seedBytes is the length of a new authenticator's seed, as RFC 4226 recommends.
const seedBytes = 20

// recoverCustomer takes an account back from a thief. The operator must have verified the customer's identity before.
func (p *port) recoverCustomer(w http.ResponseWriter, r *http.Request) {
	var in RecoverRequest
	if !body(w, r, &in) {
		return
	}
	customer, ok := p.subjectOf(w, r, in.Reason)
	if !ok {
		return
	}
	c := &command.RecoverCustomer{Customer: uint64(customer.ID), Reason: in.Reason, Operator: caller(r)}
	if in.PhoneOnly {
		p.decidePhone(w, r, c, &customer, &in)
		return
	}
	c.ByProvider = customer.ByProvider
	secrets := new(Recovery)
	p.perform(w, r, action{
		name: journal.VerbRecover, reason: in.Reason, attributes: []any{"customer", customer.ID},
		selfAudited: true, concurrent: true, idempotent: true, approval: true,
		preview: func(*Members) (sentences, error) {
			if err := p.prepareRecovery(c, secrets, &customer, &in); err != nil {
				return nil, err
			}
			return p.previewRecovery(c, &customer, true)
		},
		command:  &journal.Command{Body: &command.Command_RecoverCustomer{RecoverCustomer: c}},
		refusals: refusals{journal.NotFound: errNoCustomer, journal.KeyConflict: errOtherPerson},
		completed: func(done *Change) {
			if secrets.Code != "" || secrets.TOTP != "" {
				done.Recovery = secrets
			}
		},
	})
}

var errOtherPerson = api.Refuse("problem.other-person")

// prepareRecovery completes the command for a request, and makes the secrets for the customer.
func (p *port) prepareRecovery(c *command.RecoverCustomer, secrets *Recovery, customer *journal.Customer, in *RecoverRequest) (err error) {
	if err := p.replaceFactors(c, secrets, customer, in); err != nil {
		return err
	}
	if c.KeepMandates, err = p.keptMandates(customer.ID, in.KeepMandates); err != nil {
		return err
	}
	unblocks := in.Unblock || in.Block != nil
	if unblocks && c.ByProvider {
		return api.Refuse("problem.recover-provider-unblock", "number", customer.ID)
	}
	access, _, err := p.Bank.Access(customer.ID)
	var block journal.Block
	if err == nil && unblocks {
		block, err = p.Bank.Block(customer.ID)
	}
	if err != nil {
		return readFailed(err)
	}
	c.SessionEpoch = uint64(access.Epoch)
	if c.ByProvider {
		return nil
	}
	if err := p.blocksOf(customer.ID, block).endWith(c, in.Block); err != nil {
		return err
	}
	if c.CodeDigest, err = p.newResetCode(customer.ID, secrets); err != nil {
		return err
	}
	// A real hash, so that a sign-in fails as it does for any wrong password, and takes as long.
	if c.PasswordSealed, err = p.Credentials.Password(customer.ID, rand.Text()); err != nil {
		return unavailable(err, phrase.New("remedy.repeat"))
	}
	return nil
}

func (p *port) replaceFactors(c *command.RecoverCustomer, secrets *Recovery, customer *journal.Customer, in *RecoverRequest) error {
	switch in.Authenticator {
	case "":
	case api.FactorNew:
		seed := make([]byte, seedBytes)
		rand.Read(seed)
		secrets.TOTP, c.TotpSealed = base32.StdEncoding.EncodeToString(seed), p.Credentials.TOTP(customer.ID, seed)
		fallthrough
	case api.FactorNone:
		c.Replaces |= uint32(journal.CredentialTOTP)
	default:
		return api.Invalid("problem.authenticator") // without the value, which may be a seed
	}
	if in.Phone == "" {
		return nil
	}
	if in.Phone != api.FactorNone {
		number, err := imports.PhoneOf(in.Phone, "")
		if err != nil {
			return api.Invalid("problem.phone")
		}
		c.PhoneSealed = p.Credentials.Phone(customer.ID, number) // also the present one, which this protects from imports
	}
	c.Replaces |= uint32(journal.CredentialPhone)
	return nil
}

// keptMandates refuses an id that is not one of the customer's mandates: a typing error would revoke the one that was meant.
func (p *port) keptMandates(customer journal.CustomerID, texts []string) (ids [][]byte, err error) {
	present, err := p.mandatesOf(customer)
	if err != nil {
		return nil, readFailed(err)
	}
	for _, text := range texts {
		id, err := journal.ParsePaymentID(text)
		if err != nil || !slices.ContainsFunc(present.Mandates, func(m Mandate) bool { return m.ID == id.String() }) {
			return nil, api.Invalid("problem.keep-mandate", "value", api.Quote(text), "customer", customer)
		}
		if !keeps(ids, id.String()) {
			ids = append(ids, id[:])
		}
	}
	return ids, nil
}

func keeps(ids [][]byte, mandate string) bool {
	return slices.ContainsFunc(ids, func(id []byte) bool { return journal.MandateID(id).String() == mandate })
}

// approveRecovery tells the second operator what a recovery would do.
func (p *port) approveRecovery(c *command.RecoverCustomer) (sentences, error) {
	customer, err := p.findCustomer(fmt.Sprint(ByID, c.Customer))
	if err != nil {
		return nil, err
	}
	if c.PhoneOnly {
		return p.previewPhone(c, &customer), nil
	}
	// The console asks again if the preview has changed, so it must not list what the thief can add to.
	return p.previewRecovery(c, &customer, false)
}

// previewRecovery says what the command would do now, with or without a list of the payments, passkeys and mandates that it ends.
func (p *port) previewRecovery(c *command.RecoverCustomer, customer *journal.Customer, list bool) (sentences, error) {
	mandates, err := p.mandatesOf(customer.ID)
	var block journal.Block
	if err == nil {
		block, err = p.Bank.Block(customer.ID)
	}
	if err != nil {
		return nil, readFailed(err)
	}
	effect := sentences{phrase.New("effect.recover", "customer", customer.ID, "username", customer.Username)}
	if c.ByProvider {
		effect = sentences{phrase.New("effect.recover-provider", "customer", customer.ID, "username", customer.Username)}
	}
	if list {
		effect = append(effect, p.stoppedOfCustomer(customer.ID)...)
	}
	for _, k := range customer.Passkeys {
		if list {
			effect = append(effect, phrase.New("effect.passkey-removed", "name", k.Name, "time", timeOf(k.Added)))
		}
	}
	for _, m := range mandates.Mandates {
		if keeps(c.KeepMandates, m.ID) {
			effect = append(effect, mandateStays(&m))
		} else if list {
			effect = append(effect, mandateRevoked(&m))
		}
	}
	effect = append(append(effect, phrase.New("effect.recover-later")), p.previewFactors(c, customer)...)
	blocks := p.blocksOf(customer.ID, block)
	if c.ByProvider {
		advice := phrase.New("effect.recover-provider-blocked", "number", customer.ID)
		if len(blocks.Blocks) > 0 { // without a number, an unblock might end another block
			advice = phrase.New("effect.recover-provider-beside", "number", customer.ID)
		}
		effect = append(effect, blocks.staying(nil)...)
		return append(effect, phrase.Warning(advice)), nil
	}
	ended := blocks.EndedBy(c)
	if ended != nil {
		effect = append(effect, blocks.text(ended), phrase.New("effect.recover-unblock"))
		if !ended.Freeze && ended.Operator != c.Operator {
			effect = append(effect, phrase.Warning(phrase.New("effect.recover-others-block", "block", blockItem(ended))))
		}
	}
	if staying := blocks.staying(ended); len(staying) > 0 {
		effect = append(append(effect, staying...), phrase.Warning(phrase.New("effect.recover-blocked")))
	}
	return effect, nil
}

func (p *port) previewFactors(c *command.RecoverCustomer, customer *journal.Customer) (effect sentences) {
	// The last digits are those that the customer's pages show.
	ending := func(sealed []byte) string {
		phone := p.phoneOf(customer.ID, sealed)
		return phone[max(len(phone)-4, 0):]
	}
	replaces, phone, totp := journal.Credentials(c.Replaces), customer.PhoneSealed, customer.TOTPSealed
	switch {
	case replaces&journal.CredentialPhone != 0 && len(c.PhoneSealed) > 0:
		phone, effect = c.PhoneSealed, append(effect, phrase.New("effect.phone-new", "digits", ending(c.PhoneSealed)))
	case replaces&journal.CredentialPhone != 0:
		phone, effect = nil, append(effect, phrase.New("effect.phone-removed"))
	case len(phone) > 0:
		effect = append(effect, phrase.New("effect.phone-stays", "digits", ending(phone)))
	}
	switch {
	case replaces&journal.CredentialTOTP != 0 && len(c.TotpSealed) > 0:
		totp, effect = c.TotpSealed, append(effect, phrase.New("effect.authenticator-new"))
	case replaces&journal.CredentialTOTP != 0:
		totp, effect = nil, append(effect, phrase.New("effect.authenticator-removed"))
	case len(totp) > 0:
		effect = append(effect, phrase.New("effect.authenticator-stays"))
	}
	if len(phone)+len(totp) == 0 {
		effect = append(effect, phrase.Warning(phrase.New("effect.no-factor")))
	}
	if c.PhoneOnly && replaces == 0 { // there is nothing to tell
		return effect
	}
	if len(customer.PhoneSealed) > 0 && p.HasMessageGateway {
		return append(effect, phrase.New("effect.phone-told", "digits", ending(customer.PhoneSealed)))
	}
	return append(effect, phrase.New("effect.nobody-told"))
}

func mandateRevoked(m *Mandate) *phrase.Phrase {
	return phrase.New("effect.mandate-revoked", "mandate", m.ID, "payee", m.Payee, "partner", m.Partner, "time", time.UnixMilli(m.Consented))
}

func mandateStays(m *Mandate) *phrase.Phrase {
	return phrase.New("effect.mandate-stays", "mandate", m.ID, "payee", m.Payee, "partner", m.Partner, "time", time.UnixMilli(m.Consented))
}

// remaining lists what can move the customer's money without the password.
func (p *port) remaining(customer *journal.Customer) (effect sentences, err error) {
	mandates, err := p.mandatesOf(customer.ID)
	if err != nil {
		return nil, readFailed(err)
	}
	for _, k := range customer.Passkeys {
		effect = append(effect, phrase.New("effect.passkey-stays", "name", k.Name, "time", timeOf(k.Added)))
	}
	for _, m := range mandates.Mandates {
		effect = append(effect, mandateStays(&m))
	}
	if len(effect) == 0 {
		effect = sentences{phrase.New("effect.nothing-stays")}
	}
	return effect, nil
}
