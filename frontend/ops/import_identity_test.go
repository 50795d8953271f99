package ops

import (
	"io"
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// withSmith is a bank in which smith has the id 7.
type withSmith struct{ *fakeBank }

func (withSmith) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	return journal.Customer{ID: 7, Username: "smith", Accounts: []journal.Account{{Number: "6222000000000000001"}}}, id == 7, nil
}

type resealing struct{ plainCredentials }

func (resealing) ResealPassword(journal.CustomerID, []byte) ([]byte, error) {
	return []byte("sealed anew"), nil
}

func TestImport_AsksWhetherItIsTheSamePerson(t *testing.T) {
	const asks = `line 1: customer 7: the line changes the name or the user name and keeps none of the accounts`
	post := func(b *fakeBank, query, old, with string) string {
		h := changedPort(t, io.Discard, b, nil, func(c *Config) { c.Bank, c.Credentials = withSmith{b}, resealing{} })
		return send(h, "POST", "/api/v1/customers"+query, token, strings.Replace(customerLine, old, with, 1)).Body.String()
	}
	for _, query := range []string{"", "?dryRun=1"} {
		b := &fakeBank{} // it takes everything
		if got := post(b, query, "", ""); !strings.Contains(got, asks) || !strings.Contains(got, "samePerson") || len(b.commands) != 0 {
			t.Errorf("%q: %s; %d commands", query, got, len(b.commands))
		}
	}
	taken := func(old, with string, person command.Person, password string) {
		t.Helper()
		b := &fakeBank{}
		if got := post(b, "", old, with); len(b.commands) != 1 {
			t.Fatal(got)
		}
		if put := b.commands[0].GetPutCustomer(); put.Person != person || string(put.PasswordSealed) != password {
			t.Errorf("%v with the password %q", put.Person, put.PasswordSealed)
		}
	}
	taken(`0007"`, `0001"`, command.Person_PERSON_UNSTATED, "sealed 7")
	taken(`"id":7`, `"id":8`, command.Person_PERSON_UNSTATED, "sealed 8")
	taken(`{`, `{"samePerson":true,`, command.Person_PERSON_SAME, "sealed 7")
	taken(`{`, `{"samePerson":false,`, command.Person_PERSON_OTHER, "sealed anew")
	taken(`"id":7,"username":"wang"`, `"id":8,"username":"wang","samePerson":false`, command.Person_PERSON_OTHER, "sealed 8")

	if got := post(&fakeBank{verdict: journal.Exists}, "", `0007"`, `0001"`); !strings.Contains(got, asks) {
		t.Errorf("when only the journal notices: %s", got)
	}
	if got := post(&fakeBank{verdict: journal.NotUpgraded}, "", `{`, `{"samePerson":false,`); !strings.Contains(got, "finish the upgrade") {
		t.Errorf("during an upgrade: %s", got)
	}
}
