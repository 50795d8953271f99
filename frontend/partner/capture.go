package partner

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Card gateways can reserve an amount now and capture it, or a part of it, later. The bank has no such step.

// These match folded names.
var (
	captureName      = regexp.MustCompile(`^(is|should|auto|automatic|immediate|payment)?capture(method|mode|type|now|immediately)?$|^(submitforsettlement|autocomplete)$`)
	reserveName      = regexp.MustCompile(`^(is)?(manualcapture|capturelater|auth(ori[sz](e|ation))?only|preauth(ori[sz](e|ation))?|dryrun|validateonly)$`)
	intentName       = regexp.MustCompile(`^(intent|paymentaction|transactiontype)$`)
	captureDelayName = regexp.MustCompile(`^capturedelay(hours|days)?$`)
	optionsName      = regexp.MustCompile(`option|setting|processing|^additionaldata$|^(payment|debit|refund|transaction)?(details|data)?$`)
)

// These match values.
var (
	automaticCapture = regexp.MustCompile(`(?i)^(auto|immediate|instant)\w*$|^(now|today|sale)$`)
	reservingIntent  = regexp.MustCompile(`(?i)^(pre.?)?auth(ori[sz](e|ation))?(.?only\w*)?$`)
)

// Folded names of an amount that takes the place of instructedAmount elsewhere.
var (
	captureAmountFields = []string{"captureamount", "amounttocapture"}
	refundAmountFields  = []string{"refundamount", "refundamt", "refundfee", "amounttorefund", "partialrefundamount"}
)

// plainAmount is the folded name of the amount at card gateways. Below the top of a body, it is that of something else.
const plainAmount = "amount"

// instructs reports whether a field at this path is about the request itself: it is at the top, or among options. Elsewhere it
// describes something else, such as the original payment or the customer's device.
func instructs(path jsontext.Pointer) bool {
	names := slices.Collect(path.Tokens())
	return len(names) == 1 || optionsName.MatchString(foldName(names[0]))
}

// asksForNoCharge reports whether a field with a folded name asks that the money be only reserved, or the request only checked.
func asksForNoCharge(name string, value []byte) bool {
	var refuses func(text string) bool
	switch {
	case captureName.MatchString(name):
		refuses = func(text string) bool { return !noObjection.MatchString(text) && !automaticCapture.MatchString(text) }
	case captureDelayName.MatchString(name):
		refuses = func(text string) bool { return text != "0" && !automaticCapture.MatchString(text) }
	case reserveName.MatchString(name):
		refuses = noObjection.MatchString
	case intentName.MatchString(name):
		refuses = reservingIntent.MatchString
	default:
		return false
	}
	return !isEmpty(string(value)) && refuses(strings.Trim(string(value), `"`))
}

// statesOtherAmount reports whether a field that may take the place of instructedAmount differs from it. The value is a number, a
// string, or an object with one of them. A whole number may count minor units, and 0 is a field that was not set.
func (o *order) statesOtherAmount(f *refusedField) bool {
	ofOneItem := indexInPath.MatchString(f.dottedPath())
	if ofOneItem || !instructs(f.path) {
		return false
	}
	value := f.value
	if !strings.HasPrefix(value, "{") {
		value = `{"amount":` + value + `}`
	}
	var stated struct {
		Amount, Value, Refund json.Number
		Currency              string
	}
	_ = json.Unmarshal([]byte(value), &stated) // what cannot be read stays empty
	number := cmp.Or(stated.Amount, stated.Value, stated.Refund)
	major, err := number.Float64()
	if err != nil {
		return f.name != plainAmount // which may be a text to show
	}
	instructed, _ := strconv.ParseFloat(o.amount, 64) // checkAmount has read it
	sameNumber := major == instructed || number.String() == strconv.FormatInt(o.minor, 10)
	sameCurrency := stated.Currency == "" || strings.EqualFold(stated.Currency, o.currency)
	same := sameNumber && sameCurrency
	return major != 0 && !same
}
