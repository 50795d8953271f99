package banktest

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/frontend/ops"
)

// consoleText returns the text of a page of the console.
func (b *Bank) consoleText(path string) string {
	b.T.Helper()
	request, err := http.NewRequest(http.MethodGet, b.Demo.Operator.URL+path, nil)
	must(b.T, err)
	request.Header.Set("Authorization", "Bearer "+b.Token)
	response, err := b.HTTP.Do(request)
	must(b.T, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	must(b.T, err)
	text := regexp.MustCompile(`<[^>]*>`).ReplaceAllString(string(page), " ")
	return strings.Join(strings.Fields(html.UnescapeString(text)), " ")
}

func (b *Bank) consoleShows(path string, words ...string) {
	b.T.Helper()
	text := b.consoleText(path)
	for _, word := range words {
		if !strings.Contains(text, word) {
			b.T.Errorf("%s lacks %q:\n%s", path, word, text)
		}
	}
}

func (b *Bank) healthAfter(seconds int) *ops.Health {
	b.T.Helper()
	time.Sleep(time.Duration(seconds) * time.Second)
	var s ops.Status
	must(b.T, b.Client(b.Token).Get(b.T.Context(), b.Demo.Operator.URL+"/api/v1/status", &s))
	return s.Health
}

// earlyCustomers come just before the sale, and never pay.
const earlyCustomers = 60

// runUnderstatedSale has six customers a second come for 50 s to a bank whose core could serve them, but is stated to do one.
func runUnderstatedSale(t *testing.T, test func(*Bank)) {
	const (
		perSecond = 6
		customers = 50 * perSecond
	)
	Simulate(t, func(m Machine) {
		b := Prepare(m, customers)
		b.Dev.CoreModel = "fixed:200ms"
		b.OpenGateway()
		b.Open()
		b.does("policy set --core-capacity=1 --line-wait-max=1m")
		for i := range earlyCustomers { // they stay on their first page, which starts the line
			created, err := b.Partner.Create(Order("early"), fmt.Sprint("early-", i))
			must(t, err)
			_, err = b.Customer(0).Open(created.Link)
			must(t, err)
			time.Sleep(5 * time.Millisecond)
		}
		for i := range customers {
			customer := b.Customer(i)
			arrival := time.AfterFunc(time.Duration(i)*time.Second/perSecond, func() {
				if created, err := b.Partner.Create(Order("sale"), fmt.Sprint("sale-", i)); err == nil {
					_, _ = customer.Pay(created.Link, false) // the tests look at what the operator is told
				}
			})
			defer arrival.Stop()
		}
		test(b)
	})
}

func TestNow_DoesNotCountAcceptedPaymentsAsPaid(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		b.fillBacklog(6)
		b.consoleShows("/", "Paid 0% 0 of 5 who came", "Accepted, but not paid yet 5")
	})
}

func TestLevel_HasAnEffectUnlessTheSeatsCarryAStatedCapacity(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 10)
		b.Dev.CoreModel = "fixed:200ms"
		b.Flags = []string{"--core-seats-reserve=8"}
		b.SetSeats(2)
		b.OpenGateway()
		b.Open()
		b.sale(0, 10, 0) // shows the core's latency
		time.Sleep(2 * time.Minute)
		f := func(capacity int, closing string) {
			t.Helper()
			b.does(fmt.Sprint("policy set --core-capacity=", capacity))
			b.does("scale level reserve", closing)
			b.does("scale level normal", "Done.")
		}
		f(0, "Done.")
		f(30, "Done.")
		f(3, "Done, but it has no effect.")
	})
}

func TestLevel_TheApproverLearnsThatTheStatedCapacityBinds(t *testing.T) {
	Run(t, func(b *Bank) {
		b.does("policy set --core-capacity=1")
		ann, bob := twoOperators(b)
		ann(0, "scale level reserve", "stated capacity of 1 payment a second", "Nothing has changed yet")
		bob(0, "approvals approve 1", "stated capacity of 1 payment a second", "Done, but it has no effect.")
	})
}

func TestConsole_AHigherCapacityWaitsForASecondOperator_AndTheLongestWaitDoesNot(t *testing.T) {
	Run(t, func(b *Bank) {
		file := filepath.Join(t.TempDir(), "cai")
		b.does("operators add cai --role=operator --out=" + file)
		token, err := os.ReadFile(file)
		must(t, err)
		b.does("policy set --core-capacity=6 --close=inquiry")
		_, bob := twoOperators(b)
		jar, err := cookiejar.New(nil)
		must(t, err)
		tab := &consoleTab{Bank: b, client: &http.Client{Transport: b.HTTP.Transport, Jar: jar}}
		tab.visits("/sign-in", url.Values{"token": {strings.TrimSpace(string(token))}, "next": {"/scale"}}, "/actions/capacity?capacity=6", "/actions/longest-wait?wait=0")
		confirms := func(preview, result string) {
			t.Helper()
			tab.visits(preview, nil)
			tab.visits(preview, url.Values{"reason": {"sale"}}, result)
		}
		tab.visits("/actions/longest-wait/preview?wait=59", nil, "59", `role="alert"`)
		tab.visits("/actions/capacity/preview?capacity=-1", nil, "is -1. Enter a whole number from 0 to")
		confirms("/actions/longest-wait/preview?wait=300", "Done.")
		confirms("/actions/capacity/preview?capacity=13", "The request waits for a second operator")
		b.Operate(0, []string{"policy", "show"}, "can do 6 payments")
		bob(0, "approvals approve 1", "Done.")
		b.Operate(0, []string{"policy", "show"}, "can do 13 payments", "more than 300 s", ", closed")
		confirms("/actions/longest-wait/preview?wait=0", "Done.")
		confirms("/actions/longest-wait/preview?wait=0", "Done, but it has no effect.")
	})
}

func TestAnActThatSetsWhatIsAlreadySetSaysThatItHasNoEffect(t *testing.T) {
	Run(t, func(b *Bank) {
		const noEffect = "Done, but it has no effect."
		b.does("scale level normal", "Nothing changes", noEffect)
		for _, act := range []string{
			"scale level reserve", "policy set --line-wait-max=5m", "policy set --close=inquiry", "retention set --receipt-days=400",
			"limits set --payment=CNY=5000",
		} {
			b.does(act, "Done.")
			b.does(act, "Nothing changes", noEffect)
		}
		b.consoleShows("/actions/longest-wait/preview?wait=300", "This will have no effect.")
		b.does("scale level emergency --for=1h", "Done.")
		b.does("scale level emergency --for=2h", "Done.") // it lasts for longer
	})
}
