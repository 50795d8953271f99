package banktest

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

const (
	saysBusy    = "More customers have come than we can serve"
	saysOutage  = "A fault at the bank is holding up payments"
	saysPaused  = "The bank has paused payments"
	saysNoTime  = "We cannot say yet"
	noticeLabel = "Notice from the bank"
)

// appAnswer is what an app is told about a place in line.
type appAnswer struct {
	State, Code, Cause, Notice string
	Reference                  string
	ToSeconds                  *int
	BackAt                     time.Time
	TooLate                    bool
	LookAgainSeconds           int
}

// waiter is a customer in a line that lasts for minutes.
type waiter struct {
	*Bank
	customer *flow.Customer
	poll     string // the address of the waiting page
}

func runInLine(t *testing.T, test func(waiter)) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 40)
		b.OpenGateway()
		b.Open()
		b.closeLine()
		w := b.newWaiter("waits")
		w.sees("line")
		time.Sleep(10 * time.Second) // until the line's pace is measured
		test(w)
	})
}

func (b *Bank) newWaiter(key string) waiter {
	created, err := b.Partner.Create(Order(key), key)
	must(b.T, err)
	return waiter{b, b.Customer(0), strings.Replace(created.Link, "?", "/wait?", 1)}
}

// does runs an operator's command, and gives the nodes a moment to learn of it.
func (w waiter) does(args ...string) string {
	w.T.Helper()
	said := w.Operate(0, append(args, "--reason=test", "--yes"))
	time.Sleep(time.Second)
	return said
}

func (w waiter) sees(name string, words ...string) string {
	w.T.Helper()
	return string(w.wantPage(w.customer, w.poll+"&lang=en", name, words...).Body)
}

func (w waiter) seesNot(name string, words ...string) {
	w.T.Helper()
	page := w.sees(name)
	for _, word := range words {
		if strings.Contains(page, word) {
			w.T.Errorf("the page %q has %q\n%s", name, word, page)
		}
	}
}

func (w waiter) app() (a appAnswer) {
	w.T.Helper()
	request, err := http.NewRequest(http.MethodGet, w.poll, nil)
	must(w.T, err)
	request.Header.Set("Accept", "application/json")
	response, err := w.HTTP.Do(request)
	must(w.T, err)
	defer response.Body.Close()
	must(w.T, json.NewDecoder(response.Body).Decode(&a))
	return a
}

func TestWaitingPage_SaysWhatIsPaidAndWhyTheCustomerWaits(t *testing.T) {
	runInLine(t, func(w waiter) {
		order := Order("waits")
		w.sees("line", saysBusy, order.Amount, order.CreditorName)
		w.seesNot("line", saysOutage, saysNoTime, noticeLabel)
		if a := w.app(); a.State != "waiting" || a.Cause != "busy" || a.ToSeconds == nil {
			t.Errorf("an app is told %+v", a)
		}
	})
}

func TestWaitingPage_SaysThatOperatorsHavePausedPayments(t *testing.T) {
	runInLine(t, func(w waiter) {
		w.does("policy", "set", "--close=confirm")
		w.sees("line", saysPaused, saysNoTime)
		w.does("policy", "set", "--open=confirm")
		w.seesNot("line", saysPaused, saysNoTime)
	})
}

func TestWaitingPage_KeepsNobodyWaitingForAPartnerThatIsLockedOut(t *testing.T) {
	runInLine(t, func(w waiter) {
		w.does("partners", "lock", "2")
		w.sees("refused; why=merchant-stopped", "Payments to this merchant are stopped")
		if a := w.app(); a.State != "over" || a.Code != "merchant-stopped" || a.LookAgainSeconds != 0 {
			t.Errorf("an app is told %+v", a)
		}
	})
}

func TestWaitingPage_TellsAppsOfMaintenance(t *testing.T) {
	runInLine(t, func(w waiter) {
		back := time.Now().Add(5 * time.Minute)
		w.does("plan", "activate", "maintenance", "--for=5m")
		a := w.app()
		if a.State != "unknown" || a.Code != "plan" || a.BackAt.Sub(back).Abs() > time.Second || a.LookAgainSeconds < 60 {
			t.Errorf("if the payment outlasts it, an app is told %+v", a)
		}
		w.does("plan", "deactivate")
		if a := w.app(); a.State != "waiting" {
			t.Errorf("afterwards, an app is told %+v", a)
		}
		w.does("plan", "activate", "maintenance", "--for=1h")
		if a := w.app(); a.State != "over" || a.Code != "plan" || !a.TooLate || a.LookAgainSeconds != 0 {
			t.Errorf("if the payment expires during it, an app is told %+v", a)
		}
	})
}

func TestNotice_OfAPlanIsShownDuringMaintenance(t *testing.T) {
	runInLine(t, func(w waiter) {
		file := w.File("night.yaml", "name: night\nclosed: [confirm, express]\nnoticeEn: We move the core\nnoticeZh: 核心系统迁移\n")
		w.does("plan", "put", file)
		w.Operate(0, []string{"plan", "preview", "night"}, "We move the core", "核心系统迁移")
		w.seesNot("line", noticeLabel)
		w.does("plan", "activate", "night", "--for=5m")
		w.sees("unavailable; why=plan", "We move the core")

		w.does("notice", "publish", "--en=It takes longer", "--zh=需要更长时间")
		w.sees("unavailable; why=plan", "It takes longer")
		if said := w.does("notice", "withdraw"); !strings.Contains(said, "the notice of the plan night") {
			t.Errorf("the operator is told %q", said)
		}
		w.sees("unavailable; why=plan", "We move the core")
		if said := w.does("notice", "withdraw"); !strings.Contains(said, "Nothing changes") {
			t.Errorf("the operator is told %q", said)
		}
		w.does("plan", "deactivate")
		w.seesNot("line", noticeLabel)
	})
}

func TestNotice_BadTextsAreRefusedWithTheirCause(t *testing.T) {
	Run(t, func(b *Bank) {
		f := func(english, chinese, lasts string, words ...string) {
			t.Helper()
			b.Operate(64, []string{"notice", "publish", "--en", english, "--zh", chinese, "--for=" + lasts, "--reason=test", "--yes"}, words...)
		}
		f("Soon", " ", "1h", "no Chinese text", "both languages")
		f(strings.Repeat("a", 201), "快", "1h", "English text has 201 characters", "200")
		f("two\nlines", "快", "1h", "U+000A")
		f("Soon", "请致电\u202e123", "1h", "Chinese text", "U+202E")
		f("Soon", "快", "25h", "90000 s", "86400 s")
		f("Soon", "快", "-1h", "60 s")
		b.Operate(64, []string{"plan", "put", b.File("half.yaml", "name: half\nnoticeEn: Soon\n"), "--reason=test", "--yes"}, "no Chinese text")
		b.Operate(0, []string{"notice", "show"}, "No notice")
	})
}
