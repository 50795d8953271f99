package reconcile

import (
	"regexp"
	"strings"
	"time"
	"unicode"
)

// meaning is a set of statements about a line.
type meaning uint8

const (
	saysDone meaning = 1 << iota // it was carried out, in whichever direction
	saysDebit
	saysRefund
	saysReversed
	saysDeclined
	saysNothing // a filler, such as "transaction"
)

// vocabulary has the words of which states and kinds are made.
var vocabulary = func() map[string]meaning {
	all := map[string]meaning{}
	for m, words := range map[meaning]string{
		saysDone:     "settled booked approved posted success successful succeeded completed complete ok normal 成功 完成 正常 入账 记账 清算",
		saysDebit:    "debited debit purchase sale paid 扣款 消费 代扣",
		saysRefund:   "refunded refund credited 退款 退货",
		saysReversed: "reversed reversal voided void cancelled canceled 冲正 撤销 冲销 冲账 红冲 抹账",
		saysDeclined: "declined rejected failed failure fail 失败 拒绝",
		saysNothing:  "transaction trade payment direct express redirect card wallet online 交易 支付 处理 快捷 协议 扫码 网银 网关 未清算 已 被",
	} {
		for word := range strings.FieldsSeq(words) {
			all[word] = m
		}
	}
	return all
}()

const longestWord = len("transaction")

// meaningOf reads a state or a kind such as SUCCESS, "purchase reversal" or 退款成功. It returns 0 unless it knows every word.
func meaningOf(cell string) (m meaning) {
	for rest := strings.ToLower(cell); rest != ""; rest = strings.TrimLeft(rest, " _-") {
		n := min(len(rest), longestWord)
		for n > 0 && vocabulary[rest[:n]] == 0 {
			n--
		}
		if n == 0 {
			return 0
		}
		m, rest = m|vocabulary[rest[:n]], rest[n:]
	}
	if m&saysReversed != 0 && m&saysDeclined != 0 { // of the debit, it would mean that the debit stands
		return 0
	}
	if m&saysRefund != 0 { // "purchase refund"
		m &^= saysDebit
	}
	return m
}

// mentions matches the words of a free text that may speak against a debit, and then those against a refund too.
var mentions = regexp.MustCompile(`(\brefund(ed)?\b|退[款货])|\b(revers(ed|al)|rvsl|void(ed)?|cancell?ed|declined|rejected|failed|chargeback|returned)\b|` +
	`冲[正销账]|撤销|红冲|抹账|退[回汇票]|失败|拒绝`)

// mentionedIn returns what a free text, such as a remark, may say against a debit.
func mentionedIn(cell string) meaning {
	m := meaningOf(cell) & (saysRefund | saysReversed | saysDeclined)
	if !strings.ContainsFunc(cell, unicode.IsLetter) {
		return m
	}
	for _, found := range mentions.FindAllStringSubmatch(strings.ReplaceAll(strings.ToLower(cell), "_", " "), -1) {
		if found[1] == "" {
			return m | saysReversed
		}
		m |= saysRefund
	}
	return m
}

var yesOrNo = map[string]bool{"y": true, "yes": true, "true": true, "是": true, "n": true, "no": true, "false": true, "否": true}

// failure matches what a response code, or a flag of success, has if the line has failed.
var failure = regexp.MustCompile(`(?i)^(0?[1-9]\d|00?[1-9]|[1-9]\d[1-9]|[1-9][1-9]0|[159]00|n|no|false|否)$`)

// unremarkable reports whether a flag or a code is empty, zero or another way to say that nothing special has happened.
func unremarkable(cell string) bool {
	switch strings.ToLower(cell) {
	case "n", "no", "false", "none", "null", `\n`, "normal", "否", "无", "正常", "未冲正", "未撤销", "未退款":
		return true
	}
	return strings.Trim(cell, "0.,-") == ""
}

// flagOf reads the cell of a reversal flag.
func flagOf(cell string) meaning {
	switch word := strings.ToLower(cell); {
	case unremarkable(cell):
		return saysNothing
	case word == "y", word == "yes", word == "true", word == "1", word == "是", meaningOf(cell)&saysReversed != 0:
		return saysReversed
	}
	return 0
}

// directionIn reads the side of an account on which a line is booked.
func directionIn(cell string, view View) meaning {
	sides := [...]meaning{saysDebit, saysRefund}
	if view == ViewPayee {
		sides = [...]meaning{saysRefund, saysDebit}
	}
	switch strings.ToLower(cell) {
	case "d", "dr", "dbit", "debit", "借", "借方", "借记", "支", "支出":
		return sides[0]
	case "c", "cr", "crdt", "credit", "贷", "贷方", "贷记", "收", "收入":
		return sides[1]
	}
	return 0
}

// role is what a column beside the required ones may say.
type role uint8

const (
	roleOther     role = iota // see survey
	roleNone                  // required, or of no concern
	roleID                    // the payment's ID
	roleOriginal              // the reference of what a reversal undoes
	roleDate                  // with roleTime, it orders the lines of one payment
	roleTime                  // with or without a date
	roleFlag                  // whether the line is reversed
	roleDirection             // debit or credit
	roleWords                 // a kind, another state or an error's text; values that are not known are surveyed
	roleOutcome               // surveyed, and a failure refuses the file
	roleReversal              // a debit or a refund with a value refuses the file
)

// roles has the names of columns, as record.Simplified writes them. The first that matches counts.
var roles = []struct {
	role
	names *regexp.Regexp
}{
	{roleID, regexp.MustCompile(`^(paymentid|支付(编号|id))$`)},
	{roleOriginal, regexp.MustCompile(`^(orig(inal)?(reference|ref|rrn|paymentid)|原(交易)?(检索)?参考号码?)$`)},
	{roleDate, regexp.MustCompile(`^((transaction|txn|booking|posting)?date|(交易|记账)?日期)$`)},
	{roleTime, regexp.MustCompile(`^((transaction|txn|booking|posting)?(date)?time(stamp)?|(booked|posted)at|(交易|记账)?(日期)?时间)$`)},
	{roleFlag, regexp.MustCompile(`^((is)?(reversed|reversal|rvsl|voided|void|cancell?ed)(flag|ind|indicator|status)?|` +
		`(是否)?[已被]?(冲正|撤销|冲销|冲账|抹账)(标志|标识|标记|状态)?)$`)},
	{roleDirection, regexp.MustCompile(`^(account)?(direction|dc|cd|drcr|crdr|debit(or)?credit|credit(or)?debit|cdtdbt)(flag|ind|indicator|mark|code)?$|` +
		`借贷|收支|方向$`)},
	{roleReversal, regexp.MustCompile(`revers[ae]|rvsl|^rev(flag|ind|$)|void|cancel(l?ed|lation|flag|time|date|$)|storn|chargeback|returned|冲|撤|抹|^cz`)},
	// Only whole names, which say what the column is about instead of the booking.
	{roleNone, regexp.MustCompile(`^((account|card|customer|payer|payee|merchant|partner|channel|terminal|branch|teller|fee|batch|country|city)` +
		`(type|status|id|no|number|name|code|brand)?|name|mcc|paymentmethod|` +
		`(账户|银行卡|卡|证件|客户|[付收]款[人方]|商户|商品|(交易)?渠道|终端|机构|网点|柜员|手续费|批次|钞汇|对账|通知)(类型|种类|状态|标志|编?号|名称?|代码)?|[户姓]名|支付方式)$`)},
	{roleOutcome, regexp.MustCompile(`(response|resp|result|return|error|status|action)code$|^(rc|response)$|(应答|响应|返回|错误|状态)代?码$|` +
		`^(is|是否)?(success(ful)?|valid|approved|成功|有效)(flag|标志)?$`)},
	{roleWords, regexp.MustCompile(`(type?|kind|status|state|result|operation|类型|种类|类别|状态|结果|交易名称|(processing|proc|transaction|txn)code|^mti|(处理|交易)代?码)$|` +
		`^err|error|fail|reject|declin|(response|resp|result|return|status)(message|msg|text|desc|description|reason)$|错误|失败|拒绝|异常|(应答|响应|返回|结果)(信息|描述|说明)`)},
}

// kindOfEntry matches the columns in which "credit" is a side of the account, and no kind of card.
var kindOfEntry = regexp.MustCompile(`^(transaction|txn|entry|booking)?(type|kind)$`)

func roleOf(name string) role {
	for _, r := range roles {
		if r.names.MatchString(name) {
			return r.role
		}
	}
	return roleOther
}

// summing matches the first cell of a line that sums up or ends a table.
var summing = regexp.MustCompile(`(?i)^#|\b((sub)?totals?|sum|summary|trailer|end of)\b|[合总小共] *计|汇总|总(笔数|金额)|结束`)

// timeLayouts begin with the year, so day and month cannot be confused. A time without a date is of no use: a file may
// span midnight.
var timeLayouts = [...]string{
	"2006-1-2 15:04:05", "2006-1-2 15:04:05Z07:00", "2006-1-2 15:04", "2006-1-2",
	"20060102150405", "20060102 150405", "20060102 15:04:05", "2006-1-2 150405", "20060102",
}

var timeSeparators = strings.NewReplacer("/", "-", "T", " ")

// timeOf returns a time in ms since 1970, or 0. One without a zone is read as UTC.
func timeOf(text string) int64 {
	if text = timeSeparators.Replace(strings.TrimSpace(text)); text == "" {
		return 0
	}
	for _, layout := range timeLayouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at.UnixMilli()
		}
	}
	return 0
}

var currencyNames = map[string]string{"RMB": "CNY", "人民币": "CNY", "人民币元": "CNY", "美元": "USD", "港币": "HKD", "港元": "HKD", "欧元": "EUR", "日元": "JPY", "英镑": "GBP"}

var currencySigns = map[string][]string{
	"CNY": {"RMB", "¥", "元"}, "JPY": {"¥", "円"}, "USD": {"US$", "$"}, "HKD": {"HK$", "$"}, "EUR": {"€"}, "GBP": {"£"},
}

// withoutCurrency removes the code or the sign of a line's own currency from an amount such as ¥12.34 or 12.34元.
func withoutCurrency(amount, currency string) string {
	rest, negative := strings.CutPrefix(amount, "-")
	rest = strings.TrimSuffix(strings.TrimPrefix(rest, currency), currency)
	for _, sign := range currencySigns[currency] {
		rest = strings.TrimSuffix(strings.TrimPrefix(rest, sign), sign)
	}
	if rest = strings.TrimSpace(rest); negative {
		return "-" + rest
	}
	return rest
}
