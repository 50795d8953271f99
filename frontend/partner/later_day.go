package partner

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/width"

	"netbank/cluster/journal"
)

// No list has all names for the day of a payment, and partners also send days that ask for nothing, such as that of a delivery.
// So an unknown field asks for a later day if its name speaks of paying, or of nothing but time, and its value is such a day.

// topic is what a time in an unknown field would be about.
type topic uint8

const (
	topicNone      topic = iota // outside of unknown fields
	topicExecution              // when to pay
	topicDelay                  // how long to wait
	topicAtOnce                 // whether to pay now
	topicEnd                    // when something ends
	topicUnknown                // something else, but a field inside may have a topic
	topicUnrelated              // something else, and so are all fields inside
)

// plainWords say nothing about the topic.
const plainWords = `(date|time|day|dt|tm|ts|ms|utc|local|iso|epoch|unix|seconds|millis|at|on|for|of|to|be|is|when|requested|reqd?|desired|preferred|` +
	`expect(ed)?|target|value|val|options?|meta|data|extras?|ext|additional|supplementary|splmtry|envlp|info|details|params|custom|日期?|时间|期望|指定)*`

// These match folded names. Words without vowels are the abbreviations of ISO 20022.
var (
	plainName     = regexp.MustCompile(`^` + plainWords + `$`)
	unrelatedName = regexp.MustCompile(`^next|deliver|^ship|invoice|^billdue|billing(period|cycle)|renew|coupon|retry|notif|callback|webhook|` +
		`^(card|token|session)($|exp)|下[次期]|[发送收到]货|配送|账单|发票`)
	labelName     = regexp.MustCompile(`([^a]id|no|number|ref|reference|code|amount|phone|account|cycle|method|deadline|timeout|(pay|refund)(able)?(before|by|until)|号|额)$`)
	endName       = regexp.MustCompile(`expir|xpry|terminat|cancel|notafter|valid(till|thr)|^fnl|^to(dt|date)|^(mandate|agreement)?(ends?|until)` + plainWords + `$|到期|失效|[截终]止|有效期|结束`)
	delayName     = regexp.MustCompile(`delay|defer|postpone|(pay|charge|debit|execute|collect)(later|after|in)(days|hours)?$|^(is)?scheduled$|延[迟期时后]`)
	atOnceName    = regexp.MustCompile(`^(is|pay|charge|debit|execute)?immediate(ly)?$|^(pay|charge|debit|execute)now$|^立即`)
	executionName = regexp.MustCompile(`exec|exctn|collect|colltn|settle|sttlm|sched|pay($|[^e])|pmt|debit|dbt|charge|deduct|withdraw|withhold|capture|` +
		`refund|transfer|process|effective|fctv|notbefore|earlie|future|[执執]行|扣|付|[预預][约約]|定时|计划|生效|起息|[结清]算|[转入到记]账|[退收划还]款|缴费|交易|处理|` +
		`^x?` + plainWords + `(due|run|send|post(ing)?|book(ing|g)?|bill(ing)?|plan(ned)?|starts?|begins?|from|fr|after|(hold|wait)(until)?|release|trigger|timing|` +
		`clearing|credit|activat(e|ion)|trans(action)?|txn?|trade|开始|起始|(zx|kk|yy|fk)rq)+` + plainWords + `$`)
)

// of returns the topic of a member of an object with topic t.
func (t topic) of(name string) topic {
	switch {
	case t == topicUnrelated, plainName.MatchString(name), t == topicDelay && (name == "days" || name == "hours"):
		return cmp.Or(t, topicExecution)
	case unrelatedName.MatchString(name):
		return topicUnrelated
	case labelName.MatchString(name):
		return topicUnknown
	case delayName.MatchString(name):
		return topicDelay
	case atOnceName.MatchString(name):
		return topicAtOnce
	case endName.MatchString(name):
		return topicEnd
	case executionName.MatchString(name):
		return topicExecution
	}
	return topicUnknown
}

const (
	timeValueMax = 80              // the longest value that is read as a time, in bytes
	clockSkew    = 5 * time.Minute // a partner's timestamp just before midnight may be this far ahead
)

var (
	// dateSyntax is what surrounds the numbers in [2027,12,1] and {"year":2027,"month":12,"day":1}.
	dateSyntax  = regexp.MustCompile(`"(year|month|day)"\s*:|[\[\]{}"\\]`)
	yearFirst   = regexp.MustCompile(`^(2\d{3})(?:(\d\d)(\d\d)(?:\d{4}|\d{6}|\d{9})?|[-/.,年 ]+(\d\d?)[-/.,月 ]+(\d\d?))(?:\D|$)`)
	yearLast    = regexp.MustCompile(`^(\d\d?)[-/.](\d\d?)[-/.](2\d{3})\b`)
	unixTime    = regexp.MustCompile(`^([12]\d{9})(\d{3}|\.\d+)?$`)
	relativeDay = regexp.MustCompile(`(?i)^(tomorrow|later|next[ _-]?(\w+[ _-])?(\w*day|week|month)|[TD] ?\+ ?[1-9]\d*|(in |\+|P)[1-9]\d* ?(d|days?|w|weeks?)|[明后次][天日]|下个?[周月].*)$`)
	someDelay   = regexp.MustCompile(`(?i)^(true|yes|y|是|(PT?)?[1-9]\d{0,6} ?\pL*)$`)
)

// daysIn returns the days that a value may mean, by the bank's calendar.
func daysIn(text string, now journal.Millis, offset journal.UTCOffset) (days []journal.Day) {
	dayOf := func(at time.Time) []journal.Day {
		if at.Sub(now.Time()).Abs() < clockSkew {
			at = now.Time()
		}
		return []journal.Day{journal.DayOf(journal.MillisOf(at), offset)}
	}
	for _, layout := range []string{
		time.RFC3339, "2006-01-02T15:04:05Z0700", time.RFC1123, "2 Jan 2006", "2-Jan-2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006", "Jan 2, 2006 3:04:05 PM",
	} {
		if at, err := time.ParseInLocation(layout, text, time.FixedZone("", int(offset))); err == nil {
			return dayOf(at)
		}
	}
	add := func(year, month, day string) {
		if d, err := journal.ParseDay(fmt.Sprintf("%s-%02s-%02s", year, month, day)); err == nil {
			days = append(days, d)
		}
	}
	if p := yearFirst.FindStringSubmatch(text); p != nil {
		add(p[1], p[2]+p[4], p[3]+p[5])
	} else if p := yearLast.FindStringSubmatch(text); p != nil {
		add(p[3], p[2], p[1])
		add(p[3], p[1], p[2])
	} else if p := unixTime.FindStringSubmatch(text); p != nil {
		seconds, _ := strconv.ParseInt(p[1], 10, 64)                                                    // ten digits
		if at := time.Unix(seconds, 0); at.Before(now.Time().AddDate(0, journal.MandateMonthsMax, 0)) { // a larger number is rather an id
			return dayOf(at)
		}
	}
	return days
}

// movesTime reports whether a field asks to begin after the day first, or to end before the day last.
func (f *refusedField) movesTime(first, last journal.Day, now journal.Millis, offset journal.UTCOffset) bool {
	text := strings.Join(strings.Fields(dateSyntax.ReplaceAllString(width.Fold.String(f.value), "")), " ")
	days := daysIn(text, now, offset)
	switch f.topic {
	case topicAtOnce:
		return text == "false"
	case topicEnd: // until tomorrow, it is rather the end of the time to consent
		return len(days) > 0 && slices.Max(days) > journal.DayOf(now, offset)+1 && slices.Max(days) < last
	}
	return len(days) > 0 && slices.Max(days) > first && !slices.Contains(days, first) ||
		relativeDay.MatchString(text) || f.topic == topicDelay && someDelay.MatchString(text)
}
