package banktest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

// supportPage returns the console's page Support as the holder of a token sees it.
func (b *Bank) supportPage(tokenFile, query string, status int) string {
	b.T.Helper()
	token, err := os.ReadFile(tokenFile)
	must(b.T, err)
	request, err := http.NewRequest(http.MethodGet, b.Demo.Operator.URL+"/support?"+query, nil)
	must(b.T, err)
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	response, err := b.HTTP.Do(request)
	must(b.T, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	must(b.T, err)
	if response.StatusCode != status {
		b.T.Errorf("%s: status %d, want %d:\n%s", query, response.StatusCode, status, page)
	}
	return string(page)
}

// searchBox types a text into the search box as an operator.
func (b *Bank) searchBox(text string, status int) string {
	b.T.Helper()
	return b.supportPage(b.Demo.Path(b.Demo.Operator.TokenFile), "q="+url.QueryEscape(text), status)
}

func (b *Bank) wantWords(text string, words ...string) {
	b.T.Helper()
	for _, word := range words {
		if !strings.Contains(text, word) {
			b.T.Errorf("%q is missing in:\n%s", word, text)
		}
	}
}

func (b *Bank) wantNoWords(text string, words ...string) {
	b.T.Helper()
	for _, word := range words {
		if strings.Contains(text, word) {
			b.T.Errorf("%q is in:\n%s", word, text)
		}
	}
}

func TestHotline_OneBoxTakesEveryKey(t *testing.T) {
	Run(t, func(b *Bank) {
		id := b.Pay(b.Customer(0), "first", flow.ToldSettled).PaymentID
		var paid struct{ RRN, EndToEndIdentification string }
		must(t, json.Unmarshal([]byte(b.Operate(0, []string{"why", id, "--json"})), &paid))
		user := b.Demo.Customers[0].Username
		for _, text := range []string{id, paid.EndToEndIdentification, paid.RRN} {
			b.wantWords(b.searchBox(text, http.StatusOK), id, "charged once", "Tell the customer")
		}
		for _, text := range []string{user, "id 1"} {
			page := b.searchBox(text, http.StatusOK)
			b.wantWords(page, id, "charged once", "not blocked", "/actions/block?username="+strings.ReplaceAll(text, " ", "&#43;"))
			if n := strings.Count(page, `action="/support"`); n != 1 {
				t.Errorf("the page has %d search forms", n)
			}
		}
		b.wantWords(b.searchBox("nobody", http.StatusNotFound), "does not show that nothing was charged", "Searched back to the oldest payment")
		b.wantWords(b.searchBox("6NGRH-DQXW9-NC11K", http.StatusBadRequest), "it is mistyped")

		operator := b.Demo.Path(b.Demo.Operator.TokenFile)
		for _, link := range []string{"reference=" + id, "username=" + user, "by=customer&q=" + user, "by=rrn&q=" + paid.RRN} {
			b.wantWords(b.supportPage(operator, link, http.StatusOK), id)
		}
		b.wantNoWords(b.supportPage(operator, "by=order&q="+user, http.StatusOK), id)
	})
}

func TestHotline_FindsWhatOnlyLooksLikeAReference(t *testing.T) {
	Run(t, func(b *Bank) {
		b.Import("customers", `{"id":901,"username":"zhangsan01","password":"six-herons-by-the-lake","phone":"+8613900000901"}`)
		b.wantWords(b.searchBox("zhangsan01", http.StatusOK), "recent payments", "may yet be confirmed and charged")
		for _, number := range []string{"2026111101", "202611110042", "202611110000042"} {
			order := Order("long")
			order.EndToEndID = number
			created, err := b.Partner.Create(order, number)
			must(t, err)
			page := b.searchBox(number, http.StatusOK)
			b.wantWords(page, created.PaymentID, "not charged")
			b.wantNoWords(page, "mistyped", "Not found")
		}
	})
}

func TestHotline_EachRoleSeesNoMoreThanItMay(t *testing.T) {
	shared := filepath.Join(t.TempDir(), "support.token")
	must(t, os.WriteFile(shared, []byte(strings.Repeat("5a", 32)), 0o600))
	Run(t, func(b *Bank) {
		personal := filepath.Join(b.T.TempDir(), "sue")
		b.Operate(0, []string{"operators", "add", "sue", "--role=support", "--out", personal, "--reason=joins", "--yes"})
		id := b.Pay(b.Customer(0), "first", flow.ToldSettled).PaymentID
		user := b.Demo.Customers[0].Username
		b.Operate(0, []string{"customers", "block", user, "--reason=court order", "--yes"})
		f := func(token string, sees, mustNotSee []string) {
			t.Helper()
			byName := b.supportPage(token, "q="+user, http.StatusOK)
			byNumber := b.supportPage(token, "q="+id, http.StatusOK)
			b.wantWords(byName, id)
			b.wantWords(byName+byNumber, sees...)
			b.wantNoWords(byName+byNumber, append(mustNotSee, Order("").CreditorAccount, b.Demo.Customers[0].Accounts[0])...)
			b.wantNoWords(byNumber, `id="customer"`, "recent payments") // a reference does not tell whose the payment is
		}
		const (
			block    = "court order"
			mayBlock = "/actions/block"
			unblock  = "/actions/end-block"
			webhooks = "#webhooks"
		)
		f(shared, nil, []string{block, mayBlock, unblock, webhooks})
		f(personal, []string{block, mayBlock}, []string{unblock, webhooks})
		f(b.Demo.Path(b.Demo.Operator.TokenFile), []string{block, mayBlock, unblock, webhooks}, nil)
		b.wantNoWords(b.supportPage(shared, "username="+user, http.StatusUnauthorized), block)
		b.wantNoWords(b.supportPage(b.File("wrong.token", "wrong"), "q="+user, http.StatusUnauthorized), id)
	}, "--support-token-file="+shared)
}

func TestHotline_ListsAPaymentOfTheBacklogOnce(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		id := b.fillBacklog(3)[0].PaymentID
		page := b.searchBox(b.Demo.Customers[1].Username, http.StatusOK)
		b.wantWords(page, "not yet known", "confirmed, not paid yet")
		if n := strings.Count(page, ">"+id+"<"); n != 1 {
			t.Errorf("it is listed %d times:\n%s", n, page)
		}
	})
}

func TestHotline_DoesNotBlameWhomTheLineHasTurnedAway(t *testing.T) {
	Run(t, func(b *Bank) {
		b.Operate(0, []string{"policy", "set", "--core-capacity=1", "--reason=test", "--yes"})
		arrive := func(key string, life time.Duration) (id string, page []byte) {
			order := Order(key)
			order.ExpiresAt = time.Now().Add(life)
			created, err := b.Partner.Create(order, key)
			must(t, err)
			opened, err := b.Customer(0).Open(created.Link)
			must(t, err)
			return created.PaymentID, opened.Body
		}
		for i := range 150 {
			arrive(fmt.Sprint("sale-", i), 5*time.Minute)
			time.Sleep(20 * time.Millisecond)
		}
		id, page := arrive("late", 30*time.Second)
		shown := turnedAwayReference.FindSubmatch(page)
		if shown == nil {
			t.Fatalf("the customer is not turned away:\n%s", page)
		}
		b.wantNoWords(b.Operate(0, []string{"why", id}, "may have been turned away"), "customer has not confirmed")
		time.Sleep(time.Minute)
		b.wantNoWords(b.Operate(0, []string{"why", id}, "expired", "Nothing was charged", "may have turned the customer away"), "did not confirm")
		b.wantWords(b.searchBox(string(shown[1]), http.StatusOK), id, "not charged", "would have left no time to pay")
	})
}

var turnedAwayReference = regexp.MustCompile(`class="ref">(\S+) line-too-long<`)

func TestWhy_ExplainsAPartnersMistake_AndNamesNoOtherNodeInABankOfOne(t *testing.T) {
	Run(t, func(b *Bank) {
		order := Order("wrong")
		order.Amount = "-1"
		_, err := b.Partner.Create(order, "wrong")
		problem, ok := errors.AsType[*flow.Problem](err)
		if !ok {
			t.Fatalf("the partner gets %v", err)
		}
		b.Operate(0, []string{"why", problem.Reference}, "http-400", "malformed", "partner     2")
		b.wantWords(b.searchBox(problem.Reference, http.StatusOK), "malformed")

		b.Restart()
		for _, reference := range []string{problem.Reference, "7KQ2M-X9R05"} {
			b.wantNoWords(b.Operate(1, []string{"why", reference}, "only for a while"), "the node that", "leader", "has answered")
			b.wantNoWords(b.searchBox(reference, http.StatusNotFound), "the node that", "has answered")
		}
	})
}

func TestHotline_AnEarlierRefusalDoesNotHideThatThePaymentWasMade(t *testing.T) {
	Run(t, func(b *Bank) {
		created, err := b.Partner.Create(Order("late"), "late")
		must(t, err)
		w := waiter{b, b.Customer(0), strings.Replace(created.Link, "?", "/wait?", 1)}
		w.does("plan", "activate", "maintenance", "--for=5m")
		reference := w.app().Reference
		const paidAnyway = "must not pay again"
		b.wantNoWords(b.Operate(0, []string{"why", reference}, "plan"), paidAnyway)

		w.does("plan", "deactivate")
		told, err := w.customer.Pay(created.Link, false)
		if told != flow.ToldSettled {
			t.Fatalf("the customer is told %q: %v", told, err)
		}
		for _, answer := range []string{b.Operate(0, []string{"why", reference}), b.searchBox(reference, http.StatusOK)} {
			b.wantWords(answer, "The core has debited the payment, once.", paidAnyway)
			b.wantNoWords(answer, "othing was charged", "When the page was shown")
		}
	})
}
