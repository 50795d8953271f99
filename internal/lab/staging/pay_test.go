package staging

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestPay_WaitsForAnOutage_ButNotForAnInvalidAddress(t *testing.T) {
	f := func(cause error, wantWait bool) {
		t.Helper()
		err := explainConnection(&net.OpError{Op: "dial", Net: "tcp", Err: cause}, "the partner API", "--partner-ca")
		if errors.As(err, new(notYet)) != wantWait {
			t.Errorf("waits: %v, for %v", !wantWait, err)
		}
	}
	f(&net.AddrError{Err: "invalid port", Addr: "84430"}, false)
	f(syscall.ECONNREFUSED, true)
}
