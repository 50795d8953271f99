package partner

import (
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
)

func TestBookBy_IsCutToTheBanksLimit_AndCutsTheExpiry(t *testing.T) {
	at := func(after time.Duration) string {
		return `"` + testNow.Time().Add(after).Format(time.RFC3339Nano) + `"`
	}
	f := func(members string, limit, wantExpiry, wantBookBy time.Duration) {
		t.Helper()
		o, err := readOrder([]byte(with(orderJSON, members)), allCurrencies, testNow, 0, limit)
		if err != nil || o.unlessRepeated != nil {
			t.Fatalf("%s: %v, %v", members, err, o.unlessRepeated)
		}
		var bookBy journal.Millis
		if wantBookBy != 0 {
			bookBy = testNow + journal.Millis(wantBookBy.Milliseconds())
		}
		if o.expires != testNow+journal.Millis(wantExpiry.Milliseconds()) || o.bookBy != bookBy {
			t.Errorf("%s: it expires after %d ms, and bookBy is %d", members, o.expires-testNow, o.bookBy)
		}
	}
	f(`"bookBy":`+at(time.Hour), 4*time.Hour, expiresAfter, time.Hour)
	f(`"bookBy":`+at(1000*time.Hour), 4*time.Hour, expiresAfter, 4*time.Hour)
	f(`"bookBy":`+at(time.Minute), 4*time.Hour, time.Minute, time.Minute)
	f(`"bookBy":`+at(9*time.Hour)+`,"expiresAt":`+at(8*time.Hour), 4*time.Hour, 4*time.Hour, 4*time.Hour)
	f(`"bookBy":null`, 4*time.Hour, expiresAfter, 0)
	for _, value := range []string{at(time.Hour), at(-time.Hour), `"soon"`, `17`, `{}`} {
		f(`"bookBy":`+value, 0, expiresAfter, 0)
	}
}

func TestBookBy_ABadValueIsNamed(t *testing.T) {
	f := func(value, want string) {
		t.Helper()
		o, err := readOrder([]byte(with(orderJSON, `"bookBy":`+value)), allCurrencies, testNow, 0, time.Hour)
		if err == nil {
			err = o.unlessRepeated
		}
		if err == nil || !strings.Contains(err.Error(), "bookBy: "+want) {
			t.Errorf("%s: %v, want %q", value, err, want)
		}
	}
	f(`"2001-01-01T00:00:00Z"`, "must be in the future; by the bank's clock it is")
	f(`"2099-01-01"`, `"2099-01-01" is not an RFC 3339 time`)
	f(`"2099-01-01T00:00:00"`, `"2099-01-01T00:00:00" is not an RFC 3339 time`)
	f(`1827619200`, "must be a string")
	f(`"2099-01-01T00:00:00Z","bookBy":"2099-01-01T00:00:00Z"`, "is given twice")
}
