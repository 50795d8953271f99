package partner

import (
	"fmt"
	"strings"
)

// accountMax is the length of the longest account identification, in characters. It is that of ISO 20022's Max34Text
// and of the longest IBAN.
const accountMax = 34

// numberMax is the length of the longest number of a customer's account, in digits (ISO 8583, field 2).
const numberMax = 19

// account reads a reference to an account, and the currency in it. The Berlin Group's bban and pan count only without iban
// and other, beside which clients send them as another name of the same account.
func (o *order) account(s *scanner, field uint32, name string, into, currency *string) error {
	if err := o.once(s, field, name); err != nil {
		return err
	}
	if s.peek() != '{' {
		return badField(name, "must be an object with iban, bban, pan or other")
	}
	var ids, numbers []string
	notText := false // a bban or pan is no string
	err := s.object(func(s *scanner, member []byte) error {
		kind := string(member)
		if s.peek() == 'n' || kind != "iban" && kind != "other" && kind != "bban" && kind != "pan" && kind != "currency" {
			return s.unknown(member)
		}
		if s.peek() != '"' && kind != "iban" && kind != "other" {
			notText = notText || kind != "currency"
			return s.skip()
		}
		text, err := identification(s, name, kind != "other")
		if err != nil {
			return err
		}
		switch kind {
		case "iban":
			text, err = ParseIBAN(text)
			ids = append(ids, text)
		case "other":
			text, err = readOther(text)
			ids = append(ids, text)
		case "currency":
			*currency = strings.ToUpper(text)
		default:
			numbers = append(numbers, strings.ReplaceAll(text, " ", ""))
		}
		if err != nil {
			return badField(name, "%s", err)
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case len(ids) == 1:
		*into = ids[0]
	case len(ids) == 0 && notText:
		return badField(name, "bban and pan must be strings")
	case len(ids) > 1 || len(numbers) != 1:
		return badField(name, "must contain one of iban, bban, pan and other, once")
	default:
		if *into, err = readOther(numbers[0]); err != nil {
			return badField(name, "%s", err)
		}
	}
	return nil
}

// identification reads a string. Unless plain, it also reads {"identification": "…"}.
func identification(s *scanner, name string, plain bool) (string, error) {
	if !plain && s.peek() == '{' {
		text, given := "", 0
		err := s.object(func(s *scanner, member []byte) (err error) {
			if string(member) != "identification" {
				return s.unknown(member)
			}
			given++
			text, err = identification(s, name, true)
			return err
		})
		if err == nil && given != 1 {
			err = badField(name, "other must contain identification, once")
		}
		return text, err
	}
	if s.peek() != '"' {
		return "", badField(name, "an account's identification must be a string")
	}
	text, err := s.text()
	return string(text), err
}

// debtor reads debtorAccount. It refuses what no customer's account can be: nobody could confirm the payment.
func (o *order) debtor(s *scanner) error {
	if err := o.account(s, fieldDebtorAccount, "debtorAccount", &o.debtorAccount, &o.accountCurrencies[1]); err != nil {
		return err
	}
	o.debtorAccount = strings.ToUpper(strings.ReplaceAll(o.debtorAccount, "-", ""))
	if number := o.debtorAccount; !isIBAN(number) && (number == "" || len(number) > numberMax || strings.Trim(number, "0123456789") != "") {
		return badField("debtorAccount", "must be an IBAN or an account number of 1 to %d digits; leave it out to let the customer choose", numberMax)
	}
	return nil
}

// ParseIBAN returns an IBAN (ISO 13616) in its electronic format: capital letters, no spaces. It checks the structure
// and the two check digits, but not the length that the IBAN's country prescribes: the core knows its accounts.
func ParseIBAN(text string) (string, error) {
	iban := strings.ToUpper(strings.ReplaceAll(text, " ", ""))
	if len(iban) < 15 || len(iban) > accountMax {
		return "", fmt.Errorf("an IBAN has 15 to %d characters, this one has %d", accountMax, len(iban))
	}
	for i := 0; i < len(iban); i++ {
		c := iban[i]
		letter, digit := c >= 'A' && c <= 'Z', c >= '0' && c <= '9'
		if (i < 2 && !letter) || (i >= 2 && i < 4 && !digit) || (!letter && !digit) {
			return "", fmt.Errorf("an IBAN consists of two letters, two check digits, and then letters or digits")
		}
	}
	if ibanRemainder(iban) != 1 {
		return "", fmt.Errorf("the IBAN's check digits are wrong")
	}
	return iban, nil
}

// ibanRemainder computes ISO 7064 MOD 97-10 over the IBAN, with its first four characters moved to the end and letters
// read as the numbers 10 to 35. The remainder of a correct IBAN is 1.
func ibanRemainder(iban string) int {
	rest := 0
	for i := range len(iban) {
		c := iban[(i+4)%len(iban)]
		if c >= 'A' {
			rest = (rest*100 + int(c-'A') + 10) % 97
		} else {
			rest = (rest*10 + int(c-'0')) % 97
		}
	}
	return rest
}

func isIBAN(account string) bool {
	if account == "" || account[0] < 'A' { // without the cost of an error
		return false
	}
	iban, err := ParseIBAN(account)
	return err == nil && iban == account
}

// readOther checks any other account identification: letters, digits and hyphens.
func readOther(text string) (string, error) {
	if len(text) == 0 || len(text) > accountMax {
		return "", fmt.Errorf("an account identification has 1 to %d characters, this one has %d", accountMax, len(text))
	}
	for i := 0; i < len(text); i++ {
		c := text[i]
		if (c < 'A' || c > 'Z') && (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' {
			return "", fmt.Errorf("an account identification may contain only letters, digits and hyphens")
		}
	}
	return text, nil
}
