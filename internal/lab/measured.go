package lab

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"time"

	"netbank/cluster/journal"
)

// Variables that turn features on for a measurement. They are not flags, which the older program of a comparison would refuse.
const (
	archiveVariable = "NETBANK_LAB_ARCHIVE"
	limitsVariable  = "NETBANK_LAB_LIMITS"
	initVariable    = "NETBANK_LAB_INIT"
)

func switchedOn(variable string) bool { return os.Getenv(variable) == "1" }

// Switches returns the variables that have turned features on, as NAME=1.
func Switches() (on []string) {
	for _, variable := range []string{initVariable, archiveVariable, limitsVariable} {
		if switchedOn(variable) {
			on = append(on, variable+"=1")
		}
	}
	return on
}

// MeasuresInitSettings reports whether a measured bank is to have the settings of `netbank init`.
func MeasuresInitSettings() bool { return switchedOn(initVariable) }

// UseInitSettings gives the bank the settings that `netbank init` writes, instead of its own number of seats.
func (d *Dev) UseInitSettings() {
	d.Archive = d.path("archive")
	d.BookLater = 4 * time.Hour
	d.CoreSeats = 0
	d.CoreFixed = false
}

// ImportMandates runs `netbank mandates import` with one mandate of the demo partner for each customer, and returns their ids.
// Each has a daily, a weekly and a monthly limit that the account's balance cannot exceed, even if the first period is one day.
func (d *Dev) ImportMandates(ctx context.Context) ([]string, error) {
	table := bytes.NewBufferString("customer,account,agreement,partner,creditorAccount,creditorName,currency,debitMax,dayLimit,weekLimit,monthLimit,validTo\n")
	ids, validTo := make([]string, d.Customers), time.Now().AddDate(1, 0, 0).Format(time.DateOnly)
	for i := range ids {
		agreement := fmt.Sprint("DEMO", i+1)
		fmt.Fprintf(table, "%d,%s,%s,2,6228480000000000017,Demo Shop,CNY,1000.00,100000.00,700000.00,3100000.00,%s\n",
			i+1, person(i+1, "").Accounts[0], agreement, validTo)
		ids[i] = journal.ImportedID(agreement).String()
	}
	file := d.path("agreements.csv")
	if err := os.WriteFile(file, table.Bytes(), 0o600); err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	_, err := Operate(ctx, "http://"+d.OperatorAddr, d.OperatorTokenFile(), "mandates", "import", file, "--strict", "--reason", "demo data")
	return ids, err
}
