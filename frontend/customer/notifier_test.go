package customer

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/message"
)

// noticeGateway hands messages to the test, and waits until it takes them.
type noticeGateway chan message.Message

func (g noticeGateway) Notify(ctx context.Context, m message.Message) error {
	select {
	case g <- m:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (h *fixture) notifier() (*Notifier, noticeGateway) {
	h.t.Helper()
	g := make(noticeGateway)
	n, err := NewNotifier(NotifierConfig{
		Bank: h.bank, Sessions: h.sessions, Gateway: g, BankName: "Example Bank", Location: h.pages.Location,
		Registerer: h.metrics, Logger: h.pages.Logger,
	})
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(n.Close)
	h.notified.Store(n)
	return n, g
}

func TestNotifier_ReportsConsentsDebitsAndRevocations(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		_, g := h.notifier()
		var ids []string
		next := func(texts ...string) {
			t.Helper()
			m := <-g
			if m.To != "+8613800001234" || !regexp.MustCompile(`^[a-z0-9-]{1,64}$`).MatchString(m.ID) || slices.Contains(ids, m.ID) ||
				strings.Contains(m.Text, account) {
				t.Errorf("the message is %+v", m)
			}
			ids = append(ids, m.ID)
			for _, text := range append(texts, " Shop ", "Shop 店", account[len(account)-4:], "Example Bank") {
				if !strings.Contains(m.Text, text) {
					t.Errorf("%q does not say %q", m.Text, text)
				}
			}
		}
		id, _ := v.links()
		next("is now linked", "CNY 500.00 a day")
		debit := h.express(id, 12_800, false)
		next("debited CNY 128.00", h.pages.clock(&request{}, debit.Granted))
		v.submit(v.open(mandatePath(id)), id.String())
		next("You have revoked")
		id, _ = v.links()
		next("is now linked")
		h.revoke(id, &command.RevokeMandate{Operator: "ann", Reason: "the customer has called"})
		next("We have revoked")

		c, _, _ := h.bank.CustomerByID(anna)
		h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: anna, Username: c.Username, Name: c.Name, Locale: "zh-CN", PasswordSealed: c.PasswordSealed, PhoneSealed: c.PhoneSealed,
			Accounts: []*command.Account{{Number: account, Currency: "CNY"}},
		}}})
		id, _ = v.links()
		next("您的账户尾号1234已通过 Shop 授权", "每日最多 ¥500，")
		h.revoke(id, &command.RevokeMandate{Partner: 1})
		next("商户已解除")
	})
}

func TestNotifier_ComposesTheMessagesOfEvents(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, _ *browser) {
		id, _ := h.browser().links()
		debit := h.express(id, 12_800, false)
		refund := h.express(debit.ID, 2_800, true)
		n, _ := h.notifier()
		f := func(e journal.Event, wantID, wantText string) {
			t.Helper()
			if m, err := n.Compose(&e); err != nil || m.ID != wantID || !strings.Contains(m.Text, wantText) || m.To != "+8613800001234" {
				t.Errorf("%+v gives %+v, %v", e, m, err)
			}
		}
		f(journal.Event{Action: "in-force", Mandate: id}, "in-force-"+id.String(), "is now linked")
		f(journal.Event{Action: "settled", Payment: debit.ID, Mandate: id}, "debit-"+debit.ID.String(), "debited CNY 128.00")
		f(journal.Event{Action: "settled", Payment: refund.ID}, "refund-"+refund.ID.String(), "refunded CNY 28.00")
		if _, err := n.Compose(&journal.Event{Action: "settled", Payment: journal.PaymentID{1}}); !errors.Is(err, ErrNoticeGone) {
			t.Errorf("a payment that is gone: %v", err)
		}
	})
}

func TestNotifier_QueuesOnlyAtTheLeaderAndDropsWhatDoesNotFit(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		n, _ := h.notifier()
		n.Close() // what is queued stays there
		h.bank.follows = true
		id, _ := v.links()
		debit := h.express(id, 100, false)
		h.bank.follows = false
		h.express(debit.ID, 100, true)
		h.express(id, 20_001, false)
		waiting, _ := h.mandate()
		h.revoke(waiting, &command.RevokeMandate{Partner: 1})
		_, link := h.pay()
		v.confirmsByMessage(v.choose(v.open(link))).want(t, 200, h.says("settled-title"))
		synctest.Wait()
		if len(n.mandates)+len(n.debits) != 0 {
			t.Fatalf("%d and %d notices wait", len(n.mandates), len(n.debits))
		}
		n.Applied(slices.Repeat([]journal.Change{{
			Payment: debit.ID, Kind: journal.KindDebit, From: journal.StateInDoubt,
			To: journal.StateSettled,
		}}, NoticesMax+3))
		h.revoke(id, &command.RevokeMandate{Partner: 1})
		if dropped := testutil.ToFloat64(n.dropped); dropped != 3 || len(n.mandates) != 1 {
			t.Errorf("%v notices were dropped, and %d of mandates wait", dropped, len(n.mandates))
		}
	})
}

func TestNotifier_TellsNobodyWhoHasNoTelephoneOrIsAnotherPerson(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, _ *browser) {
		id, _ := h.browser().links()
		n, _ := h.notifier()
		n.Close()
		c, _, _ := h.bank.CustomerByID(anna)
		h.reimport(t, true, false)
		if got := n.send(t.Context(), notice{id: id, status: journal.MandateInForce}); got != "no-phone" {
			t.Errorf("without a telephone: %s", got)
		}
		h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: anna, Username: "carl", Name: "CARL", PasswordSealed: c.PasswordSealed, PhoneSealed: c.PhoneSealed, Person: command.Person_PERSON_OTHER,
		}}})
		if m, err := n.compose(<-n.mandates); m.To != "" || err != nil {
			t.Errorf("the id's next owner gets %+v, %v", m, err)
		}
	})
}

func TestNotifier_HasATextForEachSecurityNotice(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, _ *browser) {
		n, _ := h.notifier()
		anna, _, _ := h.bank.Customer("anna")
		f := func(subject, action, factor, reason, want string) {
			t.Helper()
			e := journal.Event{Subject: subject, Action: action, Factor: factor, Reason: reason, Customer: anna.ID, Amount: journal.Money{Minor: 500, Currency: "CNY"}}
			m, err := n.composeSecurity(&e, &journal.SecurityNotice{PhoneSealed: anna.PhoneSealed, Passkey: "Tablet"})
			if err != nil || m.To != "+8613800001234" || !strings.Contains(m.Text, want) {
				t.Errorf("%s.%s: %+v, %v; want %q", subject, action, m, err, want)
			}
		}
		f("credential", "added", "passkey", "customer", "A passkey was added")
		f("credential", "removed", "passkey", "customer", `"Tablet" was removed`)
		f("credential", "changed", "password", "customer", "was changed")
		f("credential", "changed", "password", "import", "has replaced your password")
		f("credential", "changed", "authenticator", "recovery", "your authenticator")
		f("customer", "reset-code-issued", "", "", "code")
		f("customer", "recovered", "", "", "blocked your online payments")
		f("limit", "set", "", "", "5.00")
		f("limit", "removed", "", "", "in CNY")
	})
}
