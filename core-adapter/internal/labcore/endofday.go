package labcore

import (
	"encoding/csv"
	"fmt"
	"io"

	"netbank/core-adapter/iso8583"
)

// WriteEndOfDay writes the file that `netbank reconcile` reads: CSV with one line for each reference. The state is
// debited, refunded, reversed or declined. A refund has its own reference and a positive amount; its original stays debited.
func WriteEndOfDay(w io.Writer, all References) error { return writeEndOfDay(w, all, false) }

func writeEndOfDay(w io.Writer, all References, withIDs bool) error {
	columns := 4
	if withIDs {
		columns++
	}
	out := csv.NewWriter(w)
	if err := out.Write([]string{"reference", "amount", "currency", "state", "payment id"}[:columns]); err != nil {
		return err
	}
	err := all(func(r *Reference) error {
		state := r.Status
		if r.Reversed { // also before any debit
			state = "reversed"
		}
		return out.Write([]string{r.Reference, majorUnits(r.Minor, r.Currency), r.Currency, state, r.PaymentID}[:columns])
	})
	if err != nil {
		return err
	}
	out.Flush()
	return out.Error()
}

// majorUnits formats an amount that is not negative with as many decimals as its currency has.
func majorUnits(minor int64, currency string) string {
	c, _ := iso8583.CurrencyByAlpha(currency)
	if c.Exponent <= 0 {
		return fmt.Sprint(minor)
	}
	digits := fmt.Sprintf("%0*d", c.Exponent+1, minor)
	point := len(digits) - c.Exponent
	return digits[:point] + "." + digits[point:]
}
