package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
)

const (
	requestBytesMax = 4 << 10
	// inBrowsers is how many of the first customers are left to people, whom a sign-in here would sign out.
	inBrowsers = 2
)

// customers plays the demo's customers on the bank's pages.
type customers struct {
	site  *flow.Site
	inbox flow.Inbox
	links string // the beginning of every scaRedirect
	all   []demo.Identity

	mu     sync.Mutex
	turn   int
	played map[string]*customer // by user name
}

// customer keeps a session, and knows which codes are spent. It confirms one thing at a time.
type customer struct {
	sync.Mutex
	*flow.Customer
}

func newCustomers(d *demo.Demo) (*customers, error) {
	site, err := flow.NewSite(&demo.Demo{Customer: d.Customer}, flow.Options{}) // with no RedirectURI, any address may lead back
	if err != nil {
		return nil, err
	}
	inbox, err := flow.DemoInbox(d)
	if err != nil {
		return nil, err
	}
	return &customers{site: site, inbox: inbox, links: d.Customer.URL + "/pay/", all: d.Customers, played: map[string]*customer{}}, nil
}

// choose returns the customer with a user name, or the next in turn, because each has only two codes in 30 seconds.
func (cs *customers) choose(username string) (*customer, error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	i := slices.IndexFunc(cs.all, func(who demo.Identity) bool { return who.Username == username })
	if username == "" {
		first := min(inBrowsers, len(cs.all)-1)
		i = first + cs.turn%(len(cs.all)-first)
		cs.turn++
	} else if i < 0 {
		return nil, fmt.Errorf("customer: there is no demo customer %.64q; take a username from demo.json, or leave the field out", username)
	}
	who := cs.all[i]
	if cs.played[who.Username] == nil {
		c, err := cs.site.NewCustomer(who)
		if err != nil {
			return nil, err
		}
		c.Inbox = cs.inbox
		cs.played[who.Username] = &customer{Customer: c}
	}
	return cs.played[who.Username], nil
}

// confirmed is the answer of the call.
type confirmed struct {
	Customer string    `json:"customer"`
	Outcome  flow.Told `json:"outcome"`
	Redirect string    `json:"redirect"`
}

// confirm confirms the payment, or consents to the mandate, whose link is in the request.
func (cs *customers) confirm(w http.ResponseWriter, r *http.Request) {
	var in struct{ Link, Customer string }
	body := json.NewDecoder(http.MaxBytesReader(w, r.Body, requestBytesMax))
	body.DisallowUnknownFields()
	if err := body.Decode(&in); err != nil {
		problem(w, http.StatusBadRequest, fmt.Errorf(`%w; send {"link":"…"}, optionally with "customer", in at most %d bytes`, err, requestBytesMax))
		return
	}
	if !strings.HasPrefix(in.Link, cs.links) {
		problem(w, http.StatusBadRequest, fmt.Errorf("link: %.64q does not begin with %s; send _links.scaRedirect.href of the create", in.Link, cs.links))
		return
	}
	c, err := cs.choose(in.Customer)
	if err != nil {
		problem(w, http.StatusBadRequest, err)
		return
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // package flow bounds the wait, which is long in the waiting line
	out, err := c.follow(in.Link)
	if err != nil {
		problem(w, http.StatusConflict, fmt.Errorf("%s could not confirm: %w; open the link in a browser to see why", c.Username(), err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	answer := json.NewEncoder(w)
	answer.SetEscapeHTML(false) // so that the address can be copied
	_ = answer.Encode(out)
}

// follow goes through the pages of a link until they lead back to the partner.
func (c *customer) follow(link string) (confirmed, error) {
	c.Lock()
	defer c.Unlock()
	told, err := c.Pay(link, false)
	if errors.Is(err, flow.ErrNoCode) {
		time.Sleep(c.CodeWait(time.Now()))
		told, err = c.Pay(link, false)
	}
	if err == nil && strings.HasSuffix(c.Last, "/code") { // a mandate or a large amount: the page wants a code by message
		if _, err = c.Consent(link); err == nil {
			told, err = c.Pay(link, false) // which waits in the queue for the core
		}
	}
	if err == nil && (told == flow.ToldOther || told == flow.ToldRefused) {
		err = fmt.Errorf("the last page was %s", c.Last)
	}
	return confirmed{Customer: c.Username(), Outcome: told, Redirect: c.Back}, err
}

// problem answers with a problem document, as the partner API does.
func problem(w http.ResponseWriter, status int, err error) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(struct {
		Title  string `json:"title"`
		Status int    `json:"status"`
		Detail string `json:"detail"`
	}{http.StatusText(status), status, err.Error()})
}
