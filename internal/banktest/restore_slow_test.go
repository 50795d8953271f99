//go:build slow

package banktest

import (
	"strings"
	"testing"
	"time"
)

func TestRestore_UntilKeepsTheRecoveryOfACustomerWhoIsImportedAgain(t *testing.T) {
	archive := t.TempDir()
	Run(t, func(b *Bank) {
		time.Sleep(time.Minute)
		until := "--until=" + time.Now().Format(time.RFC3339)
		time.Sleep(time.Minute)
		const password = "stolen from the post"
		line := `{"id":77,"username":"newcomer","name":"Wang","phone":"+8613800000077","password":"` + password + `","accounts":[{"number":"6225887700004321","currency":"CNY"}]}`
		b.Demo.Customers[0].Username, b.Demo.Customers[0].Password = "newcomer", password
		importing := []string{"customers", "import", b.File("new.ndjson", line), "--reason=nightly"}
		b.Operate(0, importing)
		must(b.T, b.Customer(0).SignIn())
		b.Operate(0, []string{"customers", "recover", "newcomer", "--reason=theft", "--yes"})
		time.Sleep(time.Minute)
		if said := b.Restore(archive, until); !strings.Contains(said, "kept: new-customer, customer 77") {
			b.T.Error(said)
		}
		b.Operate(0, importing, "imported 1", "account")
		if b.Customer(0).SignIn() == nil {
			b.T.Error("the stolen password works again")
		}
	}, "--archive", archive)
}
