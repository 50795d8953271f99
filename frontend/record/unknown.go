package record

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ErrUnknownColumn ends the error about a column that is no field, but may be meant as one, may restrict a consent, or breaks
// Rules.OnlyKnown. Its values would be lost.
var ErrUnknownColumn = errors.New("rename or delete it")

// anyOf matches any of the patterns, in any letter case.
func anyOf(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile("(?i)" + strings.Join(patterns, "|"))
}

const monthName = `(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*`

// What makes an unknown column of consents doubtful. Names are matched with spaces between their words.
var (
	wordBreak       = regexp.MustCompile(`(\p{Ll})(\p{Lu})|_`)
	restrictingName = anyOf(
		`cancel|revo[ck]|terminat|suspen|expir|restrict|limit|amount|status|frequen|withdraw|disabl|enabl|delet|result|reason`,
		`\b(max(imum)?|cap|ceiling|quota|amt|lmt|(in)?valid(ity)?|until|end(s|ed)?|terms?|period|duration|conditions?|state?|sts|flag|(in)?active)\b`,
		`\b(closed|stop(ped)?|paused?|frozen|blocked|allowed|permitted|only|(number|no) of)\b`,
		`解[约約除绑]|[撤注][销銷]|取消|[终終中截停禁]止|暂停|停[用扣]|冻结|止付|[失有生]效|[到过周]期|作废|删除|状态|狀態|标志|是否`,
		`[额額限]|最[高大多]|[次笔期]数|频[率次]|条件|范围|允许|时段|扣款日|结果|情况|原因|名单|关闭|启用|封顶`)
	restrictingValue = anyOf(
		`^((19|2\d|99)\d\d[-/.年] ?\d\d?([-/.月] ?\d\d?)?[月日]?|\d\d?[-/.]\d\d?[-/.](\d\d){1,2}|\d\d?月\d\d?日)([ T]?\d\d?:.*| ?[-~至] ?\d{4}\D.*)?$`, // dates
		`^(\d\d?[- ]?`+monthName+`|`+monthName+` \d\d?)[-, ]*\d{2,4}\b`,
		`^-?[\d,.' ]+[.,]\d\d$|^([¥$€£]|CNY|RMB|USD|EUR|GBP) ?\d|^[\d,.]+ ?([百千万亿元分笔次]+|k|yuan|CNY|RMB|USD|EUR|GBP)(/.*)?$`,   // amounts
		`((^|[^有])限|额度|封顶|最[高多]|超过|[每单][日天周月年笔次]|\b(limit(ed to)?|max(imum)?|cap(ped)?|at most|up to|until)\b)\D{0,8}[\d百千万]`, // limits in a remark
		`\d ?([百千万]?元|以[内下]|(/|per |a )([日天周月年笔]|day|week|month|year))|^([百千万亿]+元|分|cents?|thousands?)$`,
		`^[\[\s]*\{\s*"|^\[\s*("|[\d.]+\s*(,|\]$))`,                                                        // JSON, which may hold anything
		`^(true|false|yes|no|y|n|[是否√✓✔×✗])$`,                                                              // flags
		`\b(cancel|rejected|revoked|terminated|suspended|expired|withdrawn|do not (debit|charge|collect))`, // states
		`\b(closed|stopped|paused|frozen|blocked|locked|ended|lapsed|inactive|invalid|void|disabled|deleted|dormant|pending|on hold)($| (on|by|since)\b)`,
		`解[约約除绑]|[撤注][销銷]|取消|[终終中停]止|暂停|停[用扣]|禁用|冻结|止付|挂失|销户|[失无]效|[未待](生效|签约|激活)|过期|已到期|作废|关闭|删除|退订|拒绝`)
	// bareValue may be an amount, a date, a flag or a state, unless its column has a labelName.
	bareValue = anyOf(`\d|^.$|^[^\p{Han}]{2,4}$|^[已未不非待]|^\pL+ed$|^(active|valid|normal|正常|[有生]效|启用)$`)
	labelName = anyOf(`^[^\pL\d]*$|name|branch|phone|mobile|mail|remark|comment|\b(id|no|nr|sn|(row)?num(ber)?|code|ref(erence)?|seq(uence)?|serial|index|row|^line|batch)\d*\b`,
		`\b(notes?|memo|description|tel|contact|holder|zip|postcode|address|city|province|region|country|bank|department|teller|operator|manager|channel|source|gender|sex)\d*\b`,
		`[号號码碼名]|[分支户银]行|网点|机构|部门|柜员|经[办理]|(操作|录入|复核|持卡|签约)[员人]|渠道|来源|批次|电话|手机|联系|邮[编箱件]|[地住]址|省份|城市|地区|证件|身份证|性别|备注|说明|摘要|附言`)
)

// otherColumn is what is known of a column of the file.
type otherColumn struct {
	settled bool // it is a field, or further values would change nothing
	seen    bool // it has had a value, so its name has been judged
	label   bool // its name is a labelName
}

// checkUnknown looks for values in columns that are no field.
func (r *Records) checkUnknown(row *row) {
	t := &r.table
	for i := len(t.unknown); i < len(row.cells); i++ {
		t.unknown = append(t.unknown, otherColumn{settled: slices.Contains(t.at, i)})
	}
	for i, cell := range row.cells {
		c, name, doubt := &t.unknown[i], "", ""
		if i < len(t.header) {
			name = trimmed(t.header[i])
		}
		delimiter := trimmed(cell) == name && simplified(name) == "" // the middle of one such as |@|
		if c.settled || trimmed(cell) == "" || delimiter || r.layout.consents && (isNull(cell) || cell == "{}" || cell == "[]") {
			continue
		}
		what := fmt.Sprintf("the column %.40q", name)
		if name == "" {
			what = fmt.Sprintf("column %d", i+1)
		}
		if !c.seen {
			doubt, c.label = r.layout.judgeName(name, i), labelName.MatchString(wordsOf(name))
			t.warn("%s is left out, because it is none of %s", what, strings.Join(r.layout.usual, ", "))
		}
		if doubt == "" && r.layout.consents && (row.kind(i) == dateCell || restrictingValue.MatchString(clean(cell)) || !c.label && bareValue.MatchString(clean(cell))) {
			doubt = "is not known, and has a date, an amount, a flag or a state, which may restrict a consent"
		}
		c.seen, c.settled = true, doubt != "" || r.options.IgnoreUnknown || !r.layout.consents
		if doubt != "" && !r.options.IgnoreUnknown && !slices.Contains(r.doubted, what) && len(r.doubted) < warningsMax {
			r.doubted, r.doubts = append(r.doubted, what), errors.Join(r.doubts, lineErrorf(row.line, "%s %s; %w", what, doubt, ErrUnknownColumn))
			if !r.layout.consents {
				return
			}
		}
	}
}

func wordsOf(name string) string { return wordBreak.ReplaceAllString(clean(name), "$1 $2") }

// judgeName returns why the name of column i forbids to leave it out, or "".
func (l *Layout) judgeName(name string, i int) string {
	switch meant := l.resembling(name); {
	case name == "" && i > 0: // the first often numbers the rows
		return "has a value, but no name"
	case meant != "":
		return "is not known, and may be meant as " + meant
	case l.onlyKnown && name != "":
		return "is none of " + strings.Join(l.usual, ", ")
	case l.consents && restrictingName.MatchString(wordsOf(name)):
		return "is not known, and by its name may restrict a consent"
	}
	return ""
}
