package imports

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"github.com/nyaruka/phonenumbers"
	"golang.org/x/text/language"
	"golang.org/x/text/width"

	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/partner"
	"netbank/frontend/partner/callback"
	"netbank/frontend/record"
	"netbank/session"
)

// ungrouped returns a value without full-width forms, and without what separates its groups: spaces, dashes, invisible
// characters and those in also.
func ungrouped(text, also string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '-' || r > unicode.MaxASCII && unicode.In(r, unicode.Pd, unicode.Cf) || strings.ContainsRune(also, r) {
			return -1
		}
		return r
	}, width.Fold.String(text))
}

// accountDigitsMax is what field 2 of the core's wire holds (ISO 8583: n..19).
const accountDigitsMax = 19

// normalise gives an account the form in which payments look for it. No error shows the number.
func normalise(a *api.Account) (err error) {
	if record.Rounded(a.Number) {
		return fmt.Errorf("account %w", record.ErrRounded)
	}
	number := ungrouped(a.Number, "")
	if number == "" || len(number) > accountDigitsMax || strings.Trim(number, "0123456789") != "" || strings.HasPrefix(a.Number, "-") {
		return fmt.Errorf("each account number must have 1 to %d digits (ISO 8583, field 2)", accountDigitsMax)
	}
	if a.Number = number; a.Currency == "" {
		return errors.New("an account has no currency; give its code, such as CNY")
	}
	if a.IBAN != "" {
		if a.IBAN, err = partner.ParseIBAN(ungrouped(a.IBAN, "")); err != nil {
			return fmt.Errorf("iban: %w", err)
		}
	}
	a.Currency, err = money.Currency(a.Currency)
	return err
}

// fingerprintOf reads a SHA-256, also with the label and the colons that OpenSSL and keytool print.
func fingerprintOf(text string) ([]byte, error) {
	digits := strings.ToLower(ungrouped(text, ":"))
	for _, label := range []string{"sha256", "fingerprint", "="} {
		digits = strings.TrimPrefix(digits, label)
	}
	sum, err := hex.DecodeString(digits)
	if err != nil || len(sum) != sha256.Size {
		return nil, fmt.Errorf("fingerprint is %.80q; it must be a SHA-256 of 64 hexadecimal digits: `openssl x509 -noout -fingerprint -sha256` prints it", text)
	}
	return sum, nil
}

// checkAddresses refuses what the partner API would leave out of a partner's registered addresses.
func checkAddresses(field string, addresses []string) error {
	for _, address := range addresses {
		if _, err := callback.Parse(address); err != nil {
			shown, _, _ := strings.Cut(address[strings.IndexByte(address, '@')+1:], "?") // without a password or a token
			return fmt.Errorf("%s: %.80q is %s", field, shown, strings.TrimPrefix(err.Error(), "callback: "))
		}
	}
	return nil
}

// seedOf reads an authenticator's seed: base32, also in groups, or the otpauth URI of its QR code.
func seedOf(text string) ([]byte, error) {
	if uri, err := url.Parse(strings.TrimSpace(text)); err == nil && uri.Scheme == "otpauth" {
		query := url.Values{}
		for name, values := range uri.Query() {
			query[strings.ToLower(name)] = values
		}
		is := func(name, want string) bool {
			return strings.EqualFold(ungrouped(cmp.Or(query.Get(name), want), ""), want)
		}
		if !strings.EqualFold(uri.Host, "totp") || !is("algorithm", "SHA1") || !is("digits", strconv.Itoa(session.CodeDigits)) || !is("period", "30") {
			return nil, fmt.Errorf("totp is the URI of an authenticator whose codes would not be accepted; they must be TOTP with SHA1, %d digits and a period of 30 seconds", session.CodeDigits)
		}
		text = query.Get("secret")
	}
	seed, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(strings.TrimRight(strings.ToUpper(ungrouped(text, "")), "="))
	if err != nil || len(seed) < session.SeedMin || len(seed) > session.SeedMax {
		return nil, fmt.Errorf("totp must be a seed of %d to %d bytes in base32, or its otpauth URI", session.SeedMin, session.SeedMax)
	}
	return seed, nil
}

// nationalDigitsMax is the length of the longest common mobile numbers without a leading 0, such as China's.
const nationalDigitsMax = 11

// PhoneOf returns a telephone number in E.164. It guesses no country: 13802345678 is a number in Beijing, and one in Ohio
// whose plus sign a spreadsheet has dropped. No error shows the number.
func PhoneOf(text, region string) (string, error) {
	text = strings.TrimPrefix(strings.ToLower(ungrouped(text, "()./")), "tel:")
	if rest, ok := strings.CutPrefix(text, "00"); ok {
		text = "+" + rest
	}
	digits, international := strings.CutPrefix(text, "+")
	if strings.Trim(digits, "0123456789") != "" {
		return "", errors.New("phone is not one number without an extension, such as +8613800001234")
	}
	mobile := func(n *phonenumbers.PhoneNumber, err error) bool {
		return err == nil && (phonenumbers.GetNumberType(n) == phonenumbers.MOBILE || phonenumbers.GetNumberType(n) == phonenumbers.FIXED_LINE_OR_MOBILE)
	}
	number, err := phonenumbers.Parse(text, region)
	if !international && !mobile(number, err) {
		if number, err = phonenumbers.Parse("+"+digits, ""); len(digits) <= nationalDigitsMax || !mobile(number, err) {
			if region != "" {
				return "", fmt.Errorf("phone is not a mobile number of %s; write it with its country code, such as +8613800001234", region)
			}
			return "", errors.New("phone is not a number with country code, such as +8613800001234; add the code, or name the country with --phone-region")
		}
	}
	if err == nil && phonenumbers.IsPossibleNumber(number) {
		if normal, ok := session.NormalPhone(phonenumbers.Format(number, phonenumbers.E164)); ok {
			return normal, nil
		}
	}
	return "", errors.New("phone has no known country code, or too few or too many digits for its country; write it like +8613800001234")
}

// The languages of messages to customers.
const (
	localeEnglish = "en"
	localeChinese = "zh-CN"
)

// localeOf returns the tag of the language that is meant, or the text if there are no messages in that language.
func localeOf(text string) string {
	name, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(width.Fold.String(text))), ".") // zh_CN.UTF-8
	switch name {
	case "":
		return ""
	case "en", "english", "英文", "英语":
		return localeEnglish
	case "zh-cn", "cn", "chinese", "中文", "简体中文":
		return localeChinese
	}
	tag, _ := language.Parse(name)
	base, _, _ := tag.Raw()
	switch script, _ := tag.Script(); {
	case base.String() == "en":
		return localeEnglish
	case base.String() == "zh" && script.String() == "Hans":
		return localeChinese
	}
	return text
}
