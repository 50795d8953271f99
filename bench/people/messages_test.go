package people

import (
	"net/url"
	"testing"
	"time"

	"netbank/bench/load"
)

// texting makes the scripted bank ask for a code by message.
type texting struct {
	phones   Phones
	messages int
}

// byMessage handles the requests of a signed-in customer at such a bank.
func (b *bank) byMessage(name string, o *scripted, form url.Values, hidden string) string {
	const code = "314159"
	x := b.texting
	pressed := form.Has("send")
	switch {
	case name == "GET confirm" && x.messages == 0:
		fields := hidden + `<input type="radio" name="account" value="0-aa"><button name="send" value="1">Send</button>`
		return b.page(200, "", b.form(o, "confirm", fields))
	case name == "GET code" && x.messages == 0:
		return b.page(200, "", b.form(o, "message", hidden))
	case name == "GET code":
		return b.page(200, "", b.form(o, "code", hidden+`<input name="code" autocomplete="one-time-code">`)+b.form(o, "message", hidden))
	case name == "POST code" && form.Get("code") == code:
		o.state = "settled"
		return b.lead(o, "result", "")
	case name == "POST message" || pressed:
		x.messages++
		x.phones.deliver([]byte(`{"text":"` + code + `"}`))
	}
	return b.lead(o, "code", "")
}

func TestCustomersPayWithOneMessage(t *testing.T) {
	f := func(busy bool) {
		t.Helper()
		b := newBank(t)
		b.texting = &texting{phones: Phones{waiting: map[string]chan string{}}}
		b.script = func(name string, o *scripted, times int) *event {
			if busy && name == "GET code" && times == 1 {
				return &event{answer: b.busy(o, "confirm")}
			}
			return nil
		}
		o := one(t, b, Job{Kind: Flow, Habits: Habits{Tries: 3, RetryAfter: time.Second}}, load.Completed, "", "RCVD", "ACSC")
		for id := range told(o) {
			if got := b.times["POST message"+id]; got != 0 || b.texting.messages != 1 {
				t.Errorf("%d messages, %d of them from a page of their own", b.texting.messages, got)
			}
		}
	}
	f(false)
	f(true) // back to the field after a refusal
}
