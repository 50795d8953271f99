package journal

import "testing"

func TestOnlyTheLatestDeclinesAreKept(t *testing.T) {
	var m Machine
	for at := range Millis(DeclinesKept + 10) {
		m.declines.add(&paymentRecord{changed: 1 + at, partner: 7, customer: CustomerID(at), response: short[[2]byte]{2, [2]byte{'0', '5'}}})
	}
	all, last := m.Statistics().Declines(0), m.Statistics().Declines(DeclinesKept+9)
	want := Decline{DeclinesKept + 10, 7, DeclinesKept + 9, "05"}
	if len(all) != DeclinesKept || all[DeclinesKept-1].At != 11 || len(last) != 1 || last[0] != want {
		t.Errorf("%d are kept, and the last is %+v", len(all), last)
	}
}
