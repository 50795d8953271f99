package imports

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"netbank/frontend/ops/internal/api"
	"netbank/frontend/record"
	"netbank/session"
)

func customerLayout() *record.Layout {
	return record.LayoutOf[api.Customer](record.Rules{
		Required: []string{"id", "username"},
		Secret:   []string{"password"},
		Names: map[string]record.Column{
			"id": {"id", "customer id", "客户号"}, "username": {"username", "用户名"}, "password": {"password", "密码"},
			"phone": {"phone", "phone number", "mobile", "手机号", "手机号码"}, "name": {"name", "姓名"}, "reservedMessage": {"reservedMessage", "预留信息"},
			"accounts.number": {"account", "accounts", "account no", "账号", "卡号"}, "accounts.currency": {"currency", "币种"},
			"locale": {"locale", "language", "语言"},
		},
	})
}

func partnerLayout() *record.Layout {
	return record.LayoutOf[api.Partner](record.Rules{
		Required: []string{"id", "name"},
		Decimal:  []string{"debitMax.amount"},
		Names:    map[string]record.Column{"id": {"id", "partner id"}, "debitMax.amount": {"debitMax"}},
	})
}

// CustomersTemplate returns a CSV file to start from. Its numbers are written so that a spreadsheet keeps them as text, and
// its password is random, in case the example is imported.
func CustomersTemplate() []byte {
	return customerLayout().Template(map[string]string{
		"id": "9001", "username": "example", "password": rand.Text(), "phone": "0086 138 0000 9001", "name": "王小雨", "reservedMessage": "清风明月",
		"tier": "1", "locale": localeChinese, "account": "6222 0000 0000 0009 001", "currency": "CNY", "label": "储蓄账户",
	}, map[string]string{"id": "9001", "account": "6226 0000 0000 0009 001", "currency": "CNY", "label": "工资账户"})
}

// PartnersTemplate returns a CSV file to start from.
func PartnersTemplate() []byte {
	return partnerLayout().Template(map[string]string{
		"id": "9001", "name": "Example Shop", "fingerprints": strings.Repeat("AB:", 31) + "AB",
		"redirectURIs": "https://shop.example/return", "notificationURIs": "https://shop.example/webhook",
	})
}

// ReadCustomers reads an operator's file of customers, for the import route. The caller closes the batch.
func ReadCustomers(r io.Reader, options record.Options) (*record.Batch, error) {
	var rounding roundingEvidence
	batch, err := readImport(r, customerLayout(), options, record.Comparison{Holder: "user name or name", Unique: "user name", Alias: "IBAN", Meaning: "account number", Identify: func(text []byte, row bool) (record.Identity, error) {
		in, _ := readCustomer(text) // the node names what is wrong
		identity := record.Identity{ID: in.ID, Name: in.Name, Aliases: numbersByIBAN(in.Accounts)}
		if username := session.MeantUsername(in.Username); username != "" {
			identity.Holder, identity.Unique = username+"\n"+norm.NFC.String(in.Name), []string{username}
		}
		if !row {
			return identity, nil
		}
		// The node would name only the customer's first row.
		for _, a := range in.Accounts {
			if err := normalise(&a); err != nil {
				return identity, fmt.Errorf("customer %d: %w", in.ID, err)
			}
			rounding.add(a.Number)
		}
		return identity, checkRowID(in.ID)
	}})
	return rounding.judge(batch, err)
}

// numbersByIBAN returns what the journal's index of IBANs would hold. One IBAN may stand for another number in each currency.
func numbersByIBAN(accounts []api.Account) (numbers map[string]string) {
	for _, a := range accounts {
		if a.IBAN == "" || normalise(&a) != nil {
			continue
		}
		if numbers == nil {
			numbers = map[string]string{}
		}
		numbers[a.Currency+a.IBAN] = a.Number
	}
	return numbers
}

const allRounded = "every account number has only zeros after its 15th digit, as when a spreadsheet has rounded it; format the column as text, and enter or export the numbers again"

// roundingEvidence finds account numbers that a spreadsheet has rounded and then written without an exponent. One such number
// may be real, but not all of a file.
type roundingEvidence struct {
	zeros   int  // beyond the 15th digit
	refuted bool // by another digit there
}

func (e *roundingEvidence) add(number string) {
	rest := number[min(len(number), record.ExactDigits):]
	e.zeros, e.refuted = e.zeros+len(rest), e.refuted || strings.Trim(rest, "0") != ""
}

// judge refuses a file that has been read, or adds a warning to it.
func (e *roundingEvidence) judge(batch *record.Batch, err error) (*record.Batch, error) {
	switch {
	case err != nil || e.refuted:
	case e.zeros >= 8:
		batch.Close()
		return nil, errors.New(allRounded)
	case e.zeros >= 3:
		batch.Warnings = append(batch.Warnings, allRounded)
	}
	return batch, err
}

func checkRowID(id uint64) error {
	if id == 0 {
		return errors.New("id is missing; it is a number from 1, and each row needs it, also one that continues the row above")
	}
	return nil
}

// ReadPartners reads an operator's file of partners, for the import route. The caller closes the batch.
func ReadPartners(r io.Reader, options record.Options) (*record.Batch, error) {
	return readImport(r, partnerLayout(), options, record.Comparison{Holder: "name", Unique: "fingerprint", Identify: func(text []byte, row bool) (record.Identity, error) {
		var in api.Partner
		_ = json.Unmarshal(text, &in) // the node names what is wrong
		identity := record.Identity{ID: uint64(in.ID), Holder: in.Name, Name: in.Name}
		for _, f := range in.Fingerprints {
			if sum, err := fingerprintOf(f); err == nil && !slices.Contains(identity.Unique, hex.EncodeToString(sum)) {
				identity.Unique = append(identity.Unique, hex.EncodeToString(sum))
			}
		}
		if !row {
			return identity, nil
		}
		return identity, checkRowID(identity.ID)
	}})
}

func readImport(r io.Reader, layout *record.Layout, options record.Options, c record.Comparison) (*record.Batch, error) {
	records, err := record.OpenRecords(r, layout, options)
	if err != nil {
		return nil, err
	}
	defer records.Close()
	return record.ReadBatch(records, c, ErrorsMax)
}
