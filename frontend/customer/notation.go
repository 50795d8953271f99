package customer

import (
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/money"
	"netbank/frontend/web"
)

// show returns an amount as readers of a language expect it. Only yuan get a sign, because ¥ would be ambiguous beside yen.
func show(l web.Locale, m journal.Money) string {
	text := money.Show(m.Minor, m.Currency)
	if digits, yuan := strings.CutPrefix(text, "CNY\u00a0"); yuan && l == web.Chinese {
		return "¥" + digits
	}
	return text
}

// mask returns the last four characters of an account number.
func mask(l web.Locale, number string) string {
	switch {
	case len(number) <= 4:
		return "••••"
	case l == web.Chinese:
		return "尾号" + number[len(number)-4:]
	}
	return "••••\u00a0" + number[len(number)-4:]
}

// showTime formats a time. In Chinese, China's zone is called 北京时间, and stands in front.
func showTime(l web.Locale, t time.Time, layout string) string {
	plain, zoned := strings.CutSuffix(layout, " MST")
	if name, offset := t.Zone(); zoned && l == web.Chinese && name == "CST" && offset == 8*3600 {
		return "北京时间 " + t.Format(plain)
	}
	return t.Format(layout)
}
