package ops

import (
	"bytes"
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// queueSearcher is a fakeSearcher whose customer also has confirmations in the queue.
type queueSearcher struct {
	fakeSearcher
	queued   int
	queueErr error
}

func (s *queueSearcher) QueuedOf(journal.CustomerID) (queued []journal.Payment, _ error) {
	for i := range s.queued {
		queued = append(queued, journal.Payment{ID: journal.PaymentID{2, byte(i)}, State: journal.StateReceived, Amount: journal.Money{Minor: 1, Currency: "CNY"}})
	}
	return queued, s.queueErr
}

func TestSearch_AFullQueueDoesNotDisplaceTheHistory(t *testing.T) {
	h := searchPort(t, &queueSearcher{queued: cluster.HistoryMax}, new(bytes.Buffer))
	said := send(h, "GET", "/api/v1/support?customer=wang", supportToken, "").Body.String()
	if strings.Count(said, `"uncertain":true`) != cluster.HistoryMax || strings.Count(said, `"state":"settled"`) != cluster.HistoryMax {
		t.Error(said)
	}
}

func TestRefusedMeansNotCharged_AListWithoutTheQueueSaysSo(t *testing.T) {
	f := func(queueErr error, warns bool) {
		t.Helper()
		h := searchPort(t, &queueSearcher{queueErr: queueErr}, new(bytes.Buffer))
		page := send(h, "GET", "/support?by=customer&q=wang", supportToken, "").Body.String()
		if strings.Contains(page, "do not tell the customer that nothing is charged") != warns || !strings.Contains(page, "charged once") {
			t.Errorf("with the error %v:\n%s", queueErr, page)
		}
	}
	f(nil, false)
	f(cluster.ErrUnavailable, true)
}

func TestSupportPage_AFailedSearchIsNotAnEmptyOne(t *testing.T) {
	h := searchPort(t, &fakeSearcher{err: cluster.ErrUnavailable}, new(bytes.Buffer))
	w := send(h, "GET", "/support?q=wang", supportToken, "")
	if page := w.Body.String(); w.Code != 503 || strings.Contains(page, "Not found") || strings.Contains(page, "No payment was found") {
		t.Errorf("%d\n%s", w.Code, page)
	}
}
