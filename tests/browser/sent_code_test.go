//go:build browser

package browser

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/chromedp/chromedp"
)

const askAgain = `form[action*="/message"] button`

func threePagesByMessage(v *visitor) {
	t := v.t
	id, link := v.lab.pay(t, "CNY", dear, "Demo Shop", "Lamps", 15*time.Minute)
	v.open(link)
	v.signIn()
	v.reads("Send the code")
	v.account()
	v.sees("#code")
	v.countsDown()
	code := v.lab.message(t, v.who, "1,280.00")

	v.back()
	v.sees("#code")
	v.open(link)
	v.types(code)
	v.click(`form[action*="/code"] button`)
	v.sees(".state.good")
	if status := v.lab.status(t, id); status != "ACSC" {
		t.Errorf("the payment is %s", status)
	}
	if n := strings.Count(string(v.lab.phone(t, v.who)), "<bdi>"+code); n != 1 {
		t.Errorf("the code was sent %d times", n)
	}
}

// countsDown sets the page's clock, and watches the button that asks for the message again.
func (v *visitor) countsDown() {
	v.t.Helper()
	left := func() int {
		text := v.glance(`document.querySelector('` + askAgain + `').innerText`)
		seconds, _ := strconv.Atoi(regexp.MustCompile(`\d+`).FindString(text))
		return seconds
	}
	skip := func(seconds int) {
		v.run(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`{ const now = Date.now() + %d * 1000; Date.now = () => now }`, seconds)))
	}
	v.sees(askAgain + ":disabled")
	skip(0) // stops the clock
	first := left()
	if first > 30 {
		v.t.Errorf("the customer is to wait %d s", first)
	}
	skip(2)
	v.until("the button counts down", func() bool { return left() <= first-2 })
	v.sees(askAgain + ":disabled")
	skip(first - 2)
	v.sees(askAgain + ":enabled")
	if left() != 0 {
		v.t.Errorf("the button works, and says to wait %d s", left())
	}
}
