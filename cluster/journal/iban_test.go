package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

const someIBAN = "DE89370400440532013000"

func customerWithIBAN(id uint64, name, number string) *command.PutCustomer {
	put := customer(id, name)
	put.Accounts[0].Number, put.Accounts[0].Iban = number, someIBAN
	return put
}

func (b *bank) creationFromIBAN(n int, currency string) *command.CreatePayment {
	c := b.creation(n)
	c.DebtorAccount, c.DebtorIban, c.Currency = someIBAN, true, currency
	return c
}

func TestDebtorIBAN_StandsForTheAccountThatHasIt(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(ConsentDiffers, b.creationFromIBAN(1, "CNY"))
	b.must(Done, customerWithIBAN(1, "alice", account(1)))
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	if c, _ := b.m.CustomerByID(1); c.Accounts[0].IBAN != someIBAN || c.Accounts[1].IBAN != "" {
		t.Errorf("%+v", c.Accounts)
	}
	b.must(ConsentDiffers, b.creationFromIBAN(1, "USD"))
	create := b.creationFromIBAN(1, "CNY")
	b.must(Done, create)
	id := PaymentID(create.PaymentId)
	b.must(Done, b.consent(id, 2))
	if p := b.state(id, StateAuthorised); p.DebtorAccount != account(1) {
		t.Errorf("the core is asked to debit %q", p.DebtorAccount)
	}
	b.must(Done, customer(1, "alice"))
	b.must(Exists, b.creationFromIBAN(1, "CNY"))
	b.must(ConsentDiffers, b.creationFromIBAN(2, "CNY"))
}

func TestDebtorIBAN_IsSharedOnlyByThoseWhoShareTheAccount(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, customerWithIBAN(1, "alice", "1"))
	b.must(Done, customerWithIBAN(1, "alice", "2"))
	b.must(KeyConflict, customerWithIBAN(2, "bob", "1"))
	b.must(Done, customerWithIBAN(2, "bob", "2"))
	b.must(Done, customerWithIBAN(2, "bob", "2"))
	b.must(KeyConflict, customerWithIBAN(1, "alice", "3"))
	b.must(Done, customer(1, "alice"))
	b.must(Done, b.creationFromIBAN(1, "CNY"))
	b.must(Done, customer(2, "bob"))
	b.must(ConsentDiffers, b.creationFromIBAN(2, "CNY"))

	twice := customerWithIBAN(1, "alice", "1")
	twice.Accounts[1].Currency, twice.Accounts[1].Iban = "CNY", someIBAN
	b.must(BadCommand, twice)
}
