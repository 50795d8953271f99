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
// Only debits and refunds are judged so: a customer sees and confirms what a payment or a mandate will do.

// topic is what a time in an unknown field would be about.
type topic uint8

const (
	topicNone      topic = iota // outside of unknown fields
	topicPayDay                 // clearly the day of paying, so the value has to show that it is no later one
	topicExecution              // perhaps when to pay
	topicDelay                  // how long to wait
	topicAtOnce                 // whether to pay now
	topicUnknown                // something else, but a field inside may speak of paying
	topicUnrelated              // something else, and so are all fields inside
)

// plainWords say nothing about the topic.
const plainWords = `(date|time|day|dt|tm|ts|ms|utc|local|iso|epoch|unix|seconds|millis|at|on|for|of|to|be|is|when|requested|reqd?|desired|preferred|` +
	`expect(ed)?|target|value|val|options?|meta|data|extras?|ext|additional|supplementary|splmtry|envlp|info|details|params|custom|日期?|时间|期望|指定)*`

const payWords = `exec(ut)?|exctn|collect|colltn|settle|sttlm|pmt|debit|dbt|charge|deduct|(^|with)draw|withhold|capture|presentment|refund|transfer|process|` +
	`[执執]行|支付|起息|[结清]算|[转入到记]账|[扣付退收划还]款|缴费|交易|处理`

// These match folded names. Words without vowels are the abbreviations of ISO 20022.
var (
	plainName     = regexp.MustCompile(`^` + plainWords + `$`)
	unrelatedName = regexp.MustCompile(`^next|deliver|^ship|invoice|^billdue|billing(period|cycle)|renew|coupon|retry|notif|callback|webhook|` +
		`^(card|token|session)($|exp)|下[次期]|[发送收到]货|配送|账单|发票`)
	labelName = regexp.MustCompile(`([^a]id|no|number|ref|reference|code|amount|phone|account|cycle|method|deadline|timeout|(pay|refund)(able)?(before|by|until)|号|额)$|` +
		`^(booking|plan|bill)$|expir|xpry|terminat|cancel|notafter|valid(till|thr)|^fnl|到期|失效|[截终]止|有效期|结束`)
	delayName  = regexp.MustCompile(`delay|defer|postpone|(pay|charge|debit|execute|collect)(later|after|in)(days|hours)?$|^(is)?scheduled$|延[迟期时后]`)
	atOnceName = regexp.MustCompile(`^(is|pay|charge|debit|execute)?immediate(ly)?$|^(pay|charge|debit|execute)now$|^(是否)?立即(扣款|支付|付款|执行)?$`)
	payName    = regexp.MustCompile(payWords + `|pay($|[^e])|扣|付`)
	payDayName = regexp.MustCompile(`^x?` + plainWords + `((` + payWords + `|pay|due|schedul|appoint|预约)(e|ed|ment|ion|ing|al)?)+(date(time)?|day|dt(tm)?|on|at|日期?)$`)
	startName  = regexp.MustCompile(`sched|notbefore|earlie|future|[预預][约約]|定时|计划|` +
		`^x?` + plainWords + `(due|run|send|post(ing)?|book(ing|g)?|bill(ing)?|plan(ned)?|starts?|begins?|from|fr|after|(hold|wait)(until)?|release|trigger|timing|` +
		`effective|fctv|appoint(ed)?|present(ation)?|clearing|credit|activat(e|ion)|trans(action)?|txn?|trade|生效|开始|起始|(zx|kk|yy|fk)rq)+` + plainWords + `$`)
)

// of returns the topic of a member of an object with topic t.
func (t topic) of(name string) topic {
	switch {
	case t == topicUnrelated, plainName.MatchString(name), t == topicDelay && (name == "days" || name == "hours"):
		return cmp.Or(t, topicExecution)
	case unrelatedName.MatchString(name):
		return topicUnrelated
	case labelName.MatchString(name), t == topicUnknown && !payName.MatchString(name):
		return topicUnknown
	case delayName.MatchString(name):
		return topicDelay
	case atOnceName.MatchString(name):
		return topicAtOnce
	case payDayName.MatchString(name):
		return topicPayDay
	case payName.MatchString(name), startName.MatchString(name):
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
	dateSyntax  = regexp.MustCompile(`(?i)"(year|month|day|date|dt|dttm)"\s*:|[\[\]{}"\\]`)
	yearFirst   = regexp.MustCompile(`^(2\d{3})(?:(\d\d)(\d\d)(?:\d{4}|\d{6}|\d{9})?|[-/.,年 ]+(\d\d?)[-/.,月 ]+(\d\d?))(?:\D|$)`)
	yearLast    = regexp.MustCompile(`^(\d\d?)[-/., ]+(\d\d?)[-/., ]+(2\d{3})\b`)
	unixTime    = regexp.MustCompile(`^(?:/Date\()?([12]\d{9})(\d{3}|\.\d+)?(([-+]\d{4})?\)/)?$`)
	relativeDay = regexp.MustCompile(`(?i)^(tomorrow|later|next[ _-]?(\w+[ _-])?(\w*day|week|month)|[TD] ?\+ ?[1-9]\d*|(in |\+|P)[1-9]\d* ?(d|days?|w|weeks?)|[明后次][天日]|下个?[周月].*)$`)
	noLaterDay  = regexp.MustCompile(`(?i)^(|null|false|[-0]+|now|today|immediate(ly)?|asap|[TD] ?\+? ?0|[今当][天日]|立即|实时)$`)
	noObjection = regexp.MustCompile(`(?i)^(|null|true|t|yes|y|on|1|是)$`)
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
	if at, err := parseTime(text); err == nil {
		return dayOf(at)
	}
	for _, layout := range []string{
		time.RFC1123, time.UnixDate,
		"2Jan2006", "2 Jan 2006", "2-Jan-2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006", "Jan 2, 2006 3:04:05 PM",
	} {
		if at, err := time.ParseInLocation(layout, text, time.FixedZone("CST", int(offset))); err == nil { // several zones are called CST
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

// asksForLaterDay judges a value that may be a time.
func (f *refusedField) asksForLaterDay(now journal.Millis, offset journal.UTCOffset) bool {
	text := strings.Join(strings.Fields(dateSyntax.ReplaceAllString(width.Fold.String(f.value), "")), " ")
	if f.topic == topicAtOnce {
		return !noObjection.MatchString(text)
	}
	days, today := daysIn(text, now, offset), journal.DayOf(now, offset)
	// Of several readings, today is the likely one. That must hold for as long as the call may be repeated.
	for day := today - repeatDays; day <= today; day++ {
		at, _ := time.Parse(time.DateOnly, day.String())
		if slices.Contains(days, day) || text == at.Format("060102") || text == at.Format("02/01/06") || text == at.Format("0102") {
			return false
		}
	}
	switch {
	case len(days) > 0:
		return slices.Max(days) > today
	case f.topic == topicPayDay:
		return !noLaterDay.MatchString(text)
	}
	return relativeDay.MatchString(text) || f.topic == topicDelay && someDelay.MatchString(text)
}
