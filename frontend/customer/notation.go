package customer

import (
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/money"
	"netbank/frontend/web"
)

// show returns an amount as readers of a language expect it.
func show(l web.Locale, m journal.Money) string {
	if l == web.Chinese {
		return money.ShowChinese(m.Minor, m.Currency)
	}
	return money.Show(m.Minor, m.Currency)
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
	if plain, zoned := strings.CutSuffix(layout, " MST"); zoned && showZone(l, t) == beijingTime {
		return beijingTime + " " + t.Format(plain)
	}
	return t.Format(layout)
}

const beijingTime = "北京时间"

// showZone names the zone of a time.
func showZone(l web.Locale, t time.Time) string {
	if name, offset := t.Zone(); l == web.Chinese && name == "CST" && offset == 8*3600 {
		return beijingTime
	}
	return t.Format("UTC-07:00")
}
