package imports

import (
	"fmt"
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// heldBank has customer 7 with every user name, and partners with a fingerprint of zeros.
type heldBank struct {
	Bank
	CustomerFinder
}

func (heldBank) Customer(string) (journal.Customer, bool, error) {
	return journal.Customer{ID: 7}, true, nil
}

func (heldBank) Partner(id journal.PartnerID) (journal.Partner, bool) {
	return journal.Partner{ID: id, Fingerprints: make([][32]byte, 1)}, true
}

func TestImportDryRun_ComparesWithTheRecordsThatAreThere(t *testing.T) {
	p := &Importer{Bank: heldBank{}}
	customer := func(id uint64) error {
		return p.checkUnique(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{Id: id, Username: "wang"}}})
	}
	if own, other := customer(7), customer(8); own != nil || !strings.Contains(fmt.Sprint(other), "customer 7 has this user name") {
		t.Error(own, other)
	}
	put := &command.PutPartner{Id: 1, Fingerprints: [][]byte{[]byte(strings.Repeat("x", 32))}, RedirectUris: []string{"https://shop.example"}}
	if got := fmt.Sprint(p.warningsOf(&Line{command: &journal.Command{Body: &command.Command_PutPartner{PutPartner: put}}, base: new(journal.ImportBase)})); !strings.Contains(got, "keeps none of its fingerprints") {
		t.Error(got)
	}
}
