//go:build browser

package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"netbank/tests/long"
)

// TestTheLineInABrowser waits in the line of a bank whose core takes one call at a time, and a second for it.
func TestTheLineInABrowser(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t, "--core-seats", "1", "--core-fixed", "--core-model", "fixed:1s")
	for range 2 { // what a call takes is known when some have been answered
		v := visit(t, browser, lab, "en", false)
		_, link := lab.simplePay(t)
		v.toCode(link)
		v.pays()
	}
	languages := []string{"en", "zh-CN"}
	var visitors []*visitor
	for _, language := range languages {
		visitors = append(visitors, visit(t, browser, lab, language, false))
	}
	lab.closeLine(t)
	var turns []func()
	for i, v := range visitors {
		turns = append(turns, takesAPlace(v, languages[i]))
	}
	tooLate(visit(t, browser, lab, "en", false))
	leaves(visit(t, browser, lab, "en", false))
	for _, comes := range turns { // soon, or a busy machine would let their passes end
		comes()
	}
	for _, language := range languages {
		lookAtTheLine(t, browser, lab, language)
	}
}

// closeLine has customers come in until new ones wait.
func (l *bankLab) closeLine(t *testing.T) {
	t.Helper()
	client := &http.Client{Timeout: stepLimit, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	eventually(t, "the line closes", func() bool {
		_, link := l.simplePay(t)
		resp, err := client.PostForm(strings.Replace(link, "?", "/sign-in?", 1), url.Values{}) // who begins a flow counts, whatever he types
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		to, err := resp.Location()
		if err != nil {
			t.Fatal(err)
		}
		return strings.HasSuffix(to.Path, "/wait")
	})
}

// crowd takes places in the line, and looks at them again and again, as people do who stay. If the line has opened
// again, since nobody of those who were called has come, it is closed first.
func (l *bankLab) crowd(t *testing.T, people int) {
	t.Helper()
	for taken := 0; taken < people; {
		_, link := l.simplePay(t)
		switch s := l.place(t, link); s.State {
		case "waiting":
			taken++
			go func() {
				for err := error(nil); err == nil && s.State == "waiting"; s, err = standingOf(t.Context(), link) {
					select {
					case <-time.After(time.Duration(s.LookAgainSeconds) * time.Second):
					case <-t.Context().Done():
						return
					}
				}
			}()
		case "turn":
			l.closeLine(t)
		case "over": // the line has reached the longest wait
			return
		case "unknown": // the bank is busy
		default:
			t.Fatalf("a program that comes to the line is told %+v", s)
		}
	}
}

// standing is what a program is told about its place in the line.
type standing struct {
	State            string
	LookAgainSeconds int
}

// place asks for a place in the line as a program does.
func (l *bankLab) place(t *testing.T, link string) standing {
	t.Helper()
	s, err := standingOf(t.Context(), link)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func standingOf(ctx context.Context, link string) (s standing, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.Replace(link, "?", "/wait?", 1), nil)
	if err != nil {
		return s, err
	}
	r.Header.Set("Accept", "application/json")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return s, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&s); err != nil {
		return s, fmt.Errorf("status %d: %w", resp.StatusCode, err)
	}
	return s, nil
}

// queues opens the page of the line with a new payment behind so many people, until it says what it should. Nobody of
// them comes when he is called: a slow browser may find the line open again, or its payment expired, and then comes
// with another one.
func (v *visitor) queues(people int, life time.Duration, more string, says ...string) (id, link string) {
	v.t.Helper()
	v.until("the page of the line says "+strings.Join(says, ", "), func() bool {
		if !strings.Contains(v.where(), "/wait") { // else it says too little yet, such as nothing of how long it takes
			v.lab.crowd(v.t, people)
		}
		id, link = v.lab.pay(v.t, "CNY", "128.00", "Demo Shop 示例商店", "Reading lamp", life)
		v.open(strings.Replace(link, "?", "/wait?", 1) + more)
		said := v.text()
		return !slices.ContainsFunc(says, func(text string) bool { return !strings.Contains(said, text) })
	})
	return id, link
}

// stays is for a page of the line that does not look again by itself, which could come between finding a button and
// pressing it.
const stays = "&stay=1"

// takesAPlace takes a place in the line. What it gives waits until the page has gone on to the sign-in by itself, and
// pays.
func takesAPlace(v *visitor, language string) (comesToHisTurn func()) {
	v.t.Helper()
	id, link := v.queues(15, 15*time.Minute, "", map[string][]string{
		"en":    {"You are in line", "People ahead of you", "Expected wait", "Updated", "Pause updates", "nothing has been charged", "128.00", "Demo Shop"},
		"zh-CN": {"您正在排队", "您前面的人数", "预计等待", "更新时间", "暂停自动刷新", "尚未扣款", "128.00", "示例商店"},
	}[language]...)
	return func() {
		v.t.Helper()
		v.sees("#password")
		v.signIn()
		v.choose()
		v.pays()
		if status := v.lab.status(v.t, id); status != "ACSC" {
			v.t.Fatalf("the payment is %s", status)
		}
		v.open(strings.Replace(link, "?", "/wait?", 1)) // whoever comes back to the line is led to what became of it
		v.sees(".state.good")
	}
}

// tooShort is a lifetime with which a payment gets no place, however fast the line moves.
const tooShort = 8 * time.Second

// tooLate comes with a payment that its merchant lets expire before the turn can come.
func tooLate(v *visitor) {
	v.queues(15, tooShort, stays, "Your turn would come too late")
	v.click("a.go")
	v.goesOn()
	v.until("the link leads back", func() bool { return strings.HasPrefix(v.where(), v.lab.Partner.RedirectURI) })
}

// leaves gives his place up and cancels.
func leaves(v *visitor) {
	id, link := v.queues(15, 15*time.Minute, stays, "You are in line")
	v.click("form.cancel button")
	v.reads("cancelled")
	if status := v.lab.status(v.t, id); status != "CANC" {
		v.t.Fatalf("the payment is %s", status)
	}
	if s := v.lab.place(v.t, link); s.State != "over" {
		v.t.Errorf("a program is told %+v", s)
	}
}

// keepUpdating fetches a paused page as it is while it updates itself. Opened, that page would not hold still for axe-core.
func (v *visitor) keepUpdating() string {
	v.t.Helper()
	return evaluate[string](v, `fetch(location.href.replace('`+stays+`', '')).then(r => r.text()).then(text => window.updating = text)`, chromedp.EvalAwaitPromise)
}

// showUpdating puts what keepUpdating has fetched into the paused page.
func (v *visitor) showUpdating() {
	v.t.Helper()
	evaluate[float64](v, `document.querySelector('main').replaceWith(new DOMParser().parseFromString(updating, 'text/html').querySelector('main'));0`)
}

// lookAtWaiting looks at a paused page, and then at what keepUpdating has fetched.
func (i *inspector) lookAtWaiting(name string) {
	i.t.Helper()
	i.sees(".paused")
	i.look(name + "-paused")
	i.showUpdating()
	i.sees(".place + .pause")
	i.look(name)
}

// lookAtTheLine lets axe-core look at the pages of the line, which stay when they are asked to.
func lookAtTheLine(t *testing.T, browser context.Context, lab *bankLab, language string) {
	t.Helper()
	v := visit(t, browser, lab, language, true)
	call(v, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
	i := &inspector{visitor: v, axe: axe(t), language: language, pictures: os.Getenv("NETBANK_SCREENSHOTS")}
	i.until("the line is closed for both looks", func() bool {
		i.queues(60, 15*time.Minute, stays, map[string]string{"en": "ahead of you", "zh-CN": "您前面的人数"}[language])
		return strings.Contains(i.keepUpdating(), `class="place"`)
	})
	i.lookAtWaiting("line")
	i.queues(60, tooShort, stays, "line-too-long")
	i.look("line-late")
	i.open(lab.Customer.URL + "/wait?stay=1") // whoever comes to sign in, and has nothing to pay
	if strings.Contains(i.where(), "/wait") {
		i.look("line-enter")
	}
}

func TestTheLineInABrowser_AtItsLongestWait(t *testing.T) {
	long.Only(t)
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t)
	lab.netbank(t, "policy", "set", "--core-capacity=1", "--line-wait-max=1m", "--reason=test", "--yes")
	c := &consoleLab{bankLab: lab, browser: browser, axe: axe(t), address: lab.Operator.URL, token: lab.operatorToken(t)}
	visitors := map[string]*visitor{"en": visit(t, browser, lab, "en", true), "zh-CN": visit(t, browser, lab, "zh-CN", true)}
	for language, title := range map[string]string{"en": "The line is full", "zh-CN": "排队人数已满"} {
		v := visitors[language]
		call(v, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
		v.until("the line is full", func() bool {
			lab.crowd(t, 500)
			_, link := lab.simplePay(t)
			v.open(strings.Replace(link, "?", "/wait?", 1) + stays)
			return strings.Contains(v.text(), title)
		})
	}
	lab.netbank(t, "policy", "set", "--close=confirm", "--reason=nobody is called, so the line stays", "--yes")
	for language, others := range map[string]string{"en": "Everybody else", "zh-CN": "其他所有客户"} {
		o := c.operator(t, language, true)
		o.goTo("/")
		o.reads(others)
		o.inspect("lanes")
		i := &inspector{visitor: visitors[language], axe: c.axe, language: language, pictures: os.Getenv("NETBANK_SCREENSHOTS")}
		i.look("line-full")
	}
}

func TestTheLineInABrowser_ShowsTheBanksNotice(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t)
	lab.netbank(t, "policy", "set", "--core-capacity=1", "--reason=test", "--yes")
	lab.crowd(t, 30)
	lab.netbank(t, "policy", "set", "--close=confirm", "--reason=nobody is called, so the line stays", "--yes")
	notices := map[string]string{"en": "We expect to be back by 20:30. <b>Please stay.</b>", "zh-CN": "预计 20:30 前恢复，请耐心等待。"}
	lab.netbank(t, "notice", "publish", "--en", notices["en"], "--zh", notices["zh-CN"], "--reason=test", "--yes")
	c := &consoleLab{bankLab: lab, browser: browser, axe: axe(t), address: lab.Operator.URL, token: lab.operatorToken(t)}
	for language, cause := range map[string]string{"en": "The bank has paused payments", "zh-CN": "银行已暂停受理付款"} {
		v := visit(t, browser, lab, language, true)
		call(v, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
		i := &inspector{visitor: v, axe: c.axe, language: language, pictures: os.Getenv("NETBANK_SCREENSHOTS")}
		i.queues(1, 15*time.Minute, stays, cause, notices[language])
		i.keepUpdating()
		i.lookAtWaiting("line-notice")

		o := c.operator(t, language, true)
		o.goTo("/plans")
		o.reads(notices[language])
		o.inspect("plans-notice")
		o.goTo("/actions/notice-publish")
		o.inspect("notice-form")
	}
}
