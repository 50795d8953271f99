package banktest

import (
	"fmt"
	"strings"
	"testing"

	"netbank/cluster/journal"
)

// importAgreements imports lines of "number,last day,status" for customer 1.
func importAgreements(b *Bank, code int, lines []string, words ...string) string {
	b.T.Helper()
	table := "客户号,卡号,合作方编号,收款账号,收款户名,币种,单笔限额,日累计限额,协议号,到期日,协议状态\n"
	for _, line := range lines {
		table += "1," + b.Demo.Customers[0].Accounts[0] + ",2,6228480000000000017,青禾水务,CNY,500.00,900.00," + line + "\n"
	}
	return b.Operate(code, []string{"mandates", "import", b.File("agreements.csv", table), "--reason=moving"}, words...)
}

func TestMandateImport_NamesACancelledAgreementThatIsStillInForce(t *testing.T) {
	Run(t, func(b *Bank) {
		importAgreements(b, 0, []string{"A1,2099-12-31,正常", "A2,长期,正常"}, "imported 2", "longer than a mandate may: 2")
		later, id := []string{"A1,,已解约", "A2,长期,正常", "A3,长期,正常", "A3,长期,cancelled"}, journal.ImportedID("A1").String()
		importAgreements(b, 1, later, "A1 is still in force", "netbank mandates revoke "+id, "imported 0, already in force 1, rejected 3")
		b.Operate(0, []string{"mandates", "revoke", id, "--reason=cancelled", "--yes"})
		if said := importAgreements(b, 1, later); strings.Contains(said, "still in force") {
			t.Error(said)
		}
	})
}

func TestMandateImport_RoundedNumbersAreNoNewAgreements(t *testing.T) {
	Run(t, func(b *Bank) {
		var exact, rounded []string
		for i := range 8 {
			exact, rounded = append(exact, fmt.Sprintf("20240309123456%d54321,长期,", i)), append(rounded, fmt.Sprintf("20240309123456%d00000,长期,", i))
		}
		importAgreements(b, 0, exact, "imported 8")
		importAgreements(b, 64, rounded, "8 of 8 long agreement numbers", "Nothing was changed")
		importAgreements(b, 64, append(rounded, exact[0]), "8 of 9")
		importAgreements(b, 0, append(exact, rounded[:2]...), "warning: 2 of 10", "imported 2")
		importAgreements(b, 0, rounded[:2], "already in force 2")
	})
}
