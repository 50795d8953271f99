//go:build browser

package browser

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/fetch"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"netbank/bench/demo"
)

// visitor is a person at a browser: a profile of its own, one tab at first.
type visitor struct {
	t   *testing.T
	lab *bankLab
	ctx context.Context
	who demo.Identity

	typed    int                     // characters
	taps     int                     // see tap
	merchant *atomic.Pointer[string] // where the page wanted to go on to
	clicking *sync.Mutex             // answers wait for it; see choosesPassword
}

// stepLimit bounds every wait of a step. It costs time only where a test fails, and machines can be very busy.
const stepLimit = 2 * time.Minute

// visit opens a browser profile in a language, with or without JavaScript.
func visit(t *testing.T, browser context.Context, lab *bankLab, language string, javascript bool) *visitor {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	v := &visitor{t: t, lab: lab, ctx: ctx, who: lab.somebody()}
	v.run()
	call(v, network.SetExtraHTTPHeaders, network.SetExtraHTTPHeadersParams{Headers: network.Headers{"Accept-Language": language}})
	call(v, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !javascript})
	v.run(chromedp.EmulateViewport(400, 800))
	v.lingers()
	return v
}

// tab opens another tab of the same profile.
func (v *visitor) tab() *visitor {
	v.t.Helper()
	ctx, cancel := chromedp.NewContext(v.ctx)
	v.t.Cleanup(cancel)
	other := *v
	other.ctx = ctx
	other.lingers()
	return &other
}

// lingers has the browser drop the way to the merchant, which some pages take by themselves after a few seconds: on a
// busy machine they would be gone before the test has looked at them. The way is not just held up, because a page that
// is about to leave answers nothing.
func (v *visitor) lingers() {
	v.t.Helper()
	merchant, clicking := new(atomic.Pointer[string]), new(sync.Mutex)
	v.merchant, v.clicking = merchant, clicking
	v.run()
	ctx := v.ctx
	err := chromedp.Listen(ctx, func(event any) {
		if e, ok := event.(*fetch.EventRequestPaused); ok && !strings.HasPrefix(e.Request.URL, v.lab.Partner.RedirectURI) {
			go func() {
				clicking.Lock()
				defer clicking.Unlock()
				_, _ = chromedp.Call(ctx, fetch.ContinueRequest, fetch.ContinueRequestParams{RequestID: e.RequestID}) // the browser may have dropped it
			}()
		} else if ok {
			merchant.Store(&e.Request.URL)
			go func() {
				_, _ = chromedp.Call(ctx, fetch.FailRequest, fetch.FailRequestParams{RequestID: e.RequestID, ErrorReason: network.ErrorReasonAborted})
			}()
		}
	})
	if err != nil {
		v.t.Fatal(err)
	}
	v.intercept()
}

// intercept gives the listener of lingers the requests to the merchant, and any others.
func (v *visitor) intercept(others ...*fetch.RequestPattern) {
	v.t.Helper()
	call(v, fetch.Enable, fetch.EnableParams{Patterns: append(others, &fetch.RequestPattern{URLPattern: v.lab.Partner.RedirectURI + "*"})})
}

// goesOn lets the merchant's page come, also if the browser has already dropped the way there.
func (v *visitor) goesOn() {
	v.t.Helper()
	call(v, fetch.Disable, cdp.Empty{})
	if address := v.merchant.Load(); address != nil {
		v.open(*address)
	}
}

// run does the steps within the limit, or says what the page shows instead. A page that is still coming in may exchange
// an element between the look for it and the step; nothing was done to it then, and the step is done to the one that
// has come.
func (v *visitor) run(steps ...chromedp.Action[chromedp.Void]) {
	v.t.Helper()
	ctx, cancel := v.limited()
	defer cancel()
	for _, step := range steps {
		v.failed(again(ctx, "Could not find node with given id", func() error { return chromedp.Do(ctx, step) }))
	}
}

// again does something until its error is another than the one named, or the time is over.
func again(ctx context.Context, unless string, do func() error) error {
	for {
		err := do()
		if err == nil || !strings.Contains(err.Error(), unless) || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// ask has the page evaluate an expression that may be evaluated twice: if the page leaves before it has answered, the
// next one is asked. The protocol says so with a code that it gives to whatever the browser could not do.
func ask[T any](ctx context.Context, expression string, options ...chromedp.EvaluateOption) (answer T, err error) {
	const left = "(-32000)"
	err = again(ctx, left, func() error {
		answer, err = chromedp.Run(ctx, chromedp.Evaluate[T](expression, options...))
		return err
	})
	return answer, err
}

// limited gives a context for one step. The first one of a tab opens it, and carries no limit: the tab would be closed
// with it.
func (v *visitor) limited() (context.Context, context.CancelFunc) {
	v.t.Helper()
	if chromedp.FromContext(v.ctx).Target == nil {
		if err := chromedp.Do(v.ctx); err != nil {
			v.t.Fatal(err)
		}
	}
	return context.WithTimeout(v.ctx, stepLimit)
}

func (v *visitor) failed(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatalf("%v; at %s the page says:\n%s", err, v.where(), v.text())
	}
}

// call sends a command of the protocol.
func call[P, R any](v *visitor, command cdp.Command[P, R], params P) R {
	v.t.Helper()
	ctx, cancel := v.limited()
	defer cancel()
	result, err := chromedp.Call(ctx, command, params)
	v.failed(err)
	return result
}

// evaluate asks the page. The expression only reads, or does what may be done twice.
func evaluate[T any](v *visitor, expression string, options ...chromedp.EvaluateOption) T {
	v.t.Helper()
	ctx, cancel := v.limited()
	defer cancel()
	result, err := ask[T](ctx, expression, options...)
	v.failed(err)
	return result
}

// open opens an address. If the page before it goes on by itself in that moment, the browser may drop the address, and
// it is opened again.
func (v *visitor) open(address string) {
	v.t.Helper()
	ctx, cancel := v.limited()
	defer cancel()
	v.failed(again(ctx, "net::ERR_ABORTED", func() error { return chromedp.Do(ctx, chromedp.Navigate(address)) }))
}

// sees waits until the page shows something.
func (v *visitor) sees(selector string) {
	v.t.Helper()
	v.run(chromedp.WaitVisible(chromedp.CSS(selector)))
}

// reads waits until the page says something.
func (v *visitor) reads(text string) {
	v.t.Helper()
	v.until("the page says "+text, func() bool { return strings.Contains(v.text(), text) || strings.Contains(withCode(v.text()), text) })
}

// withCode writes yuan as English pages do, so that a story can name an amount for both languages, and for text messages.
func withCode(text string) string {
	return strings.NewReplacer("¥", "CNY\u00a0", "CNY ", "CNY\u00a0").Replace(text)
}

func (v *visitor) until(what string, so func() bool) {
	v.t.Helper()
	for limit := time.Now().Add(stepLimit); !so(); <-time.After(50 * time.Millisecond) {
		if time.Now().After(limit) {
			v.t.Fatalf("in vain: %s; at %s it says:\n%s", what, v.where(), v.text())
		}
	}
}

// text gives what the page says; while the next one is coming in, that may be nothing.
func (v *visitor) text() string { return v.glance("document.body ? document.body.innerText : ''") }

// reference gives the reference at the foot of the page: each page that is sent has its own.
func (v *visitor) reference() string {
	return v.glance("(document.querySelector('.ref') || {innerText: ''}).innerText")
}

func (v *visitor) where() string { return v.glance("document.location.toString()") }

// glance gives a text of the page, or none if there is no browser any more: tests that have failed say what they see.
func (v *visitor) glance(expression string) string {
	ctx, cancel := context.WithTimeout(v.ctx, stepLimit)
	defer cancel()
	text, _ := ask[string](ctx, expression)
	return text
}

// back presses the browser's back button, and waits until the page before has taken the place of this one. A page that
// Chromium restores from its back/forward cache fires no load event, for which chromedp.NavigateBack would wait.
func (v *visitor) back() {
	v.t.Helper()
	history := call(v, page.GetNavigationHistory, cdp.Empty{})
	if history.CurrentIndex < 1 {
		v.t.Fatalf("there is no page before %s", v.where())
	}
	ctx, cancel := v.limited()
	defer cancel()
	var arrived atomic.Bool
	v.failed(chromedp.Listen(ctx, func(event any) {
		if e, ok := event.(*page.EventFrameNavigated); ok && e.Frame.ParentID == "" {
			arrived.Store(true)
		}
	}))
	call(v, page.NavigateToHistoryEntry, page.NavigateToHistoryEntryParams{EntryID: history.Entries[history.CurrentIndex-1].ID})
	v.until("the page before is shown", func() bool { return arrived.Load() && v.glance("document.readyState") == "complete" })
}

func (v *visitor) click(selector string) {
	v.t.Helper()
	v.run(chromedp.Click(chromedp.CSS(selector), chromedp.NodeVisible))
}

// signs in on the page that is open, and sees the confirm page.
func (v *visitor) signIn() {
	v.t.Helper()
	v.fill("#username", v.who.Username)
	v.fill("#password", v.who.Password)
	v.click(`form[action*="/sign-in"] button`)
	v.sees(".reserved-text")
}

// choose takes the first account, and sees the code page.
func (v *visitor) choose() {
	v.t.Helper()
	v.click(`input[name="account"]`)
	v.click(`form[action*="/confirm"] button`)
	v.sees("#code")
}

// types enters a code, and does not send it.
func (v *visitor) types(code string) {
	v.t.Helper()
	v.fill("#code", code)
}

// fill types into a field.
func (v *visitor) fill(selector, text string) {
	v.t.Helper()
	v.run(chromedp.SendKeys(chromedp.CSS(selector), text))
	v.typed += utf8.RuneCountInString(text)
}

// sendsCode confirms with the authenticator's current code.
func (v *visitor) sendsCode() {
	v.t.Helper()
	v.types(codeOf(v.t, v.who, 0))
	v.click(`form[action*="/code"] button`)
}

func (v *visitor) pays() {
	v.t.Helper()
	v.sendsCode()
	v.sees(".state.good")
}

// toCode opens a payment's link and goes on to the code page.
func (v *visitor) toCode(link string) {
	v.t.Helper()
	v.open(link)
	v.signIn()
	v.choose()
}

// doubleClick clicks a button twice as a hasty hand does: the second click does not wait for the first.
func (v *visitor) doubleClick(selector string) {
	v.t.Helper()
	v.run(chromedp.ScrollIntoView(chromedp.CSS(selector)))
	at := evaluate[struct{ X, Y float64 }](v, `(() => { const r = document.querySelector('`+selector+`').getBoundingClientRect(); return {X: r.x + r.width / 2, Y: r.y + r.height / 2} })()`)
	v.run(
		chromedp.MouseEvent(chromedp.MousePressed, at.X, at.Y, chromedp.ButtonLeft, chromedp.ClickCount(1)),
		chromedp.MouseEvent(chromedp.MouseReleased, at.X, at.Y, chromedp.ButtonLeft, chromedp.ClickCount(1)),
		chromedp.MouseEvent(chromedp.MousePressed, at.X, at.Y, chromedp.ButtonLeft, chromedp.ClickCount(2)),
		chromedp.MouseEvent(chromedp.MouseReleased, at.X, at.Y, chromedp.ButtonLeft, chromedp.ClickCount(2)),
	)
}

// press types keys where the focus is.
func (v *visitor) press(keys string) { v.t.Helper(); v.run(chromedp.KeyEvent(keys)) }

// focus gives the name of what has the focus, and whether a person can see that it has.
func (v *visitor) focus() (name string, visible bool) {
	v.t.Helper()
	got := evaluate[struct {
		Name    string
		Visible bool
	}](v, `(() => { const e = document.activeElement, s = getComputedStyle(e);
		if (e === document.body) return {Name: '', Visible: true} // the browser's own bar has it
		return {Name: e.id || e.name || e.innerText || e.tagName, Visible: s.outlineStyle !== 'none' && parseFloat(s.outlineWidth) >= 2} })()`)
	return got.Name, got.Visible
}

// tabTo presses Tab until something has the focus. Whatever has it on the way can be seen to have it.
func (v *visitor) tabTo(name string) {
	v.t.Helper()
	if got, _ := v.focus(); got == name {
		return
	}
	for range 20 {
		v.press("\t")
		got, visible := v.focus()
		if !visible {
			v.t.Fatalf("nobody can see that %q has the focus", got)
		}
		if got == name {
			return
		}
	}
	v.t.Fatalf("20 times Tab do not reach %q on %s", name, v.where())
}
