package chaos

import (
	"encoding/json"
	"strings"
	"testing"

	"netbank/bench/audit"
)

func TestCompareStatements_FindsEveryFen(t *testing.T) {
	const good = `[{"partnerId":1,"totals":[{"currency":"CNY","net":{"amount":"10.00"}}],"lines":[
		{"bankReference":"A","status":"settled","currency":"CNY","net":"10.00"},{"bankReference":"B","status":"in-doubt","currency":"CNY","net":"0.00"},
		{"bankReference":"C","status":"in-doubt","currency":"CNY","net":"0.00"}]},
		{"partnerId":1,"totals":[{"currency":"CNY","net":{"amount":"-0.50"}}],"lines":[
		{"bankReference":"B","status":"settled","currency":"CNY","net":"-0.50"},{"bankReference":"C","status":"not-charged","currency":"CNY","net":"0.00"}]}]`
	booking := func(partner uint32, reference string) audit.Booking {
		return audit.Booking{Partner: partner, Reference: reference, Currency: "CNY"}
	}
	book := map[audit.Booking]int64{booking(1, "A"): 10_00, booking(1, "B"): -50, booking(2, "D"): 7}
	f := func(old, replaced string, want int) {
		t.Helper()
		var days []statement
		if err := json.Unmarshal([]byte(strings.Replace(good, old, replaced, 1)), &days); err != nil {
			t.Fatal(err)
		}
		if got := compareStatements(days, book); len(got) != want {
			t.Errorf("with %s: %q, want %d findings", replaced, got, want)
		}
	}
	f("", "", 0)
	f(`"net":"10.00"`, `"net":"10.01"`, 1)
	f(`"amount":"10.00"`, `"amount":"9.99"`, 1)
	f(`"A"`, `"D"`, 2)
	f("not-charged", "in-doubt", 1)
}
