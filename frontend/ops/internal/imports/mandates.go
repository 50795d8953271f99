package imports

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/width"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/internal/showable"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/partner"
	"netbank/frontend/record"
)

// PageBytesMax bounds the encoded agreements in one page of an import of mandates, so that it fits an entry of the journal.
const PageBytesMax = 48 << 10

func mandateLayout() *record.Layout {
	return record.LayoutOf[api.Agreement](record.Rules{
		Required: []string{"customer", "account", "agreement", "partner", "creditorAccount", "creditorName", "currency", "debitMax", "dayLimit", "validTo"},
		Decimal:  []string{"debitMax", "dayLimit", "weekLimit", "monthLimit"},
		Dates:    []string{"validFrom", "validTo"},
		Consents: true,
		Names: map[string]record.Column{
			"customer": {"customer", "customer id", "客户号"}, "account": {"account", "debtorAccount", "account no", "账号", "卡号", "付款账号"},
			"agreement":       {"agreement", "agreement no", "agreement number", "协议号", "协议编号", "签约协议号"},
			"partner":         {"partner", "partner id", "支付平台编号", "合作方编号"},
			"creditorAccount": {"creditorAccount", "收款账号"}, "creditorName": {"creditorName", "收款户名", "收款方"}, "currency": {"currency", "币种"},
			"debitMax": {"debitMax", "单笔限额"}, "dayLimit": {"dayLimit", "daily limit", "日限额", "日累计限额"},
			"weekLimit": {"weekLimit", "weekly limit", "周限额", "周累计限额"}, "monthLimit": {"monthLimit", "monthly limit", "月限额", "月累计限额"},
			"validFrom": {"validFrom", "生效日", "生效日期"}, "validTo": {"validTo", "截止日", "到期日", "失效日期"},
			"status": {"status", "state", "状态", "协议状态", "签约状态"},
		},
	})
}

// MandatesTemplate returns a CSV file to start from, whose example is valid to the given day.
func MandatesTemplate(validTo journal.Day) []byte {
	return mandateLayout().Template(map[string]string{
		"customer": "9001", "account": "6222 0000 0000 0009 001", "agreement": "XY2024-0001", "partner": "9001",
		"creditorAccount": "6228 4800 0000 0000 017", "creditorName": "Example Shop", "currency": "CNY", "debitMax": "500.00", "dayLimit": "1000.00",
		"validTo": validTo.String(), "notificationURI": "https://shop.example/webhook",
	})
}

// MandateFile is an operator's file of agreements, cut into pages.
type MandateFile struct {
	*record.Batch
	// Cancelled has the numbers of the first ErrorsMax agreements that are rejected for their status.
	Cancelled []string

	numbers roundedNumbers
	links   []journal.ImportLink // of each page, and the zero link after the last
}

// ReadMandates reads an operator's file of agreements. The caller closes it.
func ReadMandates(r io.Reader, options record.Options) (*MandateFile, error) {
	var rounding roundingEvidence
	var records uint64
	f := &MandateFile{}
	identify := func(text []byte, row bool) (record.Identity, error) {
		records++
		a, err := ParseAgreement(text)
		switch {
		case errors.Is(err, errNotInForce): // it keeps its identity, so that another line cannot import the agreement
			if len(f.Cancelled) < ErrorsMax {
				f.Cancelled = append(f.Cancelled, a.Number)
			}
		case err != nil:
			return record.Identity{}, err
		case row:
			rounding.add(a.DebtorAccount)
			rounding.add(a.CreditorAccount)
			f.numbers.table = true
		}
		f.numbers.add(a.Number)
		id := journal.ImportedID(a.Number)
		return record.Identity{ID: records, Name: a.CreditorName, Unique: []string{string(id[:])}}, err
	}
	batch, err := rounding.judge(readImport(r, mandateLayout(), options, record.Comparison{Unique: "agreement number", Identify: identify}))
	if err != nil {
		return nil, err
	}
	f.Batch = batch
	if warning := f.numbers.warning(); warning != "" {
		f.Warnings = append(f.Warnings, warning)
	}
	if err := f.link(); err != nil {
		batch.Close()
		return nil, err
	}
	return f, nil
}

// link cuts the file into pages by what the lines mean, so that its digest is the same in every form and encoding.
func (f *MandateFile) link() error {
	var page []*command.Agreement
	size := 0
	err := f.Each(func(_ record.Place, text []byte) error {
		a, err := ParseAgreement(text)
		if size += a.SizeVT(); len(page) == journal.AgreementsMax || size > PageBytesMax {
			f.links, page, size = append(f.links, journal.PageLink(page)), page[:0], a.SizeVT()
		}
		page = append(page, a)
		return err
	})
	if len(page) > 0 {
		f.links = append(f.links, journal.PageLink(page))
	}
	f.links = append(f.links, journal.ImportLink{})
	for i := len(f.links) - 2; i >= 0; i-- {
		f.links[i] = f.links[i].Then(f.links[i+1])
	}
	return err
}

// Link returns what stands for the whole file.
func (f *MandateFile) Link() api.ImportLink { return linkText(f.links[0]) }

func linkText(l journal.ImportLink) api.ImportLink {
	return api.ImportLink{Count: l.Count, Digest: hex.EncodeToString(l.Digest[:])}
}

// Pages calls send with each page, and the places of its lines in the file.
func (f *MandateFile) Pages(send func(*api.MandatePage, []record.Place) error) error {
	links, page := f.links, api.MandatePage{File: f.Link()}
	var places []record.Place
	return f.Each(func(at record.Place, text []byte) error {
		if page.Lines, places = append(page.Lines, text), append(places, at); len(places) < int(links[0].Count-links[1].Count) {
			return nil
		}
		links = links[1:]
		page.Rest = linkText(links[0])
		err := send(&page, places)
		page.Lines, places = nil, nil
		return err
	})
}

// inForceWords are what banks' old systems call an agreement that is in force.
var inForceWords = []string{"", "active", "valid", "in-force", "in force", "auth", "正常", "有效", "生效", "已生效", "已签约"}

var errNotInForce = errors.New("only agreements in force are imported")

// ParseAgreement converts a line of a file of mandates. No error shows an account number. With errNotInForce, the result has
// the agreement's number.
func ParseAgreement(line []byte) (*command.Agreement, error) {
	var in api.Agreement
	if len(line) > api.LineBytesMax {
		return nil, fmt.Errorf("the line is too long; it may have at most %d bytes", api.LineBytesMax)
	}
	if err := record.Read(line, &in); err != nil {
		return nil, err
	}
	account := api.Account{Number: in.Account, Currency: in.Currency}
	a := &command.Agreement{
		Number: strings.TrimSpace(width.Fold.String(in.Agreement)), Customer: in.Customer, Partner: in.Partner,
		CreditorName: norm.NFC.String(strings.TrimSpace(in.CreditorName)), NotificationUri: strings.TrimSpace(in.NotificationURI),
	}
	if !slices.Contains(inForceWords, strings.ToLower(strings.TrimSpace(in.Status))) && len(a.Number) <= journal.AgreementBytesMax {
		return a, fmt.Errorf(`status is %.20q; %w, and an import ends no mandate. Take the line out, or write "active" if that is meant`, in.Status, errNotInForce)
	}
	if err := cmp.Or(checkParties(a), normalise(&account)); err != nil {
		return nil, err
	}
	a.DebtorAccount, a.Currency = account.Number, account.Currency
	err := cmp.Or(
		readCreditor(in.CreditorAccount, &a.CreditorAccount),
		readLimit("debitMax", in.DebitMax, a.Currency, true, &a.DebitMax), readLimit("dayLimit", in.DayLimit, a.Currency, true, &a.DayLimit),
		readLimit("weekLimit", in.WeekLimit, a.Currency, false, &a.WeekLimit), readLimit("monthLimit", in.MonthLimit, a.Currency, false, &a.MonthLimit),
		readDay("validFrom", in.ValidFrom, false, &a.ValidFrom), readDay("validTo", in.ValidTo, true, &a.ValidTo),
	)
	if err == nil && a.ValidFrom > a.ValidTo {
		err = fmt.Errorf("validFrom %v is after validTo %v; correct one of them", journal.Day(a.ValidFrom), journal.Day(a.ValidTo))
	}
	if err != nil {
		return nil, err
	}
	return a, nil
}

var formattedNumber = regexp.MustCompile(`^(\d+[.,]00?|\d{1,3}([.,']\d{3})+([.,]00?)?)$`)

// checkParties checks the agreement's number too. That begins with a letter or a digit, so no spreadsheet takes it for a formula.
func checkParties(a *command.Agreement) error {
	limits := journal.DefaultLimits()
	first, _ := utf8.DecodeRuneInString(a.Number)
	_, hidden := showable.FirstHidden(a.Number)
	_, hiddenInName := showable.FirstHidden(a.CreditorName)
	switch {
	case record.Rounded(a.Number):
		return fmt.Errorf("agreement %w", record.ErrRounded)
	case formattedNumber.MatchString(a.Number): // it would count as another agreement, and revive one that has ended
		return fmt.Errorf("agreement is %.70q, as a spreadsheet formats a number; write only its digits", a.Number)
	case !unicode.IsLetter(first) && !unicode.IsDigit(first), hidden,
		len(a.Number) > journal.AgreementBytesMax, strings.ContainsFunc(a.Number, unicode.IsSpace):
		return fmt.Errorf("agreement is %.70q; write its number with 1 to %d bytes and no spaces, beginning with a letter or a digit",
			a.Number, journal.AgreementBytesMax)
	case a.Customer == 0:
		return errors.New("customer is missing; it is the id of an imported customer")
	case a.Partner == 0:
		return errors.New("partner is missing; it is the id of an imported partner")
	case showable.Blank(a.CreditorName), hiddenInName, utf8.RuneCountInString(a.CreditorName) > limits.NameRunes:
		return fmt.Errorf("creditorName must have 1 to %d characters, and no control or invisible ones", limits.NameRunes)
	case len(a.NotificationUri) > limits.URIBytes:
		return fmt.Errorf("notificationURI has %d bytes; it may have %d", len(a.NotificationUri), limits.URIBytes)
	}
	return nil
}

var (
	ibanStart     = regexp.MustCompile(`^[A-Za-z]{2}\d\d.{11}`)
	groupedDigits = regexp.MustCompile(`^\d[-\d]*$`)
	otherAccount  = regexp.MustCompile(`^[A-Za-z\d][-A-Za-z\d]{0,33}$`)
)

// readCreditor takes the accounts that the partner API takes, also in groups.
func readCreditor(text string, into *string) (err error) {
	*into = strings.Join(strings.Fields(width.Fold.String(text)), "")
	switch plain := ungrouped(text, ""); {
	case record.Rounded(text):
		return fmt.Errorf("creditorAccount %w", record.ErrRounded)
	case ibanStart.MatchString(plain):
		if *into, err = partner.ParseIBAN(plain); err != nil {
			return fmt.Errorf("creditorAccount: %w", err)
		}
	case groupedDigits.MatchString(*into):
		*into = plain
	}
	if !otherAccount.MatchString(*into) {
		return errors.New("creditorAccount must be an IBAN, or have 1 to 34 letters, digits and hyphens")
	}
	return nil
}

func readLimit(field, text, currency string, required bool, into *int64) (err error) {
	if strings.TrimSpace(text) == "" {
		if required {
			return fmt.Errorf("%s is missing; every mandate has this limit", field)
		}
		return nil
	}
	if *into, err = money.ParseTyped(text, currency); err != nil {
		return fmt.Errorf("%s: %w", field, err)
	}
	if *into == 0 { // old systems mean either nothing or no limit by it
		return fmt.Errorf("%s is 0; write an amount above 0. Only weekLimit and monthLimit may be empty, for no limit", field)
	}
	return nil
}

// timeOfDay matches 14:27:05 and its relatives, with a fraction and a zone.
const timeOfDay = `[- T]*(?:[上下]午 ?)?(?:[01]\d|2[0-3]|\d[:时])[:.时]?[0-5]\d(?:[:.分]?[0-5]\d)?[分秒]?(?:[.,]\d+)?(?: ?[APap][Mm])? ?(?:Z|UTC|[-+]\d\d(?::?\d\d)?)?`

var (
	// yearFirst matches the dates that cannot be misread.
	yearFirst = regexp.MustCompile(`^(\d{4})(?:(\d\d)(\d\d)|[-/.年](\d\d?)[-/.月](\d\d?)(?:日|T|\b))(?:` + timeOfDay + `)?$`)
	inUTC     = regexp.MustCompile(`(Z|UTC|\+00:?0*)$`)
	noEnd     = regexp.MustCompile(`(?i)^((长期|永久)(有效)?|无(固定)?期限|无限期|不限|indefinite|unlimited|permanent|perpetual|never|no end|open[- ]ended|until (revoked|further notice)|9{8})$`)
)

// readDay reads the first or the last day of an agreement. Mandates count whole days, so a time is dropped.
func readDay(field, text string, last bool, into *int32) error {
	switch text = strings.TrimSpace(width.Fold.String(text)); {
	case text == "" && !last:
		return nil
	case text == "":
		return fmt.Errorf("%s is missing; write the last day, or 9999-12-31 for an agreement without an end", field)
	case last && noEnd.MatchString(text):
		text = "9999-12-31"
	case last && inUTC.MatchString(text):
		return fmt.Errorf("%s is %.30q, which may be another day at the bank; write the day with no time, such as 2027-12-31", field, text)
	}
	if parts := yearFirst.FindStringSubmatch(text); parts != nil {
		if day, err := journal.ParseDay(fmt.Sprintf("%s-%02s-%02s", parts[1], parts[2]+parts[4], parts[3]+parts[5])); err == nil {
			*into = max(int32(day), 0) // old systems write 1900-01-01 for no first day
			return nil
		}
	}
	return fmt.Errorf("%s is %.30q; write a day with the year first, such as 2027-12-31", field, text)
}

// ParsePage converts the lines of a page.
func ParsePage(lines []json.RawMessage) (page []*command.Agreement, err error) {
	size := 0
	for i, line := range lines {
		a, err := ParseAgreement(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		if page, size = append(page, a), size+a.SizeVT(); i == journal.AgreementsMax || size > PageBytesMax {
			return nil, fmt.Errorf("a page may have %d lines, and %d bytes when it is encoded", journal.AgreementsMax, PageBytesMax)
		}
	}
	return page, nil
}

// Refusal says why an agreement is not imported.
func (p *Importer) Refusal(a *command.Agreement, status journal.AgreementStatus, today journal.Day) string {
	limits := journal.DefaultLimits()
	switch status {
	case journal.AgreementNew:
		return "something has changed during the import; repeat the command"
	case journal.AgreementDiffers:
		return fmt.Sprintf("it is in force with other terms, which never change; correct the line, or revoke mandate %v and give the new terms a new number",
			journal.ImportedID(a.Number))
	case journal.AgreementNoPartner:
		return fmt.Sprintf("there is no partner %d; import the partners first", a.Partner)
	case journal.AgreementPartnerLocked:
		return fmt.Sprintf("partner %d is locked out; import the file again when that has ended", a.Partner)
	case journal.AgreementAboveDebitMax:
		known, _ := p.Bank.Partner(journal.PartnerID(a.Partner))
		return fmt.Sprintf("debitMax %s is above that of partner %d, %s; lower it, or raise the partner's debitMax",
			api.AmountText(a.DebitMax, a.Currency), a.Partner, api.AmountText(known.DebitMaxIn(a.Currency), a.Currency))
	case journal.AgreementUnknownURI:
		return fmt.Sprintf("notificationURI is none of the notificationURIs of partner %d; write one of them exactly, or leave it out", a.Partner)
	case journal.AgreementNoCustomer:
		if removed, _ := p.Removed(journal.CustomerID(a.Customer)); removed {
			return fmt.Sprintf("customer %d was removed; take the line out", a.Customer)
		}
		return fmt.Sprintf("there is no customer %d; import the customers first", a.Customer)
	case journal.AgreementNoAccount:
		return fmt.Sprintf("customer %d does not have this account in %s; correct the line, or import the customer with it", a.Customer, a.Currency)
	case journal.AgreementLastDay:
		if journal.Day(a.ValidTo) >= today {
			return fmt.Sprintf("validFrom is %v, more than %d months away; correct it, or import the line later", journal.Day(a.ValidFrom), journal.MandateMonthsMax)
		}
		return fmt.Sprintf("validTo is %v; it must be %v or later, so correct it, or take the line out if the agreement has expired", journal.Day(a.ValidTo), today)
	case journal.AgreementTooMany:
		return fmt.Sprintf("customer %d has %d mandates, which is the most; revoke one first", a.Customer, limits.MandatesOfOne)
	case journal.AgreementFull:
		return fmt.Sprintf("the bank has %d mandates, which is the most", limits.Mandates)
	}
	return "a field is out of range; look for spaces and control characters"
}
