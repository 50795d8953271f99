package staging

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"netbank/bench/demo"
	"netbank/cluster/journal"
	"netbank/frontend/money"
	"netbank/frontend/ops"
	"netbank/frontend/record"
	"netbank/session"
)

// customerBatch is how many test customers are added or removed together. Batches are added from the first and removed from
// the last, so wherever a run is killed, no customer is left behind an empty batch.
const customerBatch = 250

func stagingUsername(i int) string { return journal.RehearsalUsernamePrefix + strconv.Itoa(i+1) }

// findCustomers returns the numbers of the test customers in the bank, in ascending order.
func (s *staging) findCustomers(ctx context.Context) (found []int, _ error) {
	for first := 0; ; first += customerBatch {
		var marked [customerBatch]bool
		err := inParallel(ctx, customerBatch, func(i int) error {
			c, err := fetch[ops.CustomerState](ctx, s, "customers/"+stagingUsername(first+i))
			marked[i] = c.Customer >= journal.RehearsalCustomerMin && c.Customer < journal.RehearsalCustomerMax
			return unlessMissing(err)
		})
		if err != nil || !slices.Contains(marked[:], true) {
			return found, err
		}
		for i := range marked {
			if marked[i] {
				found = append(found, first+i)
			}
		}
	}
}

func unlessMissing(err error) error {
	if statusOf(err) == http.StatusNotFound {
		return nil
	}
	return err
}

// removeCustomers removes the test customers of any run, which revokes their mandates, and returns how many there were.
func (s *staging) removeCustomers(ctx context.Context) (int, error) {
	found, err := s.findCustomers(ctx)
	for left := found; err == nil && len(left) > 0; {
		from, _ := slices.BinarySearch(left, left[len(left)-1]/customerBatch*customerBatch)
		err = inParallel(ctx, len(left)-from, func(i int) error {
			answer, err := post(ctx, s, "customers/"+stagingUsername(left[from+i])+"/remove", ops.CustomerRequest{Reason: stagingName})
			if change := new(ops.Change); json.Unmarshal(answer, change) == nil && change.Waits {
				return errors.New("removals wait for a second operator; have those in `netbank approvals list` approved, and repeat the command")
			}
			return unlessMissing(err)
		})
		left = left[:from]
	}
	return len(found), err
}

// endCustomers removes those of this run. It may be repeated.
func (s *staging) endCustomers(ctx context.Context) error {
	found, err := s.removeCustomers(ctx)
	s.removed = max(s.removed, found)
	return err
}

// enrolCustomers gives them no telephone number, so that the bank sends no message.
func (s *staging) enrolCustomers(ctx context.Context) error {
	// Each run draws new ids, because those of removed customers cannot be used again.
	firstID := journal.RehearsalCustomerMin + mathrand.Uint64N(journal.RehearsalCustomerMax-journal.RehearsalCustomerMin-uint64(s.need.customers))
	password := rand.Text()
	hash, err := session.HashPassword(password, session.Standard) // once: each sign-in still costs a whole check
	if err != nil {
		return err
	}
	all := make([]ops.Customer, s.need.customers)
	for i := range all {
		account := s.accounts[i%len(s.accounts)]
		who := demo.Identity{Username: stagingUsername(i), Password: password, TOTP: (rand.Text() + rand.Text())[:32], Accounts: []string{account}}
		s.bank.Customers = append(s.bank.Customers, who)
		all[i] = ops.Customer{
			ID: firstID + uint64(i), Username: who.Username, PasswordHash: hash, TOTP: who.TOTP, Name: stagingName, ReservedMessage: stagingName, Tier: 1, Locale: "en",
			Accounts: []ops.Account{{Number: account, Currency: s.terms.Currency, Label: "Test account"}},
		}
	}
	for batch := range slices.Chunk(all, customerBatch) {
		if _, err := post(ctx, s, "customers"+importReason, batch...); err != nil {
			return fmt.Errorf("enrolling the test customers: %w", err)
		}
	}
	if s.need.mandates == 0 {
		return nil
	}
	return s.importMandates(ctx, all[:s.need.mandates])
}

// importMandates gives each customer a mandate that lasts longer than keepMax in any time zone.
func (s *staging) importMandates(ctx context.Context, customers []ops.Customer) error {
	table := bytes.NewBufferString("customer,account,agreement,partner,creditorAccount,creditorName,currency,debitMax,dayLimit,validTo\n")
	t := s.terms
	validTo := time.Now().UTC().AddDate(0, 0, 2).Format(time.DateOnly)
	for _, c := range customers {
		fmt.Fprintf(table, "%d,%s,rehearsal-%d,%d,%s,%s,%s,%s,%s,%s\n", c.ID, c.Accounts[0].Number, c.ID, s.partnerID,
			t.Payee, t.PayeeName, t.Currency, t.Amount, money.Format(s.need.paymentsMax*s.minor, t.Currency), validTo)
	}
	file, err := ops.ReadMandates(table, record.Options{})
	if err != nil {
		return err
	}
	defer file.Close()
	if file.Faults.Count > 0 {
		return fmt.Errorf("the test mandates: %s", file.Faults.Texts()[0])
	}
	if _, err := post(ctx, s, "mandate-imports", ops.MandateImportRequest{File: file.Link(), Reason: stagingName}); err != nil {
		return err
	}
	return file.Pages(func(page *ops.MandatePage, _ []record.Place) error {
		var imported ops.ImportedMandates
		answer, err := post(ctx, s, "mandate-imports/pages", page)
		if err == nil {
			err = json.Unmarshal(answer, &imported)
		}
		for _, line := range imported.Lines {
			if line.Error != "" {
				return fmt.Errorf("the bank refuses the test mandates: %s", line.Error)
			}
			s.mandates = append(s.mandates, line.ID)
		}
		return err
	})
}
