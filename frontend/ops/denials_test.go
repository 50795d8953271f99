package ops

import (
	"io"
	"net/http"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// fakeDenials has the denial of one passkey, unless it is a worker.
type fakeDenials struct{ err error }

var passkeyDenial = journal.Denial{ID: journal.PaymentID{9}, At: 1, Kind: journal.CheckedPasskey, Customer: 7, Factor: "message", Rule: "new-phone"}

func (f fakeDenials) Denial(id journal.PaymentID) (journal.Denial, bool, error) {
	return passkeyDenial, f.err == nil && id == passkeyDenial.ID, f.err
}

func (f fakeDenials) LatestDenials(int) ([]journal.Denial, error) {
	return []journal.Denial{passkeyDenial}, f.err
}

func portWithDenials(t *testing.T, err error) http.Handler {
	return changedPort(t, io.Discard, &fakeBank{}, nil, func(cfg *Config) {
		cfg.Denials, cfg.Why = fakeDenials{err}, func(string) (Explained, bool, error) { return Explained{}, false, nil }
	})
}

func (c *contract) checkDenials() {
	const path = "/api/v1/denials"
	c.check(portWithDenials(c.t, nil), "GET", path, "", "", 200)
	c.check(portWithDenials(c.t, nil), "GET", path, "", "", 403, "Host", "rebound.example")
	c.check(portWithDenials(c.t, cluster.ErrWorker), "GET", path, "", "", 404)
}

func TestSupport_ExplainsTheDenialOfAPasskeyByItsNumber(t *testing.T) {
	answer := send(portWithDenials(t, nil), "GET", "/api/v1/support/"+passkeyDenial.ID.String(), token, "")
	expectAnswer(t, answer, 200, `"code":"passkey-denied"`, `"rule":"new-phone"`, "denied a new passkey")
}
