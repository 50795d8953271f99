package conformance

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
	"netbank/core-adapter/iso8583"
)

// reply is the result of one request.
type reply struct {
	coreadapter.Answer
	op       dialect.Operation
	code     string // as the core has sent it
	timedOut bool
	wire     *dialect.Comparison // of an answer that came and was not understood
}

// understood reports whether the core has answered this very request, if only with a code that decides nothing.
func (r reply) understood() bool {
	switch {
	case r.Word != coreadapter.InDoubt:
		return r.Word != coreadapter.NotSent
	case errors.Is(r.Err, coreadapter.ErrUnreadable), errors.Is(r.Err, coreadapter.ErrRejected):
		return false
	case errors.Is(r.Err, coreadapter.ErrOtherDebit):
		return r.partial()
	}
	return r.ResponseCode != "" || errors.Is(r.Err, coreadapter.ErrNoBalance)
}

func (r reply) partial() bool { return r.ResponseCode == coreadapter.CodePartial }

func (r reply) refused() bool {
	return r.Word == coreadapter.Declined || r.Word == coreadapter.Reversed
}

func (r reply) notFound() bool { return r.ResponseCode == iso8583.CodeUnknown }

// describe says what the core did with a request.
func (c *checker) describe(r reply) string {
	switch {
	case r.Word == coreadapter.NotSent:
		return "not sent: " + plain(r.Err)
	case r.wire != nil && describeWire(r.wire) != "":
		return describeWire(r.wire)
	case r.timedOut && !errors.Is(r.Err, coreadapter.ErrUnreadable):
		return fmt.Sprintf("no answer within %v", c.Limit)
	case !r.understood(), r.Err != nil && (c.Codec == nil || r.code == ""):
		return plain(r.Err)
	}
	meaning := strings.ReplaceAll(r.Word.String(), "-", " ")
	switch {
	case r.partial():
		meaning = "approved in part"
	case r.op == dialect.Reversal && r.Word == coreadapter.Approved && r.notFound():
		meaning = "not found"
	case r.op == dialect.Reversal && r.Word == coreadapter.Approved && !c.acknowledged(r):
		meaning = `may mean "no action taken"`
	case r.op == dialect.Reversal && r.Word == coreadapter.Approved:
		meaning = "acknowledged"
	}
	if r.code == "" {
		return meaning
	}
	return fmt.Sprintf("code %s (%s)", r.code, meaning)
}

// plain returns an error's text without the names of packages.
func plain(err error) string {
	return strings.NewReplacer("corelink: ", "", "corehttp: ", "", "iso8583: ", "").Replace(err.Error())
}

func describeWire(w *dialect.Comparison) string {
	var faults []string
	if w.Unlisted {
		faults = append(faults, fmt.Sprintf("has the type %v, which the dialect does not list", w.Type))
	}
	if w.Malformed != nil {
		faults = append(faults, "cannot be read: "+plain(w.Malformed))
	}
	if len(w.Missing) > 0 {
		faults = append(faults, "lacks field "+numbers(w.Missing))
	}
	if len(w.Changed) > 0 {
		faults = append(faults, "has another value in field "+numbers(w.Changed))
	}
	if len(faults) == 0 {
		return ""
	}
	return "the answer " + strings.Join(faults, " and ")
}

func numbers(fields []int) string {
	texts := make([]string, len(fields))
	for i, n := range fields {
		texts[i] = strconv.Itoa(n)
	}
	return strings.Join(texts, ", ")
}

// advice is what to do about a finding.
type advice struct {
	remedy   string
	settings []Setting
}

// operators returns the advice that the core must change, unless these settings describe it.
func operators(must string, settings ...Setting) advice {
	return advice{"The core's operators must " + must + ".", settings}
}

var recoverByReversal = Setting{"recovery", "reverse"}

// means returns the setting that gives a reply's code a meaning. Codes that the standard keeps for "no outcome yet" get none:
// one booking says nothing about the next. Nor is a reversal ended by a format error, or by a core that is not available.
func means(r reply, meaning string) []Setting {
	if r.code == "" || slices.Contains([]string{"06", "09", "68", "96", "909", "911"}, r.code) ||
		r.op == dialect.Reversal && slices.Contains([]string{"30", "90", "91", "92", "904", "907", "912"}, r.code) {
		return nil
	}
	return []Setting{{fmt.Sprintf("%v.codes.%q", r.op, r.code), meaning}}
}

// explain returns the advice for a request whose answer is missing or was not understood. ifIgnored are the settings for a core
// that does not know such requests.
func (c *checker) explain(r reply, ifIgnored ...Setting) advice {
	switch {
	case r.Word == coreadapter.NotSent && errors.Is(r.Err, coreadapter.ErrNotConnected):
		return advice{remedy: "Ask the core's operators why the connection was lost, and check again."}
	case r.Word == coreadapter.NotSent:
		return advice{remedy: "Correct the flag, or the field's format in the dialect."}
	case errors.Is(r.Err, coreadapter.ErrRejected):
		return advice{remedy: "Look the reject code up in the core's specification: it usually names a field. Correct that field in the dialect."}
	case r.wire != nil && describeWire(r.wire) != "":
		return explainWire(r.op, r.wire)
	case errors.Is(r.Err, coreadapter.ErrOtherDebit):
		return operators("book and name the account, amount and currency of the request")
	case errors.Is(r.Err, coreadapter.ErrUnreadable) && c.Codec == nil:
		return operators("answer as docs/reference/core-api.yaml says")
	case errors.Is(r.Err, coreadapter.ErrUnreadable):
		return advice{remedy: "Compare the dialect's framing, fields and check with the core's specification."}
	case r.timedOut:
		return advice{fmt.Sprintf("Look for the %v in the core's log. If the core is only slow, raise --core-timeout.", r.op), ifIgnored}
	}
	return advice{fmt.Sprintf("Look in the core's log why it ends the connection on the %v.", r.op), ifIgnored}
}

func explainWire(op dialect.Operation, w *dialect.Comparison) advice {
	fix := operators("repeat the request's fields in the answer")
	set := func(key, value string) { fix.settings = append(fix.settings, Setting{key, value}) }
	section := op.String() + "."
	if w.Unlisted {
		fix = operators("answer with a type that the dialect lists")
		set(section+"answers", fmt.Sprintf(`["%v"]`, w.Type))
	}
	if w.Shared {
		section = ""
	}
	if w.Match != nil {
		set(section+"match", "["+numbers(w.Match)+"]")
	}
	if w.Check != nil {
		set(section+"check", "["+numbers(w.Check)+"]")
	}
	if w.Format != "" {
		set("fields."+strconv.Itoa(w.Field), w.Format)
	}
	if w.Malformed != nil {
		fix.remedy = `Give this field, or one before it, the format of the core's specification under "fields". If they agree, the core's operators must correct the answer.`
	}
	if w.OtherMoney {
		fix.remedy = `The core's operators must name the account, amount and currency of the request. Remove such a field from "check" only if the core's specification gives it another meaning.`
	}
	return fix
}
