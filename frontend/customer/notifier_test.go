package customer

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/message"
)

// eventLog stands in for the feed of events and the sender of notices. It sends security notices to the fixture's phone at once.
type eventLog struct {
	h      *fixture
	mu     sync.Mutex
	unread []journal.Event // of mandates, debits and refunds
}

func (*eventLog) Open(string) error { return nil }
func (*eventLog) Sync() error       { return nil }
func (*eventLog) Close() error      { return nil }

func (l *eventLog) Append(_, index uint64, _, _ journal.Millis, encoded []byte) error {
	events, _ := journal.ParseEvents(nil, slices.Clone(encoded))
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		_, security := e.SecurityNotice()
		ofMandate := e.Subject == "mandate" && e.Customer != 0 && (e.Action == "in-force" || e.Action == "revoked")
		ofExpress := e.Action == "settled" && (e.Kind == "debit" || e.Kind == "refund")
		byCustomer := e.Reason != "import" && e.Reason != "recovery" && e.Subject != "payment" && e.Action != "reset-code-issued"
		switch {
		case ofMandate, ofExpress:
			l.unread = append(l.unread, e)
		case security && byCustomer && l.h.phone != nil:
			e.Cursor.Index = index
			m, err := l.h.notifier.Compose(&e)
			if err = errors.Join(err, l.h.phone.Send(m)); err != nil {
				l.h.t.Error(err)
			}
		}
	}
	return nil
}

// nextNotice returns the message for the oldest unread event of a mandate, a debit or a refund.
func (h *fixture) nextNotice() message.Message {
	h.t.Helper()
	synctest.Wait()
	h.events.mu.Lock()
	defer h.events.mu.Unlock()
	if len(h.events.unread) == 0 {
		h.t.Fatal("there is no event to tell of")
	}
	m, err := h.notifier.Compose(&h.events.unread[0])
	if err != nil {
		h.t.Fatal(err)
	}
	h.events.unread = h.events.unread[1:]
	return m
}

func TestNotifier_ReportsConsentsDebitsAndRevocations(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		h.notifier.config.Location = h.pages.Location
		var ids []string
		next := func(texts ...string) {
			t.Helper()
			m := h.nextNotice()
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
		n := h.notifier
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

func TestNotifier_TellsNobodyWhoHasNoTelephoneOrIsAnotherPerson(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, _ *browser) {
		id, _ := h.browser().links()
		n := h.notifier
		c, _, _ := h.bank.CustomerByID(anna)
		h.reimport(t, true, false)
		if m, err := n.composeMandate(id, journal.MandateInForce); m.To != "" || err != nil {
			t.Errorf("without a telephone: %+v, %v", m, err)
		}
		h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: anna, Username: "carl", Name: "CARL", PasswordSealed: c.PasswordSealed, PhoneSealed: c.PhoneSealed, Person: command.Person_PERSON_OTHER,
		}}})
		if m, err := n.composeMandate(id, journal.MandateRevoked); m.To != "" || err != nil {
			t.Errorf("the id's next owner gets %+v, %v", m, err)
		}
	})
}

func TestNotifier_HasATextForEachSecurityNotice(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, _ *browser) {
		n := h.notifier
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
