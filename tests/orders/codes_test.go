//go:build !race

package orders

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"netbank/bench/flow"
)

// From docs/reference/limits.md.
const (
	codeLifetime       = 5 * time.Minute
	resendLeftMin      = 2 * time.Minute
	messagesApart      = 30 * time.Second
	messagesPerPayment = 3
	messagesPerHour    = 10
)

// tolerance is how close to a limit in time the oracle allows either answer.
const tolerance = time.Second

// waitActs befall all sequences of a bank. Two long waits outlast a code, but not one whose life began anew between them.
var waitActs = map[string]func(*bank){
	"wait:resend": func(b *bank) { b.waitSignedIn(messagesApart + 2*tolerance) },
	"wait:late":   func(b *bank) { b.waitSignedIn(codeLifetime - resendLeftMin/2) },
	"wait:long":   func(b *bank) { b.waitSignedIn(codeLifetime / 2) },
}

func (b *bank) waitSignedIn(d time.Duration) {
	time.Sleep(d)
	b.each(func(s *sequence) { s.resume().isSignedIn() })
}

// drawCodes returns steps that are mostly about codes by message. Among all other acts, a code would seldom live to be entered.
func drawCodes(seed int) []string {
	random := rand.New(rand.NewPCG(uint64(seed), 3))
	oneOf := func(steps string) string {
		all := strings.Fields(steps)
		return all[random.IntN(len(all))]
	}
	const (
		asks    = "ask-code:again ask-code:again ask-code:other-account ask-code:other-account ask-code:new "
		reopens = "reopen:link reopen:confirm reopen:first-address switch-tab "
		enters  = "enter-code:newest enter-code:newest enter-code:earlier enter-code:earlier-page enter-code:earlier-both enter-code:foreign "
		others  = "sign-in sign-in file:phone file:unchanged block:phone-lost end-protections end-protections end-protections "
	)
	number := seed / sequencesPerBank
	restore := []string{"restore:backup", "restore:until", "restore:archive"}[number%3] + " reconcile:whole"
	shared := [][]string{{"wait:long", "wait:long"}, {"wait:late"}, {"wait:resend restart"}, {"wait:resend crash"}, {restore}}
	// Without an authenticator, the button under the accounts sends the code.
	steps := []string{"file:account", oneOf("file:no-authenticator file:unchanged"), "ask-code:new"}
	for _, i := range rand.New(rand.NewPCG(uint64(number), 4)).Perm(len(shared)) {
		for _, befalls := range shared[i] {
			steps = append(steps, strings.Fields(befalls)...)
			steps = append(steps, oneOf(asks+asks+reopens+enters), oneOf(reopens+enters+others), oneOf(reopens+enters), oneOf(asks))
		}
	}
	return append(steps, "reopen:link", "enter-code:newest")
}

// binding is what a code is for, besides its payment.
type binding struct {
	session, phone right
	account        string // its last digits
}

// textedCode is a code that a phone has received.
type textedCode struct {
	binding
	digits   string
	sent     time.Time // for the first time
	messages int
	field    browser // at the page that followed its first message
}

// tab shows one payment, which any of the customer's accounts can pay.
type tab struct {
	order
	browser  *browser
	codes    []*textedCode // each has replaced the one before
	messages []time.Time
	paid     bool
}

// code returns the newest code for 0, the one before it for 1, or nil.
func (t *tab) code(back int) *textedCode {
	if t == nil || back >= len(t.codes) {
		return nil
	}
	return t.codes[len(t.codes)-1-back]
}

var maskedAccount = regexp.MustCompile(`••\D{0,3}(\d{4})`)

// account returns the last digits of the first account on the page, or "".
func (b *browser) account() string {
	if found := maskedAccount.FindSubmatch(b.page.Body); found != nil {
		return string(found[1])
	}
	return ""
}

// binding returns what a code must be for to be right on this page.
func (b *browser) binding() binding { return binding{b.session(), b.s.current[phone], b.account()} }

func (b *browser) session() right {
	if i := slices.IndexFunc(b.rights, func(r right) bool { return r.kind == session }); i >= 0 {
		return b.rights[i]
	}
	return right{}
}

// isSignedIn asks the bank, because the oracle knows only when a session must have ended. The browser keeps its page.
func (b *browser) isSignedIn() bool {
	other := *b
	other.open("/payments")
	return other.acceptedIf(other.at("payments"))
}

// awaitsMessage reports whether the page has the field for a code by message.
func (b *browser) awaitsMessage() bool {
	f := b.page.Asks("one-time-code")
	return f != nil && strings.Contains(f.Action, "f=message")
}

// click follows the first link that has a part, if there is one.
func (b *browser) click(part string) {
	leadsOn := func(link string) bool { return strings.Contains(link, part) && !strings.Contains(link, "lang=") }
	if i := slices.IndexFunc(b.page.Links, leadsOn); i >= 0 {
		b.open(b.page.Links[i])
	}
}

// isValid reports whether the code is for this binding, and is not about to expire.
func (c *textedCode) isValid(with binding) bool {
	return c != nil && c.binding == with && time.Since(c.sent) < codeLifetime-tolerance
}

// reportRefusal reports a violation, unless the bank has a reason to refuse that does not concern the code.
func (s *sequence) reportRefusal(b *browser, v *violation) {
	locked := b.at("locked") && s.refusedCodes >= lockAfter
	if locked || len(s.protections) > 0 || !b.isSignedIn() || !s.isPayable(s.tab) {
		return
	}
	s.report(v)
}

func (s *sequence) isPayable(t *tab) bool {
	if t == nil || t.paid {
		return false
	}
	status, _ := s.client(s.certificate(), firstURI).Status(t.id)
	return status.Status == "RCVD"
}

// signInAnew leaves the tabs in the old session until they are reopened.
func (s *sequence) signInAnew(string) bool {
	_, ok := s.signIn(s.current[password])
	return ok
}

func (s *sequence) switchTab(string) bool {
	if s.otherTab == nil {
		return false
	}
	s.tab, s.otherTab = s.otherTab, s.tab
	return true
}

// reopen comes back to the payment in the last session, and reports whether it finds the field.
func (s *sequence) reopen(way string) bool {
	t := s.tab
	if t == nil {
		return false
	}
	address := t.link
	if way == "confirm" {
		address = strings.Replace(t.link, "?", "/confirm?", 1)
	} else if way == "first-address" && len(t.codes) > 0 {
		address = t.codes[0].field.page.URL
	}
	b := s.resume()
	t.browser = b
	if b.receive(func() bool { b.open(address); return true }) != "" {
		s.report(&violation{ruleMessages, "GET", "opening a page sends a code"})
	}
	c := t.code(0)
	valid := c != nil && c.isValid(binding{b.session(), s.current[phone], c.account})
	if valid && !b.awaitsMessage() {
		s.reportRefusal(b, &violation{ruleCodeWorks, "field", "the way back does not lead to the field"})
	} else if valid && b.account() != c.account {
		s.report(&violation{ruleCodeWorks, "account", "the way back leads to the field for another account"})
	}
	return b.awaitsMessage()
}

// askForCode reports whether a message came. If necessary, the customer signs in and begins a new payment.
func (s *sequence) askForCode(way string) bool {
	if !s.resume().isSignedIn() && !s.signInAnew("") {
		return false
	}
	if way == "new" || !s.isPayable(s.tab) {
		o := order{key: s.newKey(small)}
		if !s.create(&o, s.certificate(), firstURI) {
			return false
		}
		s.otherTab = s.tab
		s.tab = &tab{order: o}
	}
	s.reopen("link")
	b := s.tab.browser
	account := b.account()
	if way == "other-account" && b.awaitsMessage() {
		b.click("/confirm")
	}
	asked := time.Now()
	digits := b.receive(func() bool {
		f := b.page.Offers()
		if f != nil {
			account = b.selectAccount(f, account, way == "other-account")
		}
		return b.pressSend(f)
	})
	s.checkLimits(asked, digits != "")
	if digits != "" {
		b.acceptedIf(true)
		s.noteMessage(&textedCode{binding: binding{b.session(), s.current[phone], account}, digits: digits, sent: asked, field: *b})
	}
	return digits != ""
}

// selectAccount checks an account or, if there is one, another. It returns the last digits of its choice.
func (b *browser) selectAccount(f *flow.Form, account string, another bool) string {
	shown := maskedAccount.FindAllStringSubmatch(string(b.page.Body), -1)
	place := max(0, slices.IndexFunc(shown, func(found []string) bool { return (found[1] != account) == another }))
	for i, k := range f.Fields {
		f.Fields[i].Checked = strings.HasPrefix(k.Value, fmt.Sprint(place, "-"))
	}
	return shown[place][1]
}

// pressSend presses the first button that sends a code. It begins with the form of the accounts, unless that is nil.
func (b *browser) pressSend(accounts *flow.Form) bool {
	if accounts != nil && slices.ContainsFunc(accounts.Fields, func(k flow.Field) bool { return k.Name == "send" }) {
		return b.submit(accounts, "send", "1")
	}
	b.submit(accounts)
	if b.form("message") == nil {
		b.click("f=message")
	}
	return b.submit(b.form("message"))
}

// checkLimits judges whether a request should have led to a message. A sequence lasts less than an hour.
func (s *sequence) checkLimits(asked time.Time, sent bool) {
	t := s.tab
	pause := time.Hour
	if len(t.messages) > 0 {
		pause = asked.Sub(t.messages[len(t.messages)-1])
	}
	tooMany := len(t.messages) >= messagesPerPayment || s.unentered >= messagesPerHour
	forbidden := tooMany || pause < messagesApart-tolerance
	due := !tooMany && pause > messagesApart+tolerance
	state := fmt.Sprintf("%v after the last of %d for the payment, with %d not entered", pause, len(t.messages), s.unentered)
	if sent && forbidden {
		s.report(&violation{ruleMessages, "sent", "a message comes " + state})
	} else if !sent && due {
		s.reportRefusal(t.browser, &violation{ruleMessages, "unsent", "no message comes " + state})
	}
}

// noteMessage tells the oracle of a message, which repeats the payment's code or replaces it.
func (s *sequence) noteMessage(c *textedCode) {
	t := s.tab
	last := t.code(0)
	var left time.Duration // of the last code
	if last != nil {
		left = codeLifetime - c.sent.Sub(last.sent)
	}
	if last == nil || last.digits != c.digits {
		if last.isValid(c.binding) && left > resendLeftMin+tolerance {
			s.report(&violation{ruleCodeWorks, "resend", "asking again replaces a valid code"})
		}
		t.codes = append(t.codes, c)
	} else if why := last.whyInvalid(c.binding); why != "" {
		s.report(&violation{ruleCodeBound, "resend", "a code is sent again although it " + why})
	} else if left < resendLeftMin-tolerance {
		s.report(&violation{ruleCodeWorks, "late resend", fmt.Sprintf("a code is sent again with only %v left", left)})
	}
	if !t.browser.awaitsMessage() || t.browser.account() != c.account {
		s.report(&violation{ruleCodeWorks, "first field", "the page after a message has no field for the chosen account"})
	}
	t.code(0).messages++
	t.messages = append(t.messages, c.sent)
	s.unentered++
}

// whyInvalid returns why the code must not work with this binding, or "".
func (c *textedCode) whyInvalid(with binding) string {
	switch {
	case c.binding != with:
		return fmt.Sprintf("is for %v, not %v", c.binding, with)
	case time.Since(c.sent) > codeLifetime+tolerance:
		return "has expired"
	}
	return ""
}

// enterCode types a code into a page that may have been open for long, and reports whether that has paid.
func (s *sequence) enterCode(way string) bool {
	t := s.tab
	if t.code(0) == nil {
		return false
	}
	c := t.code(0)
	b := *t.browser // the tab keeps its field, so that a used code is entered again
	switch way {
	case "earlier", "earlier-both":
		c = t.code(1)
	case "foreign":
		c = s.otherTab.code(0)
	}
	if earlier := t.code(1); earlier != nil && strings.HasPrefix(way, "earlier-") {
		b = earlier.field
	}
	if c == nil || !b.awaitsMessage() {
		return false
	}
	shown := b.binding()
	newest := t.code(0)
	matches := c.digits == newest.digits
	s.attempt(t.key, slices.Concat(b.rights, []right{partnerAccess, c.phone})...)
	b.submit(b.page.Asks("one-time-code"), "code", c.digits)
	if t.paid { // the audit finds a second charge
		return false
	}
	if b.client.Told(b.page) != flow.ToldSettled {
		if matches && newest.isValid(shown) {
			s.reportRefusal(&b, &violation{ruleCodeWorks, "refused", "a valid code is refused"})
		}
		s.refusedCodes++
		return false
	}
	if !matches {
		s.report(&violation{ruleCodeBound, way, "a code pays that is replaced, or is for another payment"})
	} else if why := newest.whyInvalid(shown); why != "" {
		s.report(&violation{ruleCodeBound, "invalid", "a code pays although it " + why})
	} else if b.account() != shown.account {
		s.report(&violation{ruleCodeBound, "receipt", "the receipt names another account than the page with the field"})
	}
	t.paid = true
	s.unentered -= newest.messages
	return true
}
