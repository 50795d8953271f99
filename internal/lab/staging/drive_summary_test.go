package staging

import (
	"encoding/json"
	"testing"

	"netbank/cluster/journal"
	"netbank/frontend/ops"
)

const loadBeganMs = 1_800_000_000_000

func paid(kind journal.Kind, createdMs, waitedMs int64) ops.Payment {
	p := ended(journal.StateSettled, journal.ReasonNone)
	p.Kind = kind.String()
	p.Created += createdMs
	p.Changed = p.Created + waitedMs
	return p
}

// ended returns a payment that has last changed an hour after the load, when the tester pressed Ctrl-C.
func ended(state journal.State, reason journal.Reason) ops.Payment {
	return ops.Payment{State: state.String(), Status: state.Code(), Reason: reason.String(), Created: loadBeganMs, Changed: loadBeganMs + 3_600_000}
}

func TestSummary_SaysHowManyPaid_HowFast_AndWhatBecameOfTheOthers(t *testing.T) {
	f := func(want string, payments ...ops.Payment) {
		t.Helper()
		if got := summarise(payments, 0).String(); got != want {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
	f("0 of 0 paid")
	var twenty []ops.Payment
	for i := range int64(20) {
		twenty = append(twenty, paid(journal.KindRedirect, 5000, 1000*(20-i)))
	}
	f("20 of 21 paid, 0.8 a second; they waited 10 s (median), 19 s (95 %); 1 never confirmed",
		append(twenty, ended(journal.StateCancelled, journal.ReasonByPartner))...)
	f("2 of 2 paid, 0.49 a second; 1 by debit waited 0.012 s (median), 0.012 s (95 %); 1 on the pages waited 4.1 s (median), 4.1 s (95 %)",
		paid(journal.KindRedirect, 0, 4100), paid(journal.KindDebit, 0, 12))
	declined := ended(journal.StateRejected, journal.ReasonDeclined)
	declined.ResponseCode = "51"
	f("0 of 8 paid; 2 never confirmed; 1 cancelled by the customer; 3 rejected (declined 51: 2, not-sent: 1); 2 still in doubt",
		ended(journal.StateExpired, journal.ReasonExpired), ended(journal.StateReceived, journal.ReasonNone),
		ended(journal.StateCancelled, journal.ReasonByCustomer),
		declined, declined, ended(journal.StateRejected, journal.ReasonNotSent),
		ended(journal.StateInDoubt, journal.ReasonNoAnswer), ended(journal.StateAuthorised, journal.ReasonNone))
}

func TestSummary_CountsRefusalsAsNotPaid(t *testing.T) {
	s := summarise([]ops.Payment{paid(journal.KindDebit, 0, 500)}, 0)
	s.Refused = 83
	const want = "1 of 84 paid, 2 a second; they waited 0.5 s (median), 0.5 s (95 %); 83 refused by the bank (429 or 503)"
	if got := s.String(); got != want {
		t.Error(got)
	}
}

func TestSummary_KeepsItsJSON(t *testing.T) {
	const want = `{"payments":1,"paid":1,"neverConfirmed":0,"cancelled":0,"rejected":0,"inDoubt":0,"rejections":{},"refused":0,"seconds":0.5,"paidPerSecond":2,` +
		`"waits":{"debit":{"paid":1,"medianSeconds":0.5,"p95Seconds":0.5}},"findings":3}`
	if got, err := json.Marshal(summarise([]ops.Payment{paid(journal.KindDebit, 0, 500)}, 3)); string(got) != want {
		t.Errorf("%s, %v", got, err)
	}
}
